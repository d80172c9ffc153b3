/* troupe members: who is in the cluster, as one node sees it. */
#include "tools/cli/cluster/members_layout.h"
#include "tools/cli/cluster/watch.h"

enum { DEFAULT_TIMEOUT_MS = 2000, WATCH_MS = 1000 };

static const char about[] =
    "Lists the cluster's nodes with their presence, state, current (OWNED) and target\n"
    "(RING) share of the partitions, loaded entities, zone, weight, version and address.\n"
    "The list comes from one node, marked with `*`. For a health check, use\n"
    "`troupe status`.\n"
    "\n"
    "Example:\n"
    "  troupe members --watch";

static const char epilogue[] =
    "With --watch, the command switches to another member if the node becomes unreachable.\n"
    "\n"
    "Exit codes: 0 success, or Ctrl-C with --watch; 1 error reply;\n"
    "2 usage error; 3 no reply.";

static int look(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors)
{
    struct view view;
    int rc = watch_ask(watch, client, VIEW_STATUS | VIEW_MEMBERS, &view, out, errors);
    if (rc == EXIT_OK && watch->common.json)
        view_print_json(out, members_json(view.status, view.members));
    else if (rc == EXIT_OK)
        members_layout(out, view.status, view.members);
    view_close(&view);
    return rc;
}

int command_members(int argc, char **argv)
{
    struct watch watch = {
        .usage = {.command = "members", .about = about, .epilogue = epilogue},
        .common.timeout_ms = DEFAULT_TIMEOUT_MS,
        .look = look,
    };
    const struct option options[] = {
        OPTION_WATCH(&watch, WATCH_MS, "1 s"),
        {0},
    };
    return watch_run(&watch, options, argc, argv);
}

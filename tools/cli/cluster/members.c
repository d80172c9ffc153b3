/* troupe members: who is in the cluster, as one node sees it. */
#include "tools/cli/cluster/members_layout.h"
#include "tools/cli/cluster/watch.h"

enum { DEFAULT_TIMEOUT_MS = 2000, WATCH_MS = 1000 };

static const char about[] =
    "Shows the members of the cluster, as one of them sees it: whether "
    "they are there (up, suspect,\n"
    "down), what they do (joining, active, draining, suspended, left, dead) and for "
    "how long, their shares of\n"
    "the partitions now (OWNED) and as the ring proposes (RING), entities "
    "in memory, zone, weight,\n"
    "version, address. * is the node that answered.";

static const char epilogue[] =
    "With --watch it goes on when the node is away, and asks the other members then.\n\n"
    "Exit codes: 0 OK, and when Ctrl-C ends --watch; 1 the answer was an error, or the node is "
    "too\n"
    "old; 2 wrong usage; 3 no answer. `troupe status` judges.";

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

/* troupe ring: who owns the partitions, and who should. */
#include "tools/cli/cluster/ring_layout.h"
#include "tools/cli/cluster/watch.h"

enum { DEFAULT_TIMEOUT_MS = 5000, WATCH_MS = 1000 };

static const char about[] =
    "Shows how many partitions each node owns (OWNED), how many the hash ring assigns to it\n"
    "(RING), and how many must move. For a health check, use `troupe status`.\n"
    "\n"
    "Examples:\n"
    "  troupe ring\n"
    "  troupe ring --partitions";

static const char epilogue[] = "Exit codes: 0 success, or Ctrl-C with --watch; 1 error reply;\n"
                               "2 usage error; 3 no reply.";

struct ring_options {
    bool partitions;
};

static int look(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors)
{
    const struct ring_options *o = watch->data;
    struct view view;
    int rc = watch_ask(watch, client, VIEW_STATUS | VIEW_MEMBERS | VIEW_RING, &view, out, errors);
    if (rc == EXIT_OK && watch->common.json)
        view_print_json(out, ring_json(view.status, view.members, view.ring, o->partitions));
    else if (rc == EXIT_OK)
        ring_layout(out, view.status, view.members, view.ring, o->partitions);
    view_close(&view);
    return rc;
}

int command_ring(int argc, char **argv)
{
    struct ring_options own = {0};
    struct watch watch = {
        .usage = {.command = "ring", .about = about, .epilogue = epilogue},
        .common.timeout_ms = DEFAULT_TIMEOUT_MS,
        .look = look,
        .data = &own,
    };
    const struct option options[] = {
        FLAG_OPTION("partitions", &own.partitions, "list every partition: owner, epoch, ring"),
        OPTION_WATCH(&watch, WATCH_MS, "1 s"),
        {0},
    };
    return watch_run(&watch, options, argc, argv);
}

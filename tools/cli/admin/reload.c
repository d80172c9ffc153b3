/* troupe reload: has one node, or all in turn, read its files again and run the code on disk. */
#include "tools/cli/admin/reload_all.h"
#include "tools/cli/admin/reload_node.h"

enum { DEFAULT_TIMEOUT_MS = 5000, DEFAULT_WAIT_MS = 60000 };

static const char about[] =
    "Reloads a node's certificates, secrets and ACL, and replaces its workers with ones that\n"
    "run the code on disk. Waits until they take over; no calls fail. If a new worker fails\n"
    "to start, the old one keeps running. To change settings, restart the node.\n"
    "If the node was started with `nodes` above 1, all nodes of its machine reload in turn.\n"
    "To test new code against stored data first, see `troupe reload --check --help`.\n"
    "\n"
    "Examples:\n"
    "  troupe reload --node 10.0.0.1:7700\n"
    "  troupe reload --all";

static const char epilogue[] =
    "Exit codes: 0 success; 1 the request or a file was rejected, a new worker failed to start,\n"
    "or with --all a node is unhealthy or has different code; 2 usage error; 3 no reply.";

struct reload_options {
    bool all;
    uint32_t wait_ms;
};

static bool has_siblings(const struct connection *connection)
{
    struct view view;
    view_ask(connection->client, VIEW_STATUS, connection->common->timeout_ms, &view);
    bool has = view.status != NULL && view.status->machine_nodes > 1;
    view_close(&view);
    return has;
}

static int run(struct connection *connection, void *data)
{
    const struct reload_options *own = data;
    const struct common *common = connection->common;
    struct reload r;
    struct view error;
    if (own->all)
        return reload_all(connection, RELOAD_CLUSTER,
                          own->wait_ms != 0 ? own->wait_ms : DEFAULT_WAIT_MS);
    if (has_siblings(connection))
        return reload_all(connection, RELOAD_MACHINE, DEFAULT_WAIT_MS);
    if (!reload_node(connection->client, common->timeout_ms, &r, &error))
        return view_show_error(&error, common->json, stdout, stderr);
    if (common->json)
        view_print_json(stdout, reload_json(&r));
    else
        reload_print(&r);
    return reload_has_failed(&r) ? EXIT_ANSWERED : EXIT_OK;
}

int command_reload(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct reload_options own = {0};
    const struct option options[] = {
        FLAG_OPTION("all", &own.all,
                    "reload all live nodes, one at a time, and stop at the\n"
                    "first failure"),
        DURATION_OPTION("wait", &own.wait_ms,
                        "with --all: how long each node may take to become\n"
                        "healthy (default 1m)"),
        {0},
    };
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("reload", "", 0, 0, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc == OPTIONS_GO_ON && own.wait_ms != 0 && !own.all)
        return usage_error("reload", "--wait needs --all");
    return rc != OPTIONS_GO_ON ? rc : command_connect(&usage, run, &own);
}

/* troupe reload: has the node that is asked do what SIGHUP does. A node under systemd or in a
 * container can be told without a shell beside it.
 *
 * Workers start anew then, and new code may not run. The node tells that in its log, which is read
 * until each worker has been followed by a new one, or goes on. */
#include <string.h>

#include "telemetry.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

enum {
    DEFAULT_TIMEOUT_MS = 5000,
    POLL_MS = 100,
    WAIT_MS = 120000, /* the node itself waits for worker-wait, 30 s by default */
    WHY_BYTES = 512,
};

static const char about[] =
    "Reloads the certificates, secrets and ACL of one node and restarts its workers, like\n"
    "SIGHUP. Waits until the new workers take over; no calls fail. If a new worker fails to\n"
    "start, the old one keeps running. To change settings, restart the node.\n"
    "\n"
    "Example:\n"
    "  troupe reload --node 10.0.0.1:7700";

static const char epilogue[] =
    "Exit codes: 0 success; 1 rejected, or a new worker failed to start; 2 usage error;\n"
    "3 no reply.";

struct reload {
    struct connection *connection;
    char node[64];
    double after;                  /* the last line of the log that has been read */
    uint32_t workers, taken, kept; /* taken: new ones have taken over; kept: the old one goes on */
    char why[WHY_BYTES];           /* said by one that does not start */
};

/* ---- the log ---- */

static const char *field(const Troupe__Rpc__LogLine *line, const char *key)
{
    for (size_t i = 0; i < line->n_fields; i++)
        if (strcmp(line->fields[i]->key, key) == 0)
            return line->fields[i]->value;
    return "";
}

static void take_line(struct reload *r, const Troupe__Rpc__LogLine *line)
{
    const char *why = "";
    if (strcmp(line->message, "a new worker takes over") == 0)
        r->taken++;
    else if (strcmp(line->message, "a new worker has not come as far as to take over: the old one "
                                   "goes on") == 0)
        r->kept++;
    else if (strcmp(line->message, "a worker is refused") == 0)
        why = field(line, "why");
    else if (strcmp(line->message, "a worker is ended: it has said no hello") == 0)
        why = "it did not send its hello message";
    else if (strcmp(line->message, "a worker has ended") == 0)
        why = field(line, "said_last");
    if (why[0] != '\0' && r->why[0] == '\0')
        snprintf(r->why, sizeof r->why, "%s", why);
}

/* Takes what is new in the log. limit: so many lines at most. Returns whether the node tells it. */
static bool read_log(struct reload *r, uint32_t limit)
{
    struct view view;
    Troupe__Rpc__LogRequest request = TROUPE__RPC__LOG_REQUEST__INIT;
    request.after = r->after;
    request.level = (char *)(uintptr_t) "info";
    request.limit = limit;
    ProtobufCMessage *message =
        view_call(r->connection->client, "log", &request.base, &troupe__rpc__log__descriptor,
                  r->connection->common->timeout_ms, &view);
    if (message == NULL)
        return false;
    const Troupe__Rpc__Log *log = (const void *)message;
    for (size_t i = 0; i < log->n_lines; i++)
        take_line(r, log->lines[i]);
    r->after = log->next;
    protobuf_c_message_free_unpacked(message, NULL);
    return true;
}

/* ---- telling ---- */

static int tell(struct reload *r, bool knows)
{
    bool all = r->taken >= r->workers;
    terminal_clean(r->why);
    if (r->connection->common->json) {
        json_t *told = json_pack("{s:s, s:i}", "node", r->node, "workers", (int)r->workers);
        if (knows)
            json_object_set_new(told, "new", json_integer(r->taken));
        if (r->kept > 0)
            json_object_set_new(told, "why", view_text_json(r->why));
        view_print_json(stdout, told);
    } else if (r->workers == 0) {
        printf("%s reloaded its files\n", r->node);
    } else if (!knows) {
        printf("%s reloaded its files and is starting new workers; its log shows when they take "
               "over\n",
               r->node);
    } else if (all) {
        printf("%s reloaded its files and runs the new code\n", r->node);
    } else {
        fprintf(
            stderr,
            "troupe reload: the old code keeps running because the new code failed to start%s%s\n",
            r->why[0] == '\0' ? "; see the node's log" : ": ", r->why);
    }
    return !knows || all ? EXIT_OK : EXIT_ANSWERED;
}

/* ---- all of it ---- */

static int run(struct connection *connection, void *data)
{
    struct view view;
    const struct common *common = connection->common;
    struct reload r = {.connection = connection};
    (void)data;
    bool knows = read_log(&r, 1);
    r = (struct reload){.connection = connection, .after = r.after};
    ProtobufCMessage *message =
        view_call(connection->client, "reload", NULL, &troupe__rpc__reload__descriptor,
                  common->timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    const Troupe__Rpc__Reload *told = (const void *)message;
    snprintf(r.node, sizeof r.node, "%s", told->node);
    r.workers = told->workers;
    protobuf_c_message_free_unpacked(message, NULL);
    uint64_t until_ms = now_ms() + WAIT_MS;
    while (knows && r.taken + r.kept < r.workers && now_ms() < until_ms) {
        pause_ms(POLL_MS);
        knows = read_log(&r, 0);
    }
    return tell(&r, knows);
}

int command_reload(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("reload", "", 0, 0, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    return rc != OPTIONS_GO_ON ? rc : command_connect(&usage, run, NULL);
}

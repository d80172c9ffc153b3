/* troupe drain NODE: has a node give its partitions away, and watches it do so. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

enum {
    DEFAULT_TIMEOUT_MS = 5000,
    WAIT_MS = 600000,
    POLL_MS = 200,
    TELL_MS = 1000,
    ALONE_MS = 2000, /* for so long nobody can take anything: news of a node take a moment */
    NAMES_MAX = 64,
};

static const char about[] =
    "Moves all partitions of a node, with their loaded entities, to the other nodes, and\n"
    "waits until none is left. The node keeps running and forwards calls. It takes no\n"
    "partitions until you cancel the drain or restart it. You do not need to drain a node\n"
    "before you stop it.\n"
    "\n"
    "Examples:\n"
    "  troupe drain node-2\n"
    "  troupe drain --cancel node-2";

static const char epilogue[] =
    "Both draining and --cancel need the store. The last active node cannot be drained. If\n"
    "all active nodes fail later, a drained node serves only the partitions that it still\n"
    "has; cancel the drain to let it take more.\n"
    "\n"
    "A locked database row with unsaved changes keeps its partition on the node. The\n"
    "command names the session that holds the lock.\n"
    "\n"
    "Exit codes: 0 drained (--no-wait: started; --cancel: active again); 1 rejected,\n"
    "cancelled elsewhere, or unfinished (the drain continues); 2 usage error; 3 no reply.";

struct drain {
    struct common common;
    const char *name;
    bool cancel, no_wait;
    bool was_drained, lacks; /* as it told before it was asked for anything */
    uint32_t wait_ms;
    struct troupe_client *client; /* of the node itself */
    uint32_t first;               /* partitions at the beginning */
    bool condition_told;
    uint64_t begun_ms, told_ms,
        alone_ms; /* since then nobody can take its partitions; 0: somebody */
};

static int refuse(const struct drain *d, enum troupe_status code, const char *text)
{
    return view_refuse(code, text, d->common.json);
}

/* ---- finding the node ---- */

static int refuse_name(const struct drain *d, const Troupe__Rpc__Members *members)
{
    const char *names[NAMES_MAX];
    char text[VIEW_MESSAGE_BYTES];
    size_t n = 0;
    for (size_t i = 0; i < members->n_members && n < NAMES_MAX; i++)
        names[n++] = members->members[i]->name;
    const char *meant = near_find(d->name, names, n);
    snprintf(text, sizeof text, "unknown member \"%.80s\"%s%.80s%s: see `troupe members`", d->name,
             meant == NULL ? "" : "; did you mean \"", meant == NULL ? "" : meant,
             meant == NULL ? "" : "\"?");
    return refuse(d, TROUPE_NOT_FOUND, text);
}

/* A client of that node alone: with several addresses it could go to another node. */
static int open_node(struct drain *d, const Troupe__Rpc__Member *m)
{
    char text[VIEW_MESSAGE_BYTES];
    struct view view;
    if (view_is_gone(m)) {
        snprintf(text, sizeof text, "cannot drain %.80s: its state is %.20s", m->name, m->state);
        return refuse(d, TROUPE_FAILED_PRECONDITION, text);
    }
    if (client_open(&d->client, m->address, d->common.timeout_ms, text, sizeof text) != 0)
        return refuse(d, TROUPE_FAILED_PRECONDITION, text);
    view_ask(d->client, VIEW_STATUS, d->common.timeout_ms, &view);
    int rc = EXIT_OK;
    if (view.code != TROUPE_OK || view.status == NULL) {
        rc = view_show_error(&view, d->common.json, stdout, stderr);
    } else if (strcmp(view.status->name, m->name) != 0) {
        snprintf(text, sizeof text, "wrong node at %.80s: expected %.80s, found %.80s", m->address,
                 m->name, view.status->name);
        rc = refuse(d, TROUPE_FAILED_PRECONDITION, text);
    } else {
        d->was_drained = view.status->drain_asked;
        d->lacks = view.status->lacks[0] != '\0';
    }
    view_close(&view);
    return rc;
}

static int find_node(struct drain *d, struct troupe_client *client)
{
    struct view view;
    int rc;
    view_ask(client, VIEW_STATUS | VIEW_MEMBERS, d->common.timeout_ms, &view);
    if (view.code != TROUPE_OK) {
        rc = view_show_error(&view, d->common.json, stdout, stderr);
    } else {
        const Troupe__Rpc__Member *m = view_find(view.members, d->name);
        rc = m == NULL ? refuse_name(d, view.members) : open_node(d, m);
    }
    view_close(&view);
    return rc;
}

/* ---- telling ---- */

static void tell_cancelled(const struct drain *d)
{
    if (!d->was_drained)
        printf("%s was not drained: nothing changed\n", d->name);
    else if (d->lacks)
        printf("%s is no longer drained, but takes no partitions because it is missing a kind, or "
               "has another state version: see `troupe kinds`\n",
               d->name);
    else
        printf("%s takes partitions again; they move automatically: see `troupe transfers`\n",
               d->name);
}

static int finish(const struct drain *d, const char *state, uint32_t partitions, int code)
{
    char took[DURATION_TEXT_BYTES], left[OUTPUT_NUMBER_BYTES];
    uint64_t ms = now_ms() - d->begun_ms;
    if (d->common.json) {
        view_print_json(stdout,
                        json_pack("{s:s, s:s, s:i, s:i, s:f}", "node", d->name, "state", state,
                                  "partitions_left", (int)partitions, "partitions_at_first",
                                  (int)d->first, "seconds", (double)ms / 1000));
        return code;
    }
    if (d->cancel)
        tell_cancelled(d);
    else if (strcmp(state, "drained") == 0)
        printf("%s is drained: %s partition%s in %s. It is still running and forwards calls.\n",
               d->name, output_number(d->first, left), output_s(d->first), duration_text(ms, took));
    else if (code == EXIT_OK)
        printf("%s is draining: %s partition%s left; see `troupe transfers --watch`\n", d->name,
               output_number(partitions, left), output_s(partitions));
    else
        fprintf(stderr,
                "troupe drain: after %s, %s partitions are left; the drain continues: see `troupe "
                "transfers` and `troupe status`\n",
                duration_text(ms, took), output_number(partitions, left));
    return code;
}

static void tell_progress(struct drain *d, uint32_t left)
{
    char number[OUTPUT_NUMBER_BYTES], all[OUTPUT_NUMBER_BYTES];
    bool terminal = isatty(STDERR_FILENO) != 0;
    uint64_t now = now_ms();
    if (d->common.json || (!terminal && now - d->told_ms < TELL_MS))
        return;
    d->told_ms = now;
    d->first = left > d->first ? left : d->first; /* it was given some when it began */
    if (terminal)
        terminal_wipe_line();
    fprintf(stderr, "%s: %s of %s partitions left", d->name, output_number(left, number),
            output_number(d->first, all));
    if (!terminal || left == 0)
        putc('\n', stderr);
}

/* Tells once what keeps the node from saving, as partitions with unsaved changes do not move. */
static void tell_condition(struct drain *d, const Troupe__Rpc__NodeStatus *s)
{
    bool told = d->condition_told;
    d->condition_told = s->n_store_troubles > 0;
    for (size_t i = 0; i < s->n_store_troubles && !told && !d->common.json; i++) {
        if (isatty(STDERR_FILENO) != 0)
            terminal_wipe_line();
        fprintf(stderr, "%s: %s is failing: %s\n", d->name, s->store_troubles[i]->doing,
                s->store_troubles[i]->why);
    }
}

/* ---- waiting ---- */

static bool gives(const Troupe__Rpc__Transfers *t)
{
    for (size_t i = 0; t != NULL && i < t->n_batches; i++)
        if (t->batches[i]->out)
            return true;
    return false;
}

/* The last node that was active has gone since: nobody is left to take anything, and the node
 * serves on. */
static bool is_alone(struct drain *d, const Troupe__Rpc__Members *members)
{
    bool alone = members != NULL;
    for (size_t i = 0; members != NULL && i < members->n_members; i++)
        alone &= members->members[i]->self || strcmp(members->members[i]->state, "active") != 0;
    if (!alone)
        d->alone_ms = 0;
    else if (d->alone_ms == 0)
        d->alone_ms = now_ms();
    return alone && now_ms() - d->alone_ms >= ALONE_MS;
}

static int tell_alone(const struct drain *d, uint32_t left)
{
    char text[VIEW_MESSAGE_BYTES], number[OUTPUT_NUMBER_BYTES];
    snprintf(text, sizeof text,
             "no active node is left to take its partitions: %.80s keeps serving %s. Start a node, "
             "or reactivate one with `troupe drain --cancel`; the drain then continues",
             d->name, output_number(left, number));
    return refuse(d, TROUPE_FAILED_PRECONDITION, text);
}

/* Looks only: to ask for the drain again would undo what another operator has said since. */
static int wait_drained(struct drain *d)
{
    uint32_t left = d->first;
    uint64_t until_ms = d->begun_ms + d->wait_ms;
    for (;;) {
        struct view view;
        view_ask(d->client, VIEW_STATUS | VIEW_TRANSFERS | VIEW_MEMBERS, d->common.timeout_ms,
                 &view);
        int rc = OPTIONS_GO_ON;
        if (view.code != TROUPE_OK || view.status == NULL) {
            rc = view_show_error(&view, d->common.json, stdout, stderr);
        } else if (!view.status->drain_asked) {
            rc = refuse(
                d, TROUPE_ABORTED,
                "the node is no longer draining: the drain was cancelled or the node restarted");
        } else {
            left = view.status->partitions_owned;
            bool alone = left > 0 && is_alone(d, view.members);
            if (left > 0)
                tell_condition(d, view.status);
            if (d->alone_ms == 0)
                tell_progress(d, left);
            if (left == 0 && !gives(view.transfers))
                rc = finish(d, "drained", 0, EXIT_OK);
            else if (alone && !gives(view.transfers))
                rc = tell_alone(d, left);
        }
        view_close(&view);
        if (rc != OPTIONS_GO_ON)
            return rc;
        if (now_ms() >= until_ms)
            return finish(d, "draining", left, EXIT_ANSWERED);
        pause_ms(POLL_MS);
    }
}

static int drain(struct drain *d)
{
    struct view view;
    int rc = EXIT_OK;
    d->begun_ms = now_ms();
    ProtobufCMessage *message =
        view_call(d->client, d->cancel ? "undrain" : "drain", NULL, &troupe__rpc__drain__descriptor,
                  d->common.timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, d->common.json, stdout, stderr);
    const Troupe__Rpc__Drain *told = (const Troupe__Rpc__Drain *)(const void *)message;
    d->first = told->partitions;
    bool done = d->cancel || d->no_wait;
    if (done)
        rc = finish(d, told->state, told->partitions, EXIT_OK);
    protobuf_c_message_free_unpacked(message, NULL);
    return done ? rc : wait_drained(d);
}

static int run(struct connection *connection, void *data)
{
    struct drain *d = data;
    int rc = find_node(d, connection->client);
    if (rc == EXIT_OK)
        rc = drain(d);
    troupe_client_close(d->client);
    return rc;
}

int command_drain(int argc, char **argv)
{
    struct drain d = {.common.timeout_ms = DEFAULT_TIMEOUT_MS, .wait_ms = WAIT_MS};
    char *arguments[1];
    int n;
    const struct option options[] = {
        FLAG_OPTION("cancel", &d.cancel, "let the node take partitions again"),
        FLAG_OPTION("no-wait", &d.no_wait, "return as soon as the drain has started"),
        DURATION_OPTION("wait", &d.wait_ms, "how long to wait for the drain to finish"),
        {0},
    };
    const struct usage usage = USAGE("drain", "[--cancel] NODE", 1, 1, &d.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    d.name = arguments[0];
    return command_connect(&usage, run, &d);
}

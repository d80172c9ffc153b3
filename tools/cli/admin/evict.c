/* troupe evict NODE: an operator says that a node is gone for good. The node that is asked looks
 * whether it lives, which takes as long as a lease does: this command asks again until it knows. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"

enum {
    DEFAULT_TIMEOUT_MS = 5000,
    WATCH_MS_MAX =
        60000, /* a node that answers others, and does not renew, for so long: it lives */
    POLL_MS_MAX = 1000,
    NOTE_BYTES = 256,
};

static const char about[] =
    "Declares a node permanently gone, for example because its machine is lost. The other\n"
    "nodes take its partitions immediately instead of waiting up to outage-grace, and\n"
    "`troupe status` stops reporting it as missing.\n"
    "\n"
    "Fails if the node is still running: it must neither renew its lease nor respond to\n"
    "other nodes for one lease period. To remove a running node, stop it with SIGTERM.\n"
    "\n"
    "Examples:\n"
    "  troupe evict node-2\n"
    "  troupe evict --yes node-2";

static const char epilogue[] =
    "Connect to any node that has a lease. A node that is waiting for an earlier run with\n"
    "the same name can also evict that name. An evicted node can rejoin later.\n"
    "\n"
    "Exit codes: 0 evicted, or already gone; 1 the node is running or unknown, or you\n"
    "declined; 2 usage error; 3 no reply.";

struct evict {
    struct common common;
    char *name;
    bool yes;
    bool had_left; /* before it was evicted now */
    struct troupe_client *client;
};

static int refuse(const struct evict *e, enum troupe_status code, const char *text)
{
    return view_refuse(code, text, e->common.json);
}

/* ---- asking back ---- */

/* "It is dead, and has 1,365 partitions." Nothing when the node that is asked knows nothing. */
static void note_member(const struct evict *e, char note[NOTE_BYTES])
{
    struct view view;
    char number[OUTPUT_NUMBER_BYTES];
    note[0] = '\0';
    view_ask(e->client, VIEW_MEMBERS, e->common.timeout_ms, &view);
    const Troupe__Rpc__Member *m = view_find(view.members, e->name);
    if (m != NULL)
        snprintf(note, NOTE_BYTES, "Its state is %.20s and it owns %s partition%s. ", m->state,
                 output_number(m->owned, number), output_s(m->owned));
    view_close(&view);
}

/* Whether the store says that it has left. A node that an operator has evicted has left, too. */
static bool has_left(const struct evict *e)
{
    struct view view;
    bool left = false;
    view_ask(e->client, VIEW_OWNERS, e->common.timeout_ms, &view);
    for (size_t i = 0; view.owners != NULL && i < view.owners->n_nodes; i++) {
        const Troupe__Rpc__OwnerNode *n = view.owners->nodes[i];
        left |= strcmp(n->name, e->name) == 0 && strcmp(n->state, "left") == 0;
    }
    view_close(&view);
    return left;
}

static int ask_operator(const struct evict *e)
{
    char question[2 * NOTE_BYTES], note[NOTE_BYTES] = "";
    if (e->yes)
        return OPTIONS_GO_ON;
    if (isatty(STDIN_FILENO))
        note_member(e, note);
    snprintf(question, sizeof question,
             "Evict %.64s? %sOther nodes will take over. Unsaved changes acknowledged at level "
             "memory will be lost. Make sure that it is not running.",
             e->name, note);
    return ask_back("evict", question);
}

/* ---- evicting ---- */

static int finish(const struct evict *e, const char *why)
{
    if (e->common.json)
        view_print_json(stdout, json_pack("{s:s, s:s}", "node", e->name, "state",
                                          e->had_left ? "left" : "evicted"));
    else if (e->had_left)
        printf("%s has already left or been evicted; nothing changed. If it is still running, stop "
               "it, or it will rejoin\n",
               e->name);
    else
        printf("%s is evicted: %s\n", e->name,
               why[0] == '\0' ? "the other nodes take its partitions now" : why);
    return EXIT_OK;
}

static int lives(const struct evict *e, const char *why)
{
    char text[VIEW_MESSAGE_BYTES];
    snprintf(text, sizeof text,
             "%.64s is still running: %.60s. Stop it (SIGTERM moves its partitions first), or use "
             "`troupe drain %.64s`",
             e->name, why, e->name);
    return refuse(e, TROUPE_FAILED_PRECONDITION, text);
}

/* Asks once. OPTIONS_GO_ON: the node is watched, and to be asked about again. */
static int try_once(const struct evict *e, Troupe__Rpc__Evict *first, bool *told)
{
    struct view view;
    Troupe__Rpc__EvictRequest what = TROUPE__RPC__EVICT_REQUEST__INIT;
    what.node = e->name;
    ProtobufCMessage *message =
        view_call(e->client, "evict", &what.base, &troupe__rpc__evict__descriptor,
                  e->common.timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, e->common.json, stdout, stderr);
    const Troupe__Rpc__Evict *now = (const Troupe__Rpc__Evict *)(const void *)message;
    int rc = OPTIONS_GO_ON;
    if (strcmp(now->state, "evicted") == 0)
        rc = finish(e, now->why);
    else if (*told && (now->generation != first->generation || now->renew_seq != first->renew_seq))
        rc = lives(e, "it renews its lease");
    else if (!*told && !e->common.json)
        fprintf(stderr, "%s. Waiting to see whether it is gone\n", now->why);
    first->generation = now->generation;
    first->renew_seq = now->renew_seq;
    *told = true;
    if (rc == OPTIONS_GO_ON)
        pause_ms(now->wait_ms < POLL_MS_MAX ? now->wait_ms + 1 : POLL_MS_MAX);
    protobuf_c_message_free_unpacked(message, NULL);
    return rc;
}

static int run(struct connection *connection, void *data)
{
    struct evict *e = data;
    Troupe__Rpc__Evict first = TROUPE__RPC__EVICT__INIT;
    bool told = false;
    uint64_t until_ms = now_ms() + WATCH_MS_MAX;
    e->client = connection->client;
    e->had_left = has_left(e);
    int rc = e->had_left ? OPTIONS_GO_ON : ask_operator(e); /* nothing changes by it then */
    while (rc == OPTIONS_GO_ON && now_ms() < until_ms)
        rc = try_once(e, &first, &told);
    return rc != OPTIONS_GO_ON ? rc : lives(e, "it responds to the other nodes");
}

int command_evict(int argc, char **argv)
{
    struct evict e = {.common.timeout_ms = DEFAULT_TIMEOUT_MS};
    char *arguments[1];
    int n;
    const struct option options[] = {
        FLAG_OPTION("yes", &e.yes, "skip the confirmation; required without a terminal"),
        {0},
    };
    const struct usage usage = USAGE("evict", "[--yes] NODE", 1, 1, &e.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    e.name = arguments[0];
    return command_connect(&usage, run, &e);
}

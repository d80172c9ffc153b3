/* troupe transaction CALL...: several calls that take effect together or not at all. */
#include "proto/transaction.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/call_text.h"
#include "tools/cli/entity/payload.h"

enum { DEFAULT_TIMEOUT_MS = 5000, ARGUMENTS_MAX = 256 };

static const char command[] = "transaction";

static const char about[] =
    "Calls up to 16 different entities in one transaction: either all calls take effect\n"
    "durably, or none does. Prints the replies in order, as {\"results\": [...]}.\n"
    "\n"
    "Each CALL is one argument of the form 'KIND/ID METHOD [PAYLOAD]'. PAYLOAD is JSON or\n"
    "\"@FILE\", as for `troupe call`. Put KIND/ID in quotes if the id contains spaces.\n"
    "Instead of a CALL, \"-\" reads one call per line from standard input, and \"@FILE\" from\n"
    "a file. Empty lines and lines that start with # are skipped.\n"
    "\n"
    "Examples:\n"
    "  troupe transaction 'venue/42 book {\"seat\": 7}' 'wallet/ann take {\"cents\": 9}'\n"
    "  troupe transaction 'wallet/ann $get' '\"wallet/bob smith\" $get'\n"
    "  troupe transaction - < calls.txt";

static const char epilogue[] =
    "If an entity refuses, nothing changes, and the error names that entity. If the reply is\n"
    "lost, the transaction is retried with the same request id, so it takes effect at most\n"
    "once.\n"
    "\n"
    "Exit codes: 0 success; 1 error reply (printed to standard error as STATUS: message);\n"
    "2 usage error; 3 no reply.";

struct input {
    struct arena arena; /* holds the texts of the calls */
    struct rpc_transaction transaction;
    struct call_args args;
};

/* Copies bytes into the arena, with a zero after them. Returns NULL after a usage error. */
static char *keep(struct input *in, struct troupe_bytes text)
{
    char *copy = arena_calloc(&in->arena, text.len + 1, 1);
    if (copy == NULL)
        usage_error(command, "out of memory");
    else if (text.len > 0)
        memcpy(copy, text.data, text.len);
    return copy;
}

/* Returns false after a usage error, as do the functions below. place: "call 2" or "line 3". */
static bool take_payload(struct input *in, const char *place, const char *text,
                         struct troupe_bytes *payload)
{
    char *owned = NULL, why[PAYLOAD_WHY_BYTES];
    *payload = troupe_bytes_of(text);
    bool found = text[0] != '@' || payload_find(command, text, &owned, payload);
    const char *kept = found ? keep(in, *payload) : NULL;
    free(owned);
    if (kept == NULL)
        return false;
    *payload = troupe_bytes(kept, payload->len);
    if (payload_is_json(*payload, why))
        return true;
    usage_error(command, "%s: the payload is not JSON: %s%s", place, why,
                strchr("{[\"@", text[0]) != NULL
                    ? ""
                    : ". If the id contains spaces, put KIND/ID in quotes");
    return false;
}

static bool take_call(struct input *in, const char *place, const char *text)
{
    struct rpc_transaction *t = &in->transaction;
    struct call_text parts;
    char *copy = keep(in, troupe_bytes_of(text));
    if (copy == NULL)
        return false;
    const char *why = t->calls_n == RPC_TRANSACTION_CALLS_MAX
                          ? "a transaction can have at most 16 calls"
                          : call_text_split(copy, &parts);
    if (why != NULL) {
        usage_error(command, "%s, \"%.100s\": %s", place, text, why);
        return false;
    }
    struct rpc_call *call = &t->calls[t->calls_n++];
    *call = (struct rpc_call){
        .kind = parts.kind, .id = parts.id, .method = parts.method, .format = RPC_JSON};
    return take_payload(in, place, parts.payload, &call->payload);
}

_Static_assert(RPC_TRANSACTION_CALLS_MAX == 16, "the texts above name it");

static bool take_lines(struct input *in, const char *argument)
{
    char *owned, why[TEXT_WHY_BYTES], place[32];
    struct troupe_bytes text;
    char *rest = payload_find(command, argument, &owned, &text) ? keep(in, text) : NULL;
    free(owned);
    if (rest == NULL)
        return false;
    if (!text_clean(rest, &text.len, why)) {
        usage_error(command, "%s", why);
        return false;
    }
    for (unsigned number = 1; rest != NULL; number++) {
        const char *line = text_trim(strsep(&rest, "\n"));
        snprintf(place, sizeof place, "line %u", number);
        if (line[0] != '\0' && line[0] != '#' && !take_call(in, place, line))
            return false;
    }
    return true;
}

static bool take_arguments(struct input *in, char **arguments, int n)
{
    for (int i = 0; i < n; i++) {
        char place[32];
        snprintf(place, sizeof place, "call %d", i + 1);
        bool is_file = strcmp(arguments[i], "-") == 0 || arguments[i][0] == '@';
        if (!(is_file ? take_lines(in, arguments[i]) : take_call(in, place, arguments[i])))
            return false;
    }
    if (in->transaction.calls_n == 0)
        usage_error(command, "the input has no calls");
    return in->transaction.calls_n > 0;
}

static int send_calls(struct connection *connection, void *data)
{
    struct input *in = data;
    struct rpc_call call = {0};
    if (rpc_transaction_pack(&in->arena, in->transaction.calls, in->transaction.calls_n, &call) !=
        0)
        return usage_error(command, "out of memory");
    in->args.kind = call.kind;
    in->args.id = call.id;
    in->args.method = call.method;
    in->args.payload = call.payload;
    const struct troupe_call_result *result = connection_call(connection, &in->args);
    if (result == NULL)
        return EXIT_USAGE;
    struct troupe_call_result shown = output_transaction(&in->arena, result);
    output_result(&shown, connection->common->json);
    return (int)output_exit_code(&shown);
}

static int transact(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    int ack = TROUPE_ACK_MEMORY, n;
    bool no_id = false;
    const char *key = NULL;
    char *arguments[ARGUMENTS_MAX];
    const struct option options[] = {
        CHOICE_OPTION("ack", &ack, output_acks, "LEVEL",
                      "minimum durability of a transaction that only reads\n"
                      "(default: memory); changes are always durable"),
        TEXT_OPTION("key", &key, "KEY",
                    "idempotency key: repeating the command with it has no\n"
                    "further effect, and prints the first reply"),
        FLAG_OPTION("no-id", &no_id, "send without a request id; no retry if the reply is lost"),
        {0},
    };
    const struct usage usage = USAGE(command, "CALL...", 1, ARGUMENTS_MAX, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    struct input in = {
        .args = {.ack = (enum troupe_ack)ack, .flags = no_id ? TROUPE_CALL_NO_ID : 0u, .key = key}};
    arena_init(&in.arena, 0, 0);
    rc = check_key(command, &in.args) && take_arguments(&in, arguments, n)
             ? command_connect(&usage, send_calls, &in)
             : EXIT_USAGE;
    arena_close(&in.arena);
    return rc;
}

int command_transaction(int argc, char **argv)
{
    return payload_run_command(transact, argc, argv);
}

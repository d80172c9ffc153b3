/* troupe call KIND/ID METHOD [PAYLOAD]: one call, JSON in and out. */
#include <stdlib.h>

#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/payload.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Calls a method of an entity and prints the reply. PAYLOAD is the request as JSON, \"-\"\n"
    "for standard input, or \"@FILE\" for a file. The default is an empty request. In\n"
    "protobuf messages, 64-bit integers are strings, bytes are base64, and enums are names.\n"
    "\n"
    "Examples:\n"
    "  troupe call venue/42 book '{\"slot\": \"2026-12-31T20:00Z\", \"user\": \"7\"}'\n"
    "  troupe call venue/42 book @booking.json --ack durable";

static const char epilogue[] =
    "If the reply is lost, the call is retried with the same request id, so it takes effect\n"
    "at most once. `troupe methods` marks the methods that do not deduplicate retries.\n"
    "\n"
    "Exit codes: 0 success; 1 error reply (printed to standard error as STATUS: message);\n"
    "2 usage error; 3 no reply.";

static int call(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    int ack = TROUPE_ACK_MEMORY, n;
    bool no_id = false;
    const char *key = NULL;
    char *arguments[3];
    const struct option options[] = {
        CHOICE_OPTION("ack", &ack, output_acks, "LEVEL",
                      "minimum durability before the reply (default: memory);\n"
                      "the method may require more"),
        TEXT_OPTION("key", &key, "KEY",
                    "idempotency key: repeating the command with it has no\n"
                    "further effect, and prints the first reply"),
        FLAG_OPTION("no-id", &no_id, "send without a request id; no retry if the reply is lost"),
        {0},
    };
    const struct usage usage = USAGE("call", "KIND/ID METHOD [PAYLOAD]", 2, 3, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    struct call_args args = {.method = troupe_bytes_of(arguments[1]),
                             .ack = (enum troupe_ack)ack,
                             .flags = TROUPE_CALL_JSON | (no_id ? TROUPE_CALL_NO_ID : 0u),
                             .key = key};
    char *owned = NULL, why[PAYLOAD_WHY_BYTES];
    rc = EXIT_USAGE;
    if (check_key("call", &args) && parse_entity("call", arguments[0], &args.kind, &args.id) &&
        payload_find("call", n == 3 ? arguments[2] : "", &owned, &args.payload))
        rc = payload_is_json(args.payload, why)
                 ? command_connect(&usage, connection_show, &args)
                 : usage_error("call", "the payload is not JSON: %s", why);
    free(owned);
    return rc;
}

int command_call(int argc, char **argv)
{
    return payload_run_command(call, argc, argv);
}

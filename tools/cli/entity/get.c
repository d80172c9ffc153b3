/* troupe get KIND/ID: the state of an entity, as JSON; troupe view KIND/ID: what it shows of
 * itself.
 */
#include <stdio.h>

#include "tools/cli/common/connect.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about_get[] =
    "Prints the state of an entity as JSON, loading the entity if necessary. Fails with\n"
    "NOT_FOUND if it has never had a state.\n"
    "\n"
    "Example:\n"
    "  troupe get venue/42";

static const char about_view[] =
    "Prints the view that an entity has published, without running its code. With\n"
    "--max-age, any node can reply from its cache. Fails with NOT_FOUND if the entity has\n"
    "no view; use `troupe get` for its state.\n"
    "\n"
    "Example:\n"
    "  troupe view venue/42 --max-age 1s";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, such as NOT_FOUND; 2 usage error; 3 no reply.";

/* Reading needs no request id: asked again, it changes nothing. It has one all the same, so that a
 * lost answer is asked for again. */
static int show(const struct usage *usage, const char *entity, struct call_args *args)
{
    args->flags = TROUPE_CALL_JSON;
    return parse_entity(usage->command, entity, &args->kind, &args->id)
               ? command_connect(usage, connection_show, args)
               : EXIT_USAGE;
}

int command_get(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    const char *about = about_get;
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("get", "KIND/ID", 1, 1, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    struct call_args args = {.method = troupe_bytes_of("$get")};
    return rc != OPTIONS_GO_ON ? rc : show(&usage, arguments[0], &args);
}

int command_view(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    const char *about = about_view;
    char *arguments[1], payload[40];
    int n;
    uint32_t max_age_ms = 0;
    const struct option options[] = {
        DURATION_OPTION("max-age", &max_age_ms,
                        "accept a view up to this old: 500ms, 1s (default: current)"),
        {0},
    };
    const struct usage usage = USAGE("view", "KIND/ID", 1, 1, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    snprintf(payload, sizeof payload, "{\"max_age_ms\": %u}", max_age_ms);
    struct call_args args = {.method = troupe_bytes_of("$view"),
                             .payload = troupe_bytes_of(payload)};
    return show(&usage, arguments[0], &args);
}

/* troupe get KIND/ID: the state of an entity, as JSON; troupe view KIND/ID: what it shows of
 * itself.
 */
#include <stdio.h>

#include "tools/cli/common/connect.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about_get[] =
    "Prints the state of an entity, which is loaded if it is not in memory. An entity that has "
    "never\n"
    "had a state is NOT_FOUND.\n"
    "\n"
    "  troupe get venue/42";

static const char about_view[] =
    "Prints what an entity shows of itself. None of its code runs for that, and with --max-age "
    "any node\n"
    "may answer. An entity that shows nothing is NOT_FOUND; `troupe get` prints its state.\n"
    "\n"
    "  troupe view venue/42 --max-age 1s";

static const char epilogue[] = "Exit codes: 0 OK; 1 the answer was an error, NOT_FOUND for one; 2 "
                               "wrong usage; 3 no answer: nobody\n"
                               "there, or not in time.";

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
                        "how old it may be: 500ms, 1s (default: as it is now)"),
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

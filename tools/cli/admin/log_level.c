/* troupe log-level: shows or changes from which level on the nodes log, while they run. */
#include <string.h>

#include "telemetry.pb-c.h"
#include "tools/cli/cluster/question.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Shows or changes the log level of all live nodes. A node returns to its log-level\n"
    "setting when --for expires, on `reset`, or when it restarts. With an ACL, showing the\n"
    "level requires the observe role, and changing it requires operate.\n"
    "\n"
    "Examples:\n"
    "  troupe log-level debug --for 10m\n"
    "  troupe log-level warn --one --node 10.0.0.1:7700\n"
    "  troupe log-level reset";

static const char epilogue[] =
    "Exit codes: 0 success; 1 rejected, or failed on some nodes (the others have the new\n"
    "level); 2 usage error; 3 no reply.";

struct wish {
    char *level; /* NULL: only show; "": that of the setting */
    uint32_t for_ms;
    bool one;
    json_t *nodes; /* NULL: the answers are for people */
};

static void take(void *data, const char *node, const ProtobufCMessage *message)
{
    const struct wish *wish = data;
    const Troupe__Rpc__LogLevel *is = (const void *)message;
    char left[DURATION_TEXT_BYTES];
    if (wish->level == NULL)
        is = ((const Troupe__Rpc__Settings *)(const void *)message)->log_level;
    if (is == NULL)
        return;
    if (wish->nodes != NULL) {
        json_t *json = view_json(&is->base);
        json_object_set_new(json, "node", view_text_json(node));
        json_array_append_new(wish->nodes, json);
    } else if (strcmp(is->level, is->configured) == 0) {
        printf("%s: %s\n", node, is->level);
    } else if (is->left_ms == 0) {
        printf("%s: %s until restart, then %s\n", node, is->level, is->configured);
    } else {
        printf("%s: %s for %s, then %s\n", node, is->level, duration_text(is->left_ms, left),
               is->configured);
    }
}

static int run(struct connection *connection, void *data)
{
    struct wish *wish = data;
    json_t *failed = json_array();
    Troupe__Rpc__LogLevelRequest what = TROUPE__RPC__LOG_LEVEL_REQUEST__INIT;
    struct question question = {.method = "settings",
                                .answer = &troupe__rpc__settings__descriptor,
                                .one = wish->one,
                                .take = take,
                                .data = wish};
    if (wish->level != NULL) {
        what.level = wish->level;
        what.for_ms = wish->for_ms;
        question.method = "log_level";
        question.payload = &what.base;
        question.answer = &troupe__rpc__log_level__descriptor;
    }
    wish->nodes = connection->common->json ? json_array() : NULL;
    int rc = question_ask(&question, connection, failed);
    if (rc == EXIT_OK && connection->common->json)
        view_print_json(stdout, json_pack("{s:O, s:O}", "nodes", wish->nodes, "failed", failed));
    if (rc == EXIT_OK && json_array_size(failed) > 0)
        rc = EXIT_ANSWERED;
    json_decref(wish->nodes);
    json_decref(failed);
    return rc;
}

static bool is_level(const char *word)
{
    return strcmp(word, "debug") == 0 || strcmp(word, "info") == 0 || strcmp(word, "warn") == 0 ||
           strcmp(word, "error") == 0;
}

int command_log_level(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct wish wish = {0};
    char *arguments[1], configured[] = "";
    int n;
    const struct option options[] = {
        DURATION_OPTION("for", &wish.for_ms,
                        "restore the configured level after this time (at most 1h)"),
        FLAG_OPTION("one", &wish.one, "apply only to the connected node"),
        {0},
    };
    const struct usage usage =
        USAGE("log-level", "[OPTION]... [debug|info|warn|error|reset]", 0, 1, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (n == 1 && is_level(arguments[0]))
        wish.level = arguments[0];
    else if (n == 1 && strcmp(arguments[0], "reset") != 0)
        return usage_error("log-level", "expected debug, info, warn, error or reset, not \"%s\"",
                           arguments[0]);
    else if (wish.for_ms != 0)
        return usage_error("log-level", "--for requires a level: troupe log-level debug --for 10m");
    else if (n == 1)
        wish.level = configured;
    return command_connect(&usage, run, &wish);
}

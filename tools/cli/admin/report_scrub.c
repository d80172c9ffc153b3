/* See report_scrub.h. */
#include "tools/cli/admin/report_scrub.h"

#include <string.h>

/* Behind these a node's sentence goes on with the application's words:
 * node/entities/lifecycle/breaker.c, node/shell/workers/programs.c. Such sentences are quoted in
 * many places. */
static const char *const quotes[] = {", the last one: ", ". The last one said: "};

static bool is_text(const json_t *object, const char *key, const char *text)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value != NULL && strcmp(value, text) == 0;
}

static void hide(json_t *object, const char *key)
{
    json_string_set(json_object_get(object, key), REPORT_HIDDEN);
}

static void cut_quotes(json_t *string)
{
    for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++) {
        const char *text = json_string_value(string), *at = strstr(text, quotes[i]);
        if (at == NULL)
            continue;
        json_t *cut = json_sprintf("%.*s%s" REPORT_HIDDEN, (int)(at - text), text, quotes[i]);
        json_string_set(string, cut == NULL ? REPORT_HIDDEN : json_string_value(cut));
        json_decref(cut);
    }
}

/* Scrubs a line of a log, or an entity in quarantine: both name what they are about. */
static void scrub_object(json_t *object, bool app_text)
{
    hide(object, "command");
    if (app_text)
        return;
    hide(object, "said_last");
    hide(object, "where");
    if (is_text(object, "msg", "worker"))
        hide(object, "text");
    if (json_object_get(object, "entity") != NULL) {
        hide(object, "text");
        if (!json_is_true(json_object_get(object, "ended_node"))) /* the guardian's words stay */
            hide(object, "why");
    }
}

void report_scrub(json_t *json, bool app_text)
{
    if (json_is_string(json) && !app_text)
        cut_quotes(json);
    if (json_is_object(json))
        scrub_object(json, app_text);
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at))
        report_scrub(json_object_iter_value(at), app_text);
    for (size_t i = 0; i < json_array_size(json); i++)
        report_scrub(json_array_get(json, i), app_text);
}

/* Shows the log of a node to the author of its kinds: what the code prints and logs, tracebacks,
 * and whatever is wrong. All else is left out. docs/reference/log-messages.md has the messages. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/common/terminal.h"
#include "tools/cli/dev/dev.h"

static const struct {
    const char *message, *key; /* key: of the text */
    enum dev_news news;
} news_of[] = {
    {"ready", "", DEV_READY},
    {"a new worker takes over", "", DEV_ACCEPTED},
    {"a worker has left", "", DEV_LEFT},
    {"a worker is refused", "why", DEV_REFUSED},
    {"a new worker has not come as far as to take over: the old one goes on", "", DEV_KEPT},
    {"a worker has ended", "how", DEV_NO_START},
    {"reloaded the ACL", "", DEV_ACL},
    {"a page needs a bundler", "file", DEV_BUNDLER},
    {"a state has grown past 10 KB: consider a table or log", "entity", DEV_LARGE},
    {"made a new cluster: there was none of this name in the store", "", DEV_NOTHING},
};
enum { NEWS_N = sizeof news_of / sizeof news_of[0] };

static const char *text_at(const json_t *line, const char *key)
{
    const char *text = json_string_value(json_object_get(line, key));
    return text != NULL ? text : "";
}

/* Prints a line of the node itself, with all that it says beside the message. */
static void show_other(json_t *line)
{
    const char *key;
    json_t *value;
    printf("node: %s", text_at(line, "msg"));
    json_object_foreach(line, key, value)
    {
        char text[DEV_TEXT_BYTES];
        if (strcmp(key, "ts") == 0 || strcmp(key, "level") == 0 || strcmp(key, "msg") == 0)
            continue;
        snprintf(text, sizeof text, "%s", text_at(line, key));
        terminal_clean(text);
        printf("; %s: %s", key, text);
    }
    putchar('\n');
}

/* Indents further lines, so that a user's text cannot imitate another line. The filter of
 * terminal.h escapes control characters. */
static void show_text(const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text != '\n')
            putchar(*text);
        else if (text[1] != '\0')
            fputs("\n  ", stdout);
    }
    putchar('\n');
}

/* A worker may log a line without naming an entity. */
static void show_entity(const json_t *line)
{
    char entity[DEV_TEXT_BYTES];
    snprintf(entity, sizeof entity, "%s", text_at(line, "entity"));
    terminal_clean(entity);
    printf("%s: ", entity[0] == '\0' ? "worker" : entity);
    show_text(text_at(line, "text"));
}

static enum dev_news read_message(json_t *line, bool quiet, char text[DEV_TEXT_BYTES])
{
    const char *message = text_at(line, "msg"), *level = text_at(line, "level");
    for (size_t i = 0; i < NEWS_N; i++)
        if (strcmp(message, news_of[i].message) == 0) {
            snprintf(text, DEV_TEXT_BYTES, "%s", text_at(line, news_of[i].key));
            terminal_clean(text);
            return news_of[i].news;
        }
    if (strcmp(message, "entity says") == 0) {
        show_entity(line);
    } else if (strcmp(message, "worker") == 0 && !quiet) {
        show_text(text_at(line, "text"));
    } else if (!quiet && (strcmp(level, "warn") == 0 || strcmp(level, "error") == 0)) {
        show_other(line);
    }
    return DEV_NOTHING;
}

enum dev_news dev_log_read(const char *line, size_t len, bool quiet, char text[DEV_TEXT_BYTES])
{
    json_t *json = json_loadb(line, len, 0, NULL);
    enum dev_news news = DEV_NOTHING;
    if (json_is_object(json))
        news = read_message(json, quiet, text);
    else if (len > 0) /* the last words of a process, for one */
        printf("node: %.*s\n", (int)len, line);
    json_decref(json);
    fflush(stdout);
    return news;
}

/* See catalogue.h. The text is searched as it is: it is small, and a person waits for the answer.
 */
#include "tools/cli/admin/catalogue.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "tools/cli/common/embedded.h"

static const char ANYTHING[] = "…";
enum { ANYTHING_LEN = sizeof ANYTHING - 1 };

/* Returns what stands between the two texts, from *at on, and moves *at behind it. */
static struct catalogue_text between(const char **at, const char *begin, const char *end)
{
    const char *from = strstr(*at, begin);
    const char *to = from == NULL ? NULL : strstr(from + strlen(begin), end);
    if (to == NULL)
        return (struct catalogue_text){NULL, 0};
    from += strlen(begin);
    *at = to;
    return (struct catalogue_text){from, (size_t)(to - from)};
}

/* tools/dev/messages sees to it that each entry has this form. */
bool catalogue_next(struct catalogue_entry *entry)
{
    const char *at = entry->message.at == NULL ? embedded_messages[0].text : entry->todo.at;
    entry->message = between(&at, "\n**`", "`**  \n");
    entry->means = between(&at, "  \n", "  \n");
    entry->todo = between(&at, "  \n→ ", "\n");
    return entry->message.at != NULL && entry->todo.at != NULL;
}

struct catalogue_entry catalogue_find_cause(const char *name)
{
    static const char todo[] = "Run `troupe status`, which shows the details and the remedy.";
    const char *at = strstr(embedded_metrics[0].text, "\n| Cause | Level | Label | Meaning |");
    const char *end = at == NULL ? NULL : strstr(at, "\n\n");
    while (end != NULL) {
        struct catalogue_text cause = between(&at, "\n| `", "` |");
        if (cause.at == NULL || at > end)
            break;
        if (cause.len != strlen(name) || memcmp(cause.at, name, cause.len) != 0)
            continue;
        between(&at, "|", "|"); /* the level */
        between(&at, "|", "|"); /* the label */
        return (struct catalogue_entry){
            .message = cause, .means = between(&at, "| ", " |\n"), .todo = {todo, sizeof todo - 1}};
    }
    return (struct catalogue_entry){0};
}

/* ---- lines of the log ---- */

/* Returns where the value of a JSON field begins; NULL: there is no such field. Programs that have
 * passed the log on may have put blanks around the colon. */
static const char *find_json(const char *line, const char *name)
{
    for (const char *at = line; (at = strstr(at, name)) != NULL;) {
        at += strlen(name);
        const char *colon = at + strspn(at, " \t");
        if (*colon == ':')
            return colon + 1 + strspn(colon + 1, " \t");
    }
    return NULL;
}

/* The value of a field, in logfmt or JSON. */
static bool field(const char *line, const char *logfmt, const char *json, char *out)
{
    const char *at = strstr(line, logfmt);
    size_t len = 0;
    at = at != NULL ? at + strlen(logfmt) : find_json(line, json);
    if (at == NULL)
        return false;
    bool quoted = *at == '"';
    for (at += quoted; *at != '\0' && *at != (quoted ? '"' : ' ') && *at != '\n'; at++) {
        at += *at == '\\' && at[1] != '\0';
        if (len < CATALOGUE_TEXT_BYTES - 1)
            out[len++] = *at;
    }
    out[len] = '\0';
    return true;
}

bool catalogue_message(const char *line, char message[CATALOGUE_TEXT_BYTES], bool *loud)
{
    char level[CATALOGUE_TEXT_BYTES], text[CATALOGUE_TEXT_BYTES];
    if (!field(line, " msg=", "\"msg\"", message))
        return false;
    *loud = !field(line, "level=", "\"level\"", level) || strcmp(level, "warn") == 0 ||
            strcmp(level, "error") == 0;
    if (strcmp(message, "store") == 0 && field(line, " text=", "\"text\"", text))
        memcpy(message, text, sizeof text);
    return true;
}

/* ---- finding ---- */

/* Whether text is what the pattern says, and how many bytes of the pattern are not "…". */
static bool matches(const char *pattern, size_t len, const char *text, size_t *literal)
{
    const char *end = pattern + len;
    bool anywhere = false;
    *literal = 0;
    while (pattern < end) {
        const char *gap = memmem(pattern, (size_t)(end - pattern), ANYTHING, ANYTHING_LEN);
        size_t n = (size_t)((gap != NULL ? gap : end) - pattern);
        const char *at = anywhere ? memmem(text, strlen(text), pattern, n) : text;
        if (at == NULL || strncmp(at, pattern, n) != 0)
            return false;
        text = at + n;
        *literal += n;
        anywhere = gap != NULL;
        pattern = gap != NULL ? gap + ANYTHING_LEN : end;
    }
    return anywhere || *text == '\0';
}

struct catalogue_entry catalogue_find(const char *message)
{
    struct catalogue_entry at = {0}, best = {0};
    size_t literal, most = 0;
    while (catalogue_next(&at)) {
        if (matches(at.message.at, at.message.len, message, &literal) && literal >= most) {
            best = at;
            most = literal;
        }
    }
    return best;
}

bool catalogue_has(const struct catalogue_entry *entry, const char *words)
{
    size_t len = strlen(words);
    for (size_t i = 0; i + len <= entry->message.len; i++)
        if (strncasecmp(entry->message.at + i, words, len) == 0)
            return true;
    return false;
}

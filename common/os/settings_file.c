/* See settings_file.h. */
#include "common/os/settings_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/os/text_file.h"
#include "troupe/error.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static const char SQLITE[] = "sqlite:";

struct reader {
    settings_take_fn *take;
    void *data;
    const char *section;
    char *values; /* a second place for values: `command` is in the file's text */
    char why[SETTINGS_ERRMSG_BYTES];
};

static int fail(struct reader *r, const char *why)
{
    snprintf(r->why, sizeof r->why, "%s", why);
    return TROUPE_EINVAL;
}

/* Returns the first such sign that stands behind a blank, or NULL. alone: no word may begin with
 * it. */
static char *find_sign(char *text, char sign, bool alone)
{
    for (char *at = text; *at != '\0'; at++) {
        size_t blank = text_blank(at);
        if (blank == 0)
            continue;
        at += blank - 1;
        if (at[1] == sign && (!alone || at[2] == '\0' || text_blank(at + 2) > 0))
            return at + 1;
    }
    return NULL;
}

/* A '#' begins a comment only with a blank behind it, too: "rack #1" is a name. */
static bool cut_comment(char *text, char sign)
{
    char *comment = find_sign(text, sign, sign == '#');
    if (comment != NULL)
        *comment = '\0';
    return comment != NULL;
}

/* Returns the text between quotation marks if it is all but a comment; else NULL. */
static char *unquote(char *value)
{
    char *begin = text_skip(value), *end = text_quoted_end(begin);
    if (end == NULL)
        return NULL;
    char *rest = end + text_quote(end), *next = text_skip(rest);
    if (*next != '\0' && (next == rest || strchr("#;", *next) == NULL))
        return NULL;
    *end = '\0';
    return begin + text_quote(begin);
}

static bool is_sqlite(const char *value)
{
    return strncmp(value, SQLITE, sizeof SQLITE - 1) == 0;
}

bool settings_is_file(const char *value)
{
    return access(value + (is_sqlite(value) ? sizeof SQLITE - 1 : 0), F_OK) == 0;
}

static int take_value(struct reader *r, struct settings_line *line, char *text)
{
    char *value = memcpy(r->values, text, strlen(text) + 1), *quoted = unquote(value);
    if (quoted == NULL) {
        cut_comment(value, ';');
        cut_comment(value, '#');
        line->doubtful = find_sign(value, '#', false) != NULL;
    }
    line->value = quoted != NULL ? quoted : text_trim(value);
    line->cut = cut_comment(text, ';');
    line->command = text_trim(text);
    /* A store can have the line's comment in its name. An empty one must not take its place. */
    if (is_sqlite(line->command) && strcmp(line->value, line->command) != 0 &&
        settings_is_file(line->command))
        return fail(r, "a file exists whose name includes this line's comment: put the value in "
                       "quotes, with the comment if that file is the store");
    if (!utf8_is_valid(troupe_bytes_of(line->value)) && !settings_is_file(line->value))
        return fail(r, "the value is " TEXT_NOT_UTF8);
    return r->take(r->data, line, r->why);
}

static int take_line(struct reader *r, char *text, unsigned number)
{
    text = text_trim(text);
    if (text[0] == '\0' || text[0] == '#' || text[0] == ';')
        return 0;
    if (text[0] == '[') {
        char *end = strchr(text, ']');
        if (end == NULL)
            return fail(r, "invalid section header: expected [node]");
        char *rest = text_skip(end + 1);
        if (strchr("#;", *rest) == NULL && strchr(rest, '=') != NULL)
            return fail(
                r, "a section header must be on its own line: move the setting to the next line");
        *end = '\0';
        r->section = text + 1;
        return 0;
    }
    char *separator = strpbrk(text, "=:");
    if (separator == NULL)
        return fail(r, "not of the form 'setting = value'");
    char *value = separator + 1;
    *separator = '\0';
    if (!utf8_is_valid(troupe_bytes_of(text)))
        return fail(r, "the name is " TEXT_NOT_UTF8);
    struct settings_line line = {.number = number, .section = r->section, .name = text_trim(text)};
    return take_value(r, &line, value);
}

int settings_file_read(const char *path, settings_take_fn *take, void *data,
                       char errmsg[SETTINGS_ERRMSG_BYTES])
{
    char *text;
    int rc = text_file_read(path, FILE_BYTES_MAX, &text, errmsg);
    if (rc != 0)
        return rc;
    struct reader r = {
        .take = take, .data = data, .section = "", .values = malloc(strlen(text) + 1)};
    if (r.values == NULL)
        rc = TROUPE_ENOMEM;
    char *rest = text, *at;
    unsigned number = 0;
    while (rc == 0 && (at = strsep(&rest, "\n")) != NULL)
        rc = take_line(&r, at, ++number);
    if (rc != 0)
        snprintf(errmsg, SETTINGS_ERRMSG_BYTES, "%.300s, line %u: %.600s", path, number,
                 r.values == NULL ? "out of memory" : r.why);
    free(r.values);
    free(text);
    return rc;
}

/* The reasons for which code is refused. Each names the stored data, and the line to add. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/releases/releases_impl.h"

enum { LINE_BYTES = 200, PATHS_BYTES = 130 };

/* The text around the name and the value of a class's setting. */
struct syntax {
    const char *language, *before, *equals, *after;
};

static const struct syntax *syntax_of(const struct review_kind *k)
{
    static const struct syntax ALL[] = {
        {"python", "", "=", ""},
        {"javascript", "static ", " = ", ";"},
        {"typescript", "static override ", " = ", ";"},
    };
    const char *language = json_string_value(json_object_get(k->layout, "language"));
    size_t i = 0;
    while (i + 1 < sizeof ALL / sizeof ALL[0] && strcmp(language, ALL[i].language) != 0)
        i++;
    return &ALL[i];
}

static bool is_python(const struct syntax *s)
{
    return s->before[0] == '\0';
}

/* Returns the advice to give a class a setting, as in "add `version=1` to the class's keywords". */
static const char *advice(const struct syntax *s, const char *name, const char *value,
                          char text[LINE_BYTES])
{
    /* Entity does not declare `removed`, so there is nothing to override. */
    const char *before = !is_python(s) && strcmp(name, "removed") == 0 ? "static " : s->before;
    snprintf(text, LINE_BYTES, "add `%s%s%s%.140s%s` to the class%s", before, name, s->equals,
             value, s->after, is_python(s) ? "'s keywords" : "");
    return text;
}

/* Returns the hook that can convert the member. */
static const char *hook_for(const struct review_kind *k, const char *path)
{
    const json_t *members = review_members(review_fields(k->layout));
    if (review_collection(json_object_getn(members, path, strcspn(path, "."))) == NULL ||
        strchr(path, '.') == NULL)
        return "upgrade";
    return is_python(syntax_of(k)) ? "upgrade_entry" : "upgradeEntry";
}

/* Returns how to convert the member. The SDKs move a field into a collection without a hook. */
static const char *conversion_advice(const struct review_kind *k, const char *path,
                                     char text[LINE_BYTES])
{
    char version[16], line[LINE_BYTES];
    snprintf(version, sizeof version, "%u", k->version + 1);
    advice(syntax_of(k), "version", version, line);
    if (review_collection(json_object_get(review_members(review_fields(k->layout)), path)) != NULL)
        snprintf(text, LINE_BYTES, "%s", line);
    else if (k->inherits) /* the version is new already */
        snprintf(text, LINE_BYTES, "convert it in `%s`", hook_for(k, path));
    else
        snprintf(text, LINE_BYTES, "%.100s and convert it in `%s`", line, hook_for(k, path));
    return text;
}

void refuse__for(struct review *review, const char *format, ...)
{
    char text[2 * WORKER_WHY_BYTES];
    va_list args;
    if (review->verdict == WORKER_REFUSED)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    size_t len = utf8_cut(troupe_bytes_of(text), sizeof review->why - 1);
    for (size_t i = 0; !utf8_is_valid(troupe_bytes(text, len)); i++) /* a name was cut */
        text[i] = (text[i] & 0x80) != 0 ? '?' : text[i];
    snprintf(review->why, sizeof review->why, "%.*s", (int)len, text);
    review->verdict = WORKER_REFUSED;
}

void refuse__for_memory(struct review *review)
{
    refuse__for(review, "the node is out of memory");
}

static const char *fresh_start(const struct review *review)
{
    return review->is_development
               ? ". To start with empty data, stop `troupe dev` and delete .troupe/"
               : "";
}

/* Writes as many paths as fit, as a list of strings. */
static void list_paths(json_t *paths, char text[PATHS_BYTES])
{
    const char *path;
    json_t *layout;
    size_t len = 0;
    json_object_foreach(paths, path, layout)
    {
        if (len == 0 || len + strlen(path) + sizeof ", \"\"]" <= PATHS_BYTES)
            len += (size_t)snprintf(text + len, PATHS_BYTES - len, "%s\"%.120s\"",
                                    len == 0 ? "[" : ", ", path);
    }
    snprintf(text + len, PATHS_BYTES - len, "]");
}

/* Returns the new name of the hidden field, or a placeholder if there are several candidates. A
 * wrong guess would give a field another's data. */
static const char *find_new_name(json_t *hidden, json_t *added)
{
    const json_t *stored = json_object_iter_value(json_object_iter(hidden));
    const char *path, *found = NULL;
    json_t *declared;
    size_t n = 0;
    json_object_foreach(added, path, declared)
    {
        if (strchr(path, '.') == NULL &&
            layout_compare(declared, stored, NULL) != LAYOUT_MISMATCH) {
            found = path;
            n++;
        }
    }
    return n == 0 ? NULL : n == 1 && json_object_size(hidden) == 1 ? found : "NEW_NAME";
}

void refuse__hidden_members(struct review *review, const struct review_kind *k, json_t *hidden,
                            json_t *added)
{
    char value[PATHS_BYTES], keep[LINE_BYTES], drop[LINE_BYTES];
    const struct syntax *s = syntax_of(k);
    const char *old = json_object_iter_key(json_object_iter(hidden));
    const char *new = strchr(old, '.') != NULL ? NULL : find_new_name(hidden, added);
    if (new != NULL) {
        snprintf(value, sizeof value,
                 is_python(s) ? "{\"%.60s\": \"%.60s\"}" : "{ %.60s: \"%.60s\" }", new, old);
        advice(s, "renamed", value, keep);
    } else {
        conversion_advice(k, old, keep);
    }
    list_paths(hidden, value);
    refuse__for(
        review,
        "this code would hide the stored data of %s.%s: it lacks that field, and adds %s%s. "
        "If you renamed it, %s. If you no longer need it, %s%s%s",
        k->name, old, json_object_iter_key(json_object_iter(added)),
        json_object_size(added) > 1 ? " and others" : "", keep, advice(s, "removed", value, drop),
        json_array_size(k->removed) > 0 ? ". If the class has such a line, extend it" : "",
        fresh_start(review));
}

void refuse__changed_type(struct review *review, const struct review_kind *k,
                          const struct layout_mismatch *mismatch, struct troupe_bytes id)
{
    char line[LINE_BYTES], where[LINE_BYTES] = "";
    if (strcmp(mismatch->stored, "a table") == 0 || strcmp(mismatch->stored, "a log") == 0)
        refuse__for(review,
                    "this code cannot read the stored data of %s.%s: it is %s, but the code "
                    "expects %s. Restore its "
                    "type, or use another name and list this one in `removed`%s",
                    k->name, mismatch->path, mismatch->stored, mismatch->declared,
                    fresh_start(review));
    if (id.len > 0)
        snprintf(where, sizeof where, " in %s/%.*s", k->name, (int)utf8_cut(id, 60),
                 (const char *)id.data);
    refuse__for(review,
                "this code cannot read the stored data of %s.%s: it %s %s%s, but the code expects "
                "%s. Declare a type that accepts both, or %s%s",
                k->name, mismatch->path, id.len > 0 ? "is" : "can be", mismatch->stored, where,
                mismatch->declared, conversion_advice(k, mismatch->path, line),
                fresh_start(review));
}

void refuse__lost_hook(struct review *review, const struct review_kind *k, enum stored_part part,
                       struct troupe_bytes id)
{
    const char *entry_hook = is_python(syntax_of(k)) ? "upgrade_entry" : "upgradeEntry";
    refuse__for(review,
                "this code would misread the stored data of %s/%.*s, which is older than version "
                "%u. Restore the class's `%s`%s",
                k->name, (int)utf8_cut(id, 60), (const char *)id.data, k->unconverted_below[part],
                part == STORED_STATES ? "upgrade" : entry_hook, fresh_start(review));
}

void refuse__lower_version(struct review *review, const struct review_kind *k, uint32_t stored)
{
    refuse__for(review, KINDS_LOWER_VERSION "%s", k->name, k->version, stored, fresh_start(review));
}

void refuse__hidden_kind(struct review *review, const struct review_kind *gone)
{
    char value[PATHS_BYTES], line[LINE_BYTES];
    snprintf(value, sizeof value, "\"%s\"", gone->name);
    refuse__for(
        review,
        "this code would hide the stored entities of the kind %s: no worker program "
        "declares it, and the kind %s is new. If you renamed the class, %s. Otherwise release "
        "the removal alone first, and run `troupe kinds forget %s`%s",
        gone->name, review->added->name, advice(syntax_of(review->added), "kind", value, line),
        gone->name, fresh_start(review));
}

/* Decides whether one layout can read the values of another: see layout.h. */
#include <stdio.h>
#include <string.h>

#include "proto/layout/layout.h"

static enum layout_fit worse(enum layout_fit a, enum layout_fit b)
{
    return a > b ? a : b;
}

static const char *text_at(const json_t *option, const char *key)
{
    const char *text = json_string_value(json_object_get(option, key));
    return text == NULL ? "" : text;
}

static bool has_any(const json_t *layout)
{
    for (size_t i = 0; i < json_array_size(layout); i++) {
        if (layout_is(json_array_get(layout, i), "any"))
            return true;
    }
    return false;
}

/* ---- mismatches ---- */

static void describe_option(const json_t *option, bool with_value, char *text, size_t bytes)
{
    static const char *const NAMES[][2] = {
        {"null", "null"},       {"boolean", "a boolean"}, {"integer", "an integer"},
        {"number", "a number"}, {"string", "a string"},   {"array", "a list"},
        {"$date", "a Date"},    {"$map", "a Map"},        {"$uint8array", "a Uint8Array"},
        {"$set", "a Set"},      {"$bigint", "a bigint"},  {"$table", "a table"},
        {"$log", "a log"},
    };
    const char *type = layout_tag(option) != NULL ? layout_tag(option) : text_at(option, "is");
    const char *name = json_object_get(option, "others") != NULL ? "a dictionary" : "an object";
    const char *format =
        text_at(option, json_object_get(option, "keys") != NULL ? "keys" : "format");
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++)
        name = strcmp(type, NAMES[i][0]) == 0 ? NAMES[i][1] : name;
    if (json_object_get(option, "least") != NULL)
        name = "a tuple";
    size_t len =
        with_value ? json_dumpb(json_object_get(option, "value"), text, bytes - 1, JSON_ENCODE_ANY)
                   : 0;
    if (len > 0 && len < bytes)
        text[len] = '\0';
    else
        snprintf(text, bytes, format[0] == '\0' ? "%s" : "%s (%.20s)", name, format);
}

static void describe_layout(const json_t *layout, char text[LAYOUT_TYPE_BYTES])
{
    char one[LAYOUT_TYPE_BYTES / 2];
    size_t len = (size_t)snprintf(text, LAYOUT_TYPE_BYTES, "%s",
                                  json_array_size(layout) == 0 ? "nothing" : "");
    for (size_t i = 0; i < json_array_size(layout); i++) {
        describe_option(json_array_get(layout, i), true, one, sizeof one);
        bool fits = len + strlen(one) + sizeof " or  or more" < LAYOUT_TYPE_BYTES;
        len += (size_t)snprintf(text + len, LAYOUT_TYPE_BYTES - len, "%s%s", i == 0 ? "" : " or ",
                                fits ? one : "more");
        if (!fits)
            return;
    }
}

/* Puts a step before the path of a mismatch. A tag is no step. */
static enum layout_fit inside(const char *step, enum layout_fit fit, struct layout_mismatch *m)
{
    char rest[LAYOUT_PATH_BYTES];
    if (m == NULL || fit != LAYOUT_MISMATCH || step[0] == '$')
        return fit;
    memcpy(rest, m->path, sizeof rest);
    snprintf(m->path, sizeof m->path, "%.100s%s%.150s", step, rest[0] == '\0' ? "" : ".", rest);
    return fit;
}

static enum layout_fit missing(const char *name, const json_t *declared, struct layout_mismatch *m)
{
    if (m != NULL) {
        *m = (struct layout_mismatch){.stored = "missing"};
        describe_layout(declared, m->declared);
    }
    return inside(name, LAYOUT_MISMATCH, m);
}

/* ---- options ---- */

/* The functions of this section return LAYOUT_MISMATCH without touching `m` if the options
 * themselves differ, and not their parts. */

static enum layout_fit compare_arrays(const json_t *declared, const json_t *stored,
                                      struct layout_mismatch *m)
{
    const json_t *ours = json_object_get(declared, "prefix"),
                 *our_rest = json_object_get(declared, "items");
    const json_t *theirs = json_object_get(stored, "prefix"),
                 *their_rest = json_object_get(stored, "items");
    size_t least = (size_t)json_integer_value(json_object_get(declared, "least"));
    size_t n = json_array_size(theirs);
    if (n < least || (our_rest == NULL && (their_rest != NULL || n > json_array_size(ours))))
        return has_any(their_rest) ? LAYOUT_UNSURE : LAYOUT_MISMATCH;
    if (their_rest != NULL)
        n = (n > json_array_size(ours) ? n : json_array_size(ours)) + 1;
    enum layout_fit fit = LAYOUT_READS;
    for (size_t i = 0; i < n && fit != LAYOUT_MISMATCH; i++) {
        const json_t *our = json_array_get(ours, i), *their = json_array_get(theirs, i);
        fit = worse(fit, layout_compare(our != NULL ? our : our_rest,
                                        their != NULL ? their : their_rest, m));
    }
    return inside("*", fit, m);
}

/* Compares the stored members that have no name of their own, which may have any declared name. */
static enum layout_fit compare_others(const json_t *declared, const json_t *stored,
                                      struct layout_mismatch *m)
{
    const json_t *ours = json_object_get(declared, "others"),
                 *theirs = json_object_get(stored, "others");
    const json_t *keys = json_object_get(declared, "keys");
    if (theirs == NULL)
        return LAYOUT_READS;
    if (ours == NULL || (keys != NULL && !json_equal(keys, json_object_get(stored, "keys"))))
        return has_any(theirs) ? LAYOUT_UNSURE : LAYOUT_MISMATCH;
    return inside("*", layout_compare(ours, theirs, m), m);
}

static enum layout_fit compare_objects(const json_t *declared, const json_t *stored,
                                       struct layout_mismatch *m)
{
    json_t *ours = json_object_get(declared, "members"),
           *theirs = json_object_get(stored, "members");
    const json_t *others = json_object_get(declared, "others");
    const char *name;
    json_t *each;
    if (layout_tag(declared) != layout_tag(stored))
        return layout_tag(declared) == NULL && has_any(others) ? LAYOUT_UNSURE : LAYOUT_MISMATCH;
    enum layout_fit fit = compare_others(declared, stored, m);
    json_object_foreach(theirs, name, each)
    {
        const json_t *our = json_object_get(ours, name);
        if (fit != LAYOUT_MISMATCH && (our != NULL || others != NULL))
            fit = worse(fit, inside(our != NULL ? name : "*",
                                    layout_compare(our != NULL ? our : others, each, m), m));
    }
    json_object_foreach(json_object_get(declared, "required"), name, each)
    {
        if (fit == LAYOUT_MISMATCH ||
            json_object_get(json_object_get(stored, "required"), name) != NULL)
            continue;
        bool may_have =
            json_object_get(theirs, name) != NULL || json_object_get(stored, "others") != NULL;
        fit = may_have ? LAYOUT_UNSURE : missing(name, json_object_get(ours, name), m);
    }
    return fit;
}

static bool reads_scalar(const json_t *declared, const json_t *stored)
{
    const json_t *only = json_object_get(declared, "value"),
                 *value = json_object_get(stored, "value");
    const char *format = text_at(declared, "format"), *theirs = text_at(stored, "format");
    if (only != NULL)
        return json_equal(only, value);
    if (layout_is(stored, "integer") &&
        (layout_is(declared, "number") || strcmp(format, "decimal") == 0))
        return true;
    if (!layout_is(stored, text_at(declared, "is")))
        return false;
    /* Only a worker can parse a format, so a known string counts as fitting. */
    return format[0] == '\0' || value != NULL || strcmp(format, theirs) == 0 ||
           (strcmp(format, "date-time") == 0 && strcmp(theirs, "date") == 0);
}

static enum layout_fit compare_options(const json_t *declared, const json_t *stored,
                                       struct layout_mismatch *m)
{
    if (layout_is(declared, "any"))
        return LAYOUT_READS;
    if (layout_is(stored, "any"))
        return LAYOUT_UNSURE;
    if (layout_is(declared, "array"))
        return layout_is(stored, "array") ? compare_arrays(declared, stored, m) : LAYOUT_MISMATCH;
    if (layout_is(declared, "object"))
        return layout_is(stored, "object") ? compare_objects(declared, stored, m) : LAYOUT_MISMATCH;
    return reads_scalar(declared, stored) ? LAYOUT_READS : LAYOUT_MISMATCH;
}

enum layout_fit layout_compare_options(const json_t *declared, const json_t *stored)
{
    return compare_options(declared, stored, NULL);
}

/* ---- layouts ---- */

/* Describes the mismatch inside the first declared option that gets that far, or else this one. A
 * stored value is shown only as a choice of the earlier code, because it may be a user's data. */
static void explain(const json_t *declared, const json_t *stored, struct layout_mismatch *m)
{
    for (size_t i = 0; i < json_array_size(declared); i++) {
        m->stored[0] = '\0';
        compare_options(json_array_get(declared, i), stored, m);
        if (m->stored[0] != '\0')
            return;
    }
    m->path[0] = '\0';
    describe_option(stored, json_object_get(stored, "found") == NULL, m->stored, sizeof m->stored);
    describe_layout(declared, m->declared);
}

enum layout_fit layout_compare(const json_t *declared, const json_t *stored,
                               struct layout_mismatch *mismatch)
{
    enum layout_fit fit = LAYOUT_READS;
    for (size_t s = 0; s < json_array_size(stored); s++) {
        enum layout_fit best = LAYOUT_MISMATCH;
        for (size_t d = 0; d < json_array_size(declared) && best != LAYOUT_READS; d++) {
            enum layout_fit one =
                compare_options(json_array_get(declared, d), json_array_get(stored, s), NULL);
            best = one < best ? one : best;
        }
        if (best == LAYOUT_MISMATCH && mismatch != NULL)
            explain(declared, json_array_get(stored, s), mismatch);
        if ((fit = worse(fit, best)) == LAYOUT_MISMATCH)
            break;
    }
    return fit;
}

/* Finds the stored members that code reads, misses and hides: see layout.h. */
#include <stdio.h>
#include <string.h>

#include "proto/layout/layout.h"

static bool collect(const json_t *declared, const json_t *stored, const char *path,
                    struct layout_names *names);

/* A name that begins with $ is a tag or belongs to an SDK, and is no step. */
static const char *path_to(const char *path, const char *step, char text[LAYOUT_PATH_BYTES])
{
    if (step[0] == '$')
        return path;
    snprintf(text, LAYOUT_PATH_BYTES, "%s%s%s", path, path[0] == '\0' ? "" : ".", step);
    return text;
}

static bool note(json_t *set, const char *path, const char *name, json_t *layout)
{
    char text[LAYOUT_PATH_BYTES];
    return name[0] == '$' || json_object_set_nocheck(set, path_to(path, name, text), layout) == 0;
}

static bool collect_items(const json_t *declared, const json_t *stored, const char *path,
                          struct layout_names *names)
{
    char text[LAYOUT_PATH_BYTES];
    const json_t *theirs = json_object_get(stored, "prefix");
    bool has_memory = true;
    path = path_to(path, "*", text);
    for (size_t i = 0; i <= json_array_size(theirs); i++) {
        const json_t *our = json_array_get(json_object_get(declared, "prefix"), i);
        const json_t *their = json_array_get(theirs, i);
        has_memory &=
            collect(our != NULL ? our : json_object_get(declared, "items"),
                    their != NULL ? their : json_object_get(stored, "items"), path, names);
    }
    return has_memory;
}

static bool collect_members(const json_t *declared, const json_t *stored, const char *path,
                            struct layout_names *names)
{
    char text[LAYOUT_PATH_BYTES];
    json_t *ours = json_object_get(declared, "members"),
           *theirs = json_object_get(stored, "members");
    const json_t *others = json_object_get(declared, "others");
    const char *name;
    json_t *each;
    bool has_memory =
        collect(others, json_object_get(stored, "others"), path_to(path, "*", text), names);
    json_object_foreach(theirs, name, each)
    {
        json_t *our = json_object_get(ours, name);
        if (our != NULL)
            has_memory &= note(names->read, path, name, our) &&
                          collect(our, each, path_to(path, name, text), names);
        else if (others != NULL)
            has_memory &= collect(others, each, path_to(path, "*", text), names);
        else if (!layout_is_empty(each))
            has_memory &= note(names->hidden, path, name, each);
    }
    json_object_foreach(ours, name, each)
    {
        if (json_object_get(theirs, name) == NULL)
            has_memory &= note(names->missed, path, name, each);
    }
    return has_memory;
}

static size_t count_shared_members(const json_t *declared, const json_t *stored)
{
    const char *name;
    json_t *each;
    size_t n = 0;
    json_object_foreach(json_object_get(stored, "members"), name, each) n +=
        json_object_get(json_object_get(declared, "members"), name) != NULL;
    return n;
}

/* Returns the declared option of that type which suits the stored one best, or NULL. */
static const json_t *find_reader(const json_t *declared, const json_t *stored, const char *type)
{
    const json_t *best = NULL;
    size_t most = 0;
    for (size_t i = 0; i < json_array_size(declared); i++) {
        const json_t *option = json_array_get(declared, i);
        if (!layout_is(option, type) || layout_tag(option) != layout_tag(stored))
            continue;
        if (json_array_size(declared) == 1)
            return option;
        size_t score = 1 + count_shared_members(option, stored);
        if (layout_compare_options(option, stored) != LAYOUT_MISMATCH)
            score += json_object_size(json_object_get(stored, "members")) + 1;
        if (score > most) {
            best = option;
            most = score;
        }
    }
    return best;
}

static bool collect(const json_t *declared, const json_t *stored, const char *path,
                    struct layout_names *names)
{
    bool has_memory = true;
    for (size_t i = 0; i < json_array_size(stored); i++) {
        const json_t *option = json_array_get(stored, i), *reader;
        if (layout_is(option, "array") && (reader = find_reader(declared, option, "array")) != NULL)
            has_memory &= collect_items(reader, option, path, names);
        if (layout_is(option, "object") &&
            (reader = find_reader(declared, option, "object")) != NULL)
            has_memory &= collect_members(reader, option, path, names);
    }
    return has_memory;
}

bool layout_collect_names(const json_t *declared, const json_t *stored, struct layout_names *names)
{
    return collect(declared, stored, "", names);
}

bool layout_lists(const json_t *paths, const char *path)
{
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *name = json_string_value(json_array_get(paths, i));
        size_t len = name == NULL ? 0 : strlen(name);
        if (len > 0 && strncmp(path, name, len) == 0 && (path[len] == '\0' || path[len] == '.'))
            return true;
    }
    return false;
}

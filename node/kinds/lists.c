/* Lists of kinds as text, "name:version,name:version": see kinds.h. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/kinds/kinds_impl.h"

/* What nobody can have written is skipped. */
bool kinds__next_entry(const char **list, struct troupe_bytes *name, uint32_t *version)
{
    for (const char *at = *list; *at != '\0';) {
        size_t len = strcspn(at, ","), colon = strcspn(at, ":,");
        char *end;
        unsigned long v = colon < len ? strtoul(at + colon + 1, &end, 10) : 0;
        bool good = colon > 0 && colon < len && end == at + len && v <= UINT32_MAX;
        *name = troupe_bytes(at, colon);
        *version = (uint32_t)v;
        at += len + (at[len] == ',');
        *list = at;
        if (good)
            return true;
    }
    return false;
}

bool kinds_next(const char **list, struct troupe_bytes *name, uint32_t *version)
{
    while (kinds__next_entry(list, name, version)) {
        if (name->data[0] != '$')
            return true;
    }
    return false;
}

/* Searches the text, because parsing a list of some thousand entries for each kind is too slow. */
bool kinds_find(const char *list, struct troupe_bytes name, uint32_t *version)
{
    const char *end = list + strlen(list), *at = list;
    struct troupe_bytes one;
    while (name.len > 0 && !kinds__is_map(name) &&
           (at = memmem(at, (size_t)(end - at), name.data, name.len)) != NULL) {
        const char *entry = at++;
        if ((entry == list || entry[-1] == ',') && entry[name.len] == ':' &&
            kinds__next_entry(&entry, &one, version) && troupe_bytes_equal(one, name))
            return true;
    }
    *version = 0;
    return false;
}

void kinds__append(struct kinds_list *list, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t len = (size_t)vsnprintf(NULL, 0, format, args);
    va_end(args);
    if (list->len + len >= list->room && !list->has_failed) {
        size_t room = 2 * (list->len + len) + 1;
        char *text = realloc(list->text, room);
        list->has_failed = text == NULL;
        if (text != NULL)
            *list = (struct kinds_list){.text = text, .len = list->len, .room = room};
    }
    if (list->has_failed)
        return;
    va_start(args, format);
    list->len += (size_t)vsnprintf(list->text + list->len, len + 1, format, args);
    va_end(args);
}

void kinds__add(struct kinds_list *list, struct troupe_bytes name, uint32_t version)
{
    kinds__append(list, "%s%.*s:%" PRIu32, list->len == 0 ? "" : ",", (int)name.len,
                  (const char *)name.data, version);
}

void kinds__remove(struct kinds_list *list, struct troupe_bytes name)
{
    struct troupe_bytes one;
    uint32_t version;
    for (const char *rest = kinds__text(list); kinds__next_entry(&rest, &one, &version);) {
        if (!troupe_bytes_equal(one, name))
            continue;
        size_t at = (size_t)((const char *)one.data - list->text);
        at -= *rest == '\0' && at > 0; /* the comma before the last entry */
        list->len = at + strlen(rest);
        memmove(list->text + at, rest, strlen(rest) + 1);
        return;
    }
}

bool kinds__keep(char **kept, const char *text)
{
    if (*kept != NULL && strcmp(*kept, text) == 0)
        return true;
    char *copy = malloc(strlen(text) + 1);
    if (copy == NULL)
        return false;
    memcpy(copy, text, strlen(text) + 1);
    free(*kept);
    *kept = copy;
    return true;
}

const char *kinds_without(const char *list, struct troupe_bytes name, struct arena *arena)
{
    struct kinds_list copy = {.text = arena_printf(arena, "%s", list), .len = strlen(list)};
    kinds__remove(&copy, name);
    return copy.text;
}

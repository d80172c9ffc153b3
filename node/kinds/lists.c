/* Lists of kinds as text, "name:version,name:version": see kinds.h. */
#include <inttypes.h>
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

bool kinds_find(const char *list, struct troupe_bytes name, uint32_t *version)
{
    struct troupe_bytes one;
    while (kinds__next_entry(&list, &one, version)) {
        if (troupe_bytes_equal(one, name) && !kinds__is_map(one))
            return true;
    }
    return false;
}

/* False: it does not fit. */
bool kinds__add(char text[STORE_KINDS_BYTES_MAX + 1], struct troupe_bytes name, uint32_t version)
{
    size_t used = strlen(text), room = STORE_KINDS_BYTES_MAX + 1 - used;
    int n = snprintf(text + used, room, "%s%.*s:%" PRIu32, used == 0 ? "" : ",", (int)name.len,
                     (const char *)name.data, version);
    if (n > 0 && (size_t)n < room)
        return true;
    text[used] = '\0';
    return false;
}

const char *kinds_without(const char *list, struct troupe_bytes name, struct arena *arena)
{
    struct troupe_bytes one;
    uint32_t version;
    char *out = arena_calloc(arena, 1, STORE_KINDS_BYTES_MAX + 1);
    while (out != NULL && kinds__next_entry(&list, &one, &version)) {
        if (!troupe_bytes_equal(one, name))
            kinds__add(out, one, version);
    }
    return out;
}

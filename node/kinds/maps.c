/* Maps (storage/store_tables.h). `troupe map use` adds "$map.KIND:REVISION" to the cluster's list
 * of kinds, and each node confirms it by the same entry in its own row, whether or not it has that
 * kind.
 *
 * The mark "$map.KIND/changed:1" says that a mapped kind's version has been raised, or that a map
 * may be ahead of its code. Nodes then compare the two strictly (proto/map/fit.h). The mark is
 * stored together with the new version, so no node saves an upgraded state without knowing of it.
 * A stored list may have a mark without its map; the next proposal removes it. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/name.h"
#include "node/kinds/kinds_impl.h"

#define MAP_PREFIX "$map."
enum {
    PREFIX_BYTES = sizeof MAP_PREFIX - 1,
    MARK_BYTES = PREFIX_BYTES + NAME_KIND_BYTES_MAX + sizeof STORE_MAP_CHANGED,
};

bool kinds__is_map(struct troupe_bytes name)
{
    return name.len > PREFIX_BYTES && memcmp(name.data, MAP_PREFIX, PREFIX_BYTES) == 0;
}

void kinds__add_maps(struct kinds_list *text, const char *list)
{
    struct troupe_bytes name;
    uint32_t revision;
    while (kinds__next_entry(&list, &name, &revision)) {
        if (kinds__is_map(name))
            kinds__add(text, name, revision);
    }
}

static uint32_t revision_of(const char *maps, struct troupe_bytes kind)
{
    struct troupe_bytes name;
    uint32_t revision;
    while (kinds__next_entry(&maps, &name, &revision)) {
        if (troupe_bytes_equal(troupe_bytes(name.data + PREFIX_BYTES, name.len - PREFIX_BYTES),
                               kind))
            return revision;
    }
    return 0;
}

static bool is_mark(struct troupe_bytes name)
{
    return kinds__is_map(name) && memchr(name.data, '/', name.len) != NULL;
}

static struct troupe_bytes mark_of(struct troupe_bytes kind, char text[MARK_BYTES])
{
    snprintf(text, MARK_BYTES, MAP_PREFIX "%.*s" STORE_MAP_CHANGED, (int)kind.len,
             (const char *)kind.data);
    return troupe_bytes_of(text);
}

static bool has_mark(const char *maps, struct troupe_bytes kind)
{
    char text[MARK_BYTES];
    size_t len = mark_of(kind, text).len;
    return revision_of(maps, troupe_bytes(text + PREFIX_BYTES, len - PREFIX_BYTES)) != 0;
}

bool kinds__is_stale_mark(const struct kinds *kinds, struct troupe_bytes name)
{
    if (!is_mark(name))
        return false;
    const uint8_t *kind = name.data + PREFIX_BYTES, *end = memchr(name.data, '/', name.len);
    return revision_of(kinds->opened.maps, troupe_bytes(kind, (size_t)(end - kind))) == 0;
}

void kinds__mark_raised(const struct kinds *kinds, struct kinds_list *is)
{
    char text[MARK_BYTES];
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        uint32_t was, now;
        if (k->map != 0 && kinds_find(kinds->opened.open, k->name, &was) &&
            kinds_find(kinds__text(is), k->name, &now) && now > was &&
            !has_mark(kinds->opened.maps, k->name))
            kinds__add(is, mark_of(k->name, text), 1);
    }
}

bool kinds_may_differ_from_map(const struct kinds *kinds, const struct kind *k)
{
    return has_mark(kinds->opened.maps, k->name);
}

static void set_map(struct kinds *kinds, struct kind *k, uint32_t revision)
{
    char text[16];
    if (revision == k->map)
        return;
    k->map = revision;
    snprintf(text, sizeof text, "%u", revision);
    if (revision != 0)
        log_add(kinds->fx, RUNTIME_INFO, "a kind has a map", "kind", k->def->name, "revision", text,
                NULL);
    else
        log_add(kinds->fx, RUNTIME_INFO, "a kind no longer has a map", "kind", k->def->name, NULL);
}

void kinds__assign_maps(struct kinds *kinds)
{
    for (size_t i = 0; i < kinds->n; i++)
        set_map(kinds, &kinds->all[i], revision_of(kinds->opened.maps, kinds->all[i].name));
}

bool kinds__learn_maps(struct kinds *kinds)
{
    struct kinds_open *o = &kinds->opened;
    struct kinds_list maps = {0};
    struct troupe_bytes name;
    uint32_t revision;
    kinds__add_maps(&maps, o->open);
    bool has_changed = !maps.has_failed && strcmp(kinds__text(&maps), o->maps) != 0 &&
                       kinds__keep(&o->maps, kinds__text(&maps));
    free(maps.text);
    if (!has_changed)
        return false;
    kinds->maps_n = 0;
    kinds->maps_changes_n++;
    for (const char *list = o->maps; kinds__next_entry(&list, &name, &revision);)
        kinds->maps_n++;
    kinds__assign_maps(kinds);
    return true;
}

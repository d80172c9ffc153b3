/* See known.h. */
#include "tools/sim/known.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workloads/callers.h"
#include "tools/sim/workloads/plugin.h"

void known_open(struct known_all *all, struct world *w)
{
    *all = (struct known_all){.w = w};
    all->last = &all->first;
    arena_init(&all->arena, 64 << 10, 0);
}

void known_close(struct known_all *all)
{
    arena_close(&all->arena);
}

struct known *known_get(struct known_all *all, const struct troupe_kind *kind,
                        struct troupe_bytes id)
{
    uint64_t hash = name_hash(troupe_bytes_of(kind->name), id);
    struct known **bucket = &all->buckets[hash % KNOWN_BUCKETS];
    for (struct known *e = *bucket; e != NULL; e = e->next_in_bucket) {
        if (e->hash == hash && e->kind == kind && troupe_bytes_equal(e->id, id))
            return e;
    }
    struct known *e = arena_calloc(&all->arena, 1, sizeof *e);
    INVARIANT(e != NULL);
    e->w = all->w;
    e->kind = kind;
    e->id = arena_copy(&all->arena, id);
    e->hash = hash;
    e->partition_id = name_partition(hash, PARTITION_BITS);
    e->next_in_bucket = *bucket;
    *bucket = e;
    *all->last = e;
    all->last = &e->next;
    all->n++;
    return e;
}

void known_promise(struct world *w, struct known *e, uint64_t version)
{
    struct arena arena;
    struct store_row row;
    struct store_key key = {
        .partition_id = e->partition_id, .kind = troupe_bytes_of(e->kind->name), .id = e->id};
    if (version <= e->promised)
        return;
    e->promised = version;
    arena_init(&arena, 0, 0);
    uint64_t kept = disk_load(w, &key, &arena, &row) ? row.version : 0;
    arena_close(&arena);
    if (kept < version)
        callers_fail(w, e,
                     "version %" PRIu64 " was acknowledged as durable, and the store has %" PRIu64,
                     version, kept);
}

void known_saved(struct world *w, const struct store_key *key, const struct store_row *now)
{
    const struct plugin *plugin = w->callers->plugin;
    for (size_t i = 0; i < plugin->kinds_n; i++) {
        if (!troupe_bytes_equal(key->kind, troupe_bytes_of(plugin->kinds[i]->name)))
            continue;
        struct known *e = known_get(&w->callers->known, plugin->kinds[i], key->id);
        if (now->version < e->promised)
            callers_fail(w, e,
                         "version %" PRIu64 " was acknowledged as durable, and the store has gone "
                         "back to %" PRIu64,
                         e->promised, now->version);
        return;
    }
}

/* The checks of what owners have in memory: 2 to 4 of README.md. */
#include <inttypes.h>

#include "node/collections/entity/entries.h"
#include "tools/sim/journals/journals_impl.h"
#include "tools/sim/wrap.h"

/* ---- handlers ---- */

void journals__check_read(const char *id, const struct journal_state *s, struct journal_range range,
                          const struct journal_entry *entries, size_t n)
{
    struct world *w = journals__world();
    w->stats.entry_reads++;
    if (!journal_matches(s, range, entries, n) && !excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
        world_fail(w, "journal/%s: a read of the %s between %u and %u does not match the state", id,
                   journal_kind.collections[range.collection].name, (unsigned)range.after,
                   (unsigned)range.before);
}

WRAP(bool, cache_read, (struct entry_cache * cache, struct store_range *range, struct arena *arena))
{
    bool is_known = __real_cache_read(cache, range, arena);
    if (journals__world() != NULL)
        journals__world()->stats.cache_hits += is_known;
    return is_known;
}

static bool cache_matches(struct world *w, struct collection *c, const struct journal_state *s,
                          uint32_t key)
{
    uint8_t room[ENTRY_SEQ_BYTES], next[ENTRY_SEQ_BYTES + 1] = {0};
    uint32_t which = collection_is_log(c) ? JOURNAL_LOG : JOURNAL_TABLE;
    struct troupe_bytes from = journal_key(which, key, room);
    memcpy(next, from.data, from.len);
    struct store_range range = {
        .from = from, .to = troupe_bytes(next, from.len + 1), .limit = 1, .bytes_max = 1};
    if (collection_change(c, from) != NULL ||
        !__real_cache_read(&c->cache, &range, &w->journals->scratch))
        return true;
    return s->values[which][key % JOURNAL_KEYS] ==
           (range.entries_n == 0 ? 0 : journal_entry(which, from, range.entries[0].value).value);
}

void journals__check_caches(struct troupe_ctx *ctx, const struct journal_state *s)
{
    struct world *w = journals__world();
    for (uint32_t which = 0; which < JOURNAL_COLLECTIONS; which++) {
        struct collection *c =
            collections_find(entity__collections(ctx->e),
                             troupe_bytes_of(journal_kind.collections[which].name), false);
        uint32_t first = which == JOURNAL_LOG ? s->trimmed + 1 : 1;
        for (uint32_t key = first; c != NULL && key < first + JOURNAL_KEYS; key++) {
            if (!cache_matches(w, c, s, key) && !excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
                world_fail(w, "journal/%s: the cache of the %s is wrong about key %u",
                           troupe_self_id_text(ctx), c->name, key);
        }
    }
}

/* ---- replies ---- */

void journals_answered(const struct run *run, const struct store_key *key)
{
    struct world *w = run->node->w;
    const struct journal *j = journals__find(w, key);
    const struct entity *e = j == NULL ? NULL : journals__entity(run, j);
    const struct collections *cs = e == NULL ? NULL : entity__collections(e);
    if (cs == NULL || run->timeline < w->timeline)
        return;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        if (c->base > journals__applied(w, key->partition_id, c->number) && entity__is_clean(e))
            world_fail(w,
                       "journal/%s: %s answers, but the store lacks change %" PRIu64 " of the %s",
                       j->id, run->node->client, c->base, c->name);
    }
}

/* ---- gaps ---- */

WRAP(enum gap_remedy, entries__gap,
     (struct entities * es, struct entity *e, const struct store_row *row))
{
    struct world *w = journals__world();
    enum gap_remedy remedy = __real_entries__gap(es, e, row);
    const struct collections *cs = entity__collections(e);
    if (w == NULL || cs == NULL)
        return remedy;
    w->stats.reverts += remedy == GAP_RELOAD;
    if (remedy == GAP_DAMAGED)
        world_fail(w, "%.*s/%.*s: a gap is reported as damage", (int)row->key.kind.len,
                   (const char *)row->key.kind.data, (int)e->id_len, (const char *)e->id);
    return remedy;
}

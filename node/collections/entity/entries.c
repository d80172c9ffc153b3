/* See entries.h. */
#include "node/collections/entity/entries.h"

#include <stdlib.h>

#include "node/collections/entity/system.h"
#include "node/history/history.h"

enum {
    LOOK_S = 5,
    LOOKS_PER_TICK = 4096,
    SYSTEM_MEMORY_SHARE = 64, /* an entity retains at most this part of `memory-max` for itself */
};

struct entries *entries__node(struct entities *es)
{
    if (es->entries == NULL && (es->entries = calloc(1, sizeof *es->entries)) != NULL) {
        list_init(&es->entries->retaining);
        list_init(&es->entries->caching);
        es->entries->clock_s = ENTRIES_RETAIN_S;
    }
    return es->entries;
}

struct entity_entries *entries__ensure(struct entities *es, struct entity *e)
{
    struct entity_entries *own = e->extra->entries;
    if (own != NULL || entries__node(es) == NULL || (own = calloc(1, sizeof *own)) == NULL)
        return own;
    collections_init(&own->set);
    uint64_t share = es->self->config.memory_bytes_max / SYSTEM_MEMORY_SHARE;
    if (share != 0 && share < own->set.system_bytes_max)
        own->set.system_bytes_max = share;
    list_init(&own->link);
    list_init(&own->cache_link);
    own->e = e;
    own->serial = ++es->entries->last_serial;
    return e->extra->entries = own;
}

static void count(struct entities *es, struct entity_entries *own, size_t bytes)
{
    entities__account(es, own->counted, bytes);
    es->entries->figures.bytes = es->entries->figures.bytes - own->counted + bytes;
    own->counted = bytes;
    caching__count(es, own);
}

void entries__forget(struct entities *es, struct entity *e)
{
    struct entity_entries *own = entity__entries(e);
    if (own == NULL)
        return;
    collections_close(&own->set);
    count(es, own, 0);
    list_remove(&own->link);
    free(own);
    e->extra->entries = NULL;
}

/* ---- retention ---- */

/* Forgets the changes applied before before_s, and updates the memory estimate. */
static void tidy(struct entities *es, struct entity_entries *own, uint32_t before_s)
{
    if (collections_forget(&own->set, before_s) && list_is_empty(&own->link)) {
        own->look_s = es->entries->clock_s + LOOK_S;
        list_push(&es->entries->retaining, &own->link);
    }
    count(es, own, sizeof *own + collections_memory(&own->set));
}

/* The renewals of the lease show that the store is reachable. A longer silence does not count. */
static void advance_clock(const struct entities *es, struct entries *node)
{
    uint64_t renewed_ns = kinds_opened(es->kinds)->read_ns;
    uint64_t seconds = (renewed_ns - node->clock_ns) / NS_PER_S;
    node->clock_ns += seconds * NS_PER_S;
    if (es->self->phase == RUNTIME_SERVING)
        node->clock_s += seconds <= LOOK_S ? (uint32_t)seconds : 1;
}

void entries__tick(struct entities *es)
{
    struct entries *node = es->entries;
    advance_clock(es, node);
    for (int i = 0; i < LOOKS_PER_TICK && !list_is_empty(&node->retaining); i++) {
        struct entity_entries *own = LIST_ENTRY(node->retaining.next, struct entity_entries, link);
        if (own->look_s > node->clock_s)
            break;
        list_remove(&own->link);
        tidy(es, own, node->clock_s - ENTRIES_RETAIN_S);
    }
    caching__trim(es);
}

/* ---- callbacks ---- */

struct collections *entries__stage(struct troupe_ctx *ctx)
{
    bool is_new = entity__entries(ctx->e) == NULL;
    struct entity_entries *own = entries__ensure(ctx->es, ctx->e);
    if (own == NULL)
        return NULL;
    own->staged |= is_new;
    ctx->wrote = true;
    return &own->set;
}

void entries__undo(struct troupe_ctx *ctx)
{
    if (!ctx->wrote)
        return;
    struct entity_entries *own = ctx->e->extra->entries;
    ctx->wrote = false;
    collections_undo(&own->set);
    if (own->staged)
        entries__forget(ctx->es, ctx->e);
}

void entries__roll_back(struct entities *es, struct entity *e, bool marked)
{
    if (!marked) {
        entries__forget(es, e);
        return;
    }
    collections_roll_back(entity__collections(e));
    tidy(es, entity__entries(e), 0);
}

void entries__keep(struct entities *es, struct entity *e)
{
    struct entity_entries *own = entity__entries(e);
    kinds_set_mark(es->kinds, MARK_ENTRIES); /* not for a dry run or a refusal */
    collections_keep(&own->set);
    own->staged = false;
    tidy(es, own, 0);
}

int entries__conclude(struct troupe_ctx *ctx, int outcome)
{
    struct entity_entries *own = entity__entries(ctx->e);
    if (own == NULL)
        return outcome;
    if (outcome == TROUPE_UNCHANGED && context__has_failed(ctx)) {
        entries__undo(ctx);
        return outcome;
    }
    if (outcome == TROUPE_DELETE)
        collections_drop_all(&own->set);
    entries__keep(ctx->es, ctx->e);
    return outcome == TROUPE_UNCHANGED || outcome == TROUPE_TRANSIENT ? TROUPE_DIRTY : outcome;
}

/* ---- the row ---- */

int entries__load(struct entities *es, struct entity *e, struct troupe_bytes bytes, bool from_store)
{
    struct section section;
    INVARIANT(entity__entries(e) == NULL);
    if (!section_read(bytes, &section))
        return TROUPE_EMALFORMED;
    struct entity_entries *own = entries__ensure(es, e);
    if (own == NULL)
        return TROUPE_ENOMEM;
    kinds_set_mark(es->kinds, MARK_ENTRIES); /* the first user may have died too soon */
    own->fresh_ns = from_store ? es->fx->now.mono_ns : 0;
    if (from_store && !section.applied)
        entity__distrust_wake(e);
    int rc = collections_load(&own->set, &section, es->entries->clock_s);
    tidy(es, own, 0);
    return rc;
}

void entries__applied(struct entities *es, struct entity *e, const struct store_row *row)
{
    struct entity_entries *own = entity__entries(e);
    struct section saved;
    if (own == NULL || !section_of_row(row->envelope, &saved))
        return;
    for (size_t i = 0; i < saved.n; i++)
        es->entries->figures.changes += saved.all[i].head - saved.all[i].base;
    collections_applied(&own->set, &saved, es->entries->clock_s);
    own->fresh_ns = 0;
    tidy(es, own, 0);
}

enum gap_remedy entries__gap(struct entities *es, struct entity *e, const struct store_row *row)
{
    struct entity_entries *own = entity__entries(e);
    struct section refused;
    es->entries->figures.gaps++;
    if (own == NULL || !section_of_row(row->envelope, &refused))
        return GAP_RELOAD;
    bool is_fresh = own->fresh_ns > es->self->timeline_ns;
    if (history__skip_lost(es, e, &refused, is_fresh))
        return GAP_RESEND;
    return is_fresh ? GAP_DAMAGED : GAP_RELOAD;
}

/* A failover that loses a purge brings the name's old collections back. Only a row with a section
 * drops them again, so the next entity of that name has one from the start. */
void entries__follow_purge(struct entities *es, struct entity *e)
{
    bool may_have_had =
        es->kinds->all[e->kind].def->collections_n > 0 || kinds_has_mark(es->kinds, MARK_BACKLOG);
    if (!e->table_backed && may_have_had && kinds_has_mark(es->kinds, MARK_ENTRIES) &&
        entity__extra(e) != NULL)
        entries__ensure(es, e);
}

size_t entity__memory(const struct entity *e)
{
    const struct entity_entries *own = entity__entries(e);
    return e->bytes + (own == NULL ? 0 : own->counted + own->cached);
}

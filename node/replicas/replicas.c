/* The owner's side as the runtime sees it: see replicas.h. */
#include <stdlib.h>

#include "node/replicas/replicas_impl.h"

void replicas_close(struct replicas *r)
{
    struct list *l;
    if (r->pairs == NULL)
        return;
    while ((l = list_pop(&r->pairs->lines)) != NULL)
        lines__free(LIST_ENTRY(l, struct line, link));
    flights__close(r);
    arena_close(&r->pairs->slot.arena);
    free(r->pairs->asked);
    free(r->pairs);
    r->pairs = NULL;
}

static bool is_over(const struct replicas *r)
{
    return r->self->phase == RUNTIME_STOPPED || r->self->phase == RUNTIME_FAILED;
}

void replicas_tick(struct replicas *r)
{
    if (!copies_are_asked(r->entities) || !members_is_on(r->members) || is_over(r))
        return;
    if (r->pairs == NULL && (r->pairs = pairs__new(r)) == NULL)
        return;
    pairs__tick(r);
    flights__tick(r);
}

uint64_t replicas_next_ns(const struct replicas *r)
{
    if (r->pairs == NULL || !members_is_on(r->members) || is_over(r))
        return UINT64_MAX;
    uint64_t pairs = pairs__next_ns(r), flights = flights__next_ns(r);
    return pairs < flights ? pairs : flights;
}

bool replicas_are_busy(const struct replicas *r)
{
    return r->pairs != NULL && (r->pairs->slot.out || pairs__are_to_clear(r));
}

uint32_t replicas_backup(const struct replicas *r, uint32_t pid)
{
    const struct pair *p = r->pairs == NULL ? NULL : &r->pairs->all[pid];
    return p != NULL && p->phase == PAIR_COUNTS ? p->line->node : NODE_NONE;
}

void replicas_stats(const struct replicas *r, struct runtime_stats *stats)
{
    if (copies_are_asked(r->entities))
        copies_stats(r->entities, stats);
    if (r->pairs == NULL)
        return;
    stats->copies.partitions_paired = r->pairs->counting_n;
    stats->copies.sent = r->pairs->sent_n;
    stats->copies.sent_bytes = r->pairs->sent_bytes;
}

/* Connects this part to the node's turn. See indexes.h. */
#include "node/indexes/indexes_impl.h"

int indexes_init(struct indexes *ix)
{
    struct {
        struct query_calls queue;
        struct live_queries live;
        struct change_feed feed;
        struct log_trimmer trimmer;
    } *parts = arena_calloc(ix->self->arena, 1, sizeof *parts);
    if (parts == NULL)
        return TROUPE_ENOMEM;
    ix->queue = &parts->queue;
    ix->live = &parts->live;
    ix->feed = &parts->feed;
    ix->trimmer = &parts->trimmer;
    arena_init(&ix->scratch, 64 << 10, 0);
    queue__init(ix);
    live__init(ix);
    changes__init(ix);
    trim__init(ix);
    return 0;
}

void indexes_close(struct indexes *ix)
{
    if (ix->queue == NULL)
        return;
    queue__close(ix);
    shares__close(ix);
    arena_close(&ix->live->batch.slot.arena);
    arena_close(&ix->feed->slot.arena);
    arena_close(&ix->feed->arena);
    arena_close(&ix->trimmer->slot.arena);
    arena_close(&ix->scratch);
}

void indexes_flush(struct indexes *ix)
{
    ix->in_use |= ix->kinds->registry->was_used;
    if (!ix->in_use)
        return;
    reads__review(ix);
    queue__flush(ix);
    shares__expire(ix);
    if (!reads__are_safe(ix))
        return;
    changes__flush(ix);
    if (changes__have_cursor(ix))
        live__flush(ix);
    trim__flush(ix);
}

uint64_t indexes_next_ns(const struct indexes *ix)
{
    if (!ix->in_use || !reads__are_safe(ix))
        return UINT64_MAX;
    uint64_t next = earliest(queue__next_ns(ix), earliest(changes__next_ns(ix), trim__next_ns(ix)));
    if (changes__have_cursor(ix))
        next = earliest(next, live__next_ns(ix));
    return next;
}

bool indexes_are_asking(const struct indexes *ix)
{
    bool asks = ix->live->batch.slot.out || ix->feed->slot.out || ix->trimmer->slot.out;
    for (size_t i = 0; i < QUERY_BATCHES; i++)
        asks |= ix->queue->batches[i].slot.out;
    return asks;
}

void indexes_stats(const struct indexes *ix, struct runtime_stats *stats)
{
    uint64_t now_ns = ix->fx->now.mono_ns, due_ns = earliest(treap_min(&ix->live->due), now_ns);
    if (ix->live->n > 0 && ix->feed->unanswered_ns != 0)
        due_ns = earliest(due_ns, ix->feed->unanswered_ns);
    stats->queries_waiting = ix->queue->n;
    stats->query_reads = ix->pages_read_n;
    stats->live_queries = ix->live->n;
    stats->live_query_polls = ix->polls_n;
    stats->live_query_bytes = ix->live->bytes;
    stats->live_query_lag_ms = (now_ns - due_ns) / NS_PER_MS;
}

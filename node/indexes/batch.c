/* Reads several pages in one store request, and decides whether an answer counts.
 *
 * A node without a lease may have missed a failover, and may be reading a former primary. So an
 * answer counts only if the node has served, on one server, since it sent the request. */
#include "node/indexes/indexes_impl.h"

enum { BATCH_ROWS = 3200 }; /* with one more page, this bounds an answer to about 20 MiB */

bool reads__are_safe(const struct indexes *ix)
{
    return ix->self->phase == RUNTIME_SERVING && !stale_primary_is_suspected(ix->view);
}

void reads__review(struct indexes *ix)
{
    if (!reads__are_safe(ix) || ix->server != ix->self->server)
        ix->doubted = ++ix->sequence;
    ix->server = ix->self->server;
}

bool reads__accept(struct indexes *ix, const struct store_slot *slot, uint64_t sequence)
{
    reads__review(ix);
    return slot->request.error == 0 && sequence > ix->doubted;
}

bool batch__has_room(const struct read_batch *b)
{
    return b->n < STORE_QUERIES_MAX && b->rows_n < BATCH_ROWS;
}

void **batch__add(struct read_batch *b, const struct query_range *range, void *reader)
{
    INVARIANT(!b->slot.out && batch__has_room(b));
    const struct query_range *copy =
        (const void *)arena_copy(&b->slot.arena, range__bytes(range)).data;
    if (copy == NULL)
        return NULL;
    b->ranges[b->n] = copy;
    b->pages[b->n] = range__page(copy);
    b->readers[b->n] = reader;
    b->rows_n += range->limit;
    return &b->readers[b->n++];
}

void batch__send(struct indexes *ix, struct read_batch *b)
{
    if (b->n == 0)
        return;
    b->sequence = ++ix->sequence;
    b->slot.request.u.query = (struct store_query){.pages = b->pages, .pages_n = b->n};
    ix->pages_read_n += b->n;
    slot_submit(ix->fx, &b->slot, STORE_QUERY);
}

bool batch__accept(struct indexes *ix, struct read_batch *b)
{
    for (size_t i = 0; i < b->n; i++) {
        if (b->ranges[i]->has_new_rule && (b->pages[i].stale || b->ranges[i]->stale))
            b->pages[i] = (struct store_page){.incomplete = true};
    }
    return reads__accept(ix, &b->slot, b->sequence);
}

void batch__clear(struct read_batch *b)
{
    b->n = b->rows_n = 0;
    arena_reset(&b->slot.arena);
}

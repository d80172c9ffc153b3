/* Polls the store's change log while the node has live queries, and outdates those whose tags it
 * returns. Whenever the log may have a gap, all queries are read again. */
#include "node/indexes/indexes_impl.h"

enum {
    POLL_MS = 50,
    CURSOR_MS = 30000, /* half of the time for which trim.c leaves the log alone */
};

bool changes__have_cursor(const struct indexes *ix)
{
    return ix->feed->cursor.len > 0 && ix->live->polled > ix->doubted;
}

static bool has_expired(const struct indexes *ix)
{
    return ix->fx->now.mono_ns - ix->feed->cursor_ns > CURSOR_MS * NS_PER_MS;
}

static void apply(struct indexes *ix, const struct store_index_changes *changes)
{
    struct change_feed *feed = ix->feed;
    if (changes->seen.len == 0 || changes->all || has_expired(ix))
        live__outdate_all(ix);
    for (size_t i = 0; i < changes->tags_n; i++)
        live__outdate_tag(ix, changes->tags[i]);
    live__confirm(ix, feed->sequence);
    arena_reset(&feed->arena);
    feed->cursor = arena_copy(&feed->arena, changes->now);
    if (feed->cursor.data == NULL)
        feed->cursor.len = 0;
    feed->cursor_ns = feed->slot.sent_ns;
    feed->unanswered_ns = 0;
}

static void polled(void *owner, struct store_slot *slot)
{
    struct indexes *ix = owner;
    bool counts = reads__accept(ix, slot, ix->feed->sequence);
    if (counts)
        apply(ix, &slot->request.u.index_changes);
    slot->retry_ns = slot->sent_ns + (counts ? POLL_MS : QUERY_RETRY_MS) * NS_PER_MS;
    arena_reset(&slot->arena);
}

void changes__flush(struct indexes *ix)
{
    struct change_feed *feed = ix->feed;
    if (ix->live->n == 0) {
        feed->cursor.len = 0;
        feed->unanswered_ns = ix->live->unanswered_ns = 0;
        return;
    }
    if (feed->unanswered_ns == 0 && (feed->slot.out || slot_is_free(ix->fx, &feed->slot)))
        feed->unanswered_ns = ix->fx->now.mono_ns;
    if (!slot_is_free(ix->fx, &feed->slot))
        return;
    if (!changes__have_cursor(ix) || has_expired(ix))
        feed->cursor.len = 0;
    feed->sequence = ++ix->sequence;
    feed->slot.request.u.index_changes = (struct store_index_changes){.seen = feed->cursor};
    ix->polls_n++;
    slot_submit(ix->fx, &feed->slot, STORE_INDEX_CHANGES);
}

uint64_t changes__next_ns(const struct indexes *ix)
{
    return slot_next_ns(ix->fx, &ix->feed->slot, ix->live->n > 0);
}

void changes__init(struct indexes *ix)
{
    slot_init(&ix->feed->slot, polled, ix);
    arena_init(&ix->feed->arena, 0, 0);
}

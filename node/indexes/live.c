/* Holds the page of each distinct live query, and rereads those that are outdated. One batch runs
 * at a time, followed by an equally long rest, so overload delays pages rather than saves. */
#include <stdlib.h>

#include "node/indexes/indexes_impl.h"

enum {
    REREAD_MS = 100, /* between the starts of two reads of one query */
    REST_MS_MAX = 500,
    CACHE_BYTES_MAX = 64 << 20, /* more than a batch, so a page lasts until it is delivered */
};

/* ---- queries ---- */

static void drop_json(struct live_queries *live, struct live_query *q)
{
    live->bytes -= q->json_len;
    list_remove(&q->cached);
    free(q->json);
    q->json = NULL;
    q->json_len = 0;
}

struct live_query *live__find(const struct indexes *ix, const struct query_range *range)
{
    uint64_t hash = name_text_hash(range__bytes(range)), tie = 0;
    for (struct treap_node *n; (n = treap_find(&ix->live->by_range, hash, tie)) != NULL;
         tie = n->tie) {
        struct live_query *q = TREAP_ENTRY(n, struct live_query, by_range);
        if (troupe_bytes_equal(range__bytes(q->range), range__bytes(range)))
            return q;
    }
    return NULL;
}

struct live_query *live__new(struct indexes *ix, const struct query_range *range)
{
    struct live_queries *live = ix->live;
    struct troupe_bytes bytes = range__bytes(range);
    struct live_query *q = calloc(1, sizeof *q + bytes.len);
    if (q == NULL)
        return NULL;
    uint64_t id = ++ix->sequence;
    q->range = memcpy(q + 1, bytes.data, bytes.len);
    list_init(&q->watchers);
    list_init(&q->cached);
    treap_set(&live->by_range, &q->by_range, name_text_hash(bytes), id);
    treap_set(&live->by_group_tag, &q->by_group_tag,
              index_tag(range->number, range__page(range).from), id);
    treap_set(&live->by_index_tag, &q->by_index_tag, index_tag(range->number, INDEX_KEY_MISSING),
              id);
    live->n++;
    live__outdate(ix, q);
    return q;
}

void live__free(struct indexes *ix, struct live_query *q)
{
    struct live_queries *live = ix->live;
    if (q->reading != NULL)
        *q->reading = NULL;
    treap_remove(&live->by_range, &q->by_range);
    treap_remove(&live->by_group_tag, &q->by_group_tag);
    treap_remove(&live->by_index_tag, &q->by_index_tag);
    treap_remove(&live->due, &q->due);
    drop_json(live, q);
    live->n--;
    free(q);
}

/* ---- changes ---- */

uint64_t live__current(const struct indexes *ix, const struct live_query *q)
{
    return q->is_outdated || q->reading != NULL ? q->current : latest(q->current, ix->live->polled);
}

/* A query that is being read is scheduled too: the read's snapshot may precede the change. */
void live__outdate(struct indexes *ix, struct live_query *q)
{
    if (q->is_outdated)
        return;
    q->current = live__current(ix, q);
    q->is_outdated = true;
    treap_set(&ix->live->due, &q->due,
              latest(ix->fx->now.mono_ns, q->read_ns + REREAD_MS * NS_PER_MS), ++ix->sequence);
}

void live__outdate_tag(struct indexes *ix, uint32_t tag)
{
    struct treap_node *n;
    for (uint64_t tie = 0; (n = treap_find(&ix->live->by_group_tag, tag, tie)) != NULL;
         tie = n->tie)
        live__outdate(ix, TREAP_ENTRY(n, struct live_query, by_group_tag));
    for (uint64_t tie = 0; (n = treap_find(&ix->live->by_index_tag, tag, tie)) != NULL;
         tie = n->tie)
        live__outdate(ix, TREAP_ENTRY(n, struct live_query, by_index_tag));
}

void live__outdate_all(struct indexes *ix)
{
    const struct treap *all = &ix->live->by_range;
    for (struct treap_node *n = treap_first(all); n != NULL; n = treap_next(all, n))
        live__outdate(ix, TREAP_ENTRY(n, struct live_query, by_range));
}

void live__confirm(struct indexes *ix, uint64_t sequence)
{
    ix->live->polled = sequence;
    for (struct list *l; (l = list_pop(&ix->live->joining)) != NULL;) {
        struct live_watcher *w = LIST_ENTRY(l, struct live_watcher, joining);
        w->wake(w);
    }
}

/* ---- reads ---- */

/* Returns false if out of memory. */
static bool cache_page(struct indexes *ix, struct live_query *q, const struct store_page *page)
{
    struct live_queries *live = ix->live;
    arena_rewind(&ix->scratch);
    struct troupe_bytes json = page__json(&ix->scratch, q->range, page);
    if (json.data == NULL || (q->json = malloc(json.len + 1)) == NULL)
        return false;
    memcpy(q->json, json.data, json.len);
    q->json[json.len] = '\0';
    q->json_len = json.len;
    q->digest = name_text_hash(json) >> 2 | 1;
    live->bytes += json.len;
    list_push(&live->cached, &q->cached);
    while (live->bytes > CACHE_BYTES_MAX)
        drop_json(live, LIST_ENTRY(live->cached.next, struct live_query, cached));
    return true;
}

static bool take_page(struct indexes *ix, struct live_query *q, const struct store_page *page)
{
    uint64_t before = q->digest;
    drop_json(ix->live, q);
    q->digest = 0;
    q->is_incomplete = page->incomplete && !q->range->partial;
    if (!q->is_incomplete && !cache_page(ix, q, page))
        return false;
    if (q->digest != before)
        q->previous_digest = before;
    q->current = ix->live->batch.sequence;
    for (struct list *l = q->watchers.next; l != &q->watchers; l = l->next) {
        struct live_watcher *w = LIST_ENTRY(l, struct live_watcher, link);
        if (w->digest != q->digest || q->digest != before || q->is_incomplete)
            w->wake(w);
    }
    return true;
}

static void batch_done(void *owner, struct store_slot *slot)
{
    struct indexes *ix = owner;
    struct read_batch *b = &ix->live->batch;
    uint64_t now_ns = ix->fx->now.mono_ns;
    bool counts = batch__accept(ix, b);
    for (size_t i = 0; i < b->n; i++) {
        struct live_query *q = b->readers[i];
        if (q == NULL)
            continue;
        if (!counts || !take_page(ix, q, &b->pages[i]))
            live__outdate(ix, q);
        q->reading = NULL;
    }
    batch__clear(b);
    if (counts)
        ix->live->unanswered_ns = 0;
    slot->retry_ns = now_ns + (counts ? earliest(now_ns - slot->sent_ns, REST_MS_MAX * NS_PER_MS)
                                      : QUERY_RETRY_MS * NS_PER_MS);
}

void live__flush(struct indexes *ix)
{
    struct live_queries *live = ix->live;
    struct read_batch *b = &live->batch;
    uint64_t now_ns = ix->fx->now.mono_ns;
    if (!slot_is_free(ix->fx, &b->slot))
        return;
    if (treap_is_empty(&live->due)) /* the queries of a failed batch have gone */
        live->unanswered_ns = 0;
    while (batch__has_room(b) && treap_min(&live->due) <= now_ns) {
        struct live_query *q = TREAP_ENTRY(treap_first(&live->due), struct live_query, due);
        q->reading = batch__add(b, q->range, q);
        if (q->reading == NULL) {
            b->slot.retry_ns = now_ns + QUERY_RETRY_MS * NS_PER_MS;
            break;
        }
        treap_remove(&live->due, &q->due);
        q->is_outdated = false;
        q->read_ns = now_ns;
    }
    if (b->n > 0 && live->unanswered_ns == 0)
        live->unanswered_ns = now_ns;
    batch__send(ix, b);
}

uint64_t live__next_ns(const struct indexes *ix)
{
    return latest(slot_next_ns(ix->fx, &ix->live->batch.slot, true), treap_min(&ix->live->due));
}

void live__init(struct indexes *ix)
{
    list_init(&ix->live->cached);
    list_init(&ix->live->joining);
    list_init(&ix->live->idle);
    slot_init(&ix->live->batch.slot, batch_done, ix);
}

/* See entries_read.h. A read is in one of four places: `ready` to be tried, `queued` for a free
 * batch, in a batch at the store, or `paused` after a failure. */
#include "node/collections/entity/entries_read.h"

#include <stdlib.h>

#include "common/base/utf8.h"

enum { BATCHES_N = 4, BATCH_BYTES = 16 << 20, PAUSE_MS = 50 };

struct read {
    struct list link;
    struct entry_query query; /* only `name` is valid among its bytes */
    struct page page;
    uint64_t hash, begun_ns;
    /* The page is valid for this epoch and entity_entries.serial, without a failover since sent_ns.
     */
    uint64_t epoch, serial, sent_ns;
    uint64_t floor; /* of the collection, when the store was last asked */
    struct troupe_bytes id;
    uint8_t kind;
    bool reads_ahead;          /* the read has two ranges in its batch */
    bool alone;                /* the store has refused a batch with this read */
    enum troupe_status status; /* not OK: the read has failed, and `why` is the reason */
    const char *why;
    uint8_t data[];
};

struct read_batch {
    struct store_slot slot;
    struct list reads; /* in the order of `ranges` */
    struct store_range ranges[STORE_RANGES_MAX];
    size_t n, bytes;
};

struct entry_reads {
    struct list ready, queued, paused;
    uint64_t resume_ns; /* for `paused` */
    uint32_t n;
    struct arena results;
    struct read_batch batches[BATCHES_N];
};

static struct read *read_at(struct list *link)
{
    return link == NULL ? NULL : LIST_ENTRY(link, struct read, link);
}

static void free_read(struct entry_reads *all, struct read *r)
{
    all->n--;
    page_close(&r->page);
    free(r);
}

static void drop_read(struct entities *es, struct entry_reads *all, struct read *r)
{
    if (r->query.reader->dropped != NULL)
        r->query.reader->dropped(es, &r->query);
    free_read(all, r);
}

static void pause_read(const struct entities *es, struct read *r)
{
    struct entry_reads *all = es->entries->reads;
    if (list_is_empty(&all->paused))
        all->resume_ns = es->fx->now.mono_ns + PAUSE_MS * NS_PER_MS;
    list_push(&all->paused, &r->link);
}

/* Returns the entity if it still waits for the read, else NULL. */
static struct entity *find_entity(const struct entities *es, const struct read *r)
{
    uint32_t partition_id = name_partition(r->hash, es->self->partition_bits);
    struct entity *e = table_find(&es->partitions[partition_id], r->hash, r->kind, r->id);
    return e != NULL && e->phase == ENTITY_ACTIVE && r->query.reader->waits(e, &r->query) ? e
                                                                                          : NULL;
}

static struct collection *find_collection(const struct entity *e, const struct read *r)
{
    return collections_find(entity__collections(e), r->query.name, r->query.is_system);
}

static bool page_is_valid(const struct entities *es, const struct entity *e, const struct read *r)
{
    return entity__entries(e) != NULL && entity__entries(e)->serial == r->serial &&
           partition__stood(es, entity__partition_id(es, e), r->epoch, r->sent_ns);
}

static void fail(struct read *r, enum troupe_status status, const char *why)
{
    r->status = status;
    r->why = why;
}

static bool fail_if_old(const struct entities *es, struct read *r)
{
    if (es->fx->now.mono_ns - r->begun_ns >= ENTRY_READ_RETRY_MS * NS_PER_MS)
        fail(r, TROUPE_UNAVAILABLE, "the database cannot be read now; retry later");
    return r->status != TROUPE_OK;
}

/* ---- the store's answer ---- */

/* Returns whether the read can be tried again at once. */
static bool take_range(struct entities *es, struct read *r, const struct store_range *range)
{
    struct entity *e = find_entity(es, r);
    if (e == NULL || !page_is_valid(es, e, r))
        return true;
    struct collection *c = find_collection(e, r);
    if (c != NULL && r->query.reader->uses_cache) {
        if (r->reads_ahead)
            page_remember(c, range + 1);
        page_remember(c, range);
        caching__touch(es, entity__entries(e));
    }
    int rc = page_add(&r->page, c, range);
    if (rc == TROUPE_ENOMEM)
        fail(r, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    if (rc == TROUPE_EMALFORMED)
        fail(r, TROUPE_DATA_LOSS, "the database has an invalid key");
    if (rc != TROUPE_EVERSION || c == NULL || c->number != range->number ||
        (range->applied >= r->floor && range->applied <= c->head))
        return true;
    /* The store has lost changes. A save finds the gap, and decides what becomes of the entity. */
    if (entity__stops(es, e, INPUT_STOP) == 0)
        save__check(es, e);
    return fail_if_old(es, r);
}

static void answered(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct entry_reads *all = es->entries->reads;
    struct read_batch *b = LIST_ENTRY(slot, struct read_batch, slot);
    bool failed = slot->request.error != 0;
    struct read *r;
    for (size_t i = 0; (r = read_at(list_pop(&b->reads))) != NULL; i += 1U + r->reads_ahead) {
        r->alone |= slot->request.refused;
        if (failed ? fail_if_old(es, r) : take_range(es, r, &b->ranges[i]))
            list_push(&all->ready, &r->link);
        else
            pause_read(es, r);
    }
    while (failed && !list_is_empty(&all->queued) && fail_if_old(es, read_at(all->queued.next)))
        list_push(&all->ready, list_pop(&all->queued));
    b->n = b->bytes = 0;
    arena_reset(&slot->arena);
}

/* ---- asking the store ---- */

static bool has_room(const struct read_batch *b, const struct read *r)
{
    return !b->slot.out &&
           (b->n == 0 || (b->n + 1 < STORE_RANGES_MAX && b->bytes < BATCH_BYTES && !r->alone));
}

static struct read_batch *find_batch(struct entry_reads *all, const struct read *r)
{
    for (size_t i = 0; i < BATCHES_N; i++) {
        if (has_room(&all->batches[i], r))
            return &all->batches[i];
    }
    return NULL;
}

/* Concurrent misses would otherwise all read the same entries. */
static bool is_reading_ahead(const struct entry_reads *all, const struct read *r)
{
    for (const struct read_batch *b = all->batches; b < all->batches + BATCHES_N; b++) {
        for (struct list *l = b->reads.next; l != &b->reads; l = l->next) {
            const struct read *other = read_at(l);
            if (other != r && other->reads_ahead && other->hash == r->hash &&
                troupe_bytes_equal(other->query.name, r->query.name))
                return true;
        }
    }
    return false;
}

static void ask_store(struct entities *es, const struct entity *e, struct collection *c,
                      struct read *r)
{
    struct read_batch *b = find_batch(es->entries->reads, r);
    list_push(b == NULL ? &es->entries->reads->queued : &b->reads, &r->link);
    if (b == NULL)
        return;
    struct store_range *range = &b->ranges[b->n++];
    *range = page_wanted(&r->page, c);
    range->partition_id = entity__partition_id(es, e);
    b->bytes += r->alone ? BATCH_BYTES : range->bytes_max;
    r->reads_ahead = r->query.reader->uses_cache && !collection_is_log(c) && !r->alone &&
                     r->page.answers_n == 0 && !is_reading_ahead(es->entries->reads, r) &&
                     cache_plan_ahead(&c->cache, range, &r->page.arena, range + 1);
    if (r->reads_ahead)
        b->bytes += b->ranges[b->n++].bytes_max;
    r->epoch = es->ownership->entries[range->partition_id].epoch;
    r->serial = e->extra->entries->serial;
    r->sent_ns = es->fx->now.mono_ns;
    r->floor = c->floor;
    es->entries->figures.store_reads += 1U + r->reads_ahead;
}

/* ---- answering ---- */

/* Detaches the result from the overlay, which the reader may change. */
static int copy_result(struct arena *arena, struct page_result *result)
{
    for (size_t i = 0; i < result->n; i++) {
        struct troupe_entry *entry = &result->entries[i];
        entry->key = arena_copy(arena, entry->key);
        entry->value = arena_copy(arena, entry->value);
        if (entry->key.data == NULL || entry->value.data == NULL)
            return TROUPE_ENOMEM;
    }
    return 0;
}

/* Builds the result or fails the read. Returns false if the store is needed. */
static bool merge(struct entities *es, const struct entity *e, struct read *r,
                  struct page_result *result)
{
    struct arena *arena = &es->entries->reads->results;
    struct collection *c = find_collection(e, r);
    bool uses_cache = c != NULL && r->query.reader->uses_cache;
    if (c != NULL && collection_is_log(c) != r->query.is_log) {
        fail(r, TROUPE_FAILED_PRECONDITION, ENTRIES_OTHER_TYPE);
        return true;
    }
    if (!page_is_valid(es, e, r))
        page_restart(&r->page);
    int rc = uses_cache ? page_recall(&r->page, c, arena, result)
                        : page_merge(&r->page, c, arena, result);
    if (uses_cache)
        caching__touch(es, entity__entries(e));
    if (rc == TROUPE_EBUSY && es->self->phase == RUNTIME_STOPPING &&
        es->fx->now.mono_ns >= es->self->letters_until_ns)
        fail(r, TROUPE_UNAVAILABLE, "the node is stopping; retry");
    else if (rc == TROUPE_EBUSY)
        return false;
    else if (rc != 0 || copy_result(arena, result) != 0)
        fail(r, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    return true;
}

static enum entity_input input_of(const struct entities *es, const struct entity *e,
                                  const struct read *r)
{
    return es->kinds->all[e->kind].worker == NULL && !r->query.is_system ? INPUT_ENTRIES
                                                                         : INPUT_ANSWER;
}

static void try_read(struct entities *es, struct read *r)
{
    struct entry_reads *all = es->entries->reads;
    struct entity *e = find_entity(es, r);
    struct page_result result = {0};
    if (e == NULL) {
        drop_read(es, all, r);
    } else if (entity__stops(es, e, input_of(es, e, r)) != 0) {
        pause_read(es, r);
    } else if (r->status == TROUPE_OK && !merge(es, e, r, &result)) {
        ask_store(es, e, find_collection(e, r), r);
    } else {
        struct entry_answer answer = {.status = r->status, .why = r->why};
        if (r->status == TROUPE_OK)
            answer.page = result;
        r->query.reader->done(es, e, &r->query, &answer);
        free_read(all, r);
    }
    arena_rewind(&all->results);
}

static bool may_dequeue(struct entry_reads *all)
{
    return !list_is_empty(&all->queued) && find_batch(all, read_at(all->queued.next)) != NULL;
}

void entries__run_reads(struct entities *es)
{
    struct entry_reads *all = es->entries->reads;
    struct list now; /* a reader may start the next read, which waits for the next turn */
    if (all == NULL)
        return;
    list_init(&now);
    if (es->fx->now.mono_ns >= all->resume_ns)
        list_splice(&now, &all->paused);
    list_splice(&now, &all->ready);
    while (may_dequeue(all))
        try_read(es, read_at(list_pop(&all->queued)));
    while (!list_is_empty(&now) && turn_has_time(&es->fx->turn, TURN_STARTS, 1))
        try_read(es, read_at(list_pop(&now)));
    list_splice(all->ready.next, &now); /* the rest stays first */
    for (struct read_batch *b = all->batches; b < all->batches + BATCHES_N; b++) {
        if (b->slot.out || b->n == 0)
            continue;
        b->slot.request.u.entries = (struct store_entries){.ranges = b->ranges, .ranges_n = b->n};
        slot_submit(es->fx, &b->slot, STORE_ENTRIES);
    }
}

void entries__resume_reads(struct entities *es, const struct entity *e)
{
    struct entry_reads *all = es->entries->reads;
    if (all == NULL)
        return;
    for (struct list *l = all->paused.next, *next; l != &all->paused; l = next) {
        next = l->next;
        if (find_entity(es, read_at(l)) != e)
            continue;
        list_remove(l);
        list_push(&all->ready, l);
    }
}

uint64_t entries__reads_next_ns(const struct entities *es)
{
    struct entry_reads *all = es->entries->reads;
    if (all == NULL)
        return UINT64_MAX;
    if (!list_is_empty(&all->ready) || may_dequeue(all))
        return es->fx->now.mono_ns;
    return list_is_empty(&all->paused) ? UINT64_MAX : all->resume_ns;
}

bool entries__reads_are_out(const struct entities *es)
{
    for (size_t i = 0; es->entries->reads != NULL && i < BATCHES_N; i++) {
        if (es->entries->reads->batches[i].slot.out)
            return true;
    }
    return false;
}

/* ---- starting ---- */

static struct entry_reads *open_reads(struct entities *es)
{
    if (entries__node(es) == NULL)
        return NULL;
    struct entry_reads *all = es->entries->reads;
    if (all != NULL || (all = calloc(1, sizeof *all)) == NULL)
        return all;
    list_init(&all->ready);
    list_init(&all->queued);
    list_init(&all->paused);
    arena_init(&all->results, 64 << 10, 0);
    for (size_t i = 0; i < BATCHES_N; i++) {
        slot_init(&all->batches[i].slot, answered, es);
        list_init(&all->batches[i].reads);
    }
    return es->entries->reads = all;
}

void entries__close_reads(struct entities *es)
{
    struct entry_reads *all = es->entries->reads;
    if (all == NULL)
        return;
    for (size_t i = 0; i < BATCHES_N; i++) {
        list_splice(&all->ready, &all->batches[i].reads);
        arena_close(&all->batches[i].slot.arena);
    }
    list_splice(&all->ready, &all->queued);
    list_splice(&all->ready, &all->paused);
    for (struct read *r; (r = read_at(list_pop(&all->ready))) != NULL;)
        drop_read(NULL, all, r);
    arena_close(&all->results);
    free(all);
}

int entries__check_key(struct troupe_bytes key, bool is_log, const char **why)
{
    if (is_log) {
        *why = "the key of a log's entry must be a sequence number";
        return key.len == ENTRY_SEQ_BYTES ? 0 : TROUPE_EINVAL;
    }
    *why = "a key is limited to 512 bytes of UTF-8";
    return key.len > ENTRY_KEY_BYTES_MAX ? TROUPE_ELIMIT : utf8_is_valid(key) ? 0 : TROUPE_EINVAL;
}

static int check_query(const struct entry_query *q, const char **why)
{
    const struct troupe_bytes keys[] = {q->key, q->range.after, q->range.before};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        int rc = keys[i].data == NULL ? 0 : entries__check_key(keys[i], q->is_log, why);
        if (rc != 0)
            return rc;
    }
    *why = "a read is limited to 1,000 entries";
    return q->range.limit > ENTRIES_READ_MAX ? TROUPE_ELIMIT : 0;
}

/* Copies the bytes into zeroed memory. With `next`, the result is the next possible key. */
static struct troupe_bytes place(uint8_t **to, struct troupe_bytes bytes, bool next)
{
    struct troupe_bytes placed = troupe_bytes(*to, bytes.len + next);
    if (bytes.len > 0)
        memcpy(*to, bytes.data, bytes.len);
    *to += placed.len;
    return placed;
}

static struct read *new_read(const struct entity *e, const struct entry_query *q)
{
    bool exact = q->key.data != NULL;
    struct troupe_bytes from = exact ? q->key : q->range.after;
    struct troupe_bytes to = exact ? q->key : q->range.before;
    if (to.data == NULL)
        to = ENTRY_KEYS_END;
    struct read *r = calloc(1, sizeof *r + e->id_len + q->name.len + from.len + to.len + 1);
    if (r == NULL)
        return NULL;
    uint8_t *at = r->data;
    r->query = *q;
    r->query.name = place(&at, q->name, false);
    r->hash = e->hash;
    r->kind = e->kind;
    r->id = place(&at, troupe_bytes(e->id, e->id_len), false);
    from = place(&at, from, !exact && from.data != NULL);
    page_init(&r->page, from, place(&at, to, exact), exact ? 1 : q->range.limit, q->range.reverse);
    return r;
}

int entries__read(struct entities *es, const struct entity *e, const struct entry_query *q,
                  const char **why)
{
    int rc = check_query(q, why);
    if (rc != 0)
        return rc;
    struct entry_reads *all = open_reads(es);
    *why = "the node has 65,536 reads in progress; retry later";
    if (all != NULL && all->n >= ENTRY_READS_MAX && !q->is_system)
        return TROUPE_ELIMIT;
    struct read *r = all == NULL ? NULL : new_read(e, q);
    *why = "the node is out of memory";
    if (r == NULL)
        return TROUPE_ENOMEM;
    r->begun_ns = es->fx->now.mono_ns;
    list_push(&all->ready, &r->link);
    all->n++;
    es->entries->figures.reads++;
    return 0;
}

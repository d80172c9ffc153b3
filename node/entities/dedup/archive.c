/* The archive's chunks and hash tables, and how entries get there: see archive.h. */
#include <stdlib.h>

#include "node/entities/dedup/archive_impl.h"

enum {
    BUCKETS_MIN = 16,
    CHUNK_BYTES = 32 << 10, /* a chunk takes no further entry from this size on */
    IDS_ROWS = 9,           /* request ids move above this many times row_bytes: 36 KiB */
    IDS_PAUSE_MS = 1000,    /* or above row_bytes, this long after some have moved */
};

/* ---- the hash tables ---- */

static uint64_t mix(uint64_t v)
{
    v = (v ^ v >> 32) * UINT64_C(0xD6E8FEB86659FD93);
    v = (v ^ v >> 32) * UINT64_C(0xD6E8FEB86659FD93);
    return v ^ v >> 32;
}

/* Returns the link to the matching entry, or the NULL link at the end of its bucket. */
static struct archived **find_link(const struct archive *a, enum archive_index index,
                                   uint64_t client, uint64_t sequence)
{
    bool by_client = index == BY_CLIENT || rpc_id_is_key(client, sequence);
    uint64_t hash = mix(mix(client ^ a->seed) + (by_client ? 0 : sequence));
    struct archived **link = &a->buckets[hash & (a->buckets_n - 1)].first[index];
    for (; *link != NULL; link = &(*link)->next[index]) {
        const struct archived *e = *link;
        if (index == BY_CLIENT ? e->client == client
                               : rpc_id_is_same(e->client, e->sequence, client, sequence))
            break;
    }
    return link;
}

static void enter(struct archive *a, enum archive_index index, struct archived *e)
{
    if (index == BY_CLIENT && (e->floor == 0 || rpc_id_is_key(e->client, e->sequence)))
        return;
    struct archived **link = find_link(a, index, e->client, e->sequence);
    if (index == BY_CLIENT && *link != NULL && (*link)->floor > e->floor)
        return;
    e->next[index] = *link == NULL ? NULL : (*link)->next[index];
    *link = e;
}

static size_t count_entries(const struct archive *a)
{
    size_t n = 0;
    for (int class = 0; class < ARCHIVE_CLASSES; class ++)
        n += a->queues[class].n;
    return n;
}

/* Resizes the tables for n entries. Returns false if there are none, for lack of memory. */
static bool resize(struct archive *a, size_t n)
{
    size_t old_n = a->buckets_n, new_n = BUCKETS_MIN;
    if (old_n != 0 && n <= 2 * old_n && (n >= old_n / 4 || old_n == BUCKETS_MIN))
        return true;
    while (2 * new_n <= n)
        new_n *= 2;
    struct archive_bucket *old = a->buckets, *buckets = calloc(new_n, sizeof *buckets);
    if (buckets == NULL)
        return old != NULL;
    a->buckets = buckets;
    a->buckets_n = new_n;
    for (size_t i = 0; old != NULL && i < old_n; i++) {
        for (enum archive_index index = 0; index < ARCHIVE_INDEXES; index++) {
            for (struct archived *e = old[i].first[index], *next; e != NULL; e = next) {
                next = e->next[index];
                enter(a, index, e);
            }
        }
    }
    free(old);
    return true;
}

const struct archived *archive__find(const struct archive *a, uint64_t client, uint64_t sequence)
{
    return a->buckets == NULL ? NULL : *find_link(a, BY_ID, client, sequence);
}

uint64_t archive__floor(const struct archive *a, uint64_t client)
{
    const struct archived *e = a->buckets == NULL ? NULL : *find_link(a, BY_CLIENT, client, 0);
    return e == NULL ? 0 : e->floor;
}

/* ---- chunks ---- */

struct chunk *archive__new_chunk(struct archive *a, uint32_t n, size_t reply_bytes, uint64_t seed)
{
    if (a->buckets == NULL)
        a->seed = seed;
    if (!resize(a, count_entries(a) + n))
        return NULL;
    struct chunk *c = calloc(1, sizeof *c + n * sizeof c->entries[0]);
    if (c == NULL || (reply_bytes > 0 && (c->replies = malloc(reply_bytes)) == NULL)) {
        free(c);
        return NULL;
    }
    list_init(&c->changed);
    return c;
}

void archive__fill(struct chunk *c, const struct window_entry *e)
{
    struct archived *to = &c->entries[c->n++];
    *to = (struct archived){.client = e->client,
                            .sequence = e->sequence,
                            .floor = e->floor,
                            .at_ms = e->at_ms,
                            .len = (uint16_t)e->reply.len,
                            .head = e->head};
    INVARIANT(to->len == 0 || c->replies != NULL);
    if (to->len > 0)
        to->reply = memcpy(c->replies + c->reply_bytes, e->reply.data, to->len);
    c->reply_bytes += to->len;
    c->newest_ms = e->at_ms > c->newest_ms ? e->at_ms : c->newest_ms;
}

void archive__append(struct archive *a, enum archive_class class, struct chunk *c)
{
    struct chunk_queue *q = &a->queues[class];
    c->class = class;
    c->number = q->next++;
    list_push(&q->chunks, &c->link);
    q->n += c->n;
    q->reply_bytes += c->reply_bytes;
    q->bytes += archive__weight(c);
    for (struct archived *e = c->entries; e < c->entries + c->n; e++) {
        enter(a, BY_ID, e);
        enter(a, BY_CLIENT, e);
    }
}

static void free_chunk(struct chunk *c)
{
    list_remove(&c->link);
    free(c->replies);
    free(c);
}

void archive__remove(struct archive *a, struct chunk *c)
{
    struct chunk_queue *q = &a->queues[c->class];
    INVARIANT(c == archive__oldest(a, c->class));
    for (struct archived *e = c->entries; e < c->entries + c->n; e++) {
        for (enum archive_index index = 0; index < ARCHIVE_INDEXES; index++) {
            struct archived **link = find_link(a, index, e->client, e->sequence);
            if (*link == e)
                *link = e->next[index];
        }
    }
    q->n -= c->n;
    q->reply_bytes -= c->reply_bytes;
    q->bytes -= archive__weight(c);
    if (a->stripped == c)
        a->stripped = NULL;
    archive__unmark(a, c);
    free_chunk(c);
    (void)resize(a, count_entries(a));
}

uint64_t archive__newest_ms(const struct archive *a)
{
    uint64_t newest_ms = 0;
    for (const struct chunk_queue *q = a->queues; q < a->queues + ARCHIVE_CLASSES; q++) {
        if (!list_is_empty(&q->chunks) && archive__chunk(q->chunks.prev)->newest_ms > newest_ms)
            newest_ms = archive__chunk(q->chunks.prev)->newest_ms;
    }
    return newest_ms;
}

/* ---- the whole ---- */

struct archive *archive__new(const struct dedup_time *time)
{
    struct archive *a = calloc(1, sizeof *a);
    if (a == NULL)
        return NULL;
    for (int class = 0; class < ARCHIVE_CLASSES; class ++)
        list_init(&a->queues[class].chunks);
    list_init(&a->changed);
    a->steps_ms = time->steps_ms;
    a->windows_n = 1;
    return a;
}

void archive__release(struct archive *a)
{
    if (--a->windows_n > 0)
        return;
    for (struct chunk_queue *q = a->queues; q < a->queues + ARCHIVE_CLASSES; q++) {
        for (struct list *l = q->chunks.next, *next; l != &q->chunks; l = next) {
            next = l->next;
            free_chunk(archive__chunk(l));
        }
    }
    free(a->buckets);
    free(a);
}

size_t archive__memory(const struct archive *a)
{
    size_t bytes = sizeof *a;
    for (int class = 0; class < ARCHIVE_CLASSES; class ++)
        bytes += a->queues[class].bytes;
    return bytes;
}

/* ---- from the window ---- */

/* Returns ARCHIVE_CLASSES for an entry that stays in the window. */
static enum archive_class class_of(const struct entry *e)
{
    if (dedup__is_silent(e) || dedup__is_floor(e))
        return ARCHIVE_CLASSES;
    if (dedup__is_key_rejection(e))
        return ARCHIVE_REJECTIONS;
    return rpc_client_is_key(e->client) ? ARCHIVE_KEYS : ARCHIVE_IDS;
}

/* Once an entity has many clients, its row stays small. The pause leaves the ids of a single fast
 * client in the window, where its acks remove them. */
static bool are_ids_due(const struct dedup *d, const struct dedup_time *time, uint32_t row_bytes)
{
    uint32_t bytes = d->bytes - d->key_bytes;
    if (bytes <= row_bytes || d->bytes - d->exempt_bytes <= row_bytes)
        return false;
    if (bytes > (uint64_t)IDS_ROWS * row_bytes)
        return true;
    const struct archive *a = d->archive;
    if (a == NULL || archive__oldest(a, ARCHIVE_IDS) == NULL)
        return false;
    uint64_t last_ms = archive__chunk(a->queues[ARCHIVE_IDS].chunks.prev)->newest_ms + a->offset_ms;
    return dedup__since(time->now_ms, last_ms) >= IDS_PAUSE_MS;
}

/* Silent clients can fill the window, and must not displace keys. */
static bool are_keys_due(const struct dedup *d, uint32_t row_bytes)
{
    return d->key_bytes > (d->bytes > DEDUP_BYTES_MAX / 4 * 3 ? 0 : row_bytes);
}

bool archive_is_due(const struct dedup *d, const struct dedup_time *time, uint32_t row_bytes)
{
    return d->n > d->silent_n && (are_keys_due(d, row_bytes) || are_ids_due(d, time, row_bytes));
}

/* Moves the class's oldest entries to a new chunk. Returns whether there were any. */
static bool take_chunk(struct dedup *d, enum archive_class class, uint64_t seed)
{
    struct archive *a = d->archive;
    uint32_t n = 0, reply_bytes = 0;
    DEDUP_EACH(d, at, e)
    {
        if (class_of(e) == class && n * dedup__weight(0) + reply_bytes < CHUNK_BYTES) {
            n++;
            reply_bytes += e->len;
        }
    }
    struct chunk *c = n == 0 ? NULL : archive__new_chunk(a, n, reply_bytes, seed);
    if (c == NULL)
        return false;
    DEDUP_EACH(d, at, e)
    {
        if (c->n == n || class_of(e) != class)
            continue;
        struct window_entry moved = dedup__window_entry(e);
        moved.at_ms -= a->offset_ms;
        archive__fill(c, &moved);
        dedup__remove(d, e);
    }
    archive__append(a, class, c);
    archive__mark_changed(a, c);
    return true;
}

void archive_take(struct dedup *d, const struct dedup_time *time, uint32_t row_bytes, uint64_t seed)
{
    dedup_follow_clock(d, time);
    bool keys = are_keys_due(d, row_bytes), ids = are_ids_due(d, time, row_bytes);
    if (d->archive == NULL && (d->archive = archive__new(time)) == NULL)
        return;
    INVARIANT(!d->archive->is_unread && d->archive->windows_n == 1);
    for (enum archive_class class = 0; class < ARCHIVE_CLASSES; class ++) {
        for (bool more = class == ARCHIVE_IDS ? ids : keys; more;)
            more = take_chunk(d, class, seed);
    }
}

/* The window in memory: one block of variable-size entries, in execution order. Shared by dedup.c
 * (lookup and insertion), forget.c (eviction) and code.c (serialization). */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_DEDUP_IMPL_H
#define TROUPE_NODE_ENTITIES_DEDUP_DEDUP_IMPL_H

#include "common/base/invariant.h"
#include "node/entities/dedup/log.h"
#include "proto/window.h"

enum { ENTRY_KEPT = WINDOW_KEPT, ENTRY_DURABLE = WINDOW_DURABLE, ENTRY_STATUS_MAX = WINDOW_STATUS };

/* A hint that no other entry belongs to the same client, so a sweep can stop. Not persisted. */
enum { ENTRY_ALONE = 1 };

struct entry {
    uint64_t client; /* 0: the entry was removed and is a hole */
    uint64_t sequence;
    uint64_t floor; /* the client's floor; the highest floor among a client's entries applies */
    union {
        uint64_t at_ms;          /* execution time, by the executing node's wall clock */
        uint32_t removed_before; /* in a hole: the previous value of dedup.removed */
    };
    uint32_t slot; /* size in bytes, including this header */
    uint16_t len;  /* length of `reply` */
    uint8_t status, flags;
    uint8_t reply[];
};

enum { ENTRY_BYTES = sizeof(struct entry), ENTRY_ALIGN = 8 };
_Static_assert((int)DEDUP_OWED <= (int)ENTRY_STATUS_MAX &&
                   (int)DEDUP_OWED >= (int)TROUPE_STATUS_COUNT,
               "it is a status of its own, and can be written");
_Static_assert(ENTRY_BYTES % ENTRY_ALIGN == 0, "entries follow each other");
_Static_assert(DEDUP_REPLY_BYTES_MAX <= UINT16_MAX, "len holds it");

/* The values of dedup.end and dedup.removed when a log was last written. */
struct dedup_mark {
    uint32_t end, removed; /* end 0: the log starts over */
};

enum { LOG_ENTRIES_MIN = 6 }; /* a smaller window is cheaper to record whole */

struct dedup {
    uint64_t newest;         /* every sequence is <= newest, every floor <= newest + 1 */
    uint64_t horizon;        /* never above `newest`; 0: there is none */
    int64_t steps_ms;        /* dedup_time.steps_ms to which the entries' times are adjusted */
    struct archive *archive; /* see archive.h; usually NULL */
    uint32_t n;              /* number of entries */
    uint32_t bytes;          /* estimated persisted size of the entries */
    uint32_t silent_n;       /* entries for which dedup__is_silent is true */
    uint32_t exempt_bytes;   /* of entries for which dedup__is_exempt is true */
    uint32_t key_bytes;      /* of keys and their rejections */
    uint32_t evicted_n : 31; /* see dedup_take_evicted */
    bool is_roomy : 1;       /* entries wait for the archive, so DEDUP_ROOMY_BYTES_MAX applies */
    uint32_t holes;          /* bytes of removed entries in the block */
    uint32_t head;           /* offset of the first entry */
    uint32_t last;           /* offset of the last entry; valid if n > 0 */
    uint32_t end;            /* bytes of the block in use, including holes */
    uint32_t capacity;       /* bytes allocated for the block */
    uint32_t removed;        /* 1 + the offset of the latest hole; 0: none */
    struct dedup_mark mark;
    _Alignas(ENTRY_ALIGN) uint8_t block[];
};

static inline struct entry *dedup__entry(const struct dedup *d, uint32_t at)
{
    return (struct entry *)(void *)(uintptr_t)(d->block + at);
}

static inline uint32_t dedup__offset(const struct dedup *d, const struct entry *e)
{
    return (uint32_t)((const uint8_t *)e - d->block);
}

/* Restarts the log if it contains the entry at this offset, because the entry is being modified.
 * Offset 0 always restarts it. */
static inline void dedup__modify(struct dedup *d, uint32_t at)
{
    if (at < d->mark.end)
        d->mark.end = 0;
}

/* Iterates over the entries, skipping holes. */
#define DEDUP_EACH(d, at, e)                                                                       \
    for (uint32_t at = (d)->head; at < (d)->end; at += dedup__entry(d, at)->slot)                  \
        for (struct entry *e = dedup__entry(d, at); e != NULL && e->client != 0; e = NULL)

/* Returns the client's first entry from an offset on, or NULL. */
static inline struct entry *dedup__next_of(const struct dedup *d, uint32_t at, uint64_t client)
{
    const struct entry *end = dedup__entry(d, d->end);
    for (struct entry *e = dedup__entry(d, at); e < end; e = (void *)((uint8_t *)e + e->slot)) {
        if (e->client == client)
            return e;
    }
    return NULL;
}

/* Iterates over the entries of a client, which must not be 0. */
#define DEDUP_EACH_OF(d, client, e)                                                                \
    for (struct entry *e = dedup__next_of(d, (d)->head, client); e != NULL;                        \
         e = dedup__next_of(d, dedup__offset(d, e) + e->slot, client))

/* Returns the estimated persisted size of an entry whose reply has `len` bytes. */
static inline uint32_t dedup__weight(uint32_t len)
{
    return 16 + len;
}

static inline bool dedup__acks_nothing(const struct dedup_id *id)
{
    return id->acked == 0 && !rpc_id_is_key(id->client, id->sequence);
}

/* Returns whether the entry belongs to a silent client and has not been reduced to a floor. */
static inline bool dedup__is_silent(const struct entry *e)
{
    return e->floor == 0 && !rpc_id_is_key(e->client, e->sequence);
}

/* Returns whether the entry is nothing but its client's floor. */
static inline bool dedup__is_floor(const struct entry *e)
{
    return e->floor == e->sequence + 1;
}

/* Keys have no use for a floor, so this value marks the rejection of a key. */
enum { REJECTION_FLOOR = 2 };

static inline bool dedup__is_key_rejection(const struct entry *e)
{
    return e->floor == REJECTION_FLOOR && rpc_id_is_key(e->client, e->sequence);
}

/* Returns whether the entry is exempt from DEDUP_BUDGET_BYTES. OK replies that changed nothing are
 * not, because most of them answer queries. */
static inline bool dedup__is_exempt(const struct entry *e)
{
    if (!rpc_client_is_key(e->client))
        return e->floor == 0;
    return !dedup__is_key_rejection(e) || e->status != TROUPE_OK;
}

/* Adds an entry to the window's counters. Change an entry's len, status or floor only between
 * dedup__discount and dedup__count, and call dedup__modify. */
static inline void dedup__count(struct dedup *d, const struct entry *e)
{
    uint32_t weight = dedup__weight(e->len);
    bool silent = dedup__is_silent(e);
    d->n++;
    d->bytes += weight;
    d->silent_n += silent;
    d->key_bytes += rpc_client_is_key(e->client) ? weight : 0;
    d->exempt_bytes += dedup__is_exempt(e) ? weight : 0;
}

static inline void dedup__discount(struct dedup *d, const struct entry *e)
{
    uint32_t weight = dedup__weight(e->len);
    bool silent = dedup__is_silent(e);
    INVARIANT(d->n > 0 && d->bytes >= weight && d->silent_n >= silent);
    d->n--;
    d->bytes -= weight;
    d->silent_n -= silent;
    d->key_bytes -= rpc_client_is_key(e->client) ? weight : 0;
    d->exempt_bytes -= dedup__is_exempt(e) ? weight : 0;
}

/* Raises the entry's floor to `floor`; never lowers it. */
static inline void dedup__raise(struct dedup *d, struct entry *e, uint64_t floor)
{
    dedup__modify(d, dedup__offset(d, e));
    dedup__discount(d, e);
    e->floor = e->floor > floor ? e->floor : floor;
    dedup__count(d, e);
}

static inline uint64_t dedup__ms(uint64_t sequence)
{
    return sequence >> RPC_SEQUENCE_COUNTER_BITS;
}

static inline uint64_t dedup__since(uint64_t now_ms, uint64_t at_ms)
{
    return now_ms > at_ms ? now_ms - at_ms : 0;
}

/* Returns whether a request id and its floor are at least age_ms in the past. */
static inline bool dedup__is_past(uint64_t sequence, uint64_t floor, const struct dedup_time *time,
                                  uint64_t age_ms)
{
    uint64_t highest = dedup__ms(floor > sequence ? floor : sequence);
    return highest < time->now_ms && time->now_ms - highest >= age_ms;
}

/* Makes the horizon cover a forgotten request id, and the ids that its floor stood for. */
static inline void dedup__raise_horizon(struct dedup *d, uint64_t sequence, uint64_t floor)
{
    if (sequence > d->horizon)
        d->horizon = sequence;
    if (floor > d->horizon + 1)
        d->horizon = floor - 1;
}

static inline struct window_entry dedup__window_entry(const struct entry *e)
{
    return (struct window_entry){.client = e->client,
                                 .sequence = e->sequence,
                                 .floor = e->floor,
                                 .at_ms = e->at_ms,
                                 .head = e->status | (e->flags & (ENTRY_KEPT | ENTRY_DURABLE)),
                                 .reply = {e->reply, e->len}};
}

/* Like window_read_entry, but also returns false for an entry that no window can have. */
static inline bool dedup__read_entry(struct wire_reader *r, struct window_entry *e)
{
    return window_read_entry(r, e) && e->client != 0 && e->sequence != 0 &&
           e->floor != UINT64_MAX && e->reply.len <= DEDUP_REPLY_BYTES_MAX;
}

static inline uint32_t dedup__slot(uint32_t len)
{
    return ENTRY_BYTES + (len + ENTRY_ALIGN - 1) / ENTRY_ALIGN * ENTRY_ALIGN;
}

/* Returns how far a sequence may be ahead of the clock: half of window_ms or, if the window is
 * nearly full, at most half the age of its oldest entry. A silent client has no limit unless the
 * window is nearly full. */
uint64_t dedup__ahead_ms(const struct dedup *d, const struct dedup_time *time, bool silent);
/* Returns the id's entry in the block. If there is none, returns NULL and sets *floor to the
 * highest floor among the client's entries there. */
struct entry *dedup__find(const struct dedup *d, const struct dedup_id *id, uint64_t *floor);
/* Removes the entry, leaving a hole. */
void dedup__remove(struct dedup *d, struct entry *e);
/* Removes the client's entries below `floor`. Out-of-order entries may stay until a later sweep.
 * Returns whether the client is known to have no entries left. */
bool dedup__sweep(struct dedup *d, uint64_t client, uint64_t floor);
/* Evicts expired and excess entries before `id` is added with an entry of `weight` bytes. */
void dedup__forget(struct dedup *d, const struct dedup_id *id, const struct dedup_time *time,
                   uint32_t weight);
/* Makes room for a rejection of `weight` bytes. Returns false if that would evict an executed id.
 */
bool dedup__fit_rejection(struct dedup *d, const struct dedup_time *time, uint32_t weight);
/* Removes the entries older than window_ms, except those of silent clients and bare floors. */
void dedup__expire(struct dedup *d, const struct dedup_time *time);
/* Makes room for an entry with a reply of `len` bytes. Returns 0 or TROUPE_ENOMEM. */
int dedup__reserve(struct dedup **d, uint32_t len);
/* Appends an entry in reserved space. The caller fills the entry, then calls dedup__count. */
struct entry *dedup__append(struct dedup *d, uint32_t len);
/* Ends a window's share in the archive, and frees it with the last one. */
void archive__release(struct archive *a);
size_t archive__memory(const struct archive *a);

#endif

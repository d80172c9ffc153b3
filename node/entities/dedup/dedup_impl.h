/* The window in memory: entries in the order in which they were executed, one after the other in
 * one block. Shared by dedup.c (what is asked of it), forget.c (what goes) and code.c
 * (how it is persisted). */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_DEDUP_IMPL_H
#define TROUPE_NODE_ENTITIES_DEDUP_DEDUP_IMPL_H

#include "common/base/invariant.h"
#include "node/entities/dedup/dedup.h"
#include "proto/rpc.h"

enum { ENTRY_KEPT = 1, ENTRY_DURABLE = 2, ENTRY_STATUS_MAX = 31 };

struct entry {
    uint64_t client; /* 0: a hole */
    uint64_t sequence;
    uint64_t floor; /* of its client, when this was executed; the highest of its entries counts */
    uint64_t at_ms; /* executed, by the clock of the node that did */
    uint32_t slot;  /* bytes, with this head */
    uint16_t len;   /* of the reply */
    uint8_t status, flags;
    uint8_t reply[];
};

enum { ENTRY_BYTES = sizeof(struct entry), ENTRY_ALIGN = 8 };
_Static_assert((int)DEDUP_OWED <= (int)ENTRY_STATUS_MAX &&
                   (int)DEDUP_OWED >= (int)TROUPE_STATUS_COUNT,
               "it is a status of its own, and can be written");
_Static_assert(ENTRY_BYTES % ENTRY_ALIGN == 0, "entries follow each other");
_Static_assert(DEDUP_REPLY_BYTES_MAX <= UINT16_MAX, "len holds it");

struct dedup {
    uint64_t newest;  /* no sequence in here is higher, and no floor by more than one */
    uint64_t horizon; /* never above `newest`; 0: there is none */
    /* The last floor that was swept to: it need not be done again. */
    uint64_t swept_client, swept_floor;
    uint32_t n;        /* entries */
    uint32_t bytes;    /* of them, about, when persisted */
    uint32_t silent_n; /* of these, those of clients that ack nothing */
    uint32_t silent_bytes;
    uint32_t holes;    /* bytes of the block that are none */
    uint32_t head;     /* the first entry, or a hole before it */
    uint32_t last;     /* the last one; of n > 0 */
    uint32_t end;      /* of the block */
    uint32_t capacity; /* of it */
    _Alignas(ENTRY_ALIGN) uint8_t block[];
};

static inline struct entry *dedup__entry(const struct dedup *d, uint32_t at)
{
    return (struct entry *)(void *)(uintptr_t)(d->block + at);
}

/* For each entry, holes left out. */
#define DEDUP_EACH(d, at, e)                                                                       \
    for (uint32_t at = (d)->head; at < (d)->end; at += dedup__entry(d, at)->slot)                  \
        for (struct entry *e = dedup__entry(d, at); e != NULL && e->client != 0; e = NULL)

/* Returns about how many bytes an entry takes when it is persisted. */
static inline uint32_t dedup__weight(uint32_t len)
{
    return 16 + len;
}

static inline bool dedup__acks_nothing(const struct dedup_id *id)
{
    return id->acked == 0 && !rpc_id_is_key(id->client, id->sequence);
}

/* Returns whether the entry is of a client that acks nothing, and more than its floor. */
static inline bool dedup__is_silent(const struct entry *e)
{
    return e->floor == 0 && !rpc_id_is_key(e->client, e->sequence);
}

/* Adds an entry to the sums. What they depend on may change only while it is out of them. */
static inline void dedup__count(struct dedup *d, const struct entry *e)
{
    uint32_t weight = dedup__weight(e->len);
    bool silent = dedup__is_silent(e);
    d->n++;
    d->bytes += weight;
    d->silent_n += silent;
    d->silent_bytes += silent ? weight : 0;
}

static inline void dedup__discount(struct dedup *d, const struct entry *e)
{
    uint32_t weight = dedup__weight(e->len);
    bool silent = dedup__is_silent(e);
    INVARIANT(d->n > 0 && d->bytes >= weight && d->silent_n >= silent);
    d->n--;
    d->bytes -= weight;
    d->silent_n -= silent;
    d->silent_bytes -= silent ? weight : 0;
}

/* Raises the floor that the entry holds to this one, unless it is higher. */
static inline void dedup__raise(struct dedup *d, struct entry *e, uint64_t floor)
{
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

static inline uint32_t dedup__slot(uint32_t len)
{
    return ENTRY_BYTES + (len + ENTRY_ALIGN - 1) / ENTRY_ALIGN * ENTRY_ALIGN;
}

/* Returns how far ahead of the clock a sequence may be: half of the window or, when that is nearly
 * full, half of the time for which it reaches back. Of a client that acks nothing: as far as it
 * likes, unless the window is nearly full. */
uint64_t dedup__ahead_ms(const struct dedup *d, const struct dedup_time *time, bool silent);
/* Removes the entry, leaving a hole. */
void dedup__remove(struct dedup *d, struct entry *e);
/* Removes what is below the client's floor. */
void dedup__sweep(struct dedup *d, uint64_t client, uint64_t floor);
/* Removes what need not, or cannot, be kept when an id with an entry of that weight is to be added.
 */
void dedup__forget(struct dedup *d, const struct dedup_id *id, const struct dedup_time *time,
                   uint32_t weight);
/* Removes what is older than the window, at the front. */
void dedup__expire(struct dedup *d, const struct dedup_time *time);
/* Makes room for an entry with a reply of that length; 0 or TROUPE_ENOMEM. */
int dedup__reserve(struct dedup **d, uint32_t len);
/* Adds an entry at the end, for which there is room. It is to be filled, and then counted. */
struct entry *dedup__append(struct dedup *d, uint32_t len);

#endif

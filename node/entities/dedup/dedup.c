/* See dedup.h. Looking and adding; the block that entries live in. */
#include "node/entities/dedup/dedup.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/entities/dedup/archive_impl.h"
#include "troupe/error.h"
#include "troupe/status.h"

static uint64_t max64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t sequence_of_ms(uint64_t ms)
{
    return ms << RPC_SEQUENCE_COUNTER_BITS;
}

/* ---- looking ---- */

struct entry *dedup__find(const struct dedup *d, const struct dedup_id *id, uint64_t *floor)
{
    *floor = 0;
    if (id->client == 0) /* would match the holes */
        return NULL;
    DEDUP_EACH_OF(d, id->client, e)
    {
        if (rpc_id_is_same(e->client, e->sequence, id->client, id->sequence))
            return e;
        *floor = max64(*floor, e->floor);
    }
    return NULL;
}

static enum dedup_verdict done(const struct entry *e, struct dedup_reply *reply)
{
    *reply = (struct dedup_reply){
        .status = e->status,
        .kept = (e->flags & ENTRY_KEPT) != 0,
        .durable = (e->flags & ENTRY_DURABLE) != 0,
        .payload = {e->reply, e->len},
    };
    return DEDUP_DONE;
}

static enum dedup_verdict done_archived(const struct archived *e, struct dedup_reply *reply)
{
    *reply = (struct dedup_reply){
        .status = e->head & WINDOW_STATUS,
        .kept = (e->head & ENTRY_KEPT) != 0,
        .durable = (e->head & ENTRY_DURABLE) != 0,
        .payload = {e->len > 0 ? e->reply : (const uint8_t *)"", e->len},
    };
    return DEDUP_DONE;
}

/* Looks for an id that is not in the block, and raises *floor to the archive's. An id below the
 * floor is not found, because a newer entry may have hidden the archived one until it was acked. */
static const struct archived *find_archived(const struct archive *a, const struct dedup_id *id,
                                            uint64_t *floor)
{
    if (!rpc_id_is_key(id->client, id->sequence)) {
        *floor = max64(*floor, archive__floor(a, id->client));
        if (id->sequence < *floor)
            return NULL;
    }
    return archive__find(a, id->client, id->sequence);
}

/* An id that is in no entry and above its client's floor. */
static enum dedup_verdict judge(const struct dedup *d, const struct dedup_id *id,
                                const struct dedup_time *time, struct dedup_found *found)
{
    uint64_t horizon = d == NULL ? 0 : d->horizon, ms = dedup__ms(id->sequence);
    if (id->sequence <= horizon)
        return DEDUP_OLD;
    if (ms <= time->now_ms)
        return DEDUP_NEW;
    /* The horizon is past, but perhaps by the clock of another node. */
    uint64_t now_ms = max64(time->now_ms, dedup__ms(horizon) + 1);
    if (ms <= now_ms + dedup__ahead_ms(d, time, dedup__acks_nothing(id)))
        return DEDUP_NEW;
    found->ahead_ms = ms - time->now_ms;
    return DEDUP_AHEAD;
}

enum dedup_verdict dedup_look(const struct dedup *d, const struct dedup_id *id,
                              const struct dedup_time *time, struct dedup_found *found)
{
    uint64_t floor = 0;
    enum dedup_verdict verdict;
    /* Sequences are times: nearly every new call is newer than all that was ever done here. But
     * with a key, a retry is, too. */
    if (d != NULL && (id->sequence <= d->newest || rpc_id_is_key(id->client, id->sequence))) {
        const struct entry *e = dedup__find(d, id, &floor);
        if (e != NULL)
            return done(e, &found->reply);
        if (d->archive != NULL && d->archive->is_unread) {
            *found = (struct dedup_found){0};
            return DEDUP_OLD;
        }
        const struct archived *old =
            d->archive == NULL ? NULL : find_archived(d->archive, id, &floor);
        if (old != NULL)
            return done_archived(old, &found->reply);
    }
    if (rpc_id_is_key(id->client, id->sequence))
        return DEDUP_NEW;
    found->own = id->sequence < floor;
    verdict = found->own ? DEDUP_OLD : judge(d, id, time, found);
    if (verdict != DEDUP_NEW)
        found->from = max64(d == NULL ? 0 : d->horizon, sequence_of_ms(time->now_ms));
    return verdict;
}

/* ---- the block ---- */

/* Closes the holes. */
static void compact(struct dedup *d)
{
    uint32_t to = 0;
    for (uint32_t at = d->head, next; at < d->end; at = next) {
        struct entry *e = dedup__entry(d, at);
        uint32_t slot = e->slot;
        next = at + slot;
        if (e->client == 0)
            continue;
        memmove(d->block + to, e, slot);
        d->last = to;
        to += slot;
    }
    d->head = 0;
    d->end = to;
    d->holes = d->removed = 0;
    dedup__modify(d, 0);
}

int dedup__reserve(struct dedup **d, uint32_t len)
{
    uint32_t slot = dedup__slot(len);
    struct dedup *old = *d;
    if (old != NULL && old->capacity - old->end >= slot)
        return 0;
    uint32_t live = old == NULL ? 0 : old->end - old->holes;
    uint32_t spare = live / 2;
    if (old != NULL && old->holes > 0) {
        if (old->n >= LOG_ENTRIES_MIN) /* compacting restarts the logs, so it has to be rare */
            spare = live;
        compact(old);
        bool roomy = old->capacity / 8 > live + slot && old->capacity > 1024;
        if (old->capacity - live >= slot + spare / 2 && !roomy)
            return 0;
    }
    uint32_t capacity = live + slot + spare;
    struct dedup *grown = realloc(old, sizeof *grown + capacity);
    if (grown == NULL)
        return old != NULL && old->capacity - old->end >= slot ? 0 : TROUPE_ENOMEM;
    if (old == NULL)
        memset(grown, 0, sizeof *grown);
    grown->capacity = capacity;
    *d = grown;
    return 0;
}

struct entry *dedup__append(struct dedup *d, uint32_t len)
{
    uint32_t slot = dedup__slot(len);
    INVARIANT(d->capacity - d->end >= slot);
    struct entry *e = dedup__entry(d, d->end);
    d->last = d->end;
    d->end += slot;
    e->slot = slot;
    return e;
}

void dedup__remove(struct dedup *d, struct entry *e)
{
    INVARIANT(e->client != 0);
    dedup__discount(d, e);
    d->holes += e->slot;
    e->client = 0;
    e->removed_before = d->removed;
    d->removed = dedup__offset(d, e) + 1;
    while (d->head < d->end && dedup__entry(d, d->head)->client == 0)
        d->head += dedup__entry(d, d->head)->slot;
    if (d->n == 0)
        compact(d);
}

int dedup_forget_before(struct dedup **d, uint64_t ms, const struct dedup_time *time)
{
    int rc = dedup__reserve(d, 0);
    if (rc != 0)
        return rc;
    dedup_follow_clock(*d, time);
    dedup__raise_horizon(*d, 0, sequence_of_ms(ms < time->now_ms ? ms : time->now_ms));
    (*d)->newest = max64((*d)->newest, (*d)->horizon);
    return 0;
}

/* ---- adding ---- */

void dedup_follow_clock(struct dedup *d, const struct dedup_time *time)
{
    if (d == NULL || d->steps_ms == time->steps_ms)
        return;
    DEDUP_EACH(d, at, e)
    e->at_ms += (uint64_t)(time->steps_ms - d->steps_ms);
    d->steps_ms = time->steps_ms;
    dedup__modify(d, 0);
    if (d->archive != NULL) {
        d->archive->offset_ms += (uint64_t)(time->steps_ms - d->archive->steps_ms);
        d->archive->steps_ms = time->steps_ms;
    }
}

static inline void fill(struct dedup *d, struct entry *e, const struct dedup_id *id, uint64_t floor,
                        uint64_t at_ms, const struct dedup_reply *reply, bool kept)
{
    e->client = id->client;
    e->sequence = id->sequence;
    e->floor = floor;
    e->at_ms = at_ms;
    e->len = kept ? (uint16_t)reply->payload.len : 0;
    e->status = reply->status <= ENTRY_STATUS_MAX ? reply->status : TROUPE_UNKNOWN;
    e->flags = (uint8_t)((kept ? ENTRY_KEPT : 0) | (reply->durable ? ENTRY_DURABLE : 0));
    if (e->len != 0)
        memcpy(e->reply, reply->payload.data, e->len);
    dedup__count(d, e);
    d->newest = max64(d->newest, id->sequence);
}

/* The only entry there is, of a client that has got the answer to it, is written over. */
static bool replace(struct dedup *d, const struct dedup_id *id, uint64_t floor,
                    const struct dedup_time *time, const struct dedup_reply *reply, uint32_t len,
                    bool kept)
{
    if (d == NULL || d->n != 1)
        return false;
    struct entry *e = dedup__entry(d, d->last);
    if (e->client != id->client || e->sequence >= floor || e->floor > floor ||
        e->slot < dedup__slot(len) || e->slot > dedup__slot(len) + ENTRY_BYTES)
        return false;
    dedup__modify(d, 0);
    dedup__discount(d, e);
    fill(d, e, id, floor, time->now_ms, reply, kept);
    return true;
}

static bool is_kept(const struct dedup_reply *reply)
{
    return reply->payload.len <= DEDUP_REPLY_BYTES_MAX && reply->status != DEDUP_OWED &&
           !reply->is_withheld;
}

int dedup_add(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
              const struct dedup_reply *reply)
{
    INVARIANT(id->client != 0 && id->sequence != 0);
    uint64_t floor = id->acked < id->sequence ? id->acked : id->sequence;
    bool kept = is_kept(reply);
    uint32_t len = kept ? (uint32_t)reply->payload.len : 0;
    dedup_follow_clock(*d, time);
    if (replace(*d, id, floor, time, reply, len, kept))
        return 0;
    int rc = dedup__reserve(d, len);
    if (rc != 0)
        return rc;
    struct dedup *w = *d;
    w->steps_ms = time->steps_ms; /* the window may be new */
    bool alone = dedup__sweep(w, id->client, floor);
    dedup__forget(w, id, time, dedup__weight(len));
    struct entry *e = dedup__append(w, len);
    fill(w, e, id, floor, time->now_ms, reply, kept);
    if (alone)
        e->flags |= ENTRY_ALONE;
    return 0;
}

/* As if it were executed now: so it is kept for as long as others. */
int dedup_answer(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
                 const struct dedup_reply *reply)
{
    int rc = dedup__reserve(d, is_kept(reply) ? (uint32_t)reply->payload.len : 0);
    if (rc != 0)
        return rc;
    uint64_t floor;
    struct entry *e = dedup__find(*d, id, &floor);
    if (e != NULL) {
        INVARIANT(e->status == DEDUP_OWED);
        floor = e->floor;
        dedup__remove(*d, e);
    } else {
        const struct archived *old = archive__find((*d)->archive, id->client, id->sequence);
        INVARIANT(old != NULL && (old->head & WINDOW_STATUS) == DEDUP_OWED);
        floor = old->floor;
    }
    rc = dedup_add(d, id, time, reply);
    INVARIANT(rc == 0); /* there is room */
    e = dedup__entry(*d, (*d)->last);
    dedup__raise(*d, e, floor);
    return 0;
}

/* ---- rejections ---- */

static struct dedup_id rejection_id(const struct dedup_id *key, const struct dedup_time *time)
{
    return (struct dedup_id){.client = rpc_key_client(~key->client),
                             .sequence = rpc_key_sequence(time->now_ms),
                             .acked = REJECTION_FLOOR};
}

static bool is_rejection(const struct dedup_reply *reply)
{
    switch (reply->status) {
    case TROUPE_OK:
        return reply->payload.len <= DEDUP_REJECTION_BYTES_MAX;
    case TROUPE_INTERNAL: /* a failure of the worker, which may pass */
    case TROUPE_UNKNOWN:
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
    case DEDUP_OWED:
        return false;
    default:
        return true;
    }
}

int dedup_reject(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
                 const struct dedup_reply *reply)
{
    if (!is_rejection(reply))
        return 0;
    bool key = rpc_client_is_key(id->client);
    struct dedup_id stored = key ? rejection_id(id, time) : *id;
    if (*d != NULL) {
        uint64_t floor;
        struct entry *earlier = key ? dedup__find(*d, &stored, &floor) : NULL;
        if (earlier != NULL)
            dedup__remove(*d, earlier);
        dedup_follow_clock(*d, time);
        uint32_t len = is_kept(reply) ? (uint32_t)reply->payload.len : 0;
        if (!dedup__fit_rejection(*d, time, dedup__weight(len)))
            return 0;
    }
    return dedup_add(d, &stored, time, reply);
}

bool dedup_was_rejected(struct dedup *d, const struct dedup_id *id, const struct dedup_time *time,
                        uint64_t age_ms, struct dedup_reply *reply)
{
    if (d == NULL || age_ms == 0 || !rpc_client_is_key(id->client))
        return false;
    dedup_follow_clock(d, time);
    uint64_t floor;
    struct dedup_id stored = rejection_id(id, time);
    const struct entry *e = dedup__find(d, &stored, &floor);
    if (e != NULL) {
        done(e, reply);
        return dedup__since(time->now_ms, e->at_ms) < age_ms;
    }
    const struct archived *old =
        d->archive == NULL ? NULL : find_archived(d->archive, &stored, &floor);
    if (old == NULL)
        return false;
    done_archived(old, reply);
    return dedup__since(time->now_ms, old->at_ms + d->archive->offset_ms) < age_ms;
}

/* ---- accounting ---- */

uint32_t dedup_take_evicted(struct dedup *d)
{
    if (d == NULL)
        return 0;
    uint32_t n = d->evicted_n;
    d->evicted_n = 0;
    return n;
}

size_t dedup_block_bytes(const struct dedup *d)
{
    return d == NULL ? 0 : sizeof *d + d->capacity;
}

size_t dedup_memory(const struct dedup *d)
{
    if (d == NULL)
        return 0;
    return sizeof *d + d->capacity + (d->archive == NULL ? 0 : archive__memory(d->archive));
}

void dedup_free(struct dedup *d)
{
    if (d != NULL && d->archive != NULL)
        archive__release(d->archive);
    free(d);
}

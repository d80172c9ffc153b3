/* Expiry and eviction of chunks: see archive.h. */
#include <stdlib.h>

#include "node/entities/dedup/archive_impl.h"

enum { RECENT_REPLY_BYTES = DEDUP_ARCHIVE_BYTES_MAX / 8 }; /* outlast the oldest keys */

static bool is_old(const struct archive *a, uint64_t at_ms, const struct dedup_time *time,
                   uint64_t age_ms)
{
    return dedup__since(time->now_ms, at_ms + a->offset_ms) >= age_ms;
}

/* Returns an entry to the window, without its reply. Returns false if there is no room. */
static bool put_back(struct dedup **d, const struct archived *from)
{
    uint64_t floor;
    const struct dedup_id id = {.client = from->client, .sequence = from->sequence};
    if (archive__find((*d)->archive, id.client, id.sequence) != from ||
        dedup__find(*d, &id, &floor) != NULL)
        return true; /* a newer entry has the same id and floor */
    if ((*d)->bytes >= DEDUP_BYTES_MAX / 2 || dedup__reserve(d, 0) != 0)
        return false;
    struct entry *e = dedup__append(*d, 0);
    *e = (struct entry){.client = from->client,
                        .sequence = from->sequence,
                        .floor = from->floor,
                        .at_ms = from->at_ms + (*d)->archive->offset_ms,
                        .slot = e->slot,
                        .status = from->head & WINDOW_STATUS,
                        .flags = from->head & ENTRY_DURABLE};
    dedup__count(*d, e);
    return true;
}

/* Drops a chunk. Ids that are less than past_ms in the past return to the window if they fit,
 * because the horizon would refuse other clients until then. */
static void drop(struct dedup **d, struct chunk *c, const struct dedup_time *time, uint64_t past_ms)
{
    struct archive *a = (*d)->archive;
    for (const struct archived *e = c->entries; e < c->entries + c->n; e++) {
        if (!rpc_id_is_key(e->client, e->sequence)) {
            if (!dedup__is_past(e->sequence, e->floor, time, past_ms) && put_back(d, e))
                continue;
            dedup__raise_horizon(*d, e->sequence, e->floor);
        }
        (*d)->evicted_n += c->class == ARCHIVE_KEYS && !is_old(a, e->at_ms, time, time->window_ms);
    }
    archive__remove(a, c);
}

static void expire(struct dedup **d, const struct dedup_time *time)
{
    const struct archive *a = (*d)->archive;
    uint64_t past_ms = time->window_ms < DEDUP_KEEP_MS ? time->window_ms : DEDUP_KEEP_MS;
    for (enum archive_class class = 0; class < ARCHIVE_CLASSES; class ++) {
        struct chunk *c;
        while ((c = archive__oldest(a, class)) != NULL &&
               is_old(a, c->newest_ms, time, time->window_ms))
            drop(d, c, time, past_ms);
    }
}

/* Returns the oldest chunk of keys or request ids, or NULL. */
static struct chunk *oldest_executed(const struct archive *a)
{
    struct chunk *keys = archive__oldest(a, ARCHIVE_KEYS), *ids = archive__oldest(a, ARCHIVE_IDS);
    return keys == NULL || (ids != NULL && ids->newest_ms <= keys->newest_ms) ? ids : keys;
}

/* Drops a chunk only if ids_max entries remain. Rejections displace no executed id. */
static void keep_latest(struct dedup **d, const struct dedup_time *time)
{
    const struct archive *a = (*d)->archive;
    const struct chunk_queue *q = a->queues;
    struct chunk *c;
    while ((c = oldest_executed(a)) != NULL &&
           q[ARCHIVE_KEYS].n + q[ARCHIVE_IDS].n - c->n >= time->ids_max)
        drop(d, c, time, 0);
    while ((c = archive__oldest(a, ARCHIVE_REJECTIONS)) != NULL &&
           q[ARCHIVE_REJECTIONS].n - c->n >= time->ids_max)
        drop(d, c, time, 0);
}

/* Drops the replies of the oldest chunk of keys that has not lost them yet. */
static void strip_next(struct archive *a)
{
    struct chunk_queue *q = &a->queues[ARCHIVE_KEYS];
    struct chunk *c = archive__chunk(a->stripped == NULL ? q->chunks.next : a->stripped->link.next);
    a->stripped = c;
    if (c->reply_bytes == 0)
        return;
    for (struct archived *e = c->entries; e < c->entries + c->n; e++) {
        if (e->len > 0)
            e->head &= (uint8_t)~ENTRY_KEPT;
        e->len = 0;
        e->reply = NULL;
    }
    archive__mark_changed(a, c);
    a->changed_bytes -= c->reply_bytes;
    q->reply_bytes -= c->reply_bytes;
    q->bytes -= c->reply_bytes;
    c->reply_bytes = 0;
    free(c->replies);
    c->replies = NULL;
}

/* A forgotten key runs again, so keys go last. Before them go rejections, request ids that are old
 * or fill half of the archive, and all but the newest replies. */
static void make_room(struct dedup **d, const struct dedup_time *time)
{
    struct archive *a = (*d)->archive;
    struct chunk *rejections = archive__oldest(a, ARCHIVE_REJECTIONS);
    struct chunk *ids = archive__oldest(a, ARCHIVE_IDS);
    if (rejections != NULL)
        drop(d, rejections, time, 0);
    else if (ids != NULL && (is_old(a, ids->newest_ms, time, DEDUP_KEEP_MS) ||
                             a->queues[ARCHIVE_IDS].bytes > DEDUP_ARCHIVE_BYTES_MAX / 2))
        drop(d, ids, time, 0);
    else if (a->queues[ARCHIVE_KEYS].reply_bytes > RECENT_REPLY_BYTES)
        strip_next(a);
    else
        drop(d, archive__oldest(a, ARCHIVE_KEYS), time, 0);
}

void archive_forget(struct dedup **d, const struct dedup_time *time)
{
    const struct archive *a = (*d)->archive;
    if (a == NULL)
        return;
    INVARIANT(!a->is_unread && a->windows_n == 1);
    dedup_follow_clock(*d, time);
    expire(d, time);
    if (time->ids_max > 0)
        keep_latest(d, time);
    while (archive__memory(a) > DEDUP_ARCHIVE_BYTES_MAX)
        make_room(d, time);
}

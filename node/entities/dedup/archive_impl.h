/* The archive in memory: see archive.h. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_ARCHIVE_IMPL_H
#define TROUPE_NODE_ENTITIES_DEDUP_ARCHIVE_IMPL_H

#include "common/base/list.h"
#include "node/entities/dedup/archive.h"
#include "node/entities/dedup/dedup_impl.h"

enum archive_class { ARCHIVE_KEYS, ARCHIVE_IDS, ARCHIVE_REJECTIONS, ARCHIVE_CLASSES };

/* The hash tables: the newest entry of each id, and each client's entry with the highest floor. */
enum archive_index { BY_ID, BY_CLIENT, ARCHIVE_INDEXES };

struct archived {
    struct archived *next[ARCHIVE_INDEXES]; /* in its buckets */
    uint64_t client, sequence, floor;
    uint64_t at_ms;       /* by the archive's clock */
    const uint8_t *reply; /* in its chunk's `replies` */
    uint16_t len;
    uint8_t head; /* as in struct window_entry */
};

struct archive_bucket {
    struct archived *first[ARCHIVE_INDEXES];
};

_Static_assert(sizeof(struct archived) + sizeof(struct archive_bucket) <= DEDUP_ARCHIVED_BYTES,
               "the limit is one on memory");

struct chunk {
    struct list link;    /* in its queue */
    struct list changed; /* in archive.changed */
    uint64_t number;     /* consecutive within the queue */
    uint64_t newest_ms;  /* the highest at_ms */
    uint8_t *replies;
    uint32_t n, reply_bytes;
    enum archive_class class;
    struct archived entries[];
};

struct chunk_queue {
    struct list chunks;              /* oldest first */
    uint64_t next;                   /* the number of the next chunk */
    uint64_t stored_from, stored_to; /* the store has the numbers from <= n < to */
    size_t n, reply_bytes, bytes;    /* of the chunks in memory */
};

struct archive {
    struct chunk_queue queues[ARCHIVE_CLASSES];
    struct list changed; /* chunks to be stored, in the order of their first change */
    size_t changed_bytes;
    struct chunk *stripped; /* the last chunk of keys that has lost its replies, or NULL */
    struct archive_bucket *buckets;
    size_t buckets_n; /* a power of two, or 0 */
    uint64_t seed;
    /* The wall clock minus the archive's clock. While unread: the time of the newest chunk. */
    uint64_t offset_ms;
    int64_t steps_ms;     /* dedup_time.steps_ms to which offset_ms is adjusted */
    uint32_t windows_n;   /* how many windows share the archive */
    uint16_t announced_n; /* while unread: see archive__chunks_n */
    bool is_unread;
};

static inline struct chunk *archive__chunk(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct chunk, link);
}

/* Returns the oldest chunk of a class, or NULL. */
static inline struct chunk *archive__oldest(const struct archive *a, enum archive_class class)
{
    const struct list *chunks = &a->queues[class].chunks;
    return list_is_empty(chunks) ? NULL : archive__chunk(chunks->next);
}

static inline size_t archive__weight(const struct chunk *c)
{
    return sizeof *c + (size_t)c->n * DEDUP_ARCHIVED_BYTES + c->reply_bytes;
}

/* Returns the estimated persisted size of the chunk. */
static inline size_t archive__stored_weight(const struct chunk *c)
{
    return (size_t)c->n * dedup__weight(0) + c->reply_bytes;
}

static inline void archive__mark_changed(struct archive *a, struct chunk *c)
{
    if (!list_is_empty(&c->changed))
        return;
    list_push(&a->changed, &c->changed);
    a->changed_bytes += archive__stored_weight(c);
}

static inline void archive__unmark(struct archive *a, struct chunk *c)
{
    if (list_is_empty(&c->changed))
        return;
    list_remove(&c->changed);
    a->changed_bytes -= archive__stored_weight(c);
}

/* Returns an empty archive, or NULL if out of memory. */
struct archive *archive__new(const struct dedup_time *time);
/* Returns an empty chunk with room for so many entries and bytes of replies, and makes room for
 * them in the hash tables. Returns NULL if out of memory. */
struct chunk *archive__new_chunk(struct archive *a, uint32_t n, size_t reply_bytes, uint64_t seed);
/* Copies an entry to the end of a new chunk. Its time must be by the archive's clock. */
void archive__fill(struct chunk *c, const struct window_entry *e);
/* Makes a filled chunk the newest of its class. */
void archive__append(struct archive *a, enum archive_class class, struct chunk *c);
/* Removes and frees the oldest chunk of its class. */
void archive__remove(struct archive *a, struct chunk *c);
/* Returns the id's newest entry, or NULL. */
const struct archived *archive__find(const struct archive *a, uint64_t client, uint64_t sequence);
/* Returns the highest floor of the client's request ids, or 0. */
uint64_t archive__floor(const struct archive *a, uint64_t client);
/* Returns the time of the newest chunk, by the archive's clock. */
uint64_t archive__newest_ms(const struct archive *a);
/* Returns the number of chunks, modulo 2^16. */
uint16_t archive__chunks_n(const struct archive *a);

#endif

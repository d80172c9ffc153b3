/* Reads a range of a collection by merging stored entries with the overlay.
 *
 * The caller tries page_merge. While that needs the store, the caller asks the store for
 * page_wanted and passes the answer to page_add. The collection may change in between: the result
 * is that of the moment of page_merge.
 *
 * To use the collection's cache, the caller tries page_recall instead of page_merge, and also
 * passes the store's answers to page_remember. */
#ifndef TROUPE_NODE_COLLECTIONS_PAGE_H
#define TROUPE_NODE_COLLECTIONS_PAGE_H

#include "node/collections/collections.h"
#include "storage/store.h"
#include "troupe/entity.h"

struct page {
    /* The request: from <= key < to. The bytes belong to the caller. */
    struct troupe_bytes from, to;
    uint32_t limit;
    bool reverse;

    /* The start of the range as the store has returned it, without keys that were deleted since. */
    struct arena arena;
    struct store_entry *stored;
    size_t stored_n;
    uint32_t answers_n;
    uint64_t number, applied; /* of the collection; the lowest `applied` of all answers */
    uint64_t asked_low; /* the highest `low` of a log in any request; a rollback can lower `low` */
    struct troupe_bytes last; /* the last key returned; followed by a zero byte */
    bool complete;            /* the store has no further keys in the range */

    uint8_t low[ENTRY_SEQ_BYTES], next[ENTRY_SEQ_BYTES]; /* for page_wanted */
};

struct page_result {
    struct troupe_entry *entries; /* they point into the page and the overlay */
    size_t n;
    bool truncated; /* by ENTRIES_READ_BYTES_MAX */
};

void page_init(struct page *p, struct troupe_bytes from, struct troupe_bytes to, uint32_t limit,
               bool reverse);
void page_close(struct page *p);
/* Discards the store's answers. */
void page_restart(struct page *p);

/* Builds the result in the arena. c may be NULL, for an empty collection. Returns 0, TROUPE_ENOMEM,
 * or TROUPE_EBUSY if the store is needed. */
int page_merge(struct page *p, const struct collection *c, struct arena *arena,
               struct page_result *out);
/* Returns the range to read next, without its `partition_id`. It is valid until the page is used
 * again. */
struct store_range page_wanted(struct page *p, const struct collection *c);
/* Copies the store's answer. Returns 0, TROUPE_ENOMEM, TROUPE_EMALFORMED, or TROUPE_EVERSION if the
 * overlay does not reach back to the answer. */
int page_add(struct page *p, const struct collection *c, const struct store_range *answer);

/* Like page_merge, but answers from the cache if that has all stored entries of the result. */
int page_recall(struct page *p, struct collection *c, struct arena *arena, struct page_result *out);
/* Adds the store's answer to the cache, unless the overlay does not reach back to it. */
void page_remember(struct collection *c, const struct store_range *answer);

#endif

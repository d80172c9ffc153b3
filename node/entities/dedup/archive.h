/* The *archive* holds the entries that have outgrown a window (dedup.h). It belongs to the window,
 * and dedup_look consults both, so moving an entry changes no verdict.
 *
 * Entries move in *chunks*: all keys of the window at once, or all rejections of keys, or all
 * request ids. Each of these classes has a queue of chunks. A chunk is stored as one entry of a
 * system collection (overflow.h), and is forgotten as a whole when its newest entry has expired.
 * Forgetting raises the horizon, as in the window. Silent clients' entries stay in the window.
 *
 * A chunk is not changed by later calls. A newer entry with the same id hides the archived one, and
 * an acked entry stays until it expires. Only at DEDUP_ARCHIVE_BYTES_MAX is a chunk stored a second
 * time, without its replies.
 *
 * Copies of a window share its archive, which must not change while a copy exists.
 *
 * Times in chunks are by the archive's own clock, which never steps. The window's header has the
 * wall-clock time of the newest chunk, so a clock step or a move rewrites no chunk. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_ARCHIVE_H
#define TROUPE_NODE_ENTITIES_DEDUP_ARCHIVE_H

#include "node/entities/dedup/dedup.h"

enum {
    DEDUP_ARCHIVE_BYTES_MAX = 16 << 20,
    DEDUP_ARCHIVED_BYTES = 80, /* counted for each entry, besides its reply */
};

/* Where chunks are stored. `put` and `remove` return 0 or TROUPE_ENOMEM. */
struct archive_store {
    void *data;
    int (*put)(void *data, struct troupe_bytes key, struct troupe_bytes value);
    int (*remove)(void *data, struct troupe_bytes key);
};

/* Unless they say otherwise, these functions require a window whose archive is not unread. */

/* ---- archive.c, archive_forget.c ---- */

/* Returns whether the window has entries that should move to the archive. Keys move once they
 * exceed row_bytes. Request ids move only when the window is close to losing their replies, because
 * most of them are acked soon. */
bool archive_is_due(const struct dedup *d, const struct dedup_time *time, uint32_t row_bytes);
/* Moves these entries. `seed` is random. If memory runs out, they stay in the window. */
void archive_take(struct dedup *d, const struct dedup_time *time, uint32_t row_bytes,
                  uint64_t seed);
/* Forgets the chunks that have expired, or that exceed ids_max or DEDUP_ARCHIVE_BYTES_MAX. */
void archive_forget(struct dedup **d, const struct dedup_time *time);

/* ---- archive_code.c ---- */

/* Returns whether the persisted window has announced chunks that archive_finish has not confirmed.
 * An unread window can be written, but calls every id old. Accepts NULL. */
bool archive_is_unread(const struct dedup *d);
/* Adds a stored chunk to an unread archive, in key order. `seed` is random. Returns 0,
 * TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int archive_read(struct dedup *d, struct troupe_bytes key, struct troupe_bytes value,
                 uint64_t seed);
/* Ends the reading. Returns 0, or TROUPE_EMALFORMED if chunks are missing. */
int archive_finish(struct dedup *d);

/* Stores the changes since the last successful call. Must precede dedup_write and dedup_record.
 * Returns 0 or TROUPE_ENOMEM. */
int archive_write(struct dedup *d, const struct archive_store *store);
/* Frees an archive that has no chunk left, so that the window is persisted as a plain one. Returns
 * whether it did; the caller must then remove the stored chunks. */
bool archive_close_if_empty(struct dedup *d);
/* Return about how many bytes archive_write would store now, and how many there are in all. Both
 * accept any window, and NULL. */
size_t archive_changed_bytes(const struct dedup *d);
size_t archive_stored_bytes(const struct dedup *d);
/* Returns whether a persisted window has chunks. */
bool archive_is_announced(struct troupe_bytes window);

#endif

/* A bounded list of the rows that the store has confirmed to this node most recently. After a
 * failover, it tells whether commits were lost (check.h), and names their entities even if these
 * have left memory.
 *
 * Commits overlap, so the last one that was confirmed need not be the last one that was made. The
 * list therefore has more rows than can be in flight. */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_CONFIRMED_H
#define TROUPE_NODE_ENTITIES_PERSIST_CONFIRMED_H

#include "common/base/arena.h"
#include "storage/store.h"

enum { CONFIRMED_ROWS = 8192 }; /* the list keeps at least so many, and at most twice as many */

struct confirmed_row {
    struct confirmed_row *earlier;
    uint64_t number; /* counts the rows of the list */
    uint64_t epoch, version, at_ns;
    store_partition_id partition_id;
    uint8_t kind, id_len;
    bool is_purge; /* the commit removed the row of that version, and left a mark */
    uint8_t id[];
};

/* Two generations of rows. When the newer is full, the older is dropped. */
struct confirmed {
    struct arena arenas[2];
    struct confirmed_row *newest[2];
    uint64_t added_n;
};

void confirmed_init(struct confirmed *list);
void confirmed_close(struct confirmed *list);
/* Adds a copy of the row, with this id. Returns false if out of memory. */
bool confirmed_add(struct confirmed *list, const struct confirmed_row *row, struct troupe_bytes id);
/* Returns the newest row of each entity, as an array in the arena; NULL if out of memory. */
const struct confirmed_row **confirmed_newest(const struct confirmed *list, struct arena *arena,
                                              size_t *n);

#endif

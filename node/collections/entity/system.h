/* System collections store what the node remembers of an entity, once that has outgrown the row:
 * its plans and its idempotency keys. A change then rewrites one entry instead of all of them.
 *
 * The data itself stays in memory, with its *owner*. An owner notes what has changed. Just before a
 * row, record, image or savepoint is made, system__write lets it write those changes as entries. So
 * they share the row's commit, trail, rollback and purge, like those of any collection.
 *
 * An entity whose row announces such entries is *partial* until all of them are read, and runs
 * nothing meanwhile (WAIT_PLANS). It can be saved or moved, with its entries unchanged.
 *
 * The history (history/history.h) is a system collection too, but has no owner in memory. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_SYSTEM_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_SYSTEM_H

#include "node/collections/entity/entries.h"

/* The owners are listed in system.c. Each function accepts an entity that has nothing of the owner.
 * Errors are TROUPE_ENOMEM, and for reading also TROUPE_EMALFORMED. */
struct system_owner {
    const char *name; /* of the collection; begins with byte 1 */

    /* Returns whether the row has announced entries for which `finish` has not run yet. */
    bool (*is_unread)(const struct entity *e);
    /* Takes one entry. Entries come in key order, and their bytes do not outlive the call. */
    int (*read)(struct entities *es, struct entity *e, struct troupe_bytes key,
                struct troupe_bytes value);
    /* Checks that the entries were complete, and begins to use them. */
    int (*finish)(struct entities *es, struct entity *e);

    /* Writes the changes since the last call, with the functions below. After an error, the next
     * call must write what is left. Not called while `is_unread` holds. */
    int (*write)(struct entities *es, struct entity *e);
    /* Returns about how many bytes `write` would write now. */
    size_t (*changed_bytes)(const struct entity *e);
};

/* ---- for owners ---- */

/* Only `write` may call these three. Keys are ASCII. The first two return 0 or TROUPE_ENOMEM. */
int system__put(struct entities *es, struct entity *e, const struct system_owner *owner,
                struct troupe_bytes key, struct troupe_bytes value);
int system__remove(struct entities *es, struct entity *e, const struct system_owner *owner,
                   struct troupe_bytes key);
/* Removes all of the owner's entries. */
void system__clear(struct entity *e, const struct system_owner *owner);

/* ---- for the entity ---- */

/* Lets all owners write their changes. No callback may have staged entries. Does nothing for an
 * entity without `extra`, or a table-backed one. Returns 0 or TROUPE_ENOMEM. */
int system__write(struct entities *es, struct entity *e);
/* Returns the size of all unsaved entries, including changes that owners have yet to write. */
size_t system__unsaved_bytes(const struct entity *e);

/* Begins to read the entries that the row or image of a starting entity has announced, and sets
 * e->partial if there are any. The end of the read calls entity__resume. Returns 0 or an error of
 * entries__read. */
int system__read(struct entities *es, struct entity *e);

/* ---- shared by system.c and system_read.c ---- */

extern const struct system_owner *const system__owners[]; /* ends with NULL */

#endif

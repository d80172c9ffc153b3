/* The node's side of the trail (common/base/trail.h): no reply tells of a change before the trail
 * has it, or the store. An entity's record is written at the end of each turn in which it has
 * changed, whatever its size, and freed when the store has that version, or the entity loses its
 * memory.
 *
 * Replies are complete before the record is made. So each change books room, and time, by what the
 * entity's last record took. A change that gets neither becomes a durable one. If the estimate was
 * wrong and the record cannot be written, the replies of that partition which have not left say
 * UNKNOWN, and the entity is saved at once. It is *missing* until then, and the trail says so,
 * since letters may have told of the change. */
#ifndef TROUPE_NODE_ENTITIES_COPIES_TRAIL_H
#define TROUPE_NODE_ENTITIES_COPIES_TRAIL_H

#include "common/base/trail.h"
#include "node/entities/entities_impl.h"

/* TROUPE_ENOMEM, TROUPE_EINVAL; trail__close is due all the same. */
int trail__init(struct entities *es);
/* Leaves the trail as it is, whatever becomes of the entities. */
void trail__close(struct entities *es);
/* Erases the trail of a node that stops with everything saved. */
void trail__end(struct entities *es);
void trail__stats(const struct entities *es, struct trail_figures *figures);

/* Books the record of a change that nobody waits for; there is a trail. False: the change has to
 * wait for its commit. */
bool trail__changed(struct entities *es, struct entity *e);
/* Has the record written anew, of an entity whose unsaved changes may have been acknowledged. */
void trail__renew(struct entities *es, struct entity *e);
/* Writes the records that are booked; there is a trail. Runs callbacks, but ends no entity. */
void trail__flush(struct entities *es);
/* Frees the record if e->saved, which has grown, covers it. */
void trail__saved(struct entities *es, struct entity *e);
/* Forgets the changes of an entity that loses its memory, and frees its record unless that is to be
 * kept. */
void trail__forget(struct entities *es, struct entity *e, bool keeps_record);
/* Makes these bytes the entity's record, whatever version it had. */
void trail__keep(struct entities *es, struct entity *e, struct troupe_bytes record);

/* ---- trail_record.c; these work without a trail, too ---- */

/* Makes the record of the version in memory, which changes nothing of the next save. Its members
 * are valid until the next record is made. Not 0: a save would fail, too. */
int trail__make(struct entities *es, struct entity *e, struct record *record);
/* Returns that record as bytes, likewise, out of the trail if it is there. */
int trail__record(struct entities *es, struct entity *e, struct troupe_bytes *bytes);

/* ---- the part ---- */

enum { TRAIL_QUICK_NS = 20000 }; /* a record that takes longer is of a slow kind */

/* How long the records of a kind take. */
struct trail_cost {
    uint64_t ns, last_ns; /* the lesser of the last two that were timed; the last one */
    uint32_t untimed_n;   /* so many more are written before the next is timed */
};

struct trailing {
    struct trail trail;
    uint64_t generation; /* in the trail's head; 0: the trail is not begun */
    /* Entities whose records are to be written, by changed_at; NULL where one has gone. */
    struct entity **changed;
    uint32_t changed_n, changed_cap;
    uint64_t booked_bytes, booked_ns;
    uint64_t room_bytes; /* so many can be booked without asking the trail */
    uint64_t missing_n, full_n;
    uint64_t shrink_ns;                     /* the trail is not shrunk before */
    uint64_t told_ns;                       /* the log has told that the trail is full; 0: never */
    struct trail_cost costs[UINT8_MAX + 1]; /* by kind */
};

#endif

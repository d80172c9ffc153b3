/* The trail: the unsaved rows of a run, in memory that outlives its process
 * (docs/internals/ownership.md). It holds one record (common/base/record.h) for each entity with
 * unsaved changes. After a death somebody else reads it, and writes them to the store.
 *
 *   head        the cluster and the run, twice; how many slots have been used
 *   directory   a slot of 8 bytes for each entity: where its record lies, with a check
 *   places      the records, and the logs of those that are logged
 *
 * The directory lies in blocks between the places: a sixteenth of 1 KiB at 1 KiB, of 2 KiB at
 * 2 KiB, and so on. So the memory is used from the front, and can be a file that grows.
 *
 * A new record goes into a free place. When it is whole, one store of 8 bytes turns the entity's
 * slot to it, and only then is the old place free. So the process may die at any instruction, and
 * an entity never has two records. Records are found by their slots alone: nothing in a state can
 * pass for one, and damage to a slot or a place costs one record. Which places are free, the writer
 * keeps in memory of its own (common/base/slabs.h).
 *
 * The changes of a logged record are first appended to the entity's log, which has a place of its
 * own. The record names that place, with the log's length and checksum. So appending does not
 * disturb the previous record, and the same store of 8 bytes commits both.
 *
 * All zeros is an empty trail. The memory is aligned to 8 bytes, and is read on the machine that
 * wrote it, when the writer is dead or stands still. Its front is enough, as far as it was ever
 * reserved. */
#ifndef TROUPE_COMMON_BASE_TRAIL_H
#define TROUPE_COMMON_BASE_TRAIL_H

#include "common/base/record.h"
#include "common/base/slabs.h"

enum {
    TRAIL_BYTES_MIN = 4096,
    TRAIL_UID_BYTES = 40, /* with the NUL */
};
#define TRAIL_BYTES_MAX (UINT64_C(64) << 30) /* memory beyond is not used */

/* ---- the node ---- */

/* An entity's slot; 0: it has none. */
typedef uint32_t trail_slot;

struct trail_log {
    struct record_log contents;
    uint32_t place, capacity; /* capacity 0: the slot has no log */
};

struct trail {
    uint8_t *memory;
    size_t bytes;
    size_t reserved; /* all up to here can be touched; behind it, the slots and slabs in use */
    size_t reach;    /* the most that `reserved` has been */
    /* May be set before trail_begin. Makes sure that so many bytes from the front can be touched,
     * and returns whether they can. NULL: all can. */
    bool (*reserve)(void *data, size_t bytes);
    /* May be set likewise. Gives the memory of these bytes back: whatever lies from `offset` on has
     * to be reserved again. */
    void (*release)(void *data, size_t offset, size_t bytes);
    void *reserve_data;
    struct slabs slabs;
    uint32_t slots_max, slots_n; /* slots that there is room for; that were used */
    trail_slot *spare;           /* used slots that are free */
    uint32_t spare_n, spare_cap;
    struct trail_log *logs; /* by slot; grows when a slot gets a log */
    uint32_t logs_n;
    bool begun;
};

/* Prepares to write; the memory is not touched before trail_begin. TROUPE_EINVAL: it has less than
 * TRAIL_BYTES_MIN; TROUPE_ENOMEM. trail_close is due all the same. */
int trail_init(struct trail *t, void *memory, size_t bytes);
/* Frees the writer's own memory. The trail stays as it is. */
void trail_close(struct trail *t);

/* Says whose the records are. The first call drops what an earlier run has left; later ones, of a
 * run that has registered anew, keep the records. False: not even the head can be reserved. */
bool trail_begin(struct trail *t, const char *uid, uint64_t generation);
/* Returns whether further records of so many bytes in all will find room, with a margin. */
bool trail_has_room(struct trail *t, uint64_t bytes);
/* Makes this the entity's record, and gives it a slot if it has none. False: there is no room, and
 * the record before stays. The record must be able to follow trail_log. */
bool trail_put(struct trail *t, trail_slot *slot, const struct record *record);
/* Frees the entity's record, if it has one, and sets *slot to 0. */
void trail_drop(struct trail *t, trail_slot *slot);
/* Releases some of the memory that a larger number of records has left behind, 8 MiB at most.
 * Twice as much as the records take stays, and a margin. */
void trail_shrink(struct trail *t);
/* Says whether changes were acknowledged that are neither here nor in the store. */
void trail_set_missing(struct trail *t, bool missing);

/* Reads a record, and returns its bytes, valid until the next trail_put or trail_drop; none: there
 * is no record, or it is damaged. */
struct troupe_bytes trail_get(const struct trail *t, trail_slot slot, struct record *record);
/* Has the processor fetch a slot that will be put soon. */
void trail_prefetch(const struct trail *t, trail_slot slot);
/* Has the processor fetch the place of such a slot: a later record will go there. */
void trail_prefetch_place(const struct trail *t, trail_slot slot);

/* Returns the log of the slot's record; the empty log if there is none. */
static inline struct record_log trail_log(const struct trail *t, trail_slot slot)
{
    return slot < t->logs_n ? t->logs[slot].contents : (struct record_log){0};
}

static inline uint32_t trail_records(const struct trail *t)
{
    return t->slots_n - t->spare_n;
}

/* Returns how many bytes the places of all records take. */
static inline uint64_t trail_bytes_used(const struct trail *t)
{
    return t->slabs.used_bytes;
}

/* ---- who reads it ---- */

enum trail_state {
    TRAIL_EMPTY,    /* no run has written to it, or it has been erased */
    TRAIL_KNOWN,    /* uid and generation tell whose it is */
    TRAIL_NAMELESS, /* the head is damaged; records may be found all the same */
    TRAIL_FOREIGN,  /* of another format: nothing is read */
};

struct trail_reader {
    enum trail_state state;
    char uid[TRAIL_UID_BYTES];
    uint64_t generation;
    bool missing;       /* the run has said so, or damage hides whether it has */
    uint32_t damaged_n; /* records that trail_next has passed over so far */

    const uint8_t *memory;
    size_t bytes;
    uint32_t slot, slots_n;
    bool counted; /* slots_n is the writer's number, not the directory's size */
};

/* Begins to read, trusting no byte. */
void trail_read(struct trail_reader *r, const void *memory, size_t bytes);
/* Finds the next sound record, in no particular order; `bytes` may be NULL. Both point into the
 * trail. False: there are no more. */
bool trail_next(struct trail_reader *r, struct record *record, struct troupe_bytes *bytes);

/* Makes a trail empty, whatever it was. The bytes of states stay in the memory. */
void trail_erase(void *memory, size_t bytes);

#endif

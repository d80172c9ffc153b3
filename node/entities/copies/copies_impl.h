/* The inner side of copies, for the files of this folder: see copies.h. */
#ifndef TROUPE_NODE_ENTITIES_COPIES_COPIES_IMPL_H
#define TROUPE_NODE_ENTITIES_COPIES_COPIES_IMPL_H

#include "node/entities/copies/copies.h"
#include "node/entities/entities_impl.h"

/* Of an entity, from a call at level `replica` until the store has all versions named here. */
struct copy {
    struct list link; /* in its partition's queue, in a flight, among the spare ones, or nowhere */
    struct entity *e;
    uint64_t wanted;  /* the highest version that somebody waits for at that level */
    uint64_t copied;  /* the highest that a backup has confirmed whose word still counts */
    uint64_t offered; /* of the last record that has left; 0: the store has that one */
    uint64_t due;     /* to be saved at once up to this version */
    uint64_t epoch;   /* of that record */
    uint8_t *record;  /* on the heap */
    uint32_t record_len, record_cap;
    uint32_t calls_n; /* calls that wait for a backup, and are not counted as fallbacks */
    bool unfit;       /* no record can be made: the state is too large, or cannot be taken */
    bool crashed;     /* the record is all that is left of the entity */
};

struct copy_partition {
    struct copy_queue *queue; /* NULL: it has no backup that counts */
    uint8_t why;              /* enum fallback: the reason, while there is no queue */
    uint32_t copies_n, offered_n;
    uint64_t paused_ns;                /* no copy is begun before: a purge waits */
    uint64_t left_version, left_epoch; /* the highest of a record that has left, and its epoch */
};

struct copies {
    struct list spare;
    uint32_t spare_n;
    uint64_t replies_n, fallbacks_n[FALLBACKS];
    struct copy_partition partitions[];
};

static inline struct copy_partition *copies__partition(const struct entities *es,
                                                       const struct entity *e)
{
    return &es->copies->partitions[entity__pid(es, e)];
}

/* Returns the highest version that anybody waits for at level `replica`, or 0. */
static inline uint64_t copies__wanted(const struct entity *e)
{
    return e->has_copy ? e->copy->wanted : 0;
}

/* Returns whether the store or a backup has that version. */
static inline bool copies__is_safe(const struct entity *e, uint64_t version)
{
    return version <= e->saved || (e->has_copy && version <= e->copy->copied);
}

/* Returns the highest unsaved version that a backup may bring back, or 0. */
static inline uint64_t copies__offered(const struct entity *e)
{
    return e->has_copy ? e->copy->offered : 0;
}

/* Returns whether the entity is to be saved at once, as no backup can be relied on. */
static inline bool copies__is_due(const struct entity *e)
{
    return e->has_copy && e->copy->due > e->saved;
}

/* ---- copies.c ---- */

/* Notes that somebody waits for the version in memory at that level, which may be any. */
void copies__want(struct entities *es, struct entity *e, enum troupe_ack ack);
/* Returns why no record of the entity may leave; FALLBACKS: one may. */
enum fallback copies__obstacle(const struct entities *es, const struct entity *e);
/* Saves at once what is waited for, or has left. */
void copies__hurry(struct entities *es, struct copy *c, enum fallback why);
/* Takes the entity out of its flight. If a version is still waited for, it is queued or saved. */
void copies__queue(struct entities *es, struct copy *c);
/* Notes that e->saved has grown. The entity has a copy, but perhaps not afterwards. */
void copies__saved(struct entities *es, struct entity *e);
/* Saves an entity that has a copy and is to move. Returns whether a backup may have a record of it
 * that the store lacks. */
bool copies__holds_move(struct entities *es, struct entity *e);
/* Returns whether the entity has a copy. It is saved then, and for a moment its partition begins no
 * copies, so that calls cannot keep a purge waiting. */
bool copies__holds_purge(struct entities *es, struct entity *e);

/* ---- pool.c ---- */

/* Gives the entity a copy. False: out of memory. */
bool copies__new(struct entities *es, struct entity *e);
/* Keeps the record that is about to leave. False: out of memory, and nothing has changed. */
bool copies__keep(struct entities *es, struct copy *c, struct troupe_bytes record);
void copies__free(struct entities *es, struct entity *e);
void copies__close(struct entities *es);

/* ---- crash.c ---- */

/* Prepares for the crash of an entity that has a copy: only a record that has left outlives it. */
void copies__outlive(struct entities *es, struct entity *e);
/* Has the record of an entity that has crashed saved. False: nothing is left to be saved, and the
 * entity may start again. */
bool copies__save_record(struct entities *es, struct entity *e);
/* Makes the row for that save, with copies in the arena. TROUPE_ENOMEM. */
int copies__row(struct entities *es, struct entity *e, struct arena *arena, struct store_row *row);
/* Notes that the store will never take this version of an entity that has crashed. */
void copies__refused(struct entities *es, struct entity *e, uint64_t version);
/* Has entities that start from now on count on above all records that have left. */
void copies__failed_over(struct entities *es, uint32_t pid);
/* Notes that a record of the entity's present version leaves. */
void copies__left(struct entities *es, const struct entity *e);

#endif

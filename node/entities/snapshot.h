/* A snapshot is the one serial form of an entity. A row of the store, a record of the trail and an
 * image for a handoff are encodings of a snapshot, and a savepoint holds one. */
#ifndef TROUPE_NODE_ENTITIES_SNAPSHOT_H
#define TROUPE_NODE_ENTITIES_SNAPSHOT_H

#include "node/entities/entities_impl.h"

enum snapshot_use : uint8_t {
    SNAPSHOT_SAVE,  /* the entity notes the wake row, as the store is about to get it */
    SNAPSHOT_TRAIL, /* without the request ids, which the trail logs (dedup/log.h) */
    /* Also has the state and the index rows of an absent entity, which exist only in memory. */
    SNAPSHOT_HANDOFF,
    /* Without the state and the request ids, which are separate parts of a savepoint. Has its own
     * copy of the index rows. */
    SNAPSHOT_SAVEPOINT,
};

struct snapshot {
    uint64_t version;
    struct store_base base;
    bool deleted;           /* the entity has no state to store, but may have plans */
    uint32_t state_version; /* without a state: see persist/deletion.h */
    struct troupe_bytes state, request_ids, plans, collections, index_rows;
    struct store_wake wake;
};

static inline bool snapshot_is_for_store(enum snapshot_use use)
{
    return use == SNAPSHOT_SAVE || use == SNAPSHOT_TRAIL;
}

/* Returns whether memory has run out while a part was written. */
static inline bool snapshot_part_is_lost(struct troupe_bytes part)
{
    return part.data == NULL && part.len > 0;
}

/* Takes a snapshot of an active or stopping entity, in the arena. The index rows are valid until
 * the entity changes. Returns 0, or an error with its reason in `why`. TROUPE_ELIMIT: the state is
 * too large. */
int snapshot_take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                  struct snapshot *s, char *why, size_t why_bytes);
/* Gives the context's entity, which has no state, the contents of a row (SNAPSHOT_SAVE) or image
 * (SNAPSHOT_HANDOFF), and calls its kind's `start`. The caller sets the versions and flags before.
 * Upgrades s->state. After an error, the reason is in ctx->crash, and e->state must be cleared. */
int snapshot_load(struct troupe_ctx *ctx, struct snapshot *s, enum snapshot_use use,
                  const struct dedup_time *time);

/* The *envelope* (common/base/section.h) encodes the state version, the request ids, the
 * collections and the index rows. Writing returns false if out of memory, and reading if the
 * envelope is malformed. */
bool snapshot_write_envelope(const struct snapshot *s, struct arena *arena,
                             struct troupe_bytes *envelope);
bool snapshot_read_envelope(struct snapshot *s, struct troupe_bytes envelope);
/* Encodes the entity's snapshot as a row, whose key points into the entity. Returns false if out of
 * memory. */
bool snapshot_write_row(const struct entities *es, struct entity *e, const struct snapshot *s,
                        struct arena *arena, struct store_row *row);

#endif

/* Keeps an entity's index set (common/base/index_set.h) in step with its state: see README.md.
 *
 * A callback that changes the state first *prepares* the new set, which needs memory. Recording its
 * outcome then installs the set, which cannot fail. */
#ifndef TROUPE_NODE_INDEXES_ENTITY_INDEXING_H
#define TROUPE_NODE_INDEXES_ENTITY_INDEXING_H

#include "node/entities/entities_impl.h"
#include "node/kinds/index_registry.h"
#include "proto/index/builder.h"

struct entity_index {
    uint64_t since;         /* the store's index rows are right once this version is saved */
    uint32_t len, capacity; /* the capacity never shrinks, so that a rollback needs no memory */
    uint8_t set[];
};

/* The treatment of the old rows of an index for which the code has given none. */
enum old_rows {
    OLD_ROWS_WRONG, /* the state has changed: a placeholder replaces them */
    OLD_ROWS_STALE, /* no call has changed the state: they serve until a backfill */
    OLD_ROWS_VALID, /* the state has not changed, but a refresh may have missed the entity */
    OLD_ROWS_KEPT,  /* the state has not changed, and a refresh checks them: the part stays */
};

/* A prepared set, in the scratch arena. */
struct index_update {
    struct troupe_bytes set;
    const char *why; /* an index has failed, and has a placeholder; else NULL */
};

static inline struct entity_index *entity__index(const struct entity *e)
{
    return e->extra == NULL ? NULL : e->extra->index;
}

/* Returns the set of the state in memory, even if the entity does not exist yet. */
static inline struct troupe_bytes indexing__set(const struct entity *e)
{
    const struct entity_index *index = entity__index(e);
    return index == NULL ? troupe_bytes(NULL, 0) : troupe_bytes(index->set, index->len);
}

/* Returns whether the entity has a change of its set that no commit has confirmed. */
static inline bool indexing__is_unsaved(const struct entity *e)
{
    return entity__index(e) != NULL && entity__index(e)->since > e->saved;
}

/* ---- compose.c ---- */

/* Returns a set with one part for each of the kind's registered indexes, or NULL data if out of
 * memory. */
struct troupe_bytes indexing__compose(const struct index_builder *b, const struct kind *k,
                                      struct troupe_bytes old_set, enum old_rows old);

/* ---- indexing.c ---- */

/* Reads the set of a snapshot, which may be empty. Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM.
 */
int indexing__load(struct entities *es, struct entity *e, struct troupe_bytes set, bool from_store);
/* Makes the next saves write the index rows, because the store may have others. */
void indexing__distrust(struct entity *e);
/* Puts back a set that the entity has had since its start. */
void indexing__restore(struct entity *e, struct troupe_bytes set);
void indexing__forget(struct entities *es, struct entity *e);

/* Prepare the set from collected rows, or from those of a worker's result. The caller may then
 * store it in ctx->index_update. If out of memory, they set ctx->crash and return NULL. */
struct index_update *indexing__prepare(struct troupe_ctx *ctx, const struct index_builder *rows,
                                       enum old_rows old);
struct index_update *indexing__prepare_json(struct troupe_ctx *ctx, struct troupe_bytes rows,
                                            enum old_rows old);
/* Returns whether a callback with this outcome has changed the state, or may create the entity. */
bool indexing__is_needed(const struct troupe_ctx *ctx, int outcome);
/* Takes the prepared index set of the offered state. Returns false if the offer is refused. */
bool indexing__take_offer(struct troupe_ctx *ctx, struct index_update *update);

/* ---- unsaved.c ---- */

/* Returns whether the node must save more before it reports to a rule's barrier. Reads all
 * loaded entities. */
bool unsaved__delays_rule(const struct entities *es);

/* ---- plugin.c: kinds in C ---- */

static inline bool indexing__has_callbacks(const struct kind *k)
{
    return __builtin_expect(k->is_indexed, 0) && k->worker == NULL && k->def->indexes_n > 0;
}

/* Works like indexing__prepare, with the rows that the kind's callbacks give. */
struct index_update *indexing__compute(struct troupe_ctx *ctx, enum old_rows old);

/* ---- visit.c: the built-in method $index ---- */

/* Returns whether the kind's code computes the registered revision of the index. */
bool visit__can_compute(const struct kind *k, const struct registered_index *index);
/* Returns whether a visit could not improve the entity's set. */
bool visit__is_current(const struct kind *k, const struct entity *e);
/* Returns whether the set lacks a part or has a placeholder, and this node's code can replace it.
 * Sets *has_failed if an index has failed for the entity. */
bool visit__can_repair(const struct kind *k, const struct entity *e, bool *has_failed);
/* Computes the set, and replies when it is saved. The reply is empty, or says what has failed. */
void visit__run(struct troupe_ctx *ctx);

#endif

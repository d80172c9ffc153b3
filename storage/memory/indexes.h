/* Indexes in the memory store (storage/store_indexes.h). */
#ifndef TROUPE_STORAGE_MEMORY_INDEXES_H
#define TROUPE_STORAGE_MEMORY_INDEXES_H

#include "storage/memory/tree.h"
#include "storage/store.h"

struct cluster;

/* The trees' keys are given below. Numbers are big-endian. */
struct stored_indexes {
    struct tree rows;   /* number, escaped key, id */
    struct tree sets;   /* partition id, kind, id: the set that the entity's index rows equal */
    struct tree states; /* number */
    struct tree log;    /* commit, tag */
    uint64_t commits;   /* the last commit in the log */
};

/* Returns false if out of memory; *to must be closed either way. */
bool stored_indexes_clone(const struct stored_indexes *from, struct stored_indexes *to);
void stored_indexes_close(struct stored_indexes *x);

/* Stages what makes an entity's index rows equal to the set. Returns false if out of memory. */
bool stored_indexes_stage(struct stored_indexes *x, const struct store_key *key,
                          struct troupe_bytes set);
/* Commits or discards what has been staged. */
void stored_indexes_finish(struct stored_indexes *x, bool commit);
/* Applies a row's set at once. Like tables_put, it aborts if out of memory. */
void stored_indexes_put(struct stored_indexes *x, const struct store_row *row);
/* Counts an index's rows with this placeholder, up to `limit`. */
uint32_t stored_indexes_count(const struct stored_indexes *x, uint64_t number,
                              struct troupe_bytes placeholder, uint32_t limit);

/* Each function that takes a request returns 0, or the request's error. */
int stored_indexes_query(const struct stored_indexes *x, struct store_request *r);
int stored_indexes_scan(const struct stored_indexes *x, struct store_request *r);

/* ---- index_log.c ---- */

/* Stages the key's tag for the next commit. Returns false if out of memory. */
bool index_log_stage(struct stored_indexes *x, uint64_t number, struct troupe_bytes key);
int index_log_read(const struct stored_indexes *x, struct store_request *r);
void index_log_trim(struct stored_indexes *x, struct store_index_trim *trim);

/* ---- index_states.c ---- */

/* Applies the changes of a KINDS. */
int index_states_change(struct cluster *c, struct store_request *r);
int index_states_built(struct cluster *c, struct store_request *r);
int index_states_read(const struct stored_indexes *x, struct store_request *r);
/* Sets the page's `incomplete` and `stale`. */
void index_states_describe(const struct stored_indexes *x, struct store_page *page);

#endif

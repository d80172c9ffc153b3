/* Collects the rows that a kind's code gives for one state, and makes them fit the limits. An index
 * *fails* if some of its rows cannot be had. That affects neither the state nor other indexes. */
#ifndef TROUPE_PROTO_INDEX_BUILDER_H
#define TROUPE_PROTO_INDEX_BUILDER_H

#include "common/base/arena.h"
#include "proto/index/declared.h"

struct index_builder {
    const struct troupe_kind *def; /* the code that gives the rows */
    uint32_t code;                 /* see index_revision */
    struct arena *arena;           /* holds keys, values and texts */
    struct {
        uint16_t from, n; /* in `rows` */
        bool has_failed;  /* the part may still have the rows that fit */
    } parts[INDEXES_MAX]; /* as def->indexes */
    size_t parts_n;       /* the last one is being filled */
    size_t rows_n, bytes;
    const char *why; /* of the first failure; NULL: there is none */
    struct index_row rows[INDEX_ROWS_MAX];
};

void index_builder_init(struct index_builder *b, const struct troupe_kind *def, uint32_t code,
                        struct arena *arena);
/* Begins the kind's next index. Returns NULL after the last one. */
const struct troupe_index *index_builder_next(struct index_builder *b);
/* Begins the key of a row of the current index. Returns false if the group gives no row,
 * because no query can name it. */
bool index_builder_begin_key(const struct index_builder *b, struct troupe_bytes group,
                             struct index_key *key);
/* Returns a JSON value for rows of the current index, shortened if it has to be. */
struct troupe_bytes index_builder_fit(struct index_builder *b, struct troupe_bytes value);
/* Adds a row, whose key has order_n values. `value` comes from index_builder_fit, and must outlive
 * the builder. */
void index_builder_add(struct index_builder *b, const struct index_key *key, size_t order_n,
                       struct troupe_bytes value);
/* Discards the rows of the current index, and ignores further ones. */
void index_builder_fail(struct index_builder *b, struct troupe_bytes why);
/* Reads the rows of a worker's result (docs/reference/worker-protocol.md), which may be empty. */
void index_builder_read_json(struct index_builder *b, struct troupe_bytes json);

#endif

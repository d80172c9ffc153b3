/* An *index set*: all index rows of one entity, as part of its envelope (section.h). Nodes and
 * stores share this codec.
 *
 *   set    parts with distinct numbers, one per index
 *   part   u64 number, u32 revision, u16 length of the rows, rows by ascending key
 *   row    u16 key length, u16 value length or 65535 for the previous row's value, key, value
 *
 * Integers are little-endian. A part can have one *placeholder*, which has no value.
 * INDEX_KEY_MISSING says that the rows are unknown, so queries must wait. INDEX_KEY_STALE says that
 * other code than the registered one has computed them. INDEX_KEY_FAILED says that the registered
 * code could not give all rows, which does not affect queries. */
#ifndef TROUPE_COMMON_BASE_INDEX_SET_H
#define TROUPE_COMMON_BASE_INDEX_SET_H

#include "common/base/index_key.h"

enum {
    INDEXES_MAX = 8,      /* declared by one kind */
    INDEX_PARTS_MAX = 32, /* indexes that are registered for a kind, including unused ones */
    INDEX_VALUE_BYTES_MAX = 4 << 10,
    /* Of one entity in all indexes, without placeholders. A repeated value counts once. */
    INDEX_ROWS_MAX = 128,
    INDEX_ROWS_BYTES_MAX = 16 << 10,

    INDEX_PART_HEAD_BYTES = 14,
    INDEX_ROW_HEAD_BYTES = 4,
    INDEX_SET_ROWS_MAX = INDEX_ROWS_MAX + INDEX_PARTS_MAX,
    INDEX_SET_BYTES_MAX = INDEX_ROWS_BYTES_MAX + INDEX_SET_ROWS_MAX * INDEX_ROW_HEAD_BYTES +
                          INDEX_PARTS_MAX * (INDEX_PART_HEAD_BYTES + 1),
};

struct index_row {
    struct troupe_bytes key, value;
};

struct index_part {
    uint64_t number;          /* identifies the index; 1 to 2^63 - 1 */
    uint32_t revision;        /* of some code that gives these rows for the state; 0: none has */
    struct troupe_bytes rows; /* the rows that index_part_next has not taken */
    struct index_row row;     /* the last one that index_part_next has taken */
};

/* Takes the first part off *set. Returns false if no whole part is left. */
bool index_set_next(struct troupe_bytes *set, struct index_part *out);
/* Moves the part's next row into part->row. Returns false if no whole row is left. */
bool index_part_next(struct index_part *part);
/* Finds the part of an index. */
bool index_set_find(struct troupe_bytes set, uint64_t number, struct index_part *out);
/* Returns the key of the part's placeholder, or NULL data if it has none. */
struct troupe_bytes index_part_placeholder(struct index_part part);
/* Returns whether the sets differ at most in their revisions. */
bool index_sets_have_same_rows(struct troupe_bytes a, struct troupe_bytes b);
/* Returns whether the set is well-formed, and within INDEX_SET_ROWS_MAX and INDEX_SET_BYTES_MAX. */
bool index_set_is_valid(struct troupe_bytes set);
/* Returns about how many bytes the store writes for the set of an envelope, with each value as
 * often as it has rows. That can be a hundred times the size of the set. */
size_t envelope_index_bytes(struct troupe_bytes envelope);

/* Returns the size of the keys and values, as INDEX_ROWS_BYTES_MAX counts them. */
size_t index_rows_bytes(const struct index_row *rows, size_t n);
/* Writes a part, whose rows must have ascending keys. Returns its end. */
uint8_t *index_set_put(uint8_t *to, uint64_t number, uint32_t revision,
                       const struct index_row *rows, size_t n);

#endif

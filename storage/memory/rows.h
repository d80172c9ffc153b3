/* The entity rows of a cluster: a hash table from (partition id, kind, id) to a row, open
 * addressing with linear probing. A slot holds the hash beside the pointer, so that a probe rarely
 * touches a row that is not the one sought. A row that is removed leaves no mark: those behind it
 * move up. */
#ifndef TROUPE_STORAGE_MEMORY_ROWS_H
#define TROUPE_STORAGE_MEMORY_ROWS_H

#include "storage/store.h"

/* A row; kind, id, state, dedup and plans follow it in this order. */
struct stored_row {
    uint64_t epoch, version, saved_at_ms;
    store_partition_id partition_id;
    uint32_t state_len, dedup_len, plans_len;
    uint8_t kind_len, id_len;
    bool deleted;
    struct store_wake wake; /* due_ms 0: none */
    uint8_t bytes[];
};

struct rows_slot {
    uint64_t hash;
    struct stored_row *row; /* NULL: free */
};

struct rows {
    struct rows_slot *slots;
    size_t slots_n; /* a power of two, or 0 before the first row */
    size_t used_n;
};

const struct stored_row *rows_find(const struct rows *rows, const struct store_key *key);
/* Begins to write a batch, which is all or nothing: first room for n rows more (TROUPE_ENOMEM) and
 * a copy of each (NULL: out of memory), then rows_put, which cannot fail. It owns the copy from
 * then on and frees the row that was there before. */
int rows_reserve(struct rows *rows, size_t n);
struct stored_row *rows_copy(const struct store_row *row, uint64_t now_ms);
void rows_put(struct rows *rows, const struct store_key *key, struct stored_row *copy);
/* Removes a row that is there, and frees it. */
void rows_remove(struct rows *rows, const struct store_key *key);
/* Copies all rows. TROUPE_ENOMEM: *to can be closed. */
int rows_clone(const struct rows *from, struct rows *to);
void rows_close(struct rows *rows);

/* For those who look at all rows: rows_compare_keys gives the order of keys; the next ones return a
 * row's key as a copy (false: out of memory), and whether partition_id is in partition_ids,
 * which ascend. */
int rows_compare_keys(const struct store_key *a, const struct store_key *b);
bool stored_row_copy_key(struct arena *a, const struct stored_row *row, struct store_key *out);
bool rows_has_partition_id(const store_partition_id *partition_ids, size_t partition_ids_n,
                           store_partition_id partition_id);

/* Returns whether there is a stored row, and its (epoch, version) is above that of `row`. */
static inline bool stored_row_is_newer(const struct stored_row *stored, const struct store_row *row)
{
    return stored != NULL && (stored->epoch != row->epoch ? stored->epoch > row->epoch
                                                          : stored->version > row->version);
}

/* Returns store_lacks_base for a stored row, which may be NULL. */
static inline bool stored_row_lacks_base(const struct stored_row *stored,
                                         const struct store_row *row)
{
    return store_lacks_base(row->base, stored != NULL, stored == NULL ? 0 : stored->version);
}

/* Returns whether there is a stored row, and it has the (epoch, version) of `row`. */
static inline bool stored_row_is_same(const struct stored_row *stored, const struct store_row *row)
{
    return stored != NULL && stored->epoch == row->epoch && stored->version == row->version;
}

/* Where the parts of a row are. */
static inline struct store_key stored_row_key(const struct stored_row *row)
{
    return (struct store_key){.partition_id = row->partition_id,
                              .kind = troupe_bytes(row->bytes, row->kind_len),
                              .id = troupe_bytes(row->bytes + row->kind_len, row->id_len)};
}

static inline struct troupe_bytes stored_row_state(const struct stored_row *row)
{
    return troupe_bytes(row->bytes + row->kind_len + row->id_len, row->state_len);
}

static inline struct troupe_bytes stored_row_dedup(const struct stored_row *row)
{
    return troupe_bytes(row->bytes + row->kind_len + row->id_len + row->state_len, row->dedup_len);
}

static inline struct troupe_bytes stored_row_plans(const struct stored_row *row)
{
    return troupe_bytes(stored_row_dedup(row).data + row->dedup_len, row->plans_len);
}

#endif

/* Builds index sets and sends the requests of indexes, for the tests of all stores. Texts and rows
 * are in the rig's arena; a page lasts until the next request. */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_INDEXES_RIG_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_INDEXES_RIG_H

#include "common/base/index_set.h"
#include "tests/unit/storage/contract/parts.h"

#define RIG_INDEX ((uint64_t)INT64_MAX - 1)
enum { RIG_PARTITION_ID = 5 };

/* Run 1 of "a" owns RIG_PARTITION_ID at `epoch`. */
struct index_rig {
    struct contract_store store;
    struct contract_request q; /* the latest request */
    struct arena arena;
    uint64_t epoch;
    struct troupe_bytes cursor; /* of index_rig_changes */
};

/* Begins with rig->store, which must be open; index_rig_close closes it. */
void index_rig_start(struct index_rig *rig);
void index_rig_close(struct index_rig *rig);
struct store_request *index_rig_request(struct index_rig *rig, enum store_op op);
/* Sends the latest request, which must succeed. */
void index_rig_run(struct index_rig *rig);

/* Returns a row with `index_changed`, whose set has these rows of RIG_INDEX. */
struct store_row index_rig_row_of(struct index_rig *rig, const char *id, uint64_t version,
                                  const struct index_row *rows, size_t n);
/* The same from a text such as "a1 b2", in which each word is a group's letter and a value. The
 * groups "?" and "~" stand for the placeholders MISSING and STALE. */
struct store_row index_rig_row(struct index_rig *rig, const char *id, uint64_t version,
                               const char *text);
const struct store_save *index_rig_save(struct index_rig *rig, struct store_row *rows, size_t n);
/* Saves one such row, which must be applied. */
void index_rig_put(struct index_rig *rig, const char *id, uint64_t version, const char *text);
/* Changes the state of RIG_INDEX. The list of kinds must be, and stays, empty. */
void index_rig_change(struct index_rig *rig, struct store_index_change change);

struct troupe_bytes index_rig_key(struct index_rig *rig, char group);
/* Returns the request for all rows of RIG_INDEX. */
struct store_page index_rig_page(void);
struct store_page index_rig_query(struct index_rig *rig, struct store_page page);
/* Returns all rows as "ID:a1 ID:b2". */
const char *index_rig_rows(struct index_rig *rig);
/* Returns the letters of the groups that have changed since the last call; "?" is the index. */
const char *index_rig_changes(struct index_rig *rig);
void index_rig_trim(struct index_rig *rig, struct troupe_bytes seen);

#endif

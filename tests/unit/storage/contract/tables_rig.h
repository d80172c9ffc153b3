/* The rig of the contract for tables: one node, "a", that owns all partitions at one
 * epoch, and a verb for each request. The answer to the last request is in rig.q. */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TABLES_RIG_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TABLES_RIG_H

#include "tests/unit/storage/contract/parts.h"
#include "tests/unit/storage/contract/tables.h"

extern struct tables_rig {
    const struct store_tables_fixture *tables;
    struct contract_bed bed;
    struct contract_store s;
    struct contract_request q;
    store_partition_id partition_ids[CONTRACT_PARTITIONS];
    uint64_t epoch;
} rig;

#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, rig_set_up, rig_tear_down)

int rig_set_up(void **state);
int rig_tear_down(void **state);
void rig_use_map(bool reads);
bool rig_set(const char *id, int n);
int rig_get(const char *id);
struct store_request *rig_begin(enum store_op op);
int rig_run(void);
void rig_must_run(void);
struct store_key rig_key_of(const char *id);
/* json NULL: the entity is deleted. */
struct store_row rig_row_of(const char *id, uint64_t version, const char *json);
void rig_save(struct store_row *rows, size_t n);
void rig_save_one(struct store_row row);
void rig_write_one(struct store_row row);
int rig_read_keys(const struct store_key *keys, size_t n);
/* Returns the n of the last read's state i, however the store spaces its JSON. */
int rig_n_read(size_t i);
const struct store_changes *rig_changes(uint64_t after, uint32_t rows_max);
void rig_drop(const uint64_t *numbers, size_t n);
void rig_drop_all(void);
const struct store_behind *rig_behind(const store_partition_id *partition_ids, size_t n);

/* Run the tests of KEEPER and of TRANSACT. Return the number of those that failed. */
int store_contract_keeper_run(void);
int store_contract_transactions_tables_run(void);

#endif

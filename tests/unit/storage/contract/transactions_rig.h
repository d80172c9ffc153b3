/* Builds and sends TRANSACT requests, for the tests of all stores. */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TRANSACTIONS_RIG_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TRANSACTIONS_RIG_H

#include "tests/unit/storage/contract/parts.h"

enum { COMMIT_ROWS_MAX = 16, COMMIT_MARK_SECRET = 77 };
/* The runs of every request. A, B and C are generation 1 of their names. */
enum { RUN_A, RUN_B, RUN_C, RUN_LATER_A, COMMIT_RUNS };

/* Begins as zeros, and must be given to commit_reset at the end. */
struct commit {
    struct contract_request q;
    bool has_request, resolves;
    struct store_row rows[COMMIT_ROWS_MAX];
    struct store_group groups[COMMIT_ROWS_MAX];
    size_t rows_n, groups_n;
};

void commit_reset(struct commit *c);
void commit_add(struct commit *c, uint16_t group, uint16_t run, struct store_row row);
/* Adds a group that resolves. The row in question has the epoch of `row`. */
void commit_add_resolve(struct commit *c, uint16_t run, struct store_row row, uint64_t in_question);
/* Sorts the rows, and makes c->q the request. */
struct store_transact *commit_prepare(struct commit *c);
void commit_submit(struct contract_store *s, struct commit *c);
/* Prepares and sends the request, which must succeed. */
void commit_run(struct contract_store *s, struct commit *c);
const struct store_row *commit_row(const struct commit *c, const char *id);
/* Checks a group's outcome, and the id of its culprit unless that is NULL. */
void commit_expect(const struct commit *c, uint16_t group, enum store_group_outcome outcome,
                   const char *culprit);
/* Returns the stored version of an entity, or 0. */
uint64_t commit_stored_version(struct contract_store *s, struct store_key key);

#endif

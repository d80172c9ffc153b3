/* The contract of storage/store_tables.h as a program, for stores that can be given tables.
 *
 * The application has one table of (id text, n integer), for the kind "k" of the cluster "c". The
 * map's `in` makes {"n": N} of a row, and fails where n is TABLES_POISON. Its `out` writes a
 * state's n into the row of that id, or deletes the row of what is gone. The table refuses
 * TABLES_REFUSED. Tests use these two numbers for ids that begin with "bad" only. */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TABLES_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_TABLES_H

#include "tests/unit/storage/contract/store_contract.h"

enum { TABLES_NO_ROW = -1, TABLES_REFUSED = 13, TABLES_POISON = 66 };

struct store_tables_fixture {
    const struct store_fixture *store;
    /* Makes the empty table, and puts its map to use; the cluster is there. reads: with `in`. */
    void (*use_map)(const struct store_fixture *fixture, const char *url, bool reads);
    /* Writes a row as the application does; TABLES_NO_ROW deletes it. False: a trigger refuses. */
    bool (*set)(const struct store_fixture *fixture, const char *url, const char *id, int n);
    /* Returns the row's n, or TABLES_NO_ROW. */
    int (*get)(const struct store_fixture *fixture, const char *url, const char *id);
    /* Replaces that map, at the next revision, by one with `-- changes: take`, its `in`, and no
     * `out`. */
    void (*use_taking_map)(const struct store_fixture *fixture, const char *url);
    /* Opens a transaction of the application that has updated the row of that id, and changed
     * nothing by it; id NULL commits it. NULL: the database has one writer at a time. */
    void (*hold)(const struct store_fixture *fixture, const char *url, const char *id);
};

/* All tests; the number of those that failed. */
int store_contract_tables_run(const struct store_tables_fixture *tables);

#endif

/* Transactions against the constraints of real tables, for the stores that have SQL.
 *
 * The kind "k" is mapped to `child`, and the kind "p", whose map is installed later, to `parent`.
 * A trigger rejects the child "barred" with the message "is barred", as harshly as the database
 * can. Both maps have only `out`. That of "k" also assigns keys to the list "lines", in the field
 * "id". */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_CONSTRAINTS_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_CONSTRAINTS_H

#include "tests/unit/storage/contract/store_contract.h"

#define CONSTRAINTS_TABLES                                                                         \
    "CREATE TABLE parent (id text PRIMARY KEY);"                                                   \
    "CREATE TABLE child (id text PRIMARY KEY, email text CONSTRAINT one_email UNIQUE,"             \
    " n int CONSTRAINT not_13 CHECK (n <> 13), parent text CONSTRAINT has_parent REFERENCES"       \
    " parent, friend text CONSTRAINT has_friend REFERENCES child DEFERRABLE INITIALLY DEFERRED);"

struct store_constraints_fixture {
    const struct store_fixture *store;
    /* Makes the tables, and installs the maps; the cluster is there. */
    void (*use_maps)(const char *url);
    /* Returns the number of the rows of `child` that meet a condition. */
    long (*count)(const char *url, const char *condition);
    /* Parts of the database's reasons for one_email, has_parent and has_friend. */
    const char *unique, *immediate, *deferred;
};

/* Runs all tests. Returns the number of those that failed. */
int store_contract_constraints_run(const struct store_constraints_fixture *constraints);

#endif

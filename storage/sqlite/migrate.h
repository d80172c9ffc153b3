/* The schema of a database file and its migrations. */
#ifndef TROUPE_STORAGE_SQLITE_MIGRATE_H
#define TROUPE_STORAGE_SQLITE_MIGRATE_H

#include "storage/migration.h"
#include "storage/sqlite/connection.h"

extern const struct store_migration store_sqlite_migrations[];
extern const size_t store_sqlite_migrations_n;

/* Says that a file is ours: "TRUP". */
enum { SQLITE_STORE_APPLICATION_ID = 0x54525550 };

/* A program refuses a file whose version it does not know. Steps 14 and 15 only add tables, so a
 * file keeps version 13 until it has a collection or an index, and can be rolled back. After that,
 * an older program must not open the file: it would copy a cluster without those tables. */
enum { SCHEMA_BASE = 13, SCHEMA_COLLECTIONS = 14, SCHEMA_INDEXES = 15 };

/* Raises the file's version, in a transaction that uses a step's tables. Returns 0 or TROUPE_EIO.
 */
int sqlite__require(struct sqlite_connection *c, uint32_t step);
/* Sets the version that the file's contents need, which falls when the last index is removed.
 * Returns 0 or TROUPE_EIO. */
int sqlite__require_used(struct sqlite_connection *c);

/* Applies the steps that are missing, each in a transaction that looks again under the write lock,
 * so that any number of processes may do this at once. 0; TROUPE_EVERSION with errmsg (the file is
 * newer than this program, or another program's); TROUPE_EIO: ask db for the error. */
int sqlite__migrate(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES]);
/* Checks whether sqlite__migrate would take the file, and changes nothing. Returns as that does. */
int sqlite__check_schema(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES]);

/* Returns the version of this program's schema. */
uint32_t sqlite__schema_version(void);
/* Returns the version that a program must know to use a new file or cluster. */
uint32_t sqlite__schema_required(void);

#endif

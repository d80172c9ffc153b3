/* The schema of a database file and its migrations. */
#ifndef TROUPE_STORAGE_SQLITE_MIGRATE_H
#define TROUPE_STORAGE_SQLITE_MIGRATE_H

#include "storage/migration.h"
#include "storage/sqlite/connection.h"

extern const struct store_migration store_sqlite_migrations[];
extern const size_t store_sqlite_migrations_n;
extern const char store_sqlite_schema[];

/* Says that a file is ours: "TRUP". */
enum { SQLITE_STORE_APPLICATION_ID = 0x54525550 };

/* Creates the schema, or applies the steps that are missing, in one transaction that looks again
 * under the write lock, so that any number of processes may do this at once. 0; TROUPE_EVERSION
 * with errmsg (the file is newer than this program, or another program's, or a node of an earlier
 * protocol is live); TROUPE_EIO: ask db for the error. */
int sqlite__migrate(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES]);
/* Checks that the file is ours and not too new. Returns as sqlite__migrate does. */
int sqlite__check_schema(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES]);

/* Returns the version of this program's schema. */
uint32_t sqlite__schema_version(void);

#endif

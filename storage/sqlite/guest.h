/* The store as a guest in an application's own database file, so that maps reach its tables.
 *
 * A node never makes itself a guest: `troupe-node migrate` does. The file's user_version and
 * application_id stay the application's, and the version of our schema is in the table
 * troupe_schema. The application's library parses our tables whenever it opens the file, so they
 * are made without STRICT, which it knows only from 3.37 on. */
#ifndef TROUPE_STORAGE_SQLITE_GUEST_H
#define TROUPE_STORAGE_SQLITE_GUEST_H

#include "storage/sqlite/connection.h"

/* Returns whether the store has a table or an index of this name, in any letter case. */
bool sqlite__is_own_name(const char *name);

/* Checks whether the store can move into this file; changes nothing. Returns 0, TROUPE_EVERSION
 * with errmsg, or TROUPE_EIO: ask db for the error. */
int sqlite__guest_check(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES]);

/* Applies the schema, or a step, and notes its version. Returns SQLITE_OK or the error. */
int sqlite__guest_apply(sqlite3 *db, const char *sql, uint32_t version);

#endif

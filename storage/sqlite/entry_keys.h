/* Keys for new list entries whose table has an INTEGER PRIMARY KEY. Drafted maps call two SQL
 * functions:
 *
 *   troupe_assign_keys(kind, id, list, table, state, field, type)
 *   troupe_assigned_key(kind, id, list, table, place)
 *
 * storage/schema/postgres/functions_maps_keys.sql explains the arguments and the rules. Here a
 * key is the table's next rowid; the transaction's write lock reserves it until the INSERT. */
#ifndef TROUPE_STORAGE_SQLITE_ENTRY_KEYS_H
#define TROUPE_STORAGE_SQLITE_ENTRY_KEYS_H

#include "storage/store.h"

struct sqlite3;

/* Adds the functions to a connection. Returns SQLITE_OK or SQLite's error. */
int sqlite_entry_keys_add(struct sqlite3 *db);

/* Sets row->entry_keys after the statements `out_sql` have written the row's entity. Returns
 * SQLITE_OK or SQLite's error. */
int sqlite_entry_keys_read(struct sqlite3 *db, const char *out_sql, struct arena *arena,
                           struct store_row *row);

#endif

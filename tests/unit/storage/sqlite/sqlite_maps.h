/* Maps and an application's writes on the file of a fixture's url, for the cluster "c". */
#ifndef TROUPE_TESTS_UNIT_STORAGE_SQLITE_SQLITE_MAPS_H
#define TROUPE_TESTS_UNIT_STORAGE_SQLITE_SQLITE_MAPS_H

#include "tests/unit/storage/sqlite/sqlite_fixture.h"

/* Installs a map as `troupe map use` does. Returns its error or its advice, or "". The text is good
 * until the next call of either function. */
const char *sqlite_maps_use(const char *url, const char *text);
/* Executes SQL as the application. Returns the error, or "". */
const char *sqlite_maps_write(const char *url, const char *sql);

#endif

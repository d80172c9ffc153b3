/* See sqlite_maps.h. */
#include "tests/unit/storage/sqlite/sqlite_maps.h"

#include <sqlite3.h>
#include <stdio.h>

#include "tools/map/install/maps.h"

static char said[DB_ERROR_BYTES];

const char *sqlite_maps_use(const char *url, const char *text)
{
    static uint32_t revision;
    struct map_session s = {.cluster_id = "1", .schema = ""};
    struct sqlmap map;
    struct sqlmap_mistake mistake;
    struct maps_installed installed;
    uint64_t behind_n = 0; /* of an empty last page: tests say themselves what is behind */
    assert_true(db_open(&s.db, url) && db_begin(&s.db, true));
    if (!sqlmap_parse(&map, troupe_bytes_of(text), SQL_SQLITE, &s.db.arena, &mistake))
        snprintf(said, sizeof said, "%s", mistake.why);
    else if (maps_sqlite.install(&s, &map, ++revision, &installed) &&
             maps_sqlite.note_behind(&s, map.kind, CONTRACT_PARTITIONS, CONTRACT_PARTITIONS,
                                     &behind_n) &&
             db_commit(&s.db))
        snprintf(said, sizeof said, "%s", installed.advice == NULL ? "" : installed.advice);
    else
        snprintf(said, sizeof said, "%s", s.db.error);
    db_close(&s.db);
    return said;
}

const char *sqlite_maps_write(const char *url, const char *sql)
{
    sqlite3 *db;
    assert_int_equal(sqlite3_open(sqlite_fixture_path(url), &db), SQLITE_OK);
    sqlite3_busy_timeout(db, CONTRACT_DEADLINE_MS);
    bool done = sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK;
    snprintf(said, sizeof said, "%s", done ? "" : sqlite3_errmsg(db));
    sqlite3_close(db);
    return said;
}

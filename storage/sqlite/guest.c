/* See guest.h. */
#include "storage/sqlite/guest.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "storage/sqlite/migrate.h"
#include "storage/sqlite/names.h"

enum {
    LIBRARY_MIN = 3031000, /* generated columns, as `wake` has one */
    AT_LIBRARY = 96,       /* in the file's header: the library that has written last */
};

static bool makes(const char *sql, const char *create, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = sql; (at = strstr(at, create)) != NULL;) {
        at += strlen(create);
        if (sqlite3_strnicmp(at, name, (int)len) == 0 && at[len] == ' ')
            return true;
    }
    return false;
}

bool sqlite__is_own_name(const char *name)
{
    return makes(store_sqlite_schema, "\nCREATE TABLE ", name) ||
           makes(store_sqlite_schema, "\nCREATE INDEX ", name) ||
           makes(store_sqlite_schema, "\nCREATE VIEW ", name) ||
           sqlite3_stricmp(name, "troupe_schema") == 0;
}

static int check_names(sqlite3 *db, char errmsg[STORE_ERRMSG_BYTES])
{
    static const char sql[] = "SELECT type, name FROM sqlite_schema WHERE type <> 'trigger'";
    sqlite3_stmt *s = NULL;
    int rc = 0;
    if (sqlite3_prepare_v2(db, sql, -1, &s, NULL) != SQLITE_OK)
        return TROUPE_EIO;
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW) {
        const char *name = (const char *)sqlite3_column_text(s, 1);
        if (name == NULL || !sqlite__is_own_name(name))
            continue;
        snprintf(errmsg, STORE_ERRMSG_BYTES,
                 "the file's %s '%s' has a name that the store needs; rename it, or use a separate "
                 "file for the store: %s",
                 sqlite3_column_text(s, 0), name, sqlite3_db_filename(db, "main"));
        rc = TROUPE_EVERSION;
    }
    return sqlite3_finalize(s) == SQLITE_OK ? rc : TROUPE_EIO;
}

static uint32_t header_word(struct sqlite_connection *c, off_t at)
{
    uint8_t b[4];
    if (pread(sqlite__names_file(c), b, sizeof b, at) != sizeof b)
        return 0;
    return (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
}

int sqlite__guest_check(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES])
{
    enum { AT_ENCODING = 56 };
    uint32_t library = header_word(c, AT_LIBRARY);
    if (header_word(c, AT_ENCODING) > SQLITE_UTF8) {
        snprintf(errmsg, STORE_ERRMSG_BYTES,
                 "the file is encoded in UTF-16, but the store needs UTF-8; convert it with "
                 "'sqlite3 FILE .dump | sqlite3 NEW': %s",
                 c->config->path);
        return TROUPE_EVERSION;
    }
    if (library != 0 && library < LIBRARY_MIN) {
        snprintf(errmsg, STORE_ERRMSG_BYTES,
                 "the file was last written by SQLite %u.%u, which cannot read the store's tables; "
                 "upgrade that program to SQLite 3.31 or later and run VACUUM with it: %s",
                 library / 1000000, library / 1000 % 1000, c->config->path);
        return TROUPE_EVERSION;
    }
    return check_names(c->db, errmsg);
}

static void blank_all(char *sql, const char *pattern)
{
    for (char *at = sql; (at = strstr(at, pattern)) != NULL;)
        memset(at + 1, ' ', strlen(pattern) - 1);
}

int sqlite__guest_apply(sqlite3 *db, const char *sql, uint32_t version)
{
    /* Without legacy_alter_table, a rename fails over any view or trigger of the application that
     * uses a function of its own. */
    char *all = sqlite3_mprintf(
        "CREATE TABLE IF NOT EXISTS troupe_schema (one INTEGER PRIMARY KEY, version INTEGER NOT "
        "NULL, beat INTEGER NOT NULL DEFAULT 0); PRAGMA legacy_alter_table = ON;\n%s\n"
        "PRAGMA legacy_alter_table = OFF; REPLACE INTO troupe_schema (one, version) VALUES (1, %u)",
        sql, version);
    if (all == NULL)
        return SQLITE_NOMEM;
    blank_all(all, ") STRICT,");
    blank_all(all, ") STRICT");
    int rc = sqlite3_exec(db, all, NULL, NULL, NULL);
    sqlite3_free(all);
    return rc;
}

/* See migrate.h. The version of a file's schema is its user_version; application_id says that the
 * file is ours. Both are in the file's header and change with the transaction they are set in.
 * In an application's file they are the application's: guest.h. */
#include "storage/sqlite/migrate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/request.h"
#include "storage/sqlite/guest.h"
#include "storage/sqlite/names.h"
#include "storage/sqlite/note.h"
#include "storage/sqlite/sqlite.h"
#include "storage/store_impl.h"

enum {
    MIGRATE_TIMEOUT_MS = 30000, /* of waiting for other programs */
};

uint32_t sqlite__schema_version(void)
{
    return (uint32_t)store_sqlite_migrations_n;
}

static uint32_t required_after(uint32_t step)
{
    return step == SCHEMA_COLLECTIONS || step == SCHEMA_INDEXES ? SCHEMA_BASE : step;
}

uint32_t sqlite__schema_required(void)
{
    return required_after(sqlite__schema_version());
}

/* Reads the numbers of a query's row. Returns 0 or TROUPE_EIO. */
static int read_numbers(sqlite3 *db, const char *sql, int64_t *numbers)
{
    sqlite3_stmt *s = NULL;
    bool found =
        sqlite3_prepare_v2(db, sql, -1, &s, NULL) == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW;
    for (int i = 0; found && i < sqlite3_column_count(s); i++)
        numbers[i] = sqlite3_column_int64(s, i);
    sqlite3_finalize(s);
    return found ? 0 : TROUPE_EIO;
}

static int check_foreign(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES])
{
    if (c->config->moves_in)
        return sqlite__guest_check(c, errmsg);
    snprintf(errmsg, STORE_ERRMSG_BYTES,
             "the file is another program's SQLite database; use another file, or add the store's "
             "tables to it with troupe-node migrate: %s",
             sqlite3_db_filename(c->db, "main"));
    return TROUPE_EVERSION;
}

/* Reads the version of the file's schema, 0 if it has none, and sets c->is_guest. The header is
 * read in one statement, as another program may be migrating. Returns as sqlite__migrate does. */
static int read_version(struct sqlite_connection *c, uint32_t *version,
                        char errmsg[STORE_ERRMSG_BYTES])
{
    static const char sql[] =
        "SELECT user_version, application_id,"
        " (SELECT count(*) FROM sqlite_schema),"
        " (SELECT count(*) FROM sqlite_schema WHERE name = 'troupe_schema'),"
        " (SELECT count(*) FROM sqlite_schema WHERE name = 'troupe_collection_owner'),"
        " (SELECT count(*) FROM sqlite_schema WHERE name = 'troupe_index_order')"
        " FROM pragma_user_version, pragma_application_id";
    enum { VERSION, ID, TABLES, GUEST, COLLECTIONS, INDEXES, NUMBERS };
    int64_t n[NUMBERS] = {0};
    if (read_numbers(c->db, sql, n) != 0 ||
        (n[GUEST] && read_numbers(c->db, "SELECT max(version) FROM troupe_schema", n) != 0))
        return TROUPE_EIO;
    bool empty = n[VERSION] == 0 && n[ID] == 0 && n[TABLES] == 0;
    bool ours = (n[GUEST] || n[ID] == SQLITE_STORE_APPLICATION_ID) && n[VERSION] > 0;
    c->is_guest = n[GUEST] || (!empty && !ours);
    *version = 0;
    if (!empty && !ours)
        return check_foreign(c, errmsg);
    if (n[VERSION] > (int64_t)store_sqlite_migrations_n) {
        snprintf(
            errmsg, STORE_ERRMSG_BYTES,
            "the schema has version %lld but this program supports %zu; use a newer program: %s",
            (long long)n[VERSION], store_sqlite_migrations_n, sqlite3_db_filename(c->db, "main"));
        return TROUPE_EVERSION;
    }
    *version = (uint32_t)n[VERSION];
    if (*version == SCHEMA_BASE && n[COLLECTIONS])
        *version = SCHEMA_COLLECTIONS;
    if (*version == SCHEMA_COLLECTIONS && n[INDEXES])
        *version = SCHEMA_INDEXES;
    return 0;
}

static int read_required(struct sqlite_connection *c, int64_t *version)
{
    return read_numbers(
        c->db, c->is_guest ? "SELECT version FROM troupe_schema" : "PRAGMA user_version", version);
}

static int write_required(struct sqlite_connection *c, uint32_t version)
{
    char sql[64];
    snprintf(sql, sizeof sql, "%s = %u",
             c->is_guest ? "UPDATE troupe_schema SET version" : "PRAGMA user_version", version);
    return sqlite3_exec(c->db, sql, NULL, NULL, NULL) == SQLITE_OK ? 0 : TROUPE_EIO;
}

int sqlite__require(struct sqlite_connection *c, uint32_t step)
{
    int64_t version = 0;
    int rc = read_required(c, &version);
    return rc != 0 || version >= step ? rc : write_required(c, step);
}

int sqlite__require_used(struct sqlite_connection *c)
{
    static const char sql[] = "SELECT EXISTS (SELECT 1 FROM troupe_index_state),"
                              " EXISTS (SELECT 1 FROM troupe_collection)";
    int64_t version = 0, used[2] = {0};
    if (read_required(c, &version) != 0 || read_numbers(c->db, sql, used) != 0)
        return TROUPE_EIO;
    if (version > SCHEMA_INDEXES)
        return 0;
    return write_required(c, used[0] ? SCHEMA_INDEXES : used[1] ? SCHEMA_COLLECTIONS : SCHEMA_BASE);
}

int sqlite__check_schema(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES])
{
    uint32_t version;
    return read_version(c, &version, errmsg);
}

static void report(const struct sqlite_config *config, const char *format, const char *name)
{
    char line[STORE_ERRMSG_BYTES];
    snprintf(line, sizeof line, format, name);
    if (config->report != NULL)
        config->report(config->report_data, line);
    else
        sqlite__log(config, STORE_LOG_INFO, "schema: %s", line);
}

static int apply(struct sqlite_connection *c, const struct store_migration *step)
{
    char set_version[64];
    uint32_t version = required_after(step->version);
    if (c->is_guest)
        return sqlite__guest_apply(c->db, step->sql, version);
    snprintf(set_version, sizeof set_version,
             "PRAGMA user_version = %u; PRAGMA application_id = %d", version,
             SQLITE_STORE_APPLICATION_ID);
    int rc = sqlite3_exec(c->db, step->sql, NULL, NULL, NULL);
    return rc == SQLITE_OK ? sqlite3_exec(c->db, set_version, NULL, NULL, NULL) : rc;
}

/* The next step, if there still is one now that we have the lock; *version is what it led to. */
static int apply_next(struct sqlite_connection *c, uint32_t *version, bool *applied,
                      char errmsg[STORE_ERRMSG_BYTES])
{
    *applied = false;
    int rc = read_version(c, version, errmsg);
    if (rc != 0 || *version == store_sqlite_migrations_n)
        return rc;
    const struct store_migration *step = &store_sqlite_migrations[*version];
    if (apply(c, step) != SQLITE_OK ||
        (step->version == SCHEMA_INDEXES && sqlite__require_used(c) != 0))
        return TROUPE_EIO;
    *version = step->version;
    *applied = true;
    return 0;
}

int sqlite__migrate(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES])
{
    sqlite3 *db = c->db;
    uint32_t version;
    bool applied;
    int rc = read_version(c, &version, errmsg); /* without the write lock: mostly all is well */
    while (rc == 0 && version < store_sqlite_migrations_n) {
        if (sqlite3_exec(db, "BEGIN IMMEDIATE", NULL, NULL, NULL) != SQLITE_OK)
            return TROUPE_EIO;
        rc = apply_next(c, &version, &applied, errmsg);
        if (rc == 0 && sqlite3_exec(db, "COMMIT", NULL, NULL, NULL) != SQLITE_OK)
            rc = TROUPE_EIO;
        if (rc != 0) /* leaves the error in db as it was: that of closing is of no interest */
            return rc;
        if (applied)
            report(c->config, "%s: applied", store_sqlite_migrations[version - 1].name);
    }
    return rc;
}

/* ---- store_migrate ---- */

static void report_plan(const struct sqlite_config *config, uint32_t version)
{
    for (uint32_t v = version; v < store_sqlite_migrations_n; v++)
        report(config, "%s: would be applied", store_sqlite_migrations[v].name);
}

/* Only looks: a file that does not exist is not created. */
static int dry_run(struct sqlite_connection *c, struct store_request *r)
{
    uint32_t version = 0;
    if (access(c->config->path, F_OK) != 0) {
        report_plan(c->config, 0);
        return 0;
    }
    int rc = sqlite3_open_v2(c->config->path, &c->db, SQLITE_OPEN_READWRITE, NULL);
    if (rc == SQLITE_OK) {
        sqlite3_busy_timeout(c->db, MIGRATE_TIMEOUT_MS);
        rc = sqlite__names_take(c, r);
        if (rc == 0)
            rc = sqlite__note_look(c, r);
        if (rc == 0)
            rc = read_version(c, &version, r->errmsg);
    } else {
        rc = TROUPE_EIO;
    }
    if (rc == TROUPE_EIO)
        rc = sqlite__fail(c, r);
    if (rc == 0 && c->is_guest && version == 0)
        report(c->config, "the store's tables would be added to those of another program%s", "");
    if (rc == 0)
        report_plan(c->config, version);
    sqlite__close(c);
    return rc;
}

static int migrate_file(struct sqlite_connection *c, struct store_request *r)
{
    int rc = sqlite__open(c, r);
    sqlite__close(c);
    return rc;
}

int store_sqlite_find(const char *url, char errmsg[STORE_ERRMSG_BYTES])
{
    char *path = NULL;
    int rc = sqlite__parse_url(url, &path, errmsg);
    if (rc == 0 && access(path, F_OK) != 0) {
        snprintf(errmsg, STORE_ERRMSG_BYTES, "there is no file %.200s", path);
        rc = TROUPE_EUNAVAILABLE;
    }
    free(path);
    return rc;
}

int store_sqlite_migrate(const char *url, bool dry, uint32_t lock_wait_ms,
                         store_report_cb report_line, void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    (void)lock_wait_ms;
    struct sqlite_config config = {.report = report_line, .report_data = data, .moves_in = true};
    struct sqlite_connection connection = {.config = &config, .cache_kib = 2048};
    struct store_request request = {.op = STORE_OWNERS};
    int rc = sqlite__parse_url(url, &config.path, errmsg);
    if (rc != 0)
        return rc;
    sqlite__set_busy_timeout(&connection, MIGRATE_TIMEOUT_MS);
    rc = dry ? dry_run(&connection, &request) : migrate_file(&connection, &request);
    if (rc == 0)
        report(&config, dry ? "nothing was changed%s" : "the schema is up to date%s", "");
    else
        snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", request.errmsg);
    free(config.path);
    return rc;
}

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
#include "storage/sqlite/runs.h"
#include "storage/sqlite/sqlite.h"
#include "storage/store_impl.h"

enum {
    MIGRATE_TIMEOUT_MS = 30000, /* of waiting for other programs */
};

/* A file that says 13 or 14 may already have the tables of the next two steps. */
enum { SCHEMA_BASE = 13, SCHEMA_COLLECTIONS = 14, SCHEMA_INDEXES = 15 };

uint32_t sqlite__schema_version(void)
{
    return (uint32_t)store_sqlite_migrations_n;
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

static void report_wait(void *connection, const char *line)
{
    const struct sqlite_connection *c = connection;
    report(c->config, "%s", line);
}

/* Reports what brings a file of this version up to date. */
static void report_steps(const struct sqlite_config *config, uint32_t version, const char *format)
{
    char whole[32];
    snprintf(whole, sizeof whole, "version %u", sqlite__schema_version());
    if (version == 0)
        report(config, format, whole);
    for (uint32_t v = version; version > 0 && v < store_sqlite_migrations_n; v++)
        report(config, format, store_sqlite_migrations[v].name);
}

/* ---- nodes of an earlier protocol ---- */

static bool is_of_earlier_protocol(uint32_t version)
{
    return version > 0 && version < MIGRATION_PROTOCOL_SQLITE;
}

/* Reads the lease at which find_lease's statement stands, unless its process has ended. */
static void read_lease(struct sqlite_connection *c, sqlite3_stmt *s, struct migration_lease *lease)
{
    enum { NAME, CLUSTER, RENEWED_AT, CLUSTER_ID, GENERATION };
    struct store_node run = {.name = lease->name,
                             .generation = (uint64_t)sqlite3_column_int64(s, GENERATION)};
    sqlite3_snprintf(sizeof lease->name, lease->name, "%s", sqlite3_column_text(s, NAME));
    sqlite3_snprintf(sizeof lease->cluster, lease->cluster, "%s", sqlite3_column_text(s, CLUSTER));
    lease->renewed_ms = sqlite3_column_int64(s, RENEWED_AT);
    c->cluster = sqlite3_column_int64(s, CLUSTER_ID);
    sqlite__run_judge(c, &run);
    c->cluster = 0; /* a connection finds its own cluster only after the migration */
    lease->found = run.fate != STORE_FATE_BURIED;
}

/* Is a migration_find_fn. Reads only what every version of the schema has. The version comes last:
 * the lease may be that of a node which has just migrated the file. */
static int find_lease(void *connection, struct migration_lease *lease,
                      char errmsg[STORE_ERRMSG_BYTES])
{
    static const char sql[] = "SELECT l.name, c.name, l.renewed_at, c.id, l.generation"
                              " FROM cluster_meta c JOIN node_lease l ON l.cluster_id = c.id"
                              " WHERE l.state = 0 AND abs(?1 - l.renewed_at) <= min(l.ttl_ms, ?2)"
                              " ORDER BY l.renewed_at DESC";
    struct sqlite_connection *c = connection;
    sqlite3_stmt *s = NULL;
    uint32_t version = 0;
    lease->found = false;
    if (sqlite3_prepare_v2(c->db, sql, -1, &s, NULL) != SQLITE_OK)
        return TROUPE_EIO;
    sqlite__bind_u64(s, 1, sqlite__now_ms());
    sqlite__bind_u64(s, 2, MIGRATION_SILENCE_MS);
    while (!lease->found && sqlite3_step(s) == SQLITE_ROW)
        read_lease(c, s, lease);
    int rc = sqlite3_finalize(s) == SQLITE_OK ? read_version(c, &version, errmsg) : TROUPE_EIO;
    lease->found = lease->found && is_of_earlier_protocol(version);
    return rc;
}

/* Reads the version, and waits until no node stands in the way of a migration from it. */
static int look(struct sqlite_connection *c, uint32_t *version, char errmsg[STORE_ERRMSG_BYTES])
{
    int rc = read_version(c, version, errmsg);
    if (rc != 0 || !is_of_earlier_protocol(*version))
        return rc;
    return migration_await_silence(find_lease, c, report_wait, c, errmsg);
}

/* ---- migrating ---- */

static int apply(struct sqlite_connection *c, const char *sql, uint32_t version)
{
    char set_version[64];
    if (c->is_guest)
        return sqlite__guest_apply(c->db, sql, version);
    snprintf(set_version, sizeof set_version,
             "PRAGMA user_version = %u; PRAGMA application_id = %d", version,
             SQLITE_STORE_APPLICATION_ID);
    int rc = sqlite3_exec(c->db, sql, NULL, NULL, NULL);
    return rc == SQLITE_OK ? sqlite3_exec(c->db, set_version, NULL, NULL, NULL) : rc;
}

static int apply_from(struct sqlite_connection *c, uint32_t version)
{
    int rc = version == 0 ? apply(c, store_sqlite_schema, sqlite__schema_version()) : SQLITE_OK;
    for (uint32_t v = version; rc == SQLITE_OK && version > 0 && v < store_sqlite_migrations_n; v++)
        rc = apply(c, store_sqlite_migrations[v].sql, v + 1);
    return rc == SQLITE_OK ? 0 : TROUPE_EIO;
}

int sqlite__migrate(struct sqlite_connection *c, char errmsg[STORE_ERRMSG_BYTES])
{
    uint32_t version;
    int rc = look(c, &version, errmsg); /* without the write lock: mostly all is well */
    if (rc != 0 || version == store_sqlite_migrations_n)
        return rc;
    if (sqlite3_exec(c->db, "BEGIN IMMEDIATE", NULL, NULL, NULL) != SQLITE_OK)
        return TROUPE_EIO;
    rc = read_version(c, &version, errmsg);
    if (rc == 0 && is_of_earlier_protocol(version))
        rc = migration_check_silence(find_lease, c, errmsg);
    if (rc == 0)
        rc = apply_from(c, version);
    if (rc == 0 && sqlite3_exec(c->db, "COMMIT", NULL, NULL, NULL) != SQLITE_OK)
        rc = TROUPE_EIO;
    if (rc == 0)
        report_steps(c->config, version, "%s: applied");
    else if (rc != TROUPE_EIO) /* otherwise db keeps its error, and closing rolls back */
        sqlite3_exec(c->db, "ROLLBACK", NULL, NULL, NULL);
    return rc;
}

/* ---- store_migrate ---- */

/* Only looks: a file that does not exist is not created. */
static int dry_run(struct sqlite_connection *c, struct store_request *r)
{
    uint32_t version = 0;
    if (access(c->config->path, F_OK) != 0) {
        report_steps(c->config, 0, "%s: would be applied");
        return 0;
    }
    int rc = sqlite3_open_v2(c->config->path, &c->db, SQLITE_OPEN_READWRITE, NULL);
    if (rc == SQLITE_OK) {
        sqlite3_busy_timeout(c->db, MIGRATE_TIMEOUT_MS);
        rc = sqlite__names_take(c, r);
        if (rc == 0)
            rc = sqlite__note_look(c, r);
        if (rc == 0)
            rc = look(c, &version, r->errmsg);
    } else {
        rc = TROUPE_EIO;
    }
    if (rc == TROUPE_EIO)
        rc = sqlite__fail(c, r);
    if (rc == 0 && c->is_guest && version == 0)
        report(c->config, "the store's tables would be added to those of another program%s", "");
    if (rc == 0)
        report_steps(c->config, version, "%s: would be applied");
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

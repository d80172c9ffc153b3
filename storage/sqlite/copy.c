/* One side of a copy: see storage/copy.h. The file is opened as a node opens it, so it is brought
 * up to date, and refused if another program holds its log. */
#include "storage/copy.h"
#include "storage/maintenance.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/request.h"
#include "storage/sqlite/migrate.h"
#include "storage/sqlite/runs.h"
#include "storage/sqlite/sqlite.h"

enum { BUSY_TIMEOUT_MS = 10000, SQL_BYTES = 1024, CACHE_KIB = 16 << 10 };

struct sqlite_side {
    struct copy_side side;
    struct sqlite_config config;
    uv_mutex_t lock;
    struct sqlite_connection connection;
    struct store_request request; /* takes the errors */
    const struct copy_table *table;
    sqlite3_stmt *insert; /* into the table that is being written */
};

static struct sqlite_side *side_of(struct copy_side *side)
{
    return (struct sqlite_side *)(void *)side; /* the first member */
}

/* Fails with what has just gone wrong, as the side's error. */
static int fail(struct sqlite_side *s)
{
    int rc = sqlite__fail(&s->connection, &s->request);
    snprintf(s->side.errmsg, sizeof s->side.errmsg, "%s", s->request.errmsg);
    return rc;
}

static int run(struct sqlite_side *s, const char *sql)
{
    sqlite__set_busy_timeout(&s->connection, BUSY_TIMEOUT_MS);
    return sqlite3_exec(s->connection.db, sql, NULL, NULL, NULL) == SQLITE_OK ? 0 : fail(s);
}

/* NULL: the side has its error. */
static sqlite3_stmt *prepare(struct sqlite_side *s, const char *sql)
{
    sqlite3_stmt *statement = NULL;
    sqlite__set_busy_timeout(&s->connection, BUSY_TIMEOUT_MS);
    if (sqlite3_prepare_v2(s->connection.db, sql, -1, &statement, NULL) != SQLITE_OK)
        fail(s);
    return statement;
}

/* A statement that returns nothing; frees it. */
static int finish(struct sqlite_side *s, sqlite3_stmt *statement)
{
    sqlite3_step(statement);
    return sqlite3_finalize(statement) == SQLITE_OK ? 0 : fail(s);
}

/* ", name, state, …", or ", ?2, ?3, …" */
static void add_columns(char sql[SQL_BYTES], const struct copy_table *table, bool places)
{
    for (size_t i = 0; i < table->columns_n; i++) {
        size_t len = strlen(sql);
        if (places)
            snprintf(sql + len, SQL_BYTES - len, ", ?%zu", i + 2);
        else
            snprintf(sql + len, SQL_BYTES - len, ", %s", table->columns[i].name);
    }
}

/* ---- reading ---- */

static int begin_read(struct copy_side *side)
{
    return run(side_of(side), "BEGIN");
}

static int end_read(struct copy_side *side)
{
    return run(side_of(side), "COMMIT");
}

static int find(struct copy_side *side, const char *cluster, struct copy_cluster *out)
{
    struct sqlite_side *s = side_of(side);
    sqlite3_stmt *q =
        prepare(s, "SELECT id, uid, partitions, joins, " MAINTENANCE_MAPPED_KIND(
                       "troupe_kind_entry", "c.id") " FROM cluster_meta c WHERE name = ?1");
    *out = (struct copy_cluster){0};
    if (q == NULL)
        return s->request.error;
    sqlite__bind_string(q, 1, cluster);
    if (sqlite3_step(q) == SQLITE_ROW) {
        out->id = sqlite3_column_int64(q, 0);
        snprintf(out->uid, sizeof out->uid, "%s", (const char *)sqlite3_column_text(q, 1));
        out->partitions = (uint32_t)sqlite3_column_int64(q, 2);
        out->joins = sqlite3_column_int64(q, 3);
        snprintf(out->mapped, sizeof out->mapped, "%s", (const char *)sqlite3_column_text(q, 4));
    }
    return sqlite3_finalize(q) == SQLITE_OK ? 0 : fail(s);
}

static struct copy_value column(sqlite3_stmt *q, int at, enum copy_type type)
{
    struct copy_value v = {.null = sqlite3_column_type(q, at) == SQLITE_NULL};
    if (type == COPY_INT || type == COPY_BOOL || type == COPY_TIME)
        v.number = sqlite3_column_int64(q, at);
    else if (!v.null)
        v.bytes = sqlite__column_bytes(q, at);
    return v;
}

/* Judges by a run's lock whether it has ended, however long its lease would last. */
static void judge(struct sqlite_side *s, int64_t cluster, struct copy_value *v)
{
    char name[STORE_NAME_BYTES_MAX + 1];
    snprintf(name, sizeof name, "%.*s", (int)v[LEASE_NAME].bytes.len,
             (const char *)v[LEASE_NAME].bytes.data);
    struct store_node node = {.name = name, .generation = (uint64_t)v[LEASE_GENERATION].number};
    s->connection.cluster = cluster;
    if (v[LEASE_STATE].number == STORE_NODE_ACTIVE)
        sqlite__run_judge(&s->connection, &node);
    if (node.fate == STORE_FATE_BURIED)
        v[LEASE_STATE].number = STORE_NODE_DEAD;
}

static int read_table(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                      int (*row)(void *data, const struct copy_value *values), void *data)
{
    struct sqlite_side *s = side_of(side);
    char sql[SQL_BYTES] = "SELECT 0";
    int rc = 0, step;
    add_columns(sql, table, false);
    size_t len = strlen(sql);
    snprintf(sql + len, sizeof sql - len, " FROM %s%s WHERE cluster_id = ?1",
             copy_sqlite_prefix(table), table->name);
    sqlite3_stmt *q = prepare(s, sql);
    if (q == NULL)
        return s->request.error;
    sqlite3_bind_int64(q, 1, cluster);
    while (rc == 0 && (step = sqlite3_step(q)) != SQLITE_DONE) {
        struct copy_value values[COPY_COLUMNS_MAX] = {0};
        if (step != SQLITE_ROW) {
            rc = fail(s);
            break;
        }
        for (size_t i = 0; i < table->columns_n; i++)
            values[i] = column(q, (int)i + 1, table->columns[i].type);
        if (table == &copy_tables[COPY_LEASES])
            judge(s, cluster, values);
        rc = row(data, values);
    }
    sqlite3_finalize(q);
    return rc;
}

static int now_ms(struct copy_side *side, int64_t *ms)
{
    (void)side;
    *ms = (int64_t)sqlite__now_ms();
    return 0;
}

static int timeline(struct copy_side *side, int64_t *number)
{
    (void)side;
    *number = 0;
    return 0;
}

/* ---- writing ---- */

static int add(struct copy_side *side, const char *name, struct copy_cluster *cluster)
{
    struct sqlite_side *s = side_of(side);
    sqlite3_stmt *q = prepare(s, "INSERT INTO cluster_meta (name, uid, partitions, schema_version,"
                                 " joins) VALUES (?1, ?2, ?3, ?4, ?5)");
    if (q == NULL)
        return s->request.error;
    sqlite__bind_string(q, 1, name);
    sqlite__bind_string(q, 2, cluster->uid);
    sqlite3_bind_int64(q, 3, COPY_PARTITIONS);
    sqlite3_bind_int64(q, 4, sqlite__schema_version());
    sqlite3_bind_int64(q, 5, cluster->joins);
    int rc = finish(s, q);
    cluster->id = sqlite3_last_insert_rowid(s->connection.db);
    return rc;
}

static int begin_write(struct copy_side *side, const struct copy_table *table, int64_t cluster)
{
    struct sqlite_side *s = side_of(side);
    char sql[SQL_BYTES];
    int rc = run(s, "BEGIN IMMEDIATE");
    if (rc != 0)
        return rc;
    snprintf(sql, sizeof sql, "INSERT INTO %s%s (cluster_id", copy_sqlite_prefix(table),
             table->name);
    add_columns(sql, table, false);
    size_t len = strlen(sql);
    snprintf(sql + len, sizeof sql - len, ") VALUES (?1");
    add_columns(sql, table, true);
    len = strlen(sql);
    snprintf(sql + len, sizeof sql - len, ")");
    s->table = table;
    s->insert = prepare(s, sql);
    if (s->insert == NULL)
        return s->request.error;
    sqlite3_bind_int64(s->insert, 1, cluster);
    return 0;
}

static int write_row(struct copy_side *side, const struct copy_value *values)
{
    struct sqlite_side *s = side_of(side);
    for (size_t i = 0; i < s->table->columns_n; i++) {
        enum copy_type type = s->table->columns[i].type;
        int at = (int)i + 2;
        if (values[i].null)
            sqlite3_bind_null(s->insert, at);
        else if (type == COPY_INT || type == COPY_BOOL || type == COPY_TIME)
            sqlite3_bind_int64(s->insert, at, values[i].number);
        else if (type == COPY_BYTES)
            sqlite__bind_blob(s->insert, at, values[i].bytes);
        else
            sqlite__bind_text(s->insert, at,
                              values[i].bytes.len > 0 ? values[i].bytes : troupe_bytes_of(""));
    }
    sqlite3_step(s->insert);
    return sqlite3_reset(s->insert) == SQLITE_OK ? 0 : fail(s);
}

static int end_write(struct copy_side *side)
{
    struct sqlite_side *s = side_of(side);
    sqlite3_finalize(s->insert);
    s->insert = NULL;
    int rc = run(s, "COMMIT");
    if (rc == 0) /* the log is copied back, or would grow as large as all that is copied */
        sqlite__checkpoint(&s->connection, NULL, NULL);
    return rc;
}

static int forget(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                  uint32_t first, uint32_t last)
{
    struct sqlite_side *s = side_of(side);
    char sql[SQL_BYTES];
    snprintf(sql, sizeof sql, "DELETE FROM %s%s WHERE cluster_id = ?1%s", copy_sqlite_prefix(table),
             table->name, table->has_partition_id ? " AND pid BETWEEN ?2 AND ?3" : "");
    sqlite3_stmt *q = prepare(s, sql);
    if (q == NULL)
        return s->request.error;
    sqlite3_bind_int64(q, 1, cluster);
    if (table->has_partition_id) {
        sqlite3_bind_int64(q, 2, first);
        sqlite3_bind_int64(q, 3, last);
    }
    return finish(s, q);
}

static int finish_cluster(struct copy_side *side, int64_t cluster, uint32_t partitions)
{
    struct sqlite_side *s = side_of(side);
    sqlite3_stmt *q =
        prepare(s, partitions == 0 ? "DELETE FROM cluster_meta WHERE id = ?1"
                                   : "UPDATE cluster_meta SET partitions = ?2 WHERE id = ?1");
    if (q == NULL)
        return s->request.error;
    sqlite3_bind_int64(q, 1, cluster);
    if (partitions != 0)
        sqlite3_bind_int64(q, 2, partitions);
    return finish(s, q);
}

/* ---- opening and closing ---- */

static void close_side(struct copy_side *side)
{
    struct sqlite_side *s = side_of(side);
    sqlite3_finalize(s->insert);
    /* An open transaction would leave the file marked as in use: see note.h. */
    if (s->connection.db != NULL && sqlite3_get_autocommit(s->connection.db) == 0)
        sqlite3_exec(s->connection.db, "ROLLBACK", NULL, NULL, NULL);
    sqlite__close(&s->connection);
    uv_mutex_destroy(&s->lock);
    free(s->config.path);
    free(s);
}

static const struct copy_ops ops = {
    .close = close_side,
    .begin_read = begin_read,
    .end_read = end_read,
    .find = find,
    .read = read_table,
    .now_ms = now_ms,
    .timeline = timeline,
    .add = add,
    .begin_write = begin_write,
    .write = write_row,
    .end_write = end_write,
    .forget = forget,
    .finish = finish_cluster,
};

int store_sqlite_copy_open(struct copy_side **side, const char *url, bool fresh,
                           char errmsg[STORE_ERRMSG_BYTES])
{
    struct sqlite_side *s = calloc(1, sizeof *s);
    if (s == NULL || uv_mutex_init(&s->lock) != 0) {
        free(s);
        snprintf(errmsg, STORE_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    s->side.ops = &ops;
    s->config.lock = &s->lock;
    s->connection.config = &s->config;
    s->connection.cache_kib = CACHE_KIB;
    s->request.op = STORE_OWNERS;
    int rc = sqlite__parse_url(url, &s->config.path, errmsg);
    if (rc == 0 && !fresh && access(s->config.path, F_OK) != 0) {
        snprintf(errmsg, STORE_ERRMSG_BYTES, "there is no file %.200s", s->config.path);
        rc = TROUPE_EINVAL;
    } else if (rc == 0) {
        sqlite__set_busy_timeout(&s->connection, BUSY_TIMEOUT_MS);
        rc = sqlite__open(&s->connection, &s->request);
        if (rc != 0)
            snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", s->request.errmsg);
    }
    if (rc == 0)
        *side = &s->side;
    else
        close_side(&s->side);
    return rc;
}

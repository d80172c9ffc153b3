/* One side of a copy: see storage/copy.h. Rows are read one by one as the server sends them, and
 * written by COPY in its text format. */
#include "storage/copy.h"
#include "storage/maintenance.h"

#include <inttypes.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/copy_line.h"
#include "storage/postgres/postgres.h"
#include "storage/store_impl.h"

enum { SQL_BYTES = 1536, NUMBER_BYTES = 40 };

struct pg_side {
    struct copy_side side;
    PGconn *pg;
    const struct copy_table *table; /* that is being written … */
    int64_t cluster;                /* … with this number in each row */
    struct pg_line line;            /* a row of it */
};

static struct pg_side *side_of(struct copy_side *side)
{
    return (struct pg_side *)(void *)side; /* the first member */
}

static int fail(struct pg_side *s)
{
    const char *text = PQerrorMessage(s->pg);
    snprintf(s->side.errmsg, sizeof s->side.errmsg, "%.*s", (int)strcspn(text, "\n"),
             text[0] == '\0' ? "unexpected response from the server" : text);
    return TROUPE_EUNAVAILABLE;
}

/* Takes the result, which must be of that status. */
static int check(struct pg_side *s, PGresult *result, ExecStatusType wanted)
{
    int rc = PQresultStatus(result) == wanted ? 0 : fail(s);
    PQclear(result);
    return rc;
}

static int run(struct pg_side *s, const char *sql)
{
    return check(s, PQexec(s->pg, sql), PGRES_COMMAND_OK);
}

/* ---- reading ---- */

static int begin_read(struct copy_side *side)
{
    return run(side_of(side),
               "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; " PG_PATIENT_SETTINGS);
}

static int end_read(struct copy_side *side)
{
    return run(side_of(side), "COMMIT");
}

static int64_t number_at(const PGresult *r, int row, int column)
{
    return (int64_t)pg_get_int(r, row, column);
}

/* The one row of a query; NULL: the side has its error. */
static PGresult *ask(struct pg_side *s, const char *sql, const char *parameter)
{
    PGresult *r = PQexecParams(s->pg, sql, parameter == NULL ? 0 : 1, NULL, &parameter, NULL, NULL,
                               1 /* binary */);
    if (PQresultStatus(r) == PGRES_TUPLES_OK)
        return r;
    fail(s);
    PQclear(r);
    return NULL;
}

static void copy_text(char *to, size_t size, const PGresult *r, int column)
{
    struct troupe_bytes text = pg_get_bytes(r, 0, column);
    snprintf(to, size, "%.*s", (int)text.len, (const char *)text.data);
}

static int find(struct copy_side *side, const char *cluster, struct copy_cluster *out)
{
    PGresult *r =
        ask(side_of(side),
            "SELECT id::int8, uid, partitions::int8, joins, " MAINTENANCE_MAPPED_KIND(
                "troupe.kind_entry", "c.id") " FROM"
                                             " troupe.cluster_meta c WHERE name = $1::text",
            cluster);
    *out = (struct copy_cluster){0};
    if (r == NULL)
        return TROUPE_EUNAVAILABLE;
    if (PQntuples(r) == 1) {
        out->id = number_at(r, 0, 0);
        copy_text(out->uid, sizeof out->uid, r, 1);
        out->partitions = (uint32_t)number_at(r, 0, 2);
        out->joins = number_at(r, 0, 3);
        copy_text(out->mapped, sizeof out->mapped, r, 4);
    }
    PQclear(r);
    return 0;
}

static struct copy_value column(const PGresult *r, int at, enum copy_type type)
{
    struct copy_value v = {.null = PQgetisnull(r, 0, at) != 0};
    if (type == COPY_INT || type == COPY_BOOL || type == COPY_TIME)
        v.number = v.null ? 0 : number_at(r, 0, at);
    else if (!v.null)
        v.bytes = pg_get_bytes(r, 0, at);
    return v;
}

/* Reads what the server sends, also when nobody wants any more of it. */
static int read_rows(struct pg_side *s, const struct copy_table *table,
                     int (*row)(void *data, const struct copy_value *values), void *data)
{
    PGresult *r;
    int rc = 0;
    while ((r = PQgetResult(s->pg)) != NULL) {
        struct copy_value values[COPY_COLUMNS_MAX] = {0};
        if (rc == 0 && PQresultStatus(r) == PGRES_SINGLE_TUPLE) {
            for (size_t i = 0; i < table->columns_n; i++)
                values[i] = column(r, (int)i + 1, table->columns[i].type);
            rc = row(data, values);
        } else if (rc == 0 && PQresultStatus(r) != PGRES_TUPLES_OK) {
            rc = fail(s);
        }
        PQclear(r);
    }
    return rc;
}

static int read_table(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                      int (*row)(void *data, const struct copy_value *values), void *data)
{
    struct pg_side *s = side_of(side);
    char sql[SQL_BYTES] = "SELECT 0";
    for (size_t i = 0; i < table->columns_n; i++) {
        size_t len = strlen(sql);
        const char *name = table->columns[i].name;
        if (table->columns[i].type == COPY_TIME)
            snprintf(sql + len, sizeof sql - len,
                     ", CASE WHEN %s = '-infinity' THEN 0 ELSE"
                     " floor(extract(epoch FROM %s) * 1000) END::int8",
                     name, name);
        else
            snprintf(sql + len, sizeof sql - len, ", %s%s", name,
                     table->columns[i].type == COPY_INT    ? "::int8"
                     : table->columns[i].type == COPY_BOOL ? "::int4::int8"
                                                           : "");
    }
    size_t len = strlen(sql);
    snprintf(sql + len, sizeof sql - len, " FROM troupe.%s WHERE cluster_id = %" PRId64,
             table->name, cluster);
    if (!PQsendQueryParams(s->pg, sql, 0, NULL, NULL, NULL, NULL, 1) || !PQsetSingleRowMode(s->pg))
        return fail(s);
    return read_rows(s, table, row, data);
}

static int ask_number(struct copy_side *side, const char *sql, int64_t *number)
{
    PGresult *r = ask(side_of(side), sql, NULL);
    if (r == NULL)
        return TROUPE_EUNAVAILABLE;
    *number = PQntuples(r) == 1 ? number_at(r, 0, 0) : 0;
    PQclear(r);
    return 0;
}

static int now_ms(struct copy_side *side, int64_t *ms)
{
    return ask_number(side, "SELECT (extract(epoch FROM clock_timestamp()) * 1000)::int8", ms);
}

static int timeline(struct copy_side *side, int64_t *number)
{
    return ask_number(side, "SELECT troupe.epoch_floor() >> 40", number);
}

/* ---- writing ---- */

static int begin_change(struct pg_side *s)
{
    return run(s, "BEGIN ISOLATION LEVEL READ COMMITTED; " PG_PATIENT_SETTINGS);
}

static int add(struct copy_side *side, const char *name, struct copy_cluster *cluster)
{
    struct pg_side *s = side_of(side);
    char partitions[NUMBER_BYTES], joins[NUMBER_BYTES];
    snprintf(partitions, sizeof partitions, "%d", COPY_PARTITIONS);
    snprintf(joins, sizeof joins, "%" PRId64, cluster->joins);
    const char *const values[] = {name, cluster->uid, partitions, joins};
    int rc = begin_change(s);
    if (rc != 0)
        return rc;
    PGresult *r = PQexecParams(s->pg,
                               "INSERT INTO troupe.cluster_meta (name, uid, partitions,"
                               " schema_version, joins)"
                               " VALUES ($1, $2, $3, 1, $4) RETURNING id::int8",
                               4, NULL, values, NULL, NULL, 1);
    if (PQresultStatus(r) == PGRES_TUPLES_OK)
        cluster->id = number_at(r, 0, 0);
    rc = check(s, r, PGRES_TUPLES_OK);
    return rc == 0 ? run(s, "COMMIT") : rc;
}

static int begin_write(struct copy_side *side, const struct copy_table *table, int64_t cluster)
{
    struct pg_side *s = side_of(side);
    char sql[SQL_BYTES];
    int rc = begin_change(s);
    if (rc != 0)
        return rc;
    snprintf(sql, sizeof sql, "COPY troupe.%s (cluster_id", table->name);
    for (size_t i = 0; i < table->columns_n; i++) {
        size_t len = strlen(sql);
        snprintf(sql + len, sizeof sql - len, ", %s", table->columns[i].name);
    }
    size_t len = strlen(sql);
    snprintf(sql + len, sizeof sql - len, ") FROM STDIN");
    s->table = table;
    s->cluster = cluster;
    return check(s, PQexec(s->pg, sql), PGRES_COPY_IN);
}

static int write_row(struct copy_side *side, const struct copy_value *values)
{
    struct pg_side *s = side_of(side);
    int rc = pg_line_make(&s->line, s->cluster, s->table, values);
    if (rc != 0)
        snprintf(s->side.errmsg, sizeof s->side.errmsg, "out of memory");
    else if (PQputCopyData(s->pg, s->line.text, (int)s->line.len) != 1)
        rc = fail(s);
    return rc;
}

static int end_write(struct copy_side *side)
{
    struct pg_side *s = side_of(side);
    PGresult *r;
    int rc = PQputCopyEnd(s->pg, NULL) == 1 ? 0 : fail(s);
    while ((r = PQgetResult(s->pg)) != NULL) {
        if (rc == 0 && PQresultStatus(r) != PGRES_COMMAND_OK)
            rc = fail(s);
        PQclear(r);
    }
    return rc == 0 ? run(s, "COMMIT") : rc;
}

static int forget(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                  uint32_t first, uint32_t last)
{
    char sql[SQL_BYTES], partition_ids[64] = "";
    if (table->has_partition_id)
        snprintf(partition_ids, sizeof partition_ids, " AND pid BETWEEN %u AND %u", first, last);
    snprintf(sql, sizeof sql,
             PG_READ_COMMITTED "; DELETE FROM troupe.%s WHERE cluster_id = %" PRId64 "%s",
             table->name, cluster, partition_ids);
    return run(side_of(side), sql);
}

static int finish(struct copy_side *side, int64_t cluster, uint32_t partitions)
{
    char sql[SQL_BYTES];
    if (partitions == 0)
        snprintf(sql, sizeof sql,
                 PG_READ_COMMITTED "; DELETE FROM troupe.cluster_meta WHERE id = %" PRId64,
                 cluster);
    else /* under the lock of node_register, so that no registration straddles the change */
        snprintf(sql, sizeof sql,
                 PG_READ_COMMITTED
                 "; SELECT pg_advisory_xact_lock(hashtext('troupe.cluster'), hashtext(name))"
                 " FROM troupe.cluster_meta WHERE id = %" PRId64
                 "; UPDATE troupe.cluster_meta SET partitions = %u WHERE id = %" PRId64,
                 cluster, partitions, cluster);
    return run(side_of(side), sql);
}

/* ---- opening and closing ---- */

static void close_side(struct copy_side *side)
{
    struct pg_side *s = side_of(side);
    PQfinish(s->pg);
    free(s->line.text);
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
    .finish = finish,
};

int store_postgres_copy_open(struct copy_side **side, const char *url, bool fresh,
                             char errmsg[STORE_ERRMSG_BYTES])
{
    int rc = store_postgres_require_schema(url, fresh, errmsg);
    if (rc != 0)
        return rc;
    struct pg_side *s = calloc(1, sizeof *s);
    if (s == NULL) {
        snprintf(errmsg, STORE_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    s->side.ops = &ops;
    rc = pg_connect_now(&s->pg, url, "troupe copy", errmsg);
    if (rc == 0)
        *side = &s->side;
    else
        close_side(&s->side);
    return rc;
}

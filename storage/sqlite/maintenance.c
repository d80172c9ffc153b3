/* Recovering and dropping clusters: the statements in the words of SQLite (storage/maintenance.h).
 */
#include "storage/maintenance.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/request.h"
#include "storage/sqlite/sqlite.h"
#include "storage/store_impl.h"

enum { BUSY_TIMEOUT_MS = 30000 /* of waiting for other programs */ };

#define ID      "(SELECT id FROM cluster_meta WHERE name = $cluster)"
#define ACTIVE  " FROM node_lease l WHERE l.cluster_id = " ID " AND l.state = 0"
#define RENEWAL "l.name || ' ' || l.generation || ' ' || l.renew_seq"

/* 2^8 for each second since the begin of 2026: no partition changes its owner as often as that for
 * long, and it stays below 2^40, where epochs of SQLite end. */
#define EPOCH_OF_NOW "((unixepoch() - 1767225600) << 8)"
#define EPOCH_KNOWN  "(SELECT max(epoch) FROM partition WHERE cluster_id = " ID ")"

#define TAKEN                                                                                      \
    " FROM entity e CROSS JOIN troupe_keeper USING (cluster_id, kind, id) CROSS JOIN troupe_map "  \
    "USING (cluster_id, kind) WHERE cluster_id = " ID                                              \
    " AND keeper = 'troupe' AND in_sql NOT NULL AND out_sql NOT NULL"

#define FROM_OF(table) "DELETE FROM " table " WHERE cluster_id = " ID ";"

static const struct maintenance_sql SQL = {
    .begin = "BEGIN IMMEDIATE",
    .count = "SELECT count(*) FROM cluster_meta WHERE name = $cluster",
    .partitions = "SELECT partitions FROM cluster_meta WHERE name = $cluster",
    .names = "SELECT group_concat(quote(name), ', ') FROM cluster_meta",
    .look = "SELECT coalesce(group_concat(quote(" RENEWAL "), ', '), '''''')" ACTIVE,
    .news = "SELECT group_concat(l.name, ', ')" ACTIVE " AND " RENEWAL " NOT IN ($seen)",
    .held = "SELECT group_concat(l.name, ', ')" ACTIVE,
    .recover = "UPDATE cluster_meta SET incarnation = max(" EPOCH_OF_NOW
               ", ((max(incarnation, " EPOCH_KNOWN ") >> 8) + 1) << 8) WHERE name = $cluster;"
               "UPDATE partition SET epoch = (SELECT incarnation FROM cluster_meta"
               " WHERE name = $cluster), hold = 0 WHERE cluster_id = " ID ";"
               "UPDATE node_lease SET state = 2 WHERE cluster_id = " ID " AND state = 0;"
               "SELECT incarnation FROM cluster_meta WHERE name = $cluster",
    .recover_maps = "UPDATE troupe_restored SET guarded = 0 WHERE cluster_id = " ID ";"
                    "INSERT OR IGNORE INTO troupe_restored SELECT cluster_id, kind, e.id, epoch, "
                    "version, deleted, state, dedup, NULL, 0" TAKEN ";"
                    "REPLACE INTO troupe_behind (cluster_id, kind, id, pid, due_at) SELECT "
                    "cluster_id, kind, e.id, pid, 0" TAKEN,
    .mapped = "SELECT " MAINTENANCE_MAPPED_KIND("troupe_kind_entry", ID),
    .entities = "SELECT count(*) FROM entity WHERE cluster_id = " ID " AND NOT deleted",
    .drop = FROM_OF("troupe_kind_entry") FROM_OF("troupe_kind_layout") FROM_OF("troupe_index_row")
        FROM_OF("troupe_index_state") FROM_OF("troupe_index_change") FROM_OF("troupe_entry")
            FROM_OF("troupe_collection") FROM_OF("troupe_conflict") FROM_OF("troupe_restored")
                FROM_OF("wake") FROM_OF("entity") FROM_OF("blame") FROM_OF("purge_mark")
                    FROM_OF("node_death") FROM_OF("partition_history") FROM_OF("partition")
                        FROM_OF("node_lease") "DELETE FROM cluster_meta WHERE name = $cluster",
};

static int keep_value(void *data, int n, char **values, char **names)
{
    char **value = data;
    (void)names;
    free(*value);
    *value = strdup(n > 0 && values[0] != NULL ? values[0] : "");
    return *value == NULL;
}

static char *execute(void *connection, const char *sql, char errmsg[STORE_ERRMSG_BYTES])
{
    sqlite3 *db = ((struct sqlite_connection *)connection)->db;
    char *value = strdup("");
    if (sqlite3_exec(db, sql, keep_value, &value, NULL) == SQLITE_OK)
        return value;
    snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", sqlite3_errmsg(db));
    free(value);
    return NULL;
}

static char *compare(void *connection, char errmsg[STORE_ERRMSG_BYTES])
{
    struct store_request request = {.op = STORE_TABLES_READ};
    char *text = NULL;
    size_t size;
    FILE *lines = open_memstream(&text, &size);
    int rc = lines == NULL ? store__fail_memory(&request)
                           : sqlite__report_restored(connection, &request, lines);
    if (lines != NULL)
        fclose(lines);
    if (rc == 0)
        return text;
    snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", request.errmsg);
    free(text);
    return NULL;
}

struct listener {
    store_report_cb report;
    void *data;
};

/* Tells what is odd about the file. */
static void on_log(void *data, enum store_log_level level, const char *text)
{
    const struct listener *l = data;
    if (level >= STORE_LOG_WARN)
        l->report(l->data, text);
}

int store_sqlite_maintenance(const char *url, const char *cluster,
                             store_maintenance_fn *maintenance, store_report_cb report, void *data,
                             char errmsg[STORE_ERRMSG_BYTES])
{
    struct listener listener = {.report = report, .data = data};
    char name[STORE_NAME_BYTES_MAX + 1];
    uv_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    snprintf(name, sizeof name, "%s", cluster);
    struct sqlite_config config = {.cluster = name,
                                   .lock = &lock,
                                   .report = report,
                                   .report_data = data,
                                   .log = on_log,
                                   .log_data = &listener};
    struct sqlite_connection connection = {.config = &config, .cache_kib = 2048};
    struct store_request request = {.op = STORE_OWNERS};
    int rc = sqlite__parse_url(url, &config.path, errmsg);
    if (rc != 0)
        return rc;
    sqlite__set_busy_timeout(&connection, BUSY_TIMEOUT_MS);
    if (access(config.path, F_OK) != 0)
        rc = store__fail(&request, TROUPE_EUNAVAILABLE, "there is no file %s", config.path);
    else
        rc = sqlite__open(&connection, &request);
    if (rc == 0)
        rc = maintenance(
            &(struct maintenance_db){
                .sql = &SQL, .db = &connection, .execute = execute, .compare = compare},
            cluster, report, data, errmsg);
    else
        snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", request.errmsg);
    sqlite__close(&connection);
    free(config.path);
    return rc;
}

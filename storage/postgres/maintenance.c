/* Recovering and dropping clusters: the statements in the words of Postgres
 * (storage/maintenance.h). */
#include <stdio.h>
#include <string.h>

#include "storage/maintenance.h"
#include "storage/postgres/postgres.h"
#include "storage/store_impl.h"

#define ID      "(SELECT id FROM troupe.cluster_meta WHERE name = $cluster)"
#define ACTIVE  " FROM troupe.node_lease l WHERE l.cluster_id = " ID " AND l.state = 0"
#define RENEWAL "l.name || ' ' || l.generation || ' ' || l.renew_seq"

/* Seconds since the begin of 2026, in the upper 31 bits. What came after the backup began at an
 * epoch that was made in the same way, or at a timeline; since then each failover and each restore
 * under running nodes has added 2^40, which are 256 seconds. So an epoch of now is beyond, unless
 * they came more often than that all the time. */
#define EPOCH_OF_NOW "((extract(epoch FROM clock_timestamp())::int8 - 1767225600) << 32)"
#define EPOCH_KNOWN                                                                                \
    "greatest(troupe.epoch_floor(" ID "), (SELECT max(p.epoch) FROM troupe.partition p"            \
    " WHERE p.cluster_id = " ID "))"

/* Of all runs that may have a save under way. */
#define RUN_KEYS                                                                                   \
    "SELECT troupe.run_key($cluster, name, generation) FROM troupe.node_lease"                     \
    " WHERE cluster_id = " ID " UNION SELECT troupe.run_key($cluster, owner, owner_generation)"    \
    " FROM troupe.partition WHERE cluster_id = " ID " AND owner IS NOT NULL"

#define FROM_OF(table) "DELETE FROM troupe." table " WHERE cluster_id = " ID ";"

static const struct maintenance_sql SQL = {
    .begin = "BEGIN ISOLATION LEVEL READ COMMITTED; " PG_PATIENT_SETTINGS
             "; SET LOCAL lock_timeout = 5000;"
             "SELECT pg_advisory_xact_lock(hashtext('troupe.cluster'), hashtext($cluster));"
             "SELECT troupe.run_lock(k) FROM (" RUN_KEYS " ORDER BY 1) keys (k);"
             "SELECT 1 FROM troupe.partition WHERE cluster_id = " ID " ORDER BY pid FOR UPDATE;"
             "SELECT 1 FROM troupe.node_lease WHERE cluster_id = " ID " ORDER BY name COLLATE \"C\""
             " FOR UPDATE",
    .count = "SELECT count(*) FROM troupe.cluster_meta WHERE name = $cluster",
    .partitions = "SELECT partitions FROM troupe.cluster_meta WHERE name = $cluster",
    .names = "SELECT string_agg(quote_literal(name), ', ' ORDER BY name) FROM troupe.cluster_meta",
    .look = PG_READ_COMMITTED "; SELECT coalesce(string_agg(quote_literal(" RENEWAL
                              "), ', '), '''''')" ACTIVE,
    .news =
        "SELECT string_agg(l.name, ', ' ORDER BY l.name)" ACTIVE " AND " RENEWAL " NOT IN ($seen)",
    .held = "SELECT string_agg(l.name, ', ' ORDER BY l.name)" ACTIVE,
    .recover = "UPDATE troupe.cluster_meta SET incarnation = greatest(" EPOCH_OF_NOW
               ", ((" EPOCH_KNOWN " >> 32) + 1) << 32) - troupe.epoch_floor()"
               " WHERE name = $cluster;"
               "UPDATE troupe.partition SET epoch = (SELECT troupe.epoch_floor(" ID ")),"
               " hold = 0 WHERE cluster_id = " ID ";"
               "UPDATE troupe.node_lease SET state = 2 WHERE cluster_id = " ID " AND state = 0;"
               "SELECT troupe.epoch_floor(" ID ")",
    .recover_maps = "SELECT troupe.recover_maps(" ID ")",
    .mapped = "SELECT " MAINTENANCE_MAPPED_KIND("troupe.kind_entry", ID),
    .entities = "SELECT count(*) FROM troupe.entity WHERE cluster_id = " ID " AND NOT deleted",
    .drop = FROM_OF("kind_entry") FROM_OF("kind_layout") FROM_OF("index_row") FROM_OF("index_state")
        FROM_OF("index_change") FROM_OF("entry") FROM_OF("collection") FROM_OF("conflict")
            FROM_OF("restored") FROM_OF("behind") FROM_OF("changed") FROM_OF("keeper")
                FROM_OF("gate") FROM_OF("wrote") FROM_OF("wake") FROM_OF("entity") FROM_OF("blame")
                    FROM_OF("purge_mark") FROM_OF("node_death") FROM_OF("partition_history")
                        FROM_OF("partition") FROM_OF(
                            "node_lease") "DELETE FROM troupe.cluster_meta WHERE name = $cluster",
};

static void tell_error(const PGresult *result, PGconn *pg, char errmsg[STORE_ERRMSG_BYTES])
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE), *text = PQerrorMessage(pg);
    bool older = state != NULL && (strncmp(state, "42", 2) == 0 || strncmp(state, "3F", 2) == 0);
    snprintf(errmsg, STORE_ERRMSG_BYTES, "%s%.*s",
             older ? "the schema does not match this program (run: troupe-node migrate), or the "
                     "role lacks a privilege: "
                   : "",
             (int)strcspn(text, "\n"), text);
}

static char *execute(void *db, const char *sql, char errmsg[STORE_ERRMSG_BYTES])
{
    PGresult *result = PQexec(db, sql);
    ExecStatusType status = PQresultStatus(result);
    char *value = NULL;
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
        tell_error(result, db, errmsg);
    else if ((value = strdup(PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "")) == NULL)
        snprintf(errmsg, STORE_ERRMSG_BYTES, "out of memory");
    PQclear(result);
    return value;
}

int store_postgres_maintenance(const char *url, const char *cluster,
                               store_maintenance_fn *maintenance, store_report_cb report,
                               void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    PGconn *pg;
    int rc = pg_connect_now(&pg, url, "troupe care", errmsg);
    if (rc == 0)
        rc = maintenance(&(struct maintenance_db){.sql = &SQL, .db = pg, .execute = execute},
                         cluster, report, data, errmsg);
    PQfinish(pg);
    return rc;
}

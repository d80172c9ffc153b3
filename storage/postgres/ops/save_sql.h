/* SQL that saves and commits of transactions share. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_SAVE_SQL_H
#define TROUPE_STORAGE_POSTGRES_OPS_SAVE_SQL_H

/* The fence of save_own (functions_saves.sql) as an expression: the cluster's id, or NULL. $1 to $5
 * are those of pg_add_own_fence. The snapshot is older than the lock, so a takeover may have
 * committed in between. But xmax does not depend on the snapshot: if it is still 0 once the lock is
 * held, nobody has changed the lease's row, and a new snapshot would show the same. CASE ensures
 * that order. */
#define PG_RUN_CLUSTER(name, generation, takeovers)                                                \
    "(SELECT CASE WHEN pg_try_advisory_xact_lock_shared(hashtext('troupe.run'),"                   \
    " troupe.run_key($1, " name ", " generation ")) THEN"                                          \
    " (SELECT l.cluster_id FROM troupe.node_lease l WHERE l.cluster_id = (SELECT c.id"             \
    " FROM troupe.cluster_meta c WHERE c.name = $1 AND $5 IN (0, c.tableoid::int8))"               \
    " AND l.name = " name " AND l.generation = " generation " AND l.state = 0"                     \
    " AND l.takeovers = " takeovers " AND l.xmax = '0') END)"
#define PG_OWN_CLUSTER PG_RUN_CLUSTER("$2", "$3", "$4")

#endif

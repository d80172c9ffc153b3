/* The statements of CLAIM and HOLD. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_HOLD_SQL_H
#define TROUPE_STORAGE_POSTGRES_OPS_HOLD_SQL_H

/* Keeps held partitions and those of other active runs out of partition_claim, which would wait for
 * their locks. The last two columns are the owner and the hold: both NULL for a claimed partition,
 * and only the hold for a missed one. */
#define PG_CLAIM_SQL                                                                               \
    "WITH held AS MATERIALIZED (SELECT * FROM troupe.partition WHERE NOT $5 AND hold > 0 "         \
    "AND pid = ANY ($4) AND cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)), "  \
    "claim AS MATERIALIZED (SELECT * FROM troupe.partition_claim($1, $2, $3, "                     \
    "ARRAY(SELECT unnest($4::int4[]) EXCEPT SELECT pid FROM held "                                 \
    "EXCEPT SELECT pid FROM troupe.partition WHERE pid = ANY ($4) "                                \
    "AND cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1) "                       \
    "AND (owner, owner_generation) <> ($2, $3) "                                                   \
    "AND ((cluster_id, owner, owner_generation) IN (SELECT cluster_id, name, generation "          \
    "FROM troupe.node_lease WHERE state = 0)) IS TRUE ORDER BY 1), $5)) "                          \
    "SELECT *, NULL::text, NULL::int8 FROM claim UNION ALL "                                       \
    "SELECT r_pid, r_epoch, r_epoch, r_owner, NULL FROM troupe.partition_missed($1, $2, "          \
    "ARRAY(SELECT unnest($4::int4[]) EXCEPT SELECT r_pid FROM claim EXCEPT SELECT pid FROM held "  \
    "WHERE troupe.run_takeovers(cluster_id, owner, owner_generation) IS NULL)) "                   \
    "WHERE EXISTS (SELECT FROM claim) UNION ALL "                                                  \
    "SELECT pid, epoch, epoch, owner, hold FROM held WHERE EXISTS (SELECT FROM claim) "            \
    "AND troupe.run_takeovers(cluster_id, owner, owner_generation) IS NULL ORDER BY 1 "

#define PG_HOLD_ROWS(condition, locking)                                                           \
    "(SELECT p.* FROM asked a CROSS JOIN LATERAL (SELECT q.pid FROM troupe.partition q "           \
    "WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = a.pid AND q.epoch = a.epoch "             \
    "AND q.owner = $2 AND ($3 = 1 OR q.hold > 0) " locking ") p WHERE " condition ")"
#define PG_HOLDS_CHANGED PG_HOLD_ROWS("$3 <> 2", "FOR NO KEY UPDATE")
#define PG_HOLDS_RENEWED PG_HOLD_ROWS("$3 = 2", "FOR NO KEY UPDATE SKIP LOCKED")
#define PG_HOLDS_FOUND   PG_HOLD_ROWS("$3 = 2", "OFFSET 0")

/* $3 is an enum store_hold_what. One locked row must not stop the renewal of the other holds. */
#define PG_HOLD_SQL                                                                                \
    "WITH c AS (SELECT id FROM troupe.cluster_meta WHERE name = $1), "                             \
    "asked AS MATERIALIZED (SELECT * FROM unnest($4::int4[], $5::int8[]) u (pid, epoch) "          \
    "ORDER BY pid), "                                                                              \
    "changed AS (UPDATE troupe.partition "                                                         \
    "SET hold = CASE WHEN $3 = 3 OR hold < 0 THEN -1 ELSE hold + 1 END "                           \
    "WHERE cluster_id = (SELECT id FROM c) "                                                       \
    "AND pid = ANY (ARRAY" PG_HOLDS_CHANGED " || ARRAY" PG_HOLDS_RENEWED ") RETURNING pid) "       \
    "SELECT pid IN (SELECT pid FROM changed) OR pid IN " PG_HOLDS_FOUND " FROM asked ORDER BY pid"

#endif

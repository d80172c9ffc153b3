/* The statements of a save. Which of them are sent, and what they answer, is in save.c. */
#include "storage/postgres/ops/save_sql.h"

#include "storage/postgres/ops/entries.h"

/* The fence holds the partition rows FOR SHARE until the commit: a claim waits for us, or we
 * see the claim (the locked row is read again after a wait). FOR KEY SHARE would not do: a
 * claim changes no key.
 * Written so that no planner can join the batch to the partitions by comparing all with all,
 * which one without statistics, or with a generic plan, likes to do, and then 1,000 rows take
 * 100 ms: LATERAL … FOR SHARE is a lookup by key for each partition, in order; IN … IS TRUE
 * is a lookup in a hash table for each row.
 * The run's lock is not needed for the fence. Saves queue there so that they cannot starve a claim,
 * which FOR SHARE lets them pass, and go on without it if somebody keeps it. */
#define SAVE(plans_column, plans_array, returning, wakes, and_wakes, waits)                        \
    "WITH c AS MATERIALIZED (SELECT id, tableoid, troupe.run_share(troupe.run_key($1, $2, "        \
    "$3), " waits ") AS holder FROM troupe.cluster_meta WHERE name = $1), "                        \
    "fence AS MATERIALIZED ("                                                                      \
    " SELECT p.pid FROM"                                                                           \
    " (SELECT * FROM unnest($4::int4[], $5::int8[]) u (pid, epoch) ORDER BY pid) b"                \
    " CROSS JOIN LATERAL (SELECT q.pid FROM troupe.partition q"                                    \
    " WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = b.pid AND q.epoch = b.epoch"             \
    " AND q.owner = $2 AND q.owner_generation = $3 FOR SHARE OF q) p), "                           \
    "ins AS ("                                                                                     \
    " INSERT INTO troupe.entity AS e (cluster_id, pid, kind, id, epoch, version, deleted, state,"  \
    " dedup" plans_column ", saved_at)"                                                            \
    " SELECT (SELECT id FROM c), r.*, now() FROM unnest($6::int4[], $7::text[], $8::bytea[],"      \
    " $9::int8[], $10::int8[], $11::bool[], $12::bytea[], $13::bytea[]" plans_array ")"            \
    " r (pid, kind, id, epoch, version, deleted, state, dedup" plans_column ")"                    \
    " WHERE r.version >= 0 AND (r.pid IN (SELECT f.pid FROM fence f)) IS TRUE"                     \
    " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET epoch = excluded.epoch,"               \
    " version = excluded.version, deleted = excluded.deleted, state = excluded.state,"             \
    " dedup = excluded.dedup, saved_at = excluded.saved_at, plans = excluded.plans"                \
    " WHERE (e.epoch, e.version) <= (excluded.epoch, excluded.version)"                            \
    " RETURNING " returning ")" wakes " SELECT -1, (SELECT count(*) FROM ins)" and_wakes           \
    ", (SELECT tableoid::int8 FROM c), (SELECT troupe.run_takeovers(id, $2, $3) FROM c),"          \
    " (SELECT holder FROM c) UNION ALL SELECT f.pid, 0, 0, 0, NULL FROM fence f ORDER BY 1"

/* When the entities of rows that were applied must wake; due_ms 0: not any more. Whoever changes a
 * wake has locked its entity's row before. */
#define SAVE_WAKES                                                                                 \
    ", told AS MATERIALIZED ("                                                                     \
    " SELECT t.* FROM unnest($15::int4[], $16::text[], $17::bytea[], $18::int8[], $19::int4[],"    \
    " $20::int4[], $21::int4[]) t (pid, kind, id, due_ms, reminders_n, sends_n, parked_n)"         \
    " WHERE ((t.pid, t.kind, t.id) IN (SELECT i.pid, i.kind, i.id FROM ins i)) IS TRUE), "         \
    "put AS ("                                                                                     \
    " INSERT INTO troupe.wake (cluster_id, pid, kind, id, due_ms, reminders_n, sends_n, parked_n)" \
    " SELECT (SELECT id FROM c), t.* FROM told t WHERE t.due_ms > 0"                               \
    " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET due_ms = excluded.due_ms,"             \
    " reminders_n = excluded.reminders_n, sends_n = excluded.sends_n,"                             \
    " parked_n = excluded.parked_n), "                                                             \
    "gone AS ("                                                                                    \
    " SELECT troupe.wake_drop((SELECT id FROM c), array_agg(t.pid), array_agg(t.kind),"            \
    " array_agg(t.id)) AS zero FROM told t WHERE t.due_ms = 0 HAVING count(*) > 0)"

/* By key, row for row, as in the fence. */
#define ROWS_OF(table, columns, locking)                                                           \
    "SELECT k.ord, e.* FROM k CROSS JOIN LATERAL (SELECT " columns " FROM troupe." table " q"      \
    " WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = k.pid AND q.kind = k.kind"               \
    " AND q.id = k.id" locking ") e"
#define ROWS_THERE  ROWS_OF("entity", "q.xmax AS by", "")
#define ROWS_FREE   ROWS_OF("entity", "1", " FOR NO KEY UPDATE OF q SKIP LOCKED")
#define WAKES_THERE ROWS_OF("wake", "q.xmax AS by", "")
#define WAKES_FREE  ROWS_OF("wake", "1", " FOR UPDATE OF q SKIP LOCKED")
#define HOLDER      PG_BACKEND_TEXT("a")

/* A save that waits for no row that somebody else has locked, be it an entity's, its wake or its
 * partition's: SKIP LOCKED leaves those out, and what can be seen and is not locked by us then is
 * locked by others. In xmax stands the transaction that has it, and pg_locks knows whose that is.
 * It costs more than the other statements, and is sent only when one of those has met such a row.
 * The last column of its answer tells who has a row. */
#define SAVE_AROUND                                                                                \
    "WITH c AS MATERIALIZED (SELECT id, tableoid FROM troupe.cluster_meta WHERE name = $1), "      \
    "held AS MATERIALIZED ("                                                                       \
    " SELECT q.pid, q.xmax AS by FROM unnest($4::int4[], $5::int8[]) b (pid, epoch)"               \
    " JOIN troupe.partition q ON q.cluster_id = (SELECT id FROM c) AND q.pid = b.pid"              \
    " AND q.epoch = b.epoch AND q.owner = $2 AND q.owner_generation = $3), "                       \
    "fence AS MATERIALIZED ("                                                                      \
    " SELECT p.pid FROM"                                                                           \
    " (SELECT * FROM unnest($4::int4[], $5::int8[]) u (pid, epoch) ORDER BY pid) b"                \
    " CROSS JOIN LATERAL (SELECT q.pid FROM troupe.partition q"                                    \
    " WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = b.pid AND q.epoch = b.epoch"             \
    " AND q.owner = $2 AND q.owner_generation = $3 FOR SHARE OF q SKIP LOCKED) p), "               \
    "k AS MATERIALIZED (SELECT u.* FROM unnest($6::int4[], $7::text[], $8::bytea[])"               \
    " WITH ORDINALITY u (pid, kind, id, ord) WHERE u.pid IN (SELECT h.pid FROM held h)), "         \
    "there AS MATERIALIZED (" ROWS_THERE "), "                                                     \
    "free AS MATERIALIZED (" ROWS_FREE "), "                                                       \
    "wakes_there AS MATERIALIZED (" WAKES_THERE "), "                                              \
    "wakes_free AS MATERIALIZED (" WAKES_FREE "), "                                                \
    "locked AS MATERIALIZED ("                                                                     \
    " SELECT t.ord, t.by FROM there t WHERE t.ord NOT IN (SELECT f.ord FROM free f) UNION ALL"     \
    " SELECT t.ord, t.by FROM wakes_there t WHERE t.ord NOT IN (SELECT f.ord FROM wakes_free f)"   \
    " UNION ALL SELECT k.ord, h.by FROM k JOIN held h ON h.pid = k.pid"                            \
    " WHERE h.pid NOT IN (SELECT f.pid FROM fence f)), "                                           \
    "holder AS MATERIALIZED ("                                                                     \
    " SELECT l.transactionid AS by, " HOLDER " AS who FROM pg_locks l"                             \
    " LEFT JOIN pg_stat_activity a ON a.pid = l.pid WHERE l.locktype = 'transactionid'"            \
    " AND l.granted AND l.mode = 'ExclusiveLock' AND EXISTS (SELECT FROM locked)), "               \
    "ins AS ("                                                                                     \
    " INSERT INTO troupe.entity AS e (cluster_id, pid, kind, id, epoch, version, deleted, state,"  \
    " dedup, plans, saved_at)"                                                                     \
    " SELECT (SELECT id FROM c), r.pid, r.kind, r.id, r.epoch, r.version, r.deleted, r.state,"     \
    " r.dedup, r.plans, now() FROM unnest($6::int4[], $7::text[], $8::bytea[], $9::int8[],"        \
    " $10::int8[], $11::bool[], $12::bytea[], $13::bytea[], $14::bytea[]) WITH ORDINALITY"         \
    " r (pid, kind, id, epoch, version, deleted, state, dedup, plans, ord)"                        \
    " WHERE r.version >= 0 AND (r.pid IN (SELECT f.pid FROM fence f)) IS TRUE"                     \
    " AND (r.ord IN (SELECT l.ord FROM locked l)) IS NOT TRUE"                                     \
    " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET epoch = excluded.epoch,"               \
    " version = excluded.version, deleted = excluded.deleted, state = excluded.state,"             \
    " dedup = excluded.dedup, saved_at = excluded.saved_at, plans = excluded.plans"                \
    " WHERE (e.epoch, e.version) <= (excluded.epoch, excluded.version)"                            \
    " RETURNING e.pid, e.kind, e.id)" SAVE_WAKES                                                   \
    " SELECT -1, (SELECT count(*) FROM ins) + coalesce((SELECT zero FROM gone), 0),"               \
    " (SELECT tableoid::int8 FROM c), NULL::text UNION ALL SELECT f.pid, 0, 0, NULL FROM fence f"  \
    " UNION ALL SELECT h.pid, 0, 0, NULL FROM held h"                                              \
    " WHERE h.pid NOT IN (SELECT f.pid FROM fence f)"                                              \
    " UNION ALL SELECT 1 << 30, l.ord, 0, coalesce(o.who, '')"                                     \
    " FROM locked l LEFT JOIN holder o ON o.by = l.by ORDER BY 1, 2"

#define SAVE_ONE(plans, base)                                                                      \
    "UPDATE troupe.entity e SET epoch = $9, version = $10, deleted = $11, state = $12,"            \
    " dedup = $13, plans = " plans ", saved_at = now()"                                            \
    " WHERE e.cluster_id = " PG_OWN_CLUSTER " AND e.pid = $6 AND e.kind = $7 AND e.id = $8"        \
    " AND (e.epoch, e.version) <= ($9, $10) AND e.version >= " base

/* Adding 0 rules out the primary key: see functions_entries_save.sql. */
#define COLLECTIONS_OF(cluster)                                                                    \
    " q.kind = $7 AND q.id = $8 AND q.cluster_id + 0 = " cluster " AND q.pid + 0 = $6"
#define LISTED(array)  array "[array_position($15, q.number)]"
#define ITS_HIDDEN     LISTED("$17")
#define ITS_BASE       LISTED("$18")
#define ITS_HEAD       LISTED("$19")
#define ITS_LOW        LISTED("$20")
#define SAVE_ONE_PLANS SAVE_ONE("$26", "$27")
#define OF_THE_ROW     COLLECTIONS_OF("e.cluster_id")
#define OF_THE_SAVED   COLLECTIONS_OF("(SELECT cluster_id FROM saved)")

/* SAVE_ONE and the usual case of troupe.save_entries, whose c_* and e_* arrays begin at $14. It
 * declines unless the entity has exactly the listed collections, each at its `base`. They are read
 * from the snapshot, so it also declines if another save has changed the row since. */
#define SAVE_ONE_PUTS                                                                              \
    "WITH saved AS (" SAVE_ONE_PLANS " AND e.xmin = (SELECT q.xmin FROM troupe.entity q"           \
    " WHERE q.cluster_id = e.cluster_id AND q.pid = $6 AND q.kind = $7 AND q.id = $8)"             \
    " AND array_fill(true, ARRAY[cardinality($15)]) = ARRAY(SELECT q.applied = " ITS_BASE          \
    " FROM troupe.collection q WHERE" OF_THE_ROW ") RETURNING e.cluster_id), "                     \
    "counted AS (UPDATE troupe.collection q SET applied = " ITS_HEAD ", hidden = " ITS_HIDDEN ","  \
    " low = " ITS_LOW ", garbage = q.garbage OR q.low < " ITS_LOW " WHERE" OF_THE_SAVED            \
    " AND q.applied < " ITS_HEAD "), "                                                             \
    "put AS (INSERT INTO troupe.entry (cluster_id, pid, number, version, key, value)"              \
    " SELECT cluster_id, $6, $15[unnest($21)], unnest($23), unnest($24), unnest($25) FROM saved"   \
    " ON CONFLICT (cluster_id, pid, number, key) DO UPDATE"                                        \
    " SET version = excluded.version, value = excluded.value) SELECT true FROM saved"

static const struct pg_op OPS[PG_OPS] = {
    /* A row without plans loses those that it had. */
    [STORE_SAVE] = {.name = "troupe_save",
                    .sql = SAVE("", "", "1", "", "", "$14"),
                    .params = pg_save_fenced_params,
                    .result = pg_save_fenced_result},
    [PG_SAVE_PLANS] = {.name = "troupe_save_plans",
                       .sql = SAVE(", plans", ", $14::bytea[]", "e.pid, e.kind, e.id", SAVE_WAKES,
                                   " + coalesce((SELECT zero FROM gone), 0)", "$22"),
                       .params = pg_save_fenced_params,
                       .result = pg_save_fenced_result},
    [PG_SAVE_OWN] = {.name = "troupe_save_own",
                     .sql = "SELECT * FROM troupe.save_own($1, $2, $3, $4, $5, $6, $7, $8, $9, $10,"
                            " $11, $12, $13, $14, $15, $16, $17, $18, $19, $20)",
                     .params = pg_save_own_params,
                     .result = pg_save_own_result},
    [PG_SAVE_ONE] = {.name = "troupe_save_one",
                     .sql = SAVE_ONE("''", "$14") " RETURNING true",
                     .params = pg_save_one_params,
                     .result = pg_save_one_result},
    [PG_SAVE_ONE_PUTS] = {.name = "troupe_save_one_puts",
                          .sql = SAVE_ONE_PUTS,
                          .params = pg_save_one_params,
                          .result = pg_save_one_result},
    [PG_SECTIONS_LIMIT] = {.name = "troupe_sections_limit",
                           .sql = "SELECT set_config('statement_timeout', $1::text, true)",
                           .params = pg_sections_limit_params},
    [PG_SECTIONS_OPEN] = {.name = "troupe_sections_open",
                          .sql = "SELECT troupe.save_entries_later($1, $2, $3, $4, $5, $6, $7, $8,"
                                 " $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19)",
                          .params = pg_sections_params},
    [PG_SECTIONS] = {.name = "troupe_sections",
                     .sql = "MOVE troupe_save_entries",
                     .params = pg_no_params},
    [PG_CHECK_HISTORY] = {.name = "troupe_check_history",
                          .sql = "SELECT troupe.check_history($1, $2, $3, $4, $5, $6, $7, $8, $9,"
                                 " $10, $11, $12)",
                          .params = pg_history_check_params},
    [PG_SAVE_RESCUE] = {.name = "troupe_save_rescue",
                        .sql =
                            "SELECT * FROM troupe.rescue_rows($1, $2, $3, $4, $5, $6, $7, $8, $9,"
                            " $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20)",
                        .params = pg_save_rescue_params,
                        .result = pg_save_result},
    [PG_SAVE_AROUND] = {.name = "troupe_save_around",
                        .sql = SAVE_AROUND,
                        .params = pg_save_plans_params,
                        .result = pg_save_result},
};

const struct pg_op *pg_save_op(unsigned statement)
{
    return OPS[statement].sql == NULL ? NULL : &OPS[statement];
}

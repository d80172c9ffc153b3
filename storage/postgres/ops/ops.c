/* One statement per operation; those of a save are in save_sql.c. */
#include <stdio.h>
#include <string.h>

#include "common/base/node_name.h"
#include "storage/postgres/ops/entries.h"
#include "storage/postgres/ops/hold_sql.h"
#include "storage/postgres/ops/indexes.h"
#include "storage/postgres/ops/tables.h"
#include "storage/postgres/ops/transact.h"
#include "storage/postgres/rights.h"

_Static_assert(STORE_HISTORY_MAX == 8, "the slots of partition_history, and below");
_Static_assert(STORE_BLAMES_MAX == 1000, "below");

/* What a row tells of its lease (store_node.expired, age_ms), by one look at the clock. That is
 * what troupe.is_fresh says, which looks for itself. */
#define EXPIRED_AND_AGE "since.ms NOT BETWEEN -l.ttl_ms AND l.ttl_ms, greatest(0, since.ms)"
#define OF_ONE_MOMENT                                                                              \
    " CROSS JOIN LATERAL (SELECT (extract(epoch FROM clock_timestamp() - l.renewed_at) * 1000)"    \
    "::int8 AS ms) since"

#define OF_OTHERS " WHERE l.cluster_id = (SELECT id FROM c) AND l.name <> $2"
#define OTHER_ROWS                                                                                 \
    "SELECT false, l.name, l.generation, l.incarnation, l.addr, l.proof, l.renew_seq, l.ttl_ms,"   \
    " l.state, " EXPIRED_AND_AGE ", l.gossip, l.outage_ms, l.draining, l.kinds, l.seen, l.stamp"   \
    " FROM me, troupe.node_lease l" OF_ONE_MOMENT OF_OTHERS

#define WAKE_NUMBERS "w.due_ms, w.reminders_n, w.sends_n, w.parked_n"

/* What a list tells of a row; an age of -1: nobody knows. */
#define LIST_COLUMNS                                                                               \
    "q.kind, q.id, q.deleted, CASE WHEN q.saved_at = '-infinity' THEN -1 ELSE"                     \
    " greatest(0, extract(epoch FROM now() - q.saved_at) * 1000) END::int8 AS age_ms, q.epoch,"    \
    " q.version, octet_length(q.state) AS state_bytes, octet_length(q.dedup) AS dedup_bytes,"      \
    " octet_length(q.plans) AS plans_bytes, CASE WHEN q.saved_at = '-infinity' THEN 0 ELSE"        \
    " floor(extract(epoch FROM q.saved_at) * 1000) END::int8 AS saved_ms"

_Static_assert(STORE_MARK_DAYS == 30, "below");
#define MARKS_SINCE "now() - interval '720 hours'"

#define OF_THE_KEY                                                                                 \
    " WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = $5 AND q.kind = $6 AND q.id = $7"        \
    " AND EXISTS (SELECT FROM fence)"

static const struct pg_op OPS[PG_OPS] = {
    /* Names the newest that loads and saves need: on an older schema, or without the right to a new
     * table, a node shall fail here and say so, before it takes partitions. */
    [STORE_REGISTER] =
        {.name = "troupe_register",
         .sql = "SELECT r.*, CASE WHEN $18 <> '' AND r.outcome = 0 THEN"
                " troupe.node_died($1, $3, $23, $18, $19, $20, $21, $22) END"
                " FROM troupe.node_register($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, "
                "$12, $13, $14, $15, $16, $17, $24) r LEFT JOIN troupe.wake ON false"
                " LEFT JOIN troupe.purge_mark ON false"
                " LEFT JOIN troupe.collection ON false LEFT JOIN troupe.entry ON false"
                " LEFT JOIN troupe.index_row ON false LEFT JOIN troupe.index_state ON false"
                " LEFT JOIN troupe.index_change ON false"
                " LEFT JOIN (SELECT takeovers, stamp FROM troupe.node_lease) l ON false"
                " LEFT JOIN (SELECT hold FROM troupe.partition) p ON false",
         .params = pg_register_params,
         .result = pg_register_result},
    /* Our own row first, with the columns for ../restored.c; then the other nodes' rows. $11 is
     * store_renew.known. */
    [STORE_RENEW] =
        {.name = "troupe_renew",
         .sql = "WITH c AS MATERIALIZED (SELECT id, tableoid::int8 AS tables, joins"
                " FROM troupe.cluster_meta WHERE name = $1), "
                "me AS (UPDATE troupe.node_lease SET renewed_at = clock_timestamp(),"
                " renew_seq = renew_seq + 1, ttl_ms = $4, seen = $6,"
                " kinds = coalesce(nullif($5, ''), kinds),"
                " outage_ms = CASE WHEN $10 THEN 0 ELSE outage_ms END"
                " WHERE cluster_id = (SELECT id FROM c) AND name = $2 AND generation = $3"
                " AND state = 0 RETURNING renew_seq) "
                "SELECT true, ''::text, troupe.epoch_floor(), troupe.cluster_turn($1, $7,"
                " me.renew_seq <= $8 OR $9 NOT IN (0, c.tables)), ''::text, ''::text,"
                " me.renew_seq, c.tables, 0, false,"
                " (SELECT coalesce(sum((l.stamp & 4294967295) + 1), 0)::int8"
                " FROM troupe.node_lease l" OF_OTHERS " AND l.state = 0),"
                " ''::text, 0::int8, false, troupe.kinds_list(c.id), c.joins,"
                " (SELECT max(stamp) FROM troupe.node_lease WHERE cluster_id = (SELECT id FROM c))"
                " FROM me, c "
                "UNION ALL " OTHER_ROWS " AND l.state = 0 AND ($11 = 0 OR l.stamp > $11"
                " OR l.name = ANY ($13) OR abs(since.ms) > least($12, l.ttl_ms)) "
                "UNION ALL " OTHER_ROWS " AND l.state <> 0 AND $11 <> 0 AND l.stamp > $11"
                /* The upper bound tells the planner that few rows match. */
                " AND l.stamp <= (SELECT 9223372036854775807) ORDER BY 1 DESC, 2",
         .params = pg_renew_params,
         .result = pg_renew_result},
    [STORE_LEAVE] = {.name = "troupe_leave",
                     .sql = "SELECT troupe.node_leave($1, $2, $3, $4, $5, $6, $7, $8, $9)",
                     .params = pg_leave_params,
                     .result = pg_leave_result},
    [STORE_EVICT] = {.name = "troupe_evict",
                     .sql = "SELECT troupe.node_evict($1, $2, $3, $4, $5, $6, $7)",
                     .params = pg_evict_params,
                     .result = pg_evict_result},
    [PG_FORGET] =
        {.name = "troupe_forget",
         .sql = "WITH c AS MATERIALIZED (SELECT id FROM troupe.cluster_meta WHERE name = $1), "
                "me AS MATERIALIZED (SELECT 1 FROM troupe.node_lease"
                " WHERE cluster_id = (SELECT id FROM c) AND name = $2 AND generation = $3"
                " AND state = 0 FOR SHARE), "
                "gone AS (UPDATE troupe.node_lease SET state = 1, addr = '', gossip = '',"
                " proof = '', kinds = '' WHERE cluster_id = (SELECT id FROM c) AND name = $4"
                " AND state <> 0 AND EXISTS (SELECT FROM me) AND NOT EXISTS"
                " (SELECT FROM troupe.partition p"
                " WHERE p.cluster_id = (SELECT id FROM c) AND p.owner = $4) RETURNING 1), "
                "death AS (DELETE FROM troupe.node_death WHERE cluster_id = (SELECT id FROM c)"
                " AND name = $4 AND EXISTS (SELECT FROM gone)) "
                "SELECT CASE WHEN NOT EXISTS (SELECT FROM me) THEN 0"
                " WHEN EXISTS (SELECT FROM gone) THEN 2 ELSE 1 END",
         .params = pg_forget_params,
         .result = pg_evict_result},
    [STORE_DRAIN] = {.name = "troupe_drain",
                     .sql = "SELECT troupe.node_drain($1, $2, $3, $4)",
                     .params = pg_drain_params,
                     .result = pg_drain_result},
    [STORE_CLAIM] = {.name = "troupe_claim",
                     .sql = PG_CLAIM_SQL,
                     .params = pg_claim_params,
                     .result = pg_claim_result},
    [STORE_TRANSFER] =
        {.name = "troupe_transfer",
         .sql = "SELECT * FROM troupe.partition_transfer($1, $2, $3, $4, $5, $6, $7, $8)",
         .params = pg_transfer_params,
         .result = pg_transfer_result},
    [STORE_HOLD] = {.name = "troupe_hold",
                    .sql = PG_HOLD_SQL,
                    .params = pg_hold_params,
                    .result = pg_hold_result},
    [STORE_HISTORY] =
        {.name = "troupe_history",
         .sql = "SELECT epoch, owner, coalesce(previous, ''), cause,"
                " floor(extract(epoch FROM at) * 1000)::int8"
                " FROM troupe.partition_history"
                " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " AND pid = $2 ORDER BY epoch DESC LIMIT 8", /* STORE_HISTORY_MAX */
         .params = pg_history_params,
         .result = pg_history_result},
    /* Makes the next statements keep one plan, which reads by key. Left to itself, the server plans
     * a load or a save of few rows again each time, which takes many times longer than running it.
     * And a table that has grown faster than its statistics, as in an import, looks small enough
     * to be read whole. */
    [PG_BY_KEY] = {.name = "troupe_by_key",
                   .sql = "SELECT set_config('enable_seqscan', 'off', true),"
                          " set_config('jit', 'off', true),"
                          " set_config('plan_cache_mode', 'force_generic_plan', true)",
                   .params = pg_no_params},
    /* Behind the entities what is held against them, their marks, and which tables these are;
     * `deleted` is NULL there. Mostly that is nothing, against anybody: then only that is looked
     * at, once. Marks are read in the order of their key, or a plan that was made while there were
     * none might use their other index, and read them all. */
    [STORE_LOAD] =
        {.name = "troupe_load",
         .sql =
             "SELECT k.ord, e.epoch, e.version, e.deleted, CASE WHEN $6 THEN '' ELSE e.state END,"
             " CASE WHEN $6 THEN '' ELSE e.dedup END, CASE WHEN $6 THEN '' ELSE e.plans END"
             " FROM unnest($2::int4[], $3::text[], $4::bytea[]) WITH ORDINALITY k "
             "(pid, kind, id, ord)"
             " CROSS JOIN LATERAL (SELECT * FROM troupe.entity q"
             " WHERE q.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
             " AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id LIMIT 1) e "
             "UNION ALL "
             "SELECT k.ord, b.strikes, greatest(0, extract(epoch FROM clock_timestamp() - b.at)"
             " * 1000)::int8, NULL, convert_to(b.why, 'UTF8'), convert_to(b.version, 'UTF8'), NULL"
             " FROM unnest($2::int4[], $3::text[], $4::bytea[]) WITH ORDINALITY k "
             "(pid, kind, id, ord)"
             " CROSS JOIN LATERAL (SELECT * FROM troupe.blame q"
             " WHERE q.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
             " AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id LIMIT 1) b"
             " WHERE EXISTS (SELECT FROM troupe.blame) "
             "UNION ALL "
             "SELECT k.ord, m.epoch, m.version, NULL, NULL, NULL,"
             " int8send(floor(extract(epoch FROM m.at) * 1000)::int8)"
             " FROM unnest($5::int8[]) WITH ORDINALITY k (hash, ord)"
             " CROSS JOIN LATERAL (SELECT * FROM troupe.purge_mark q"
             " WHERE q.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
             " AND q.hash >= k.hash ORDER BY q.hash LIMIT 1) m"
             " WHERE m.hash = k.hash AND m.at > " MARKS_SINCE
             " AND EXISTS (SELECT FROM troupe.purge_mark) "
             "UNION ALL "
             "SELECT 0, tableoid::int8, 0, NULL, NULL, NULL, NULL FROM troupe.cluster_meta"
             " WHERE name = $1",
         .params = pg_load_params,
         .result = pg_load_result},
    /* Partition by partition in a range of the key, so that it ends as soon as it has its rows. (A
     * comparison with (kind, id) that only the first partition had would be no such range, but a
     * filter on each row.) */
    [STORE_RECENT] =
        {.name = "troupe_recent",
         .sql = "WITH c AS MATERIALIZED (SELECT id FROM troupe.cluster_meta WHERE name = $1), "
                "r AS MATERIALIZED ("
                " SELECT p.ord, p.pid, e.kind, e.id, e.deleted, e.saved_at FROM"
                " (SELECT * FROM unnest($2::int4[]) WITH ORDINALITY u (pid, ord) ORDER BY ord) p"
                " CROSS JOIN LATERAL (SELECT q.kind, q.id, q.deleted, q.saved_at"
                " FROM troupe.entity q WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = p.pid"
                " AND (q.kind, q.id) > (CASE p.ord WHEN 1 THEN ($3::text[])[1] ELSE '' END,"
                " CASE p.ord WHEN 1 THEN ($4::bytea[])[1] ELSE ''::bytea END)"
                " ORDER BY q.kind, q.id LIMIT $6) e"
                " ORDER BY p.ord, e.kind, e.id LIMIT $6) "
                "SELECT 0::int8, r.pid, r.kind, r.id, greatest(0, extract(epoch FROM now() - "
                "r.saved_at) * 1000)::int8 FROM r"
                " WHERE NOT r.deleted AND r.saved_at >= now() - $5 * interval '1 ms' "
                "UNION ALL (SELECT (SELECT count(*) FROM r), r.pid, r.kind, r.id, 0::int8 FROM r"
                " ORDER BY r.ord DESC, r.kind DESC, r.id DESC LIMIT 1) ORDER BY 1, 2, 3, 4",
         .params = pg_recent_params,
         .result = pg_recent_result},
    [STORE_WAKES] = {.name = "troupe_wakes",
                     .sql = "SELECT w.pid, w.kind, w.id, " WAKE_NUMBERS
                            " FROM troupe.wake_find($1, $2, $3, $4, $5, $6, $7) w",
                     .params = pg_wakes_params,
                     .result = pg_wakes_result},
    /* No kind begins with '~', and no id with the byte FF. */
    [STORE_PLANNED] =
        {.name = "troupe_planned",
         .sql = "SELECT w.pid, w.kind, w.id, " WAKE_NUMBERS " FROM troupe.wake w"
                " WHERE w.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " AND w.sends_n + w.parked_n > 0 AND (w.parked_n > 0 OR NOT $4)"
                " AND (w.kind, w.id) >= ($2, $3) AND (w.kind, w.id) <="
                " (coalesce(nullif($2, ''), '~'), coalesce(nullif($3, ''::bytea), decode('ff', "
                "'hex')))"
                " AND (w.kind, w.id) > ($6, $7) ORDER BY w.kind, w.id LIMIT $5",
         .params = pg_planned_params,
         .result = pg_planned_result},
    [STORE_OWNERS] =
        {.name = "troupe_owners",
         .sql = "WITH c AS MATERIALIZED (SELECT id, uid FROM troupe.cluster_meta WHERE name = $1) "
                "SELECT 0, p.pid::int8, p.epoch, p.owner_generation, p.owner, NULL::text,"
                " NULL::int8, 0, false, 0::int8,"
                " CASE p.pid WHEN 0 THEN (SELECT uid FROM c) END, NULL::text, NULL::int8, "
                "NULL::boolean"
                " FROM troupe.partition p WHERE p.cluster_id = (SELECT id FROM c) "
                "UNION ALL "
                "SELECT 1, l.generation, l.incarnation, l.renew_seq, l.name, l.addr, "
                "l.ttl_ms, l.state,"
                " " EXPIRED_AND_AGE ", "
                "l.proof, l.gossip, l.outage_ms, l.draining FROM troupe.node_lease l" OF_ONE_MOMENT
                " WHERE l.cluster_id = (SELECT id FROM c) AND (l.state = 0"
                " OR l.name !~ '^" NODE_NAME_GENERATED "[0-9a-f]{12}-'"
                " OR l.renewed_at > now() - interval '1 day'"
                " OR l.name IN (SELECT owner FROM troupe.partition"
                " WHERE cluster_id = (SELECT id FROM c))) "
                "UNION ALL "
                "SELECT 2, 0, 0, 0, d.name, d.why, 0, 0, false,"
                " greatest(0, extract(epoch FROM clock_timestamp() - d.at) * 1000)::int8, NULL, "
                "NULL, NULL, NULL FROM troupe.node_death d WHERE d.cluster_id = (SELECT id FROM c) "
                "ORDER BY 1, 2",
         .params = pg_owners_params,
         .result = pg_owners_result},
    [STORE_BLAMES] =
        {.name = "troupe_blames",
         .sql = "SELECT strikes, greatest(0, extract(epoch FROM clock_timestamp() - at) * 1000)"
                "::int8, why, version, pid, kind, id FROM troupe.blame"
                " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " ORDER BY at DESC LIMIT 1000", /* STORE_BLAMES_MAX */
         .params = pg_blames_params,
         .result = pg_blames_result},
    [STORE_RELEASE] =
        {.name = "troupe_release",
         .sql = "WITH gone AS (DELETE FROM troupe.blame"
                " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " AND kind = $2 AND id = $3 AND pid = $4 RETURNING 1) SELECT count(*) FROM gone",
         .params = pg_release_params,
         .result = pg_release_result},
    /* Of the sessions that this role has here, who waits; a standby first, for whoever waits for
     * that has locks that others wait for. Of those who have a lock, one that does not wait
     * itself, and is no node. What other roles do is hidden from most. */
    [STORE_WAITS] =
        {.name = "troupe_waits",
         .sql = "SELECT a.wait_event = 'SyncRep', current_setting('synchronous_standby_names'),"
                " coalesce(b.pid, 0)::int8, coalesce(b.application_name, ''),"
                " coalesce(b.usename::text, ''), coalesce(b.state, ''),"
                " coalesce(extract(epoch FROM clock_timestamp() - b.xact_start), 0)::int8"
                " FROM pg_stat_activity a LEFT JOIN LATERAL"
                " (SELECT s.* FROM unnest(pg_blocking_pids(a.pid)) w (pid)"
                " JOIN pg_stat_activity s ON s.pid = w.pid"
                " WHERE s.wait_event_type IS DISTINCT FROM 'Lock'"
                " AND s.application_name <> current_setting('application_name') LIMIT 1) b"
                " ON a.wait_event_type = 'Lock'"
                " WHERE a.datname = current_database() AND a.usename = current_user"
                " AND a.state = 'active' AND a.pid <> pg_backend_pid() AND $1 <> ''"
                " AND (a.wait_event = 'SyncRep' OR b.pid IS NOT NULL)"
                " ORDER BY a.wait_event = 'SyncRep' DESC, b.xact_start LIMIT 1",
         .params = pg_waits_params,
         .result = pg_waits_result},
    /* As RECENT: in ranges of the key. The comparison with the first kind ($6) is true for all rows
     * that count; the one with (kind, id) only for those behind where to go on. */
    [STORE_LIST] =
        {.name = "troupe_list",
         .sql = "SELECT p.pid, e.* FROM"
                " (SELECT g::int4 AS pid FROM generate_series($2::int8, $3::int8) g ORDER BY pid) p"
                " CROSS JOIN LATERAL (SELECT " LIST_COLUMNS " FROM troupe.entity q"
                " WHERE q.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " AND q.pid = p.pid AND (q.kind, q.id) > (CASE p.pid WHEN $2 THEN $4 ELSE $6 END,"
                " CASE p.pid WHEN $2 THEN $5 ELSE ''::bytea END) AND q.kind <= $7"
                " ORDER BY q.kind, q.id LIMIT $8) e ORDER BY p.pid, e.kind, e.id LIMIT $8",
         .params = pg_list_params,
         .result = pg_list_result},
    /* A statement of its own, so that the purge sees a row that a rescue has made meanwhile. */
    [PG_BEFORE_PURGE] = {.name = "troupe_before_purge",
                         .sql = "SELECT troupe.rescue_lock($1, $2, $3, false)",
                         .params = pg_before_purge_params},
    /* The fence as with a save. */
    [STORE_PURGE] =
        {.name = "troupe_purge",
         .sql =
             "WITH c AS MATERIALIZED (SELECT id FROM troupe.cluster_meta WHERE name = $1), "
             "fence AS MATERIALIZED (SELECT 1 FROM troupe.partition q"
             " WHERE q.cluster_id = (SELECT id FROM c) AND q.pid = $5 AND q.epoch = $4"
             " AND q.owner = $2 AND q.owner_generation = $3 FOR SHARE OF q), "
             "e AS (DELETE FROM troupe.entity q" OF_THE_KEY " RETURNING " LIST_COLUMNS "), "
             "w AS (DELETE FROM troupe.wake q" OF_THE_KEY " RETURNING q.due_ms, q.reminders_n,"
             " q.sends_n, q.parked_n), "
             "old AS (DELETE FROM troupe.purge_mark WHERE ctid = ANY (ARRAY("
             "SELECT ctid FROM troupe.purge_mark WHERE cluster_id = (SELECT id FROM c)"
             " AND at <= " MARKS_SINCE " AND hash <> $8 LIMIT 1000 FOR UPDATE SKIP LOCKED))), "
             "mark AS (INSERT INTO troupe.purge_mark AS m SELECT (SELECT id FROM c), $8, $4,"
             " greatest((SELECT version FROM e), $9), now() FROM fence"
             " ON CONFLICT (cluster_id, hash) DO UPDATE SET epoch = excluded.epoch,"
             " version = greatest(m.version, excluded.version), at = excluded.at), " PG_PURGE_BEHIND
             ", "
             "b AS (DELETE FROM troupe.blame q" OF_THE_KEY " RETURNING 1) "
             "SELECT $5::int4, e.*, EXISTS (SELECT FROM fence), (SELECT count(*) FROM b), w.*,"
             " (SELECT troupe.collections_drop(c.id, $5::int4, $6, $7, '{}') FROM c, fence),"
             " (SELECT troupe.index_rows_drop(c.id, $5::int4, $6, $7) FROM c, fence)"
             " FROM (SELECT 1) one LEFT JOIN e ON true LEFT JOIN w ON true",
         .params = pg_purge_params,
         .result = pg_purge_result},
    [STORE_SWEEP] =
        {.name = "troupe_sweep",
         .sql = "WITH gone AS (DELETE FROM troupe.entity e"
                " USING unnest($2::int4[], $3::text[], $4::bytea[]) k (pid, kind, id)"
                " WHERE e.cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
                " AND e.pid = k.pid AND e.kind = k.kind AND e.id = k.id"
                " AND e.deleted AND e.plans = '' AND e.saved_at <= now() - $5 * interval '1 ms'"
                " RETURNING e.cluster_id, e.pid, e.kind, e.id)"
                " SELECT count(troupe.collections_drop(cluster_id, pid, kind, id, '{}')) FROM gone",
         .params = pg_sweep_params,
         .result = pg_sweep_result},
    [STORE_ENTRIES] = {.name = "troupe_entries",
                       .sql = "SELECT * FROM troupe.read_entries($1, $2, $3, $4, $5, $6, $7, $8)",
                       .params = pg_entries_params,
                       .result = pg_entries_result},
    [STORE_REAP] = {.name = "troupe_reap",
                    .sql = "SELECT * FROM troupe.reap($1, $2, $3, $4)",
                    .params = pg_reap_params,
                    .result = pg_reap_result},
};

const struct pg_op *pg_op(unsigned statement)
{
    if (statement == PG_ROOM)
        return &PG_ROOM_OP;
    if (pg_tables_op(statement) != NULL)
        return pg_tables_op(statement);
    if (pg_kinds_op(statement) != NULL)
        return pg_kinds_op(statement);
    if (pg_indexes_op(statement) != NULL)
        return pg_indexes_op(statement);
    if (pg_transact_op(statement) != NULL)
        return pg_transact_op(statement);
    return pg_save_op(statement) != NULL ? pg_save_op(statement) : &OPS[statement];
}

unsigned pg_statements(const struct pg_store *s, const struct store_request *r,
                       unsigned statements[PG_REQUEST_STATEMENTS_MAX])
{
    if (r->op == STORE_SAVE)
        return pg_save_statements(s, r, statements);
    if (r->op == STORE_TRANSACT)
        return pg_transact_statements(s, r, statements);
    if (r->op == STORE_TABLES_WRITE)
        return pg_tables_statements(r, statements);
    if (r->op == STORE_KEEPER)
        return pg_with_index_sets(r, r->op, statements);
    if (store_server_limit(r) != 0) {
        statements[0] = PG_CHECK_HISTORY;
        statements[1] = r->op;
        return 2;
    }
    if (r->op == STORE_LOAD || r->op == STORE_PURGE) {
        statements[0] = r->op == STORE_LOAD ? PG_BY_KEY : PG_BEFORE_PURGE;
        statements[1] = r->op;
        statements[2] = PG_BEHIND_REASONS;
        return r->op == STORE_LOAD && r->u.load.mapped ? 3 : 2;
    }
    bool forgets = r->op == STORE_EVICT && r->u.evict.why == STORE_EVICT_FORGET;
    statements[0] = r == &s->extra.question ? PG_ROOM : forgets ? PG_FORGET : r->op;
    return 1;
}

/* What a write answers must have its memory before it is sent: an answer that cannot be taken would
 * leave a change that nobody knows of. */
int pg_op_reserve(struct store_request *r)
{
    struct store_claim *claim = &r->u.claim;
    struct store_transfer *transfer = &r->u.transfer;
    struct store_save *save = &r->u.save;
    if (r->op == STORE_CLAIM) {
        claim->claimed_n = 0;
        claim->claimed = arena_alloc(r->arena, claim->partition_ids_n * sizeof *claim->claimed);
        return claim->claimed == NULL ? store__fail_memory(r) : 0;
    }
    if (r->op == STORE_TRANSFER) {
        transfer->moved_n = 0;
        transfer->moved = arena_alloc(r->arena, transfer->moves_n * sizeof *transfer->moved);
        return transfer->moved == NULL ? store__fail_memory(r) : 0;
    }
    if (r->op == STORE_HOLD) {
        r->u.hold.done = arena_calloc(r->arena, r->u.hold.partitions_n, sizeof(bool));
        return r->u.hold.done == NULL ? store__fail_memory(r) : 0;
    }
    if (r->op == STORE_SAVE) {
        save->fenced_n = 0;
        save->fenced = arena_alloc(r->arena, save->rows_n * sizeof *save->fenced);
        return save->fenced == NULL ? store__fail_memory(r) : 0;
    }
    return 0;
}

void pg_op_fail(struct store_request *r, const struct pg_verdict *v, const char *sqlstate,
                const char *text, const char *role)
{
    char grant[PG_GRANT_BYTES];
    if (sqlstate != NULL && strcmp(sqlstate, "42501") == 0 && pg_missing_grant(text, role, grant)) {
        store__fail(r, pg_verdict_error(v, store_op_writes(r->op)),
                    "%.*s (42501). As its owner, run: %s", (int)strcspn(text, "\n"), text, grant);
        return;
    }
    store__fail(r, pg_verdict_error(v, store_op_writes(r->op)), "%s%s%.*s (%s)",
                v->advice == NULL ? "" : v->advice, v->advice == NULL ? "" : ": ",
                (int)strcspn(text, "\n"), text, sqlstate == NULL ? "no code" : sqlstate);
    r->obstacle = pg_verdict_obstacle(sqlstate);
}

int pg_op_fail_row(struct store_request *r, const char *table, const char *key)
{
    return store__fail(r, TROUPE_EUNAVAILABLE,
                       "the row '%s' of table troupe.%s is invalid: the database was damaged or "
                       "edited; repair the row or restore a backup",
                       key, table);
}

/* See statements.h. */
#include "storage/sqlite/statements.h"

#include "storage/conflicts.h"

#define OF_NAME " WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4"
#define OF_KEY  OF_NAME " AND pid = ?2"
#define FINGERPRINT                                                                                \
    "iif(substr(plans, -16, 8) = CAST('" STORE_FINGERPRINT_TAG                                     \
    "' AS BLOB), substr(plans, -16), x'')"

#include "storage/store.h"

_Static_assert(STORE_HISTORY_MAX == 8, "the slots of partition_history, and below");
_Static_assert(STORE_STRIKES_MAX == 3 && STORE_STRIKES_MS == 86400000 && STORE_BLAMES_MAX == 1000,
               "below");

_Static_assert(STORE_BEHIND_RETRY_MS_MIN == 1000 && STORE_BEHIND_RETRY_MS_MAX == 300000, "below");

/* The entries of the list of kinds in ?2. */
#define ENTRIES_OF_LIST                                                                            \
    "json_each('[' || replace(json_quote(?2), ',', '\",\"') || ']') WHERE value <> ''"
#define ENTRY_NAME "substr(value, 1, instr(value, ':') - 1)"

#define NODE_COLUMNS                                                                               \
    "name, generation, incarnation, addr, proof, renew_seq, ttl_ms, state, renewed_at, gossip,"    \
    " outage_ms, draining, kinds, joined, seen"

#define OF_NUMBER " WHERE cluster_id = ?1 AND pid = ?2 AND number = ?3"
#define ENTRY_RANGE                                                                                \
    "SELECT key, value, version FROM troupe_entry" OF_NUMBER                                       \
    " AND key >= ?4 AND key < ?5 ORDER BY key"

#define ORDERED_ROWS   " FROM troupe_index_row INDEXED BY troupe_index_order WHERE cluster_id = ?1"
#define ROWS_OF_INDEX  ORDERED_ROWS " AND number = ?2"
#define STATE_OF_INDEX " FROM troupe_index_state WHERE cluster_id = ?1 AND number = ?2"
#define COUNT_OF(key)                                                                              \
    " (SELECT count(*) FROM (SELECT 1" ORDERED_ROWS " AND number = s.number AND key = " key        \
    " LIMIT ?2))"
#define COUNT_MISSING COUNT_OF("x''")
#define COUNT_STALE   COUNT_OF("x'00'")
#define COUNT_FAILED  COUNT_OF("x'ff'")

#define WAKE_COLUMNS "kind, id, due_ms, reminders_n, sends_n, parked_n, pid"

#define LIST_COLUMNS                                                                               \
    "kind, id, deleted, saved_at, epoch, version, length(state), length(dedup), length(plans)"

/* See store_node.expired. */
#define IS_FRESH(now) "(" now " - renewed_at BETWEEN -ttl_ms AND ttl_ms)"

const char *const sqlite__statements[SQL_STATEMENTS_N] = {
    [SQL_BEGIN_READ] = "BEGIN",
    /* IMMEDIATE: the write lock first, then look. With a plain BEGIN two writers could both look
     * and then wait for each other. */
    [SQL_BEGIN_WRITE] = "BEGIN IMMEDIATE",
    [SQL_COMMIT] = "COMMIT",
    [SQL_ROLLBACK] = "ROLLBACK",

    [SQL_FIND_CLUSTER] =
        "SELECT id, uid, partitions, schema_version FROM cluster_meta WHERE name = ?1",
    [SQL_CLUSTERS] = "SELECT coalesce(group_concat(quote(name), ', '), '')"
                     " FROM (SELECT name FROM cluster_meta ORDER BY name LIMIT 8)",
    [SQL_ADD_CLUSTER] = "INSERT INTO cluster_meta (name, uid, partitions, schema_version)"
                        " VALUES (?1, ?2, ?3, ?4)",
    [SQL_ADD_PARTITIONS] =
        "WITH RECURSIVE pids(pid) AS"
        " (SELECT 0 UNION ALL SELECT pid + 1 FROM pids WHERE pid + 1 < ?2)"
        " INSERT INTO partition (cluster_id, pid, epoch) SELECT ?1, pid, 0 FROM pids",

    [SQL_FIND_NODE] = "SELECT " NODE_COLUMNS " FROM node_lease WHERE cluster_id = ?1 AND name = ?2",
    [SQL_PUT_NODE] = "INSERT OR REPLACE INTO node_lease (cluster_id, " NODE_COLUMNS ", protocol)"
                     " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, 0, ?9, ?10, ?11, ?12, '',"
                     " ?13, ?14, ?15)",
    [SQL_NEXT_JOIN] = "UPDATE cluster_meta SET joins = joins + 1 WHERE id = ?1 RETURNING joins",
    [SQL_JOINS] = "SELECT joins FROM cluster_meta WHERE id = ?1",

    [SQL_LAST_RENEWAL] = "SELECT c.uid, l.generation, l.renew_seq FROM cluster_meta c"
                         " LEFT JOIN node_lease l ON l.cluster_id = c.id AND l.name = ?2"
                         " WHERE c.name = ?1",

    [SQL_RENEW_NODE] =
        "UPDATE node_lease SET renew_seq = renew_seq + 1, ttl_ms = ?4,"
        " outage_ms = CASE WHEN ?8 THEN 0 ELSE outage_ms END,"
        " renewed_at = ?5, seen = ?7, kinds = coalesce(nullif(?6, ''), kinds) WHERE cluster_id "
        "= ?1 AND name = ?2 AND generation = ?3"
        " AND state = 0 RETURNING renew_seq",
    [SQL_OPEN_KINDS] = "SELECT coalesce(group_concat(name || ':' || number, ','), '') FROM (SELECT"
                       " name, number FROM troupe_kind_entry WHERE cluster_id = ?1 ORDER BY place)",
    [SQL_FORGET_LAYOUTS] =
        "DELETE FROM troupe_kind_layout WHERE cluster_id = ?1 AND kind IN (SELECT"
        " name FROM troupe_kind_entry WHERE cluster_id = ?1"
        " EXCEPT SELECT " ENTRY_NAME " FROM " ENTRIES_OF_LIST ")",
    [SQL_CLEAR_KINDS] = "DELETE FROM troupe_kind_entry WHERE cluster_id = ?1",
    [SQL_FILL_KINDS] = "INSERT INTO troupe_kind_entry SELECT ?1, " ENTRY_NAME ","
                       " substr(value, instr(value, ':') + 1), key + 1 FROM " ENTRIES_OF_LIST,
    [SQL_LAYOUTS] = "SELECT kind, hash, version, saved, layout, count(*) OVER ()"
                    " FROM troupe_kind_layout WHERE cluster_id = ?1 ORDER BY kind, hash",
    [SQL_ADD_LAYOUT] = "INSERT INTO troupe_kind_layout VALUES (?1, ?2, ?3, ?4, ?5, ?6)"
                       " ON CONFLICT DO UPDATE SET saved = 1 WHERE excluded.saved AND NOT saved",
    [SQL_OTHER_NODES] = "SELECT " NODE_COLUMNS " FROM node_lease"
                        " WHERE cluster_id = ?1 AND state = 0 AND name <> ?2 ORDER BY name",
    [SQL_ALL_NODES] = "SELECT " NODE_COLUMNS " FROM node_lease WHERE cluster_id = ?1 ORDER BY name",
    [SQL_LEAVE_NODE] = "UPDATE node_lease SET state = ?4"
                       " WHERE cluster_id = ?1 AND name = ?2 AND generation = ?3 AND state = 0",
    [SQL_IS_ACTIVE] = "SELECT 1 FROM node_lease"
                      " WHERE cluster_id = ?1 AND name = ?2 AND generation = ?3 AND state = 0",
    [SQL_EVICT_NODE] =
        "UPDATE node_lease SET state = CASE ?6 WHEN 2 THEN 1 ELSE 2 END"
        " WHERE cluster_id = ?1 AND name = ?2"
        " AND (generation = ?3 AND state = 0 AND renew_seq = ?4 AND"
        " (?6 > 0 OR NOT " IS_FRESH("?5") ")"
                                          " OR ?6 = 2 AND state = 2 AND ?3 IN (0, generation))",
    [SQL_DRAIN_NODE] = "UPDATE node_lease SET draining = ?4"
                       " WHERE cluster_id = ?1 AND name = ?2 AND generation = ?3 AND state = 0",
    [SQL_OTHER_HEIRS] = "SELECT count(*) FROM node_lease WHERE cluster_id = ?1 AND name <> ?2"
                        " AND state = 0 AND NOT draining AND " IS_FRESH("?3"),
    [SQL_IS_DEAD] = "SELECT 1 FROM node_lease"
                    " WHERE cluster_id = ?1 AND name = ?2 AND generation = ?3 AND state = 2",
    [SQL_IS_GIVEN_UP] = "SELECT 1 FROM node_lease"
                        " WHERE cluster_id = ?1 AND name = ?2 AND ?3 IN (0, generation)"
                        " AND state = 1",
    [SQL_FORGET_NODE] = "UPDATE node_lease SET state = 1, addr = '', gossip = '', proof = '',"
                        " kinds = '' WHERE cluster_id = ?1 AND name = ?2 AND state <> 0"
                        " AND NOT EXISTS (SELECT 1 FROM partition p"
                        " WHERE p.cluster_id = ?1 AND p.owner = ?2) RETURNING 1",
    [SQL_FORGET_DEATH] = "DELETE FROM node_death WHERE cluster_id = ?1 AND name = ?2",

    /* The fourth column: why somebody else may take it, an enum store_cause; 0: its owner is
     * active. */
    [SQL_FIND_PARTITION] =
        "SELECT p.epoch, p.owner, p.owner_generation, CASE WHEN p.owner IS NULL THEN 1"
        " WHEN n.name IS NULL THEN 3 WHEN n.generation IS NOT p.owner_generation THEN 4"
        " WHEN n.state = 1 THEN 2 WHEN n.state = 2 THEN 3 ELSE 0 END, p.hold"
        " FROM partition p LEFT JOIN node_lease n ON n.cluster_id = p.cluster_id"
        " AND n.name = p.owner WHERE p.cluster_id = ?1 AND p.pid = ?2",
    /* Before the change: the row still tells who the previous owner is. The ring has as many slots
     * as the history is long (STORE_HISTORY_MAX). */
    [SQL_NOTE_CHANGE] = "INSERT OR REPLACE INTO partition_history"
                        " (cluster_id, pid, slot, epoch, owner, previous, cause, at)"
                        " SELECT cluster_id, pid, changes % 8, ?3, ?4, owner, ?5, ?6"
                        " FROM partition WHERE cluster_id = ?1 AND pid = ?2",
    [SQL_GIVE_PARTITION] = "UPDATE partition SET epoch = ?3, owner = ?4, owner_generation = ?5,"
                           " hold = 0, changes = changes + 1 WHERE cluster_id = ?1 AND pid = ?2",
    /* ?5: begins a hold; ?6: ends it. */
    [SQL_CHANGE_HOLD] = "UPDATE partition SET hold = iif(?6 OR hold < 0, -1, hold + 1)"
                        " WHERE cluster_id = ?1 AND pid = ?2 AND epoch = ?3 AND owner = ?4"
                        " AND (?5 OR hold > 0)",
    [SQL_HISTORY] = "SELECT epoch, owner, coalesce(previous, ''), cause, at"
                    " FROM partition_history"
                    " WHERE cluster_id = ?1 AND pid = ?2 ORDER BY epoch DESC",
    [SQL_ALL_PARTITIONS] = "SELECT pid, epoch, owner, owner_generation"
                           " FROM partition WHERE cluster_id = ?1 ORDER BY pid",

    [SQL_FIND_MAP] = "SELECT id, revision, in_sql, out_sql, takes, noted FROM troupe_map"
                     " WHERE cluster_id = ?1 AND kind = ?2",
    [SQL_MAPS] =
        "SELECT kind, revision, source, count(*) OVER () FROM troupe_map WHERE cluster_id = ?1",
    [SQL_TROUPE_KEEPS] = "SELECT 1 FROM entity WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3"
                         " AND id = ?4 AND NOT deleted UNION ALL SELECT 1 FROM troupe_keeper"
                         " WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4 AND keeper = 'troupe'",
    [SQL_IS_GIVEN_BACK] = "SELECT 1 FROM troupe_keeper"
                          " WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4 AND keeper = 'tables'",
    [SQL_KEEP] = "INSERT INTO troupe_keeper VALUES (?1, ?3, ?4, 'troupe') ON CONFLICT"
                 " DO UPDATE SET keeper = 'troupe' WHERE keeper <> 'troupe'",
    [SQL_GIVE_BACK] = "REPLACE INTO troupe_keeper VALUES (?1, ?3, ?4, 'tables')",
    [SQL_HAS_TAKEN] = "UPDATE troupe_map SET has_taken = 1 WHERE cluster_id = ?1 AND id = ?2"
                      " AND NOT has_taken",
    [SQL_DROP_ENTRY_KEYS] = "DELETE FROM troupe_entry_key WHERE kind = ?3 AND id = ?4",
    [SQL_DROP_KEEPER] = "DELETE FROM troupe_keeper WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4",
    [SQL_ENTITY_VERSION] = "SELECT epoch, version FROM entity"
                           " WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4",
    [SQL_CHANGES] = "SELECT number, kind, id, at FROM troupe_changed"
                    " WHERE cluster_id = ?1 AND number > ?2 ORDER BY number",
    [SQL_DROP_CHANGE] = "DELETE FROM troupe_changed WHERE cluster_id = ?1 AND number = ?2",
    [SQL_SCHEMA_VERSION] = "PRAGMA schema_version",
    [SQL_LOST_TRIGGERS] =
        "SELECT DISTINCT m.kind, t.table_name FROM troupe_trigger t JOIN troupe_map m"
        " ON m.id = t.map WHERE m.cluster_id = ?1 AND (t.name, lower(t.table_name)) NOT IN"
        " (SELECT name, lower(tbl_name) FROM sqlite_schema WHERE type = 'trigger')",
    [SQL_WRITES_BEGIN] = "INSERT INTO troupe_writes VALUES (?1), (NULL)",
    [SQL_WRITES_END] = "DELETE FROM troupe_writes WHERE cluster_id = ?1 OR cluster_id IS NULL",
    /* ?2 and ?3 are the saved entity. The statement itself has changed ?5 rows of the table ?4. */
    [SQL_REACHED] =
        "SELECT kind = ?2 AND id = ?3 AS own, table_name, kind, id FROM troupe_reached WHERE kept"
        " AND (table_name <> ?4 OR CASE WHEN own THEN"
        " (SELECT count(*) > ?5 FROM troupe_reached WHERE kind = ?2 AND id = ?3)"
        " ELSE kind = ?2 AND NOT shared OR"
        " (SELECT count(DISTINCT row_id) > ?5 FROM troupe_reached WHERE table_name = ?4) END)",
    [SQL_DROP_REACHED] = "DELETE FROM troupe_reached",
    [SQL_OVERWRITTEN] =
        "SELECT b.key FROM json_each(nullif(?3, '')) b"
        " WHERE b.value IS NOT (SELECT value FROM json_each(nullif(?2, '')) WHERE key = b.key)"
        " AND (NOT ?5 OR b.value IS (SELECT value FROM json_each(?4) WHERE key = b.key))",
    [SQL_SAVEPOINT] = "SAVEPOINT entity",
    [SQL_SAVEPOINT_UNDO] = "ROLLBACK TO entity",
    [SQL_SAVEPOINT_RELEASE] = "RELEASE entity",
    [SQL_NOTE_DUE] = "INSERT INTO troupe_behind (cluster_id, pid, kind, id, due_at)"
                     " VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT"
                     " DO UPDATE SET due_at = min(due_at, ?5)",
    [SQL_NOTE_REFUSED] =
        "INSERT INTO troupe_behind (cluster_id, pid, kind, id, due_at, tries, refused_at,"
        " table_name, why) VALUES (?1, ?2, ?3, ?4, ?5 + 1000, 1, ?5, ?6, coalesce(?7, ''))"
        " ON CONFLICT DO UPDATE SET"
        " due_at = iif(due_at > ?5, due_at, ?5 + min(1000 << min(tries, 20), 300000)),"
        " tries = tries + (due_at <= ?5), refused_at = coalesce(refused_at, ?5), table_name = ?6,"
        " why = excluded.why",
    [SQL_IS_BEHIND] = "SELECT 1 FROM troupe_behind WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4",
    [SQL_DROP_BEHIND] = "DELETE FROM troupe_behind WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4",
    [SQL_BEHIND_REASON] = "SELECT table_name, why FROM troupe_behind"
                          " WHERE cluster_id = ?1 AND kind = ?3 AND id = ?4",
    [SQL_DUE] = "SELECT pid, kind, id FROM troupe_behind WHERE cluster_id = ?1 AND due_at <= ?2"
                " ORDER BY due_at",
    /* Beside min(), plain columns are those of the row that has the minimum. */
    [SQL_BEHIND_KINDS] =
        "SELECT count(*) OVER (), * FROM (SELECT kind, sum(NOT conflict), count(refused_at), "
        "min(refused_at), id, table_name, why, sum(conflict) FROM (SELECT kind, refused_at, id, "
        "table_name, why, 0 AS conflict FROM troupe_behind WHERE cluster_id = ?1 UNION ALL SELECT "
        "kind, NULL, '', '', '', 1 FROM troupe_conflict WHERE cluster_id = ?1) GROUP BY kind) "
        "ORDER BY kind",

    [SQL_IS_TAKEN] = "SELECT 1 FROM troupe_keeper" OF_NAME " AND keeper = 'troupe'",
    [SQL_HAS_CONFLICT] = "SELECT 1 FROM troupe_conflict" OF_NAME
                         " AND fingerprint = (SELECT " FINGERPRINT " FROM entity" OF_KEY ")",
    [SQL_PUT_CONFLICT] =
        "REPLACE INTO troupe_conflict SELECT ?1, ?3, ?4, e.fingerprint, ?2, e.version, e.deleted, "
        "e.state, e.dedup, e.plans, coalesce(w.due_ms, c.due_ms), coalesce(w.reminders_n, "
        "c.reminders_n), coalesce(w.sends_n, c.sends_n), coalesce(w.parked_n, c.parked_n), "
        "coalesce((SELECT later_json FROM troupe_restored" OF_NAME
        "), nullif(?5, '')), coalesce(c.cause, ?6), ?7 FROM (SELECT *, " FINGERPRINT
        " AS fingerprint FROM entity" OF_KEY
        ") e LEFT JOIN wake w USING (cluster_id, pid, kind, id) LEFT JOIN troupe_conflict c USING "
        "(cluster_id, kind, id, fingerprint) WHERE coalesce(c.version, 0) <= e.version",
    [SQL_CONFLICT_TOMBSTONE] = "UPDATE entity SET version = version + 1, deleted = 1, state = x'', "
                               "dedup = x'', plans = x''" OF_KEY,
    [SQL_DROP_CONFLICTS] = "DELETE FROM troupe_conflict" OF_NAME,
    [SQL_DROP_PLANS] = "UPDATE entity SET plans = x''" OF_KEY,
    [SQL_PUT_CHANGE] =
        "INSERT INTO troupe_changed (cluster_id, kind, id, at) VALUES (?1, ?3, ?4, ?5)",
    [SQL_COPY_MIGRATED] =
        "INSERT OR IGNORE INTO troupe_restored SELECT ?1, ?3, ?4, epoch, version, deleted, state,"
        " dedup, NULL, NOT ?5 FROM entity" OF_KEY
        " AND NOT EXISTS (SELECT 1 FROM troupe_behind" OF_NAME ")"
        " AND (SELECT keeper = 'troupe' FROM troupe_keeper" OF_NAME ")"
        " AND (SELECT noted FROM troupe_map WHERE cluster_id = ?1 AND kind = ?3)",
    [SQL_IS_RESTORED] = "SELECT 1 FROM troupe_restored" OF_NAME,
    [SQL_IS_RESTORED_VERSION] =
        "SELECT 1 FROM troupe_restored" OF_NAME " AND epoch = ?5 AND version = ?6",
    [SQL_PUT_LATER_JSON] = "UPDATE troupe_restored SET later_json = ?5" OF_NAME,
    [SQL_DROP_RESTORED] = "DELETE FROM troupe_restored" OF_NAME,
    [SQL_ALL_RESTORED] =
        "SELECT id, deleted, state FROM troupe_restored WHERE cluster_id = ?1 AND kind = ?2",
    [SQL_LOAD_BEHIND] =
        "SELECT epoch, version, deleted, state, dedup, x'' FROM troupe_restored" OF_NAME
        " UNION ALL SELECT epoch, version, deleted, state, dedup, plans FROM entity" OF_KEY,
    [SQL_READING_MAPS] =
        "SELECT kind FROM troupe_map WHERE cluster_id = ?1 AND in_sql NOT NULL ORDER BY kind",
    [SQL_LACKS_TRIGGERS] = "SELECT 1 FROM troupe_trigger WHERE map = ?2 AND name NOT IN (SELECT "
                           "name FROM sqlite_schema WHERE type = 'trigger')",
    /* Unless `guarded`, extra rows of a pruned field may be newer than the state, and a later entry
     * with the same key would overwrite them. */
    [SQL_ROWS_HAVE_MORE] =
        "SELECT 1 FROM json_each(?5) r JOIN json_each(?6) s USING (key, type) WHERE iif(r.type IN "
        "('array', 'object') AND s.type IN ('array', 'object'), (SELECT count(value) FROM "
        "json_each(r.value)) > (SELECT count(*) FROM json_each(s.value)), 0)"
        " AND r.key NOT IN (SELECT p.value FROM troupe_map m, json_each(m.pruned) p"
        " WHERE m.cluster_id = ?1 AND m.kind = ?3 AND (SELECT guarded FROM troupe_restored" OF_NAME
        "))",

    [SQL_FENCE] = "SELECT 1 FROM partition WHERE cluster_id = ?1 AND pid = ?2"
                  " AND owner = ?3 AND owner_generation = ?4 AND epoch = ?5",
    [SQL_LOAD_ENTITY] = "SELECT epoch, version, deleted, state, dedup, plans FROM entity"
                        " WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4",
    [SQL_SAVE_ENTITY] =
        "INSERT INTO entity (cluster_id, pid, kind, id, epoch, version, deleted, state, dedup,"
        " saved_at, plans) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11)"
        " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET epoch = excluded.epoch,"
        " version = excluded.version, deleted = excluded.deleted, state = excluded.state,"
        " dedup = excluded.dedup, saved_at = excluded.saved_at, plans = excluded.plans"
        " WHERE (excluded.epoch, excluded.version) >= (entity.epoch, entity.version)",
    /* Takes the same values, and store_base.version. Writes only a row that has that version. */
    [SQL_UPDATE_ENTITY] =
        "UPDATE entity SET epoch = ?5, version = ?6, deleted = ?7, state = ?8, dedup = ?9,"
        " saved_at = ?10, plans = ?11 WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4"
        " AND (epoch, version) <= (?5, ?6) AND version >= ?12",
    [SQL_NEXT_ENTITIES] = "SELECT kind, id, deleted, saved_at FROM entity WHERE cluster_id = ?1"
                          " AND pid = ?2 AND (kind, id) > (?3, ?4) ORDER BY kind, id LIMIT ?5",

    [SQL_NOTE_DEATH] = "INSERT INTO node_death (cluster_id, name, generation, why, at)"
                       " VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT (cluster_id, name) DO UPDATE"
                       " SET generation = excluded.generation, why = excluded.why, at = excluded.at"
                       " WHERE excluded.generation > node_death.generation",
    [SQL_ALL_DEATHS] = "SELECT name, why, at FROM node_death WHERE cluster_id = ?1",
    /* The same death again changes nothing. */
    [SQL_STRIKE] =
        "INSERT INTO blame (cluster_id, pid, kind, id, node, generation, why, version, at, strikes)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, 1)"
        " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET node = excluded.node,"
        " generation = excluded.generation, why = excluded.why, version = excluded.version,"
        " at = excluded.at, strikes = CASE WHEN blame.version = excluded.version"
        " AND excluded.at - blame.at <= 86400000 THEN blame.strikes + 1 ELSE 1 END"
        " WHERE (blame.node, blame.generation) <> (excluded.node, excluded.generation)",
    [SQL_FORGET_BLAMES] = "DELETE FROM blame WHERE cluster_id = ?1 AND strikes < 3 AND at < ?2",
    [SQL_HAS_BLAMES] = "SELECT 1 FROM blame WHERE cluster_id = ?1 LIMIT 1",
    [SQL_LOAD_BLAME] = "SELECT strikes, at, why, version FROM blame"
                       " WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4",
    [SQL_ALL_BLAMES] = "SELECT strikes, at, why, version, pid, kind, id FROM blame"
                       " WHERE cluster_id = ?1 ORDER BY at DESC LIMIT 1000",
    [SQL_RELEASE] =
        "DELETE FROM blame WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4",

    [SQL_HAS_MARKS] = "SELECT 1 FROM purge_mark WHERE cluster_id = ?1 LIMIT 1",
    [SQL_LOAD_MARK] =
        "SELECT epoch, version, at FROM purge_mark WHERE cluster_id = ?1 AND hash = ?2 AND at > ?3",
    [SQL_MARK_COVERS] = "SELECT 1 FROM purge_mark WHERE cluster_id = ?1 AND hash = ?2 AND at > ?3"
                        " AND (epoch, version) >= (?4, ?5)",
    [SQL_PUT_MARK] = "INSERT INTO purge_mark VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT"
                     " DO UPDATE SET epoch = ?3, version = max(version, ?4), at = ?5",
    [SQL_FORGET_MARKS] = "DELETE FROM purge_mark WHERE cluster_id = ?1 AND at <= ?2",

    [SQL_PUT_WAKE] = "INSERT INTO wake (cluster_id, pid, kind, id, due_ms, reminders_n, sends_n,"
                     " parked_n) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)"
                     " ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET due_ms ="
                     " excluded.due_ms, reminders_n = excluded.reminders_n, sends_n ="
                     " excluded.sends_n, parked_n = excluded.parked_n",
    [SQL_DROP_WAKE] = "DELETE FROM wake"
                      " WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id = ?4",
    [SQL_WAKES] = "SELECT " WAKE_COLUMNS " FROM wake WHERE cluster_id = ?1 AND pid = ?2"
                  " AND due_ms <= ?3 AND (due_ms, kind, id) > (?4, ?5, ?6)"
                  " ORDER BY due_ms, kind, id LIMIT ?7",
    [SQL_PLANNED] = "SELECT " WAKE_COLUMNS " FROM wake WHERE cluster_id = ?1"
                    " AND sends_n + parked_n > 0 AND (parked_n > 0 OR NOT ?2)"
                    " AND (kind, id) > (?8, ?9)"
                    " AND (kind, id) >= (?4, ?5) AND (kind, id) <= (?6, ?7)"
                    " ORDER BY kind, id LIMIT ?3",

    [SQL_LIST_ENTITIES] = "SELECT " LIST_COLUMNS " FROM entity WHERE cluster_id = ?1 AND pid = ?2"
                          " AND (kind, id) > (?3, ?4) AND kind <= ?5 ORDER BY kind, id LIMIT ?6",
    [SQL_PURGE_ENTITY] = "DELETE FROM entity WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3"
                         " AND id = ?4 RETURNING " LIST_COLUMNS,
    [SQL_PURGE_WAKE] = "DELETE FROM wake WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3"
                       " AND id = ?4 RETURNING due_ms, reminders_n, sends_n, parked_n",
    [SQL_SWEEP_ENTITY] = "DELETE FROM entity WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3"
                         " AND id = ?4 AND deleted AND length(plans) = 0 AND saved_at <= ?5",

    /* Without statistics, the planner may prefer the primary key and scan a whole partition. */
    [SQL_OWNED_COLLECTIONS] =
        "SELECT number FROM troupe_collection INDEXED BY troupe_collection_owner" OF_KEY,
    [SQL_FIND_COLLECTION] = "SELECT applied, kind IS NULL FROM troupe_collection" OF_NUMBER,
    [SQL_PUT_COLLECTION] =
        "INSERT INTO troupe_collection (cluster_id, pid, kind, id, number, name, hidden, applied,"
        " low, garbage) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, 0) ON CONFLICT DO UPDATE"
        " SET hidden = ?7, applied = ?8, low = ?9, garbage = garbage OR ?9 > low",
    [SQL_DROP_COLLECTION] =
        "UPDATE troupe_collection SET kind = NULL, id = NULL, name = NULL, garbage = 1" OF_NUMBER,
    [SQL_PUT_ENTRY] = "INSERT INTO troupe_entry VALUES (?1, ?2, ?3, ?4, ?5, ?6)"
                      " ON CONFLICT DO UPDATE SET version = ?5, value = ?6",
    [SQL_DELETE_ENTRY] = "DELETE FROM troupe_entry" OF_NUMBER " AND key = ?4",
    [SQL_FIRST_ENTRIES] = ENTRY_RANGE,
    [SQL_LAST_ENTRIES] = ENTRY_RANGE " DESC",
    [SQL_GARBAGE_COLLECTIONS] =
        "SELECT pid, number, low, kind IS NULL FROM troupe_collection"
        " INDEXED BY troupe_collection_garbage WHERE cluster_id = ?1"
        " AND pid BETWEEN ?2 AND ?3 AND garbage AND (kind IS NULL OR NOT ?4)",
    [SQL_GARBAGE_ENTRIES] =
        "SELECT rowid, length(value) FROM troupe_entry" OF_NUMBER " AND key < ?4",
    [SQL_REAP_ENTRY] = "DELETE FROM troupe_entry WHERE rowid = ?2",
    [SQL_CLEAR_GARBAGE] = "UPDATE troupe_collection SET garbage = 0" OF_NUMBER,
    [SQL_DELETE_COLLECTION] = "DELETE FROM troupe_collection" OF_NUMBER,

    [SQL_OWNED_INDEX_ROWS] = "SELECT rowid, number, key FROM troupe_index_row" OF_KEY,
    [SQL_PUT_INDEX_ROW] =
        "INSERT INTO troupe_index_row (cluster_id, pid, kind, id, number, tag, key, value)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)"
        " ON CONFLICT DO UPDATE SET value = ?8 WHERE value <> ?8",
    [SQL_DELETE_INDEX_ROW] = "DELETE FROM troupe_index_row WHERE rowid = ?2",
    [SQL_FIRST_INDEX_ROWS] = "SELECT key, id, value" ROWS_OF_INDEX
                             " AND (key, id) > (?4, ?3) AND key < ?5 ORDER BY key, id",
    [SQL_LAST_INDEX_ROWS] = "SELECT key, id, value" ROWS_OF_INDEX
                            " AND (key, id) < (?4, ?3) AND key >= ?5 ORDER BY key DESC, id DESC",
    [SQL_SCAN_PLACEHOLDERS] =
        "SELECT pid, id, 0" ROWS_OF_INDEX " AND key = CAST(?3 AS BLOB) AND id > ?4 ORDER BY id",
    [SQL_SCAN_KIND] = "SELECT pid, id, deleted FROM entity"
                      " WHERE cluster_id = ?1 AND pid = ?2 AND kind = ?3 AND id > ?4 ORDER BY id",
    [SQL_LOG_TAG] = "REPLACE INTO troupe_index_change (cluster_id, tag) VALUES (?1, ?2)",
    [SQL_TAGS_AFTER] = "SELECT tag FROM troupe_index_change NOT INDEXED"
                       " WHERE seq > ?2 AND cluster_id = ?1",
    [SQL_TRIM_TAGS] = "DELETE FROM troupe_index_change WHERE seq IN (SELECT seq"
                      " FROM troupe_index_change NOT INDEXED WHERE seq <= ?2 AND cluster_id = ?1"
                      " LIMIT ?3)",
    [SQL_LAST_TAG_SEQ] = "SELECT seq FROM sqlite_sequence WHERE name = 'troupe_index_change'",
    [SQL_DESCRIBE_INDEX] = "SELECT NOT EXISTS (SELECT 1" STATE_OF_INDEX " AND complete)"
                           " OR EXISTS (SELECT 1" ROWS_OF_INDEX " AND key = x''),"
                           " EXISTS (SELECT 1" STATE_OF_INDEX " AND length(pending) > 0)"
                           " OR EXISTS (SELECT 1" ROWS_OF_INDEX " AND key = x'00')",
    [SQL_INDEX_STATES] =
        "SELECT count(*) OVER (), number, build, complete, pending," COUNT_MISSING "," COUNT_STALE
        "," COUNT_FAILED " FROM troupe_index_state s WHERE cluster_id = ?1 ORDER BY number",
    [SQL_INDEX_PENDING] = "SELECT pending" STATE_OF_INDEX " AND build = ?3",
    [SQL_PUT_INDEX_STATE] =
        "INSERT INTO troupe_index_state VALUES (?1, ?2, ?3, 0, ?5) ON CONFLICT DO UPDATE"
        " SET build = ?3, complete = complete AND ?4 OR length(?5) = 0, pending = ?5",
    [SQL_DELETE_INDEX_STATE] = "DELETE" STATE_OF_INDEX,
};

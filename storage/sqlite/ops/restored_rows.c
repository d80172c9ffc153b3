/* Compares restored entities with their table rows: storage/conflicts.h. `recover` copies their
 * states to troupe_restored and reports what it can compare. The owners decide, because only they
 * can convert every state to JSON. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/name.h"
#include "storage/request.h"
#include "storage/sqlite/ops/definitions.h"
#include "storage/sqlite/sqlite.h"

enum verdict { UNKNOWN, SAME, DIFFERENT, VERDICTS };

struct comparison {
    struct sqlite_connection *c;
    struct store_request *r;
    struct sqlite_used *used;
    const struct store_row *row;
    enum verdict verdict;
    struct sqlite_refusal refusal; /* with UNKNOWN */
};

static int write_and_compare(struct comparison *x, struct arena *arena)
{
    const struct store_row *row = x->row;
    struct troupe_bytes before, after = {0};
    bool written = false, more = false;
    enum sqlite_outcome outcome = sqlite__require_schema(x->c, x->used, &x->refusal);
    if (outcome != SQLITE_MAP_DONE) /* errors of an outdated map prove nothing */
        return outcome == SQLITE_MAP_FAILED ? sqlite__fail(x->c, x->r) : 0;
    int rc = sqlite__try_in(x->c, x->r, x->used, row->key.id, arena, &before, &x->refusal);
    if (rc != 0 || before.data == NULL)
        return rc;
    rc = sqlite__try_out(x->c, x->r, x->used, row, &x->refusal, &written);
    if (rc == 0 && written)
        rc = sqlite__try_in(x->c, x->r, x->used, row->key.id, arena, &after, &x->refusal);
    if (rc == 0 && written && before.len > 0 && !row->deleted)
        rc = sqlite__run(x->c, x->r, SQL_ROWS_HAVE_MORE,
                         SQLITE_VALUES(KEY(&row->key), VALUE(before), VALUE(row->json)), &more);
    if (after.data != NULL)
        x->verdict = more || !troupe_bytes_equal(before, after) ? DIFFERENT : SAME;
    else if (x->refusal.constraint)
        x->verdict = DIFFERENT;
    return rc;
}

/* Sets x->verdict, and leaves the tables unchanged. */
static int compare(struct comparison *x)
{
    struct arena arena;
    if (sqlite__exec(x->c, SQL_SAVEPOINT) != SQLITE_OK)
        return sqlite__fail(x->c, x->r);
    arena_init(&arena, 0, 0);
    x->c->tables.comparing = true;
    int rc = write_and_compare(x, &arena);
    x->c->tables.comparing = false;
    arena_close(&arena);
    if (rc == 0 && (sqlite__exec(x->c, SQL_SAVEPOINT_UNDO) != SQLITE_OK ||
                    sqlite__exec(x->c, SQL_SAVEPOINT_RELEASE) != SQLITE_OK))
        return sqlite__fail(x->c, x->r);
    return rc;
}

/* ---- in a node ---- */

int sqlite__copy_migrated(struct sqlite_connection *c, struct store_request *r,
                          const struct store_key *key)
{
    struct sqlite_used *used;
    struct sqlite_refusal refusal;
    int rc = sqlite__find_map(c, r, key->kind, &used);
    if (rc != 0 || used == NULL || used->in_sql == NULL || used->out_sql == NULL)
        return rc;
    enum sqlite_outcome outcome = sqlite__require_schema(c, used, &refusal);
    if (outcome != SQLITE_MAP_REFUSED)
        return outcome == SQLITE_MAP_FAILED ? sqlite__fail(c, r) : 0;
    bool unguarded = false;
    rc = sqlite__run(c, r, SQL_LACKS_TRIGGERS, SQLITE_VALUES(VALUE(used->id)), &unguarded);
    if (rc == 0)
        rc = sqlite__run(c, r, SQL_COPY_MIGRATED,
                         SQLITE_VALUES(KEY(key), VALUE((int64_t)unguarded)), NULL);
    if (rc != 0 || sqlite3_changes(c->db) == 0)
        return rc;
    return sqlite__run(
        c, r, SQL_NOTE_REFUSED,
        SQLITE_VALUES(KEY(key), VALUE(sqlite__now_ms()), VALUE(refusal.table), VALUE(refusal.why)),
        NULL);
}

/* Records a conflict, releases the entity, or postpones the decision. */
static int decide(const struct comparison *x, bool *held)
{
    const struct store_key *key = &x->row->key;
    char why[SQLITE_WHY_BYTES];
    bool unguarded = false;
    if (x->verdict == DIFFERENT)
        return sqlite__record_conflict(x->c, x->r, x->row, "restore");
    int rc =
        sqlite__run(x->c, x->r, SQL_LACKS_TRIGGERS, SQLITE_VALUES(VALUE(x->used->id)), &unguarded);
    if (rc != 0)
        return rc;
    *held = unguarded || x->verdict == UNKNOWN;
    if (!*held)
        return sqlite__run(x->c, x->r, SQL_DROP_RESTORED, SQLITE_VALUES(KEY(key)), NULL);
    snprintf(why, sizeof why, "held for a comparison: %.300s",
             x->verdict == SAME ? "the map's triggers are missing; run `troupe map use FILE`"
                                : x->refusal.why);
    return sqlite__run(
        x->c, x->r, SQL_NOTE_REFUSED,
        SQLITE_VALUES(KEY(key), VALUE(sqlite__now_ms()), VALUE(x->refusal.table), VALUE(why)),
        NULL);
}

int sqlite__check_restored(struct sqlite_connection *c, struct store_request *r,
                           struct sqlite_used *used, const struct store_row *row, bool current,
                           bool *held)
{
    bool is_restored_version = false, has_json = row->tables == STORE_TABLES_STATE;
    int rc = sqlite__run(c, r, SQL_IS_RESTORED, SQLITE_VALUES(KEY(&row->key)), held);
    if (rc != 0 || !*held)
        return rc;
    rc = sqlite__run(c, r, SQL_IS_RESTORED_VERSION,
                     SQLITE_VALUES(KEY(&row->key), VALUE(row->epoch), VALUE(row->version)),
                     &is_restored_version);
    if (rc == 0 && !is_restored_version && current && has_json)
        rc = sqlite__run(c, r, SQL_PUT_LATER_JSON, SQLITE_VALUES(KEY(&row->key), VALUE(row->json)),
                         NULL);
    if (rc != 0 || !is_restored_version || uv_hrtime() >= c->tables.rollbacks.until_ns)
        return rc;
    struct comparison x = {.c = c, .r = r, .used = used, .row = row};
    if (has_json)
        rc = compare(&x);
    else if (current)
        strcpy(x.refusal.why, "its owner cannot convert the state to JSON");
    else /* once the entity has changed, no later attempt can upgrade the restored state */
        x.verdict = DIFFERENT;
    return rc == 0 ? decide(&x, held) : rc;
}

/* ---- in `recover` ---- */

/* Compares the entity at which SQL_ALL_RESTORED stands, in a transaction that is rolled back. */
static enum verdict compare_stored(struct sqlite_connection *c, struct sqlite_used *used,
                                   sqlite3_stmt *s)
{
    struct store_request r = {.op = STORE_TABLES_WRITE};
    struct store_row row = {
        .key = {.kind = troupe_bytes_of(used->kind), .id = sqlite__column_bytes(s, 0)},
        .version = 1,
        .deleted = sqlite3_column_int(s, 1) != 0,
        .tables = STORE_TABLES_STATE,
        .json = sqlite__column_bytes(s, 2)};
    struct comparison x = {.c = c, .r = &r, .used = used, .row = &row};
    if ((!row.deleted && (row.json.len == 0 || row.json.data[0] != '{')) ||
        sqlite3_exec(c->db, "BEGIN IMMEDIATE", NULL, NULL, NULL) != SQLITE_OK)
        return UNKNOWN;
    c->tables.rollbacks.n = 0;
    bool compared = sqlite__run(c, &r, SQL_WRITES_BEGIN, NULL, 0, NULL) == 0 && compare(&x) == 0;
    sqlite3_exec(c->db, "ROLLBACK", NULL, NULL, NULL);
    return compared ? x.verdict : UNKNOWN;
}

static int report_kind(struct sqlite_connection *c, struct store_request *r,
                       struct troupe_bytes kind, FILE *lines)
{
    struct sqlite_used *used;
    uint64_t n[VERDICTS] = {0};
    char first[4 * NAME_ID_BYTES_MAX + 1] = "";
    bool unguarded = false;
    int rc = sqlite__find_map(c, r, kind, &used);
    if (rc != 0 || used == NULL)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_ALL_RESTORED, SQLITE_VALUES(VALUE(kind)));
    if (s == NULL)
        return r->error;
    while (used->out_sql != NULL && sqlite3_step(s) == SQLITE_ROW) {
        enum verdict verdict = compare_stored(c, used, s);
        if (n[verdict]++ == 0 && verdict == DIFFERENT)
            name_escape(sqlite__column_bytes(s, 0), first, sizeof first);
    }
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    rc = sqlite__run(c, r, SQL_LACKS_TRIGGERS, SQLITE_VALUES(VALUE(used->id)), &unguarded);
    fprintf(lines, "%s %d %" PRIu64 " %" PRIu64 " %" PRIu64 " %s\n", used->kind, !unguarded,
            n[UNKNOWN] + n[SAME] + n[DIFFERENT], n[SAME], n[DIFFERENT], first);
    return rc;
}

int sqlite__report_restored(struct sqlite_connection *c, struct store_request *r, FILE *lines)
{
    int rc = sqlite__find_cluster(c, r);
    sqlite3_stmt *s = rc != 0 ? NULL : sqlite__bind(c, r, SQL_READING_MAPS, NULL, 0);
    if (s == NULL)
        return r->error;
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW)
        rc = report_kind(c, r, sqlite__column_bytes(s, 0), lines);
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

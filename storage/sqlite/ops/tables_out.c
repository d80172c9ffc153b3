/* To the application's tables: the last step of a save, and TABLES_WRITE.
 *
 * Happy path: each entity's rows are written under a savepoint, while a row in troupe_writes lets
 * them pass the triggers. reach.c checks whose rows they have changed.
 *
 * Failures: a refusal goes back to the savepoint, and the entity is noted as behind. One of a
 * foreign key is tried once more after all others, whose rows it may have needed. Some refusals
 * take the whole transaction with them (map.h): the request fails then, and the worker repeats it
 * at once without that entity's rows. What there is no time for is noted as behind, and due. */
#include <stdio.h>
#include <string.h>

#include "storage/request.h"
#include "storage/sqlite/entry_keys.h"
#include "storage/sqlite/ops/definitions.h"
#include "storage/sqlite/sqlite.h"

enum { WRITE_NS = 1000000000 /* for all rows of a transaction; the lease waits meanwhile */ };

/* ---- rollbacks ---- */

static int note_rollback(struct sqlite_connection *c, struct store_request *r,
                         const struct store_row *row, const struct sqlite_refusal *refusal)
{
    struct sqlite_rollbacks *b = &c->tables.rollbacks;
    b->n += b->n < SQLITE_ROLLBACKS_MAX;
    b->of[b->n - 1].row = row;
    b->of[b->n - 1].refusal = *refusal;
    if (b->n == SQLITE_ROLLBACKS_MAX || uv_hrtime() - b->first_ns >= WRITE_NS)
        b->last = row;
    b->again = true;
    return store__fail(r, TROUPE_EUNAVAILABLE, "the table %s has rolled the transaction back",
                       refusal->table);
}

static const struct sqlite_refusal *rollback_of(const struct sqlite_rollbacks *b,
                                                const struct store_row *row)
{
    for (size_t i = 0; i < b->n; i++)
        if (b->of[i].row == row)
            return &b->of[i].refusal;
    return NULL;
}

bool sqlite__tables_again(struct sqlite_connection *c)
{
    struct sqlite_rollbacks *b = &c->tables.rollbacks;
    bool again = b->again;
    b->again = false;
    b->until_ns = 0;
    if (!again) {
        b->n = b->first_ns = 0;
        b->last = NULL;
    }
    return again;
}

/* ---- one entity ---- */

static int note_refused(struct sqlite_connection *c, struct store_request *r,
                        const struct store_row *row, const char *table, struct troupe_bytes why)
{
    return sqlite__run(
        c, r, SQL_NOTE_REFUSED,
        SQLITE_VALUES(KEY(&row->key), VALUE(sqlite__now_ms()), VALUE(table), VALUE(why)), NULL);
}

static bool is_purged(const struct store_row *row)
{
    return row->deleted && row->version == 0;
}

/* Ends an entity's being behind. The name goes, too, of a purged one, and of one that lives again
 * under a map without `in` after a give-back. */
static int settle(struct sqlite_connection *c, struct store_request *r,
                  const struct sqlite_used *used, const struct store_row *row)
{
    int rc = sqlite__run(c, r, SQL_DROP_BEHIND, SQLITE_VALUES(KEY(&row->key)), NULL);
    if (rc != 0 || (row->deleted ? !is_purged(row) : used->in_sql != NULL))
        return rc;
    return sqlite__run(c, r, SQL_DROP_KEEPER, SQLITE_VALUES(KEY(&row->key)), NULL);
}

int sqlite__finish_out(struct sqlite_connection *c, struct store_request *r,
                       const struct sqlite_used *used, struct store_row *row)
{
    if (sqlite_entry_keys_read(c->db, used->out_sql, r->arena, row) != SQLITE_OK)
        return sqlite__fail(c, r);
    return settle(c, r, used, row);
}

int sqlite__end_savepoint(struct sqlite_connection *c, struct store_request *r, bool keeps)
{
    if ((!keeps && sqlite__exec(c, SQL_SAVEPOINT_UNDO) != SQLITE_OK) ||
        sqlite__exec(c, SQL_SAVEPOINT_RELEASE) != SQLITE_OK)
        return sqlite__fail(c, r);
    return 0;
}

/* Runs `out`. Returns 0, also after a refusal, or the request's error. */
static int try_out(struct sqlite_connection *c, struct store_request *r, struct sqlite_used *used,
                   const struct store_row *row, struct sqlite_refusal *refusal, bool *written)
{
    struct troupe_bytes json = row->deleted ? troupe_bytes(NULL, 0) : row->json;
    if (sqlite__exec(c, SQL_SAVEPOINT) != SQLITE_OK)
        return sqlite__fail(c, r);
    enum sqlite_outcome outcome = used->map.out != NULL
                                      ? SQLITE_MAP_DONE
                                      : sqlite_map_prepare_out(&used->map, used->out_sql, refusal);
    if (outcome == SQLITE_MAP_DONE)
        outcome = sqlite__write_guarded(c, r, used, row->key.id, json, refusal);
    if (outcome == SQLITE_MAP_DONE)
        outcome = sqlite__require_schema(c, used, refusal);
    if (outcome == SQLITE_MAP_FAILED)
        return sqlite__fail(c, r);
    if (sqlite3_get_autocommit(c->db) != 0)
        return note_rollback(c, r, row, refusal);
    *written = outcome == SQLITE_MAP_DONE;
    return sqlite__end_savepoint(c, r, *written);
}

int sqlite__try_out(struct sqlite_connection *c, struct store_request *r, struct sqlite_used *used,
                    const struct store_row *row, struct sqlite_refusal *refusal, bool *written)
{
    struct sqlite_rollbacks *b = &c->tables.rollbacks;
    const struct sqlite_refusal *known = rollback_of(b, row);
    if (row == b->last)
        b->until_ns = 1;
    if (known == NULL)
        return try_out(c, r, used, row, refusal, written);
    *refusal = *known;
    return 0;
}

/* Writes an entity's rows, or notes it as behind. With `later`, a refusal by a foreign key only
 * sets that. */
static int write_entity(struct sqlite_connection *c, struct store_request *r,
                        struct sqlite_used *used, struct store_row *row, bool *later)
{
    struct sqlite_rollbacks *b = &c->tables.rollbacks;
    const struct sqlite_refusal *known = rollback_of(b, row);
    struct sqlite_refusal refusal = {0};
    bool written = false;
    if (row == b->last)
        b->until_ns = 1;
    if (known != NULL)
        return note_refused(c, r, row, known->table, troupe_bytes_of(known->why));
    if (row->tables == STORE_TABLES_BEHIND)
        return note_refused(c, r, row, "", row->json);
    if (uv_hrtime() >= b->until_ns)
        return sqlite__run(c, r, SQL_NOTE_DUE,
                           SQLITE_VALUES(KEY(&row->key), VALUE(sqlite__now_ms())), NULL);
    int rc = try_out(c, r, used, row, &refusal, &written);
    if (rc != 0)
        return rc;
    if (written)
        return sqlite__finish_out(c, r, used, row);
    if (later == NULL || !refusal.foreign_key)
        return note_refused(c, r, row, refusal.table, troupe_bytes_of(refusal.why));
    *later = true;
    return 0;
}

/* Finds out whether the store has this very version, or still notes a purged entity. */
static int is_current(struct sqlite_connection *c, struct store_request *r,
                      const struct store_row *row, bool *current)
{
    struct sqlite_version saved = {0};
    int rc = sqlite__find_version(c, r, &row->key, &saved);
    *current = saved.found && saved.epoch == row->epoch && saved.version == row->version;
    if (rc != 0 || saved.found || !is_purged(row))
        return rc;
    return sqlite__run(c, r, SQL_IS_BEHIND, SQLITE_VALUES(KEY(&row->key)), current);
}

int sqlite__plan_out(struct sqlite_connection *c, struct store_request *r,
                     const struct store_row *row, struct sqlite_used **found,
                     enum sqlite_out_plan *plan)
{
    bool current = false, held = false;
    int rc = sqlite__find_map(c, r, row->key.kind, found);
    struct sqlite_used *used = *found;
    if (used != NULL)
        rc = is_current(c, r, row, &current);
    if (rc == 0 && used != NULL && used->in_sql != NULL && used->out_sql != NULL)
        rc = sqlite__check_restored(c, r, used, row, current, &held);
    *plan = held ? SQLITE_OUT_HELD : SQLITE_OUT_NOTHING;
    if (rc != 0 || !current || held)
        return rc;
    /* The rows of a deleted name are the application's if Troupe has not kept it under this map
     * with `in`, or has given it back under an earlier one. */
    bool ours = true, given_back = false;
    if (used->in_sql != NULL)
        rc = sqlite__check_keeper(c, r, used, row, &ours);
    else if (row->deleted)
        rc = sqlite__run(c, r, SQL_IS_GIVEN_BACK, SQLITE_VALUES(KEY(&row->key)), &given_back);
    if (rc != 0 || used->out_sql == NULL)
        return rc;
    if (!ours || given_back)
        return settle(c, r, used, row);
    *plan = SQLITE_OUT_WRITE;
    return 0;
}

static int write_row(struct sqlite_connection *c, struct store_request *r, struct store_row *row,
                     bool *later)
{
    struct sqlite_used *used;
    enum sqlite_out_plan plan;
    row->entry_keys = NULL;
    int rc = sqlite__plan_out(c, r, row, &used, &plan);
    return rc == 0 && plan == SQLITE_OUT_WRITE ? write_entity(c, r, used, row, later) : rc;
}

/* ---- a request ---- */

int sqlite__begin_out(struct sqlite_connection *c, struct store_request *r)
{
    struct sqlite_rollbacks *b = &c->tables.rollbacks;
    if (b->first_ns == 0)
        b->first_ns = uv_hrtime();
    if (b->until_ns == 0)
        b->until_ns = uv_hrtime() + WRITE_NS;
    return sqlite__run(c, r, SQL_WRITES_BEGIN, NULL, 0, NULL);
}

int sqlite__write_rows(struct sqlite_connection *c, struct store_request *r, struct store_row *rows,
                       size_t n, const bool *only)
{
    size_t first = 0;
    while (first < n && rows[first].tables == STORE_TABLES_NOTHING)
        first++;
    if (first == n)
        return 0;
    bool later[STORE_ROWS_MAX] = {false};
    int rc = sqlite__begin_out(c, r);
    for (size_t i = first; rc == 0 && i < n; i++)
        if (rows[i].tables != STORE_TABLES_NOTHING && !(r->op == STORE_SAVE && rows[i].gap) &&
            (only == NULL || only[i]))
            rc = write_row(c, r, &rows[i], &later[i]);
    for (size_t i = first; rc == 0 && i < n; i++)
        if (later[i])
            rc = write_row(c, r, &rows[i], NULL);
    if (rc == 0)
        rc = sqlite__report_behind(c, r);
    return rc == 0 ? sqlite__run(c, r, SQL_WRITES_END, NULL, 0, NULL) : rc;
}

int sqlite__tables_write(struct sqlite_connection *c, struct store_request *r)
{
    int rc = sqlite__find_cluster(c, r);
    return rc == 0
               ? sqlite__write_rows(c, r, r->u.tables_write.rows, r->u.tables_write.rows_n, NULL)
               : rc;
}

int sqlite__note_purged(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_key *key = &r->u.purge.key;
    struct sqlite_used *used = NULL;
    int rc = r->u.purge.fenced ? 0 : sqlite__find_map(c, r, key->kind, &used);
    if (rc != 0 || r->u.purge.fenced)
        return rc;
    if (sqlite__run(c, r, SQL_DROP_CONFLICTS, SQLITE_VALUES(KEY(key)), NULL) != 0 ||
        sqlite__run(c, r, SQL_DROP_ENTRY_KEYS, SQLITE_VALUES(KEY(key)), NULL) != 0 ||
        sqlite__run(c, r, SQL_DROP_RESTORED, SQLITE_VALUES(KEY(key)), NULL) != 0)
        return r->error;
    if (used == NULL || used->out_sql == NULL)
        return sqlite__run(c, r, SQL_DROP_KEEPER, SQLITE_VALUES(KEY(key)), NULL);
    return sqlite__run(c, r, SQL_NOTE_DUE, SQLITE_VALUES(KEY(key), VALUE(sqlite__now_ms())), NULL);
}

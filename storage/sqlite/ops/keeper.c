/* KEEPER: entities change their keeper.
 *
 * A file has one writer at a time, so the transaction's write lock is the lock on every keeper: no
 * trigger runs between the look at the rows and the commit. Like any write, the request waits for
 * that lock. The application and the lease wait for it in turn, so the entities for which there is
 * no time left are BUSY. */
#include "storage/request.h"
#include "storage/sqlite/ops/definitions.h"
#include "storage/sqlite/ops/trial.h"
#include "storage/sqlite/sqlite.h"

enum {
    BEGIN_NS = 500000000, /* no entity but the first is begun later */
    READ_NS = 1000000000, /* for the rows of one entity */
    ROWS_CHUNK_BYTES = 16 << 10,
    ROWS_BYTES_MAX = 1 << 30, /* as SQLite's longest text */
};

struct moving {
    struct sqlite_connection *c;
    struct store_request *r;
    struct sqlite_used *used; /* NULL: the map is not what the caller knows, or has no `in` */
    struct arena rows;        /* for the state that `in` makes of one entity's rows */
    bool begun;               /* with an entity that is no retry */
    bool has_taken;
    struct sqlite_trial trial;
};

static int ask(struct moving *m, enum sqlite_statement which, const struct store_row *row,
               bool *yes)
{
    return sqlite__run(m->c, m->r, which, SQLITE_VALUES(KEY(&row->key)), yes);
}

static int take(struct moving *m, const struct store_row *row, struct store_keeper_move *move)
{
    struct troupe_bytes json = {0};
    arena_reset(&m->rows);
    int rc =
        sqlite__read_rows(m->c, m->r, m->used, row->key.id, uv_hrtime() + READ_NS, &m->rows, &json);
    if (rc != 0 || !troupe_bytes_equal(json, move->was))
        return rc;
    struct sqlite_refusal refusal;
    enum sqlite_outcome outcome = sqlite__require_schema(m->c, m->used, &refusal);
    if (outcome == SQLITE_MAP_FAILED)
        return sqlite__fail(m->c, m->r);
    const char *why = NULL;
    if (outcome == SQLITE_MAP_REFUSED &&
        (why = arena_printf(m->r->arena, "%s", refusal.why)) == NULL)
        return store__fail_memory(m->r);
    if (why == NULL && move->verify && m->used->out_sql != NULL &&
        (rc = sqlite_trial_run(&m->trial, &row->key, move->state, &m->rows, &why)) != 0)
        return rc;
    if (why != NULL) {
        move->end = STORE_KEEPER_DIFFERS;
        move->found = troupe_bytes_of(why);
        return 0;
    }
    move->end = STORE_KEEPER_MOVED;
    bool is_current =
        move->verify && !m->trial.has_written && troupe_bytes_equal(row->json, move->state);
    if (row->tables != STORE_TABLES_NOTHING && !is_current && m->used->out_sql != NULL)
        rc = sqlite__run(m->c, m->r, SQL_NOTE_DUE,
                         SQLITE_VALUES(KEY(&row->key), VALUE(sqlite__now_ms())), NULL);
    if (rc == 0 && !m->has_taken)
        rc = sqlite__run(m->c, m->r, SQL_HAS_TAKEN, SQLITE_VALUES(VALUE(m->used->id)), NULL);
    m->has_taken = true;
    return rc == 0 ? ask(m, SQL_KEEP, row, NULL) : rc;
}

static int give_back(struct moving *m, const struct store_row *row, struct store_keeper_move *move)
{
    bool behind = false;
    int rc = ask(m, SQL_IS_BEHIND, row, &behind);
    if (rc != 0 || (!move->discard && (behind || m->used->out_sql == NULL || !m->used->noted))) {
        move->end = STORE_KEEPER_BEHIND;
        return rc;
    }
    if (move->verify && m->used->out_sql != NULL) {
        move->end = STORE_KEEPER_DIFFERS;
        rc = sqlite__read_rows(m->c, m->r, m->used, row->key.id, uv_hrtime() + READ_NS, m->r->arena,
                               &move->found);
        if (rc != 0 || !troupe_bytes_equal(move->found, move->was))
            return rc;
    }
    move->end = STORE_KEEPER_MOVED;
    if (behind)
        rc = ask(m, SQL_DROP_BEHIND, row, NULL);
    if (rc == 0) /* no entry of a later take may get the keys of these rows */
        rc = ask(m, SQL_DROP_ENTRY_KEYS, row, NULL);
    if (rc == 0 && behind)
        rc = ask(m, SQL_DROP_RESTORED, row, NULL);
    return rc == 0 ? ask(m, SQL_GIVE_BACK, row, NULL) : rc;
}

/* Moves an entity of a partition that is the caller's, or says why not; move->end is CHANGED so
 * far. A retry is answered however late it is: BUSY would say that it has not moved. */
static int move_one(struct moving *m, const struct store_row *row, struct store_keeper_move *move,
                    bool late)
{
    bool to_troupe = m->r->u.keeper.to_troupe, ours = false;
    struct sqlite_version saved = {0};
    int rc = sqlite__find_version(m->c, m->r, &row->key, &saved);
    if (rc == 0)
        rc = ask(m, SQL_TROUPE_KEEPS, row, &ours);
    if (rc != 0)
        return rc;
    if (saved.found && saved.epoch == row->epoch && saved.version >= row->version) {
        if (saved.version == row->version && ours == to_troupe)
            move->end = STORE_KEEPER_MOVED;
        return 0;
    }
    if (m->used == NULL || saved.epoch > row->epoch ||
        (to_troupe ? ours : saved.version != move->saved_version))
        return 0;
    if (late) {
        move->end = STORE_KEEPER_BUSY;
        return 0;
    }
    m->begun = true;
    rc = to_troupe ? take(m, row, move) : give_back(m, row, move);
    return rc == 0 && move->end == STORE_KEEPER_MOVED ? sqlite__save_row(m->c, m->r, row) : rc;
}

static int move_all(struct moving *m)
{
    const struct store_keeper *k = &m->r->u.keeper;
    uint64_t until_ns = uv_hrtime() + BEGIN_NS;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < k->rows_n; i++) {
        const struct store_row *row = &k->rows[i];
        bool owned = false, late = m->begun && uv_hrtime() >= until_ns;
        rc = sqlite__run(m->c, m->r, SQL_FENCE,
                         SQLITE_VALUES(VALUE(row->key.partition_id), VALUE(k->name),
                                       VALUE(k->generation), VALUE(row->epoch)),
                         &owned);
        k->moves[i].end = owned ? STORE_KEEPER_CHANGED : STORE_KEEPER_FENCED;
        if (rc == 0 && owned)
            rc = move_one(m, row, &k->moves[i], late);
    }
    return rc;
}

int sqlite__keeper(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_keeper *k = &r->u.keeper;
    struct moving m = {.c = c, .r = r};
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0 && k->rows_n > 0)
        rc = sqlite__find_map(c, r, k->rows[0].key.kind, &m.used);
    if (rc != 0)
        return rc;
    if (m.used != NULL && (m.used->in_sql == NULL || m.used->revision != k->revision))
        m.used = NULL;
    arena_init(&m.rows, ROWS_CHUNK_BYTES, ROWS_BYTES_MAX);
    m.trial = (struct sqlite_trial){.c = c, .r = r, .used = m.used};
    if ((rc = sqlite__run(c, r, SQL_WRITES_BEGIN, NULL, 0, NULL)) == 0 && (rc = move_all(&m)) == 0)
        rc = sqlite__run(c, r, SQL_WRITES_END, NULL, 0, NULL);
    sqlite_trial_close(&m.trial);
    arena_close(&m.rows);
    return rc;
}

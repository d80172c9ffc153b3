/* Writing an application's tables, with a save or by themselves, and what is behind.
 *
 * A save sends the JSON first, into a cursor, and runs that after its rows. No timeout of the
 * server runs while it waits for a message: if a node died in the middle of a large one that came
 * after the rows, their locks would stay.
 *
 * troupe.write_tables catches the errors of a map, also the end of the statement's time, which is
 * shorter for it than for others. If that end comes outside of a map's statements, the transaction
 * is lost. Then the request is sent once more, and only notes its entities as behind. */
#include <string.h>

#include "storage/postgres/ops/tables.h"

enum {
    SEARCH_MS = 600, /* no attempt begins later */
    /* TABLES_WRITE locks entities, for which saves wait PG_SAVE_LOCK_MS. */
    ALONE_SEARCH_MS = 200,
    ALONE_LOCK_MS = 100,
    BEHIND_BYTES = 4 << 20, /* of the states of one look */
};

static struct store_tables_write rows_of(const struct store_request *r)
{
    if (r->op == STORE_TABLES_WRITE)
        return r->u.tables_write;
    if (r->op == STORE_TRANSACT)
        return (struct store_tables_write){r->u.transact.rows, r->u.transact.rows_n};
    return (struct store_tables_write){r->u.save.rows, r->u.save.rows_n};
}

bool pg_tables_are_written(const struct store_request *r)
{
    struct store_tables_write all = rows_of(r);
    bool any = r->op == STORE_TABLES_WRITE;
    for (size_t i = 0; i < all.rows_n && !any; i++)
        any = all.rows[i].tables != STORE_TABLES_NOTHING;
    return any;
}

unsigned pg_tables_statements(const struct store_request *r, unsigned *statements)
{
    const struct pg_task *t = r->impl;
    bool any = pg_tables_are_written(r);
    unsigned n = 0;
    if (any && !t->note_only)
        statements[n++] = PG_TABLES_LIMIT;
    if (any)
        statements[n++] = r->op == STORE_SAVE ? PG_TABLES : STORE_TABLES_WRITE;
    if (any)
        statements[n++] = PG_ENTRY_KEYS;
    if (any && r->op == STORE_SAVE)
        statements[n++] = PG_CONFLICTS;
    if (any)
        statements[n++] = PG_BEHIND_REASONS;
    return n;
}

bool pg_tables_timed_out(const struct store_request *r, const char *sqlstate)
{
    const struct pg_task *t = r->impl;
    if (t->note_only || t->at >= t->steps_n || strcmp(sqlstate, "57014") != 0)
        return false;
    unsigned statement = t->steps[t->at].statement;
    return (statement == STORE_TRANSACT && pg_tables_are_written(r)) || statement == PG_TABLES ||
           statement == STORE_TABLES_WRITE || statement == PG_ENTRY_KEYS ||
           statement == PG_CONFLICTS || statement == PG_BEHIND_REASONS;
}

static void limit_params(const struct pg_store *s, const struct store_request *r,
                         struct pg_params *p)
{
    uint32_t ms = s->timeout_ms < s->tables_limit_ms ? s->timeout_ms : s->tables_limit_ms;
    pg_add_int4(p, pg_share_limit_ms(s, r->impl, ms));
}

static void add_rows(struct pg_params *p, struct store_tables_write all)
{
    size_t n = 0, kinds = 0, ids = 0, jsons = 0;
    for (const struct store_row *row = all.rows; row < all.rows + all.rows_n; row++) {
        if (row->tables == STORE_TABLES_NOTHING)
            continue;
        n++;
        kinds += row->key.kind.len;
        ids += row->key.id.len;
        jsons += row->json.len;
    }
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array epoch = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array deleted = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array said = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    /* As bytes: a text that is not valid would fail the statement, and not only its entity. */
    struct pg_array json = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, jsons);
    for (const struct store_row *row = all.rows; row < all.rows + all.rows_n; row++) {
        if (row->tables == STORE_TABLES_NOTHING)
            continue;
        pg_put_int4(&partition_id, row->key.partition_id);
        pg_put_bytes(&kind, row->key.kind);
        pg_put_bytes(&id, row->key.id);
        pg_put_int8(&epoch, row->epoch);
        pg_put_int8(&version, row->version);
        pg_put_bool(&deleted, row->deleted);
        pg_put_bool(&said, row->tables == STORE_TABLES_STATE);
        pg_put_bytes(&json, row->json);
    }
}

void pg_add_tables_limits(const struct store_request *r, struct pg_params *p)
{
    const struct pg_task *t = r->impl;
    bool alone = r->op == STORE_TABLES_WRITE;
    pg_add_int4(p, t->note_only ? 0 : alone ? ALONE_SEARCH_MS : SEARCH_MS);
    pg_add_int4(p, alone ? ALONE_LOCK_MS : PG_SAVE_LOCK_MS);
}

static void write_params(const struct pg_store *s, const struct store_request *r,
                         struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_tables_limits(r, p);
    add_rows(p, rows_of(r));
}

static void behind_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p)
{
    const struct store_behind *behind = &r->u.behind;
    pg_add_text(p, s->cluster);
    struct pg_array partition_ids = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, behind->partition_ids_n,
                                                 behind->partition_ids_n * 4);
    for (size_t i = 0; i < behind->partition_ids_n; i++)
        pg_put_int4(&partition_ids, behind->partition_ids[i]);
    pg_add_int4(p, behind->rows_max);
    pg_add_int4(p, BEHIND_BYTES);
    pg_add_bool(p, behind->counts);
}

/* Returns a column in the arena; *failed: out of memory. */
static struct troupe_bytes copy(struct store_request *r, const PGresult *result, int row,
                                int column, bool *failed)
{
    struct troupe_bytes bytes = arena_copy(r->arena, pg_get_bytes(result, row, column));
    *failed |= bytes.data == NULL;
    return bytes;
}

static int behind_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_behind *behind = &r->u.behind;
    int n = PQntuples(result), rows_n = n;
    while (rows_n > 0 && (int32_t)pg_get_int(result, rows_n - 1, 0) == -1)
        rows_n--;
    behind->rows_n = (size_t)rows_n;
    behind->kinds_n = (size_t)(n - rows_n);
    behind->rows = arena_calloc(r->arena, behind->rows_n, sizeof *behind->rows);
    behind->kinds = arena_calloc(r->arena, behind->kinds_n, sizeof *behind->kinds);
    bool failed = behind->rows == NULL || behind->kinds == NULL;
    for (int i = 0; i < rows_n && !failed; i++) {
        struct store_row *row = &behind->rows[i];
        row->key.partition_id = (store_partition_id)pg_get_int(result, i, 0);
        row->key.kind = copy(r, result, i, 1, &failed);
        row->key.id = copy(r, result, i, 2, &failed);
        row->epoch = pg_get_int(result, i, 3);
        row->version = pg_get_int(result, i, 4);
        row->deleted = pg_get_bool(result, i, 5);
        row->state = copy(r, result, i, 6, &failed);
        row->envelope = copy(r, result, i, 7, &failed);
        row->plans = copy(r, result, i, 8, &failed);
    }
    for (int i = rows_n; i < n && !failed; i++) {
        struct store_behind_kind *kind = &behind->kinds[i - rows_n];
        kind->kind = (const char *)copy(r, result, i, 1, &failed).data;
        kind->id = copy(r, result, i, 2, &failed);
        kind->entities_n = pg_get_int(result, i, 9);
        kind->refused_n = pg_get_int(result, i, 10);
        kind->age_ms = pg_get_int(result, i, 11);
        kind->table = (const char *)copy(r, result, i, 12, &failed).data;
        kind->conflicts_n = pg_get_int(result, i, 14);
        kind->why = (const char *)copy(r, result, i, 13, &failed).data;
    }
    return failed ? store__fail_memory(r) : 0;
}

static int entry_keys_result(const struct pg_store *s, struct store_request *r,
                             const PGresult *result)
{
    (void)s;
    struct store_tables_write all = rows_of(r);
    int n = PQntuples(result);
    bool failed = false; /* without memory, the next save reports the keys */
    for (struct store_row *row = all.rows; row < all.rows + all.rows_n; row++) {
        row->entry_keys = NULL;
        for (int i = 0; i < n && row->entry_keys == NULL; i++)
            if (troupe_bytes_equal(row->key.id, pg_get_bytes(result, i, 1)) &&
                troupe_bytes_equal(row->key.kind, pg_get_bytes(result, i, 0)))
                row->entry_keys = (const char *)copy(r, result, i, 2, &failed).data;
    }
    return 0;
}

static int conflicts_result(const struct pg_store *s, struct store_request *r,
                            const PGresult *result)
{
    struct store_save *save = &r->u.save;
    (void)s;
    size_t n = (size_t)pg_get_int(result, 0, 0);
    n = n < save->applied ? n : save->applied;
    save->applied -= n;
    save->skipped += n;
    return 0;
}

#define ARGUMENTS "($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)"

const struct pg_op PG_OP_TABLES_OPEN = {.name = "troupe_tables_open",
                                        .sql = "SELECT troupe.write_tables_later" ARGUMENTS,
                                        .params = write_params};
const struct pg_op PG_OP_TABLES_LIMIT = {
    .name = "troupe_tables_limit",
    .sql = "SELECT set_config('statement_timeout', $1::text, true)",
    .params = limit_params};
const struct pg_op PG_OP_TABLES = {
    .name = "troupe_tables", .sql = "MOVE troupe_write_tables", .params = pg_no_params};
const struct pg_op PG_OP_CONFLICTS = {.name = "troupe_conflicts",
                                      .sql = "SELECT troupe.conflicts_recorded()",
                                      .params = pg_no_params,
                                      .result = conflicts_result};
const struct pg_op PG_OP_TABLES_WRITE = {.name = "troupe_tables_write",
                                         .sql = "SELECT troupe.write_tables" ARGUMENTS,
                                         .params = write_params};
const struct pg_op PG_OP_BEHIND = {
    .name = "troupe_behind",
    .sql =
        "SELECT * FROM (SELECT coalesce(o_pid, -1) AS pid, coalesce(o_kind, c.kind), o_id, o_epoch,"
        " o_version, o_deleted, o_state, o_dedup, o_plans, o_entities, o_refused, o_age_ms,"
        " o_table, o_why, c.n, b.ordinality"
        " FROM troupe.behind_find($1, $2, $3, $4, $5) WITH ORDINALITY b"
        " FULL JOIN (SELECT kind, count(*) AS n FROM troupe.conflict WHERE $5 AND cluster_id ="
        " (SELECT id FROM troupe.cluster_meta WHERE name = $1) GROUP BY kind) c"
        " ON c.kind = o_kind AND o_pid = -1) a ORDER BY ordinality",
    .params = behind_params,
    .result = behind_result};
const struct pg_op PG_OP_ENTRY_KEYS = {.name = "troupe_entry_keys",
                                       .sql = "SELECT * FROM troupe.transaction_keys()",
                                       .params = pg_no_params,
                                       .result = entry_keys_result};

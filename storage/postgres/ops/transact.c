/* A commit of transactions, in one of two forms:
 *
 *   update   a plain UPDATE under each run's fence of PG_SAVE_ONE, for stored rows of partitions
 *            whose runs are known (held.c). It writes all rows, or none and the next form follows
 *   general  troupe.transact (functions_transactions.sql), which decides each group
 *
 * Either form is one statement, so no row is locked before all data have reached the server. */
#include "storage/postgres/ops/transact.h"

#include <stdio.h>
#include <string.h>

#include "common/base/section.h"
#include "storage/postgres/ops/entries.h"
#include "storage/postgres/ops/indexes.h"
#include "storage/postgres/ops/save_sql.h"
#include "storage/postgres/ops/tables.h"
#include "storage/request.h"

_Static_assert(STORE_GROUP_FENCED == 1 && STORE_GROUP_OUTDATED == 2 && STORE_GROUP_LOCKED == 3 &&
                   STORE_GROUP_GAP == 4 && STORE_GROUP_REFUSED == 5 && STORE_GROUP_DUPLICATE == 6 &&
                   STORE_GROUP_FOUND == 7 && STORE_TABLES_NOTHING == 0 && STORE_TABLES_STATE == 1,
               "functions_transactions*.sql");

/* Returns the rows as a save of the caller's run, for the code that is shared with SAVE. */
static struct store_save as_save(const struct store_transact *transact)
{
    return (struct store_save){.name = transact->runs[0].name,
                               .generation = transact->runs[0].generation,
                               .rows = transact->rows,
                               .rows_n = transact->rows_n};
}

static bool are_own(const struct store_transact *transact)
{
    for (size_t i = 0; i < transact->rows_n; i++) {
        if (transact->rows[i].run != 0)
            return false;
    }
    return true;
}

/* Returns whether all rows are the caller's own, in partitions that it is known to own. */
static bool are_held(const struct pg_store *s, const struct store_transact *transact)
{
    struct store_save save = as_save(transact);
    return are_own(transact) && pg_held_covers(s, &save);
}

static bool is_one_update(const struct pg_store *s, const struct store_request *r)
{
    const struct store_transact *transact = &r->u.transact;
    const struct pg_task *t = r->impl;
    if (!s->prepare || t->tried_one || t->fences || transact->resolves || transact->rows_n == 0 ||
        s->held->runs_locked || t->extra_ms > 0)
        return false;
    for (size_t i = 0; i < transact->rows_n; i++) {
        const struct store_row *row = &transact->rows[i];
        if (!row->stored || row->wake.changed || row->tables != STORE_TABLES_NOTHING ||
            envelope_has_section(row->envelope) ||
            pg_held_takeovers(s, &transact->runs[row->run], row) == 0)
            return false;
    }
    return !are_own(transact) || are_held(s, transact);
}

unsigned pg_transact_statements(const struct pg_store *s, const struct store_request *r,
                                unsigned statements[PG_REQUEST_STATEMENTS_MAX])
{
    const struct pg_task *t = r->impl;
    unsigned n = 0;
    if (pg_history_is_checked(s, r))
        statements[n++] = PG_CHECK_HISTORY;
    if (is_one_update(s, r)) {
        statements[n++] = PG_BY_PLACE;
        unsigned update = are_own(&r->u.transact) ? PG_TRANSACT_OWN : PG_TRANSACT_ACROSS;
        return n + pg_with_index_sets(r, update, statements + n);
    }
    bool tables = pg_tables_are_written(r);
    bool has_short_limit = tables && !t->note_only && t->extra_ms == 0;
    if (t->extra_ms > 0)
        statements[n++] = PG_SECTIONS_LIMIT;
    if (has_short_limit)
        statements[n++] = PG_TABLES_LIMIT;
    n += pg_with_index_sets(r, STORE_TRANSACT, statements + n);
    if (has_short_limit && statements[n - 1] == PG_INDEX) { /* restore the usual limit first */
        statements[n - 1] = PG_SECTIONS_LIMIT;
        statements[n++] = PG_INDEX;
    }
    if (tables) {
        statements[n++] = PG_ENTRY_KEYS;
        statements[n++] = PG_BEHIND_REASONS;
    }
    return n;
}

uint32_t pg_transact_extra_ms(const struct store_transact *transact)
{
    struct store_save save = as_save(transact);
    return pg_sections_extra_ms(&save);
}

/* ---- the update ---- */

/* The rows are updated in the order of the arrays. A row that another session has changed since the
 * snapshot has another ctid, and is not counted. */
#define TRANSACT_UPDATE(cluster)                                                                   \
    "WITH written AS (UPDATE troupe.entity e SET epoch = r.epoch, version = r.version,"            \
    " deleted = r.deleted, state = r.state, dedup = r.dedup, plans = r.plans, saved_at = now()"    \
    " FROM (SELECT unnest($6), unnest($7), unnest($8), unnest($9), unnest($10), unnest($11),"      \
    " unnest($12), unnest($13), unnest($14), unnest($15))"                                         \
    " r (pid, kind, id, epoch, version, deleted, state, dedup, plans, base)"                       \
    " CROSS JOIN LATERAL (SELECT q.ctid, q.tableoid FROM troupe.entity q"                          \
    " WHERE q.cluster_id = " cluster " AND q.pid = r.pid AND q.kind = r.kind"                      \
    " AND q.id = r.id OFFSET 0) t (place, heap) WHERE e.ctid = t.place AND e.tableoid = t.heap"    \
    " AND (e.epoch, e.version) <= (r.epoch, r.version)"                                            \
    " AND (e.version < r.base) IS NOT TRUE RETURNING 1)"                                           \
    " SELECT CASE count(*) WHEN 0 THEN false WHEN cardinality($6) THEN true"                       \
    " ELSE troupe.transact_abort() END FROM written"

/* The cluster's id if all runs pass their fences, or NULL. $2 to $4 are arrays. */
#define RUN_CLUSTER PG_RUN_CLUSTER("n.name", "n.generation", "n.takeovers")
#define RUNS_CLUSTER                                                                               \
    "(SELECT min(f.id) FROM (SELECT " RUN_CLUSTER " FROM (SELECT unnest($2), unnest($3),"          \
    " unnest($4)) n (name, generation, takeovers) OFFSET 0) f (id) HAVING count(f.id) = count(*))"

static void add_update_rows(const struct store_save *save, struct pg_params *p)
{
    size_t bytes = 0;
    pg_add_rows(save, p);
    for (size_t i = 0; i < save->rows_n; i++)
        bytes += save->rows[i].plans.len;
    struct pg_array plans = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, save->rows_n, bytes);
    for (size_t i = 0; i < save->rows_n; i++)
        pg_put_bytes(&plans, save->rows[i].plans);
}

static void own_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    struct store_save save = as_save(&r->u.transact);
    pg_add_own_fence(s, &save, p);
    add_update_rows(&save, p);
    pg_add_bases(r, p);
}

/* Returns the run's first row, or NULL. */
static const struct store_row *row_of_run(const struct store_transact *transact, size_t run)
{
    for (size_t i = 0; i < transact->rows_n; i++) {
        if (transact->rows[i].run == run)
            return &transact->rows[i];
    }
    return NULL;
}

/* A run without rows needs no fence. */
static void across_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p)
{
    const struct store_transact *transact = &r->u.transact;
    struct store_save save = as_save(transact);
    size_t n = 0, bytes = 0;
    for (size_t i = 0; i < transact->runs_n; i++) {
        bool has_rows = row_of_run(transact, i) != NULL;
        n += has_rows;
        bytes += has_rows ? strlen(transact->runs[i].name) : 0;
    }
    pg_add_text(p, s->cluster);
    struct pg_array names = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, bytes);
    struct pg_array generations = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array takeovers = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < transact->runs_n; i++) {
        const struct store_row *row = row_of_run(transact, i);
        if (row == NULL)
            continue;
        pg_put_bytes(&names, troupe_bytes_of(transact->runs[i].name));
        pg_put_int8(&generations, transact->runs[i].generation);
        pg_put_int8(&takeovers, pg_held_takeovers(s, &transact->runs[i], row));
    }
    pg_add_int8(p, s->restored.tables);
    add_update_rows(&save, p);
    pg_add_bases(r, p);
}

static int update_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct pg_task *t = r->impl;
    (void)s;
    if (PQntuples(result) != 1)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a commit");
    t->declined = t->tried_one = !pg_get_bool(result, 0, 0);
    return 0;
}

bool pg_transact_declined(struct store_request *r, const char *sqlstate)
{
    struct pg_task *t = r->impl;
    if (r->op != STORE_TRANSACT || t->at >= t->steps_n)
        return false;
    unsigned statement = t->steps[t->at].statement;
    if (statement != PG_TRANSACT_OWN && statement != PG_TRANSACT_ACROSS &&
        (statement != PG_INDEX || t->around))
        return false;
    t->around = strcmp(sqlstate, "55P03") == 0;
    t->tried_one = t->around || strcmp(sqlstate, "TM201") == 0;
    return t->tried_one;
}

/* ---- the general form ---- */

static void add_runs(const struct store_transact *transact, struct pg_params *p)
{
    size_t n = transact->runs_n, bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += strlen(transact->runs[i].name);
    struct pg_array names = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, bytes);
    struct pg_array generations = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < n; i++) {
        pg_put_bytes(&names, troupe_bytes_of(transact->runs[i].name));
        pg_put_int8(&generations, transact->runs[i].generation);
    }
}

/* A row that is left out gets no run, so that the fence stops its group. */
static void add_groups(const struct store_transact *transact, struct pg_params *p)
{
    size_t n = transact->rows_n, unless_n = transact->resolves ? n : 0;
    struct pg_array groups = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array runs = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array hashes = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array epochs = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, unless_n, unless_n * 8);
    struct pg_array versions = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, unless_n, unless_n * 8);
    for (size_t i = 0; i < n; i++) {
        const struct store_row *row = &transact->rows[i];
        pg_put_int4(&groups, row->group);
        pg_put_int4(&runs, pg_row_is_left_out(row) ? 0 : row->run + 1u);
        pg_put_int8(&hashes, store_mark_hash(transact->mark_secret, &row->key));
        if (transact->resolves) {
            pg_put_int8(&epochs, transact->groups[row->group].unless_epoch);
            pg_put_int8(&versions, transact->groups[row->group].unless_version);
        }
    }
}

static struct troupe_bytes json_of(const struct store_row *row)
{
    return row->tables == STORE_TABLES_NOTHING ? troupe_bytes_of("") : row->json;
}

static void add_tables(const struct store_request *r, struct pg_params *p)
{
    const struct store_row *rows = r->u.transact.rows;
    size_t n = pg_tables_are_written(r) ? r->u.transact.rows_n : 0, bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += json_of(&rows[i]).len;
    pg_add_tables_limits(r, p);
    struct pg_array what = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array json = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, bytes);
    for (size_t i = 0; i < n; i++) {
        pg_put_int4(&what, rows[i].tables);
        pg_put_bytes(&json, json_of(&rows[i]));
    }
}

static void general_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    const struct store_transact *transact = &r->u.transact;
    const struct pg_task *t = r->impl;
    struct store_save save = as_save(transact);
    pg_add_text(p, s->cluster);
    add_runs(transact, p);
    pg_add_int8(p, !t->fences && are_held(s, transact) ? s->held->takeovers : 0);
    pg_add_bool(p, !s->held->runs_locked);
    pg_add_bool(p, t->around);
    add_groups(transact, p);
    pg_save_rows_params(&save, p);
    pg_add_bases(r, p);
    add_tables(r, p);
    pg_add_sections(&save, p);
}

/* Notes the partitions in which rows were written. The result begins with a row for each run. */
static void learn(const struct pg_store *s, const struct store_transact *transact,
                  const PGresult *result)
{
    struct store_save save = as_save(transact);
    save.rows_n = 1;
    for (size_t i = 0; i < transact->rows_n; i++) {
        const struct store_row *row = save.rows = &transact->rows[i];
        if (transact->groups[row->group].outcome != STORE_GROUP_WRITTEN)
            continue;
        uint64_t takeovers = pg_get_int(result, row->run, 4);
        if (row->run == 0)
            pg_held_learn(s, &save, takeovers);
        else
            pg_held_learn_other(s, &transact->runs[row->run], row, takeovers);
    }
}

static int general_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    const struct store_transact *transact = &r->u.transact;
    int runs_n = (int)transact->runs_n;
    if (PQntuples(result) < runs_n || (int32_t)pg_get_int(result, runs_n - 1, 0) != -1)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a commit");
    if (pg_restored_check(s, r, pg_get_int(result, 0, 3)) != 0)
        return r->error;
    bool left_out[STORE_ROWS_MAX];
    for (size_t i = 0; i < transact->rows_n; i++)
        left_out[i] = pg_row_is_left_out(&transact->rows[i]);
    store__reset_groups(r);
    for (int i = runs_n; i < PQntuples(result); i++) {
        uint64_t place = pg_get_int(result, i, 0), outcome = pg_get_int(result, i, 1);
        if (place >= transact->rows_n || outcome == 0 || outcome > STORE_GROUP_FOUND)
            return store__fail(r, TROUPE_EVERSION, "unexpected result from a commit");
        const char *why = transact->rows[place].locked_by;
        if (left_out[place])
            outcome = why != NULL ? STORE_GROUP_LOCKED : STORE_GROUP_GAP;
        else
            why = (const char *)arena_copy(r->arena, pg_get_bytes(result, i, 2)).data;
        store__stop_group(r, place, (enum store_group_outcome)outcome, why);
    }
    s->held->runs_locked = !pg_get_bool(result, 0, 5);
    learn(s, transact, result);
    return 0;
}

const struct pg_op *pg_transact_op(unsigned statement)
{
    static const struct pg_op general = {
        .name = "troupe_transact",
        .sql = "SELECT * FROM troupe.transact($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12,"
               " $13, $14, $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26, $27, $28,"
               " $29, $30, $31, $32, $33, $34, $35, $36, $37, $38, $39, $40, $41, $42, $43, $44,"
               " $45, $46)",
        .params = general_params,
        .result = general_result};
    static const struct pg_op own = {.name = "troupe_transact_own",
                                     .sql = TRANSACT_UPDATE(PG_OWN_CLUSTER),
                                     .params = own_params,
                                     .result = update_result};
    static const struct pg_op across = {.name = "troupe_transact_across",
                                        .sql = TRANSACT_UPDATE(RUNS_CLUSTER),
                                        .params = across_params,
                                        .result = update_result};
    /* The settings of troupe.save_rows. */
    static const struct pg_op by_place = {
        .name = "troupe_by_place",
        .sql = "SELECT set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true),"
               " set_config('enable_hashjoin', 'off', true),"
               " set_config('enable_mergejoin', 'off', true),"
               " set_config('enable_indexscan', 'on', true),"
               " set_config('enable_tidscan', 'on', true),"
               " set_config('plan_cache_mode', 'force_generic_plan', true)",
        .params = pg_no_params};
    if (statement == STORE_TRANSACT)
        return &general;
    if (statement == PG_TRANSACT_ACROSS)
        return &across;
    return statement == PG_TRANSACT_OWN ? &own : statement == PG_BY_PLACE ? &by_place : NULL;
}

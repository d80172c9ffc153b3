/* A save: which statements it is, their parameters and results. The SQL is in save_sql.c.
 *
 * The rows go in one of four forms, the cheapest that can do it:
 *
 *   one      as own, for a single stored row without plans: a plain UPDATE. It declines whenever it
 *            does not write the row, and the next form finds out why
 *   own      under the run's lock alone, if its partitions are known (held.c). It declines, and
 *            writes nothing, if they have changed or somebody keeps the lock
 *   fenced   locks the partitions' rows, and tells which ones are ours
 *   around   as fenced, after a locked row was met: it waits for nothing
 *
 * A rescue has a form of its own, which always locks the partitions' rows.
 *
 * The first form has a variant that also writes plans and puts entries. The others apply sections
 * by further statements (sections.c). */
#include <stdio.h>

#include "common/base/section.h"
#include "storage/postgres/ops/entries.h"
#include "storage/postgres/ops/indexes.h"
#include "storage/postgres/ops/tables.h"

/* Returns whether to try PG_SAVE_ONE. It needs a prepared plan: save_own caches its own plans. */
static bool is_one_update(const struct pg_store *s, const struct store_request *r)
{
    const struct store_save *save = &r->u.save;
    const struct pg_task *t = r->impl;
    return s->prepare && !t->tried_one && save->rows_n == 1 && save->rows[0].stored &&
           !save->rows[0].wake.changed && !pg_tables_are_written(r);
}

static unsigned one_statement(const struct store_row *row)
{
    if (!envelope_has_section(row->envelope))
        return row->plans.len == 0 ? PG_SAVE_ONE : PG_SAVE_OWN;
    return pg_section_only_puts(row) ? PG_SAVE_ONE_PUTS : PG_SAVE_OWN;
}

static unsigned rows_statement(const struct pg_store *s, const struct store_request *r)
{
    const struct pg_task *t = r->impl;
    if (r->u.save.rescue)
        return PG_SAVE_RESCUE;
    if (t->around || r->u.save.around)
        return PG_SAVE_AROUND;
    if (!t->fences && s->held->lock_holder[0] == '\0' && pg_held_covers(s, &r->u.save))
        return is_one_update(s, r) ? one_statement(&r->u.save.rows[0]) : PG_SAVE_OWN;
    return pg_save_has_plans(&r->u.save) ? PG_SAVE_PLANS : STORE_SAVE;
}

bool pg_save_upserts(const struct pg_store *s, const struct store_request *r)
{
    unsigned rows = rows_statement(s, r);
    return rows == STORE_SAVE || rows == PG_SAVE_PLANS || rows == PG_SAVE_AROUND;
}

/* Returns whether the statement needs PG_BY_KEY. The others are rare, or call a function that has
 * its own planner settings. */
static bool needs_by_key(unsigned rows)
{
    return rows == PG_SAVE_ONE || rows == PG_SAVE_ONE_PUTS || rows == STORE_SAVE ||
           rows == PG_SAVE_PLANS;
}

unsigned pg_save_statements(const struct pg_store *s, const struct store_request *r,
                            unsigned statements[PG_REQUEST_STATEMENTS_MAX])
{
    const struct pg_task *t = r->impl;
    unsigned n = 0, rows = rows_statement(s, r);
    bool sections = rows != PG_SAVE_ONE_PUTS && pg_save_has_sections(&r->u.save);
    if (t->extra_ms > 0)
        statements[n++] = PG_SECTIONS_LIMIT;
    if (sections)
        statements[n++] = PG_SECTIONS_OPEN;
    if (pg_tables_are_written(r))
        statements[n++] = PG_TABLES_OPEN;
    if (pg_history_is_checked(s, r))
        statements[n++] = PG_CHECK_HISTORY;
    /* PG_BY_KEY lasts for the transaction, and must not reach the application's tables. */
    if (needs_by_key(rows) && !pg_tables_are_written(r))
        statements[n++] = PG_BY_KEY;
    n += pg_with_index_sets(r, rows, statements + n);
    if (sections)
        statements[n++] = PG_SECTIONS;
    return n + pg_tables_statements(r, statements + n);
}

/* The batch's partitions, each once, with the epoch that its rows bear. The rows are sorted by
 * partition, and all rows of a partition bear the same epoch (store__check_request). */
static void add_fence(const struct store_save *save, struct pg_params *p)
{
    size_t n = 0;
    for (size_t i = 0; i < save->rows_n; i++)
        n += i == 0 || save->rows[i].key.partition_id != save->rows[i - 1].key.partition_id;
    struct pg_array partition_ids = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array epochs = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (i > 0 && row->key.partition_id == save->rows[i - 1].key.partition_id)
            continue;
        pg_put_int4(&partition_ids, row->key.partition_id);
        pg_put_int8(&epochs, row->epoch);
    }
}

static void add_run(const struct pg_store *s, const struct store_save *save, struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_text(p, save->name);
    pg_add_int8(p, save->generation);
}

void pg_add_own_fence(const struct pg_store *s, const struct store_save *save, struct pg_params *p)
{
    add_run(s, save, p);
    pg_add_int8(p, s->held->takeovers);
    pg_add_int8(p, s->restored.tables);
}

/* Returns the row's `dedup` column as it is stored. */
static inline struct troupe_bytes dedup_of(const struct store_save *save,
                                           const struct store_row *row, struct pg_params *p)
{
    if (!envelope_has_section(row->envelope) || save->rescue)
        return row->envelope;
    struct troupe_bytes stripped = section_strip(row->envelope, p->arena);
    p->failed |= stripped.data == NULL;
    return p->failed ? troupe_bytes_of("") : stripped;
}

/* A row that is left out keeps its place, with version -1. */
void pg_add_rows(const struct store_save *save, struct pg_params *p)
{
    size_t n = save->rows_n, kinds = 0, ids = 0, states = 0, dedups = 0;
    for (size_t i = 0; i < n; i++) {
        kinds += save->rows[i].key.kind.len;
        ids += save->rows[i].key.id.len;
        states += save->rows[i].state.len;
        dedups += dedup_of(save, &save->rows[i], p).len;
    }
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array epoch = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array deleted = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array state = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, states);
    struct pg_array dedup = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, dedups);
    for (size_t i = 0; i < n; i++) {
        const struct store_row *row = &save->rows[i];
        pg_put_int4(&partition_id, row->key.partition_id);
        pg_put_bytes(&kind, row->key.kind);
        pg_put_bytes(&id, row->key.id);
        pg_put_int8(&epoch, row->epoch);
        pg_put_int8(&version, pg_row_is_left_out(row) ? UINT64_MAX : row->version);
        pg_put_bool(&deleted, row->deleted);
        pg_put_bytes(&state, row->state);
        pg_put_bytes(&dedup, dedup_of(save, row, p));
    }
}

void pg_save_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    add_run(s, &r->u.save, p);
    add_fence(&r->u.save, p);
    pg_add_rows(&r->u.save, p);
}

/* Once somebody has kept the lock from a save, the next ones only try it, until one gets it. */
void pg_save_fenced_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    if (pg_save_has_plans(&r->u.save))
        pg_save_plans_params(s, r, p);
    else
        pg_save_params(s, r, p);
    pg_add_bool(p, s->held->lock_holder[0] == '\0');
}

/* Plans and wakes of the first n rows. */
static void add_plans(const struct store_save *save, size_t n, struct pg_params *p)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += save->rows[i].plans.len;
    struct pg_array plans = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, bytes);
    struct pg_array due = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array reminders = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array sends = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array parked = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    for (size_t i = 0; i < n; i++) {
        const struct store_wake *wake = &save->rows[i].wake;
        pg_put_bytes(&plans, save->rows[i].plans);
        pg_put_int8(&due, wake->changed ? wake->due_ms : UINT64_MAX);
        pg_put_int4(&reminders, wake->reminders_n);
        pg_put_int4(&sends, wake->sends_n);
        pg_put_int4(&parked, wake->parked_n);
    }
}

void pg_save_rows_params(const struct store_save *save, struct pg_params *p)
{
    struct pg_array stored = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, save->rows_n, save->rows_n);
    for (size_t i = 0; i < save->rows_n; i++)
        pg_put_bool(&stored, save->rows[i].stored || save->rows[i].base.version != 0);
    pg_add_rows(save, p);
    add_plans(save, pg_save_has_plans(save) ? save->rows_n : 0, p);
}

void pg_save_own_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct store_save *save = &r->u.save;
    pg_add_own_fence(s, save, p);
    pg_save_rows_params(save, p);
    pg_add_bases(r, p);
}

void pg_save_one_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct store_row *row = &r->u.save.rows[0];
    pg_add_own_fence(s, &r->u.save, p);
    pg_add_int4(p, row->key.partition_id);
    pg_add_bytes(p, PG_TEXT, row->key.kind);
    pg_add_bytes(p, PG_BYTEA, row->key.id);
    pg_add_int8(p, row->epoch);
    pg_add_int8(p, row->version);
    pg_add_bool(p, row->deleted);
    pg_add_bytes(p, PG_BYTEA, row->state);
    pg_add_bytes(p, PG_BYTEA, dedup_of(&r->u.save, row, p));
    if (envelope_has_section(row->envelope)) {
        pg_add_collections(&r->u.save, p);
        pg_add_bytes(p, PG_BYTEA, row->plans);
    }
    pg_add_int8(p, row->base.version);
}

void pg_save_rescue_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    const struct store_save *save = &r->u.save;
    const struct pg_task *t = r->impl;
    add_run(s, save, p);
    pg_save_rows_params(save, p);
    pg_add_bases(r, p);
    struct pg_array hashes =
        pg_add_array(p, PG_INT8_ARRAY, PG_INT8, save->rows_n, save->rows_n * 8);
    for (size_t i = 0; i < save->rows_n; i++)
        pg_put_int8(&hashes, store_mark_hash(save->mark_secret, &save->rows[i].key));
    pg_add_bool(p, t->around || save->around);
}

/* The last column of the answer's first row tells who has kept the run's lock from the save. */
static void read_lock_holder(const struct pg_store *s, struct store_request *r,
                             const PGresult *result)
{
    struct troupe_bytes who = pg_get_bytes(result, 0, PQnfields(result) - 1);
    snprintf(s->held->lock_holder, sizeof s->held->lock_holder, "%.*s", (int)who.len,
             (const char *)who.data);
    r->u.save.lock_holder = who.len == 0 ? NULL : (const char *)arena_copy(r->arena, who).data;
}

int pg_save_own_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_save *save = &r->u.save;
    struct pg_task *t = r->impl;
    if (PQntuples(result) != 1 || PQnfields(result) != 2)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a save");
    read_lock_holder(s, r, result);
    t->declined = t->fences = PQgetisnull(result, 0, 0);
    save->applied = (size_t)pg_get_int(result, 0, 0);
    save->skipped = save->rows_n > save->applied ? save->rows_n - save->applied : 0;
    save->fenced_n = 0;
    return 0;
}

int pg_save_one_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_save *save = &r->u.save;
    struct pg_task *t = r->impl;
    (void)s;
    save->applied = (size_t)PQntuples(result);
    save->skipped = 0;
    save->fenced_n = 0;
    save->lock_holder = NULL;
    t->declined = t->tried_one = save->applied == 0;
    return 0;
}

enum { LOCKED = 1 << 30 }; /* in the place of a partition id */

/* Behind the partition ids, of a save that went around them: the rows that are locked, by number
 * from 1 on, some perhaps twice. */
static void read_locked(struct store_request *r, const PGresult *result, int at)
{
    struct store_save *save = &r->u.save;
    int who_column = PQnfields(result) - 1;
    for (; at < PQntuples(result) && pg_get_int(result, at, 0) == LOCKED; at++) {
        uint64_t number = pg_get_int(result, at, 1);
        if (number == 0 || number > save->rows_n || pg_row_is_left_out(&save->rows[number - 1]))
            continue;
        struct troupe_bytes who = arena_copy(r->arena, pg_get_bytes(result, at, who_column));
        save->rows[number - 1].locked_by = who.data == NULL ? "" : (const char *)who.data;
    }
}

static void count_left_out(struct store_save *save)
{
    save->locked_n = save->gaps_n = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        save->locked_n += save->rows[i].locked_by != NULL;
        save->gaps_n += save->rows[i].gap;
    }
}

/* The answer: first the number of rows applied, then the partition ids that the fence let through,
 * ascending, as the rows are. */
int pg_save_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_save *save = &r->u.save;
    if (PQntuples(result) < 1 || (int32_t)pg_get_int(result, 0, 0) != -1)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a save");
    if (pg_restored_check(s, r, pg_get_int(result, 0, 2)) != 0)
        return r->error;
    save->applied = (size_t)pg_get_int(result, 0, 1);
    save->fenced_n = 0;
    size_t kept = 0;
    bool fenced_in = false;
    int at = 1;
    for (size_t i = 0; i < save->rows_n; i++) {
        uint32_t partition_id = save->rows[i].key.partition_id;
        if (i == 0 || partition_id != save->rows[i - 1].key.partition_id) {
            fenced_in = at < PQntuples(result) && pg_get_int(result, at, 0) == partition_id;
            at += fenced_in;
            if (!fenced_in)
                save->fenced[save->fenced_n++] = partition_id;
        }
        kept += fenced_in;
        if (!fenced_in) { /* whatever an earlier attempt has found */
            save->rows[i].gap = false;
            save->rows[i].locked_by = NULL;
        }
    }
    read_locked(r, result, at);
    count_left_out(save);
    size_t written = save->applied + save->locked_n + save->gaps_n;
    save->skipped = kept > written ? kept - written : 0;
    return 0;
}

int pg_save_fenced_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    int rc = pg_save_result(s, r, result);
    if (rc != 0)
        return rc;
    pg_held_learn(s, &r->u.save, pg_get_int(result, 0, 3));
    read_lock_holder(s, r, result);
    return 0;
}

/* See left_out.h. */
#include "storage/postgres/ops/left_out.h"

#include <stdlib.h>
#include <string.h>

#define NO_TIMELINE UINT64_MAX /* -1 for troupe.check_history */

struct store_save pg_rows_of(const struct store_request *r)
{
    const struct store_transact *transact = &r->u.transact;
    if (r->op == STORE_SAVE)
        return r->u.save;
    if (r->op == STORE_KEEPER)
        return (struct store_save){.rows = r->u.keeper.rows, .rows_n = r->u.keeper.rows_n};
    if (r->op != STORE_TRANSACT)
        return (struct store_save){0};
    return (struct store_save){
        .rows = transact->rows, .rows_n = transact->rows_n, .mark_secret = transact->mark_secret};
}

static bool is_checked(const struct store_row *row)
{
    return row->base.version != 0 && !pg_row_is_left_out(row);
}

static bool has_bases(const struct store_save *all)
{
    for (size_t i = 0; i < all->rows_n; i++) {
        if (is_checked(&all->rows[i]))
            return true;
    }
    return false;
}

/* Returns the rows among which troupe.check_history must look for gaps: all or none. */
static struct store_save rows_to_check(const struct pg_store *s, const struct store_request *r)
{
    const struct pg_task *t = r->impl;
    bool looks = t->suspects || (r->op == STORE_SAVE && pg_save_upserts(s, r));
    return looks ? pg_rows_of(r) : (struct store_save){0};
}

bool pg_history_is_checked(const struct pg_store *s, const struct store_request *r)
{
    struct store_save all = rows_to_check(s, r);
    return store_server_limit(r) != 0 || has_bases(&all);
}

void pg_add_bases(const struct store_request *r, struct pg_params *p)
{
    const struct pg_task *t = r->impl;
    struct store_save all = pg_rows_of(r);
    size_t n = !t->suspects && has_bases(&all) ? all.rows_n : 0;
    struct pg_array bases = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < n; i++)
        pg_put_int8(&bases, all.rows[i].base.version);
}

/* The database checks the server, too, because a pooler can switch it unnoticed. */
static void add_server(const struct pg_store *s, uint64_t limit, struct pg_params *p)
{
    bool is_later = s->server.number + s->restored.turns >= limit;
    pg_add_int8(p, limit == 0 ? 0 : is_later ? NO_TIMELINE : s->server.timeline);
    pg_add_int8(p, limit == 0 ? 0 : s->restored.tables);
}

void pg_history_check_params(const struct pg_store *s, const struct store_request *r,
                             struct pg_params *p)
{
    struct store_save all = rows_to_check(s, r);
    size_t n = 0, kinds = 0, ids = 0;
    for (size_t i = 0; i < all.rows_n; i++) {
        if (!is_checked(&all.rows[i]))
            continue;
        n++;
        kinds += all.rows[i].key.kind.len;
        ids += all.rows[i].key.id.len;
    }
    pg_add_text(p, s->cluster);
    add_server(s, store_server_limit(r), p);
    struct pg_array place = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array epoch = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array base = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array swept = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array hash = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < all.rows_n; i++) {
        const struct store_row *row = &all.rows[i];
        if (!is_checked(row))
            continue;
        pg_put_int4(&place, (uint32_t)i);
        pg_put_int4(&partition_id, row->key.partition_id);
        pg_put_bytes(&kind, row->key.kind);
        pg_put_bytes(&id, row->key.id);
        pg_put_int8(&epoch, row->epoch);
        pg_put_int8(&version, row->version);
        pg_put_int8(&base, row->base.version);
        pg_put_bool(&swept, row->base.may_be_swept);
        pg_put_int8(&hash, store_mark_hash(all.mark_secret, &row->key));
    }
}

/* Marks the row that the line names. Returns false if it is marked already. */
static bool leave_out(struct store_request *r, const char *line)
{
    struct store_save all = pg_rows_of(r);
    char *rest;
    unsigned long place = strtoul(line, &rest, 10);
    if (rest == line || place >= all.rows_n || pg_row_is_left_out(&all.rows[place]))
        return false;
    struct store_row *row = &all.rows[place];
    row->gap = *rest != ' ';
    if (!row->gap) {
        const char *who = arena_printf(r->arena, "%.*s", (int)strcspn(rest + 1, "\n"), rest + 1);
        row->locked_by = who == NULL ? "" : who;
    }
    return true;
}

bool pg_leave_out(struct store_request *r, const PGresult *error)
{
    struct pg_task *t = r->impl;
    const char *sqlstate = PQresultErrorField(error, PG_DIAG_SQLSTATE);
    const char *line = PQresultErrorField(error, PG_DIAG_MESSAGE_DETAIL);
    if (t->at >= t->steps_n || sqlstate == NULL)
        return false;
    if (strcmp(sqlstate, "TM202") == 0 && !t->suspects) {
        t->suspects = true;
        return true;
    }
    if (strcmp(sqlstate, "TM200") != 0 || line == NULL)
        return false;
    unsigned statement = t->steps[t->at].statement;
    if (statement != PG_SECTIONS && statement != PG_INDEX && statement != PG_CHECK_HISTORY)
        return false;
    bool any = false;
    for (; *line != '\0'; line += strspn(line, "\n")) {
        any |= leave_out(r, line);
        line += strcspn(line, "\n");
    }
    t->fences |= any; /* only the forms that lock partitions can leave rows out */
    return any;
}

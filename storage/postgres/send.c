/* A request as the messages of one transaction: its level, the settings (settings.c), its own
 * statements, and one sync. Each statement sees what was committed before it began, and after an
 * error the server skips the rest.
 *
 * Statements are prepared when they are first needed, and all before the first of them runs: the
 * next request in the pipeline counts on them, also if this one meets a lock. */
#include <string.h>

#include "storage/postgres/postgres.h"

_Static_assert(PG_TIME_LEFT <= UINT8_MAX, "pg_step.statement");

static void add_step(struct pg_task *t, unsigned statement, bool prepares)
{
    t->steps[t->steps_n++] = (struct pg_step){(uint8_t)statement, prepares};
}

static void add_statements(struct pg_conn *c, struct pg_task *t, const unsigned *statements,
                           unsigned n)
{
    for (unsigned i = 0; i < n && c->store->prepare; i++) {
        if (!c->prepared[statements[i]])
            add_step(t, statements[i], true);
        c->prepared[statements[i]] = true;
    }
    for (unsigned i = 0; i < n; i++) {
        if (t->shares && i > 0)
            add_step(t, PG_TIME_LEFT, false);
        add_step(t, statements[i], false);
    }
}

int pg_send_plan(struct pg_conn *c, struct store_request *r,
                 struct pg_params params[PG_REQUEST_STATEMENTS_MAX])
{
    struct pg_store *s = c->store;
    struct pg_task *t = r->impl;
    unsigned statements[PG_REQUEST_STATEMENTS_MAX], n = pg_statements(s, r, statements);
    if (r == &s->room.question)
        statements[0] = PG_ROOM;
    arena_reset(&s->params);
    for (unsigned i = 0; i < n; i++) {
        pg_params_init(&params[i], &s->params);
        pg_op(statements[i])->params(s, r, &params[i]);
        if (params[i].failed)
            return store__fail(r, TROUPE_EUNAVAILABLE, "out of memory for a statement");
    }
    if (t->shares && !pg_share_fits(s, params, n))
        return store__fail(r, TROUPE_EUNAVAILABLE,
                           "the request is too large for the lease connection, and no other "
                           "connection can be opened: %.140s",
                           s->last_error);
    unsigned settings = store_op_saves(r->op) ? PG_SETTINGS_SAVE : PG_SETTINGS;
    t->steps_n = t->at = 0;
    add_step(t, PG_ISOLATION, false);
    if (t->shares)
        add_step(t, PG_SETTINGS_SHARED, false);
    else
        add_statements(c, t, &settings, 1);
    add_statements(c, t, statements, n);
    return 0;
}

static bool send_step(struct pg_conn *c, struct pg_step step, const char *name, const char *sql,
                      const struct pg_params *p)
{
    if (step.prepares)
        return PQsendPrepare(c->pg, name, sql, p->n, p->types) != 0;
    if (c->store->prepare && name != NULL)
        return PQsendQueryPrepared(c->pg, name, p->n, p->values, p->lengths, p->formats, 1) != 0;
    return PQsendQueryParams(c->pg, sql, p->n, p->types, p->values, p->lengths, p->formats, 1) != 0;
}

/* Returns the parameters of one of the request's own statements. */
static const struct pg_params *params_of(const struct pg_task *t, unsigned statement,
                                         const struct pg_params *params)
{
    for (const struct pg_step *step = t->steps; step->prepares || step->statement != statement;
         step++)
        params += !step->prepares && step->statement < PG_OPS;
    return params;
}

bool pg_send_steps(struct pg_conn *c, const struct pg_task *t, const struct pg_params *params)
{
    static const struct pg_params NONE;
    const struct pg_store *s = c->store;
    char shared[PG_SETTINGS_BYTES], time_left[PG_SETTINGS_BYTES];
    bool sent = true;
    if (t->shares) {
        pg_settings_shared(s, t, shared);
        pg_share_time_left(s, time_left);
    }
    for (unsigned i = 0; i < t->steps_n && sent; i++) {
        struct pg_step step = t->steps[i];
        if (step.statement == PG_ISOLATION)
            sent = send_step(c, step, NULL, PG_READ_COMMITTED, &NONE);
        else if (step.statement == PG_SETTINGS_SHARED)
            sent = send_step(c, step, NULL, shared, &NONE);
        else if (step.statement == PG_TIME_LEFT)
            sent = send_step(c, step, NULL, time_left, &NONE);
        else if (step.statement == PG_SETTINGS)
            sent = send_step(c, step, "troupe_settings", s->settings, &NONE);
        else if (step.statement == PG_SETTINGS_SAVE)
            sent = send_step(c, step, "troupe_settings_save", s->settings_save, &NONE);
        else
            sent = send_step(c, step, pg_op(step.statement)->name, pg_op(step.statement)->sql,
                             params_of(t, step.statement, params));
    }
    return sent && PQpipelineSync(c->pg) != 0;
}

void pg_send_failed(struct pg_conn *c, const struct pg_task *t, const char *sqlstate)
{
    bool unknown = sqlstate != NULL && strcmp(sqlstate, "26000") == 0;
    for (unsigned i = t->at; i < t->steps_n; i++) {
        struct pg_step step = t->steps[i];
        if (step.prepares || (unknown && i == t->at && step.statement < PG_STATEMENTS))
            c->prepared[step.statement] = false;
    }
}

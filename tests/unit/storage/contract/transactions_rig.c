/* See transactions_rig.h. */
#include "tests/unit/storage/contract/transactions_rig.h"

#include "storage/postgres/postgres.h"

void commit_reset(struct commit *c)
{
    if (c->has_request)
        contract_free(&c->q);
    *c = (struct commit){0};
}

void commit_add(struct commit *c, uint16_t group, uint16_t run, struct store_row row)
{
    assert_true(c->rows_n < COMMIT_ROWS_MAX);
    row.group = group;
    row.run = run;
    c->rows[c->rows_n++] = row;
    if (group >= c->groups_n)
        c->groups_n = group + 1u;
}

void commit_add_resolve(struct commit *c, uint16_t run, struct store_row row, uint64_t in_question)
{
    c->resolves = true;
    c->groups[c->groups_n] =
        (struct store_group){.unless_epoch = row.epoch, .unless_version = in_question};
    commit_add(c, (uint16_t)c->groups_n, run, row);
}

struct store_transact *commit_prepare(struct commit *c)
{
    static const struct store_run runs[COMMIT_RUNS] = {{"a", 1}, {"b", 1}, {"c", 1}, {"a", 2}};
    if (c->has_request)
        contract_free(&c->q);
    c->has_request = true;
    store_sort_rows(c->rows, c->rows_n);
    contract_init(&c->q, STORE_TRANSACT);
    c->q.r.u.transact = (struct store_transact){.runs = runs,
                                                .runs_n = COMMIT_RUNS,
                                                .rows = c->rows,
                                                .rows_n = c->rows_n,
                                                .groups = c->groups,
                                                .groups_n = c->groups_n,
                                                .resolves = c->resolves,
                                                .mark_secret = COMMIT_MARK_SECRET};
    return &c->q.r.u.transact;
}

void commit_submit(struct contract_store *s, struct commit *c)
{
    commit_prepare(c);
    contract_submit(s, &c->q);
}

static void set_tables_limit(struct contract_store *s, uint32_t limit_ms)
{
    if (strcmp(s->store->ops->scheme, "postgres") == 0)
        ((struct pg_store *)(void *)s->store)->tables_limit_ms = limit_ms;
}

void commit_run(struct contract_store *s, struct commit *c)
{
    commit_prepare(c);
    set_tables_limit(s, CONTRACT_DEADLINE_MS); /* a busy machine can exceed the usual limit */
    if (contract_do(s, &c->q) != 0)
        fail_msg("%s", c->q.r.errmsg);
    set_tables_limit(s, PG_TABLES_LIMIT_MS);
}

const struct store_row *commit_row(const struct commit *c, const char *id)
{
    size_t i = 0;
    while (i < c->rows_n && !troupe_bytes_equal(c->rows[i].key.id, troupe_bytes_of(id)))
        i++;
    assert_true(i < c->rows_n);
    return &c->rows[i];
}

void commit_expect(const struct commit *c, uint16_t group, enum store_group_outcome outcome,
                   const char *culprit)
{
    const struct store_group *g = &c->groups[group];
    if (c->q.r.error != 0)
        fail_msg("%s", c->q.r.errmsg);
    if (g->outcome != outcome)
        fail_msg("group %d has outcome %d, not %d (%s)", group, g->outcome, outcome,
                 g->why == NULL ? "no reason" : g->why);
    assert_int_equal(g->why != NULL, outcome == STORE_GROUP_LOCKED ||
                                         outcome == STORE_GROUP_REFUSED ||
                                         outcome == STORE_GROUP_DUPLICATE);
    if (outcome != STORE_GROUP_WRITTEN)
        assert_true(g->culprit < c->rows_n && c->rows[g->culprit].group == group);
    if (culprit != NULL)
        assert_ptr_equal(&c->rows[g->culprit], commit_row(c, culprit));
}

uint64_t commit_stored_version(struct contract_store *s, struct store_key key)
{
    struct contract_request q;
    assert_int_equal(contract_load(s, &q, &key, 1), 0);
    uint64_t version = q.r.u.load.found[0] ? q.r.u.load.rows[0].version : 0;
    contract_free(&q);
    return version;
}

/* Test helpers for the kinds in shows.h. */
#ifndef TROUPE_TESTS_SIM_INDEXES_QUERY_SCENARIOS_H
#define TROUPE_TESTS_SIM_INDEXES_QUERY_SCENARIOS_H

#include "tests/sim/indexes/shows.h"
#define SCENARIOS_KINDS &show_kind, &sale_kind, &team_kind
#include "tests/sim/fixtures/scenarios.h"
#include "tests/sim/indexes/query_client.h"

#define BACKEND ((struct client){0})
#define put(kind, id, text)                                                                        \
    assert_int_equal(                                                                              \
        testcluster_call(&t, 0, kind, id, "put", troupe_bytes_of(text), 0, 9000).status,           \
        TROUPE_OK)

static inline const struct result *shows(const char *id, const char *options)
{
    return end_query(begin_query(BACKEND, "show", id, options));
}

/* Starts or restarts node n, with other code for `show` and `sale`. */
static inline void deploy(uint32_t n, const struct troupe_kind *show,
                          const struct troupe_kind *sale)
{
    static const struct troupe_kind *kinds[TESTCLUSTER_NODES_MAX][3];
    if (!is_down(&t, n))
        testcluster_stop(&t, n);
    assert_true(testcluster_until(&t, is_down, n, 30000));
    kinds[n][0] = &team_kind;
    kinds[n][1] = sale;
    kinds[n][2] = show;
    t.warm_off = true;
    t.nodes[n].kinds = kinds[n];
    t.nodes[n].kinds_n = show == NULL ? 2 : 3;
    start_node(n);
}

static bool scans_fail;
static const struct troupe_kind plain_show_kind = SHOW_KIND("show");

static inline void fail_scans(struct testcluster *tc, uint32_t n, const struct store_request *r,
                              struct testcluster_fate *fate)
{
    if (scans_fail && r->op == STORE_INDEX_SCAN)
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
}

/* Leaves show/a out of the indexes, until `scans_fail` is cleared. */
static inline void start_incomplete(void)
{
    deploy(0, &plain_show_kind, &sale_kind);
    put("show", "a", "x 1");
    scans_fail = true;
    t.on_store = fail_scans;
    deploy(0, &show_kind, &sale_kind);
}

static inline void put_large_shows(void)
{
    for (int i = 0; i < 300; i++) {
        char id[16];
        snprintf(id, sizeof id, "%d", i);
        put("show", id, "x 1 4000");
    }
}

/* The next read takes its snapshot at once, but is answered at testcluster_release. */
static inline void hold_next(enum store_op op)
{
    t.fault.op = op;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = TESTCLUSTER_NEVER};
}

#endif

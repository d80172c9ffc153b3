/* A manual worker whose kind has the index by_shop. */
#ifndef TROUPE_TESTS_SIM_INDEXES_INDEXED_WORKER_H
#define TROUPE_TESTS_SIM_INDEXES_INDEXED_WORKER_H

#include "tests/sim/indexes/stored_index.h"
#include "tests/sim/workers/manual_worker.h"
/* Needs the cluster of that header. */
#include "tests/sim/indexes/query_client.h"

#define ROWS(shop) "[[['" shop "'],[1],{}]]"

static const struct troupe_index by_shop = {.name = "by_shop", .by = "shop", .order = "sum"};
#define assert_shops(expected)                                                                     \
    assert_string_equal(stored_index(&t, "till", &by_shop)->text, expected)

static inline int set_up(void **state)
{
    open_cluster(NULL);
    return 0;
}

static inline void reload(const char *hello)
{
    start_worker(0, hello);
    testcluster_run(&t, 100);
}

static inline void pay(const char *result, enum troupe_status status, const char *text)
{
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, status, text);
}

static inline void answer_visit(const char *type, const char *result)
{
    struct seen_invocation i = next_invocation();
    assert_int_equal(i.calls_n, 1);
    assert_non_null(strstr(manual.call, type));
    finish(i, result);
    testcluster_run(&t, 200);
}

#endif

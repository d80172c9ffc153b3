/* Queries and live queries in a world. */
#include "probe.h"
#include "tests/sim/indexes/shows.h"

#define EMPTY  "{\"rows\":[],\"next\":null}"
#define ONLY_A "{\"rows\":[{\"id\":\"a\",\"value\":{\"pad\":\"\"}}],\"next\":null}"

static void put(struct world *w, const char *entity, const char *text)
{
    assert_int_equal(world_call_bytes(w, entity, "put", troupe_bytes_of(text)), TROUPE_OK);
}

static void a_live_query_outlasts_restarts_and_days(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&show_kind));
    uint64_t live = world_watch_query(w, "show/by_city/x&y", "{\"from\": 1}");
    assert_string_equal(world_live_page(w, live), EMPTY);
    put(w, "show/a", "x&y 1");
    assert_string_equal(world_query(w, "show/by_city/x&y", NULL), ONLY_A);
    world_advance(w, UINT64_C(365) * 86400000);
    assert_string_equal(world_live_page(w, live), ONLY_A);
    world_crash(w, NULL);
    world_handoff(w);
    put(w, "show/a", "x&y 0");
    world_advance(w, 500);
    assert_string_equal(world_live_page(w, live), EMPTY);
    world_unwatch_query(w, live);
    world_close(w);
}

static void the_policy_applies_to_the_caller(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&sale_kind, &team_kind));
    put(w, "team/x", "ann");
    assert_null(world_live_page(w, world_watch_query(w, "sale/by_team/x", NULL)));
    assert_int_equal(w->status, TROUPE_UNAUTHENTICATED);
    world_as_trusted(w, NULL);
    assert_string_equal(world_query(w, "sale/hidden", NULL), EMPTY);
    assert_string_equal(world_live_page(w, world_watch_query(w, "sale/hidden", NULL)), EMPTY);
    world_as(w, "ann");
    assert_null(world_query(w, "sale/hidden", NULL));
    uint64_t live = world_watch_query(w, "sale/by_team/x", NULL);
    world_advance(w, 86400000);
    assert_string_equal(world_live_page(w, live), EMPTY);
    put(w, "team/x", "bob");
    world_advance(w, 5000);
    assert_null(world_live_page(w, live));
    assert_int_equal(w->status, TROUPE_PERMISSION_DENIED);
    world_close(w);
}

static void a_stored_state_gets_its_rows(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&show_kind));
    world_put_state(w, "show/a", 0, troupe_bytes_of("x 1"));
    assert_string_equal(world_query(w, "show/by_city/x", NULL), ONLY_A);
    world_put_state(w, "show/a", 0, troupe_bytes_of("y 1"));
    assert_string_equal(world_query(w, "show/by_city/y", NULL), ONLY_A);
    assert_string_equal(world_query(w, "show/by_city/x", NULL), EMPTY);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_live_query_outlasts_restarts_and_days),
        cmocka_unit_test(the_policy_applies_to_the_caller),
        cmocka_unit_test(a_stored_state_gets_its_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

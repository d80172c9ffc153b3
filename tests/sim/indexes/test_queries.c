/* Calls of $query. */
#include "tests/sim/indexes/query_scenarios.h"

static void put_shows(void)
{
    put("show", "a", "x 3");
    put("show", "b", "x 1");
    put("show", "c", "x 3");
    put("show", "d", "x/y 2");
    put("show", "e", "w 2");
}

static const struct result *after(const char *id, const char *cursor, const char *more)
{
    char options[1200];
    snprintf(options, sizeof options, "{\"after\":\"%s\"%s}", cursor, more);
    return shows(id, options);
}

static void options_select_rows_without_loading_entities(void **state)
{
    static const char *const cases[][3] = {
        {"all", "", "b d e a c "},
        {"by_city/x", "{\"from\":null,\"to\":[],\"after\":null}", "b a c "},
        {"by_city/x/y", "{}", "d "},
        {"by_city/x' OR 1=1", "null", ""},
        {"by_city/x", "{\"from\":3}", "a c "},
        {"by_city/x", "{\"to\":[3]}", "b "},
        {"by_city/x", "{\"from\":[null],\"to\":\"\\uffff\"}", "b a c "},
        {"by_city/x", "{\"from\":3,\"to\":1}", ""},
        {"by_city/x", "{\"reverse\":true,\"limit\":2}", "c a "},
    };
    start_known(1);
    put_shows();
    deploy(0, &show_kind, &sale_kind);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_string_equal(shows(cases[i][0], cases[i][1])->text, cases[i][2]);
    assert_int_equal(stats_of(0).entities_resident, 0);
}

static void a_cursor_continues_only_its_own_group(void **state)
{
    start_known(1);
    put_shows();
    struct result first = *shows("by_city/x", "{\"limit\":2}");
    put("show", "a", "w 0");
    assert_string_equal(after("by_city/x", first.next, "")->text, "c ");
    assert_string_equal(after("by_city/x", first.next, ",\"limit\":1")->next, "");
    assert_string_equal(after("by_city/x", first.next, ",\"reverse\":true")->text, "b ");
    assert_has(after("by_city/w", first.next, "")->text, "another index or group");
    assert_has(after("all", first.next, "")->text, "another index or group");
    for (size_t len = strlen(first.next); len-- > 0;) {
        first.next[len] = '\0';
        assert_int_equal(after("by_city/x", first.next, "")->status, TROUPE_INVALID_ARGUMENT);
    }
}

static void the_longest_id_is_a_group(void **state)
{
    char id[300];
    start_known(1);
    snprintf(id, sizeof id, "by_city/%0255d", 7);
    put("show", id + 8, id + 8);
    put("show", "z", id + 8);
    assert_string_equal(after(id, shows(id, "{\"limit\":1}")->next, "")->text, "z ");
    snprintf(id, sizeof id, "by_city/%0256d", 7);
    assert_has(shows(id, "")->text, "1 to 255 bytes");
}

static void a_large_page_ends_early(void **state)
{
    start_known(1);
    put_large_shows();
    struct result first = *shows("all", "{\"limit\":1000}");
    assert_in_range(first.rows_n, 240, 260);
    assert_int_equal(after("all", first.next, ",\"limit\":1000")->rows_n, 300 - first.rows_n);
}

static void bad_queries_are_refused_at_once(void **state)
{
    static const char *const cases[][3] = {
        {"by_town/x", "", "no index 'by_town'; it has by_city, all"},
        {"byCity/x", "", "such as by_city"},
        {"", "", "such as by_city"},
        {"by_city", "", "'eq' is required"},
        {"by_city/", "", "1 to 255 bytes"},
        {"all/x", "", "leave out option 'eq'"},
        {"by_city/x", "{\"eq\":\"w\"}", "belongs in the call's id"},
        {"all", "{\"limt\":1}", "'limt' is unknown"},
        {"all", "{\"to\":1,\"to\":2}", "given twice"},
        {"all", "{\"limit\":0}", "1 to 1000"},
        {"all", "{\"limit\":1001}", "1 to 1000"},
        {"all", "{\"limit\":1.5}", "1 to 1000"},
        {"all", "{\"reverse\":1}", "true or false"},
        {"all", "{\"from\":[1,2]}", "ordered only by: starts"},
        {"all", "{\"to\":{}}", "a number or a string"},
        {"all", "{\"after\":7}", "the previous page"},
        {"all", "[]", "a JSON object"},
        {"all", "{}}", "a JSON object"},
    };
    start_known(1);
    t.store_down = true;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct testcluster_peer *p = begin_query(BACKEND, "show", cases[i][0], cases[i][1]);
        assert_non_null(testcluster_answered(p));
        const struct result *r = end_query(p);
        assert_has(r->text, cases[i][2]);
        assert_int_equal(r->status, i == 0 ? TROUPE_NOT_FOUND : TROUPE_INVALID_ARGUMENT);
    }
}

static void an_entity_cannot_query(void **state)
{
    start_node(0);
    assert_int_equal(
        testcluster_call(&t, 0, "show", "a", "peek", troupe_bytes_of(""), 0, 900).status,
        TROUPE_OK);
}

static void a_query_does_not_share_an_earlier_read(void **state)
{
    const struct client elsewhere = {.node = 1};
    start_known(2);
    hold_next(STORE_QUERY);
    struct testcluster_peer *early = begin_query(elsewhere, "show", "all", "");
    put("show", "a", "x 1");
    assert_string_equal(end_query(begin_query(elsewhere, "show", "all", ""))->text, "a ");
    testcluster_release(&t);
    assert_string_equal(end_query(early)->text, "");
}

static void the_first_query_follows_the_build_promptly(void **state)
{
    uint64_t start_ns = t.now.mono_ns;
    testcluster_start(&t, 0);
    assert_string_equal(shows("all", "")->text, "");
    assert_in_range(t.now.mono_ns - start_ns, 0, 500 * TESTCLUSTER_MS);
}

static void an_incomplete_index_answers_only_if_asked_to(void **state)
{
    start_incomplete();
    const struct result *r = shows("all", "");
    assert_int_equal(r->status, TROUPE_UNAVAILABLE);
    assert_has(r->text, "still being built: see `troupe indexes`");
    assert_in_range(stats_of(0).query_reads, 1, 50);
    assert_string_equal(shows("all", "{\"partial\":true}")->text, "partial ");
    scans_fail = false;
    testcluster_run(&t, 60000);
    assert_string_equal(shows("all", "{\"partial\":true}")->text, "a ");
}

static void queries_wait_for_a_deploy(void **state)
{
    deploy(0, &plain_show_kind, &sale_kind);
    put("show", "a", "x 1");
    start_node(1);
    const struct result *r = end_query(begin_query((struct client){.node = 1}, "show", "all", ""));
    assert_has(r->text, "node n0 does not run the same code as node n1");
    assert_int_equal(shows("all", "")->status, TROUPE_UNAVAILABLE);
    struct testcluster_peer *p = begin_query((struct client){.node = 1}, "show", "all", "");
    struct testcluster_peer *stopped = begin_query(BACKEND, "show", "all", "");
    testcluster_stop(&t, 0);
    assert_non_null(strstr(end_query(stopped)->text, "is stopping"));
    assert_string_equal(end_query(p)->text, "a ");
}

static void a_node_with_another_revision_says_stale(void **state)
{
    static const struct troupe_index index = SHOW_INDEX("all", .version = 1);
    static const struct troupe_kind newer = SHOW_KIND("show", .indexes = &index, .indexes_n = 1);
    start_known(1);
    deploy(1, &newer, &sale_kind);
    assert_string_equal(end_query(begin_query((struct client){.node = 1}, "show", "all", ""))->text,
                        "stale ");
}

static void a_node_without_the_kind_forwards(void **state)
{
    char id[300];
    start_known(1);
    snprintf(id, sizeof id, "by_city/%0255d", 7);
    put("show", "a", id + 8);
    deploy(1, NULL, &sale_kind);
    assert_string_equal(end_query(begin_query((struct client){.node = 1}, "show", id, ""))->text,
                        "a ");
    assert_int_equal(end_query(begin_query(BACKEND, "shoe", id, ""))->status, TROUPE_NOT_FOUND);
}

static void a_forwarded_query_is_retried_if_its_answer_is_lost(void **state)
{
    start_known(1);
    put("show", "a", "x 1");
    deploy(1, NULL, &sale_kind);
    hold_next(STORE_QUERY);
    struct testcluster_peer *p = begin_query((struct client){.node = 1}, "show", "all", "");
    testcluster_run(&t, 100);
    assert_null(testcluster_answered(p));
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED; /* no other node has the kind, so n0 must be back */
    t.nodes[0].believes_own = true;
    testcluster_start(&t, 0);
    assert_string_equal(end_query(p)->text, "a ");
}

static void queries_wait_for_the_store_in_a_bounded_queue(void **state)
{
    start_known(1);
    t.store_down = true;
    const struct result *r = shows("all", "");
    assert_has(r->text, "waiting for the store (simulated)");
    struct testcluster_peer *p = begin_query(BACKEND, "show", "all", "");
    for (int i = 1; i < 10000; i++)
        begin_query(BACKEND, "show", "all", "");
    assert_int_equal(shows("all", "")->status, TROUPE_RESOURCE_EXHAUSTED);
    t.store_down = false;
    testcluster_run(&t, 500);
    assert_int_equal(stats_of(0).queries_waiting, 0);
    assert_int_equal(end_query(p)->status, TROUPE_OK);
}

static void a_former_primary_does_not_answer(void **state)
{
    start_known(1);
    assert_true(store_memory_keep(t.store));
    testcluster_depose(&t);
    t.nodes[0].misled = UINT64_C(1) << STORE_QUERY;
    put("show", "a", "x 1");
    assert_int_equal(shows("all", "")->status, TROUPE_UNAVAILABLE);
    t.nodes[0].misled = 0;
    assert_string_equal(shows("all", "")->text, "a ");
}

static void an_anonymous_address_cannot_fill_the_queue(void **state)
{
    start_known(1);
    for (int i = 0; i < 64; i++)
        begin_query((struct client){.address = 1}, "show", "all", "");
    for (uint64_t a = 1; a <= 2; a++)
        assert_int_equal(
            end_query(begin_query((struct client){.address = a}, "show", "all", ""))->status,
            a == 1 ? TROUPE_RESOURCE_EXHAUSTED : TROUPE_OK);
}

static void an_index_that_was_just_declared_elsewhere_is_not_unknown(void **state)
{
    deploy(0, &plain_show_kind, &sale_kind);
    deploy(1, &plain_show_kind, &sale_kind);
    testcluster_run(&t, 3500);
    assert_int_equal(shows("all", "")->status, TROUPE_NOT_FOUND);
    testcluster_run(&t, 300);
    t.nodes[2].cut = true;
    testcluster_start(&t, 2);
    testcluster_run(&t, 50);
    assert_int_equal(shows("all", "")->status, TROUPE_UNAVAILABLE);
}

static void a_bound_must_have_the_type_of_the_order(void **state)
{
    static const struct troupe_index indexes[] = {SHOW_INDEX("dates", .order_types = "date"),
                                                  SHOW_INDEX("sums", .order_types = "number")};
    static const struct troupe_kind typed = SHOW_KIND("show", .indexes = indexes, .indexes_n = 2);
    static const char *const same[] = {
        "{\"from\":\"2027-03-01\"}", "{\"from\":[\"2027-03-01T01:30+01:30\"]}",
        "{\"from\":1803859200000}",
        "{\"from\":\"2027-02-28 19:00:00-05:00\",\"to\":\"2027-03-01T00:00:00.001Z\"}"};
    deploy(0, &typed, &sale_kind);
    put("show", "a", "x 1803859199999");
    put("show", "b", "x 1803859200000");
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++)
        assert_string_equal(shows("dates", same[i])->text, "b ");
    assert_string_equal(shows("sums", "{\"from\":[null]}")->text, "a b ");
    assert_has(shows("dates", "{\"to\":\"2027-02-29\"}")->text, "the order has a date");
    assert_has(shows("dates", "{\"to\":\"2027-02-28x\"}")->text, "the order has a date");
    assert_has(shows("sums", "{\"to\":\"7\"}")->text, "the order has a number");
}

static void a_cursor_does_not_fit_another_index_with_the_same_keys(void **state)
{
    start_known(1);
    put("sale", "a", "x 1");
    put("sale", "b", "x 2");
    struct result first = *end_query(begin_query(BACKEND, "sale", "public", "{\"limit\":1}"));
    assert_string_not_equal(first.next, "");
    assert_has(after("all", first.next, "")->text, "another index or group");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(options_select_rows_without_loading_entities),
        SCENARIO(a_cursor_continues_only_its_own_group),
        SCENARIO(the_longest_id_is_a_group),
        SCENARIO(a_large_page_ends_early),
        SCENARIO(bad_queries_are_refused_at_once),
        SCENARIO(an_entity_cannot_query),
        SCENARIO(a_query_does_not_share_an_earlier_read),
        SCENARIO(the_first_query_follows_the_build_promptly),
        SCENARIO(an_incomplete_index_answers_only_if_asked_to),
        SCENARIO(queries_wait_for_a_deploy),
        SCENARIO(a_node_with_another_revision_says_stale),
        SCENARIO(a_node_without_the_kind_forwards),
        SCENARIO(a_forwarded_query_is_retried_if_its_answer_is_lost),
        SCENARIO(queries_wait_for_the_store_in_a_bounded_queue),
        SCENARIO(a_former_primary_does_not_answer),
        SCENARIO(an_anonymous_address_cannot_fill_the_queue),
        SCENARIO(an_index_that_was_just_declared_elsewhere_is_not_unknown),
        SCENARIO(a_bound_must_have_the_type_of_the_order),
        SCENARIO(a_cursor_does_not_fit_another_index_with_the_same_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

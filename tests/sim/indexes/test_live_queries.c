/* Live queries. */
#include "node/indexes/indexes_impl.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/indexes/query_scenarios.h"

#define CITY_X "$query/show/by_city?eq=x"

static struct live live, many[1000];
static struct poller poller;

static void watch(uint32_t node)
{
    live = (struct live){.topic = CITY_X};
    poller = (struct poller){.client.node = node, .all = &live, .n = 1};
}

/* Watches the topics PREFIX1 to PREFIXn. */
static void watch_many(struct client c, const char *prefix, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        many[i] = (struct live){0};
        snprintf(many[i].topic, sizeof many[i].topic, "$query/show/%s%zu", prefix, i + 1);
    }
    poller = (struct poller){.client = c, .all = many, .n = n};
}

static size_t count_pages(void)
{
    size_t n = 0;
    for (size_t i = 0; i < poller.n; i++)
        n += many[i].news_n > 0 && many[i].last.status == TROUPE_OK;
    return n;
}

#define assert_page_in(ms, expected)                                                               \
    (follow(&poller, ms), assert_string_equal(live.last.text, expected))

static void start_watching(uint32_t nodes)
{
    start_known(nodes);
    put("show", "a", "x 1");
    watch(nodes - 1);
    assert_page_in(200, "a ");
}

static void a_page_follows_its_group(void **state)
{
    start_watching(2);
    put("show", "b", "x 0");
    assert_page_in(150, "b a ");
    put("show", "a", "y 1");
    assert_page_in(150, "b ");
    put("show", "b", "x 5");
    put("show", "c", "y 1");
    assert_page_in(40000, "b ");
    assert_int_equal(live.news_n, 3);
    assert_int_equal(stats_of(1).query_reads, 4);
}

static void only_nodes_with_live_queries_poll(void **state)
{
    start_watching(2);
    testcluster_run(&t, 12000);
    uint64_t polls = stats_of(1).live_query_polls;
    testcluster_run(&t, 5000);
    assert_int_equal(stats_of(1).live_query_polls, polls);
    assert_int_equal(stats_of(1).live_query_bytes, 0);
    assert_int_equal(stats_of(0).live_query_polls, 0);
}

static void a_change_during_a_read_is_not_lost(void **state)
{
    start_known(1);
    watch(0);
    hold_next(STORE_QUERY);
    follow(&poller, 10);
    put("show", "a", "x 1");
    assert_page_in(300, "");
    testcluster_release(&t);
    assert_page_in(400, "a ");
}

static void the_cursor_precedes_the_first_read(void **state)
{
    start_known(1);
    watch(0);
    hold_next(STORE_INDEX_CHANGES);
    follow(&poller, 300);
    assert_int_equal(stats_of(0).query_reads, 0);
}

static void identical_queries_share_paced_reads(void **state)
{
    start_watching(1);
    for (int i = 0; i < 100; i++) {
        struct live same = {.topic = "$query/show/by_city?limit=50&eq=%78&reverse=false"};
        struct poller other = {.client.address = 1 + (uint64_t)i, .all = &same, .n = 1};
        follow(&other, 60);
        assert_string_equal(same.last.text, "a ");
    }
    assert_int_equal(stats_of(0).query_reads, 1);
    uint64_t until_ns = t.now.mono_ns + 1000 * TESTCLUSTER_MS;
    for (int i = 0; t.now.mono_ns < until_ns; i++)
        put("show", "b", i % 2 == 0 ? "x 0" : "x 2");
    assert_in_range(stats_of(0).query_reads, 10, 12);
}

static void a_first_page_includes_earlier_writes(void **state)
{
    start_watching(1);
    put("show", "b", "x 2");
    watch(0);
    assert_page_in(200, "a b ");
    assert_int_equal(live.news_n, 1);
}

static void a_busy_topic_does_not_starve_a_first_page(void **state)
{
    struct live both[] = {{.topic = CITY_X}, {.topic = "news"}};
    struct poller p = {.all = both, .n = 2};
    start_watching(1);
    send_poll(&p);
    testcluster_run(&t, 60);
    take_poll(&p);
    assert_int_equal(both[1].news_n, 1);
    assert_string_equal(both[0].last.text, "a ");
}

static void a_token_resumes_on_another_node(void **state)
{
    start_watching(2);
    poller = (struct poller){.all = &live, .n = 1};
    follow(&poller, 1000);
    assert_int_equal(live.news_n, 1);
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 5000));
    put("show", "b", "x 2");
    assert_page_in(200, "a b ");
}

static void watchers_learn_of_an_outage_and_its_end(void **state)
{
    for (int fences = 0; fences < 2; fences++, begin_anew()) {
        t.nodes[0].outage_fence = fences;
        start_watching(1);
        t.store_down = true;
        follow(&poller, 3000);
        assert_has(live.last.text, "waiting for the store");
        follow(&poller, 10000);
        t.store_down = false;
        assert_true(testcluster_until(&t, serves, 0, 10000));
        assert_page_in(1000, "a ");
        assert_int_equal(live.news_n, 3);
    }
}

static void a_failover_takes_lost_rows_off_the_page(void **state)
{
    start_known(1);
    assert_true(store_memory_keep(t.store));
    put("show", "a", "x 1");
    deploy(0, &show_kind, &sale_kind);
    watch(0);
    assert_page_in(200, "a ");
    store_memory_fail_over(t.store);
    assert_page_in(700000, "");
}

static bool polls_fail;
static unsigned trims_n;

static void on_store(struct testcluster *tc, uint32_t n, const struct store_request *r,
                     struct testcluster_fate *fate)
{
    trims_n += r->op == STORE_INDEX_TRIM;
    if (polls_fail && r->op == STORE_INDEX_CHANGES && r->u.index_changes.seen.len > 0)
        fate->to_ns = 130000 * TESTCLUSTER_MS;
}

static void a_trimmed_change_is_not_lost(void **state)
{
    start_watching(1);
    t.on_store = on_store;
    polls_fail = true;
    follow(&poller, 100);
    polls_fail = false;
    put("show", "b", "x 2");
    follow(&poller, 50000);
    assert_int_equal(trims_n, 0);
    assert_page_in(81000, "a b ");
    assert_int_equal(trims_n, 2);
}

static void watchers_wait_for_an_incomplete_index(void **state)
{
    struct live all[] = {{.topic = "$query/show/by_city?eq=y"}, {.topic = CITY_X "&partial=true"}};
    struct poller p = {.client.address = 1, .all = all, .n = 2};
    start_incomplete();
    follow(&p, 2000);
    assert_string_equal(all[0].last.text, "the query is temporarily unavailable");
    assert_string_equal(all[1].last.text, "partial ");
    scans_fail = false;
    follow(&p, 20000);
    assert_string_equal(all[0].last.text, "");
    assert_string_equal(all[1].last.text, "a ");
}

static void a_bad_query_leaves_the_others_alone(void **state)
{
    struct live all[] = {{.topic = CITY_X},
                         {.topic = "news"},
                         {.topic = "$query/show/none"},
                         {.topic = "$query/show/"},
                         {.topic = CITY_X "&eq=y"},
                         {.topic = CITY_X "%"},
                         {.topic = CITY_X "&from=1,%22limit%22:2"},
                         {.topic = CITY_X "&limit"},
                         {.topic = CITY_X "&after=x"},
                         {.topic = "$query/show/by_city/x"},
                         {.topic = "$query/show/all", .token = "x"}};
    struct poller p = {.all = all, .n = sizeof all / sizeof all[0]};
    start_watching(1);
    follow(&p, 200);
    assert_string_equal(all[0].last.text, "a ");
    assert_int_equal(all[1].news_n, 1);
    for (size_t i = 2; i < p.n; i++)
        assert_int_equal(all[i].last.status, i == 2 ? TROUPE_NOT_FOUND : TROUPE_INVALID_ARGUMENT);
}

static void events_reach_ordinary_topics_but_no_query(void **state)
{
    struct live all[] = {{.topic = CITY_X}, {.topic = "$query/show"}};
    struct poller p = {.all = all, .n = 2};
    start_watching(2);
    follow(&p, 200);
    for (size_t i = 0; i < p.n; i++) {
        struct testcluster_peer *sent =
            send_as(BACKEND, "$topic", all[i].topic, "publish", troupe_bytes("", 0));
        follow(&p, 200);
        assert_int_equal(testcluster_answered(sent)->results->status, TROUPE_OK);
        testcluster_end(sent);
    }
    assert_int_equal(all[0].news_n, 1);
    assert_int_equal(all[1].news_n, 2);
}

static void each_user_has_a_limit(void **state)
{
    const struct client users[] = {
        {.user = "ann"}, {.user = "bob"}, {.address = 1}, {.address = 2}};
    start_known(1);
    for (size_t i = 0; i < 4; i++) {
        watch_many(users[i], "by_city?eq=", 260);
        follow(&poller, 100);
        assert_int_equal(count_pages(), 256);
    }
    testcluster_run(&t, 9000);
    watch_many(users[3], "by_city?eq=new", 1); /* displaces no query between two polls */
    follow(&poller, 600);
    assert_int_equal(count_pages(), 0);
    assert_in_range(stats_of(0).live_queries, 256, 260);
    watch_many(users[3], "by_city?eq=new", 256);
    follow(&poller, 100);
    assert_int_equal(count_pages(), 256);
}

static void anonymous_users_cannot_fill_the_node(void **state)
{
    start_known(1);
    for (unsigned i = 1; i <= 42; i++) {
        char prefix[32];
        snprintf(prefix, sizeof prefix, "by_city?eq=%u-", i);
        watch_many((struct client){.address = i, .user = i > 31 ? prefix : NULL}, prefix, 250);
        follow(&poller, 20);
        assert_int_equal(count_pages(), i == 31 || i == 42 ? 0 : 250);
    }
    assert_int_equal(stats_of(0).live_queries, 10000);
}

static void an_evicted_page_is_read_again(void **state)
{
    start_known(1);
    put_large_shows();
    watch_many(BACKEND, "all?limit=300&from=-", 70);
    follow(&poller, 2000);
    assert_int_equal(count_pages(), 70);
    assert_in_range(stats_of(0).live_query_bytes, 60 << 20, 64 << 20);
    watch_many(BACKEND, "all?limit=300&from=-", 70);
    follow(&poller, 2000);
    assert_int_equal(count_pages(), 70);
}

static void large_limits_count_several_times(void **state)
{
    start_known(1);
    watch_many((struct client){.user = "ann"}, "by_city?limit=1000&eq=", 20);
    follow(&poller, 100);
    assert_int_equal(count_pages(), 12);
}

static void a_resumed_page_does_not_go_back(void **state)
{
    start_watching(2);
    hold_next(STORE_INDEX_CHANGES);
    follow(&poller, 100);
    put("show", "b", "x 2");
    watch(0);
    assert_page_in(100, "a b ");
    poller = (struct poller){.client.node = 1, .all = &live, .n = 1};
    assert_page_in(700, "a b ");
    testcluster_release(&t);
    follow(&poller, 500);
    assert_int_equal(live.news_n, 1);
}

static void large_pages_leave_in_portions(void **state)
{
    struct testcluster_peer *polls[40];
    start_known(1);
    put_large_shows();
    for (size_t i = 0; i < 40; i++) {
        watch_many(BACKEND, "all?limit=30", 1);
        send_poll(&poller);
        polls[i] = poller.poll;
    }
    while (testcluster_answered(polls[0]) == NULL)
        testcluster_run(&t, 1);
    assert_null(testcluster_answered(polls[39]));
    testcluster_run(&t, 50);
    assert_non_null(testcluster_answered(polls[39]));
}

static void a_node_without_the_kind_refuses(void **state)
{
    start_known(1);
    deploy(1, NULL, &sale_kind);
    watch(1);
    follow(&poller, 300);
    assert_int_equal(live.last.status, TROUPE_FAILED_PRECONDITION);
}

static void leaving_frees_a_live_query(void **state)
{
    char leave[64]; /* a PollRequest with one watch and `leave` */
    snprintf(leave, sizeof leave, "\n%c\n%c" CITY_X " \1", (int)strlen(CITY_X) + 2,
             (int)strlen(CITY_X));
    start_watching(1);
    send_as((struct client){.user = "eve"}, "$topic", "self", "poll", troupe_bytes_of(leave));
    assert_null(testcluster_answered(poller.poll));
    send_as(BACKEND, "$topic", "self", "poll", troupe_bytes_of(leave));
    testcluster_run(&t, 2100);
    assert_int_equal(stats_of(0).live_queries, 0);
}

static void a_page_stops_being_stale_when_the_deploy_ends(void **state)
{
    static const struct troupe_index index = SHOW_INDEX("by_city", .by = "city", .version = 1);
    static const struct troupe_kind newer = SHOW_KIND("show", .indexes = &index, .indexes_n = 1);
    start_known(1);
    put("show", "a", "x 1");
    deploy(1, &newer, &sale_kind);
    watch(1);
    assert_page_in(500, "a stale ");
    testcluster_stop(&t, 0);
    assert_page_in(5000, "a ");
}

static void a_change_between_a_failover_and_the_new_cursor_is_not_lost(void **state)
{
    start_watching(1);
    hold_next(STORE_INDEX_CHANGES);
    follow(&poller, 100);
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    put("show", "b", "x 2");
    follow(&poller, 1000);
    testcluster_release(&t);
    assert_page_in(1000, "a b ");
}

/* Edits the store's answer, because a real overflow needs more than STORE_TAGS_MAX groups. */
static void too_many_changes_refresh_every_page(void **state)
{
    start_watching(1);
    put("show", "b", "x 2");
    hold_next(STORE_INDEX_CHANGES);
    assert_page_in(200, "a ");
    struct store_index_changes *answer = &t.nodes[0].rt->indexes.feed->slot.request.u.index_changes;
    assert_true(answer->tags_n > 0);
    answer->tags_n = 0;
    answer->all = true;
    testcluster_release(&t);
    assert_page_in(200, "a b ");
}

static void a_watch_outlives_another_of_the_same_caller(void **state)
{
    struct live same = {.topic = CITY_X};
    struct poller other = {.all = &same, .n = 1};
    start_watching(1);
    send_poll(&other);
    follow(&poller, 3000);
    assert_non_null(testcluster_answered(other.poll));
    assert_int_equal(stats_of(0).live_queries, 1);
    put("show", "b", "x 2");
    assert_page_in(200, "a b ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_page_follows_its_group),
        SCENARIO(only_nodes_with_live_queries_poll),
        SCENARIO(a_change_during_a_read_is_not_lost),
        SCENARIO(the_cursor_precedes_the_first_read),
        SCENARIO(identical_queries_share_paced_reads),
        SCENARIO(a_first_page_includes_earlier_writes),
        SCENARIO(a_busy_topic_does_not_starve_a_first_page),
        SCENARIO(a_token_resumes_on_another_node),
        SCENARIO(watchers_learn_of_an_outage_and_its_end),
        SCENARIO(a_failover_takes_lost_rows_off_the_page),
        SCENARIO(a_trimmed_change_is_not_lost),
        SCENARIO(watchers_wait_for_an_incomplete_index),
        SCENARIO(a_bad_query_leaves_the_others_alone),
        SCENARIO(events_reach_ordinary_topics_but_no_query),
        SCENARIO(each_user_has_a_limit),
        SCENARIO(anonymous_users_cannot_fill_the_node),
        SCENARIO(an_evicted_page_is_read_again),
        SCENARIO(large_limits_count_several_times),
        SCENARIO(a_resumed_page_does_not_go_back),
        SCENARIO(large_pages_leave_in_portions),
        SCENARIO(a_node_without_the_kind_refuses),
        SCENARIO(leaving_frees_a_live_query),
        SCENARIO(a_page_stops_being_stale_when_the_deploy_ends),
        SCENARIO(a_change_between_a_failover_and_the_new_cursor_is_not_lost),
        SCENARIO(too_many_changes_refresh_every_page),
        SCENARIO(a_watch_outlives_another_of_the_same_caller),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* An entity learns which users watch it. Most cases run for a kind in C and for one in a worker. */
#include "node/runtime/runtime_impl.h"
#include "node/topics/presence.h"
#include "tests/sim/fixtures/topic_scenarios.h"
#include "tests/sim/topics/rooms.h"

enum { TABS = 4, POLL_MS = 500, GRACE_MS = PRESENCE_GRACE_MS + 1000, EXPIRY_MS = 26000 };

static char id[16], topic[32];
static struct tab {
    struct watcher w;
    struct troupe_caller user;
    bool open;
} tabs[TABS];

/* Lets time pass while the open tabs poll. */
static void pass(uint32_t ms)
{
    for (uint32_t i = 0; i < ms; i += 50) {
        for (struct tab *tab = tabs; tab < tabs + TABS; tab++) {
            watch_read(&tab->w);
            t.caller = tab->user.name == NULL ? NULL : &tab->user;
            if (tab->open && tab->w.poll == NULL && serves(&t, tab->w.node))
                watch_begin(&tab->w, tab->w.node, POLL_MS);
        }
        t.caller = NULL;
        testcluster_run(&t, 50);
    }
}

static void open_tab(size_t i, const char *user, uint32_t node)
{
    tabs[i] = (struct tab){
        .w = watcher_of(topic),
        .user = {.name = user, .proof = TROUPE_PROOF_JWT, .claims = "{}", .through = ""},
        .open = true};
    tabs[i].w.node = node;
    tabs[i].w.lag = TROUPE__RPC__LAG__CLOSE; /* asks for no view, which would load the entity */
    pass(300);
}

static void close_tab(size_t i)
{
    tabs[i].open = false;
    watch_end(&tabs[i].w);
}

/* Checks the lists since the last check, after some more time. */
#define assert_lists(ms, expected)                                                                 \
    do {                                                                                           \
        pass(ms);                                                                                  \
        assert_string_equal(rooms.lists, expected);                                                \
        rooms.lists[0] = '\0';                                                                     \
    } while (0)

static enum troupe_status call(const char *method)
{
    return testcluster_call(&t, 0, "room", id, method, troupe_bytes(NULL, 0), 0, 5000).status;
}

/* Starts the nodes, and picks a room that the last one owns. */
static void start(uint32_t nodes)
{
    int i = 0;
    memset(tabs, 0, sizeof tabs);
    start_calm(nodes);
    pass(nodes == 1 ? 0 : EXPIRY_MS + 5000);
    do
        snprintf(id, sizeof id, "%d", i++);
    while (!ownership_is_owned(t.nodes[nodes - 1].rt->topics.ownership,
                               entity_partition_id("room", id)));
    snprintf(topic, sizeof topic, "room:%s", id);
}

static void users_are_listed_once_until_their_last_tab_closes(void **state)
{
    start(2);
    open_tab(0, NULL, 0);
    assert_int_equal(stats_of(1).entities_resident, 0);
    open_tab(1, "bob", 0);
    open_tab(2, "a\"nn", 1);
    open_tab(3, "bob", 1);
    assert_lists(0, "[bob][a\"nn bob]");
    close_tab(3);
    assert_lists(60000, "");
    assert_int_equal(rooms.lists_n, 2);
    assert_int_equal(stats_of(1).entities_resident, 0);
    close_tab(1);
    assert_lists(4400, "");
    assert_lists(400, "[a\"nn]");
    close_tab(2);
    pass(3000);
    open_tab(2, "a\"nn", 0);
    assert_lists(GRACE_MS, "");
    close_tab(2);
    close_tab(0);
    assert_lists(40000, "[]");
    assert_int_equal(call("$get"), TROUPE_NOT_FOUND);
    for (uint32_t n = 0; n < 2; n++)
        assert_int_equal(t.nodes[n].rt->topics.topics_n, 0);
}

/* Has the tab send one last poll, which could wait for five minutes. */
static void poll_once_more(size_t i)
{
    close_tab(i);
    t.caller = &tabs[i].user;
    watch_begin(&tabs[i].w, tabs[i].w.node, 300000);
    t.caller = NULL;
    pass(100);
}

static void a_user_whose_poll_is_never_followed_leaves(void **state)
{
    start(1);
    open_tab(0, "ann", 0);
    poll_once_more(0);
    assert_lists(PRESENCE_HOLD_MS, "[ann]");
    assert_lists(GRACE_MS, "[]");
}

static void leaving_ends_only_the_callers_polls(void **state)
{
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches[] = {&watch, &watch};
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    uint8_t packed[128];
    start(2);
    open_tab(0, "ann", 0);
    open_tab(1, "bob", 0);
    poll_once_more(0);
    poll_once_more(1);
    watch.topic = topic;
    request.watches = watches;
    request.n_watches = 2;
    request.leave = true;
    struct troupe_bytes payload = {packed, troupe__rpc__poll_request__pack(&request, packed)};
    t.caller = &tabs[0].user;
    assert_int_equal(testcluster_call(&t, 0, "$topic", "self", "poll", payload, 0, 5000).status,
                     TROUPE_OK);
    assert_lists(4800, "[ann][ann bob][bob]");
    assert_lists(10000, "");
}

static void each_load_gets_the_list(void **state)
{
    start(1);
    assert_int_equal(call("open"), TROUPE_OK);
    assert_lists(ROOM_IDLE_MS + 1000, "");
    call("$get");
    assert_lists(50, "[]");
    open_tab(0, "ann", 0);
    pass(ROOM_IDLE_MS + 1000);
    call("$get");
    assert_lists(50, "[ann]");
    assert_int_equal(rooms.lists_n, 3);
}

static void the_users_of_a_dead_node_expire(void **state)
{
    start(3);
    open_tab(0, "ann", 0);
    open_tab(1, "bob", 1);
    close_tab(1);
    testcluster_crash(&t, 1);
    assert_lists(15000, "[ann][ann bob]");
    assert_lists(10000, "[ann]");
}

static void a_new_owner_starts_with_a_partial_list(void **state)
{
    start(3);
    call("open");
    open_tab(0, "ann", 0);
    open_tab(1, "bob", 2);
    close_tab(1);
    testcluster_crash(&t, 2);
    assert_lists(15000, "[ann][ann bob][ann]?");
    assert_lists(EXPIRY_MS, "[ann]");
}

static void a_restart_without_watchers_ends_in_an_empty_list(void **state)
{
    start(1);
    call("open");
    open_tab(0, "ann", 0);
    close_tab(0);
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_calm(1);
    call("$get");
    assert_lists(20000, "[ann]");
    assert_lists(6000, "[]");
}

static void handoffs_keep_the_users(void **state)
{
    start(2);
    call("open");
    open_tab(0, "ann", 0);
    testcluster_stop(&t, 1);
    assert_lists(EXPIRY_MS + 5000, "[ann][ann]?[ann]");
    testcluster_start(&t, 1);
    assert_lists(EXPIRY_MS + 10000, "[ann]?[ann]");
}

static void a_departure_during_a_handoff_is_noticed(void **state)
{
    start(2);
    call("open");
    open_tab(0, "ann", 1);
    close_tab(0);
    testcluster_stop(&t, 1);
    assert_lists(EXPIRY_MS + 5000, "[ann][]");
}

static void a_departure_during_a_store_outage_is_noticed(void **state)
{
    start(1);
    open_tab(0, "ann", 0);
    pass(15000);
    close_tab(0);
    t.store_down = true;
    assert_lists(20000, "[ann]");
    t.store_down = false;
    pass(40000);
    assert_string_equal(rooms.last, "[]");
}

static void only_a_call_recreates_a_purged_entity(void **state)
{
    start(1);
    call("open");
    open_tab(0, "ann", 0);
    assert_int_equal(call("$purge"), TROUPE_OK);
    open_tab(1, "bob", 0);
    assert_lists(30000, "[ann]");
    assert_int_equal(stats_of(0).entities_resident, 0);
    open_tab(2, "cy", 0);
    call("open");
    assert_lists(1000, "[ann bob cy]");
}

static void a_departure_does_not_reach_a_deleted_entity(void **state)
{
    start(1);
    call("open");
    open_tab(0, "ann", 0);
    open_tab(1, "bob", 0);
    assert_int_equal(call("close"), TROUPE_OK);
    close_tab(1);
    assert_lists(30000, "[ann][ann bob]");
    open_tab(1, "cy", 0);
    assert_lists(0, "[ann cy]");
}

static void a_reconnect_after_a_restart_does_not_recreate_a_deleted_entity(void **state)
{
    start(1);
    call("open");
    open_tab(0, "ann", 0);
    assert_int_equal(call("close"), TROUPE_OK);
    assert_lists(1000, "[ann]");
    close_tab(0);
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_calm(1);
    open_tab(0, "ann", 0);
    assert_lists(EXPIRY_MS + 5000, "");
    open_tab(1, "bob", 0);
    assert_lists(0, "[ann bob]");
}

static void a_slow_worker_gets_the_newest_list(void **state)
{
    start(1);
    rooms.worker_ms = 2000;
    open_tab(0, "ann", 0);
    open_tab(1, "bob", 0);
    open_tab(2, "cy", 0);
    assert_lists(10000, "[ann][ann bob cy]");
    assert_int_equal(rooms.lists_n, 2);
}

/* The worker does not declare `watchers_table`, so it would announce the same users again. */
static void a_worker_without_the_table_gets_no_list_while_it_has_users(void **state)
{
    start(1);
    rooms.fills_table = true;
    assert_int_equal(call("open"), TROUPE_OK);
    open_tab(0, "ann", 0);
    assert_lists(10000, "");
    assert_int_equal(call("close"), TROUPE_OK);
    open_tab(1, "bob", 0);
    assert_lists(10000, "[ann bob]");
}

static enum troupe_status report(const char *payload, size_t len)
{
    return testcluster_call(&t, 1, "$topic", topic, "watchers", troupe_bytes(payload, len), 0, 1000)
        .status;
}

static void only_valid_reports_of_nodes_count(void **state)
{
    start(2);
    assert_int_equal(report("n\0ann", 6), TROUPE_UNIMPLEMENTED);
    t.as_node = true;
    assert_int_equal(report("", 0), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(report("n\0ann", 5), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(report("n\0", 3), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(report("n\0\xff", 4), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(report("n\0bob\0ann\0bob", 14), TROUPE_OK);
    assert_lists(50, "[ann bob]");
}

static void a_user_beyond_the_limit_waits_for_a_place(void **state)
{
    static char names[8 * PRESENCE_USERS_MAX] = "n";
    size_t len = 2;
    start(2);
    for (int i = 0; i < PRESENCE_USERS_MAX; i++)
        len += (size_t)snprintf(names + len, sizeof names - len, "u%03d", i) + 1;
    t.as_node = true;
    assert_int_equal(report(names, len), TROUPE_OK);
    t.as_node = false;
    open_tab(0, "ann", 0);
    assert_lists(1000, "[u000 u001 u002]");
    assert_int_equal(rooms.users_n, PRESENCE_USERS_MAX);
    pass(EXPIRY_MS + PRESENCE_REPORT_MS);
    assert_string_equal(rooms.last, "[ann]");
}

static int in_c(void **state)
{
    rooms_open(&t, false);
    return 0;
}

static int in_worker(void **state)
{
    rooms_open(&t, true);
    return 0;
}

static int finish(void **state)
{
    for (size_t i = 0; i < TABS; i++)
        close_tab(i);
    rooms_close(&t);
    return 0;
}

#define CASE(where, name)                                                                          \
    {                                                                                              \
#where ": " #name, name, where, finish, NULL                                               \
    }
#define BOTH(name) CASE(in_c, name), CASE(in_worker, name)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(users_are_listed_once_until_their_last_tab_closes),
        CASE(in_c, a_user_whose_poll_is_never_followed_leaves),
        CASE(in_c, leaving_ends_only_the_callers_polls),
        BOTH(each_load_gets_the_list),
        BOTH(the_users_of_a_dead_node_expire),
        BOTH(a_new_owner_starts_with_a_partial_list),
        BOTH(a_restart_without_watchers_ends_in_an_empty_list),
        BOTH(handoffs_keep_the_users),
        BOTH(a_departure_during_a_handoff_is_noticed),
        BOTH(a_departure_during_a_store_outage_is_noticed),
        BOTH(only_a_call_recreates_a_purged_entity),
        BOTH(a_departure_does_not_reach_a_deleted_entity),
        BOTH(a_reconnect_after_a_restart_does_not_recreate_a_deleted_entity),
        BOTH(a_user_beyond_the_limit_waits_for_a_place),
        CASE(in_worker, a_slow_worker_gets_the_newest_list),
        CASE(in_worker, a_worker_without_the_table_gets_no_list_while_it_has_users),
        CASE(in_c, only_valid_reports_of_nodes_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Scenarios of topics whose partitions move, whose owners die, and whose nodes cannot reach each
 * other: a watcher that keeps its token sees every event, or is told that some may be missing. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/topic_scenarios.h"

enum { WATCHERS = 3 };

/* What is put up, one after the other. */
static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/* What was seen is these letters so far, where each "!" may stand for some of them, which the view
 * behind it then has. Nothing comes twice, and nothing old after something new. */
static void assert_in_order(const struct watcher *w, int last)
{
    int at = 0;
    for (const char *c = w->seen; *c != '\0'; c++) {
        if (*c == '!')
            continue;
        if (*c == '[') {
            int n = (int)(strchr(c, ']') - c) - 1;
            if (n < at)
                fail_msg("%s: an old view", w->seen);
            at = n;
            c += n + 1;
            continue;
        }
        if (*c != letters[at])
            fail_msg("%s: %c comes when %c is due", w->seen, *c, letters[at]);
        at++;
    }
    if (at != last)
        fail_msg("%s: %d have come of %d", w->seen, at, last);
}

static uint32_t gaps(const struct watcher *w)
{
    uint32_t n = 0;
    for (const char *c = w->seen; *c != '\0'; c++)
        n += *c == '!';
    return n;
}

/* They poll for that long. Whose node goes down, or says that it stops, goes to the next one. */
static void watch_all(struct watcher *watchers, uint32_t ms)
{
    uint64_t end_ns = t.now.mono_ns + ms * TESTCLUSTER_MS;
    while (t.now.mono_ns < end_ns) {
        for (struct watcher *w = watchers; w < watchers + WATCHERS; w++) {
            watch_read(w);
            while (w->poll == NULL && (t.nodes[w->node].rt == NULL || w->status != TROUPE_OK)) {
                w->node = (w->node + 1) % 3;
                w->status = TROUPE_OK;
            }
            if (w->poll == NULL)
                watch_begin(w, w->node, 1000);
        }
        testcluster_run(&t, 1);
    }
}

static void begin_watching(struct watcher *watchers, uint32_t nodes)
{
    for (uint32_t i = 0; i < WATCHERS; i++) {
        watchers[i] = watcher_of("board:b1");
        watchers[i].node = i % nodes;
    }
    watch_all(watchers, 600);
}

/* gaps_max: how often each may have been told that events may be missing, the beginning aside. */
static void assert_all_saw(struct watcher *watchers, int last, uint32_t gaps_max)
{
    watch_all(watchers, 1500);
    for (uint32_t i = 0; i < WATCHERS; i++) {
        watch_end(&watchers[i]);
        assert_in_order(&watchers[i], last);
        if (gaps(&watchers[i]) > 1 + gaps_max)
            fail_msg("%s: %u gaps", watchers[i].seen, gaps(&watchers[i]) - 1);
    }
}

static void put_next(uint32_t n, const char *id, int *last)
{
    char text[2] = {letters[*last], '\0'};
    assert_true(*last < (int)sizeof letters - 1);
    put(n, id, text);
    ++*last;
}

static uint32_t owner_of(uint32_t asked, const char *id)
{
    struct testcluster_answer a = tell_board(asked, id, "heard", "");
    return a.owner[0] == '\0' ? asked : (uint32_t)(a.owner[1] - '0');
}

/* Partitions move to a node that joins, and away from one that stops, with polls held everywhere:
 * no event is missing, and none comes twice. */
static void nothing_is_missed_when_partitions_move(void **state)
{
    (void)state;
    struct watcher watchers[WATCHERS];
    int last = 0;
    start_calm(2);
    begin_watching(watchers, 2);
    testcluster_start(&t, 2);
    for (int i = 0; i < 20; i++) {
        put_next(0, "b1", &last);
        watch_all(watchers, 50);
    }
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    assert_all_saw(watchers, last, 0);

    uint32_t goes = owner_of(0, "b1"), other = (goes + 1) % 3;
    testcluster_stop(&t, goes);
    while (t.nodes[goes].rt != NULL && last < 50) {
        put_next(other, "b1", &last);
        watch_all(watchers, 20);
    }
    assert_true(testcluster_until(&t, is_down, goes, 20000));
    put_next(other, "b1", &last);
    assert_all_saw(watchers, last, 0);
}

/* Its last event has reached nobody, though it is in the store: who watches is told that something
 * may be missing, and goes on from the view. */
static void a_gap_shows_when_the_owner_dies(void **state)
{
    (void)state;
    struct watcher watchers[WATCHERS];
    int last = 0;
    start_calm(3);
    begin_watching(watchers, 3);
    for (int i = 0; i < 5; i++)
        put_next(0, "b1", &last);
    watch_all(watchers, 50);
    uint32_t dies = owner_of(0, "b1"), other = (dies + 1) % 3;
    watch_end(&watchers[dies]);
    t.nodes[dies].cut = true;
    assert_int_equal(tell_board(dies, "b1", "put_safe", (char[]){letters[last++], '\0'}).status,
                     TROUPE_OK);
    testcluster_crash(&t, dies);
    t.nodes[dies].cut = false;
    watch_all(watchers, 8000);
    put_next(other, "b1", &last);
    assert_all_saw(watchers, last, 1);
}

/* The node that owns the topic and one that follows it cannot reach each other for a while. */
static void a_cut_is_bridged_by_the_ring(void **state)
{
    (void)state;
    struct watcher watchers[WATCHERS];
    int last = 0;
    start_calm(3);
    begin_watching(watchers, 3);
    uint32_t owner = owner_of(0, "b1"), cut = (owner + 1) % 3;
    for (int round = 0; round < 3; round++) {
        put_next(owner, "b1", &last);
        t.nodes[cut].cut = true;
        for (int i = 0; i < 5; i++) {
            put_next(owner, "b1", &last);
            watch_all(watchers, 100);
        }
        t.nodes[cut].cut = false;
        watch_all(watchers, 3000);
    }
    assert_all_saw(watchers, last, 0);
}

/* It stands still for longer than the owner remembers whom it tells, and than its members wait. */
static void a_node_that_stood_still_catches_up(void **state)
{
    (void)state;
    struct watcher watchers[WATCHERS];
    int last = 0;
    start_calm(3);
    begin_watching(watchers, 3);
    uint32_t owner = owner_of(0, "b1"), still = (owner + 1) % 3;
    put_next(owner, "b1", &last);
    watch_all(watchers, 50);
    t.nodes[still].paused = true;
    for (int i = 0; i < 20; i++) {
        put_next(owner, "b1", &last);
        watch_all(watchers, 1000);
    }
    t.nodes[still].paused = false;
    watch_all(watchers, 10000);
    put_next(owner, "b1", &last);
    assert_all_saw(watchers, last, 1);
}

/* ---- who does not know the owner ---- */

static uint32_t partition_of(const char *topic)
{
    return name_partition(name_topic_hash(troupe_bytes_of(topic)),
                          t.nodes[0].rt->self.partition_bits);
}

static void slow_maps_of_0(struct testcluster *tc, uint32_t n, const struct store_request *request,
                           struct testcluster_fate *fate)
{
    if (n == 0 && request->op == STORE_OWNERS)
        fate->to_ns = 3000 * TESTCLUSTER_MS;
}

/* A failover loses the claims by which node 0 got partitions of node 2, which comes back and has
 * them again. Node 0 hears that by gossip while it still holds them, and then from the store. */
static void who_loses_a_partition_knows_its_owner(void **state)
{
    (void)state;
    bool of_2[PARTITIONS];
    char topic[32];
    start_calm(3);
    testcluster_run(&t, 3000);
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++)
        of_2[partition_id] = ownership_is_held(&t.nodes[2].rt->ownership, partition_id);
    assert_true(store_memory_keep(t.store));
    testcluster_crash(&t, 2);
    assert_true(testcluster_until(&t, is_balanced, 2, 30000));
    int i = 0;
    do
        snprintf(topic, sizeof topic, "news%d", i++);
    while (!of_2[partition_of(topic)] ||
           !ownership_is_held(&t.nodes[0].rt->ownership, partition_of(topic)));

    t.on_store = slow_maps_of_0;
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, is_suspended, 0, 2000));
    t.nodes[2].believes = STORE_FATE_BURIED;
    t.nodes[2].believes_own = true;
    start_node(2);
    assert_true(testcluster_until(&t, serves, 0, 20000));
    struct watcher w = watcher_of(topic);
    assert_true(watch_until(&w, 0, "!", 500));
}

/* Node 0 takes nobody for the owner, or the wrong node, or one that refuses. No call is made that
 * would mend that, and the gossiped maps agree. */
static void a_wrong_owner_is_mended_for_watchers(void **state)
{
    static const char *const wrong[] = {"nobody", "n2", "n3"};
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char id[16], topic[32];
        close_scenario(NULL);
        open_boards(NULL);
        start_calm(4);
        board_on(0, "n1", id);
        testcluster_run(&t, 30000);
        snprintf(topic, sizeof topic, "board:%s", id);
        struct runtime *rt = t.nodes[0].rt;
        uint32_t partition_id = partition_of(topic);
        assert_true(ownership_learn(&rt->ownership, partition_id,
                                    rt->ownership.entries[partition_id].epoch,
                                    nodes_find(&rt->members.nodes, troupe_bytes_of(wrong[i]))));
        t.nodes[3].refuses = TROUPE_UNAVAILABLE;
        struct watcher w = watcher_of(topic);
        assert_true(watch_until(&w, 0, "!", 5000));
    }
}

/* ---- entities that subscribe ---- */

static void assert_entity_heard(uint32_t n, const char *id, const char *expected)
{
    struct testcluster_answer a;
    for (int i = 0; i < 100; i++) {
        testcluster_run(&t, 20);
        a = tell_board(n, id, "heard", "");
        if (a.status == TROUPE_OK && troupe_bytes_equal(a.payload, troupe_bytes_of(expected)))
            return;
    }
    fail_msg("%s heard: %.*s; expected: %s", id, (int)a.payload.len, (const char *)a.payload.data,
             expected);
}

/* An entity that moves, or starts again, subscribes anew. What was published in between is lost,
 * and the next event says so. */
static void an_entity_that_subscribes_anew_may_have_missed_something(void **state)
{
    (void)state;
    char radio[24];
    int i = 0;
    start_calm(2);
    do
        snprintf(radio, sizeof radio, "radio%d", i++);
    while (strcmp(tell_board(0, radio, "heard", "").owner, "n1") != 0);
    put(0, radio, "x");
    assert_int_equal(tell_board(0, "b1", "call_out", "a").status, TROUPE_OK);
    assert_int_equal(tell_board(0, "b1", "call_out", "b").status, TROUPE_OK);
    assert_entity_heard(0, radio, "news=a;news=b;");
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    testcluster_run(&t, 500);
    assert_int_equal(tell_board(0, "b1", "call_out", "c").status, TROUPE_OK);
    assert_int_equal(tell_board(0, "b1", "call_out", "d").status, TROUPE_OK);
    assert_entity_heard(0, radio, "news=c+?;news=d;");
    assert_int_equal(tell_board(0, radio, "fall", "").status, TROUPE_INTERNAL);
    assert_int_equal(tell_board(0, radio, "heard", "").payload.len, 0);
    testcluster_run(&t, 100);
    assert_int_equal(tell_board(0, "b1", "call_out", "e").status, TROUPE_OK);
    assert_entity_heard(0, radio, "news=e+?;");
}

/* The topic's owner dies, and the node of the entity takes over: nobody knows what was published
 * last. */
static void an_entity_hears_that_events_may_be_missing(void **state)
{
    (void)state;
    char ear[16], id[16], topic[32], expected[120];
    start_calm(2);
    board_on(1, "n0", ear); /* a node does not say that it is the owner itself */
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    assert_int_equal(tell_board(0, ear, "follow", topic).status, TROUPE_OK);
    testcluster_run(&t, 1000);
    assert_int_equal(tell_board(0, id, "put_safe", "a").status, TROUPE_OK);
    snprintf(expected, sizeof expected, "%s=a;", topic);
    assert_entity_heard(0, ear, expected);
    testcluster_crash(&t, 1);
    struct testcluster_answer a = tell_board(0, id, "put", "b");
    for (int i = 0; i < 100 && a.status != TROUPE_OK; i++) {
        testcluster_run(&t, 200);
        a = tell_board(0, id, "put", "b");
    }
    assert_int_equal(a.status, TROUPE_OK);
    put(0, id, "c");
    snprintf(expected, sizeof expected, "%s=a;%s=b+?;%s=c;", topic, topic, topic);
    assert_entity_heard(0, ear, expected);
}

/* Node 0 does not learn that its handoff has succeeded, while the next owner moves on. */
static void a_node_that_hands_off_shows_no_old_view(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher w = watcher_of(topic);
    assert_int_equal(tell_board(0, id, "put_safe", "a").status, TROUPE_OK);
    assert_sees(&w, 0, "![a]");
    t.fault.op = STORE_TRANSFER;
    t.fault.n = 100;
    t.fault.fate.back_ns = 4000 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    while (t.fault.n == 100)
        assert_true(testcluster_once(&t, UINT64_MAX));
    testcluster_run(&t, 10);
    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    put(1, id, "b");
    assert_sees(&w, 1, "![a]![ab]");
    assert_false(watch_until(&w, 0, "![a]![ab]![a]", 1000));
    watch_end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOARDS(nothing_is_missed_when_partitions_move),
        BOARDS(a_gap_shows_when_the_owner_dies),
        BOARDS(a_node_that_hands_off_shows_no_old_view),
        BOARDS(a_cut_is_bridged_by_the_ring),
        BOARDS(a_node_that_stood_still_catches_up),
        BOARDS(who_loses_a_partition_knows_its_owner),
        BOARDS(a_wrong_owner_is_mended_for_watchers),
        BOARDS(an_entity_hears_that_events_may_be_missing),
        BOARDS(an_entity_that_subscribes_anew_may_have_missed_something),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

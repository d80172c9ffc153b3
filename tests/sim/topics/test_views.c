/* Scenarios of views: what an entity shows, read on its owner and on other nodes. A board shows all
 * texts that were put up, here a letter each, so the length of its view says how new it is. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/topic_scenarios.h"

static struct testcluster_answer read_view(uint32_t n, const char *id, uint32_t max_age_ms)
{
    Troupe__Rpc__ViewRequest request = TROUPE__RPC__VIEW_REQUEST__INIT;
    uint8_t packed[16];
    request.max_age_ms = max_age_ms;
    size_t len = troupe__rpc__view_request__pack(&request, packed);
    return testcluster_call(&t, n, "board", id, "$view", troupe_bytes(packed, len), 0, 3000);
}

static void assert_view(uint32_t n, const char *id, uint32_t max_age_ms, const char *expected)
{
    struct testcluster_answer a = read_view(n, id, max_age_ms);
    if (a.status != TROUPE_OK || !troupe_bytes_equal(a.payload, troupe_bytes_of(expected)))
        fail_msg("%d %s: %.*s; expected: %s", a.status, a.message, (int)a.payload.len,
                 (const char *)a.payload.data, expected);
}

static void a_view_is_what_its_entity_shows(void **state)
{
    (void)state;
    char id[16];
    start_calm(2);
    board_on(0, "n1", id);
    struct testcluster_answer a = read_view(0, id, 0);
    assert_int_equal(a.status, TROUPE_NOT_FOUND);
    assert_non_null(strstr(a.message, "has no view. Define a `view` method"));
    put(0, id, "a");
    assert_view(0, id, 0, "a");
    assert_view(1, id, 0, "a");
    /* It is started for that, if it has to be. */
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 20000));
    start_node(0);
    assert_view(0, id, 0, "a");
}

/* What is not committed yet is not shown, and the view before it can still be read. */
static void a_view_waits_for_the_commit(void **state)
{
    (void)state;
    start_calm(1);
    put(0, "b1", "a");
    t.nodes[0].saves_cut = true;
    for (int i = 0; i < 100; i++) {
        struct rpc_call call = {.kind = troupe_bytes_of("board"),
                                .id = troupe_bytes_of("b1"),
                                .method = troupe_bytes_of("put_safe"),
                                .payload = troupe_bytes_of("b")};
        struct testcluster_peer *durable = testcluster_begin(&t, 0, &call, 1, 2000);
        testcluster_run(&t, 2);
        assert_view(0, "b1", 0, "a");
        if (i == 99) {
            t.nodes[0].saves_cut = false;
            while (testcluster_answered(durable) == NULL)
                testcluster_run(&t, 1);
            assert_int_equal(testcluster_answered(durable)->results[0].status, TROUPE_OK);
            testcluster_end(durable);
        }
    }
    struct testcluster_answer a = read_view(0, "b1", 0);
    assert_int_equal(a.payload.len, 101);
    assert_int_equal(tell_board(0, "b1", "fall", "c").status, TROUPE_INTERNAL);
    assert_int_equal(read_view(0, "b1", 0).payload.len, 101);
}

/* A copy answers at once, wherever it is. */
static void other_nodes_keep_copies_of_what_is_read(void **state)
{
    (void)state;
    char id[16];
    start_calm(2);
    board_on(0, "n1", id);
    put(0, id, "a");
    assert_view(0, id, 1000, "a");
    testcluster_run(&t, 600);
    for (int i = 0; i < 50; i++) {
        struct testcluster_answer a = read_view(0, id, 1000);
        assert_int_equal(a.status, TROUPE_OK);
        assert_true(a.took_ns < TESTCLUSTER_MS);
        testcluster_run(&t, 37);
    }
    put(1, id, "b");
    testcluster_run(&t, 10);
    struct testcluster_answer a = read_view(0, id, 1000);
    assert_int_equal(a.payload.len, 2);
    assert_true(a.took_ns < TESTCLUSTER_MS);
    /* Nobody reads it any more: the owner is asked again. */
    testcluster_run(&t, 60000);
    put(1, id, "c");
    assert_view(0, id, 1000, "abc");
}

/* ---- never older than promised ---- */

enum { PUTS_MAX = 2000 };

struct scenario {
    uint64_t done_ns[PUTS_MAX]; /* when the put was answered that made the view so long */
    size_t n;
    size_t served[3]; /* by each node, at most */
    uint32_t reads, copies;
};

static void put_one(struct scenario *h, uint32_t n, const char *id)
{
    struct testcluster_answer a = tell_board(n, id, "put_safe", "x");
    if (a.status == TROUPE_OK)
        h->done_ns[h->n++] = t.now.mono_ns;
    else
        fail_msg("%s", a.message);
}

static void read_one(struct scenario *h, uint32_t n, const char *id, uint32_t max_age_ms)
{
    uint64_t begun_ns = t.now.mono_ns;
    size_t due = 0;
    while (due < h->n && h->done_ns[due] + max_age_ms * TESTCLUSTER_MS < begun_ns)
        due++;
    struct testcluster_answer a = read_view(n, id, max_age_ms);
    if (a.status != TROUPE_OK)
        return;
    h->reads++;
    h->copies += a.took_ns < TESTCLUSTER_MS;
    if (a.payload.len < due || a.payload.len < h->served[n])
        fail_msg("node %u tells %zu; %zu is due, and it has told %zu before", n, a.payload.len, due,
                 h->served[n]);
    h->served[n] = a.payload.len;
}

/* Reads on all nodes, some of which want a copy and some the owner, while the view changes. */
static void read_on(struct scenario *h, const char *id, uint32_t writer, uint32_t ms)
{
    static const uint32_t ages[] = {1000, 700, 0, 2000, 300, 1000, 600};
    uint64_t end_ns = t.now.mono_ns + ms * TESTCLUSTER_MS;
    for (uint32_t i = 0; t.now.mono_ns < end_ns; i++) {
        if (i % 7 == 0)
            put_one(h, writer, id);
        if (t.nodes[i % 3].rt != NULL && !t.nodes[i % 3].paused)
            read_one(h, i % 3, id, ages[i % 11 % 7]);
        testcluster_run(&t, 1 + i % 5);
    }
}

static void no_view_is_older_than_promised(void **state)
{
    (void)state;
    static struct scenario h;
    memset(&h, 0, sizeof h);
    start_calm(2);
    put_one(&h, 0, "b1");
    read_on(&h, "b1", 0, 2000);
    testcluster_start(&t, 2);
    read_on(&h, "b1", 0, 5000);
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    /* The owner cannot be reached, and then it is gone. */
    struct testcluster_answer a = tell_board(0, "b1", "heard", "");
    uint32_t owner = a.owner[0] == '\0' ? 0 : (uint32_t)(a.owner[1] - '0');
    t.nodes[owner].cut = true;
    read_on(&h, "b1", owner, 1500);
    t.nodes[owner].cut = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 10000)); /* the owner was isolated */
    read_on(&h, "b1", owner, 1500);
    testcluster_crash(&t, owner);
    assert_true(testcluster_until(&t, is_balanced, 2, 30000));
    read_on(&h, "b1", (owner + 1) % 3, 2000);
    print_message("%u reads, %u of them from copies; %zu changes\n", h.reads, h.copies, h.n);
    assert_true(h.copies > h.reads / 3);
}

/* Has node n keep a copy of the view, which is "a". */
static void keep_copy(uint32_t n, const char *id)
{
    assert_view(n, id, 1000, "a");
    testcluster_run(&t, 1100);
    assert_true(read_view(n, id, 1000).took_ns < TESTCLUSTER_MS);
}

/* The monotonic clock stands still with the machine, so only the wall clock knows how old the copy
 * is. The listen that was out is answered meanwhile, and its news are as old. */
static void a_copy_ages_while_its_machine_stands_still(void **state)
{
    (void)state;
    char id[16];
    start_calm(2);
    board_on(0, "n1", id);
    put(1, id, "a");
    keep_copy(0, id);
    t.nodes[0].paused = true;
    testcluster_run(&t, 600);
    put(1, id, "b");
    testcluster_run(&t, 2400);
    t.nodes[0].behind_ns += 2400 * TESTCLUSTER_MS;
    t.nodes[0].paused = false;
    assert_view(0, id, 2000, "ab");
    testcluster_run(&t, 1100);
    assert_true(read_view(0, id, 1000).took_ns < TESTCLUSTER_MS);
}

/* Node 0 has shown what the owner shows. Then it takes node 2 for the owner, whose copy is young
 * enough, but older than that. */
static void a_forwarded_read_is_not_answered_from_a_copy(void **state)
{
    (void)state;
    char id[16];
    start_calm(3);
    board_on(0, "n1", id);
    put(1, id, "a");
    keep_copy(2, id);
    t.answer_ns = 400 * TESTCLUSTER_MS; /* of the listen that node 2 has out */
    put(1, id, "b");
    testcluster_run(&t, 2);
    t.answer_ns = 0;
    assert_view(0, id, 0, "ab");

    struct runtime *rt = t.nodes[0].rt;
    uint32_t partition_id = name_partition(name_hash(troupe_bytes_of("board"), troupe_bytes_of(id)),
                                           rt->self.partition_bits);
    assert_true(ownership_learn(&rt->ownership, partition_id,
                                rt->ownership.entries[partition_id].epoch,
                                nodes_find(&rt->members.nodes, troupe_bytes_of("n2"))));
    assert_view(0, id, 2000, "ab");
}

/* ---- an entity that cannot run ---- */

static void publish_on(uint32_t n, const char *topic, const char *text)
{
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    uint8_t packed[32];
    request.payload = (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
    size_t len = troupe__rpc__publish_request__pack(&request, packed);
    struct testcluster_answer a =
        testcluster_call(&t, n, "$topic", topic, "publish", troupe_bytes(packed, len), 0, 1000);
    assert_int_equal(a.status, TROUPE_OK);
}

/* Its view cannot be known. Events on its topic come all the same, and copies of other views stay
 * good. */
static void one_that_cannot_run_holds_up_nobody(void **state)
{
    (void)state;
    char ill[16], well[16], topic[32];
    start_calm(2);
    board_on(0, "n1", ill);
    snprintf(topic, sizeof topic, "board:%s", ill);
    int i = 0;
    do
        snprintf(well, sizeof well, "w%d", i++);
    while (strcmp(tell_board(0, well, "heard", "").owner, "n1") != 0);
    put(0, well, "a");
    struct watcher there = watcher_of(topic);
    assert_int_equal(tell_board(0, ill, "put_safe", "a").status, TROUPE_OK);
    assert_sees(&there, 0, "![a]");
    assert_view(0, well, 1000, "a");
    struct testcluster_answer a = tell_board(0, ill, "fall", "x");
    while (a.status == TROUPE_INTERNAL)
        a = tell_board(0, ill, "fall", "x");
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_int_equal(read_view(0, ill, 1000).status, TROUPE_UNAVAILABLE);
    publish_on(0, topic, "b");
    assert_true(watch_until(&there, 0, "![a]b", 900));
    watch_end(&there);
    for (i = 0; i < 20; i++) {
        a = read_view(0, well, 1000);
        assert_int_equal(a.status, TROUPE_OK);
        assert_true(a.took_ns < TESTCLUSTER_MS);
        testcluster_run(&t, 37);
    }
}

/* Whoever has seen it before is told, on each node, and nothing of it is told again. */
static void who_watches_sees_that_it_is_purged(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    put(0, id, "a");
    struct watcher here = watcher_of(topic), there = here;
    assert_sees(&here, 1, "![a]");
    assert_sees(&there, 0, "![a]");
    struct watcher earlier = there;
    put(0, id, "b");
    assert_sees(&here, 1, "![a]b");
    assert_sees(&there, 0, "![a]b");
    assert_view(0, id, 1000, "ab");
    assert_int_equal(tell_board(0, id, "$purge", "").status, TROUPE_OK);
    assert_sees(&here, 1, "![a]b!");
    assert_sees(&there, 0, "![a]b!");
    assert_int_equal(read_view(0, id, 1000).status, TROUPE_NOT_FOUND);
    assert_sees(&earlier, 0, "![a]!");
    put(0, id, "c");
    assert_sees(&here, 1, "![a]b!c");
    assert_sees(&there, 0, "![a]b!c");
}

/* Else a page would go on showing what is lost, and add the next events to that. */
static void who_watches_sees_what_a_crash_has_lost(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    assert_int_equal(tell_board(0, id, "put_safe", "a").status, TROUPE_OK);
    struct watcher here = watcher_of(topic), there = here;
    assert_sees(&here, 1, "![a]");
    assert_sees(&there, 0, "![a]");
    assert_int_equal(tell_board(0, id, "fall", "x").status, TROUPE_INTERNAL); /* loses nothing */
    put(0, id, "b");
    assert_sees(&here, 1, "![a]b");
    assert_sees(&there, 0, "![a]b");
    assert_int_equal(tell_board(0, id, "fall", "x").status, TROUPE_INTERNAL);
    assert_sees(&here, 1, "![a]b![a]");
    assert_sees(&there, 0, "![a]b![a]");
    put(0, id, "c");
    assert_sees(&here, 1, "![a]b![a]c");
    assert_sees(&there, 0, "![a]b![a]c");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOARDS(a_view_is_what_its_entity_shows),
        BOARDS(a_view_waits_for_the_commit),
        BOARDS(other_nodes_keep_copies_of_what_is_read),
        BOARDS(no_view_is_older_than_promised),
        BOARDS(one_that_cannot_run_holds_up_nobody),
        BOARDS(who_watches_sees_that_it_is_purged),
        BOARDS(who_watches_sees_what_a_crash_has_lost),
        BOARDS(a_copy_ages_while_its_machine_stands_still),
        BOARDS(a_forwarded_read_is_not_answered_from_a_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

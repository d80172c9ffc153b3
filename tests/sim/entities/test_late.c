/* Scenarios of words that come too late: replies that are ready after their partition has been
 * lost, batches that arrive after they have been given up, moves that only a deposed server of the
 * store knows of, claims of which nobody tells. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/scenarios.h"

enum { BAGS = 200 };

static void all(uint32_t n, const char *method, uint64_t token)
{
    for (uint32_t bag = 0; bag < BAGS; bag++)
        assert_int_equal(call_bag(n, bag, method, token, 5000).status, TROUPE_OK);
}

/* ---- partitions that are another node's in between ---- */

/* n0 begins, and will give another node two batches and no more. */
static void start_paced(void)
{
    t.handoff_bytes_per_s = 1;
    start_node(0);
}

/* n1 begins, and gets two batches with few partitions; the rest of what is proposed for it stays.
 */
static void give_little_to_n1(void)
{
    for (uint32_t i = 0; i < 1000; i++) {
        char id[16];
        snprintf(id, sizeof id, "%u", i);
        testcluster_send(&t, 0, "heavy", id, "list", 0, 1000);
    }
    start_node(1);
    testcluster_run(&t, 3000);
}

static bool renews_before_n1(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->lease.next_ns + 50 * TESTCLUSTER_MS < tc->nodes[1].rt->lease.next_ns;
}

static void delay_claims_of_n1(struct testcluster *tc, uint32_t n, const struct store_request *r,
                               struct testcluster_fate *fate)
{
    if (n == 1 && r->op == STORE_CLAIM)
        fate->to_ns = 50 * TESTCLUSTER_MS;
}

/* n0 registers anew, and hears nothing of what n1 claims meanwhile. */
static void evict_n0_unseen(void)
{
    assert_true(
        testcluster_until(&t, renews_before_n1, 0, 5000)); /* n1 only sees that n0 is back */
    t.owners_ns = 10 * TESTCLUSTER_MS; /* n0 hears of n1 before it claims anything */
    t.on_store = delay_claims_of_n1;
    assert_true(store_memory_evict(t.store, "n0"));
    assert_true(testcluster_until(&t, serves_not, 0, 2000));
    assert_true(testcluster_until(&t, serves, 0, 2000));
    t.nodes[1].cut = true;
    t.on_store = NULL;
}

enum { LOOKS = 40 };

struct late {
    char id[16];
    struct testcluster_peer *sent;
    bool theirs; /* the other node has it, and has put something in */
};

static void look_into(struct late *late, uint32_t n)
{
    struct rpc_call list = {.kind = troupe_bytes_of("bag"),
                            .id = troupe_bytes_of(late->id),
                            .method = troupe_bytes_of("list")};
    late->sent = testcluster_begin(&t, n, &list, 1, 60000);
}

/* A node asks for rows, is evicted, and registers anew. Some of its partitions are another's then,
 * of which it does not hear, for the network is cut. When the rows come, their entities must not
 * start, and the calls that wait for them must not run: they go to whoever has the partitions. */
static void a_load_from_before_an_eviction_starts_nothing(void **state)
{
    (void)state;
    struct late bags[LOOKS] = {0};
    start_paced();
    give_little_to_n1();
    uint32_t moved = owned(1);
    assert_true(moved < 30);

    t.load_ns = 2800 * TESTCLUSTER_MS;
    for (uint32_t i = 0; i < LOOKS; i++) {
        snprintf(bags[i].id, sizeof bags[i].id, "%u", i);
        look_into(&bags[i], 0);
    }
    testcluster_run(&t, 1);
    t.load_ns = 0;
    evict_n0_unseen();
    testcluster_run(&t, 200); /* n1 sees that n0's run is gone, and claims */
    assert_true(owned(1) > moved + 30);
    uint32_t theirs = 0;
    for (uint32_t i = 0; i < LOOKS; i++) {
        bags[i].theirs = call_bag(1, i, "put", 7, 20).status == TROUPE_OK;
        theirs += bags[i].theirs;
        assert_true(!bags[i].theirs || testcluster_answered(bags[i].sent) == NULL);
    }
    assert_true(theirs > 5);

    testcluster_run(&t, 1500); /* the rows arrive meanwhile */
    t.nodes[1].cut = false;
    testcluster_run(&t, 10000); /* the waiting calls reach their owners */
    for (uint32_t i = 0; i < LOOKS; i++) {
        const struct rpc_reply *reply = testcluster_answered(bags[i].sent);
        assert_non_null(reply);
        assert_int_equal(reply->results[0].status, TROUPE_OK);
        assert_int_equal(reply->results[0].payload.len, bags[i].theirs ? 8 : 0);
        testcluster_end(bags[i].sent);
    }
}

/* ---- replies ---- */

/* Two calls: the first one is executed at once, the other one waits for a row. */
struct pair {
    struct testcluster_peer *sent;
    char id[16], other[16];
    uint64_t token;
};

static void send_pair(struct pair *pair, uint32_t n, uint32_t bag, uint32_t timeout_ms)
{
    snprintf(pair->id, sizeof pair->id, "%u", bag);
    snprintf(pair->other, sizeof pair->other, "c%u", bag);
    pair->token = 7;
    struct rpc_call calls[] = {
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of(pair->id),
         .method = troupe_bytes_of("add"),
         .payload = troupe_bytes(&pair->token, sizeof pair->token)},
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of(pair->other),
         .method = troupe_bytes_of("list")},
    };
    pair->sent = testcluster_begin(&t, n, calls, 2, timeout_ms);
}

/* A node executes calls, is evicted, and registers anew, before their replies are complete. Some of
 * its partitions are another's then, of which it has not heard: it has in memory what they were. */
static void a_reply_waits_for_no_lost_partition(void **state)
{
    (void)state;
    struct pair pairs[BAGS];
    uint32_t theirs = 0;
    start_paced();
    all(0, "put", 1);
    give_little_to_n1();
    t.load_ns = 20000 * TESTCLUSTER_MS;
    uint32_t mine = 0;
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        pairs[bag].sent = NULL;
        if (strcmp(call_bag(0, bag, "list", 0, 1000).owner, "n1") != 0)
            send_pair(&pairs[bag], 0, bag, 2000);
        mine += pairs[bag].sent != NULL;
    }
    assert_true(mine > 50);
    uint32_t had = owned(1);
    evict_n0_unseen();
    t.owners_ns = 60000 * TESTCLUSTER_MS;
    testcluster_run(&t, 200); /* n1 sees that n0's run is gone, and claims */
    assert_true(owned(1) > had);
    testcluster_run(&t, 2000); /* the deadline has come */
    t.load_ns = t.owners_ns = 0;
    t.nodes[1].cut = false;
    testcluster_run(&t, 20000);
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        if (pairs[bag].sent == NULL)
            continue;
        const struct rpc_reply *reply = testcluster_answered(pairs[bag].sent);
        assert_non_null(reply);
        struct testcluster_answer a = call_bag(0, bag, "list", 0, 5000);
        assert_int_equal(a.status, TROUPE_OK);
        bool lost = a.payload.len == 8;
        theirs += lost;
        assert_int_equal(reply->results[0].status, lost ? TROUPE_UNKNOWN : TROUPE_OK);
        testcluster_end(pairs[bag].sent);
    }
    assert_true(theirs > 10);
    assert_true(theirs < mine);
}

/* The store fails over while a node is being stopped: it does not look at the map again, and tells
 * nobody what its handlers did. */
static void a_node_that_stops_in_doubt_tells_nothing(void **state)
{
    (void)state;
    struct pair pair;
    start_node(0);
    start_node(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    all(0, "put", 1);
    uint32_t bag = bag_of(0, "n1");
    t.load_ns = 60000 * TESTCLUSTER_MS;
    send_pair(&pair, 1, bag, 60000);
    assert_null(testcluster_answered(pair.sent));
    t.transfer_ns = 60000 * TESTCLUSTER_MS; /* n1 keeps draining until the failover */
    testcluster_stop(&t, 1);
    testcluster_run(&t, 100);
    assert_true(serves(&t, 1));
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store); /* ends the drain */
    assert_true(testcluster_until(&t, serves_not, 1, 5000));
    testcluster_run(&t, 100);
    t.load_ns = t.transfer_ns = 0;
    assert_true(testcluster_until(&t, is_down, 1, 80000));
    const struct rpc_reply *reply = testcluster_answered(pair.sent);
    assert_non_null(reply);
    assert_int_equal(reply->results[0].status, TROUPE_UNKNOWN);
    testcluster_end(pair.sent);
}

/* … nor when that happens while it stops already, and waits for a commit. */
static void a_failover_during_a_stop_voids_its_answers(void **state)
{
    (void)state;
    uint64_t token = 2;
    start_node(0);
    all(0, "put", 1);
    t.nodes[0].saves_cut = true;
    struct rpc_call calls[] = {
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("1"),
         .method = troupe_bytes_of("list")},
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("2"),
         .method = troupe_bytes_of("put"),
         .payload = troupe_bytes(&token, sizeof token)},
    };
    struct testcluster_peer *sent = testcluster_begin(&t, 0, calls, 2, 60000);
    testcluster_run(&t, 100);
    testcluster_stop(&t, 0);
    testcluster_run(&t, 100);
    assert_int_equal(t.nodes[0].phase, RUNTIME_STOPPING);
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000); /* n0 renews its lease after the failover */
    assert_null(testcluster_answered(sent));
    t.nodes[0].saves_cut = false;
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    assert_non_null(testcluster_answered(sent));
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(testcluster_answered(sent)->results[i].status, TROUPE_UNKNOWN);
    testcluster_end(sent);
}

/* ---- batches ---- */

static uint32_t transfers;

static void count_transfers(struct testcluster *tc, uint32_t n, const struct store_request *r,
                            struct testcluster_fate *fate)
{
    transfers += n == 0 && r->op == STORE_TRANSFER;
}

static bool is_committing(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    (void)n;
    return transfers > 0;
}

/* A batch is given up, for the connection broke under it; it comes all the same, while a later one
 * with the same partitions is being committed. What it brings is old. */
static void a_batch_that_was_given_up_is_not_taken(void **state)
{
    (void)state;
    start_node(0);
    all(0, "add", 1);
    t.nodes[0].loses_takes = true;
    t.on_store = count_transfers;
    transfers = 0;
    start_node(1);
    testcluster_run(&t, 3000);
    assert_int_equal(transfers, 0);
    all(0, "add", 2); /* nothing of it is in the store */
    t.nodes[0].loses_takes = false;
    t.transfer_ns = 300 * TESTCLUSTER_MS;
    assert_true(testcluster_until(&t, is_committing, 0, 20000));
    testcluster_run(&t, 10);
    testcluster_release(&t);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    assert_tokens(1, BAGS, 2);
}

/* … or after its giver has said that it keeps it, and before the next one. Its giver dies then: the
 * store has more of it. */
static void a_batch_that_comes_after_its_end_is_not_taken(void **state)
{
    (void)state;
    start_node(0);
    all(0, "put", 1);
    t.nodes[0].loses_takes = true;
    start_node(1);
    testcluster_run(&t, 3000);
    all(0, "put", 2);
    testcluster_release(&t);
    testcluster_run(&t, 100);
    assert_false(has_resident(&t, 1));
}

/* A batch is given up, its receiver does not hear of that, and its giver goes on and dies. The
 * claim that follows is made twice, for nobody told that it had been executed: that the partitions
 * are the receiver's own already tells nothing of what it has got of them. */
static void an_unsure_claim_does_not_make_a_batch_right(void **state)
{
    (void)state;
    start_node(0);
    all(0, "put", 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000)); /* a batch is coming */
    t.nodes[0].store_cut = true;                                /* the commit fails */
    t.nodes[1].refuses = TROUPE_RESOURCE_EXHAUSTED;             /* Keep fails, too */
    testcluster_run(&t, 20);
    t.nodes[0].store_cut = false;
    testcluster_run(&t, 1000);
    all(0, "put", 2);
    t.nodes[1].doubtful = 1u << STORE_CLAIM;
    testcluster_crash(&t, 0);
    t.nodes[1].refuses = TROUPE_OK;
    testcluster_run(&t, 12000);
    t.nodes[1].doubtful = 0;
    testcluster_run(&t, 20000);
    assert_int_equal(owned(1), 256);
    assert_tokens(1, BAGS, 2);
}

/* ---- servers of the store ---- */

/* A node gives its partitions away, and the commit is made by a server that has been succeeded:
 * only the giver knows nothing of it. The receiver asks the store. */
static void what_a_deposed_server_has_moved_is_not_believed(void **state)
{
    (void)state;
    start_node(0);
    start_node(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    all(0, "put", 1);
    assert_true(store_memory_keep(t.store));
    testcluster_depose(&t);
    t.nodes[1].misled = UINT64_MAX;
    assert_true(testcluster_until(&t, serves_not, 0, 3000));
    assert_true(testcluster_until(&t, serves, 0, 3000));
    uint32_t had = owned(0);
    assert_true(had < 156);
    ask_node(1, "drain");
    testcluster_run(&t, 300); /* n1 believes that it has given all partitions away */
    assert_int_equal(owned(1), 0);
    assert_int_equal(owned(0), had);
    t.nodes[1].misled = 0;
    testcluster_run(&t, 20000);
    assert_tokens(0, BAGS, 1);
    assert_tokens(1, BAGS, 1);
}

/* Giver and receiver are both with the deposed server, and hear of the other one before a reply is
 * complete that tells what a handler did before the move: nobody knows what has become of that. */
static void a_reply_vouches_for_nothing_given_away(void **state)
{
    (void)state;
    struct pair pair;
    start_node(0);
    start_node(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    all(0, "put", 1);
    uint32_t bag = bag_of(0, "n1");
    assert_true(store_memory_keep(t.store));
    testcluster_depose(&t);
    t.nodes[0].misled = t.nodes[1].misled = UINT64_MAX;
    t.load_ns = 60000 * TESTCLUSTER_MS;
    send_pair(&pair, 1, bag, 6000);
    ask_node(1, "drain");
    testcluster_run(&t, 500);
    assert_int_equal(owned(1), 0);
    assert_null(testcluster_answered(pair.sent));
    t.nodes[0].misled = t.nodes[1].misled = 0;
    assert_true(testcluster_until(&t, serves_not, 1, 3000));
    assert_null(testcluster_answered(pair.sent));
    testcluster_run(&t, 7000);
    assert_non_null(testcluster_answered(pair.sent));
    assert_int_equal(testcluster_answered(pair.sent)->results[0].status, TROUPE_UNKNOWN);
    testcluster_end(pair.sent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_load_from_before_an_eviction_starts_nothing),
        SCENARIO(a_reply_waits_for_no_lost_partition),
        SCENARIO(a_node_that_stops_in_doubt_tells_nothing),
        SCENARIO(a_failover_during_a_stop_voids_its_answers),
        SCENARIO(a_batch_that_was_given_up_is_not_taken),
        SCENARIO(a_batch_that_comes_after_its_end_is_not_taken),
        SCENARIO(an_unsure_claim_does_not_make_a_batch_right),
        SCENARIO(what_a_deposed_server_has_moved_is_not_believed),
        SCENARIO(a_reply_vouches_for_nothing_given_away),
    };
    return cmocka_run_group_tests_name("late", tests, NULL, NULL);
}

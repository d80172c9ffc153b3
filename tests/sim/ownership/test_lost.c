/* What may still be said when something was lost: replies of a partition that was another node's in
 * between, rows that the store has not written, saves that it cannot do in time. */
#include "tests/sim/fixtures/stage.h"

/* A call whose caller has time. */
static struct ask *prepare_patient(const char *id, const char *method, uint64_t token)
{
    struct ask *a = prepare("bag", id, method, token);
    a->rpc.timeout_ms = 60000;
    return a;
}

static enum troupe_status status(const struct ask *a, size_t i)
{
    assert_true(a->answered);
    return (enum troupe_status)a->request.reply.results[i].status;
}

/* This node is evicted without knowing; the other one claims the bag's partition, and leaves. */
static void have_it_for_a_moment(const char *bag)
{
    store_partition_id partition_id = partition_of(bag);
    struct store_request request = {0};
    assert_true(store_memory_evict(t.store, "n1"));
    uint64_t other = register_other().generation;
    request.u.claim = (struct store_claim){
        .name = "n2", .generation = other, .partition_ids = &partition_id, .partition_ids_n = 1};
    ask_store(STORE_CLAIM, &request);
    assert_int_equal(request.u.claim.claimed_n, 1);
    request.u.leave = (struct store_leave){.name = "n2", .generation = other};
    ask_store(STORE_LEAVE, &request);
}

/* ---- replies ---- */

/* Two calls in one request: bag 1 is in memory, bag 2 has to be loaded, which takes 5 s. */
static struct ask *send_two(struct rpc_call calls[2])
{
    struct ask *a = prepare_patient("1", "add", 2);
    assert_int_not_equal(partition_of("1"), partition_of("2"));
    calls[0] = calls[1] = a->call;
    calls[1].id = troupe_bytes_of("2");
    a->rpc.calls = calls;
    a->rpc.calls_n = 2;
    t.load_ns = 5000 * TESTCLUSTER_MS;
    send_off(a);
    t.load_ns = 0;
    return a;
}

/* Two calls in one request: one is executed at once, the other waits for a load. Meanwhile the
 * first one's partition is lost and won again; what it did is gone. That the partition is ours when
 * the reply leaves does not make it true. */
static void a_reply_does_not_outlive_its_partition(void **state)
{
    (void)state;
    struct ask *a = call("1", "put", 1);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    struct rpc_call calls[2];
    a = send_two(calls);
    uint64_t before = stats().generation;
    have_it_for_a_moment("1");
    pass_ms(4000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    assert_true(stats().generation > before);
    assert_false(a->answered);
    pass_ms(2000);
    assert_int_equal(status(a, 0), TROUPE_UNKNOWN);
    assert_int_equal(status(a, 1), TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
}

/* The same call when nobody has had the partition in between: what is in memory stands. */
static void a_reply_outlives_an_eviction(void **state)
{
    (void)state;
    tokens("1");
    struct rpc_call calls[2];
    struct ask *a = send_two(calls);
    assert_true(store_memory_evict(t.store, "n1"));
    pass_ms(6000);
    assert_int_equal(status(a, 0), TROUPE_OK);
    assert_int_equal(status(a, 1), TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
}

/* Also what another node has forwarded: it is frozen between its handler and its reply. */
static struct ask *freeze_forwarded(bool store_down)
{
    tokens("1");
    struct store_register other = register_other();
    pass_ms(3000);
    t.store_down = store_down;
    pass_ms(1000);
    struct ask *a = prepare_patient("1", "add", 2);
    a->rpc.cluster_uid = troupe_bytes_of(other.cluster_uid);
    a->from_peer = true;
    run_handler(a);
    t.now.mono_ns += 20000 * TESTCLUSTER_MS;
    t.now.wall_ms += 20000;
    testcluster_wake(&t, NODE);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SUSPENDED);
    return a;
}

static void forwarded_replies_are_held_too(void **state)
{
    (void)state;
    struct ask *a = freeze_forwarded(false);
    assert_false(a->answered);
    pass_ms(4000);
    assert_int_equal(status(a, 0), TROUPE_OK);
}

static void without_the_store_a_held_reply_is_revoked(void **state)
{
    (void)state;
    assert_int_equal(status(freeze_forwarded(true), 0), TROUPE_UNKNOWN);
}

/* ---- commits ---- */

/* One commit with rows of many partitions, of which several are not ours any more. */
static void every_fenced_partition_is_noticed(void **state)
{
    enum { BAGS = 8, LOST = 5 };
    static const char *const all[] = {"1", "2", "3", "5", "7", "8", "9", "10"};
    struct ask *asks[BAGS];
    (void)state;
    for (size_t i = 0; i < BAGS; i++) {
        for (size_t k = 0; k < i; k++)
            assert_int_not_equal(partition_of(all[i]), partition_of(all[k]));
        tokens(all[i]);
    }
    give_away(all, LOST);
    for (size_t i = 0; i < BAGS; i++) /* all in one commit */
        asks[i] = run_handler(prepare_patient(all[i], "put", 9));
    testcluster_collect(&t, NODE);
    pass_ms(500);
    for (size_t i = 0; i < BAGS; i++)
        assert_int_equal(status(asks[i], 0), i < LOST ? TROUPE_ABORTED : TROUPE_OK);
}

/* Its own row, as from an answer that a store has given twice, or an old copy that was read. */
static void write_row(const char *bag, uint64_t version, uint64_t token)
{
    struct store_row row = {
        .key = {.partition_id = partition_of(bag),
                .kind = troupe_bytes_of("bag"),
                .id = troupe_bytes_of(bag)},
        .epoch = 1,
        .version = version,
        .state = troupe_bytes(&token, sizeof token),
    };
    struct store_request request = {
        .u.save = {.name = "n1", .generation = stats().generation, .rows = &row, .rows_n = 1}};
    ask_store(STORE_SAVE, &request);
    assert_int_equal(request.u.save.applied, 1);
}

/* The store does not write a row of which it has a newer one. That change is not durable, whatever
 * else of its commit is; and what is in memory is not what comes after the stored row. */
static void a_row_that_is_not_written_is_not_acknowledged(void **state)
{
    (void)state;
    struct ask *asks[40];
    char id[8];
    for (uint64_t i = 0; i < 40; i++) {
        snprintf(id, sizeof id, "%u", (unsigned)i);
        tokens(id);
    }
    write_row("7", 100, 77);
    write_row("22", 100, 77);
    for (uint64_t i = 0; i < 40; i++) {
        snprintf(id, sizeof id, "%u", (unsigned)i);
        asks[i] = call(id, "put", i);
    }
    pass_ms(1000);
    for (uint64_t i = 0; i < 40; i++)
        assert_int_equal(status(asks[i], 0), i == 7 || i == 22 ? TROUPE_UNKNOWN : TROUPE_OK);
    struct ask *a = call("7", "put", 5);
    pass_ms(100);
    assert_int_equal(status(a, 0), TROUPE_OK);
    assert_int_equal(tokens("7"), 2); /* 77 and 5 */
    assert_int_equal(tokens("8"), 1);
}

/* A commit with such a row is sent again in parts. What the first sending has written may stand,
 * also if its partition is lost before the second one. */
static void what_a_commit_has_written_is_not_denied(void **state)
{
    static const char *const bags[] = {"7", "8"};
    struct ask *asks[2];
    (void)state;
    tokens("7");
    tokens("8");
    write_row("7", 100, 77);
    for (size_t i = 0; i < 2; i++)
        asks[i] = run_handler(prepare_patient(bags[i], "put", 1));
    testcluster_collect(&t, NODE);
    unsigned before = single.saves_n;
    for (int ms = 0; ms < 1000 && single.saves_n < before + 2; ms++)
        pass_ms(1);
    assert_int_equal(single.saves_n, before + 2);
    give_away(&bags[1], 1);
    pass_ms(500);
    assert_int_equal(status(asks[0], 0), TROUPE_UNKNOWN);
    assert_int_equal(status(asks[1], 0), TROUPE_UNKNOWN);
}

/* Another bag of that partition, "100", "101" … */
static const char *neighbour_of_1(void)
{
    static char id[16];
    uint32_t n = 100;
    do
        snprintf(id, sizeof id, "%u", n++);
    while (partition_of(id) != partition_of("1"));
    return id;
}

/* Entities of a lost partition that the store is still to answer for are in no table; a node that
 * ends before it does frees them all the same. */
static void what_is_dropped_while_it_loads_is_freed(void **state)
{
    static const char *const bags[] = {"1"};
    (void)state;
    call("1", "add", 1);
    pass_ms(50);
    give_away(bags, 1);
    lose_answer(STORE_LOAD);
    call(neighbour_of_1(), "list", 0);
    struct ask *fenced = call("1", "put", 2);
    pass_ms(50);
    assert_status(fenced, TROUPE_ABORTED);
    assert_int_equal(stats().entities_resident, 1); /* dropped, and waited for */
    assert_int_equal(stats().partitions_owned, 255);
}

static void what_is_dropped_while_it_is_saved_is_freed(void **state)
{
    static const char *const bags[] = {"1"};
    (void)state;
    call("1", "add", 1);
    pass_ms(3000);
    give_away(bags, 1);
    lose_answer(STORE_SAVE);
    struct ask *a = call("1", "put", 2);
    t.store_down = true; /* until the lease is over, and all is looked at again */
    pass_ms(12500);
    t.store_down = false;
    pass_ms(4000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_int_equal(stats().partitions_owned, 255);
    assert_int_equal(stats().entities_resident, 1);
}

enum { MANY = 100 };

/* A durable call for each of many bags, at once. */
static void put_many(struct ask *asks[MANY])
{
    char id[8];
    for (uint64_t i = 0; i < MANY; i++) {
        snprintf(id, sizeof id, "%u", (unsigned)i);
        asks[i] = run_handler(prepare_patient(id, "put", i));
    }
    testcluster_collect(&t, NODE);
}

static void assert_all_ok(struct ask *asks[MANY])
{
    for (uint64_t i = 0; i < MANY; i++)
        assert_status(asks[i], TROUPE_OK);
}

/* A store that does some rows in the time that a statement has, and not as many as a commit may
 * have. It gets what it can do; and more again when it can. */
static void a_slow_store_gets_smaller_commits(void **state)
{
    struct ask *asks[MANY];
    (void)state;
    put_many(asks);
    pass_ms(1000);
    assert_all_ok(asks);
    t.row_ns = 400 * TESTCLUSTER_MS; /* 12 rows in 5 s; a commit may have 16 */
    put_many(asks);
    pass_ms(50000);
    assert_all_ok(asks);
    t.row_ns = 1 * TESTCLUSTER_MS;
    put_many(asks);
    pass_ms(2000);
    assert_all_ok(asks);
    unsigned before = single.saves_n;
    put_many(asks);
    pass_ms(2000);
    assert_all_ok(asks);
    assert_int_equal(single.saves_n, before + (MANY + 15) / 16);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(what_is_dropped_while_it_loads_is_freed),
        SCENARIO(what_is_dropped_while_it_is_saved_is_freed),
        SCENARIO(a_reply_does_not_outlive_its_partition),
        SCENARIO(a_reply_outlives_an_eviction),
        SCENARIO(forwarded_replies_are_held_too),
        SCENARIO(without_the_store_a_held_reply_is_revoked),
        SCENARIO(every_fenced_partition_is_noticed),
        SCENARIO(a_row_that_is_not_written_is_not_acknowledged),
        SCENARIO(what_a_commit_has_written_is_not_denied),
        SCENARIO(a_slow_store_gets_smaller_commits),
    };
    return cmocka_run_group_tests_name("lost", tests, NULL, NULL);
}

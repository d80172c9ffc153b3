/* An entity is purged: nothing is left of it, whatever it was doing, and nothing brings it back. */
#include "inventory.pb-c.h"
#include "tests/sim/fixtures/diary_stage.h"

enum { MINUTE_MS = 60000, HOUR_MS = 3600000, ROUNDS = 400 };

/* How many rows the store has, tombstones too. */
static size_t rows(void)
{
    struct store_request live = {.u.list = {.rows_max = 100}};
    struct store_request dead = {.u.list = {.rows_max = 100, .deleted = true}};
    ask_store(STORE_LIST, &live);
    ask_store(STORE_LIST, &dead);
    return live.u.list.rows_n + dead.u.list.rows_n;
}

static struct ask *purge(const char *id)
{
    return ask_diary(id, "$purge", NULL, 0);
}

static Troupe__Rpc__Purge *gone(const struct ask *a)
{
    assert_status(a, TROUPE_OK);
    Troupe__Rpc__Purge *out =
        troupe__rpc__purge__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    assert_non_null(out);
    return out;
}

static void take(const char *id, uint64_t token)
{
    ask_diary(id, "take", &token, sizeof token);
}

static void all_of_it_goes(void **state)
{
    (void)state;
    struct diary_plan p = {.name = "later", .due_ms = now_ms() + 20000, .period_ms = MINUTE_MS};
    plan_and_wait("1", "remind", p);
    p = (struct diary_plan){.name = "2", .token = 1, .count = 3, .due_ms = HOUR_MS};
    plan_and_wait("1", "send", p);
    struct ask *a = purge("1");
    pass_ms(50);
    Troupe__Rpc__Purge *was = gone(a);
    assert_true(was->saved && was->in_memory && !was->deleted && !was->blamed);
    assert_true(was->reminders == 1 && was->messages == 3 && was->plans_bytes > 0);
    troupe__rpc__purge__free_unpacked(was, NULL);
    assert_int_equal(rows(), 0);
    assert_int_equal(stored_wakes_n(&t), 0);
    pass_ms(2 * HOUR_MS);
    assert_int_equal(rows(), 0);
    assert_int_equal(read_diary("1").n, 0);
    assert_int_equal(read_diary("2").n, 0);
    a = purge("never");
    pass_ms(50);
    was = gone(a);
    assert_false(was->saved || was->in_memory);
    troupe__rpc__purge__free_unpacked(was, NULL);
}

static void what_may_be_lost_is_purged_too(void **state)
{
    (void)state;
    ask_diary("1", "pencil", NULL, 0);
    pass_ms(50);
    assert_int_equal(rows(), 0);
    struct ask *a = purge("1");
    pass_ms(50);
    Troupe__Rpc__Purge *was = gone(a);
    assert_true(was->in_memory && !was->saved);
    troupe__rpc__purge__free_unpacked(was, NULL);
    assert_int_equal(read_diary("1").n, 0);
    a = purge("1"); /* it was only looked for */
    pass_ms(50);
    was = gone(a);
    assert_false(was->saved || was->in_memory);
    troupe__rpc__purge__free_unpacked(was, NULL);
}

static void what_is_deleted_can_be_purged(void **state)
{
    (void)state;
    take("1", 1);
    pass_ms(50);
    ask_diary("1", "erase", NULL, 0);
    pass_ms(100);
    assert_int_equal(rows(), 1);
    struct ask *a = purge("1");
    pass_ms(50);
    Troupe__Rpc__Purge *was = gone(a);
    assert_true(was->saved && was->deleted);
    troupe__rpc__purge__free_unpacked(was, NULL);
    assert_int_equal(rows(), 0);
}

static void a_tombstone_after_a_purge_still_wakes(void **state)
{
    (void)state;
    purge("1");
    pass_ms(50);
    plan_and_wait("1", "send",
                  (struct diary_plan){.name = "2", .token = 1, .count = 1, .due_ms = HOUR_MS});
    ask_diary("1", "erase", NULL, 0);
    pass_ms(HOUR_MS + MINUTE_MS);
    assert_int_equal(read_diary("2").n, 1);
}

/* A change is on its way to the store, a reply waits for that, and calls come meanwhile. */
static void what_is_under_way_comes_first_or_finds_it_new(void **state)
{
    (void)state;
    uint64_t one = 1, two = 2;
    struct ask *before = ask_diary("1", "take", &one, sizeof one);
    struct ask *a = purge("1");
    assert_false(a->answered);
    struct ask *after = ask_diary("1", "take", &two, sizeof two);
    pass_ms(200);
    assert_status(before, TROUPE_OK);
    assert_status(a, TROUPE_OK);
    assert_status(after, TROUPE_OK);
    struct entries e = read_diary("1");
    assert_true(e.n <= 1 && (e.n == 0 || e.all[0].a == 2));
    assert_int_equal(rows(), e.n);
}

/* The store may still write what it has not answered for. */
static void nothing_is_purged_while_a_change_may_come(void **state)
{
    (void)state;
    take("1", 1);
    take("2", 1);
    pass_ms(50);
    lose_answer(STORE_SAVE);
    t.fault.fate = (struct testcluster_fate){.error = TROUPE_EOUTCOME};
    take("2", 2);
    pass_ms(500);
    struct ask *a = purge("1");
    pass_ms(50);
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_true(says(a, "may still be applied. Purge it"));
    pass_ms(16000);
    a = purge("1");
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    assert_int_equal(rows(), 1);
}

/* A purge gets lost, and nobody knows what has become of it. It can be done later, also when the
 * node that has sent it is no more. */
static struct store_request lost;

static void lose_purge(struct testcluster *tc, uint32_t n, const struct store_request *r,
                       struct testcluster_fate *fate)
{
    static char name[32], id[32];
    if (r->op != STORE_PURGE)
        return;
    *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    struct store_purge *purge = &lost.u.purge;
    *purge = r->u.purge;
    assert_true(purge->key.id.len <= sizeof id);
    snprintf(name, sizeof name, "%s", purge->name);
    purge->name = name;
    purge->key.kind = troupe_bytes_of("diary");
    purge->key.id =
        troupe_bytes(memcpy(id, purge->key.id.data, purge->key.id.len), purge->key.id.len);
}

static struct ask *take_within(const char *id, uint64_t token, uint32_t timeout_ms)
{
    struct ask *a = prepare("diary", id, "take", token);
    a->call.payload.len = sizeof token;
    a->rpc.timeout_ms = timeout_ms;
    return send_off(a);
}

/* The connection breaks, and its server process hangs and goes on later. */
static void a_late_purge_removes_nothing_that_was_acknowledged(void **state)
{
    (void)state;
    take("1", 1);
    pass_ms(50);
    t.on_store = lose_purge;
    struct ask *a = purge("1");
    struct ask *waits = take_within("1", 2, 30000);
    pass_ms(50);
    assert_status(a, TROUPE_UNKNOWN);
    assert_true(says(a, "purge it again"));
    struct ask *refused = take_within("1", 3, 1000);
    struct ask *other = take_within("2", 1, 1000);
    pass_ms(12000);
    ask_store(STORE_PURGE, &lost);
    assert_true(lost.u.purge.found && !lost.u.purge.fenced);
    assert_status(refused, TROUPE_UNAVAILABLE);
    assert_true(says(refused, "may still be applied. Retry in 1"));
    assert_status(other, TROUPE_OK);
    assert_false(waits->answered);
    pass_ms(4000);
    assert_status(waits, TROUPE_OK);
    pass_ms(2 * HOUR_MS); /* out of memory */
    expect_taken("1", 2, 1);
}

static void a_node_stops_with_a_purge_in_doubt(void **state)
{
    (void)state;
    take("1", 1);
    pass_ms(50);
    t.on_store = lose_purge;
    purge("1");
    struct ask *waits = take_within("1", 2, 30000);
    pass_ms(50);
    assert_false(waits->answered);
    assert_true(single_stop(&t, 1000));
    assert_status(waits, TROUPE_UNAVAILABLE);
    start();
    assert_int_equal(read_diary("1").n, 1);
    ask_store(STORE_PURGE, &lost);
    assert_true(lost.u.purge.fenced);
}

static void an_outage_leaves_it_as_it_is(void **state)
{
    (void)state;
    take("1", 1);
    pass_ms(3000);
    t.store_down = true;
    struct ask *a = purge("1");
    pass_ms(2500);
    assert_true(result(a)->status != TROUPE_OK);
    t.store_down = false;
    pass_ms(20000);
    assert_int_equal(read_diary("1").n, rows());
}

static void a_node_stops_with_a_purge_under_way(void **state)
{
    (void)state;
    take("1", 1);
    pass_ms(50);
    purge("1");
    assert_true(single_stop(&t, 5000));
    start();
    assert_int_equal(read_diary("1").n, 0);
}

/* Calls, faults of the store and purges in any order: once all is quiet, the last purge counts. */
static void nothing_brings_it_back(void **state)
{
    (void)state;
    uint32_t seed = 7;
    for (int i = 0; i < ROUNDS; i++) {
        struct ask *a = NULL;
        single.lost_percent = i % 3 == 0 ? 20 : 0;
        for (int step = 0; step < 6; step++) {
            seed = seed * 1664525 + 1013904223;
            if ((seed >> 24) % 3 == 0)
                purge("1");
            else
                take("1", 1);
            pass_ms((seed >> 16) % 16);
        }
        single.lost_percent = 0;
        pass_ms(30000); /* also out of memory, or not */
        a = purge("1");
        pass_ms(2000);
        assert_status(a, TROUPE_OK);
        pass_ms((seed >> 20) % 2 == 0 ? 40000 : 10);
        assert_int_equal(rows(), 0);
        for (size_t n = 0; n < stage.n; n++)
            arena_close(&stage.asks[n].arena);
        memset(stage.asks, 0, stage.n * sizeof stage.asks[0]);
        stage.n = 0;
    }
}

/* Has diary/1 send the token to diary/2, and returns the status with which that was given up. */
static uint64_t send_to_2(uint64_t token)
{
    size_t told_n = read_diary("1").n;
    plan_and_wait("1", "send", (struct diary_plan){.name = "2", .token = token, .count = 1});
    pass_ms(MINUTE_MS);
    struct entries e = read_diary("1");
    return e.n > told_n ? e.all[told_n].a : TROUPE_OK;
}

static void purge_2(void)
{
    struct ask *a = purge("2");
    pass_ms(50);
    assert_status(a, TROUPE_OK);
}

static void a_message_does_not_bring_it_back(void **state)
{
    (void)state;
    assert_int_equal(send_to_2(1), TROUPE_OK);
    purge_2();
    assert_int_equal(send_to_2(2), TROUPE_NOT_FOUND);
    assert_int_equal(read_diary("2").n, 0); /* which starts it */
    assert_int_equal(send_to_2(3), TROUPE_NOT_FOUND);
    assert_int_equal(rows(), 1);
    take("2", 4); /* a client makes it anew */
    pass_ms(50);
    assert_int_equal(send_to_2(5), TROUPE_OK);
    pass_ms(HOUR_MS); /* the entity leaves the memory */
    assert_int_equal(send_to_2(6), TROUPE_OK);
    expect_taken("2", 4, 3);
}

static void take_once(uint64_t made_ms, enum troupe_status expected)
{
    struct ask *a = prepare("diary", "1", "take", 7);
    a->rpc.client = 1;
    a->call.sequence = made_ms << RPC_SEQUENCE_COUNTER_BITS;
    send_off(a);
    pass_ms(50);
    assert_status(a, expected);
}

static void an_old_retry_does_not_bring_it_back(void **state)
{
    (void)state;
    uint64_t first_ms = now_ms();
    take_once(first_ms, TROUPE_OK);
    purge("1");
    pass_ms(50);
    take_once(first_ms, TROUPE_OUT_OF_RANGE);
    assert_int_equal(rows(), 0);
    take_once(now_ms(), TROUPE_OK);
    pass_ms(HOUR_MS); /* the entity leaves the memory */
    take_once(first_ms, TROUPE_OUT_OF_RANGE);
    expect_taken("1", 7, 1);
}

static void after_30_days_the_name_is_free(void **state)
{
    (void)state;
    purge_2();
    t.now.wall_ms += (STORE_MARK_DAYS * UINT64_C(24) - 1) * HOUR_MS;
    assert_int_equal(send_to_2(1), TROUPE_NOT_FOUND);
    t.now.wall_ms += HOUR_MS;
    assert_int_equal(send_to_2(2), TROUPE_OK);
    expect_taken("2", 2, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIARY_SCENARIO(all_of_it_goes),
        DIARY_SCENARIO(a_tombstone_after_a_purge_still_wakes),
        DIARY_SCENARIO(what_may_be_lost_is_purged_too),
        DIARY_SCENARIO(what_is_deleted_can_be_purged),
        DIARY_SCENARIO(what_is_under_way_comes_first_or_finds_it_new),
        DIARY_SCENARIO(nothing_is_purged_while_a_change_may_come),
        DIARY_SCENARIO(a_late_purge_removes_nothing_that_was_acknowledged),
        DIARY_SCENARIO(a_node_stops_with_a_purge_in_doubt),
        DIARY_SCENARIO(an_outage_leaves_it_as_it_is),
        DIARY_SCENARIO(a_node_stops_with_a_purge_under_way),
        DIARY_SCENARIO(nothing_brings_it_back),
        DIARY_SCENARIO(a_message_does_not_bring_it_back),
        DIARY_SCENARIO(an_old_retry_does_not_bring_it_back),
        DIARY_SCENARIO(after_30_days_the_name_is_free),
    };
    return cmocka_run_group_tests_name("purge", tests, NULL, NULL);
}

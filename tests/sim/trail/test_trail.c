/* Scenarios of the trail: what a node has acknowledged is in its trail or in the store whenever it
 * is killed, and nothing is there that it has given up. */
#include "common/base/trail.h"
#include "tests/sim/fixtures/diary.h"
#include "tests/sim/fixtures/recovery.h"

static struct troupe_kind moody_kind, inky_kind;
#define SCENARIOS_KINDS &bag_kind, &inky_kind, &moody_kind
#include "tests/sim/fixtures/scenarios.h"

enum { NODES = 2, TRAIL_BYTES = 1 << 20 };

static uint64_t memories[NODES][TRAIL_BYTES / 8];
static size_t trail_bytes;
static uint32_t drain_ms;

/* A bag whose `save` does what the scenario wants. */
static struct mood {
    uint64_t save_ns;
    size_t more_bytes; /* of zeros, which are tokens, too */
    bool fails;
} mood;

static int moody_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    t.spent_ns += mood.save_ns;
    int rc = mood.fails ? -1 : bag_kind.save(ctx, state, out);
    if (rc == 0 && mood.more_bytes > 0)
        memset(troupe_buffer_add(out, mood.more_bytes), 0, mood.more_bytes);
    return rc;
}

/* A diary whose pencil makes an ordinary change. */
static enum troupe_outcome inky_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    enum troupe_outcome outcome = diary_kind.call(ctx, state, method, payload);
    return outcome == TROUPE_TRANSIENT ? TROUPE_DIRTY : outcome;
}

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->trail = memset(memories[n], 0, sizeof memories[n]);
    config->trail_bytes = trail_bytes;
    config->drain_ms = drain_ms;
    config->clock_ns = testcluster_clock;
    config->clock_data = tc;
}

static int open_trails(void **state)
{
    moody_kind = bag_kind;
    moody_kind.name = "moody";
    moody_kind.save = moody_save;
    /* So that only records and commits call `save`. */
    static struct troupe_method methods[32];
    assert_true(bag_kind.methods_n <= sizeof methods / sizeof methods[0]);
    for (size_t i = 0; i < bag_kind.methods_n; i++) {
        methods[i] = bag_kind.methods[i];
        methods[i].flags |= TROUPE_METHOD_CHECKS_FIRST;
    }
    moody_kind.methods = methods;
    inky_kind = diary_kind;
    inky_kind.call = inky_call;
    mood = (struct mood){0};
    trail_bytes = TRAIL_BYTES;
    drain_ms = 0;
    open_scenario(state);
    t.tune = tune;
    return 0;
}

#define TRAIL_SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_trails, close_scenario)

/* ---- reading trails ---- */

static struct trail_reader reader_of(uint32_t n)
{
    struct trail_reader r;
    trail_read(&r, memories[n], trail_bytes);
    return r;
}

static size_t records(uint32_t n)
{
    struct trail_reader r = reader_of(n);
    struct record record;
    size_t found = 0;
    while (trail_next(&r, &record, NULL))
        found++;
    assert_int_equal(r.damaged_n, 0);
    return found;
}

static struct record only_record(uint32_t n)
{
    struct trail_reader r = reader_of(n);
    struct record record;
    assert_int_equal(records(n), 1);
    assert_true(trail_next(&r, &record, NULL));
    return record;
}

/* Writes the trail of a node that is down to the store, as its guardian would. Each request takes
 * so long. */
static void bury(uint32_t n, uint64_t request_ms)
{
    struct redo_report report;
    struct redo *e = redo_open(&(struct redo_options){
        .name = t.nodes[n].name, .trail = memories[n], .trail_bytes = trail_bytes});
    for (struct store_request *r; (r = redo_next(e, t.now.mono_ns)) != NULL;) {
        testcluster_run(&t, request_ms);
        recovery_execute(&t, e, r);
    }
    redo_report(e, &report);
    assert_true(report.outcome == REDO_SETTLED && report.damaged_n == 0);
    redo_close(e);
}

static void restart(uint32_t n)
{
    assert_true(store_memory_evict(t.store, t.nodes[n].name));
    t.nodes[n].saves_cut = false;
    testcluster_start(&t, n);
    assert_true(testcluster_until(&t, serves, n, 30000));
}

static void kill_and_restart(uint32_t n)
{
    testcluster_crash(&t, n);
    assert_false(reader_of(n).missing);
    bury(n, 0);
    restart(n);
}

static bool is_saved(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).entities_dirty == 0;
}

static struct testcluster_answer call(const char *kind, const char *method)
{
    static const uint64_t token = 1;
    return testcluster_call(&t, 0, kind, "0", method, troupe_bytes(&token, sizeof token), 0, 5000);
}

/* ---- one node ---- */

static void a_kill_loses_neither_changes_nor_request_ids(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 50, "add", 1);
    give_all(0, 50, "add", 2);
    assert_int_equal(give(0, 0, "add", 3).ack, TROUPE_ACK_MEMORY);
    assert_true(records(0) == 50 && stats_of(0).trail.records == 50 && stats_of(0).rows_saved == 0);
    kill_and_restart(0);
    give_all(0, 50, "add", 3); /* a retry for the first */
    assert_tokens(0, 50, 3);
}

static void a_kill_loses_no_request_id_of_a_log(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t k = 1; k <= 30; k++)
        give_all(0, 1, "add", k);
    assert_true(only_record(0).logged);
    kill_and_restart(0);
    assert_tokens(0, 1, 30);
    for (uint32_t k = 1; k <= 30; k++)
        give_all(0, 1, "add", k);
    assert_tokens(0, 1, 30);
}

static void a_record_stays_until_its_version_is_saved(void **state)
{
    (void)state;
    start_calm(1);
    t.save_ns = 50 * TESTCLUSTER_MS;
    assert_int_equal(tokens(0, 0), 0);
    testcluster_send(&t, 0, "bag", "0", "put", 0, 5000);
    testcluster_run(&t, 10);
    assert_int_equal(records(0), 0); /* a durable change needs none */
    assert_int_equal(give(0, 0, "add", 1).ack, TROUPE_ACK_MEMORY);
    assert_true(stats_of(0).rows_saved == 1 && only_record(0).version == 2);

    testcluster_send(&t, 0, "bag", "0", "put", 0, 5000);
    testcluster_run(&t, 10);
    testcluster_send(&t, 0, "bag", "0", "put", 0, 5000);
    testcluster_run(&t, 60);
    assert_true(stats_of(0).entities_dirty == 1 && records(0) == 0);
    assert_int_equal(give(0, 0, "add", 2).status, TROUPE_OK);
    assert_true(testcluster_until(&t, is_saved, 0, 31000));
    assert_true(records(0) == 0 && stats_of(0).trail.bytes == 0);
}

static void a_record_has_the_plans(void **state)
{
    struct diary_plan plan = {.name = "r", .due_ms = t.now.wall_ms + 3600000};
    (void)state;
    start_calm(1);
    assert_int_equal(
        testcluster_call(&t, 0, "diary", "0", "remind", troupe_bytes(&plan, sizeof plan), 0, 5000)
            .status,
        TROUPE_OK);
    assert_int_equal(call("diary", "pencil").ack, TROUPE_ACK_MEMORY);
    struct record record = only_record(0);
    assert_true(record.plans.len > 0 && record.wake.reminders_n == 1);
    assert_int_equal(record.wake.due_ms, plan.due_ms);
}

static void what_an_entity_has_given_up_does_not_come_back(void **state)
{
    static const char *const methods[] = {"crash", "erase", "$purge"};
    (void)state;
    start_calm(1);
    for (uint32_t bag = 0; bag < 3; bag++) {
        assert_int_equal(give(0, bag, "add", 1).status, TROUPE_OK);
        assert_int_equal(records(0), 1);
        call_bag(0, bag, methods[bag], 0, 5000);
        assert_int_equal(records(0), 0);
    }
    kill_and_restart(0);
    assert_tokens(0, 3, 0);
}

/* After a reboot, the trail's pages may be older than the purge. */
static void an_old_record_does_not_undo_a_purge(void **state)
{
    static uint64_t old[TRAIL_BYTES / 8];
    (void)state;
    start_calm(1);
    give_all(0, 3, "add", 1);
    give_all(0, 3, "add", 2);
    memcpy(old, memories[0], sizeof old);
    for (uint32_t bag = 0; bag < 2; bag++)
        assert_int_equal(call_bag(0, bag, "$purge", 0, 5000).status, TROUPE_OK);
    testcluster_run(&t, 100);
    assert_int_equal(call_bag(0, 1, "put", 7, 5000).status, TROUPE_OK);
    testcluster_crash(&t, 0);
    struct redo *e = redo_open(&(struct redo_options){
        .name = t.nodes[0].name, .trail = old, .trail_bytes = trail_bytes, .torn = true});
    assert_int_equal(recover_for(&t, e, 1000), REDO_SETTLED);
    redo_close(e);
    restart(0);
    for (uint32_t bag = 0; bag < 3; bag++)
        assert_int_equal(tokens(0, bag), bag);
}

static void level_replica_waits_for_the_commit(void **state)
{
    static const uint64_t token = 1;
    (void)state;
    start_calm(2);
    t.save_ns = 300 * TESTCLUSTER_MS;
    struct rpc_call add = {.kind = troupe_bytes_of("bag"),
                           .id = troupe_bytes_of("0"),
                           .method = troupe_bytes_of("add"),
                           .payload = troupe_bytes(&token, sizeof token),
                           .ack = TROUPE_ACK_REPLICA};
    struct testcluster_peer *p = testcluster_begin(&t, 0, &add, 1, 5000);
    testcluster_run(&t, 290);
    assert_null(testcluster_answered(p));
    testcluster_run(&t, 100); /* the save is not debounced */
    assert_non_null(testcluster_answered(p));
    assert_int_equal(testcluster_answered(p)->results[0].status, TROUPE_OK);
    assert_int_equal(testcluster_answered(p)->results[0].ack, TROUPE_ACK_DURABLE);
    testcluster_end(p);
    assert_true(is_saved(&t, 0) && is_saved(&t, 1));
}

static void a_clean_stop_leaves_it_empty(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 5, "add", 1);
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 10000));
    assert_int_equal(reader_of(0).state, TRAIL_EMPTY);
}

static void a_stop_that_cannot_save_leaves_the_records(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 5, "add", 1);
    t.store_down = true;
    testcluster_stop(&t, 0);
    testcluster_run(&t, 60000);
    testcluster_crash(&t, 0);
    assert_int_equal(records(0), 5);
}

/* ---- no room, no time ---- */

static void replies_wait_for_the_store_while_it_is_full(void **state)
{
    uint32_t durable_n = 0;
    (void)state;
    trail_bytes = 16384;
    start_calm(1);
    t.save_ns = 300 * TESTCLUSTER_MS;
    for (uint32_t bag = 0; bag < 100; bag++) {
        struct testcluster_answer a = give(0, bag, "add", 1);
        assert_int_equal(a.status, TROUPE_OK);
        durable_n += a.ack == TROUPE_ACK_DURABLE;
    }
    assert_in_range(durable_n, 1, 90);
    assert_int_equal(stats_of(0).trail.full, durable_n);
    kill_and_restart(0);
    assert_tokens(0, 100, 1);
}

static void a_large_state_is_there_with_each_reply(void **state)
{
    (void)state;
    start_calm(1);
    mood.more_bytes = 200000;
    for (uint64_t version = 1; version < 10; version++) {
        assert_int_equal(call("moody", "add").ack, TROUPE_ACK_MEMORY);
        assert_int_equal(only_record(0).state.len, mood.more_bytes + 8 * version);
    }
}

static void a_state_that_outgrows_the_room_at_once_is_not_acknowledged(void **state)
{
    (void)state;
    trail_bytes = 65536;
    start_calm(1);
    t.save_ns = 50 * TESTCLUSTER_MS;
    assert_int_equal(call("moody", "add").status, TROUPE_OK);
    mood.more_bytes = 100000;
    assert_int_equal(call("moody", "add").status, TROUPE_UNKNOWN);
    assert_true(reader_of(0).missing && stats_of(0).trail.missing == 1);
    assert_int_equal(only_record(0).version, 1);
    assert_int_equal(call("moody", "add").ack, TROUPE_ACK_DURABLE);
    assert_true(!reader_of(0).missing && records(0) == 0);
}

static bool has_saved(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).rows_saved > 0;
}

static void a_change_is_missing_until_its_own_save_is_over(void **state)
{
    (void)state;
    trail_bytes = 65536;
    start_calm(1);
    t.save_ns = 200 * TESTCLUSTER_MS;
    assert_int_equal(call("moody", "add").status, TROUPE_OK);
    testcluster_send(&t, 0, "moody", "0", "put", 0, 5000);
    testcluster_run(&t, 10);
    mood.more_bytes = 100000;
    testcluster_send(&t, 0, "moody", "0", "add", 0, 5000);
    assert_true(testcluster_until(&t, has_saved, 0, 1000));
    assert_true(reader_of(0).missing);
    assert_true(testcluster_until(&t, is_saved, 0, 1000));
    assert_false(reader_of(0).missing);
}

static void a_trail_that_is_half_full_is_saved_early(void **state)
{
    (void)state;
    start_calm(1);
    mood.more_bytes = 100000;
    for (char id[] = "0"; id[0] < '6'; id[0]++) {
        assert_int_equal(stats_of(0).rows_saved, 0);
        testcluster_send(&t, 0, "moody", id, "add", 0, 5000);
        testcluster_run(&t, 100);
    }
    assert_true(records(0) == 0 && stats_of(0).trail.full == 0);
}

static void a_kind_that_turns_slow_gets_a_second_for_its_records(void **state)
{
    enum { CALLS = 40 };
    struct rpc_call calls[CALLS];
    char ids[CALLS][4];
    (void)state;
    start_calm(1);
    for (uint32_t i = 0; i < CALLS; i++) {
        snprintf(ids[i], sizeof ids[i], "%u", i);
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("moody"),
                                     .id = troupe_bytes_of(ids[i]),
                                     .method = troupe_bytes_of("add")};
        testcluster_call(&t, 0, "moody", ids[i], "list", troupe_bytes(NULL, 0), 0, 5000);
    }
    mood.save_ns = 40 * TESTCLUSTER_MS;
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, CALLS, 10000);
    testcluster_run(&t, 5000);
    assert_non_null(testcluster_answered(p));
    assert_int_equal(testcluster_answered(p)->results[CALLS - 1].status, TROUPE_UNKNOWN);
    assert_in_range(stats_of(0).trail.full, 10, 15);
    testcluster_end(p);
}

static void a_save_that_fails_crashes_its_entity_alone(void **state)
{
    (void)state;
    start_calm(1);
    assert_int_equal(call("moody", "add").status, TROUPE_OK);
    assert_int_equal(give(0, 1, "add", 1).status, TROUPE_OK);
    mood.fails = true;
    call("moody", "add");
    assert_true(stats_of(0).crashes == 1 && !reader_of(0).missing);
    assert_true(troupe_bytes_equal(only_record(0).kind, troupe_bytes_of("bag")));
}

static void a_slow_save_does_not_hold_up_the_turn(void **state)
{
    enum { CALLS = 40 };
    struct rpc_call calls[CALLS];
    char ids[CALLS][4];
    size_t from_memory_n = 0;
    (void)state;
    start_calm(1);
    mood.save_ns = 20 * TESTCLUSTER_MS;
    for (uint32_t i = 0; i < CALLS; i++) {
        snprintf(ids[i], sizeof ids[i], "%u", i);
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("moody"),
                                     .id = troupe_bytes_of(ids[i]),
                                     .method = troupe_bytes_of("add")};
        testcluster_call(&t, 0, "moody", ids[i], "list", troupe_bytes(NULL, 0), 0, 5000);
    }
    for (int i = 0; i < 20; i++)
        assert_int_equal(call("moody", "add").ack, TROUPE_ACK_MEMORY);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, CALLS, 10000);
    testcluster_run(&t, 5000);
    const struct rpc_reply *reply = testcluster_answered(p);
    assert_non_null(reply);
    for (size_t i = 0; i < CALLS; i++) {
        assert_int_equal(reply->results[i].status, TROUPE_OK);
        from_memory_n += reply->results[i].ack == TROUPE_ACK_MEMORY;
    }
    testcluster_end(p);
    assert_in_range(from_memory_n, 1, CALLS / 2);
    assert_int_equal(stats_of(0).trail.full, CALLS - from_memory_n);
}

/* ---- new epochs ---- */

static void records_follow_a_run_that_registers_anew(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 20, "add", 1);
    uint64_t generation = reader_of(0).generation;
    t.nodes[0].saves_cut = true;
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    testcluster_run(&t, 5000);
    assert_true(has_all(&t, 0) && reader_of(0).generation > generation && records(0) == 20);
    t.nodes[0].saves_cut = false;
    kill_and_restart(0);
    assert_tokens(0, 20, 1);
}

static void records_that_cannot_follow_a_new_epoch_are_missing(void **state)
{
    (void)state;
    trail_bytes = 16384;
    start_calm(1);
    for (uint32_t bag = 0; bag < 15; bag++)
        assert_int_equal(give(0, bag, "add", 1).ack, TROUPE_ACK_MEMORY);
    t.nodes[0].saves_cut = true;
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    testcluster_run(&t, 5000);
    assert_true(has_all(&t, 0) && reader_of(0).missing);
    t.nodes[0].saves_cut = false;
    assert_true(testcluster_until(&t, is_saved, 0, 31000));
    assert_false(reader_of(0).missing);
}

static void records_that_have_not_followed_a_new_epoch_are_written(void **state)
{
    (void)state;
    trail_bytes = 16384;
    start_calm(1);
    give_all(0, 15, "add", 1);
    t.nodes[0].saves_cut = true;
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    testcluster_run(&t, 5000);
    testcluster_crash(&t, 0);
    bury(0, 0);
    restart(0);
    assert_tokens(0, 15, 1);
}

static bool fault_is_over(struct testcluster *tc, uint32_t n)
{
    return tc->fault.n == 0;
}

static void befall(enum store_op op, struct testcluster_fate fate)
{
    t.fault.op = op;
    t.fault.n = 1;
    t.fault.fate = fate;
}

/* Evicts node 0, and kills it when it has sent its claim, which reaches the store so much later. */
static void kill_while_it_claims_again(uint64_t claim_ms)
{
    t.nodes[0].saves_cut = true;
    befall(STORE_CLAIM, (struct testcluster_fate){.to_ns = claim_ms * TESTCLUSTER_MS,
                                                  .back_ns = TESTCLUSTER_NEVER});
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    assert_true(testcluster_until(&t, fault_is_over, 0, 10000));
    testcluster_crash(&t, 0);
}

/* The claim takes effect before crash recovery, between any two of its requests, and after it. */
static void a_run_may_be_killed_before_it_hears_that_it_has_claimed_again(void **state)
{
    for (uint64_t claim_ms = 0; claim_ms < 60; claim_ms += 5) {
        close_scenario(state);
        open_trails(state);
        start_calm(1);
        give_all(0, 20, "add", 1);
        kill_while_it_claims_again(claim_ms);
        bury(0, 10);
        restart(0);
        assert_tokens(0, 20, 1);
    }
}

static void the_epoch_that_it_claims_may_be_the_first_after_a_failover(void **state)
{
    (void)state;
    start_calm(1);
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000);
    give_all(0, 20, "add", 1);
    kill_while_it_claims_again(0);
    bury(0, 1);
    restart(0);
    assert_tokens(0, 20, 1);
}

static void a_record_of_the_epoch_before_takes_no_commit_back(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 1, "add", 1);
    befall(STORE_SAVE, (struct testcluster_fate){.back_ns = TESTCLUSTER_NEVER});
    assert_int_not_equal(give(0, 0, "put", 2).status, TROUPE_OK);
    kill_while_it_claims_again(0);
    bury(0, 10);
    restart(0);
    assert_tokens(0, 1, 2);
}

static void records_do_not_follow_the_claim_of_another_run(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 20, "add", 1);
    static uint64_t old[TRAIL_BYTES / 8];
    memcpy(old, memories[0], sizeof old);
    testcluster_crash(&t, 0);
    restart(0); /* without a crash recovery */
    give_all(0, 20, "put", 2);
    give_all(0, 20, "put", 3);
    testcluster_crash(&t, 0);
    memcpy(memories[0], old, sizeof old);
    bury(0, 0);
    restart(0);
    assert_tokens(0, 20, 2);
}

static void records_go_with_the_lost_commits_that_they_build_on(void **state)
{
    (void)state;
    start_calm(1);
    assert_true(store_memory_keep(t.store));
    give_all(0, 20, "put", 1);
    give_all(0, 20, "add", 2);
    assert_int_equal(records(0), 20);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 2000);
    assert_int_equal(records(0), 0);
    kill_and_restart(0);
    assert_tokens(0, 20, 0);
}

static void a_lost_partition_takes_its_records_along(void **state)
{
    (void)state;
    start_calm(2);
    give_all(0, 40, "add", 1);
    assert_true(records(0) > 0);
    t.nodes[0].paused = true;
    assert_true(testcluster_until(&t, has_all, 1, 60000));
    t.nodes[0].paused = false;
    testcluster_wake(&t, 0);
    testcluster_run(&t, 3000);
    assert_int_equal(records(0), 0);
}

/* Kills a node in each millisecond of a move, from its first save on. */
static void giver_or_receiver_may_be_killed_at_any_step_of_a_move(void **state)
{
    bool has_moved = false;
    for (uint32_t step = 0; step < 2 * 14; step++) {
        close_scenario(state);
        open_trails(state);
        start_calm(1);
        give_all(0, 40, "add", 1);
        testcluster_start(&t, 1);
        assert_true(testcluster_until(&t, has_saved, 0, 10000));
        testcluster_run(&t, step / 2);
        has_moved |= has_resident(&t, 1) && has_some(&t, 1);
        kill_and_restart(step % 2);
        assert_true(testcluster_until(&t, is_balanced, 2, 60000));
        assert_tokens(0, 40, 1);
    }
    assert_true(has_moved);
}

/* ---- locked rows ---- */

static void lock_changed_rows(void)
{
    give_all(0, 20, "put", 1);
    give_all(0, 20, "add", 2);
    testcluster_lock(&t, "");
}

static void a_partition_stays_while_a_changed_row_is_locked(void **state)
{
    (void)state;
    start_calm(1);
    lock_changed_rows();
    start_node(1);
    for (uint32_t i = 0; i < 300; i++) {
        testcluster_run(&t, 100);
        assert_true(list(0, i % 20).took_ns < 1000 * TESTCLUSTER_MS);
    }
    assert_true(has_half(&t, 1) && records(0) == 20);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 10000);
    assert_true(is_balanced(&t, 2) && stats_of(1).entities_resident > 0);
    assert_tokens(0, 20, 2);
}

/* The receiver is killed when the store has made the first transfer of entities, of which it never
 * hears. The lock goes after 3 s. */
static void kill_the_receiver_of_locked_rows(void)
{
    for (uint32_t ms = 0; stats_of(1).entities_resident == 0; ms++) {
        assert_true(ms < 20000);
        if (ms == 3000)
            testcluster_lock(&t, NULL);
        testcluster_run(&t, 1);
    }
    befall(STORE_TRANSFER, (struct testcluster_fate){.back_ns = 100 * TESTCLUSTER_MS});
    assert_true(testcluster_until(&t, fault_is_over, 0, 1000));
    testcluster_run(&t, 10);
    testcluster_lock(&t, NULL);
    kill_and_restart(1);
    testcluster_run(&t, 10000);
    assert_tokens(1, 20, 2);
}

static void a_node_that_joins_may_be_killed_while_rows_are_locked(void **state)
{
    (void)state;
    start_calm(1);
    lock_changed_rows();
    testcluster_start(&t, 1);
    kill_the_receiver_of_locked_rows();
}

/* Leaves node 1 without entities, and node 0 with 20 bags whose rows are locked. */
static void stop_with_locked_rows(void)
{
    start_calm(1);
    lock_changed_rows();
    start_node(1);
    testcluster_run(&t, 1000);
    testcluster_stop(&t, 0);
}

static void a_node_that_stops_waits_for_a_lock(void **state)
{
    (void)state;
    stop_with_locked_rows();
    kill_the_receiver_of_locked_rows();
}

static void assert_stop_waits_for_the_lock(void)
{
    assert_false(testcluster_until(&t, is_down, 0, 40000));
    assert_true(records(0) > 0 && has_half(&t, 1));
    testcluster_lock(&t, NULL);
    assert_true(testcluster_until(&t, is_down, 0, 5000));
    assert_tokens(1, 20, 2);
}

static void a_node_that_stops_keeps_rows_that_stay_locked(void **state)
{
    (void)state;
    stop_with_locked_rows();
    assert_stop_waits_for_the_lock();
}

/* Until then its saves do not reach the store, so the node has not seen the lock. */
static void a_lock_that_is_met_late_in_a_stop_is_waited_for(void **state)
{
    (void)state;
    start_calm(2);
    lock_changed_rows();
    t.nodes[0].saves_cut = true;
    testcluster_stop(&t, 0);
    testcluster_run(&t, 21000);
    t.nodes[0].saves_cut = false;
    assert_stop_waits_for_the_lock();
}

static void a_short_stop_waits_for_locked_rows(void **state)
{
    for (uint32_t ms = 500; ms <= 2500; ms += 500) {
        close_scenario(state);
        open_trails(state);
        drain_ms = ms;
        start_calm(2);
        lock_changed_rows();
        testcluster_stop(&t, 0);
        assert_stop_waits_for_the_lock();
    }
}

/* Kills node 0 while its rows are locked. Returns the resumed redo, a minute later. */
static struct redo *crash_with_locked_rows(void)
{
    start_calm(1);
    lock_changed_rows();
    start_node(1);
    testcluster_crash(&t, 0);
    struct redo_options options = {
        .name = t.nodes[0].name, .trail = memories[0], .trail_bytes = trail_bytes};
    struct redo *e = redo_open(&options);
    assert_int_equal(recover_for(&t, e, 1000), REDO_HELD);
    redo_close(e);
    options.resumed = true;
    e = redo_open(&options);
    assert_int_equal(recover_for(&t, e, 60000), REDO_PENDING);
    assert_in_range(stats_of(1).holds.partitions_awaited, 2, 20);
    return e;
}

static void only_held_partitions_wait_for_a_recovery(void **state)
{
    (void)state;
    struct redo *e = crash_with_locked_rows();
    testcluster_lock(&t, "19");
    assert_int_equal(recover_for(&t, e, 2000), REDO_PENDING);
    assert_int_equal(owned(1), PARTITIONS - 1);
    testcluster_lock(&t, NULL);
    assert_int_equal(recover_for(&t, e, 2000), REDO_SETTLED);
    redo_close(e);
    assert_tokens(1, 20, 2);
    assert_int_equal(stats_of(1).holds.losses->partitions, 0);
}

static void the_holds_of_a_dead_recovery_expire(void **state)
{
    (void)state;
    redo_close(crash_with_locked_rows());
    uint32_t held = stats_of(1).holds.partitions_awaited;
    testcluster_run(&t, 22000);
    assert_int_equal(owned(1), PARTITIONS);
    assert_int_equal(stats_of(1).holds.losses->partitions, held);
}

/* Before and after the outage, the claimant reaches the store for 12 s longer than the recovery. */
static void a_store_outage_gives_holds_their_full_time_again(void **state)
{
    (void)state;
    struct redo *e = crash_with_locked_rows();
    testcluster_run(&t, 12000);
    t.nodes[1].store_cut = true;
    testcluster_run(&t, 60000);
    t.nodes[1].store_cut = false;
    testcluster_run(&t, 12000);
    testcluster_lock(&t, NULL);
    assert_int_equal(recover_for(&t, e, 2000), REDO_SETTLED);
    redo_close(e);
    assert_tokens(1, 20, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRAIL_SCENARIO(a_kill_loses_neither_changes_nor_request_ids),
        TRAIL_SCENARIO(a_kill_loses_no_request_id_of_a_log),
        TRAIL_SCENARIO(a_record_stays_until_its_version_is_saved),
        TRAIL_SCENARIO(a_record_has_the_plans),
        TRAIL_SCENARIO(what_an_entity_has_given_up_does_not_come_back),
        TRAIL_SCENARIO(an_old_record_does_not_undo_a_purge),
        TRAIL_SCENARIO(level_replica_waits_for_the_commit),
        TRAIL_SCENARIO(a_clean_stop_leaves_it_empty),
        TRAIL_SCENARIO(a_stop_that_cannot_save_leaves_the_records),
        TRAIL_SCENARIO(replies_wait_for_the_store_while_it_is_full),
        TRAIL_SCENARIO(a_large_state_is_there_with_each_reply),
        TRAIL_SCENARIO(a_state_that_outgrows_the_room_at_once_is_not_acknowledged),
        TRAIL_SCENARIO(a_change_is_missing_until_its_own_save_is_over),
        TRAIL_SCENARIO(a_trail_that_is_half_full_is_saved_early),
        TRAIL_SCENARIO(a_kind_that_turns_slow_gets_a_second_for_its_records),
        TRAIL_SCENARIO(a_save_that_fails_crashes_its_entity_alone),
        TRAIL_SCENARIO(a_slow_save_does_not_hold_up_the_turn),
        TRAIL_SCENARIO(records_follow_a_run_that_registers_anew),
        TRAIL_SCENARIO(records_that_cannot_follow_a_new_epoch_are_missing),
        TRAIL_SCENARIO(records_that_have_not_followed_a_new_epoch_are_written),
        TRAIL_SCENARIO(a_run_may_be_killed_before_it_hears_that_it_has_claimed_again),
        TRAIL_SCENARIO(the_epoch_that_it_claims_may_be_the_first_after_a_failover),
        TRAIL_SCENARIO(a_record_of_the_epoch_before_takes_no_commit_back),
        TRAIL_SCENARIO(records_do_not_follow_the_claim_of_another_run),
        TRAIL_SCENARIO(records_go_with_the_lost_commits_that_they_build_on),
        TRAIL_SCENARIO(a_lost_partition_takes_its_records_along),
        TRAIL_SCENARIO(giver_or_receiver_may_be_killed_at_any_step_of_a_move),
        TRAIL_SCENARIO(a_partition_stays_while_a_changed_row_is_locked),
        TRAIL_SCENARIO(a_node_that_joins_may_be_killed_while_rows_are_locked),
        TRAIL_SCENARIO(a_node_that_stops_waits_for_a_lock),
        TRAIL_SCENARIO(a_node_that_stops_keeps_rows_that_stay_locked),
        TRAIL_SCENARIO(only_held_partitions_wait_for_a_recovery),
        TRAIL_SCENARIO(the_holds_of_a_dead_recovery_expire),
        TRAIL_SCENARIO(a_store_outage_gives_holds_their_full_time_again),
        TRAIL_SCENARIO(a_lock_that_is_met_late_in_a_stop_is_waited_for),
        TRAIL_SCENARIO(a_short_stop_waits_for_locked_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

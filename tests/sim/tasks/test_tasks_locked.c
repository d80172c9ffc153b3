/* Tasks of an entity that transactions lock and roll back. */
#include "node/tasks/tasks_impl.h"
#include "proto/transaction.h"
#include "tests/sim/tasks/jobs.h"

/* Begins a transaction that calls job/a with "work", and job/b with "other". */
static struct testcluster_peer *begin_transaction(const char *of_a, const char *of_b)
{
    struct arena arena;
    struct rpc_call calls[2], whole = {0};
    for (int i = 0; i < 2; i++)
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("job"),
                                     .id = troupe_bytes_of(i == 0 ? "a" : "b"),
                                     .method = troupe_bytes_of(i == 0 ? of_a : of_b),
                                     .payload = troupe_bytes_of(i == 0 ? "work" : "other")};
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, calls, 2, &whole), 0);
    struct testcluster_peer *p = testcluster_begin(&t, via, &whole, 1, 2000);
    arena_close(&arena);
    return p;
}

static bool is_answered(struct testcluster *tc, uint32_t n)
{
    return testcluster_answered(tc->data) != NULL;
}

static enum troupe_status transact(const char *of_a, const char *of_b)
{
    t.data = begin_transaction(of_a, of_b);
    assert_true(testcluster_until(&t, is_answered, 0, 5000));
    enum troupe_status status = testcluster_answered(t.data)->results[0].status;
    testcluster_end(t.data);
    return status;
}

static bool is_unlocked(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).transactions.locked == 0;
}

static bool has_met_fault(struct testcluster *tc, uint32_t n)
{
    return tc->fault.n == 0;
}

/* Begins a transaction whose commit gets no answer, and then keeps the node from finding out. */
static void begin_doubt(const char *of_a, bool lost)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = lost, .error = TROUPE_EOUTCOME};
    begin_transaction(of_a, "start");
    assert_true(testcluster_until(&t, has_met_fault, 0, 1000));
    t.nodes[0].saves_cut = true;
}

static void rollbacks_do_not_renew_a_dead_runners_lease(void **state)
{
    call("a", "start", "work");
    start_node(1);
    connect_worker(1, 256);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    via = 1;
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 30000));
    for (int i = 0; i < 7 && runs_n == 1; i++) {
        assert_int_equal(transact("cancel", "regret"), TROUPE_FAILED_PRECONDITION);
        testcluster_run(&t, 2000);
    }
    assert_int_equal(runs_n, 2);
}

/* The commit never arrives, and the node cannot learn that for 30 s. */
static void an_attempt_outlasts_a_transaction_in_doubt(void **state)
{
    static const char *const methods[] = {"outcomes", "cancel", "delete"};
    for (uint32_t i = 0; i < 3; i++) {
        call("a", "start", "work");
        say(i, "emit", "1");
        begin_doubt(methods[i], true);
        testcluster_run(&t, 10000);
        say(i, "emit", "2");
        testcluster_run(&t, 10000);
        say(i, "checkpoint", "7");
        testcluster_run(&t, 10000);
        assert_false(is_unlocked(&t, 0));
        t.nodes[0].saves_cut = false;
        assert_true(testcluster_until(&t, is_unlocked, 0, 10000));
        testcluster_run(&t, 3000);
        assert_true(runs[i].saved_n == 1 && !runs[i].cancelled);
        say(i, "finish", "\"OK\",3");
        assert_int_equal(runs_n, i + 1);
    }
    assert_outcomes("a", "OK(3)[1,2];OK(3)[1,2];OK(3)[1,2];");
}

/* Each try to move the partition freezes it, which stops renewals, but only briefly. */
static void an_attempt_outlasts_handoffs_behind_a_lock(void **state)
{
    call("a", "start", "work");
    t.save_ns = 40000 * TESTCLUSTER_MS;
    begin_transaction("outcomes", "start");
    start_node(1);
    testcluster_run(&t, 3000);
    testcluster_stop(&t, 0);
    testcluster_run(&t, 15000);
    assert_false(is_unlocked(&t, 0));
    assert_true(t.nodes[0].rt->handoffs.totals.aborted > 1);
    assert_false(runs[0].cancelled);
}

static void an_outcome_waits_for_a_slow_commit(void **state)
{
    call("a", "start", "once");
    begin_doubt("start", false);
    say(0, "finish", "\"OK\",1");
    testcluster_run(&t, 30000);
    assert_false(is_unlocked(&t, 0));
    t.nodes[0].saves_cut = false;
    testcluster_run(&t, 10000);
    assert_outcomes("a", "OK(1)[];");
}

/* The report is behind a transaction, which would lock the entity again. */
static void a_report_runs_when_the_lock_ends(void **state)
{
    call("a", "start", "work");
    t.save_ns = 500 * TESTCLUSTER_MS;
    begin_transaction("outcomes", "start");
    testcluster_run(&t, 100);
    begin_transaction("outcomes", "cancel");
    say(0, "emit", "1");
    struct entities *es = &t.nodes[0].rt->entities;
    const struct troupe_bytes id = troupe_bytes_of("a");
    const struct entity *e = table_find(&es->partitions[entity_partition_id("job", "a")],
                                        name_hash(troupe_bytes_of("job"), id), 0, id);
    assert_int_equal(task_first(entity__plans(e))->output.n, 0);
    testcluster_run(&t, 300);
    assert_true(e->in_transaction);
    assert_int_equal(task_first(entity__plans(e))->output.n, 1);
}

/* Leaves an outcome waiting for the lock of job/a, and a later cancel for its frozen partition. */
static void freeze_between_report_and_cancel(uint32_t partition_id)
{
    struct rpc_call cancel = {.kind = troupe_bytes_of("job"),
                              .id = troupe_bytes_of("a"),
                              .method = troupe_bytes_of("cancel"),
                              .payload = troupe_bytes_of("work")};
    call("a", "start", "work");
    t.save_ns = 400 * TESTCLUSTER_MS;
    begin_transaction("outcomes", "start");
    testcluster_run(&t, 100);
    t.save_ns = 0;
    say(0, "finish", "\"OK\",1");
    ownership_freeze(&t.nodes[0].rt->ownership, partition_id);
    testcluster_begin(&t, 0, &cancel, 1, 2000);
    testcluster_run(&t, 10);
    assert_false(is_unlocked(&t, 0));
}

static void assert_report_runs_first(uint32_t partition_id)
{
    testcluster_run(&t, 200);
    handoff_confirmed(&t.nodes[0].rt->handoffs, partition_id);
    testcluster_wake(&t, 0);
    testcluster_run(&t, 500);
    assert_outcomes("a", "OK(1)[];");
}

static void a_report_stays_first_if_the_lock_ends_in_a_frozen_partition(void **state)
{
    uint32_t partition_id = entity_partition_id("job", "a");
    freeze_between_report_and_cancel(partition_id);
    assert_report_runs_first(partition_id);
}

static void a_report_stays_first_if_its_entity_is_dropped(void **state)
{
    uint32_t partition_id = entity_partition_id("job", "a");
    freeze_between_report_and_cancel(partition_id);
    partition_drop(&t.nodes[0].rt->entities, partition_id, false);
    assert_report_runs_first(partition_id);
}

static void a_committed_cancel_stops_the_attempt(void **state)
{
    call("a", "start", "work");
    assert_int_equal(transact("cancel", "start"), TROUPE_OK);
    testcluster_run(&t, 10);
    assert_true(runs[0].cancelled);
    assert_outcomes("a", "CANCELLED()[];");
}

static void a_committed_deletion_stops_the_attempt(void **state)
{
    call("a", "start", "work");
    assert_int_equal(transact("delete", "start"), TROUPE_OK);
    testcluster_run(&t, 2000);
    assert_true(runs[0].cancelled);
    assert_outcomes("a", "");
}

/* The grant's commit arrives while the task seems cancelled. */
static void a_rollback_keeps_a_grant(void **state)
{
    struct rpc_call start = {.kind = troupe_bytes_of("job"),
                             .id = troupe_bytes_of("a"),
                             .method = troupe_bytes_of("start"),
                             .payload = troupe_bytes_of("work")};
    t.save_ns = 100 * TESTCLUSTER_MS;
    testcluster_begin(&t, 0, &start, 1, 5000);
    testcluster_run(&t, 10);
    begin_doubt("cancel", true);
    assert_int_equal(runs_n, 0);
    testcluster_run(&t, 3000); /* the caller gives up, so the transaction is not repeated */
    t.nodes[0].saves_cut = false;
    await_run(0, 5000);
    assert_int_equal(runs[0].attempt, 1);
    say(0, "finish", "\"OK\",1");
    testcluster_run(&t, 500);
    assert_outcomes("a", "OK(1)[];");
}

/* The same, but no save follows the rollback. */
static void a_refusal_keeps_a_grant(void **state)
{
    struct rpc_call start = {.kind = troupe_bytes_of("job"),
                             .id = troupe_bytes_of("a"),
                             .method = troupe_bytes_of("start"),
                             .payload = troupe_bytes_of("work")};
    t.save_ns = 100 * TESTCLUSTER_MS;
    testcluster_begin(&t, 0, &start, 1, 5000);
    testcluster_run(&t, 10);
    t.load_ns = 500 * TESTCLUSTER_MS; /* of job/b */
    assert_int_equal(transact("cancel", "regret"), TROUPE_FAILED_PRECONDITION);
    await_run(0, 50);
    assert_int_equal(runs[0].attempt, 1);
}

/* Leaves one slot, which job/c has. The task of job/a waits for it, ahead of d, e and f. */
static void queue_behind_one_slot(void)
{
    static const char *const ids[] = {"c", "a", "d", "e", "f"};
    worker_event(0, 1, WORKER_GONE, "");
    connect_worker(0, 1);
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++)
        call(ids[i], "start", "work");
    assert_int_equal(runs_n, 1);
}

/* Ends run i while a transaction has locked job/a, and waits for the next run. */
static void finish_during_a_lock(uint32_t i)
{
    t.save_ns = 200 * TESTCLUSTER_MS;
    begin_transaction("outcomes", "start");
    testcluster_run(&t, 10);
    assert_false(is_unlocked(&t, 0));
    say_now(i, "finish", "\"OK\",1");
    await_run(i + 1, 5000);
    assert_true(testcluster_until(&t, is_unlocked, 0, 5000));
    call("b", "cancel", "other"); /* the next transaction starts it again */
    testcluster_run(&t, 1000);
}

static void a_task_that_a_lock_has_delayed_goes_next(void **state)
{
    queue_behind_one_slot();
    finish_during_a_lock(0);
    assert_string_equal(runs[1].id, "d");
    say(1, "finish", "\"OK\",1");
    await_run(2, 5000);
    assert_string_equal(runs[2].id, "a");
}

static void a_hot_entity_gets_a_slot(void **state)
{
    queue_behind_one_slot();
    finish_during_a_lock(0);
    finish_during_a_lock(1);
    assert_string_equal(runs[2].id, "a");
}

static void a_slot_does_not_wait_for_a_transaction_in_doubt(void **state)
{
    queue_behind_one_slot();
    finish_during_a_lock(0);
    begin_doubt("outcomes", true);
    say(1, "finish", "\"OK\",1");
    assert_non_null(t.nodes[0].rt->entities.tasks->awaited);
    testcluster_run(&t, 1000);
    assert_false(is_unlocked(&t, 0));
    assert_int_equal(tasks__queue(&t.nodes[0].rt->entities, "work")->ready_n, 1); /* only f */
    t.nodes[0].saves_cut = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(rollbacks_do_not_renew_a_dead_runners_lease),
        JOB_TEST(an_attempt_outlasts_a_transaction_in_doubt),
        JOB_TEST(an_attempt_outlasts_handoffs_behind_a_lock),
        JOB_TEST(an_outcome_waits_for_a_slow_commit),
        JOB_TEST(a_report_runs_when_the_lock_ends),
        JOB_TEST(a_report_stays_first_if_the_lock_ends_in_a_frozen_partition),
        JOB_TEST(a_report_stays_first_if_its_entity_is_dropped),
        JOB_TEST(a_committed_cancel_stops_the_attempt),
        JOB_TEST(a_committed_deletion_stops_the_attempt),
        JOB_TEST(a_rollback_keeps_a_grant),
        JOB_TEST(a_refusal_keeps_a_grant),
        JOB_TEST(a_task_that_a_lock_has_delayed_goes_next),
        JOB_TEST(a_hot_entity_gets_a_slot),
        JOB_TEST(a_slot_does_not_wait_for_a_transaction_in_doubt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

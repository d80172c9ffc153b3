/* Tasks while workers, entities, nodes and the store fail, and while nodes stop. */
#include "tests/sim/tasks/jobs.h"

static void replace_worker(void)
{
    worker_event(0, last_worker, WORKER_GONE, "");
    connect_worker(0, 256);
}

static void add_node(void)
{
    start_node(1);
    connect_worker(1, 256);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    via = 1;
}

static void lost_attempts_have_their_own_budget(void **state)
{
    call("a", "start", "work");
    for (uint32_t i = 0; i < 16; i++) {
        await_run(i, i < 2 ? 20 : 301000);
        replace_worker();
    }
    testcluster_run(&t, 100);
    assert_outcomes("a", "UNKNOWN(the attempt was lost: its worker died)[];");
}

static void a_single_attempt_is_never_repeated(void **state)
{
    call("a", "start", "once");
    say(0, "checkpoint", "1");
    replace_worker();
    testcluster_run(&t, 100);
    assert_outcomes("a", "UNKNOWN(the attempt was lost: its worker died)[];");
}

static void an_attempt_that_no_worker_saw_does_not_count(void **state)
{
    t.save_ns = 100 * TESTCLUSTER_MS;
    call("a", "start", "single");
    call("b", "start", "single");
    say_now(0, "finish", "\"OK\",1");
    testcluster_run(&t, 50);
    assert_int_equal(runs_n, 1);
    replace_worker();
    await_run(1, 1000);
    assert_int_equal(runs[1].attempt, 1);
}

static void a_leaving_worker_finishes_its_attempts_and_gets_no_more(void **state)
{
    call("a", "start", "work");
    worker_event(0, 1, WORKER_LEAVE, "");
    call("b", "start", "work");
    testcluster_run(&t, 90000);
    assert_int_equal(runs_n + workers_ended_n, 1);
    say(0, "finish", "\"OK\",1");
    assert_outcomes("a", "OK(1)[];");
    connect_worker(0, 1);
    await_run(1, 10);
    testcluster_run(&t, 11000);
    assert_int_equal(workers_ended_n, 1);
}

static void a_crashed_entity_gets_the_output_again(void **state)
{
    call("a", "start", "work");
    say(0, "emit", "1");
    say(0, "emit", "2");
    assert_int_equal(try_call("a", "crash", "").status, TROUPE_INTERNAL);
    say_now(0, "emit", "3");
    say(0, "finish", "\"OK\",1");
    assert_outcomes("a", "OK(1)[1,2,3];");
    assert_int_equal(runs_n, 1);
}

static void attempts_outlast_an_outage_of_saves(void **state)
{
    call("a", "start", "work");
    call("b", "start", "work");
    t.nodes[0].saves_cut = true;
    say(0, "checkpoint", "1");
    say(1, "finish", "\"OK\",2");
    testcluster_run(&t, 40000);
    assert_int_equal(runs[0].saved_n, 0);
    t.nodes[0].saves_cut = false;
    testcluster_run(&t, 10000);
    assert_int_equal(runs[0].saved_n, 1);
    assert_false(runs[0].cancelled);
    assert_outcomes("b", "OK(2)[];");
    assert_int_equal(runs_n, 2);
}

static void a_locked_row_does_not_keep_a_slot(void **state)
{
    call("a", "start", "single");
    call("b", "start", "single");
    call("c", "start", "single");
    testcluster_lock(&t, "b");
    say(0, "finish", "\"OK\",1");
    await_run(1, 11000);
    assert_string_equal(runs[1].id, "c");
    testcluster_lock(&t, NULL);
    say(1, "finish", "\"OK\",1");
    await_run(2, 2000);
    assert_int_equal(runs[2].attempt, 1);
}

static void a_cancel_on_a_locked_row_frees_the_reserved_slot(void **state)
{
    call("a", "start", "single");
    call("b", "start", "single");
    call("c", "start", "single");
    testcluster_lock(&t, "b");
    say(0, "finish", "\"OK\",1");
    testcluster_call(&t, via, kind, "b", "cancel", troupe_bytes_of("single"), 0, 100);
    await_run(1, 11000);
    assert_string_equal(runs[1].id, "c");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 5000);
    assert_outcomes("b", "CANCELLED()[];");
    assert_int_equal(tasks_attempts(&t.nodes[0].rt->entities), 1);
}

static void a_restarted_node_retries_without_waiting(void **state)
{
    call("a", "start", "work");
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_node(0);
    connect_worker(0, 1);
    await_run(1, 2000);
    assert_int_equal(runs[1].attempt, 2);
}

static void a_successor_retries_after_the_lease(void **state)
{
    call("a", "start", "work");
    say(0, "checkpoint", "3");
    add_node();
    testcluster_crash(&t, 0);
    testcluster_run(&t, 8000);
    assert_int_equal(runs_n, 1);
    await_run(1, 15000);
    assert_int_equal(runs[1].resumed, 3);
}

static void a_runner_that_is_cut_off_aborts_before_the_retry(void **state)
{
    call("a", "start", "work");
    add_node();
    t.nodes[0].cut = t.nodes[0].store_cut = true;
    await_run(1, 30000);
    assert_true(runs[0].cancelled);
}

static void a_draining_node_finishes_its_attempts(void **state)
{
    call("a", "start", "work");
    say(0, "emit", "1");
    add_node();
    testcluster_stop(&t, 0);
    testcluster_run(&t, GRACE_MS - 5000);
    assert_int_equal(owned(0), 0);
    say(0, "emit", "2");
    say(0, "finish", "\"OK\",1");
    assert_true(testcluster_until(&t, is_down, 0, 2000));
    assert_outcomes("a", "OK(1)[1,2];");
    assert_int_equal(runs_n, 1);
}

static void stop_while_cut_off(uint32_t nodes)
{
    call("a", "start", "work");
    add_node();
    for (uint32_t n = 2; n < nodes; n++) {
        start_node(n);
        connect_worker(n, 256);
    }
    assert_true(testcluster_until(&t, is_balanced, nodes, 20000));
    t.nodes[0].cut = true;
    testcluster_stop(&t, 0);
    testcluster_run(&t, 4500);
    assert_true(is_balanced(&t, nodes - 1));
    await_run(1, 15000);
    say(1, "finish", "\"OK\",1");
    assert_outcomes("a", "OK(1)[];");
}

static void an_isolated_node_stops_without_waiting_for_tasks(void **state)
{
    stop_while_cut_off(3);
}

static void a_stopping_node_with_tasks_does_not_win_an_even_split(void **state)
{
    stop_while_cut_off(2);
}

static void the_end_of_the_grace_period_moves_the_task_at_once(void **state)
{
    call("a", "start", "work");
    add_node();
    testcluster_stop(&t, 0);
    testcluster_run(&t, GRACE_MS + 50);
    assert_true(runs[0].cancelled);
    assert_int_equal(runs_n, 2);
    assert_true(testcluster_until(&t, is_down, 0, 2000));
}

static void a_lone_node_serves_while_it_waits_but_starts_nothing(void **state)
{
    call("a", "start", "work");
    testcluster_stop(&t, 0);
    testcluster_run(&t, 40000);
    call("b", "start", "work");
    say(0, "finish", "\"OK\",1");
    assert_int_equal(runs_n, 1);
    assert_true(is_down(&t, 0));
    start_node(0);
    connect_worker(0, 1);
    await_run(1, 2000);
    testcluster_run(&t, 100);
    assert_outcomes("a", "OK(1)[];");
}

static void a_clock_set_back_does_not_prolong_a_backoff(void **state)
{
    t.nodes[0].wall_offset_ms = 3600000;
    call("a", "start", "work");
    say(0, "finish", "\"INTERNAL\",\"bad\"");
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 100));
    t.nodes[0].wall_offset_ms = 0;
    start_node(0);
    connect_worker(0, 1);
    await_run(1, 3000);
}

static void assert_deleted(const char *id)
{
    assert_int_equal(try_call(id, "$get", "").status, TROUPE_NOT_FOUND);
}

static void a_task_of_the_deleting_call_runs_without_reviving_the_entity(void **state)
{
    call("a", "start", "work earlier");
    call("a", "farewell", "work");
    await_run(1, 2000);
    say(1, "emit", "1");
    assert_deleted("a");
    call("a", "delete", "");
    testcluster_run(&t, 20000);
    assert_true(runs[0].cancelled);
    assert_false(runs[1].cancelled);
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_node(0);
    connect_worker(0, 1);
    await_run(2, 2000);
    say(2, "finish", "\"OK\",1");
    assert_phase("");
    assert_deleted("a");
    assert_int_equal(runs_n, 3);
}

static void a_failed_task_of_a_deleted_entity_is_parked_and_holds_no_name(void **state)
{
    call("a", "farewell", "once");
    await_run(0, 2000);
    assert_int_equal(runs[0].attempt, 1);
    say(0, "finish", "\"INTERNAL\",\"no\"");
    assert_phase("parked");
    assert_deleted("a");
    call("a", "start", "once");
    say(1, "finish", "\"OK\",1");
    assert_outcomes("a", "OK(1)[];");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(lost_attempts_have_their_own_budget),
        JOB_TEST(a_single_attempt_is_never_repeated),
        JOB_TEST(an_attempt_that_no_worker_saw_does_not_count),
        JOB_TEST(a_leaving_worker_finishes_its_attempts_and_gets_no_more),
        JOB_TEST(a_crashed_entity_gets_the_output_again),
        JOB_TEST(attempts_outlast_an_outage_of_saves),
        JOB_TEST(a_locked_row_does_not_keep_a_slot),
        JOB_TEST(a_cancel_on_a_locked_row_frees_the_reserved_slot),
        JOB_TEST(a_restarted_node_retries_without_waiting),
        JOB_TEST(a_successor_retries_after_the_lease),
        JOB_TEST(a_runner_that_is_cut_off_aborts_before_the_retry),
        JOB_TEST(a_draining_node_finishes_its_attempts),
        JOB_TEST(an_isolated_node_stops_without_waiting_for_tasks),
        JOB_TEST(a_stopping_node_with_tasks_does_not_win_an_even_split),
        JOB_TEST(the_end_of_the_grace_period_moves_the_task_at_once),
        JOB_TEST(a_lone_node_serves_while_it_waits_but_starts_nothing),
        JOB_TEST(a_task_of_the_deleting_call_runs_without_reviving_the_entity),
        JOB_TEST(a_failed_task_of_a_deleted_entity_is_parked_and_holds_no_name),
        JOB_TEST(a_clock_set_back_does_not_prolong_a_backoff),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The limits of tasks, and how slots are shared. */
#include "tests/sim/tasks/jobs.h"

/* Returns the prefix, followed by a JSON string of so many bytes. */
static const char *sized(const char *prefix, size_t bytes)
{
    static char text[300 << 10];
    snprintf(text, sizeof text, "%s\"%*s\"", prefix, (int)bytes - 2, "");
    return text;
}

static void oversized_values_fail_the_task_without_a_retry(void **state)
{
    call("a", "start", "work");
    say(0, "emit", sized("", 60 << 10));
    say(0, "checkpoint", sized("", 256 << 10));
    say(0, "finish", sized("\"OK\",", 256 << 10));
    call("a", "start", "work");
    say(1, "emit", sized("", (60 << 10) + 1));
    call("a", "start", "work");
    say(2, "checkpoint", sized("", (256 << 10) + 1));
    call("a", "start", "work");
    say(3, "finish", sized("\"OK\",", (256 << 10) + 1));
    assert_outcomes("a", "OK();RESOURCE_EXHAUSTED(an output item is limited to 60 "
                         "KiB)[];RESOURCE_EXHAUSTED(a checkpoint is limited to 256 "
                         "KiB)[];RESOURCE_EXHAUSTED(a task's result is limited to 256 KiB)[];");
}

static struct runtime_config *config(void)
{
    return &t.nodes[0].rt->self.config;
}

static void each_task_has_one_megabyte(void **state)
{
    call("a", "start", "work 1");
    call("a", "start", "work 2");
    for (uint32_t i = 0; i < 2 * 17; i++)
        say(i % 2, "emit", sized("", 60 << 10));
    assert_outcomes("a", "");
    say(1, "emit", sized("", 60 << 10));
    assert_true(runs[1].cancelled && !runs[0].cancelled);
    assert_outcomes(
        "a", "RESOURCE_EXHAUSTED(a task is limited to 1 MiB of input, output and checkpoint);");
}

#define FOUR_RESULTS "OK()[];OK()[];OK()[];OK()[];"

/* Results may exceed the backlog by 2 MiB, which is eight of these. */
static void large_results_wait_at_the_runner(void **state)
{
    config()->backlog.bytes_max = 32 << 10;
    call("a", "fill", "work");
    for (uint32_t i = 0; i < 10; i++)
        say_now(i, "finish", sized("\"OK\",", 256 << 10));
    testcluster_run(&t, 50);
    assert_outcomes("a", FOUR_RESULTS FOUR_RESULTS);
    testcluster_run(&t, 200);
    assert_outcomes("a", FOUR_RESULTS FOUR_RESULTS "OK()[];OK()[];");
}

static void names_and_entities_take_turns(void **state)
{
    char order[8] = "";
    worker_event(0, 1, WORKER_GONE, "");
    call("a", "fill", "work");
    call("b", "fill", "work");
    call("c", "fill", "once");
    connect_worker(0, 1);
    testcluster_run(&t, 10);
    for (uint32_t i = 0; i < 6; i++) {
        assert_int_equal(runs_n, i + 1);
        order[i] = runs[i].id[0];
        say(i, "finish", "\"OK\",1");
    }
    assert_string_equal(order, "acbcac");
}

/* ---- entities that only wait ---- */

static struct entities *entities(void)
{
    return &t.nodes[0].rt->entities;
}

static uint32_t queued(void)
{
    struct task_stats stats;
    assert_true(tasks_stats(entities(), 0, &stats));
    return stats.queued_n;
}

static void start_in_each(int n, const char *method)
{
    char id[16];
    kind = "deaf";
    worker_event(0, 1, WORKER_GONE, "");
    for (int i = 0; i < n; i++) {
        snprintf(id, sizeof id, "%d", i);
        call(id, method, "work");
    }
}

static void finish_in_order(uint32_t entities_n, uint32_t tasks_n)
{
    connect_worker(0, 1);
    for (uint32_t i = 0; i < tasks_n; i++) {
        await_run(i, 100);
        assert_int_equal(atoi(runs[i].id), i % entities_n);
        say_now(i, "finish", "\"OK\",1");
    }
    testcluster_run(&t, 100);
    assert_int_equal(queued(), 0);
}

static void waiting_tasks_cost_neither_memory_nor_the_store(void **state)
{
    enum { ENTITIES = 40, TASKS = 64 * ENTITIES };
    start_in_each(ENTITIES, "fill");
    testcluster_run(&t, 10 * 60000);
    uint64_t saved_n = entities()->rows_saved_n, loaded_n = entities()->rows_loaded_n;
    testcluster_run(&t, 10 * 60000);
    assert_int_equal(entities()->entities_n, 0);
    assert_int_equal(entities()->rows_saved_n, saved_n);
    assert_int_equal(entities()->rows_loaded_n, loaded_n);
    assert_int_equal(queued(), TASKS);
    finish_in_order(ENTITIES, TASKS);
}

static void waiting_tasks_do_not_fill_a_small_node(void **state)
{
    enum { ENTITIES = 300 };
    config()->memory_bytes_max = 300 << 10;
    start_in_each(ENTITIES, "start");
    assert_in_range(entities()->entities_n, 1, ENTITIES * 2 / 3);
    assert_int_equal(entities()->refused_memory_n, 0);
    finish_in_order(ENTITIES, ENTITIES);
}

static void tasks_without_a_place_in_the_queue_still_run(void **state)
{
    enum { ENTITIES = 300 };
    config()->memory_bytes_max = 100 << 10; /* too little for all tickets */
    start_in_each(ENTITIES, "start");
    uint64_t saved_n = entities()->rows_saved_n;
    testcluster_run(&t, 5 * 60000);
    assert_int_equal(entities()->rows_saved_n, saved_n);
    assert_in_range(queued(), 1, ENTITIES - 1);
    connect_worker(0, 1);
    for (uint32_t i = 0; i < ENTITIES; i++) {
        await_run(i, 61000);
        say_now(i, "finish", "\"OK\",1");
    }
}

static void a_ticket_does_not_hide_a_task_with_another_name(void **state)
{
    start_in_each(1, "start");
    call("0", "start", "unknown");
    testcluster_run(&t, 10 * 60000);
    assert_int_equal(entities()->entities_n, 0);
    config()->memory_bytes_max = 1; /* so that the first ticket's turn is lost */
    connect_worker(0, 1);
    testcluster_run(&t, 2000);
    assert_int_equal(runs_n, 0);
    config()->memory_bytes_max = 0;
    await_run(0, 61000);
}

static void a_ticket_does_not_hide_a_task_without_one(void **state)
{
    start_in_each(0, "start");
    call("0", "start", "unknown");
    call("0", "start", "work");
    config()->memory_bytes_max = 8; /* room for one ticket */
    testcluster_run(&t, 5 * 60000);
    assert_int_equal(entities()->entities_n, 0);
    assert_int_equal(queued(), 0); /* the unknown task has the ticket */
    config()->memory_bytes_max = 0;
    connect_worker(0, 1);
    await_run(0, 61000);
}

static void tickets_outlast_a_moment_without_memory(void **state)
{
    enum { ENTITIES = 100 };
    start_in_each(ENTITIES, "start");
    testcluster_run(&t, 10 * 60000);
    config()->memory_bytes_max = 1;
    connect_worker(0, 1);
    testcluster_run(&t, 500);
    assert_int_equal(queued(), ENTITIES);
    config()->memory_bytes_max = 0;
    await_run(0, 1000);
}

static void a_malformed_message_ends_the_worker(void **state)
{
    call("a", "start", "once");
    say(0, "finish", "\"INTERNAL\",7");
    assert_int_equal(workers_ended_n, 1);
    assert_outcomes("a", "UNKNOWN(the attempt was lost: its worker died)[];");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(oversized_values_fail_the_task_without_a_retry),
        JOB_TEST(each_task_has_one_megabyte),
        JOB_TEST(large_results_wait_at_the_runner),
        JOB_TEST(names_and_entities_take_turns),
        JOB_TEST(waiting_tasks_cost_neither_memory_nor_the_store),
        JOB_TEST(waiting_tasks_do_not_fill_a_small_node),
        JOB_TEST(tasks_without_a_place_in_the_queue_still_run),
        JOB_TEST(a_ticket_does_not_hide_a_task_with_another_name),
        JOB_TEST(a_ticket_does_not_hide_a_task_without_one),
        JOB_TEST(tickets_outlast_a_moment_without_memory),
        JOB_TEST(a_malformed_message_ends_the_worker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

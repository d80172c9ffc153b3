/* When and where attempts start, what renews a task's budgets, and what watchers see. */
#include "tests/sim/tasks/jobs.h"

#include "tests/sim/fixtures/topic_scenarios.h"

/* Returns a JSON string of so many KiB. */
static const char *kib(int n)
{
    static char text[300 << 10];
    snprintf(text, sizeof text, "\"%*s\"", (n << 10) - 2, "");
    return text;
}

/* ---- workers ---- */

static uint64_t hello(const char *code, const char *tasks)
{
    char text[256];
    snprintf(text, sizeof text,
             "{\"hello\":{\"protocol\":1,\"slots\":2,\"code\":\"%s\",\"tasks\":[%s]}}", code,
             tasks);
    worker_event(0, ++last_worker, WORKER_FRAME, text);
    testcluster_run(&t, 10);
    return last_worker;
}

static void workers_with_the_newest_code_share_the_attempts(void **state)
{
    hello("new", "{\"name\":\"work\"}");
    hello("new", "{\"name\":\"work\"}");
    call("a", "start", "work");
    call("b", "start", "work");
    assert_int_not_equal(runs[0].worker, runs[1].worker);
    call("c", "fill", "work");
    assert_int_equal(runs_n, 4);
    call("d", "start", "once"); /* only the old code has it */
    assert_int_equal(runs[4].worker, 1);
}

static void invalid_declarations_are_refused(void **state)
{
    call("a", "start", "x");
    hello("", "{\"name\":\"x\"},{\"name\":\"x\"}");
    hello("", "{\"name\":\"x\"},{\"name\":\"a b\"}");
    hello("", "{\"name\":\"x\",\"timeout_ms\":0}");
    hello("", "{\"name\":\"x\",\"attempts\":0}");
    assert_int_equal(workers_ended_n, 4);
    assert_int_equal(runs_n, 0);
    uint64_t valid = hello("", "{\"name\":\"x\"}");
    assert_int_equal(runs[0].worker, valid);
}

static void a_debugger_suspends_the_timeout(void **state)
{
    worker_event(0, 1, WORKER_FRAME, "{\"debug\":[true]}");
    call("a", "start", "brief");
    testcluster_run(&t, 20000);
    say(0, "finish", "\"OK\",1");
    assert_outcomes("a", "OK(1)[];");
}

static void an_earlier_commit_does_not_start_an_attempt(void **state)
{
    call("a", "start", "work");
    call("b", "start", "single");
    call("a", "start", "single");
    t.save_ns = 500 * TESTCLUSTER_MS;
    say(0, "checkpoint", "1");
    say(1, "finish", "\"OK\",1"); /* frees the slot while the checkpoint is being saved */
    testcluster_run(&t, 200);
    assert_int_equal(runs[0].saved_n, 1);
    assert_int_equal(runs_n, 2);
    await_run(2, 2000);
}

/* ---- budgets ---- */

static void a_new_checkpoint_resets_the_lost_attempts(void **state)
{
    call("a", "start", "work");
    for (uint32_t i = 0; i < 20; i++) {
        say(i, "checkpoint", i % 2 == 0 ? "1" : "2");
        worker_event(0, last_worker, WORKER_GONE, "");
        connect_worker(0, 1);
        await_run(i + 1, 100);
    }
}

static void a_checkpoint_reuses_the_space_of_the_last_one(void **state)
{
    call("a", "start", "work");
    for (int i = 0; i < 10; i++)
        say(0, "emit", kib(60));
    say(0, "checkpoint", kib(250));
    say(0, "checkpoint", kib(256));
    assert_int_equal(runs[0].saved_n, 2);
}

static void an_operators_retry_restores_all_attempts(void **state)
{
    kind = "deaf";
    call("a", "start", "work");
    for (uint32_t i = 0; i < 6; i++) {
        await_run(i, 5000);
        say(i, "finish", "\"INTERNAL\",\"bad\"");
        assert_phase(i % 3 == 2 ? "parked" : "backoff");
        operate(true, false);
    }
}

/* ---- watchers ---- */

/* Returns the first 4 KiB of the events since the last poll. */
static const char *poll_events(struct watcher *w)
{
    w->seen[0] = '\0';
    watch_begin(w, 0, 100);
    watch_end(w);
    return w->seen;
}

static void output_omits_silent_and_parked_tasks(void **state)
{
    kind = "deaf";
    call("a", "start", "once");
    assert_string_equal(call("a", "$output", ""), "{\"tasks\":[]}");
    say(0, "emit", "1");
    say(0, "finish", "\"INTERNAL\",\"bad\"");
    assert_phase("parked");
    assert_string_equal(call("a", "$output", ""), "{\"tasks\":[]}");
}

static void a_retry_cuts_the_watchers_output_before_it_emits(void **state)
{
    struct watcher w = watcher_of("job:a");
    call("a", "start", "work");
    poll_events(&w);
    say(0, "emit", "1");
    say(0, "checkpoint", "1");
    say(0, "emit", "2");
    say(0, "finish", "\"INTERNAL\",\"bad\"");
    await_run(1, 2000);
    assert_non_null(strstr(poll_events(&w), "\"attempt\":2,\"from\":1,\"items\":[]"));
}

static void a_large_report_becomes_consecutive_events(void **state)
{
    struct watcher w = watcher_of("job:a");
    call("a", "start", "work");
    poll_events(&w);
    say_now(0, "emit", "1");
    testcluster_run(&t, 5); /* the next two items share a report */
    say_now(0, "emit", "2");
    say(0, "emit", kib(60));
    assert_non_null(strstr(poll_events(&w), "\"from\":2,\"items\":[\" "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(workers_with_the_newest_code_share_the_attempts),
        JOB_TEST(invalid_declarations_are_refused),
        JOB_TEST(a_debugger_suspends_the_timeout),
        JOB_TEST(an_earlier_commit_does_not_start_an_attempt),
        JOB_TEST(a_new_checkpoint_resets_the_lost_attempts),
        JOB_TEST(a_checkpoint_reuses_the_space_of_the_last_one),
        JOB_TEST(an_operators_retry_restores_all_attempts),
        JOB_TEST(output_omits_silent_and_parked_tasks),
        JOB_TEST(a_retry_cuts_the_watchers_output_before_it_emits),
        JOB_TEST(a_large_report_becomes_consecutive_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Tasks that kill their process, and functions that outlast their attempt. The test plays the
 * driver: it starts the processes that the node asks for. */
#include "tests/sim/tasks/jobs.h"

enum { PROCESSES_MAX = 256, RESTART_MS = 100 };

static struct process {
    bool is_spare, is_dead, leaves, exits;
} processes[PROCESSES_MAX];
static bool is_external, starts_spares, spares_fail;
static uint32_t spares_asked_n, replaced_n;
static uint32_t checked_n; /* runs that `live` has seen */

static uint64_t start_process(bool is_spare)
{
    char hello[512];
    snprintf(hello, sizeof hello,
             "{\"hello\":{\"protocol\":1,\"finishes\":true,\"spares\":%s,\"spare\":%s,\"tasks\":["
             "{\"name\":\"work\",\"attempts\":3},{\"name\":\"once\",\"attempts\":1},"
             "{\"name\":\"single\",\"concurrency\":1,\"timeout_ms\":500,\"attempts\":1},"
             "{\"name\":\"serial\",\"concurrency\":1}]}}",
             starts_spares ? "true" : "false", is_spare && is_external ? "true" : "false");
    assert_true(++last_worker < PROCESSES_MAX);
    processes[last_worker] = (struct process){.is_spare = is_spare};
    struct worker_frame *f = worker_frame_new(last_worker, WORKER_FRAME, troupe_bytes_of(hello));
    f->program = !is_external;
    f->is_spare = is_spare && !is_external;
    testcluster_hear_worker(&t, 0, f, t.now.mono_ns + RESTART_MS * TESTCLUSTER_MS);
    return last_worker;
}

static void end_process(uint64_t id)
{
    struct process *p = &processes[id];
    if (p->is_dead)
        return;
    p->is_dead = true;
    worker_event(0, id, WORKER_GONE, "");
    if (!p->is_spare && !p->leaves)
        start_process(false);
}

static void drive(struct testcluster *tc, uint32_t n, struct worker_frame *f)
{
    struct troupe_bytes frame = troupe_bytes(f->bytes, f->len), text;
    bool wants_spare = f->what == WORKER_HELP || worker_frame_is(frame, "spare", &text);
    if (wants_spare)
        assert_int_equal(f->what == WORKER_HELP, !is_external);
    spares_asked_n += wants_spare;
    if (wants_spare && !spares_fail)
        start_process(true);
    if (f->what == WORKER_SUPERSEDED) {
        replaced_n++;
        start_process(false);
        worker_event(0, f->worker, WORKER_LEAVE, "");
    }
    processes[f->worker].leaves |= worker_frame_is(frame, "leave", &text);
    if (worker_frame_is(frame, "exit", &text)) {
        processes[f->worker].exits = true;
        end_process(f->worker);
    }
    if (processes[f->worker].is_dead)
        free(f);
    else
        on_frame(tc, n, f);
}

static void open_with(void **state, bool external, bool spares)
{
    open_jobs(state);
    worker_event(0, 1, WORKER_GONE, "");
    t.on_worker = drive;
    is_external = external;
    starts_spares = spares;
    spares_fail = false;
    spares_asked_n = replaced_n = checked_n = 0;
    start_process(false);
    testcluster_run(&t, 2 * RESTART_MS);
}

static int open_own(void **state)
{
    open_with(state, false, false);
    return 0;
}

static int open_external(void **state)
{
    open_with(state, true, true);
    return 0;
}

/* Lets time pass. The tasks of entities named "bad…" kill their process after `fuse_ms`. */
static void live(uint64_t ms, uint64_t fuse_ms)
{
    for (uint64_t until_ms = now_ms() + ms; now_ms() < until_ms; testcluster_run(&t, 50)) {
        for (; checked_n < runs_n; checked_n++) {
            const struct run *r = &runs[checked_n];
            if (strncmp(r->id, "bad", 3) != 0)
                continue;
            if (now_ms() < r->at_ms + fuse_ms)
                break;
            end_process(r->worker);
        }
    }
}

static uint32_t count_runs(const char *id)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < runs_n; i++)
        n += strcmp(runs[i].id, id) == 0;
    return n;
}

static uint32_t last_run(const char *id)
{
    uint32_t i = runs_n - 1;
    while (strcmp(runs[i].id, id) != 0)
        i--;
    return i;
}

static const char *good(int i)
{
    static char id[16];
    snprintf(id, sizeof id, "good%d", i);
    return id;
}

static void start_good(int from, int to)
{
    for (int i = from; i < to; i++)
        call(good(i), "start", "work");
}

static void finish_good(int n, uint32_t starts_max)
{
    for (int i = 0; i < n; i++) {
        assert_in_range(count_runs(good(i)), 1, starts_max);
        assert_false(processes[runs[last_run(good(i))].worker].is_dead);
        say_now(last_run(good(i)), "finish", "\"OK\",1");
    }
    testcluster_run(&t, 200);
    for (int i = 0; i < n; i++)
        assert_outcomes(good(i), "OK(1)[];");
}

#define KILLED_ALONE "INTERNAL()[];" /* the message is too long to be shown */

/* ---- suspects ---- */

static void the_culprit_uses_up_its_own_attempts(void **state)
{
    start_good(0, 20);
    call("bad", "start", "work");
    live(300, 0);
    call("late", "start", "work");
    assert_int_equal(count_runs("late"), 1);
    assert_false(processes[runs[last_run("late")].worker].is_spare);
    live(15000, 0);
    assert_outcomes("bad", KILLED_ALONE);
    assert_int_equal(count_runs("bad"), 1 + 3);
    assert_int_equal(count_runs("late"), 1);
    finish_good(20, 2);
    for (uint64_t id = 2; id <= last_worker; id++)
        assert_true(!processes[id].is_spare || processes[id].is_dead || processes[id].leaves);
}

static void culprits_are_found_in_a_crowd(void **state)
{
    start_good(0, 20);
    call("bad1", "start", "work");
    start_good(20, 30);
    call("bad2", "start", "work");
    start_good(30, 40);
    live(60000, 3000);
    assert_outcomes("bad1", KILLED_ALONE);
    assert_outcomes("bad2", KILLED_ALONE);
    finish_good(40, 4);
}

/* A finished neighbour may have left a callback that kills the process. */
static void the_last_of_a_group_is_not_blamed(void **state)
{
    enum { N = 20 };
    start_good(0, N);
    end_process(runs[0].worker);
    await_run(2 * N - 1, 15000);
    uint32_t last = last_run(good(0)), neighbours_n = 0;
    for (uint32_t i = N; i < 2 * N; i++) {
        if (i == last)
            continue;
        neighbours_n += runs[i].worker == runs[last].worker;
        say(i, "finish", "\"OK\",1");
    }
    assert_int_not_equal(neighbours_n, 0);
    for (uint32_t i = 0; i < 3; i++) {
        end_process(runs[last_run(good(0))].worker);
        await_run(2 * N + i, 15000);
    }
    say(runs_n - 1, "finish", "\"OK\",1");
    assert_outcomes(good(0), "OK(1)[];");
}

static void a_task_with_one_attempt_is_not_tried_apart(void **state)
{
    call("good", "start", "once");
    call("bad", "start", "once");
    live(5000, 0);
    assert_outcomes("good", "UNKNOWN(the attempt was lost: its worker died)[];");
    assert_int_equal(runs_n, 2);
    assert_int_equal(spares_asked_n, 0);
}

static void a_suspect_stays_one_when_its_entity_reloads(void **state)
{
    spares_fail = true;
    call("bad", "start", "work");
    live(1000, 0);
    assert_int_equal(try_call("bad", "crash", "").status, TROUPE_INTERNAL);
    spares_fail = false;
    await_run(1, 20000);
    assert_true(processes[runs[1].worker].is_spare);
}

static void a_suspect_that_only_fails_returns_to_the_regular_process(void **state)
{
    call("a", "start", "work");
    end_process(runs[0].worker);
    await_run(1, 1000);
    say(1, "finish", "\"INTERNAL\",\"no\"");
    await_run(2, 2000);
    assert_true(processes[runs[1].worker].is_spare);
    assert_false(processes[runs[2].worker].is_spare);
}

static void a_suspect_keeps_its_turn_and_waits_for_a_spare_only_so_long(void **state)
{
    spares_fail = true;
    call("a", "start", "serial");
    call("b", "start", "serial");
    end_process(runs[0].worker);
    testcluster_run(&t, 59000);
    assert_int_equal(runs_n, 1);
    await_run(1, 3000);
    assert_string_equal(runs[1].id, "a");
    assert_in_range(spares_asked_n, 2, 5);
}

static void a_worker_without_spares_retries_at_once(void **state)
{
    open_with(state, true, false);
    call("a", "start", "work");
    end_process(runs[0].worker);
    await_run(1, 2 * RESTART_MS);
    assert_int_equal(spares_asked_n, 0);
}

static void an_uncaught_error_replaces_the_process_and_fails_nobody(void **state)
{
    start_good(0, 2);
    worker_event(0, runs[0].worker, WORKER_FRAME, "{\"uncaught\":[]}");
    testcluster_run(&t, 2 * RESTART_MS);
    start_good(2, 3);
    assert_int_not_equal(runs[2].worker, runs[0].worker);
    finish_good(3, 1);
}

/* ---- functions that outlast their attempt ---- */

static void a_slot_is_free_when_the_function_has_ended(void **state)
{
    static const char *const ways[] = {"timeout", "cancel", "delete", "uncaught", "reload"};
    for (uint32_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        const char *task = i == 0 || i == 3 ? "single" : "serial";
        call(ways[i], "start", task);
        call("next", "start", task);
        if (strcmp(ways[i], "reload") == 0) {
            worker_event(0, runs[2 * i].worker, WORKER_LEAVE, "");
            start_process(false);
            call(ways[i], "cancel", task);
        } else if (strcmp(ways[i], "uncaught") == 0) {
            say(2 * i, "uncaught", "\"INTERNAL\",\"no\"");
            assert_outcomes(ways[i], "INTERNAL(no)[];");
        } else if (i > 0) {
            call(ways[i], ways[i], task);
        }
        testcluster_run(&t, 8000);
        assert_true(runs[2 * i].cancelled);
        assert_int_equal(runs_n, 2 * i + 1);
        say_now(2 * i, "finish", "\"CANCELLED\",\"\"");
        await_run(2 * i + 1, 50);
        say(2 * i + 1, "finish", "\"OK\",1");
    }
}

static void a_stuck_function_ends_with_its_process_after_its_neighbours(void **state)
{
    start_good(0, 1);
    call("stuck", "start", "single");
    call("next", "start", "single");
    testcluster_run(&t, 60000);
    assert_int_equal(replaced_n, !is_external);
    start_good(1, 2);
    assert_int_equal(runs_n, 3);
    assert_false(processes[runs[0].worker].exits);
    finish_good(2, 1);
    await_run(3, 2000);
    assert_true(processes[runs[0].worker].exits);
    assert_string_equal(runs[3].id, "next");
}

static void a_function_that_holds_up_no_task_gets_ten_minutes(void **state)
{
    call("stuck", "start", "single");
    testcluster_run(&t, 590000);
    assert_false(processes[runs[0].worker].leaves || processes[runs[0].worker].exits);
    testcluster_run(&t, 15000);
    assert_true(processes[runs[0].worker].exits);
}

#define OWN(name) cmocka_unit_test_setup_teardown(name, open_own, close_scenario)
#define BOTH(name)                                                                                 \
    OWN(name),                                                                                     \
    {                                                                                              \
        "external: " #name, name, open_external, close_scenario, NULL                              \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(the_culprit_uses_up_its_own_attempts),
        OWN(culprits_are_found_in_a_crowd),
        OWN(the_last_of_a_group_is_not_blamed),
        OWN(a_task_with_one_attempt_is_not_tried_apart),
        OWN(a_suspect_stays_one_when_its_entity_reloads),
        OWN(a_suspect_that_only_fails_returns_to_the_regular_process),
        OWN(a_suspect_keeps_its_turn_and_waits_for_a_spare_only_so_long),
        cmocka_unit_test_teardown(a_worker_without_spares_retries_at_once, close_scenario),
        OWN(an_uncaught_error_replaces_the_process_and_fails_nobody),
        OWN(a_slot_is_free_when_the_function_has_ended),
        BOTH(a_stuck_function_ends_with_its_process_after_its_neighbours),
        BOTH(a_function_that_holds_up_no_task_gets_ten_minutes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

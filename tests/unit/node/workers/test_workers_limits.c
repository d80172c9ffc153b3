/* Invocations find a worker: limits of what is sent ahead of a worker, the time that one has to
 * leave, and invocations that were with a worker which has died. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/workers/workers.h"

enum { INVOCATIONS = 200, SLOTS = 128, MIB = 1 << 20, TIMEOUT_MS = 2000 };

static struct {
    struct arena arena;
    struct self self;
    struct effects fx;
    struct workers ws;
    struct worker_hello hello;
    const struct worker_hello *programs[1];
    struct invocation invocations[INVOCATIONS];
    size_t state_bytes; /* of each invocation */
    uint8_t calls_n;    /* in each invocation; 0: one */
    uint32_t answered_n, declined_n;
    uint32_t results_n; /* of the last answer */
    const struct invocation *blamed;
    uint32_t said_n; /* warnings about the first invocation */
} t;

/* ---- whose invocations they are ---- */

static bool write_invocation(void *owner, struct invocation *r, struct json_text *text,
                             uint64_t *time_ms)
{
    static char state[2 * MIB];
    (void)owner;
    memset(state, 'x', sizeof state);
    json_text_put_string(text, troupe_bytes(state, t.state_bytes));
    r->calls_n = t.calls_n == 0 ? 1 : t.calls_n;
    *time_ms = 10000;
    return true;
}

static void answered(void *owner, struct invocation *r, struct invocation_result *results,
                     uint32_t n)
{
    (void)owner, (void)r, (void)results;
    t.answered_n++;
    t.results_n = n;
}

static void declined(void *owner, struct invocation *r)
{
    (void)owner, (void)r;
    t.declined_n++;
}

static bool asks(void *owner, struct invocation *r, uint64_t number, struct json_scan *s)
{
    (void)owner, (void)r, (void)number, (void)s;
    return true;
}

static void failed(void *owner, struct invocation *r, enum invocation_failure why)
{
    (void)owner;
    assert_int_equal(why, INVOCATION_DEADLY);
    assert_null(t.blamed);
    t.blamed = r;
}

static void says(void *owner, struct invocation *r, struct application_line *line)
{
    (void)owner, (void)line;
    t.said_n += r == &t.invocations[0];
}

/* ---- the worker ---- */

static void hear_from(uint64_t worker, enum worker_frame_what what, const char *text)
{
    struct worker_frame *frame = worker_frame_new(worker, what, troupe_bytes_of(text));
    assert_non_null(frame);
    workers_step(&t.ws, frame);
    free(frame);
}

static void hear(enum worker_frame_what what, const char *text)
{
    hear_from(1, what, text);
}

static void pass(uint64_t ms)
{
    struct runtime_time now = t.fx.now;
    now.mono_ns += ms * NS_PER_MS;
    effects_set_time(&t.fx, now);
    workers_flush(&t.ws);
}

/* Returns how many frames were of that type, and held that text; *worker: for whom the last one is.
 */
static uint32_t take_for(uint64_t *worker, enum worker_frame_what what, const char *text)
{
    uint32_t n = 0;
    struct worker_frame *frame = workers_take(&t.ws);
    while (frame != NULL) {
        struct worker_frame *next = frame->next;
        if (frame->what == what && memmem(frame->bytes, frame->len, text, strlen(text)) != NULL) {
            *worker = frame->worker;
            n++;
        }
        free(frame);
        frame = next;
    }
    return n;
}

static uint32_t take(enum worker_frame_what what, const char *text)
{
    uint64_t worker;
    return take_for(&worker, what, text);
}

static void answer_from(uint64_t worker, uint64_t number)
{
    char text[64];
    snprintf(text, sizeof text, "{\"done\":[[%llu,[]]]}", (unsigned long long)number);
    hear_from(worker, WORKER_FRAME, text);
}

static void answer(uint64_t number)
{
    answer_from(1, number);
}

static const char hello[] = "{\"protocol\":1,\"kinds\":[{\"name\":\"jar\",\"methods\":"
                            "[{\"name\":\"put\"}]}]}";

static void begin(uint64_t worker)
{
    char frame[256];
    snprintf(frame, sizeof frame, "{\"hello\":%s}", hello);
    hear_from(worker, WORKER_FRAME, frame);
    assert_int_equal(take(WORKER_FRAME, "welcome"), 1);
}

static int set_up(void **state)
{
    char why[WORKER_WHY_BYTES];
    (void)state;
    memset(&t, 0, sizeof t);
    arena_init(&t.arena, 0, 0);
    assert_int_equal(worker_hello_read(&t.arena, troupe_bytes_of(hello), &(struct troupe_kind){0},
                                       &t.hello, why),
                     0);
    t.programs[0] = &t.hello;
    t.self.arena = &t.arena;
    t.self.config = (struct runtime_config){.name = "n1",
                                            .cluster = "test",
                                            .programs = t.programs,
                                            .programs_n = 1,
                                            .worker_timeout_ms = TIMEOUT_MS};
    t.fx.self = &t.self;
    effects_init(&t.fx);
    effects_set_time(&t.fx, (struct runtime_time){.mono_ns = NS_PER_S, .wall_ms = 1});
    t.ws.self = &t.self;
    t.ws.fx = &t.fx;
    t.ws.owner = (struct invocation_owner){.write = write_invocation,
                                           .answered = answered,
                                           .declined = declined,
                                           .failed = failed,
                                           .asks = asks,
                                           .says = says};
    assert_int_equal(workers_init(&t.ws), 0);
    for (size_t i = 0; i < INVOCATIONS; i++)
        invocation_init(&t.invocations[i]);
    begin(1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    workers_close(&t.ws);
    effects_close(&t.fx);
    arena_close(&t.arena);
    return 0;
}

static void ask_all(size_t state_bytes)
{
    t.state_bytes = state_bytes;
    for (size_t i = 0; i < INVOCATIONS; i++)
        invocation_ask(&t.ws, &t.invocations[i]);
    for (int i = 0; i < 10; i++) /* a frame waits a moment behind others */
        pass(2);
}

/* ---- what is sent ahead ---- */

static void small_invocations_fill_the_slots(void **state)
{
    (void)state;
    ask_all(100);
    assert_int_equal(t.ws.programs[0].out_n, SLOTS);
}

/* Whom they ask may need the same worker. */
static void who_asks_others_needs_no_slot(void **state)
{
    (void)state;
    ask_all(10);
    assert_int_equal(t.ws.programs[0].out_n, SLOTS);
    for (int i = 1; i <= 20; i++) {
        char text[64];
        snprintf(text, sizeof text, "{\"call\":[[%d,%d],[%d,%d]]}", i, i, 100 + i, i);
        hear(WORKER_FRAME, text);
    }
    pass(2);
    assert_int_equal(t.ws.programs[0].out_n, SLOTS + 20);
    answer(1);
    answer(SLOTS);
    pass(2);
    assert_int_equal(t.ws.programs[0].out_n, SLOTS + 20 - 2 + 1);
}

static void large_ones_wait_for_answers(void **state)
{
    (void)state;
    ask_all(MIB);
    assert_int_equal(t.ws.programs[0].out_n, 4);
    assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 4);
    answer(t.invocations[0].number);
    pass(2);
    assert_int_equal(t.answered_n, 1);
    assert_int_equal(t.ws.programs[0].out_n, 4);
    assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 1);
}

/* A worker may answer two frames in one: then it has none, and the next one does not wait. */
static void whoever_has_answered_all_is_not_kept_waiting(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++) {
        char text[80];
        for (size_t k = 0; k < 2; k++) {
            invocation_ask(&t.ws, &t.invocations[k]);
            pass(0);
        }
        assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 2);
        invocation_ask(&t.ws, &t.invocations[2]);
        pass(0);
        assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 0); /* a third one waits */
        snprintf(text, sizeof text, "{\"done\":[[%llu,[]],[%llu,[]]]}",
                 (unsigned long long)t.invocations[0].number,
                 (unsigned long long)t.invocations[1].number);
        hear(WORKER_FRAME, text);
        pass(0);
        assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 1);
        answer(t.invocations[2].number);
        pass(2);
    }
}

/* ---- invocations whose worker has died ---- */

static void who_leaves_gets_none_of_them(void **state)
{
    uint64_t first, second;
    (void)state;
    begin(2);
    invocation_ask(&t.ws, &t.invocations[0]);
    pass(2);
    assert_int_equal(take_for(&first, WORKER_FRAME, "{\"do\":"), 1);
    hear_from(3 - first, WORKER_FRAME, "{\"leave\":[]}");
    hear_from(first, WORKER_GONE, "");
    pass(2);
    assert_int_equal(take(WORKER_FRAME, "{\"do\":"), 0);
    begin(3);
    pass(2);
    assert_int_equal(take_for(&second, WORKER_FRAME, "{\"do\":"), 1);
    assert_int_equal(second, 3);
}

/* The worker that has one of them gets nothing else; the others get what comes. */
static void they_are_asked_one_by_one(void **state)
{
    uint64_t worker;
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    hear(WORKER_GONE, "");
    begin(2);
    begin(3);
    take(WORKER_FRAME, "");
    pass(2);
    assert_int_equal(take_for(&worker, WORKER_FRAME, "{\"do\":"), 1);
    assert_int_equal(t.ws.programs[0].out_n, 1);
    invocation_ask(&t.ws, &t.invocations[2]);
    pass(2);
    uint64_t other;
    assert_int_equal(take_for(&other, WORKER_FRAME, "{\"do\":"), 1);
    assert_int_not_equal(other, worker);
    for (size_t i = 0; i < 2; i++) {
        char text[64];
        uint64_t number =
            t.invocations[i].number != 0 ? t.invocations[i].number : t.invocations[1].number;
        snprintf(text, sizeof text, "{\"done\":[[%llu,[]]]}", (unsigned long long)number);
        hear_from(worker, WORKER_FRAME, text);
        pass(2);
    }
    assert_int_equal(t.answered_n, 2);
    assert_int_equal(t.ws.programs[0].waiting_n, 0);
    assert_int_equal(t.ws.programs[0].out_n, 1);
}

/* Has the first invocation's handler ask another entity, in this worker. */
static void ask_another(uint64_t worker)
{
    char text[64];
    snprintf(text, sizeof text, "{\"call\":[[1,%llu]]}",
             (unsigned long long)t.invocations[0].number);
    hear_from(worker, WORKER_FRAME, text);
    pass(2);
}

static void expect_with_worker(bool first, bool second, bool third)
{
    assert_int_equal(t.invocations[0].worker != NULL, first);
    assert_int_equal(t.invocations[1].worker != NULL, second);
    assert_int_equal(t.invocations[2].worker != NULL, third);
}

/* An invocation that waits for another entity may wait for the invocation that is next. */
static void who_waits_lets_the_next_one_in(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    hear(WORKER_GONE, "");
    begin(2);
    invocation_ask(&t.ws, &t.invocations[2]); /* nobody suspects this one */
    pass(2);
    expect_with_worker(true, false, false);
    ask_another(2);
    expect_with_worker(true, true, false);
    workers_answer(&t.ws, &t.invocations[0], 1, (struct rpc_error){.text = troupe_bytes_of("1")});
    answer_from(2, t.invocations[1].number);
    pass(2);
    expect_with_worker(true, false, false); /* the first one runs again */
    ask_another(2);
    expect_with_worker(true, false, true);
}

static void who_waits_is_not_to_blame(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    hear(WORKER_GONE, "");
    for (uint64_t worker = 2; worker < 4; worker++) {
        assert_null(t.blamed);
        begin(worker);
        pass(2);
        if (t.invocations[0].worker != NULL)
            ask_another(worker);
        expect_with_worker(true, true, false);
        hear_from(worker, WORKER_GONE, "");
    }
    assert_ptr_equal(t.blamed, &t.invocations[1]);
}

/* Invocations that take long run side by side in the end, unless that has ended a worker. */
static void they_are_alone_for_a_while(void **state)
{
    static const uint64_t alone_ms[] = {50, 200};
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    hear(WORKER_GONE, "");
    for (uint64_t i = 0; i < 2; i++) {
        begin(2 + i);
        pass(0);
        expect_with_worker(true, false, false);
        pass(alone_ms[i] - 1);
        expect_with_worker(true, false, false);
        pass(1);
        expect_with_worker(true, true, false);
        pass(alone_ms[i]);
        hear_from(2 + i, WORKER_GONE, "");
    }
    assert_null(t.blamed);
}

/* ---- handlers that do not return ---- */

/* Passes time in which the node looks at its workers. */
static void wait_looks(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        pass(100);
}

static void decline_after(const struct invocation *r)
{
    char text[64];
    snprintf(text, sizeof text, "{\"decline\":[%llu]}", (unsigned long long)r->number);
    hear(WORKER_FRAME, text);
}

/* The first invocation blocks the worker, which also has the second one. The third comes later. */
static void expect_relief(const char *word)
{
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    uint64_t second = t.invocations[1].number;
    pass(20);
    invocation_ask(&t.ws, &t.invocations[2]);
    wait_looks(3);
    if (word != NULL)
        hear(WORKER_FRAME, word);
    wait_looks(3);
    expect_with_worker(true, true, false);
    assert_true(take(WORKER_HELP, "") > 0);
    begin(2);
    wait_looks(1);
    assert_int_equal(take(WORKER_HELP, ""), 0);
    expect_with_worker(true, true, true);
    assert_ptr_not_equal(t.invocations[2].worker, t.invocations[0].worker);
    wait_looks(10);
    assert_int_equal(t.invocations[1].number, second); /* the worker may have started it */
    assert_int_equal(take(WORKER_FRAME, "cancel"), 0);
    assert_int_equal(t.said_n, 1);
    answer(t.invocations[0].number);
    answer(second);
    assert_int_equal(t.answered_n, 2);
}

static void others_relieve_who_is_silent(void **state)
{
    (void)state;
    expect_relief(NULL);
}

static void others_relieve_who_says_so(void **state)
{
    (void)state;
    expect_relief("{\"busy\":[1]}");
}

static void a_silent_worker_gets_invocations_after_its_pong(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    pass(2);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    assert_int_equal(take(WORKER_FRAME, "ping"), 1); /* the first regular one */
    hear(WORKER_FRAME, "{\"pong\":[]}");
    invocation_ask(&t.ws, &t.invocations[2]);
    pass(11);
    pass(1);
    expect_with_worker(true, true, false);
    assert_int_equal(take(WORKER_FRAME, "ping"), 1);
    hear(WORKER_FRAME, "{\"pong\":[]}");
    pass(1);
    expect_with_worker(true, true, true);
}

static void the_first_worker_to_speak_gets_only_its_share(void **state)
{
    (void)state;
    begin(2);
    for (size_t i = 0; i < 2; i++) {
        invocation_ask(&t.ws, &t.invocations[i]);
        pass(2);
    }
    pass(20);
    for (size_t i = 2; i < 10; i++)
        invocation_ask(&t.ws, &t.invocations[i]);
    for (uint64_t worker = 1; worker <= 2; worker++) {
        hear_from(worker, WORKER_FRAME, "{\"pong\":[]}");
        pass(2);
        pass(2);
        assert_int_equal(t.ws.programs[0].waiting_n, 8 - 4 * worker);
    }
}

static void declined_invocations_go_first_and_to_another_worker(void **state)
{
    (void)state;
    for (size_t i = 0; i < 4; i++)
        invocation_ask(&t.ws, &t.invocations[i]);
    pass(2);
    pass(20);
    invocation_ask(&t.ws, &t.invocations[4]);
    decline_after(&t.invocations[1]);
    pass(1);
    assert_int_equal(t.declined_n, 2);
    assert_int_equal(take(WORKER_FRAME, "{\"declined\":[]}"), 1);
    expect_with_worker(true, true, false);
    wait_looks(1);
    assert_true(take(WORKER_HELP, "") > 0);
    begin(2);
    pass(1);
    assert_ptr_not_equal(t.invocations[2].worker, t.invocations[1].worker);
    for (size_t i = 2; i < 5; i++) {
        assert_true(t.invocations[i].number > t.invocations[i - 1].number);
        assert_false(t.invocations[i].again);
    }
    assert_int_equal(t.ws.programs[0].again_n, 0);
}

static void a_worker_that_has_declined_serves_again_after_its_pong(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    take(WORKER_FRAME, "");
    decline_after(&t.invocations[0]);
    pass(1);
    expect_with_worker(true, false, false);
    assert_int_equal(take(WORKER_FRAME, "ping"), 1);
    hear(WORKER_FRAME, "{\"pong\":[]}");
    pass(1);
    expect_with_worker(true, true, false);
}

/* Has a worker say that an invocation holds up its others. */
static void hold(uint64_t worker, const struct invocation *r)
{
    char text[64];
    snprintf(text, sizeof text, "{\"busy\":[%llu]}", (unsigned long long)r->number);
    hear_from(worker, WORKER_FRAME, text);
}

static void who_is_alone_holds_up_nobody(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    pass(2);
    wait_looks(10);
    assert_int_equal(take(WORKER_HELP, ""), 0);
}

/* Several invocations that each take a while are no reason for a warning. */
static void each_holder_has_its_own_time(void **state)
{
    (void)state;
    for (size_t i = 3; i-- > 0;)
        invocation_ask(&t.ws, &t.invocations[i]);
    pass(2);
    for (size_t i = 2; i-- > 0;) {
        hold(1, &t.invocations[i]);
        wait_looks(3);
        assert_int_equal(t.said_n, 0);
    }
    wait_looks(1);
    assert_int_equal(t.said_n, 1);
}

/* The worker has said that it is the second one, and is silent since. */
static void what_a_silent_worker_has_said_last_counts(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    hold(1, &t.invocations[1]);
    wait_looks(21);
    assert_false(invocation_is_running(&t.invocations[0]));
    assert_true(invocation_is_running(&t.invocations[1]));
}

/* Which of its calls takes too long is found out by asking them one at a time. */
static void calls_that_are_late_are_asked_one_by_one(void **state)
{
    (void)state;
    t.calls_n = 2;
    invocation_ask(&t.ws, &t.invocations[0]);
    pass(2);
    uint64_t number = t.invocations[0].number;
    for (int i = 0; i < 152; i++) {
        hear(WORKER_FRAME, "{\"pong\":[]}");
        wait_looks(1);
    }
    assert_int_equal(take(WORKER_FRAME, "{\"cancel\":"), 1);
    assert_int_equal(t.invocations[0].single_n, 2);
    assert_true(t.invocations[0].number > number);
}

/* A worker that answers pings has handlers that only wait for something. */
static void who_answers_needs_no_help(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    invocation_ask(&t.ws, &t.invocations[1]);
    pass(2);
    for (int i = 0; i < 30; i++) {
        wait_looks(1);
        hear(WORKER_FRAME, "{\"pong\":[]}");
    }
    begin(2);
    wait_looks(1);
    assert_int_equal(take(WORKER_HELP, ""), 0);
    assert_ptr_equal(t.invocations[0].worker, t.invocations[1].worker);
    invocation_ask(&t.ws, &t.invocations[2]);
    pass(2);
    assert_non_null(t.invocations[2].worker);
}

/* ---- a suspended node ---- */

static void answers_wait_for_the_end_of_a_suspension(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++)
        invocation_ask(&t.ws, &t.invocations[i]);
    pass(2);
    t.self.phase = RUNTIME_SUSPENDED;
    hear(WORKER_FRAME,
         "{\"done\":[[1,[]], [2,[[\"durable\",1,{},[]],[\"failed\",\"x\"]]],[3,[]]]}");
    hear(WORKER_GONE, "");
    wait_looks(20);
    assert_int_equal(t.answered_n, 0);
    assert_true(invocation_is_sent(&t.invocations[0]));
    assert_true(workers_next_ns(&t.ws) > t.fx.now.mono_ns);
    invocation_recall(&t.ws, &t.invocations[2]);
    assert_false(invocation_is_asked(&t.invocations[2]));
    t.self.phase = RUNTIME_SERVING;
    assert_int_equal(workers_next_ns(&t.ws), t.fx.now.mono_ns);
    pass(0);
    assert_int_equal(t.answered_n, 2);
    assert_int_equal(t.results_n, 2);
    assert_false(invocation_is_asked(&t.invocations[1]));
    assert_int_equal(t.ws.programs[0].waiting_n, 0);
}

/* ---- leaving ---- */

static void look(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 250) {
        hear(WORKER_FRAME, "{\"pong\":[]}");
        pass(250);
    }
}

static void who_was_told_to_leave_ends_soon(void **state)
{
    (void)state;
    look(3ull * TIMEOUT_MS);
    hear(WORKER_LEAVE, "");
    assert_int_equal(take(WORKER_FRAME, "leave"), 1);
    look(TIMEOUT_MS);
    assert_int_equal(take(WORKER_END, ""), 0);
    look(500);
    assert_int_equal(take(WORKER_END, "did not exit"), 1);
}

static void what_it_has_is_waited_for(void **state)
{
    (void)state;
    invocation_ask(&t.ws, &t.invocations[0]);
    pass(2);
    hear(WORKER_LEAVE, "");
    look(3ull * TIMEOUT_MS);
    assert_int_equal(take(WORKER_END, ""), 0);
    answer(t.invocations[0].number);
    look(TIMEOUT_MS);
    assert_int_equal(take(WORKER_END, ""), 0);
    look(500);
    assert_int_equal(take(WORKER_END, "did not exit"), 1);
}

/* ---- what is no message ---- */

static void who_breaks_the_protocol_is_told_how(void **state)
{
    static const char *const all[][2] = {
        {"{'done':[]}", "invalid protocol message: invalid JSON at byte 2: 'done':[]}"},
        {"{\"done\":[[1", "invalid protocol message: the JSON ends too early, after 11 bytes"},
        {"[]", "invalid protocol message: expected an object with one member"},
        {"{\"done\":1}", "a malformed 'done' message"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        begin(10 + i);
        hear_from(10 + i, WORKER_FRAME, all[i][0]);
        assert_int_equal(take(WORKER_CLOSE, all[i][1]), 1);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(small_invocations_fill_the_slots),
        TEST(who_asks_others_needs_no_slot),
        TEST(large_ones_wait_for_answers),
        TEST(whoever_has_answered_all_is_not_kept_waiting),
        TEST(who_leaves_gets_none_of_them),
        TEST(they_are_asked_one_by_one),
        TEST(they_are_alone_for_a_while),
        TEST(who_waits_lets_the_next_one_in),
        TEST(who_waits_is_not_to_blame),
        TEST(others_relieve_who_is_silent),
        TEST(others_relieve_who_says_so),
        TEST(who_is_alone_holds_up_nobody),
        TEST(each_holder_has_its_own_time),
        TEST(what_a_silent_worker_has_said_last_counts),
        TEST(a_silent_worker_gets_invocations_after_its_pong),
        TEST(the_first_worker_to_speak_gets_only_its_share),
        TEST(declined_invocations_go_first_and_to_another_worker),
        TEST(a_worker_that_has_declined_serves_again_after_its_pong),
        TEST(answers_wait_for_the_end_of_a_suspension),
        TEST(calls_that_are_late_are_asked_one_by_one),
        TEST(who_answers_needs_no_help),
        TEST(who_was_told_to_leave_ends_soon),
        TEST(what_it_has_is_waited_for),
        TEST(who_breaks_the_protocol_is_told_how),
    };
    return cmocka_run_group_tests_name("workers_limits", tests, NULL, NULL);
}

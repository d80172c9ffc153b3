/* The test kit: calls, time, messages, faults. */
#include <time.h>

#include "probe.h"
#include "troupe/error.h"

static int open_it(void **state)
{
    *state = open_seen();
    return 0;
}

static int close_it(void **state)
{
    struct seen *seen = *state;
    bool clean = seen->mistake[0] == '\0';
    close_seen(seen);
    return clean ? 0 : -1;
}

#define WORLD(state) (((struct seen *)*(state))->w)

/* ---- calls ---- */

static void a_retry_gets_the_first_answer(void **state)
{
    struct world *w = WORLD(state);
    assert_int_equal(tell(w, "probe/1", "set", 5, "x"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(w->ack, TROUPE_ACK_MEMORY);
    assert_string_equal(world_reply_json(w), "{\"value\":\"5\",\"note\":\"eA==\"}");
    assert_int_equal(world_retry(w), TROUPE_OK);
    assert_int_equal(w->outcome, WORLD_NOT_RUN);
    assert_int_equal(((const Counter__State *)world_reply(w))->value, 5);
    assert_string_equal(world_state_json(w, "probe/1"), "{\"value\":\"5\",\"note\":\"eA==\"}");
    assert_null(world_state(w, "probe/2"));
}

static void a_crash_goes_back_to_the_saved_state(void **state)
{
    struct world *w = WORLD(state);
    assert_int_equal(tell(w, "probe/1", "set_durable", 1, ""), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    assert_int_equal(tell(w, "probe/1", "set", 2, ""), TROUPE_OK);
    assert_int_equal(tell(w, "probe/1", "crash", 0, ""), TROUPE_INTERNAL);
    assert_int_equal(w->outcome, TROUPE_CRASH);
    assert_says(w->text, "as it was told");
    assert_true(world_logged(w, "as it was told"));
    assert_int_equal(value_of(w, "probe/1"), 1);
    assert_int_equal(tell(w, "probe/1", "set", 2, ""), TROUPE_OK);
    world_crash(w, "probe/1");
    assert_int_equal(value_of(w, "probe/1"), 1);
}

/* ---- time ---- */

static void time_passes_as_the_test_says(void **state)
{
    struct world *w = WORLD(state);
    uint64_t begun = world_now_ms(w);
    assert_int_equal(tell(w, "probe/1", "wake", 5000, ""), TROUPE_OK);
    assert_int_equal(world_timer(w, "probe/1", 0)->tag, 5);
    assert_int_equal(world_timer(w, "probe/1", 0)->due_ms, 5000);
    assert_null(world_timer(w, "probe/1", 1));
    world_advance(w, 4900);
    assert_int_equal(value_of(w, "probe/1"), 0);
    world_advance(w, 200);
    assert_int_equal(value_of(w, "probe/1"), 1);
    assert_string_equal(world_last(w, "probe/1")->what, "(timer)");
    assert_int_equal(world_last(w, "probe/1")->outcome, TROUPE_DIRTY);
    assert_true(world_is_running(w, "probe/1"));
    world_advance(w, 700000); /* it is idle, after its state was saved */
    assert_false(world_is_running(w, "probe/1"));
    assert_int_equal(value_of(w, "probe/1"), 1);
    assert_in_range(world_now_ms(w) - begun, 705100, 705200);
}

static void dirty_states_are_saved_after_a_while(void **state)
{
    struct world *w = WORLD(state);
    assert_int_equal(tell(w, "probe/1", "set", 2, ""), TROUPE_OK);
    world_crash(w, NULL);
    assert_int_equal(value_of(w, "probe/1"), 0);
    assert_int_equal(tell(w, "probe/1", "set", 2, ""), TROUPE_OK);
    world_advance(w, 11000);
    world_crash(w, NULL);
    assert_int_equal(value_of(w, "probe/1"), 2);
}

/* ---- messages ---- */

static void messages_are_written_down(void **state)
{
    struct world *w = WORLD(state);
    assert_int_equal(tell(w, "probe/1", "ask", 5, "2"), TROUPE_OK);
    world_advance(w, 10);
    const struct world_message *m = world_sent(w, 0);
    assert_string_equal(m->from, "probe/1");
    assert_string_equal(m->to, "probe/2");
    assert_string_equal(m->method, "set");
    assert_true(m->is_call && !m->is_reply);
    assert_int_equal(((const Counter__State *)m->message)->value, 5);
    m = world_sent(w, 1);
    assert_string_equal(m->to, "probe/1");
    assert_string_equal(m->method, "set");
    assert_true(m->is_reply);
    assert_int_equal(((const Counter__State *)m->message)->value, 5);
    assert_null(world_sent(w, 2));
    assert_int_equal(value_of(w, "probe/1"), 5);
    assert_int_equal(value_of(w, "probe/2"), 5);
    world_forget(w);
    assert_null(world_sent(w, 0));
}

static void timers_are_shown_as_they_will_fire(void **state)
{
    struct world *w = WORLD(state);
    static const char *const tags[] = {"b", "c", "a"};
    static const uint64_t due_ms[] = {200, 300, 100};
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(tell(w, "probe/1", "wake", due_ms[i], tags[i]), TROUPE_OK);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(world_timer(w, "probe/1", i)->tag, 'a' + i);
}

static void messages_get_lost(void **state)
{
    struct world *w = WORLD(state);
    world_lose(w, "probe/2", 1);
    assert_int_equal(tell(w, "probe/1", "tell", 6, "20"), TROUPE_OK); /* is another one */
    world_advance(w, 10);
    assert_int_equal(value_of(w, "probe/20"), 6);
    assert_int_equal(tell(w, "probe/1", "ask", 5, "2"), TROUPE_OK);
    world_advance(w, 990);
    assert_int_equal(value_of(w, "probe/1"), 0);
    world_advance(w, 20);
    assert_int_equal(value_of(w, "probe/1"), 1000 + TROUPE_DEADLINE_EXCEEDED);
    assert_int_equal(value_of(w, "probe/2"), 0);
    assert_int_equal(tell(w, "probe/3", "tell", 6, "2"), TROUPE_OK);
    world_advance(w, 10);
    assert_int_equal(value_of(w, "probe/2"), 6);
    world_lose(w, "probe/1", 1); /* the answer */
    assert_int_equal(tell(w, "probe/1", "ask", 7, "2"), TROUPE_OK);
    world_advance(w, 10);
    assert_int_equal(value_of(w, "probe/2"), 7);
    assert_int_equal(value_of(w, "probe/1"), 1000 + TROUPE_DEADLINE_EXCEEDED);
}

static void messages_are_late_and_overtaken(void **state)
{
    struct world *w = WORLD(state);
    world_delay(w, "probe", 1, 300);
    tell(w, "probe/1", "tell", 5, "2");
    tell(w, "probe/1", "tell", 6, "2");
    world_advance(w, 290);
    assert_int_equal(value_of(w, "probe/2"), 6);
    world_advance(w, 20);
    assert_int_equal(value_of(w, "probe/2"), 5);
}

static void calls_are_refused(void **state)
{
    struct world *w = WORLD(state);
    world_refuse(w, NULL, 1, TROUPE_NOT_FOUND, "no");
    tell(w, "probe/1", "ask", 5, "2");
    world_advance(w, 10);
    assert_int_equal(value_of(w, "probe/1"), 1000 + TROUPE_NOT_FOUND);
    assert_null(world_state(w, "probe/2"));
    world_fail_sends(w, "probe/2", 1, TROUPE_ENOMEM);
    assert_int_equal(tell(w, "probe/1", "tell", 5, "2"), TROUPE_UNAVAILABLE);
    assert_int_equal(tell(w, "probe/1", "tell", 5, "2"), TROUPE_OK);
}

/* ---- commits ---- */

static void commits_fail_and_take_long(void **state)
{
    struct world *w = WORLD(state);
    Counter__State r = COUNTER__STATE__INIT;
    r.value = 3;
    world_delay_commits(w, 500);
    uint64_t begun = world_now_ms(w);
    uint64_t slow = world_begin(w, "probe/1", "set_durable", &r);
    world_advance(w, 400);
    assert_false(world_is_answered(w, slow));
    assert_int_equal(tell(w, "probe/2", "set", 3, ""), TROUPE_OK);
    assert_int_equal(world_wait(w, slow), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_in_range(world_now_ms(w) - begun, 500, 510);

    world_delay_commits(w, 0);
    world_fail_commits(w, 2);
    begun = world_now_ms(w);
    assert_int_equal(tell(w, "probe/1", "set_durable", 4, ""), TROUPE_OK);
    assert_true(world_now_ms(w) - begun > 20); /* it was tried again */
    world_crash(w, NULL);
    assert_int_equal(value_of(w, "probe/1"), 4);
}

static void a_call_outlives_its_node(void **state)
{
    struct world *w = WORLD(state);
    Counter__State r = COUNTER__STATE__INIT;
    r.value = 3;
    world_delay_commits(w, 500);
    uint64_t lost = world_begin(w, "probe/1", "set_durable", &r);
    world_delay_commits(w, 0);
    world_crash(w, NULL);
    assert_int_equal(world_wait(w, lost), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    lost = world_begin(w, "probe/1", "set_durable", &r);
    world_handoff(w);
    assert_int_equal(world_wait(w, lost), TROUPE_OK);
    assert_int_equal(value_of(w, "probe/1"), 3);
}

/* ---- figures ---- */

static void the_same_seed_tells_the_same_scenario(void **state)
{
    uint64_t ends[3];
    for (uint64_t i = 0; i < 3; i++) {
        struct world *w = world_open_seeded(WORLD_KINDS(&probe_kind), i == 2 ? 9 : 8);
        world_fail_commits(w, 5);
        assert_int_equal(tell(w, "probe/1", "set_durable", 4, ""), TROUPE_OK);
        ends[i] = w->p == NULL ? 0 : world_now_ms(w);
        world_close(w);
    }
    assert_int_equal(ends[0], ends[1]);
    assert_int_not_equal(ends[0], ends[2]);
}

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void many_calls_are_quick(void **state)
{
    enum { CALLS = 10000 };
    struct world *w = WORLD(state);
    char name[32];
    double begun = now_s();
    for (int i = 0; i < CALLS; i++) {
        snprintf(name, sizeof name, "probe/%d", i % 1000);
        assert_int_equal(tell(w, name, "set", (uint64_t)i, "note"), TROUPE_OK);
    }
    print_message("%d calls to 1,000 entities: %.3f s\n", CALLS, now_s() - begun);
    assert_int_equal(value_of(w, "probe/999"), CALLS - 1);
    const struct world_run *slowest = world_slowest(w);
    assert_string_equal(slowest->what, "set");
    assert_true(slowest->ns > 0);
#ifdef __SANITIZE_ADDRESS__
    assert_int_equal(world_last(w, "probe/1")->allocations, 1); /* the note */
#endif
}

int main(void)
{
#define SEEN(test) cmocka_unit_test_setup_teardown(test, open_it, close_it)
    const struct CMUnitTest tests[] = {
        SEEN(a_retry_gets_the_first_answer),
        SEEN(a_crash_goes_back_to_the_saved_state),
        SEEN(time_passes_as_the_test_says),
        SEEN(dirty_states_are_saved_after_a_while),
        SEEN(messages_are_written_down),
        SEEN(timers_are_shown_as_they_will_fire),
        SEEN(messages_get_lost),
        SEEN(messages_are_late_and_overtaken),
        SEEN(calls_are_refused),
        SEEN(commits_fail_and_take_long),
        SEEN(a_call_outlives_its_node),
        cmocka_unit_test(the_same_seed_tells_the_same_scenario),
        SEEN(many_calls_are_quick),
    };
    return cmocka_run_group_tests_name("kit", tests, NULL, NULL);
}

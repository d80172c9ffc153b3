/* The test kit finds a planted mistake of each sort. */
#include "probe.h"

static int open_it(void **state)
{
    *state = open_seen();
    return 0;
}

static int close_it(void **state)
{
    close_seen(*state);
    return 0;
}

/* ---- what handlers say ---- */

static void a_hidden_change_is_found(void **state)
{
    struct seen *seen = *state;
    tell(seen->w, "probe/1", "set", 3, "");
    assert_string_equal(seen->mistake, "");
    tell(seen->w, "probe/1", "set_silently", 3, "");
    assert_string_equal(seen->mistake, "");
    tell(seen->w, "probe/1", "set_silently", 4, "");
    assert_says(seen->mistake, "probe/1: set_silently returned TROUPE_UNCHANGED");
    assert_says(seen->mistake, "{\"value\":\"3\"} to {\"value\":\"4\"}");
}

static void a_read_that_writes_is_found(void **state)
{
    struct seen *seen = *state;
    tell(seen->w, "probe/1", "read", 3, "");
    assert_string_equal(seen->mistake, "");
    tell(seen->w, "probe/1", "read_and_set", 3, "");
    assert_says(seen->mistake, "read_and_set is a TROUPE_METHOD_READ");
}

static void transient_changes_are_no_mistake(void **state)
{
    struct seen *seen = *state;
    assert_int_equal(tell(seen->w, "probe/1", "set_transient", 3, ""), TROUPE_OK);
    assert_int_equal(tell(seen->w, "probe/1", "read", 0, ""), TROUPE_OK);
    assert_int_equal(((const Counter__State *)world_reply(seen->w))->value, 3);
    assert_string_equal(seen->mistake, "");
}

static jmp_buf left;

static void leave(struct world *w, const char *text)
{
    longjmp(left, 1);
}

static void a_listener_may_leave(void **state)
{
    struct seen *seen = *state;
    seen->w->on_mistake = leave;
    if (setjmp(left) == 0) {
        tell(seen->w, "probe/1", "set_silently", 4, "");
        fail_msg("it has not left");
    }
    assert_int_equal(tell(seen->w, "probe/1", "read", 0, ""), TROUPE_OK);
}

/* ---- states ---- */

static void a_state_that_is_not_whole_is_found(void **state)
{
    struct seen *seen = *state;
    tell(seen->w, "restless/1", "set", 3, "");
    assert_string_equal(seen->mistake, "");
    tell(seen->w, "restless/1", "set", 3, "x");
    assert_says(seen->mistake,
                "restless/1, after set: the state changed in a save/start round trip");
    assert_says(seen->mistake, "{\"value\":\"4\",\"note\":\"eA==\"} became {\"value\":\"5\"");
}

static void a_state_that_does_not_start_is_found(void **state)
{
    struct seen *seen = *state;
    tell(seen->w, "strict/1", "set", 99, "");
    assert_string_equal(seen->mistake, "");
    tell(seen->w, "strict/1", "set", 100, "");
    assert_says(seen->mistake, "strict/1, after set: cannot start from its own saved state");
    assert_says(seen->mistake, "100 is too much");
}

/* ---- messages ---- */

static void messages_to_nobody_are_found(void **state)
{
    struct seen *seen = *state;
    assert_int_equal(tell(seen->w, "probe/1", "tell_nobody", 1, "9"), TROUPE_UNAVAILABLE);
    assert_says(seen->mistake, "\"set\" to stock/9, but this world has no kind \"stock\"");
    assert_int_equal(tell(seen->w, "probe/1", "tell_nonsense", 1, "9"), TROUPE_UNAVAILABLE);
    assert_says(seen->mistake, "\"nonsense\" to probe/9, whose kind has no such method");
}

static void a_timer_that_nobody_hears_is_found(void **state)
{
    struct seen *seen = *state;
    tell(seen->w, "strict/1", "wake", 5, "");
    assert_string_equal(seen->mistake, "");
    world_advance(seen->w, 10);
    assert_says(seen->mistake, "strict/1: a timer expired, but the kind has no `info`");
}

/* ---- the end of the process ---- */

static void what_ends_the_process_is_a_failed_call(void **state)
{
    struct seen *seen = *state;
    struct world *w = seen->w;
    assert_int_equal(tell(w, "probe/1", "set", 7, ""), TROUPE_OK);
    w->in_child = true;
    assert_int_equal(tell(w, "probe/1", "fault", 0, ""), TROUPE_INTERNAL);
#ifdef __SANITIZE_ADDRESS__ /* it takes the signal, and ends the process in its own way */
    assert_says(w->text, "the method fault of probe/1 crashed the process");
#else
    assert_says(w->text, "the method fault of probe/1 crashed the process: SIGSEGV");
#endif
    assert_int_equal(tell(w, "probe/1", "quit", 0, ""), TROUPE_INTERNAL);
    assert_says(w->text, "the method quit of probe/1 exited the process with code 3");
    w->child_ms = 50;
    assert_int_equal(tell(w, "probe/1", "hang", 0, ""), TROUPE_INTERNAL);
    assert_says(w->text, "the method hang of probe/1 did not return within 50 ms");
    /* Nothing has happened here. */
    assert_int_equal(w->outcome, WORLD_NOT_RUN);
    assert_int_equal(tell(w, "probe/1", "read", 0, ""), TROUPE_OK);
    assert_int_equal(((const Counter__State *)world_reply(w))->value, 7);
    assert_int_equal(tell(w, "probe/1", "set", 8, ""), TROUPE_OK);
    assert_int_equal(value_of(w, "probe/1"), 8);
    assert_string_equal(seen->mistake, "");
}

#ifdef __SANITIZE_ADDRESS__
static void a_kept_pointer_is_found(void **state)
{
    struct seen *seen = *state;
    seen->w->in_child = true;
    assert_int_equal(tell(seen->w, "probe/1", "keep", 0, "long enough"), TROUPE_OK);
    assert_int_equal(tell(seen->w, "probe/1", "keep", 0, "long enough"), TROUPE_INTERNAL);
    assert_says(seen->w->text, "the method keep of probe/1 crashed the process");
}
#endif

/* ---- the test's own mistakes ---- */

static void call_unknown_kind(void)
{
    world_call(world_open(WORLD_KINDS(&probe_kind)), "stock/1", "set", NULL);
}

static void call_unknown_method(void)
{
    world_call(world_open(WORLD_KINDS(&probe_kind)), "probe/1", "sell", NULL);
}

static void call_with_another_message(void)
{
    Counter__IncrRequest r = COUNTER__INCR_REQUEST__INIT;
    world_call(world_open(WORLD_KINDS(&probe_kind)), "probe/1", "set", &r);
}

static void call_with_bad_json(void)
{
    world_call_json(world_open(WORLD_KINDS(&probe_kind)), "probe/1", "set", "{\"valu\": 1}");
}

static void call_without_id(void)
{
    world_call(world_open(WORLD_KINDS(&probe_kind)), "probe", "set", NULL);
}

static void open_without_kinds(void)
{
    static const struct troupe_plugin plugin = {.abi = TROUPE_ENTITY_ABI, .name = "none"};
    world_open(&plugin);
}

static void open_one_twice(void)
{
    world_open(WORLD_KINDS(&probe_kind, &probe_kind));
}

static void lie_without_listener(void)
{
    tell(world_open(WORLD_KINDS(&probe_kind)), "probe/1", "set_silently", 4, "");
}

static void what_cannot_be_ends_the_program(void **state)
{
    assert_aborts(call_unknown_kind, "stock/1: this world has no kind \"stock\"");
    assert_aborts(call_unknown_method, "probe/1: kind probe has no method \"sell\"");
    assert_aborts(call_with_another_message, "method set takes a counter.State");
    assert_aborts(call_with_bad_json, "valu");
    assert_aborts(call_without_id, "invalid entity name \"probe\"");
    assert_aborts(open_without_kinds, "plugin \"none\" has no kinds");
    assert_aborts(open_one_twice, "kind 'probe': the name is taken");
    assert_aborts(lie_without_listener, "set_silently returned TROUPE_UNCHANGED");
}

int main(void)
{
#define SEEN(test) cmocka_unit_test_setup_teardown(test, open_it, close_it)
    const struct CMUnitTest tests[] = {
        SEEN(a_hidden_change_is_found),
        SEEN(a_read_that_writes_is_found),
        SEEN(transient_changes_are_no_mistake),
        SEEN(a_listener_may_leave),
        SEEN(a_state_that_is_not_whole_is_found),
        SEEN(a_state_that_does_not_start_is_found),
        SEEN(messages_to_nobody_are_found),
        SEEN(a_timer_that_nobody_hears_is_found),
        SEEN(what_ends_the_process_is_a_failed_call),
#ifdef __SANITIZE_ADDRESS__
        SEEN(a_kept_pointer_is_found),
#endif
        cmocka_unit_test(what_cannot_be_ends_the_program),
    };
    return cmocka_run_group_tests_name("kit_mistakes", tests, NULL, NULL);
}

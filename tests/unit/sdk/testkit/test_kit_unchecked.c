/* A test fails if a callback ignores an error, and passes if the callback handles it. */
#include "probe.h"
#include "troupe/error.h"

enum act { REMIND, SEND, PUBLISH, SUBSCRIBE, TIMER, CAST, CALL, ACTS_N };
enum handling {
    IGNORES,
    FAILS,
    ANSWERS,
    LOGS,
    CHANGES,
    SETS_TIMER,
    SENDS,
    PLANS,
    SAVES,
    TRIES_NO_MORE,
    ASSERTS,
    HANDLINGS_N
};

static const char *const SAYS[ACTS_N] = {
    [REMIND] = "troupe_remind, which returned EINVAL: the kind has no `info`",
    [SEND] = "troupe_send, which returned ELIMIT: a message is limited to 256 KiB",
    [PUBLISH] = "an event is limited to 64 KiB",
    [SUBSCRIBE] = "a topic is 1 to 255 bytes",
    [TIMER] = "a timer's name must be 1 to 320 bytes",
    [CAST] = "troupe_cast, which returned EINVAL: an id is 1 to 255",
    [CALL] = "the timeout must be 1 to",
};

static int be_refused(struct troupe_ctx *ctx, enum act act)
{
    static const uint8_t large[256 << 10];
    const struct troupe_bytes none = troupe_bytes(NULL, 0);
    switch (act) {
    case REMIND:
        return troupe_remind(ctx, "close", troupe_now_ms(ctx), 0, TROUPE_CATCH_UP_ONCE, none);
    case SEND:
        return troupe_send(ctx, "probe", troupe_bytes_of("1"), "set",
                           troupe_bytes(large, sizeof large), 60000);
    case PUBLISH:
        return troupe_publish(ctx, NULL, troupe_bytes(large, TROUPE_EVENT_BYTES_MAX + 1));
    case SUBSCRIBE:
        return troupe_subscribe(ctx, "");
    case TIMER:
        return troupe_timer_set_named(ctx, "", 1, none);
    case CAST:
        return troupe_cast_message(ctx, "probe", "", "set", NULL);
    default:
        return troupe_call_message(ctx, "probe", "1", "set", NULL, 0, 0);
    }
}

static enum troupe_outcome act(struct troupe_ctx *ctx, void *state, const void *request)
{
    Counter__State *s = state;
    uint64_t what = ((const Counter__State *)request)->value;
    enum handling how = (enum handling)(what / ACTS_N);
    int rc = be_refused(ctx, (enum act)(what % ACTS_N));
    if (how == ASSERTS)
        assert_int_not_equal(rc, 0);
    if (rc != 0 && how == FAILS)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "not now");
    if (rc != 0 && how == ANSWERS)
        troupe_reply(ctx, troupe_bytes_of("\x08\x01"));
    if (rc != 0 && how == LOGS)
        troupe_log(ctx, TROUPE_LOG_DEBUG, "dropped");
    if (rc != 0 && how == SETS_TIMER)
        TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, 1000000) == 0);
    if (rc != 0 && how == SENDS)
        TROUPE_ENSURE(ctx, troupe_cast_message(ctx, "probe", "1", "set", NULL) == 0);
    if (rc != 0 && how == PLANS)
        TROUPE_ENSURE(ctx, troupe_send_message(ctx, "probe", "1", "set", NULL, 60000) == 0);
    if (rc == 0 && how == TRIES_NO_MORE)
        be_refused(ctx, (enum act)(what % ACTS_N));
    s->value += rc != 0 && how == CHANGES ? 2 : 1;
    return rc != 0 && how == SAVES ? TROUPE_DURABLE : TROUPE_DIRTY;
}

/* The entity `r` sets a reminder where it may not; all set a timer, which they cannot when they
 * move. */
static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    if (troupe_self_id(ctx).data[0] == 'r')
        (void)troupe_remind(ctx, "r", 1, 0, TROUPE_CATCH_UP_ONCE, saved);
    (void)troupe_timer_set(ctx, 0, 1000000);
    return 0;
}

static const struct troupe_method method = {
    .name = "act", .request = &counter__state__descriptor, .handle = act};
static const struct troupe_kind deaf_kind = {.name = "deaf",
                                             .methods = &method,
                                             .methods_n = 1,
                                             .state = &counter__state__descriptor,
                                             .state_is_message = true,
                                             .start = start};

static char mistake[1024];

static void keep_mistake(struct world *w, const char *text)
{
    snprintf(mistake, sizeof mistake, "%s", text);
}

static int open_it(void **state)
{
    struct world *w = *state = world_open(WORLD_KINDS(&deaf_kind, &probe_kind));
    w->on_mistake = keep_mistake;
    mistake[0] = '\0';
    return 0;
}

static int close_it(void **state)
{
    world_close(*state);
    return 0;
}

static void each_ignored_refusal_is_found(void **state)
{
    for (enum act a = 0; a < ACTS_N; a++) {
        assert_int_equal(tell(*state, "deaf/1", "act", a, ""), TROUPE_OK);
        assert_says(mistake, "deaf/1: act ignores the failure of ");
        assert_says(mistake, SAYS[a]);
    }
    assert_int_equal(value_of(*state, "deaf/1"), ACTS_N);
    assert_true(world_logged(*state, "an entity API call failed"));
}

static void a_heeded_refusal_is_no_mistake(void **state)
{
    for (enum handling how = FAILS; how < HANDLINGS_N; how++) {
        tell(*state, "deaf/1", "act", (uint64_t)how * ACTS_N + PUBLISH, "");
        assert_string_equal(mistake, "");
    }
}

static void start_is_looked_at_but_not_in_a_move(void **state)
{
    tell(*state, "deaf/1", "act", CHANGES * ACTS_N, "");
    world_handoff(*state);
    assert_string_equal(mistake, "");
    tell(*state, "deaf/r", "act", CHANGES * ACTS_N, "");
    assert_says(mistake, "deaf/r: (start) ignores the failure of troupe_remind");
    assert_says(mistake, "start cannot schedule");
}

static void an_error_that_the_test_asks_for_is_no_mistake(void **state)
{
    world_fail_sends(*state, NULL, 1, TROUPE_ELIMIT);
    tell(*state, "deaf/1", "act", SEND, "");
    assert_string_equal(mistake, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_ignored_refusal_is_found, open_it, close_it),
        cmocka_unit_test_setup_teardown(a_heeded_refusal_is_no_mistake, open_it, close_it),
        cmocka_unit_test_setup_teardown(start_is_looked_at_but_not_in_a_move, open_it, close_it),
        cmocka_unit_test_setup_teardown(an_error_that_the_test_asks_for_is_no_mistake, open_it,
                                        close_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

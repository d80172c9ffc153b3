/* A callback that returns an error leaves nothing behind, and a retry repeats no message. */
#include "probe.h"

enum { SOON_MS = 1000 };

static char mistake[512];
static uint64_t deferred;
static unsigned reminders_to_fail;

static enum troupe_outcome reject(struct troupe_ctx *ctx)
{
    return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "no");
}

static enum troupe_outcome add(struct troupe_ctx *ctx, void *state, const void *request)
{
    ((Counter__State *)state)->value += ((const Counter__State *)request)->value;
    return TROUPE_DIRTY;
}

static enum troupe_outcome relay(struct troupe_ctx *ctx, void *state, const void *request)
{
    TROUPE_ENSURE(ctx, troupe_cast_message(ctx, "till", "other", "add", request) == 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome affect(struct troupe_ctx *ctx, void *state, const void *request)
{
    relay(ctx, state, request);
    TROUPE_ENSURE(ctx, troupe_send_message(ctx, "till", "other", "add", request, 0) == 0);
    TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, troupe_bytes_of("sold")) == 0);
    TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, SOON_MS) == 0);
    troupe_reply_to(ctx, deferred, troupe_bytes(NULL, 0));
    return reject(ctx);
}

static enum troupe_outcome spend(struct troupe_ctx *ctx, void *state, const void *request)
{
    add(ctx, state, request);
    return affect(ctx, state, request);
}

static enum troupe_outcome count_failure(struct troupe_ctx *ctx, void *state, const void *request)
{
    add(ctx, state, request);
    reject(ctx);
    return TROUPE_DURABLE;
}

static enum troupe_outcome send_and_wait(struct troupe_ctx *ctx, void *state, const void *request)
{
    TROUPE_ENSURE(ctx, troupe_send_message(ctx, "till", "other", "add", request, 0) == 0);
    deferred = troupe_reply_later(ctx);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome plan(struct troupe_ctx *ctx, void *state, const void *request)
{
    TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, SOON_MS) == 0);
    TROUPE_ENSURE(ctx, troupe_remind(ctx, "due", troupe_now_ms(ctx) + SOON_MS, 0,
                                     TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)) == 0);
    return TROUPE_DURABLE;
}

/* Adds 1. A timer then fails, and so do the first reminders. */
static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    ((Counter__State *)state)->value++;
    if (info->type != TROUPE_INFO_REMINDER)
        return reject(ctx);
    if (reminders_to_fail == 0)
        return TROUPE_DURABLE;
    reminders_to_fail--;
    return reject(ctx);
}

#define METHOD(name, function, flags)                                                              \
    {                                                                                              \
        name, &counter__state__descriptor, NULL, flags, function                                   \
    }

static const struct troupe_method methods[] = {
    METHOD("add", add, 0),
    METHOD("spend", spend, 0),
    METHOD("affect_checked", affect, TROUPE_METHOD_CHECKS_FIRST),
    METHOD("spend_checked", spend, TROUPE_METHOD_CHECKS_FIRST),
    METHOD("count_failure", count_failure, 0),
    METHOD("send_and_wait", send_and_wait, 0),
    METHOD("plan", plan, 0),
    METHOD("relay", relay, 0),
    METHOD("relay_without_ids", relay, TROUPE_METHOD_NO_IDS),
};

#define TILL(name_, ...)                                                                           \
    {                                                                                              \
        .name = name_, .methods = methods, .methods_n = sizeof methods / sizeof methods[0],        \
        .state = &counter__state__descriptor, .state_is_message = true, .info = info, __VA_ARGS__  \
    }

static const struct troupe_kind till = TILL("till"), liar = TILL("liar", .info_checks_first = true);

static int greet(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)troupe_publish(ctx, NULL, troupe_bytes_of("online")); /* not when the kit verifies */
    return 0;
}

static const struct troupe_kind greeter = TILL("greeter", .start = greet);

static void note_mistake(struct world *w, const char *text)
{
    snprintf(mistake, sizeof mistake, "%s", text);
}

static int open_world(void **state)
{
    mistake[0] = '\0';
    deferred = reminders_to_fail = 0;
    *state = world_open(WORLD_KINDS(&till, &liar, &greeter));
    return 0;
}

static int close_world(void **state)
{
    world_close(*state);
    return 0;
}

static void an_error_undoes_the_state_and_every_effect(void **state)
{
    struct world *w = *state;
    static const char *const failing[] = {"affect_checked", "spend", "affect_checked"};
    assert_int_equal(tell(w, "till/1", "add", 100, ""), TROUPE_OK);
    for (size_t i = 0; i < sizeof failing / sizeof failing[0]; i++) {
        assert_int_equal(tell(w, "till/1", failing[i], 900, ""), TROUPE_FAILED_PRECONDITION);
        assert_string_equal(w->text, "no");
        assert_null(world_timer(w, "till/1", 0));
        assert_null(world_published(w, 0));
        world_advance(w, 10 * SOON_MS);
        assert_int_equal(value_of(w, "till/1"), 100);
        assert_int_equal(value_of(w, "till/other"), 0);
    }
}

static void an_error_creates_no_entity(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "till/1", "spend", 900, ""), TROUPE_FAILED_PRECONDITION);
    assert_null(world_state(w, "till/1"));
    assert_int_equal(tell(w, "till/1", "add", 1, ""), TROUPE_OK);
    assert_int_equal(value_of(w, "till/1"), 1);
}

static void the_start_that_rebuilds_a_state_announces_nothing(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "greeter/1", "add", 100, ""), TROUPE_OK);
    world_forget(w);
    assert_int_equal(tell(w, "greeter/1", "spend", 900, ""), TROUPE_FAILED_PRECONDITION);
    assert_null(world_published(w, 0));
}

static void another_outcome_keeps_the_change(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "till/1", "count_failure", 1, ""), TROUPE_FAILED_PRECONDITION);
    world_crash(w, "till/1");
    assert_int_equal(value_of(w, "till/1"), 1);
}

static void a_deferred_reply_is_no_error_and_outlives_one(void **state)
{
    struct world *w = *state;
    Counter__State request = COUNTER__STATE__INIT;
    request.value = 5;
    uint64_t call = world_begin(w, "till/1", "send_and_wait", &request);
    world_advance(w, SOON_MS);
    assert_int_equal(value_of(w, "till/other"), 5);
    assert_int_equal(tell(w, "till/1", "spend", 900, ""), TROUPE_FAILED_PRECONDITION);
    assert_false(world_is_answered(w, call));
}

static void info_is_rolled_back_and_a_reminder_comes_again(void **state)
{
    struct world *w = *state;
    reminders_to_fail = 2;
    assert_int_equal(tell(w, "till/1", "plan", 0, ""), TROUPE_OK);
    world_advance(w, 60 * SOON_MS);
    assert_int_equal(reminders_to_fail, 0);
    assert_int_equal(value_of(w, "till/1"), 1);
    assert_null(world_reminder(w, "till/1", 0));
}

static void the_kit_verifies_the_promise_to_check_first(void **state)
{
    struct world *w = *state;
    w->on_mistake = note_mistake;
    tell(w, "till/1", "spend_checked", 900, "");
    assert_says(mistake, "till/1: spend_checked changed the state");
    assert_says(mistake, "remove TROUPE_METHOD_CHECKS_FIRST");
    tell(w, "liar/1", "plan", 0, "");
    world_advance(w, 2 * SOON_MS);
    assert_says(mistake, "remove info_checks_first");
}

static void a_retry_after_a_crash_repeats_no_cast(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "till/1", "relay", 5, ""), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    world_crash(w, "till/1");
    assert_int_equal(world_retry(w), TROUPE_OK);
    assert_int_equal(w->outcome, WORLD_NOT_RUN);
    assert_int_equal(value_of(w, "till/other"), 5);
    assert_int_equal(tell(w, "till/2", "relay_without_ids", 5, ""), TROUPE_OK);
    assert_null(world_state(w, "till/2"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_error_undoes_the_state_and_every_effect),
        TEST(an_error_creates_no_entity),
        TEST(the_start_that_rebuilds_a_state_announces_nothing),
        TEST(another_outcome_keeps_the_change),
        TEST(a_deferred_reply_is_no_error_and_outlives_one),
        TEST(info_is_rolled_back_and_a_reminder_comes_again),
        TEST(the_kit_verifies_the_promise_to_check_first),
        TEST(a_retry_after_a_crash_repeats_no_cast),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

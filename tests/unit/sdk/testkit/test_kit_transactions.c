/* The kit runs transactions, fails their participants, and checks their callbacks. */
#include "probe.h"
#include "troupe/error.h"

/* The methods of `hub` set its value, and have the entity `note` (kind/id) take part. */
static int also(struct troupe_ctx *ctx, const Counter__State *r, const char *method)
{
    char name[64];
    Counter__State request = COUNTER__STATE__INIT;
    snprintf(name, sizeof name, "%.*s", (int)r->note.len, (const char *)r->note.data);
    char *id = strchr(name, '/');
    *id++ = '\0';
    request.value = r->value;
    request.note = r->note;
    return troupe_also_message(ctx, name, id, method, &request.base);
}

static enum troupe_outcome change(struct troupe_ctx *ctx, Counter__State *s,
                                  const Counter__State *r, const char *method)
{
    if (also(ctx, r, method) != 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "invalid partner");
    s->value = r->value;
    return TROUPE_DURABLE;
}

static enum troupe_outcome set(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, "set");
}

static enum troupe_outcome set_silently(struct troupe_ctx *ctx, void *state, const void *request)
{
    return change(ctx, state, request, "set_silently");
}

static enum troupe_outcome set_unchecked(struct troupe_ctx *ctx, void *state, const void *request)
{
    int ignored = also(ctx, request, "set");
    (void)ignored;
    ((Counter__State *)state)->value++;
    return TROUPE_DURABLE;
}

static enum troupe_outcome remind(struct troupe_ctx *ctx, void *state, const void *request)
{
    TROUPE_ENSURE(ctx, troupe_remind(ctx, "later", troupe_now_ms(ctx) + 60000, 0,
                                     TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)) == 0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    static char partner[] = "probe/1";
    Counter__State r = COUNTER__STATE__INIT;
    r.value = 9;
    r.note = (ProtobufCBinaryData){sizeof partner - 1, (uint8_t *)partner};
    return i->type == TROUPE_INFO_REMINDER ? change(ctx, state, &r, "set") : TROUPE_UNCHANGED;
}

#define METHOD(name_, flags_, handle_)                                                             \
    {                                                                                              \
        .name = name_, .request = &counter__state__descriptor, .flags = flags_, .handle = handle_  \
    }
static const struct troupe_method methods[] = {
    METHOD("set", TROUPE_METHOD_TRANSACTION, set),
    METHOD("set_silently", TROUPE_METHOD_TRANSACTION, set_silently),
    METHOD("set_unchecked", TROUPE_METHOD_TRANSACTION, set_unchecked),
    METHOD("set_undeclared", 0, set_unchecked),
    METHOD("remind", 0, remind),
};
static const struct troupe_kind hub = {.name = "hub",
                                       .methods = methods,
                                       .methods_n = sizeof methods / sizeof methods[0],
                                       .state = &counter__state__descriptor,
                                       .state_is_message = true,
                                       .info = info,
                                       .reminders_are_transactions = true};

static char mistake[1024];

static void keep_mistake(struct world *w, const char *text)
{
    snprintf(mistake, sizeof mistake, "%s", text);
}

static int setup(void **state)
{
    struct world *w = *state =
        world_open(WORLD_KINDS(&hub, &probe_kind, &restless_kind, troupe_plugin()->kinds[0]));
    w->on_mistake = keep_mistake;
    mistake[0] = '\0';
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static void a_clients_transaction_has_a_reply_for_each_step(void **state)
{
    struct world *w = *state;
    Counter__IncrRequest two = COUNTER__INCR_REQUEST__INIT;
    two.by = 2;
    assert_int_equal(tell(w, "probe/1", "set", 7, ""), TROUPE_OK);
    const struct world_step steps[] = {
        {.entity = "counter/1", .method = "incr", .request = &two},
        {.entity = "counter/2", .method = "incr", .json = "{\"by\": 3}"},
        {.entity = "counter/3", .method = "incr", .payload = troupe_bytes_of("\x08\x04")},
        {.entity = "probe/1", .method = "$get"},
    };
    assert_int_equal(world_transaction(w, steps, 4), TROUPE_OK);
    assert_int_equal(world_retry(w), TROUPE_OK);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(((const Counter__Value *)world_step_reply(w, i))->value, 2 + i);
    assert_int_equal(((const Counter__State *)world_step_reply(w, 3))->value, 7);
    assert_true(troupe_bytes_equal(world_step_reply_bytes(w, 0), troupe_bytes_of("\x08\x02")));
    assert_null(world_step_reply(w, 4));
    world_crash(w, NULL);
    assert_int_equal(value_of(w, "counter/3"), 4);
    assert_int_equal(world_call(w, "counter/1", "incr", NULL), TROUPE_OK);
    assert_null(world_step_reply(w, 0));
    assert_string_equal(mistake, "");
}

static void each_step_fails_in_turn(void **state)
{
    struct world *w = *state;
    const struct world_step steps[] = {{.entity = "counter/1", .method = "incr"},
                                       {.entity = "counter/2", .method = "incr"}};
    assert_int_equal(world_call(w, "counter/2", "incr", NULL), TROUPE_OK); /* in memory only */
    for (size_t n = 1; n <= 2; n++) {
        world_fail_participant(w, n, WORLD_REFUSES);
        assert_int_equal(world_transaction(w, steps, 2), TROUPE_FAILED_PRECONDITION);
        assert_null(world_step_reply(w, 0));
        assert_string_equal(world_participant(w, n - 1)->entity, steps[n - 1].entity);
        assert_string_equal(world_participant(w, n - 1)->method, "incr");
        assert_true(world_participant(w, n - 1)->failed);
        assert_int_equal(value_of(w, "counter/1"), 0);
        assert_int_equal(value_of(w, "counter/2"), 1);
    }
    assert_says(w->text, "counter/2 refused the transaction");
    assert_false(world_participant(w, 0)->failed);
    assert_int_equal(world_transaction(w, steps, 2), TROUPE_OK); /* the fault happens once */
    world_fail_participant(w, 1, WORLD_CRASHES);
    world_fail_participant(w, 0, WORLD_CRASHES);
    assert_int_equal(world_transaction(w, steps, 2), TROUPE_OK);
    assert_int_equal(value_of(w, "counter/2"), 3);
    world_forget(w);
    assert_null(world_participant(w, 0));
    assert_string_equal(mistake, "");
}

static void a_reminder_takes_part(void **state)
{
    struct world *w = *state;
    assert_int_equal(tell(w, "hub/1", "remind", 0, ""), TROUPE_OK);
    world_fail_participant(w, 2, WORLD_CRASHES);
    world_advance(w, 60100);
    assert_string_equal(world_participant(w, 0)->method, "");
    assert_true(world_participant(w, 1)->failed);
    assert_int_equal(value_of(w, "hub/1"), 0);
    world_advance(w, 600000); /* the reminder is retried */
    assert_int_equal(value_of(w, "hub/1"), 9);
    assert_int_equal(value_of(w, "probe/1"), 9);
    assert_string_equal(mistake, "");
}

static void commits_of_transactions_can_be_slow_or_fail(void **state)
{
    struct world *w = *state;
    uint64_t begun_ms = world_now_ms(w);
    world_delay_commits(w, 300);
    assert_int_equal(tell(w, "hub/1", "set", 5, "probe/1"), TROUPE_OK);
    assert_true(world_now_ms(w) - begun_ms >= 300);
    world_delay_commits(w, 0);
    world_fail_commits(w, 1);
    uint64_t value = tell(w, "hub/1", "set", 6, "probe/1") == TROUPE_OK ? 6 : 5;
    assert_int_equal(value_of(w, "hub/1"), value);
    assert_int_equal(value_of(w, "probe/1"), value);
}

static void participants_are_checked(void **state)
{
    struct world *w = *state;
    tell(w, "hub/1", "set_silently", 5, "probe/1");
    assert_says(mistake, "probe/1: set_silently returned TROUPE_UNCHANGED but changed the state");
    tell(w, "hub/1", "set", 5, "nobody/1");
    assert_says(mistake, "this world has no kind \"nobody\"");
    assert_int_not_equal(w->status, TROUPE_OK);
    tell(w, "hub/1", "set", 6, "restless/1");
    assert_says(mistake, "restless/1, after set: the state changed in a save/start round trip");
}

static void a_failed_also_fails_the_transaction(void **state)
{
    struct world *w = *state;
    world_fail_sends(w, "probe", 1, TROUPE_ENOMEM);
    assert_int_equal(tell(w, "hub/1", "set_unchecked", 5, "probe/1"), TROUPE_RESOURCE_EXHAUSTED);
    assert_int_equal(value_of(w, "hub/1"), 0);
    assert_int_equal(tell(w, "hub/1", "set_unchecked", 5, "probe/1"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_int_equal(value_of(w, "probe/1"), 5);
    assert_string_equal(mistake, "");
}

static void an_ignored_error_of_also_is_found(void **state)
{
    struct world *w = *state;
    tell(w, "hub/1", "set_undeclared", 5, "probe/1");
    assert_says(mistake, "hub/1: set_undeclared ignores the failure of troupe_also");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_clients_transaction_has_a_reply_for_each_step),
        CASE(each_step_fails_in_turn),
        CASE(a_reminder_takes_part),
        CASE(commits_of_transactions_can_be_slow_or_fail),
        CASE(participants_are_checked),
        CASE(a_failed_also_fails_the_transaction),
        CASE(an_ignored_error_of_also_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

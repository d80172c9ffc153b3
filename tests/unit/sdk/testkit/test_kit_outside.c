/* States that come from outside, with a kind in C: the node's part. */
#include "probe.h"
#include "troupe/error.h"

/* Values with a meaning to the kind. */
enum {
    START_REFUSES = 13,
    INFO_REFUSES = 14,
    INFO_CRASHES = 15,
    SHOWS_NOTHING = 16,
    START_LOGS = 17
};

static int told_n, refusals_n;

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Counter__State *s = *state;
    if (s->value == START_LOGS)
        troupe_log(ctx, TROUPE_LOG_INFO, "starts");
    if (troupe_timer_set(ctx, s->value, 600000) == TROUPE_ENOMEM)
        return TROUPE_ENOMEM;
    if (s->value == START_REFUSES)
        return troupe_crash(ctx, "unlucky");
    return s->value == SHOWS_NOTHING ? 0 : troupe_view_set_message(ctx, &s->base);
}

static void try_everything(struct troupe_ctx *ctx, const char *name)
{
    struct troupe_bytes none = troupe_bytes(NULL, 0);
    int results[] = {
        troupe_remind(ctx, name, troupe_now_ms(ctx) + 86400000, 0, TROUPE_CATCH_UP_ONCE, none),
        troupe_publish(ctx, NULL, none),
        troupe_cast_message(ctx, "jar", "other", "add", NULL),
        troupe_send_message(ctx, "jar", "other", "add", NULL, 0),
    };
    refusals_n = 0;
    for (size_t i = 0; i < 4; i++)
        if (results[i] != 0)
            troupe_log(ctx, TROUPE_LOG_DEBUG, "refusal %d", ++refusals_n);
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    const Counter__State *s = state;
    char name[32];
    if (info->type == TROUPE_INFO_REPLY)
        troupe_log(ctx, TROUPE_LOG_INFO, "is told %s", troupe_status_name((int)info->status));
    if (info->type != TROUPE_INFO_TAKEN && info->type != TROUPE_INFO_REREAD)
        return TROUPE_UNCHANGED;
    told_n++;
    snprintf(name, sizeof name, "of %u", (unsigned)s->value);
    try_everything(ctx, name);
    if (s->value == INFO_REFUSES)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "not today");
    TROUPE_ENSURE(ctx, s->value != INFO_CRASHES);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome add(struct troupe_ctx *ctx, void *state, const void *request)
{
    ((Counter__State *)state)->value++;
    return TROUPE_DURABLE;
}

static enum troupe_outcome meddle(struct troupe_ctx *ctx, void *state, const void *request)
{
    TROUPE_ENSURE(ctx, troupe_call_message(ctx, "jar", "other", "$import", NULL, 1000, 0) == 0);
    return TROUPE_UNCHANGED;
}

static const struct troupe_method methods[] = {
    {.name = "add", .request = &counter__state__descriptor, .handle = add},
    {.name = "meddle", .request = &counter__state__descriptor, .handle = meddle}};
static const struct troupe_kind jar_kind = {.name = "jar",
                                            .methods = methods,
                                            .methods_n = 2,
                                            .state = &counter__state__descriptor,
                                            .state_is_message = true,
                                            .view = &counter__state__descriptor,
                                            .start = start,
                                            .info = info};

static enum troupe_status import(struct world *w, const char *entity, uint64_t value)
{
    Counter__State state = COUNTER__STATE__INIT;
    state.value = value;
    return world_import(w, entity, &state);
}

/* The entity is in memory, and all that it has is of that value. */
static void expect(struct world *w, uint64_t value)
{
    char name[32];
    snprintf(name, sizeof name, "of %u", (unsigned)value);
    assert_int_equal(((const Counter__State *)world_state(w, "jar/1"))->value, value);
    assert_int_equal(((const Counter__State *)world_view(w, "jar/1"))->value, value);
    assert_string_equal(world_reminder(w, "jar/1", 0)->name, name);
    assert_null(world_reminder(w, "jar/1", 1));
    assert_int_equal(world_timer(w, "jar/1", 0)->tag, value);
    assert_null(world_timer(w, "jar/1", 1));
}

static void a_state_replaces_all_that_the_one_before_had_planned(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    assert_int_equal(import(w, "jar/1", 1), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    assert_false(world_is_running(w, "jar/1"));
    assert_int_equal(refusals_n, 3);
    expect(w, 1);
    assert_int_equal(import(w, "jar/1", 2), TROUPE_OK);
    assert_string_equal(world_reply_json(w), "{\"outcome\":\"REPLACED\"}");
    assert_true(world_is_running(w, "jar/1"));
    expect(w, 2);
    world_crash(w, NULL);
    expect(w, 2);
    assert_null(world_sent(w, 0));
    assert_null(world_published(w, 0));
    assert_int_equal(import(w, "jar/1", SHOWS_NOTHING), TROUPE_OK);
    assert_null(world_view(w, "jar/1"));
    world_close(w);
}

/* An import makes several offers with one context, and each offer's info dies with it. */
static void a_start_does_not_run_in_the_info_of_an_earlier_offer(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    assert_int_equal(import(w, "jar/1", 1), TROUPE_OK);
    assert_int_equal(import(w, "jar/1", START_LOGS), TROUPE_OK);
    assert_true(world_logged(w, "text=starts"));
    assert_false(world_logged(w, "text=starts method="));
    world_close(w);
}

static void a_refused_state_leaves_nothing_behind(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    assert_int_equal(import(w, "jar/1", 1), TROUPE_OK);
    expect(w, 1);
    for (int i = 0; i < 40; i++) { /* more than quarantine and breaker allow */
        char other[24];
        snprintf(other, sizeof other, "jar/x%d", i);
        assert_int_equal(import(w, other, START_REFUSES + i % 2 * 2), TROUPE_INVALID_ARGUMENT);
        assert_false(world_is_running(w, other));
        assert_int_equal(import(w, "jar/1", START_REFUSES), TROUPE_INVALID_ARGUMENT);
        assert_string_equal(w->text, "unlucky");
    }
    assert_int_equal(import(w, "jar/1", INFO_REFUSES), TROUPE_FAILED_PRECONDITION);
    assert_string_equal(w->text, "not today");
    assert_int_equal(import(w, "jar/1", INFO_CRASHES), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(world_reread_json(w, "jar/1", "{\"value\":13}"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(world_import_bytes(w, "jar/1", troupe_bytes("\xff", 1)),
                     TROUPE_INVALID_ARGUMENT);
    expect(w, 1);
    assert_null(world_state(w, "jar/x1"));
    assert_false(world_logged(w, "crashed"));
    world_close(w);
}

static void late_retries_run_neither_before_nor_after_an_import(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    world_delay_commits(w, 50);
    uint64_t call = world_begin(w, "jar/1", "add", NULL);
    assert_int_equal(import(w, "jar/1", 7), TROUPE_OK);
    assert_int_equal(world_wait(w, call), TROUPE_OK);
    assert_int_equal(world_retry(w), TROUPE_OK);
    expect(w, 7);
    assert_int_equal(import(w, "jar/1", 20), TROUPE_OK);
    call = world_begin(w, "jar/1", "add", NULL);
    world_advance(w, 200);
    assert_int_equal(world_retry(w), TROUPE_OK);
    assert_string_equal(world_reply_json(w), "{\"outcome\":\"REPLACED\"}");
    assert_int_equal(world_wait(w, call), TROUPE_OK);
    assert_int_equal(((const Counter__State *)world_state(w, "jar/1"))->value, 21);
    world_close(w);
}

static void a_reread_publishes_and_plans_nothing(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    assert_int_equal(world_reread_json(w, "jar/1", "{\"value\":3}"), TROUPE_OK);
    assert_int_equal(refusals_n, 3);
    assert_non_null(world_published(w, 0));
    assert_null(world_reminder(w, "jar/1", 0));
    assert_int_equal(((const Counter__State *)world_view(w, "jar/1"))->value, 3);
    world_close(w);
}

static void entities_do_not_import(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&jar_kind));
    assert_int_equal(world_call(w, "jar/1", "meddle", NULL), TROUPE_OK);
    world_advance(w, 100);
    assert_true(world_logged(w, "is told PERMISSION_DENIED"));
    assert_null(world_state(w, "jar/other"));
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_state_replaces_all_that_the_one_before_had_planned),
        cmocka_unit_test(a_start_does_not_run_in_the_info_of_an_earlier_offer),
        cmocka_unit_test(a_refused_state_leaves_nothing_behind),
        cmocka_unit_test(late_retries_run_neither_before_nor_after_an_import),
        cmocka_unit_test(a_reread_publishes_and_plans_nothing),
        cmocka_unit_test(entities_do_not_import),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

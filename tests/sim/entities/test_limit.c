/* States that are too large, and saved states that cannot be read: one caller is told, and nothing
 * else changes. */
#include "tests/sim/fixtures/stage.h"

/* A sack's state is a text. `fill` and `keep` (durable) replace it by their payload; `blow`
 * (durable) and `puff` make so many bytes out of a number. `arm` does what it can, and fills. A
 * sack does not start from "torn". */
enum { FILL, KEEP, BLOW, PUFF, ARM, READ, METHODS };
enum { LIMIT = 2 << 20 };

struct sack {
    size_t len;
    uint8_t bytes[LIMIT * 2];
};

static unsigned runs_n, early_n, late_n, heard_n;
static bool start_arms; /* `start` sets a timer */
static bool arms;       /* `keep` sets a timer, too, and subscribes */

static int sack_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    if (saved.len == 4 && memcmp(saved.data, "torn", 4) == 0) {
        troupe_crash(ctx, "a sack is torn");
        return -1;
    }
    struct sack *s = calloc(1, sizeof *s);
    s->len = saved.len;
    if (saved.len > 0)
        memcpy(s->bytes, saved.data, saved.len);
    *state = s;
    if (start_arms)
        assert_int_equal(troupe_timer_set(ctx, 1, 1000), 0);
    return 0;
}

static enum troupe_outcome sack_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    struct sack *s = state;
    if (method == READ) {
        troupe_reply(ctx, troupe_bytes(s->bytes, s->len));
        return TROUPE_UNCHANGED;
    }
    runs_n++;
    if (method == ARM) {
        assert_int_equal(troupe_timer_set(ctx, 1, 60000), 0); /* was set for earlier */
        assert_int_equal(troupe_timer_set_named(ctx, "late", 100, troupe_bytes("x", 1)), 0);
        assert_int_equal(troupe_subscribe(ctx, "more"), 0);
        troupe_unsubscribe(ctx, "news");
    }
    if (method == KEEP && arms) {
        assert_int_equal(troupe_timer_set(ctx, 1, 1000), 0);
        assert_int_equal(troupe_subscribe(ctx, "news"), 0);
    }
    s->len = payload.len;
    if (method == FILL || method == KEEP || method == ARM)
        memcpy(s->bytes, payload.data, payload.len);
    else
        memcpy(&s->len, payload.data, sizeof s->len);
    return method == KEEP || method == BLOW ? TROUPE_DURABLE : TROUPE_DIRTY;
}

static enum troupe_outcome sack_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    early_n += info->type == TROUPE_INFO_TIMER && info->tag == 1;
    late_n += info->type == TROUPE_INFO_TIMER && info->name[0] != '\0';
    heard_n += info->type == TROUPE_INFO_EVENT;
    assert_string_not_equal(info->name, "more");
    return TROUPE_UNCHANGED;
}

static int sack_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const struct sack *s = state;
    uint8_t *room = troupe_buffer_add(out, s->len);
    if (room != NULL)
        memcpy(room, s->bytes, s->len);
    return room == NULL ? TROUPE_ELIMIT : 0;
}

static void sack_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_kind sack_kind = {
    .name = "sack",
    .methods =
        (const struct troupe_method[]){[FILL] = {.name = "fill"},
                                       [KEEP] = {.name = "keep"},
                                       [BLOW] = {.name = "blow"},
                                       [PUFF] = {.name = "puff"},
                                       [ARM] = {.name = "arm"},
                                       [READ] = {.name = "read", .flags = TROUPE_METHOD_READ}},
    .methods_n = METHODS,
    .start = sack_start,
    .call = sack_call,
    .info = sack_info,
    .save = sack_save,
    .stop = sack_stop,
};

static void with_sacks(struct runtime_config *config)
{
    static const struct troupe_kind *const kinds[] = {&sack_kind};
    config->kinds = kinds;
    config->state_bytes_max = LIMIT;
}

static void open_sacks(void)
{
    open_with(with_sacks);
    runs_n = early_n = late_n = heard_n = 0;
    arms = start_arms = false;
}

static struct ask *ask(const char *method, const void *data, size_t len)
{
    struct ask *a = prepare("sack", "1", method, 0);
    a->call.payload = troupe_bytes(data, len);
    send_off(a);
    pass_ms(50);
    return a;
}

static void assert_has(const char *text)
{
    struct ask *a = ask("read", NULL, 0);
    assert_status(a, TROUPE_OK);
    assert_true(troupe_bytes_equal(result(a)->payload, troupe_bytes_of(text)));
}

static void a_state_that_would_be_too_large_stays_as_it_was(void **state)
{
    (void)state;
    static const uint8_t much[LIMIT + 1];
    open_sacks();
    assert_status(ask("fill", "a few", 5), TROUPE_OK); /* not saved yet */
    for (int i = 0; i < 10; i++) {
        struct ask *a = ask(i % 2 == 0 ? "fill" : "keep", much, sizeof much);
        assert_status(a, TROUPE_RESOURCE_EXHAUSTED);
        assert_true(says(a, "larger than 2097152 bytes"));
        assert_has("a few");
    }
    assert_int_equal(runs_n, 11);
    assert_int_equal(stats().crashes, 0);
    assert_status(ask("keep", much, LIMIT), TROUPE_OK);
    assert_status(ask("fill", "less", 4), TROUPE_OK);
    assert_has("less");
}

static void publish(const char *topic)
{
    struct ask *a = prepare("$topic", topic, "publish", 0);
    a->call.payload = troupe_bytes("\x0a\x01x", 3); /* a PublishRequest */
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
}

/* Timers and subscriptions, too: nothing is left of a call that was refused. */
static void a_call_is_undone_whole(void **state)
{
    (void)state;
    static const uint8_t much[LIMIT + 1];
    open_sacks();
    arms = true;
    assert_status(ask("keep", "a few", 5), TROUPE_OK);
    assert_status(ask("arm", much, sizeof much), TROUPE_RESOURCE_EXHAUSTED);
    publish("news");
    publish("more");
    assert_int_equal(heard_n, 1);
    pass_ms(2000);
    assert_int_equal(early_n, 1);
    assert_int_equal(late_n, 0);
    assert_has("a few");
}

/* The restarted state may rely on the timer that its `start` has set. */
static void the_effects_of_the_restart_stay(void **state)
{
    (void)state;
    static const uint8_t much[LIMIT + 1];
    open_sacks();
    start_arms = true;
    assert_status(ask("keep", "a few", 5), TROUPE_OK);
    pass_ms(2000);
    assert_int_equal(early_n, 1);
    assert_status(ask("fill", much, sizeof much), TROUPE_RESOURCE_EXHAUSTED);
    pass_ms(2000);
    assert_int_equal(early_n, 2);
}

/* By what it brings a call of 8 bytes is none to look at. */
static void what_cannot_be_saved_goes_back_to_what_was(void **state)
{
    (void)state;
    uint64_t much = LIMIT + 1;
    open_sacks();
    assert_status(ask("keep", "a few", 5), TROUPE_OK);
    for (int i = 0; i < 10; i++) {
        assert_status(ask("blow", &much, sizeof much), TROUPE_RESOURCE_EXHAUSTED);
        assert_has("a few");
    }
    assert_int_equal(runs_n, 11);
    assert_status(ask("puff", &much, sizeof much), TROUPE_OK); /* who can know? */
    pass_ms(31000);
    assert_has("a few");
    assert_int_equal(stats().entities_quarantined, 0);
}

static void large_states_are_warned_of(void **state)
{
    (void)state;
    static const uint8_t much[1 << 20];
    open_sacks();
    unsigned before = single.warns_n;
    assert_status(ask("keep", much, sizeof much - 1), TROUPE_OK);
    assert_int_equal(single.warns_n, before);
    assert_status(ask("keep", much, sizeof much), TROUPE_OK);
    assert_status(ask("keep", much, sizeof much), TROUPE_OK);
    assert_int_equal(single.warns_n, before + 1);
}

static void a_saved_state_that_cannot_be_read_is_data_loss(void **state)
{
    (void)state;
    open_sacks();
    assert_status(ask("keep", "torn", 4), TROUPE_OK);
    assert_true(single_stop(&t, 5000));
    testcluster_start(&t, NODE);
    assert_true(single_serve(&t, 5000));
    struct ask *a = ask("fill", "new", 3);
    assert_status(a, TROUPE_DATA_LOSS);
    assert_true(says(a, "a sack is torn"));
    assert_int_equal(runs_n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO_OPENED(a_state_that_would_be_too_large_stays_as_it_was),
        SCENARIO_OPENED(a_call_is_undone_whole),
        SCENARIO_OPENED(the_effects_of_the_restart_stay),
        SCENARIO_OPENED(what_cannot_be_saved_goes_back_to_what_was),
        SCENARIO_OPENED(large_states_are_warned_of),
        SCENARIO_OPENED(a_saved_state_that_cannot_be_read_is_data_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

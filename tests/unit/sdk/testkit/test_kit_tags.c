/* A sender learns which of its messages was given up, and how many more it can send. */
#include "probe.h"

static struct troupe_room before, after;

/* Sends a message with the request's value as its tag, in a minute. */
static enum troupe_outcome post(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Counter__State *r = request;
    before = troupe_room_left(ctx);
    TROUPE_ENSURE(
        ctx, troupe_send_message_tagged(ctx, "probe", "1", "set", &r->base, 60000, r->value) == 0);
    TROUPE_ENSURE(ctx, troupe_remind(ctx, "far", troupe_now_ms(ctx) + 86400000, 0,
                                     TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)) == 0);
    after = troupe_room_left(ctx);
    return TROUPE_DURABLE;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    TROUPE_ENSURE(ctx, info->type == TROUPE_INFO_SENT);
    ((Counter__State *)state)->value = info->tag;
    return TROUPE_DURABLE;
}

static const struct troupe_method method = {
    .name = "post", .request = &counter__state__descriptor, .handle = post};
static const struct troupe_kind sender_kind = {.name = "sender",
                                               .methods = &method,
                                               .methods_n = 1,
                                               .state = &counter__state__descriptor,
                                               .state_is_message = true,
                                               .info = info};

static void the_tag_outlives_moves_and_crashes(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&sender_kind, &probe_kind));
    assert_int_equal(tell(w, "sender/1", "post", UINT64_MAX - 1, ""), TROUPE_OK);
    assert_int_equal(tell(w, "sender/1", "post", 8, ""), TROUPE_OK);
    world_handoff(w);
    world_crash(w, NULL);
    world_refuse(w, "probe", 1, TROUPE_NOT_FOUND, "no");
    world_advance(w, 120000);
    assert_int_equal(value_of(w, "sender/1"), UINT64_MAX - 1);
    assert_int_equal(value_of(w, "probe/1"), 8);
    world_close(w);
}

static void the_room_that_is_left_is_told(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&sender_kind, &probe_kind));
    for (size_t i = 0; i < 100; i++) {
        assert_int_equal(tell(w, "sender/1", "post", 1, ""), TROUPE_OK);
        assert_in_range(before.sends, 10000, 11000);   /* a third of what one call can add */
        assert_in_range(before.reminders, 500, 1000);  /* of the largest size */
        assert_int_equal(after.send_bytes, 256 << 10); /* which one send can have */
    }
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tag_outlives_moves_and_crashes),
        cmocka_unit_test(the_room_that_is_left_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

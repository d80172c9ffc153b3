/* The test kit: entities stop, move, are lost, and meet other versions of their kind. */
#include "probe.h"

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

static void a_reload_keeps_what_is_saved(void **state)
{
    struct world *w = WORLD(state);
    tell(w, "probe/1", "set", 2, "");
    tell(w, "probe/2", "set", 3, "");
    tell(w, "probe/2", "wake", 60000, "");
    world_reload(w, "probe/1");
    assert_false(world_is_running(w, "probe/1"));
    assert_true(world_is_running(w, "probe/2"));
    assert_int_equal(value_of(w, "probe/1"), 2);
    world_reload(w, NULL);
    assert_false(world_is_running(w, "probe/2"));
    assert_int_equal(value_of(w, "probe/2"), 3);
    assert_null(world_timer(w, "probe/2", 0));
}

static void a_move_keeps_all_that_is_in_memory(void **state)
{
    struct world *w = WORLD(state);
    tell(w, "probe/1", "set_transient", 2, "x");
    tell(w, "probe/1", "wake", 600000, "");
    world_handoff(w);
    assert_true(world_is_running(w, "probe/1"));
    assert_int_equal(value_of(w, "probe/1"), 2);
    assert_in_range(world_timer(w, "probe/1", 0)->due_ms, 500000, 600000);
    world_handoff(w);
    assert_int_equal(value_of(w, "probe/1"), 2);
    tell(w, "probe/1", "set", 3, "x");
    world_reload(w, "probe/1");
    assert_int_equal(value_of(w, "probe/1"), 3);
}

static void a_lost_partition_loses_what_was_not_saved(void **state)
{
    struct world *w = WORLD(state);
    tell(w, "probe/1", "set_durable", 1, "");
    tell(w, "probe/1", "set", 2, "");
    world_fence(w, "probe/1");
    assert_int_equal(value_of(w, "probe/1"), 1);
    assert_int_equal(tell(w, "probe/1", "set", 3, ""), TROUPE_OK);
}

/* ---- versions ---- */

/* Version 2 counts in tens. */
static int upgrade(struct troupe_ctx *ctx, struct troupe_bytes saved, uint32_t from,
                   struct troupe_buffer *out)
{
    Counter__State *s = troupe_parse(ctx, &counter__state__descriptor, saved);
    if (s == NULL)
        return -1;
    s->value *= 10;
    return troupe_buffer_add_message(out, &s->base);
}

static int save_as(struct troupe_ctx *ctx, const void *state, uint32_t version,
                   struct troupe_buffer *out)
{
    Counter__State s = *(const Counter__State *)state;
    s.value /= 10;
    return troupe_buffer_add_message(out, &s.base);
}

static void old_and_new_versions_live_side_by_side(void **state)
{
    struct troupe_kind first = probe_kind, second = probe_kind;
    first.state_version = 1;
    second.state_version = 2;
    second.upgrade = upgrade;
    second.save_as = save_as;
    second.save_as_oldest = 1;
    struct world *w = world_open(WORLD_KINDS(&first));
    tell(w, "probe/1", "set", 5, "");
    tell(w, "probe/2", "set_durable", 6, "");
    world_put_state(w, "probe/3", 1, troupe_bytes_of("\x08\x07"));
    world_join(w, WORLD_KINDS(&second));
    for (int i = 10; i < 30; i++) { /* on both nodes */
        char name[24];
        snprintf(name, sizeof name, "probe/%d", i);
        assert_int_equal(tell(w, name, "set_durable", 70, ""), TROUPE_OK);
    }
    world_leave(w);
    assert_int_equal(value_of(w, "probe/1"), 50);
    assert_int_equal(value_of(w, "probe/2"), 60);
    assert_int_equal(value_of(w, "probe/3"), 70);
    world_close(w);
}

static void a_version_that_cannot_write_the_old_one_waits(void **state)
{
    struct troupe_kind next = probe_kind;
    next.state_version = 1;
    struct world *w = world_open(WORLD_KINDS(&probe_kind));
    for (int i = 0; i < 10; i++) {
        char name[24];
        snprintf(name, sizeof name, "probe/%d", i);
        assert_int_equal(tell(w, name, "set", 70, ""), TROUPE_OK);
    }
    world_join(w, WORLD_KINDS(&next));
    assert_int_equal(tell(w, "probe/1", "set", 71, ""), TROUPE_OK);
    world_leave(w);
    assert_int_equal(value_of(w, "probe/1"), 71);
    assert_int_equal(value_of(w, "probe/9"), 70);
    assert_int_equal(tell(w, "probe/1", "set", 72, ""), TROUPE_OK);
    world_close(w);
}

/* ---- one that asks again at once ---- */

static enum troupe_outcome ask(struct troupe_ctx *ctx, void *state, const void *request)
{
    (void)troupe_call_message(ctx, "probe", "1", "read", NULL, 60000, 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome ask_again(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    if (info->status != TROUPE_OK)
        return ask(ctx, state, NULL);
    ((Counter__State *)state)->value++;
    return TROUPE_DIRTY;
}

static const struct troupe_method stubborn_methods[] = {
    {.name = "ask", .request = &counter__state__descriptor, .handle = ask},
};

static const struct troupe_kind stubborn_kind = {.name = "stubborn",
                                                 .methods = stubborn_methods,
                                                 .methods_n = 1,
                                                 .state = &counter__state__descriptor,
                                                 .state_is_message = true,
                                                 .info = ask_again};

static void one_that_asks_again_at_once_can_move(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&stubborn_kind, &probe_kind));
    world_lose(w, "probe/1", 1);
    assert_int_equal(world_call(w, "stubborn/1", "ask", NULL), TROUPE_OK);
    world_handoff(w);
    world_advance(w, 1000);
    assert_int_equal(value_of(w, "stubborn/1"), 1);
    world_close(w);
}

int main(void)
{
#define SEEN(test) cmocka_unit_test_setup_teardown(test, open_it, close_it)
    const struct CMUnitTest tests[] = {
        SEEN(a_reload_keeps_what_is_saved),
        SEEN(a_move_keeps_all_that_is_in_memory),
        SEEN(a_lost_partition_loses_what_was_not_saved),
        cmocka_unit_test(old_and_new_versions_live_side_by_side),
        cmocka_unit_test(a_version_that_cannot_write_the_old_one_waits),
        cmocka_unit_test(one_that_asks_again_at_once_can_move),
    };
    return cmocka_run_group_tests_name("kit_moves", tests, NULL, NULL);
}

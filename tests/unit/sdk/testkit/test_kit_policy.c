/* A world enforces the policy of a kind in C. */
#include <stdio.h>

#include "probe.h"

/* Each door is open to the user ann while its value is 1. */
static int roles(struct troupe_ctx *ctx, const void *state)
{
    if (((const Counter__State *)state)->value == 1 && strcmp(troupe_caller(ctx)->name, "ann") == 0)
        troupe_role_add(ctx, "guest");
    troupe_role_add(ctx, troupe_claim(ctx, "role"));
    return 0;
}

static enum troupe_outcome set(struct troupe_ctx *ctx, void *state, const void *request)
{
    ((Counter__State *)state)->value = ((const Counter__Value *)request)->value;
    return troupe_view_set_message(ctx, request) == 0 ? TROUPE_DURABLE : TROUPE_CRASH;
}

static const struct troupe_method methods[] = {
    {"set", &counter__value__descriptor, NULL, TROUPE_METHOD_DURABLE, set}};
static const struct troupe_rule rules[] = {{"set", "guest"}};
static const struct troupe_policy policy = {
    .roles = roles, .calls = rules, .calls_n = 1, .view = "guest"};
static const struct troupe_kind door_kind = {.name = "door",
                                             .methods = methods,
                                             .methods_n = 1,
                                             .state = &counter__state__descriptor,
                                             .state_is_message = true,
                                             .view = &counter__value__descriptor,
                                             .policy = &policy};

static struct world *open_door(void)
{
    struct world *w = world_open(WORLD_KINDS(&door_kind));
    world_as_trusted(w, NULL);
    assert_int_equal(world_call_json(w, "door/1", "set", "{\"value\": 1}"), TROUPE_OK);
    return w;
}

static void calls_and_views_are_checked_but_states_are_not(void **unused)
{
    (void)unused;
    struct world *w = open_door();
    world_as(w, "ann");
    assert_non_null(world_view(w, "door/1"));
    assert_int_equal(world_call(w, "door/1", "$output", NULL), TROUPE_PERMISSION_DENIED);
    world_as(w, "eve");
    assert_null(world_view(w, "door/1"));
    assert_int_equal(w->status, TROUPE_PERMISSION_DENIED);
    assert_int_equal(world_call(w, "door/1", "set", NULL), TROUPE_PERMISSION_DENIED);
    world_crash(w, NULL);
    assert_non_null(world_state(w, "door/1"));
    world_close(w);
}

static void a_revocation_ends_a_watch(void **unused)
{
    (void)unused;
    struct world *w = open_door();
    world_as_caller(w, &(struct troupe_caller){.name = "bob", .claims = "{\"role\": \"guest\"}"});
    world_watch(w, "door/1", "ann");
    world_watch(w, "door/1", "bob");
    world_watch(w, "door/1", "eve");
    assert_int_equal(world_watch_status(w, "door/1", "ann"), TROUPE_OK);
    assert_int_equal(world_watch_status(w, "door/1", "eve"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(world_call(w, "door/1", "set", NULL), TROUPE_OK);
    world_advance(w, 5000);
    assert_int_equal(world_watch_status(w, "door/1", "ann"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(world_watch_status(w, "door/1", "bob"), TROUPE_OK);
    world_close(w);
}

static void a_trusted_caller_is_trusted_on_both_nodes(void **unused)
{
    (void)unused;
    struct world *w = open_door();
    world_join(w, WORLD_KINDS(&door_kind));
    for (int i = 2; i < 12; i++) {
        char name[32];
        snprintf(name, sizeof name, "door/%d", i);
        const struct world_step steps[] = {{.entity = name, .method = "set"},
                                           {.entity = "door/1", .method = "set"}};
        world_as(w, "eve");
        assert_null(world_state(w, name));
        assert_int_equal(world_call(w, name, "set", NULL), TROUPE_PERMISSION_DENIED);
        assert_int_equal(world_transaction(w, steps, 2), TROUPE_PERMISSION_DENIED);
        world_as_trusted(w, "eve");
        assert_int_equal(world_call(w, name, "set", NULL), TROUPE_OK);
        assert_int_equal(world_transaction(w, steps, 2), TROUPE_OK);
    }
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_and_views_are_checked_but_states_are_not),
        cmocka_unit_test(a_revocation_ends_a_watch),
        cmocka_unit_test(a_trusted_caller_is_trusted_on_both_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

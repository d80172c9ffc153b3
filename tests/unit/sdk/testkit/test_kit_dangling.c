/* A dangling pointer in the state crashes its entity in a test kit world, too. */
#include "probe.h"
#include "sample2.pb-c.h"
#include "tests/sim/fixtures/dangling_kind.h"

static void each_mistake_is_named(void **state)
{
    for (enum dangling_way way = DANGLING_TEXT; way < DANGLING_WAYS_N; way++) {
        struct world *w = world_open(WORLD_KINDS(&dangling_kind));
        for (int i = 0; i < (way == DANGLING_OLD_LEAF ? 10 : 1); i++) /* beyond a node's budget */
            assert_int_equal(
                world_call(w, "lender/1", "keep", dangling_request(DANGLING_COPIES, 50)),
                TROUPE_OK);
        assert_int_equal(world_call(w, "lender/1", "keep", dangling_request(way, 0)),
                         TROUPE_INTERNAL);
        assert_says(w->text, DANGLING_SAYS[way]);
        world_close(w);
    }
}

static void payloads_info_and_start_are_looked_at(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&dangling_kind));
    assert_int_equal(world_call_bytes(w, "lender/1", "raw", troupe_bytes("x", 1)), TROUPE_INTERNAL);
    assert_says(w->text, "field `a_bytes` points into the request");
    assert_int_equal(world_call(w, "lender/2", "keep", dangling_request(DANGLING_TIMER, 0)),
                     TROUPE_OK);
    world_advance(w, 10);
    assert_true(world_logged(w, "points into the callback's arguments"));
    assert_int_not_equal(world_call(w, "lender/s", "keep", NULL), TROUPE_OK);
    assert_says(w->text, "field `a_string` points into");
    world_close(w);
}

static enum troupe_outcome count(struct troupe_ctx *ctx, void *state, const void *request)
{
    ((Sample2__Old *)state)->count++;
    return TROUPE_DIRTY;
}

/* The defaults of proto2 are static, too. */
static void a_default_is_no_mistake(void **state)
{
    static const struct troupe_method method = {
        .name = "count", .request = &sample__leaf__descriptor, .handle = count};
    static const struct troupe_kind kind = {.name = "old",
                                            .methods = &method,
                                            .methods_n = 1,
                                            .state = &sample2__old__descriptor,
                                            .state_is_message = true};
    struct world *w = world_open(WORLD_KINDS(&kind));
    assert_int_equal(world_call(w, "old/1", "count", NULL), TROUPE_OK);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_mistake_is_named),
        cmocka_unit_test(a_default_is_no_mistake),
        cmocka_unit_test(payloads_info_and_start_are_looked_at),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

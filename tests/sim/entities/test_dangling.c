/* An entity crashes if its state keeps a pointer into memory that was valid only during a callback.
 * The node runs as in production. */
#include "common/os/image.h"
#include "node/runtime/runtime_impl.h"
#include "proto/pack.h"
#include "tests/sim/fixtures/dangling_kind.h"

#define STAGE_KINDS &dangling_kind
#include "tests/sim/fixtures/stage.h"

static struct ask *tell(const char *id, const char *method, enum dangling_way way, uint32_t more)
{
    struct ask *a = prepare("lender", id, method, 0);
    a->call.payload = pack_message(&a->arena, &dangling_request(way, more)->base);
    send_off(a);
    pass_ms(20);
    return a;
}

static void assert_crashed(const struct ask *a, const char *why)
{
    assert_status(a, TROUPE_INTERNAL);
    if (!says(a, why))
        fail_msg("%.*s", (int)result(a)->message.len, (const char *)result(a)->message.data);
}

static struct kind *kind(void)
{
    return &t.nodes[NODE].rt->kinds.all[0];
}

/* Has `keep` search so much that only scans follow it. */
static void use_budget_up(const char *id)
{
    assert_status(tell(id, "keep", DANGLING_COPIES, 300), TROUPE_OK);
    for (int i = 0; i < 10 && kind()->search_ns[0] < t.now.mono_ns + 100 * TESTCLUSTER_MS; i++)
        assert_status(tell(id, "keep", DANGLING_COPIES, 0), TROUPE_OK);
    assert_true(kind()->search_ns[0] >= t.now.mono_ns + 100 * TESTCLUSTER_MS);
}

static void with_images(struct runtime_config *config)
{
    config->image_of = image_of;
}

static void each_mistake_is_named(void **state)
{
    for (enum dangling_way way = DANGLING_TEXT; way < DANGLING_WAYS_N; way++) {
        open_with(with_images);
        assert_status(tell("1", "keep", DANGLING_COPIES, 3), TROUPE_OK);
        assert_crashed(tell("1", "keep", way, 0), DANGLING_SAYS[way]);
        assert_status(tell("1", "keep", DANGLING_COPIES, 1), TROUPE_OK);
        close_scenario(state);
    }
}

static void scans_see_the_usual_mistakes(void **state)
{
    for (enum dangling_way way = DANGLING_TEXT; way < DANGLING_SEEN_BY_SCANS_N; way++) {
        open_scenario(state);
        use_budget_up("1");
        assert_crashed(tell("1", "keep", way, 0), DANGLING_SAYS[way]);
        close_scenario(state);
    }
}

static void what_scans_miss_is_neither_shown_nor_saved(void **state)
{
    use_budget_up("1");
    assert_status(tell("1", "keep", DANGLING_OLD_LEAF, 0), TROUPE_OK);
    assert_crashed(tell("1", "$get", DANGLING_COPIES, 0), "field `name` points into the request");
    /* From then on the kind has no budget. */
    for (int i = 0; i < 10; i++)
        assert_status(tell("2", "keep", DANGLING_COPIES, 50), TROUPE_OK);
    assert_crashed(tell("2", "keep", DANGLING_OLD_LEAF, 0), DANGLING_SAYS[DANGLING_OLD_LEAF]);
}

/* The allocator would end the test. */
static void what_scans_miss_is_not_freed(void **state)
{
    use_budget_up("1");
    assert_status(tell("1", "keep", DANGLING_OLD_LEAF, 0), TROUPE_OK);
    restart();
}

/* The state of a crashed entity is freed at once, and scans do not know the stack. */
static void a_crash_is_followed_by_a_whole_search(void **state)
{
    use_budget_up("1");
    assert_crashed(tell("1", "keep", DANGLING_LOCAL_THEN_CRASHES, 0),
                   DANGLING_SAYS[DANGLING_LOCAL]);
}

static void the_budget_comes_back(void **state)
{
    use_budget_up("1");
    pass_ms(2000);
    assert_crashed(tell("1", "keep", DANGLING_OLD_LEAF, 0), DANGLING_SAYS[DANGLING_OLD_LEAF]);
}

static void each_method_has_its_budget(void **state)
{
    use_budget_up("1");
    assert_true(kind()->search_ns[1] <= t.now.mono_ns);
    kind()->search_ns[1] = UINT64_MAX;
    assert_crashed(tell("1", "raw", DANGLING_COPIES, 0), "field `a_bytes` points into the request");
}

static void info_and_start_are_looked_at(void **state)
{
    assert_status(tell("1", "keep", DANGLING_TIMER, 0), TROUPE_OK);
    assert_int_equal(kind()->crashes_n, 1);
    struct ask *a = tell("s", "keep", DANGLING_COPIES, 0);
    pass_ms(1000); /* the entity starts again until it is quarantined */
    assert_int_not_equal(result(a)->status, TROUPE_OK);
    assert_true(says(a, "field `a_string` points into"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_mistake_is_named),
        cmocka_unit_test(scans_see_the_usual_mistakes),
        SCENARIO(what_scans_miss_is_neither_shown_nor_saved),
        SCENARIO(what_scans_miss_is_not_freed),
        SCENARIO(a_crash_is_followed_by_a_whole_search),
        SCENARIO(the_budget_comes_back),
        SCENARIO(each_method_has_its_budget),
        SCENARIO(info_and_start_are_looked_at),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Everything that an entity may have under way, against every way of taking it out of memory
 * (node/entities/lifecycle/pending.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/entities/entities_impl.h"
#include "tests/unit/node/entities/alone.h"

static struct alone a;
static struct entity *e;
static struct caller caller, purger;

/* ---- what is under way ---- */

static void nothing(void)
{
}

static void stopping(void)
{
    entity__stop_soon(&a.es, e);
}

static void changed(void)
{
    alone_call(&a, &caller, "a", TALLY_ADD, 0);
}

static void saving(void)
{
    changed();
    save__want_soon(&a.es, e);
    entities_collect(&a.es);
    node_parts_asked_once(&a.p, STORE_SAVE);
}

/* As after a durable cast, which has no reply to hold back. */
static void durable(void)
{
    save__changed(&a.es, e, true);
}

static void gated(void)
{
    alone_call(&a, &caller, "a", TALLY_KEEP, 0);
}

/* Only the gate is in the way. */
static void gated_only(void)
{
    gated();
    e->durable = e->saved;
}

static void queued(void)
{
    a.p.kinds.all[0].slow.many = true;
    alone_call(&a, &caller, "a", TALLY_READ, 0);
}

static void calling(void)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    assert_int_equal(
        troupe_call(&ctx, "tally", troupe_bytes_of("b"), "add", troupe_bytes(NULL, 0), 1000, 1), 0);
    context__close(&ctx);
}

static void timed(void)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    assert_int_equal(troupe_timer_set(&ctx, 1, 1000), 0);
    context__close(&ctx);
}

static void subscribed(void)
{
    alone_call(&a, &caller, "a", TALLY_HEAR, 0);
}

static void transient(void)
{
    e->transient = true;
}

/* ---- the ways out: each returns whether it goes ahead ---- */

static bool handoff(void)
{
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    return partition_rest(&a.es, alone_partition_id("a"), 0);
}

static bool leave(void)
{
    return image_may_be_left(e);
}

static bool stop(void)
{
    entity__try_stop(&a.es, e, TROUPE_STOP_REQUEST);
    return tally_stops(TROUPE_STOP_REQUEST) > 0;
}

static bool evict(void)
{
    a.p.self.config.memory_bytes_max = 1;
    evict__flush(&a.es);
    return a.es.evicted_n > 0;
}

static bool purge(void)
{
    alone_call(&a, &purger, "a", (enum tally_method)METHOD_PURGE, 0);
    bool waits = effects_take_store(&a.p.fx) == NULL;
    if (purger.request.calls[0].waiting)
        message_unlink(&a.p.calls, &purger.request.calls[0]);
    return !waits;
}

static bool (*const ways[])(void) = {handoff, leave, stop, evict, purge};

/* A letter for each of `ways`. x: it goes ahead; -: it does not; a dot: not tried. */
static const struct {
    const char *name;
    void (*begin)(void);
    const char *expected;
} cases[] = {
    {"nothing", nothing, "xxxxx"},       {"stopping", stopping, "-..-."},
    {"changed", changed, "x--xx"},       {"saving", saving, "---x-"},
    {"durable", durable, "---xx"},       {"gated", gated, "----."},
    {"gated only", gated_only, "----."}, {"queued", queued, "...-."},
    {"calling", calling, "-.x.x"},       {"timed", timed, "x-x-x"},
    {"subscribed", subscribed, "x-x.x"}, {"transient", transient, "x-xxx"},
};

static void open_active(void)
{
    alone_open(&a);
    alone_call(&a, &caller, "a", TALLY_KEEP, 0);
    alone_store(&a, 0);
    expect_count(&caller, 1);
    e = table_find(entities_table(&a.es, alone_partition_id("a")), caller.request.calls[0].hash, 0,
                   troupe_bytes_of("a"));
}

static void each_way_out_waits_for_what_it_would_lose(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (size_t way = 0; way < sizeof ways / sizeof ways[0]; way++) {
            char expected = cases[i].expected[way];
            if (expected == '.')
                continue;
            open_active();
            cases[i].begin();
            if (ways[way]() != (expected == 'x'))
                fail_msg("%s, way %zu: expected '%c'", cases[i].name, way, expected);
            alone_close(&a);
        }
    }
}

static void an_entity_that_owes_a_reply_is_not_left_behind(void **state)
{
    (void)state;
    open_active();
    e->owes = true;
    assert_false(leave());
    e->owes = false;
    alone_close(&a);
}

static void a_purge_waits_for_a_load(void **state)
{
    (void)state;
    alone_open(&a);
    alone_call(&a, &caller, "a", TALLY_READ, 0);
    entities_collect(&a.es);
    node_parts_asked_once(&a.p, STORE_LOAD);
    assert_false(purge());
    alone_close(&a);
}

/* A crashed entity's last record may wait for a save that is not in flight yet. */
static void a_purge_waits_for_a_crashed_entity(void **state)
{
    (void)state;
    open_active();
    e->phase = ENTITY_CRASHED;
    assert_false(purge());
    e->phase = ENTITY_ACTIVE;
    alone_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_way_out_waits_for_what_it_would_lose),
        cmocka_unit_test(an_entity_that_owes_a_reply_is_not_left_behind),
        cmocka_unit_test(a_purge_waits_for_a_load),
        cmocka_unit_test(a_purge_waits_for_a_crashed_entity),
    };
    return cmocka_run_group_tests_name("pending", tests, NULL, NULL);
}

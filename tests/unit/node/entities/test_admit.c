/* Every input against every reason to wait (node/entities/run/admit.h), for a kind in C and for a
 * kind in a worker. Each case gives the real input to a real entity, and looks at what happens. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/maps/tables_in.h"
#include "node/ops/entity/inspect.h"
#include "node/ops/entity/replace.h"
#include "node/workers/entity/state.h"
#include "tests/unit/node/entities/alone.h"

#define HELLO                                                                                      \
    "{\"protocol\":1,\"kinds\":[{\"name\":\"tally\",\"handles\":[\"timer\",\"event\"],"            \
    "\"methods\":[{\"name\":\"add\"}]}]}"

enum { DUE_MS = 50 };
enum reason { NONE, STOPPING, NO_LEASE, GOING, FROZEN, SLOW, REASONS };

static struct alone a;
static struct entity *e;
static struct caller caller;
static bool in_worker;

static void impose(enum reason reason)
{
    if (reason == STOPPING)
        entity__stop_soon(&a.es, e);
    if (reason == NO_LEASE)
        a.p.self.phase = RUNTIME_SUSPENDED;
    if (reason == GOING || reason == FROZEN)
        ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    a.p.ownership.entries[alone_partition_id("a")].going = reason == GOING;
    a.p.kinds.all[0].slow.many = reason == SLOW;
}

static void from_worker(const char *text)
{
    struct worker_frame *f = worker_frame_new(1, WORKER_FRAME, troupe_bytes_of(text));
    workers_step(&a.workers, f);
    free(f);
}

/* Returns whether a callback has run, or a worker has been asked for one. */
static bool has_run(void)
{
    if (!in_worker)
        return tally_infos.n > 0;
    assert_int_equal(a.workers.programs[0].waiting_n, 0); /* never before the end of the turn */
    entities_collect(&a.es);
    return a.workers.programs[0].waiting_n > 0;
}

/* ---- the inputs: each returns whether it was admitted ---- */

static bool message(enum reason reason)
{
    if (reason == NONE || reason == STOPPING || reason == SLOW) {
        impose(reason);
        alone_call(&a, &caller, "a", TALLY_ADD, 0);
    } else { /* routing delivers no message then, but one may be waiting for its turn */
        impose(SLOW);
        alone_call(&a, &caller, "a", TALLY_ADD, 0);
        impose(reason);
        entities_go_on(&a.es);
    }
    return in_worker ? has_run() : is_answered(&caller);
}

static bool event(enum reason reason)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    assert_int_equal(troupe_subscribe(&ctx, "news"), 0);
    context__close(&ctx);
    impose(reason);
    alone_tell(&a, "a");
    return has_run();
}

static void fire_timers(void)
{
    node_parts_pass(&a.p, 2 * DUE_MS);
    for (struct timer *t; (t = wheel_expire(&a.p.fx.wheel, a.p.fx.now.mono_ns)) != NULL;)
        entities_fire(&a.es, t);
}

static bool timer(enum reason reason)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    assert_int_equal(troupe_timer_set(&ctx, 1, DUE_MS), 0);
    context__close(&ctx);
    impose(reason);
    fire_timers();
    return has_run();
}

/* Has the entity call another one. The call's letter is dropped with the context. */
static void call_out(void)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    assert_int_equal(
        troupe_call(&ctx, "tally", troupe_bytes_of("b"), "add", troupe_bytes(NULL, 0), DUE_MS, 1),
        0);
    context__close(&ctx);
}

static bool timeout(enum reason reason)
{
    call_out();
    impose(reason);
    fire_timers();
    return has_run();
}

static bool frozen_reply(enum reason reason)
{
    call_out();
    struct letter *l =
        letter_new(&a.p.calls, MESSAGE_REPLY, 0, TALLY_ADD, e->hash, troupe_bytes_of("a"),
                   troupe_bytes(NULL, 0), troupe_bytes(NULL, 0));
    l->call_id = LIST_ENTRY(e->extra->outcalls.next, struct outcall, link)->call_id;
    impose(reason);
    if (reason != GOING && reason != FROZEN)
        ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    if (!entities_deliver_frozen(&a.es, &l->m))
        letter_free(l);
    return has_run();
}

static bool has_reread;

static void reread_done(struct entities *es, struct entity *entity, enum troupe_status status,
                        const char *why)
{
    has_reread = true;
}

/* The reader of the tables calls for an active entity only, and only if tables_in__stands. */
static bool rows(enum reason reason)
{
    has_reread = false;
    impose(reason);
    if (e->phase == ENTITY_ACTIVE && tables_in__stands(&a.es, alone_partition_id("a")))
        replace__reread(&a.es, e, NULL, reread_done);
    if (in_worker) {
        assert_false(has_reread);
        entities_collect(&a.es);
    }
    return has_reread;
}

static bool result(enum reason reason)
{
    from_worker("{\"hello\":" HELLO "}");
    alone_call(&a, &caller, "a", TALLY_ADD, 0);
    entities_collect(&a.es);
    assert_int_equal(a.workers.programs[0].out_n, 1);
    impose(reason);
    from_worker("{\"done\":[[1,[[\"read\",7,null,[]]]]]}");
    return is_answered(&caller);
}

static bool stop(enum reason reason)
{
    impose(reason);
    return entities_stop_one(&a.es, troupe_bytes_of("tally"), troupe_bytes_of("a"));
}

static bool purge(enum reason reason)
{
    impose(reason);
    alone_call(&a, &caller, "a", (enum tally_method)METHOD_PURGE, 0);
    return effects_take_store(&a.p.fx) != NULL;
}

/* A letter for each reason, in the order of enum reason: x if the input is admitted at once, or for
 * a worker at the end of the turn. NULL: such a kind has no such input. */
static const struct {
    const char *name;
    bool (*give)(enum reason);
    const char *in_c, *in_worker;
} inputs[] = {
    {"message", message, "x-----", "x----x"},
    {"event", event, "x---x-", "x----x"},
    {"timer", timer, "x-----", "x----x"},
    {"timeout", timeout, "x---xx", NULL},
    {"frozen reply", frozen_reply, "x---xx", "------"},
    {"rows", rows, "x----x", "x----x"},
    {"result", result, NULL, "x---xx"},
    {"stop", stop, "x---xx", "x---xx"},
    {"purge", purge, "xx---x", "xx---x"},
};

static void check_all(const struct worker_hello *worker)
{
    in_worker = worker != NULL;
    for (size_t i = 0; i < sizeof inputs / sizeof inputs[0]; i++) {
        const char *expected = in_worker ? inputs[i].in_worker : inputs[i].in_c;
        for (int reason = 0; expected != NULL && reason < REASONS; reason++) {
            struct caller get;
            alone_open_with(&a, worker);
            alone_call(&a, &get, "a", TALLY_GET, 0);
            alone_store(&a, 0);
            expect_status(&get, TROUPE_NOT_FOUND);
            e = table_find(entities_table(&a.es, alone_partition_id("a")),
                           get.request.calls[0].hash, 0, troupe_bytes_of("a"));
            if (inputs[i].give((enum reason)reason) != (expected[reason] == 'x'))
                fail_msg("%s, reason %d: expected '%c'", inputs[i].name, reason, expected[reason]);
            if (caller.rpc.calls_n > 0 && !is_answered(&caller) && caller.request.calls[0].waiting)
                message_unlink(&a.p.calls, &caller.request.calls[0]);
            caller = (struct caller){0};
            alone_close(&a);
        }
    }
}

static void a_kind_in_c(void **state)
{
    check_all(NULL);
}

static void a_kind_in_a_worker(void **state)
{
    struct worker_hello hello;
    struct arena arena;
    char why[WORKER_WHY_BYTES];
    arena_init(&arena, 0, 0);
    assert_int_equal(
        worker_hello_read(&arena, troupe_bytes_of(HELLO), &invocation_callbacks, &hello, why), 0);
    check_all(&hello);
    arena_close(&arena);
}

static void rows_are_not_read_for_a_lost_partition(void **state)
{
    alone_open(&a);
    assert_true(tables_in__stands(&a.es, alone_partition_id("a")));
    ownership_lose(&a.p.ownership, alone_partition_id("a"));
    assert_false(tables_in__stands(&a.es, alone_partition_id("a")));
    alone_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_kind_in_c),
        cmocka_unit_test(a_kind_in_a_worker),
        cmocka_unit_test(rows_are_not_read_for_a_lost_partition),
    };
    return cmocka_run_group_tests_name("admit", tests, NULL, NULL);
}

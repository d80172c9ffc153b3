/* Handlers that take long, in virtual time: everybody else is served in between. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "node/runtime/runtime_impl.h"
#include "proto/rpc.h"
#include "status.pb-c.h"
#include "tests/sim/fixtures/bag.h"
#include "tests/sim/fixtures/single.h"
#include "troupe/status.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { WORK, TICK, DOOM, TELL, BRIEF, NOTE, HEAR }; /* methods of the slow kind */
enum {
    BATCHES = 8,
    CALLS = 64,
    HANDLER_MS = 4,
    OTHERS_MS = 50,
    QUICK_NS = 20000,
    BRIEF_NS = 1250000,
    MANY = 24,
    LETTERS = 3
};

struct batch {
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call calls[CALLS];
    char ids[CALLS][12];
    struct arena arena;
    uint64_t sent_ns, took_ns; /* took: 0 until it is answered */
};

static struct testcluster t;
static struct single single;
static struct batch batches[BATCHES], other;
static uint32_t order[BATCHES * CALLS], ran_n;
static uint32_t timers_n, sent_n, heard_n;

/* ---- a kind that takes its time ---- */

static void tell(struct troupe_ctx *ctx, struct troupe_bytes id, const char *method, size_t bytes)
{
    static const uint8_t payload[sizeof(uint32_t)];
    for (int i = 0; i < LETTERS; i++)
        assert_int_equal(troupe_cast(ctx, "slow", id, method, troupe_bytes(payload, bytes)), 0);
}

static enum troupe_outcome slow_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    (void)state;
    t.spent_ns += method >= NOTE    ? QUICK_NS
                  : method == BRIEF ? BRIEF_NS
                                    : HANDLER_MS * TESTCLUSTER_MS;
    heard_n += method == HEAR;
    if (method == NOTE) {
        tell(ctx, troupe_bytes_of("all"), "hear", 1);
        sent_n += LETTERS;
    }
    if (payload.len == sizeof(uint32_t))
        memcpy(&order[ran_n++ % (BATCHES * CALLS)], payload.data, sizeof(uint32_t));
    if (method == TICK)
        (void)troupe_timer_set(ctx, 1, 1);
    if (method == TELL)
        tell(ctx, troupe_self_id(ctx), "work", sizeof(uint32_t));
    if (method == DOOM && payload.len == 0)
        tell(ctx, troupe_self_id(ctx), "doom", 1);
    return method == DOOM && payload.len > 0 ? TROUPE_CRASH : TROUPE_UNCHANGED;
}

static enum troupe_outcome slow_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    (void)state, (void)info;
    t.spent_ns += HANDLER_MS * TESTCLUSTER_MS;
    timers_n++;
    (void)troupe_timer_set(ctx, 1, 1); /* again, at once */
    return TROUPE_UNCHANGED;
}

static int slow_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = &t; /* it has none, but has to be there */
    return 0;
}

static int slow_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void slow_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method slow_methods[] = {
    [WORK] = {.name = "work"}, [TICK] = {.name = "tick"},   [DOOM] = {.name = "doom"},
    [TELL] = {.name = "tell"}, [BRIEF] = {.name = "brief"}, [NOTE] = {.name = "note"},
    [HEAR] = {.name = "hear"}};
static const struct troupe_kind slow_kind = {.name = "slow",
                                             .methods = slow_methods,
                                             .methods_n = HEAR + 1,
                                             .start = slow_start,
                                             .call = slow_call,
                                             .info = slow_info,
                                             .save = slow_save,
                                             .stop = slow_stop};

/* ---- driving ---- */

static void on_reply(void *data, struct runtime_request *request)
{
    (void)data;
    struct batch *b = request->data;
    b->took_ns = t.now.mono_ns + 1 - b->sent_ns;
}

static void tune(struct runtime_config *config)
{
    config->clock_ns = testcluster_clock;
    config->clock_data = &t;
}

static void send(struct batch *b, const char *kind, const char *method, unsigned entities,
                 uint32_t n)
{
    arena_reset(&b->arena);
    for (uint32_t i = 0; i < n; i++) {
        snprintf(b->ids[i], sizeof b->ids[i], "%u", i % entities);
        b->calls[i] = (struct rpc_call){.kind = troupe_bytes_of(kind),
                                        .id = troupe_bytes_of(kind[0] == '$' ? "self" : b->ids[i]),
                                        .method = troupe_bytes_of(method)};
    }
    b->rpc = (struct rpc_request){.timeout_ms = 20000, .calls = b->calls, .calls_n = n};
    b->request = (struct runtime_request){.data = b};
    b->sent_ns = t.now.mono_ns;
    b->took_ns = 0;
    assert_int_equal(runtime_request_init(&b->request, &b->arena, &b->rpc), 0);
    single_step(&t, &b->request);
    testcluster_collect(&t, NODE);
}

static int set_up(void **state)
{
    static const struct troupe_kind *const kinds[] = {&bag_kind, &slow_kind};
    (void)state;
    ran_n = timers_n = sent_n = heard_n = 0;
    single = (struct single){.reply = on_reply, .tune = tune};
    single_open(&t, &single, 1, kinds, 2);
    testcluster_start(&t, NODE);
    return single_serve(&t, 5000) ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    for (size_t i = 0; i < BATCHES; i++) {
        arena_close(&batches[i].arena);
        batches[i] = (struct batch){0};
    }
    arena_close(&other.arena);
    other = (struct batch){0};
    return 0;
}

/* How long others wait, at worst, while callers keep sending batches. The first second is that in
 * which the node finds out. */
static uint64_t worst_of_others_ms(unsigned entities)
{
    uint64_t worst_ns = 0, until_ns = t.now.mono_ns + 6000 * TESTCLUSTER_MS;
    send(&other, "bag", "other", 1, 0);
    for (size_t i = 0; i < BATCHES; i++)
        send(&batches[i], "slow", "work", entities, CALLS);
    uint64_t counts_ns = t.now.mono_ns + 1000 * TESTCLUSTER_MS;
    while (t.now.mono_ns < until_ns) {
        if (other.took_ns != 0) {
            if (other.sent_ns > counts_ns && other.took_ns > worst_ns)
                worst_ns = other.took_ns;
            send(&other, "bag", "list", 1, 1);
        }
        for (size_t i = 0; i < BATCHES; i++) {
            if (batches[i].took_ns != 0)
                send(&batches[i], "slow", "work", entities, CALLS);
        }
        testcluster_run(&t, 1);
        assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING); /* the lease is renewed in time */
    }
    return worst_ns / TESTCLUSTER_MS;
}

static void others_do_not_wait_for_one_slow_entity(void **state)
{
    (void)state;
    uint64_t ms = worst_of_others_ms(1);
    assert_true(ran_n == 0 && ms < OTHERS_MS);
}

static void nor_for_many(void **state)
{
    (void)state;
    uint64_t ms = worst_of_others_ms(CALLS);
    printf("others waited for %u ms at worst\n", (unsigned)ms);
    assert_true(ms < OTHERS_MS);
}

static void nor_for_timers_that_take_long(void **state)
{
    (void)state;
    uint64_t worst_ns = 0;
    send(&batches[0], "slow", "tick", CALLS, CALLS);
    testcluster_run(&t, 2000);
    for (int i = 0; i < 100; i++) {
        send(&other, "bag", "list", 1, 1);
        while (other.took_ns == 0)
            testcluster_run(&t, 1);
        worst_ns = other.took_ns > worst_ns ? other.took_ns : worst_ns;
    }
    printf("%u timers, others waited for %u ms at worst\n", timers_n,
           (unsigned)(worst_ns / TESTCLUSTER_MS));
    assert_true(timers_n > CALLS && worst_ns < OTHERS_MS * TESTCLUSTER_MS);
}

/* The calls of one entity run in the order in which they came, whatever the node finds out about
 * its kind meanwhile. */
static void the_order_of_an_entity_stays(void **state)
{
    static uint32_t numbers[BATCHES][CALLS];
    (void)state;
    for (uint32_t i = 0; i < BATCHES; i++) {
        struct batch *b = &batches[i];
        for (uint32_t k = 0; k < CALLS; k++) {
            numbers[i][k] = i * CALLS + k;
            b->calls[k] = (struct rpc_call){
                .kind = troupe_bytes_of("slow"),
                .id = troupe_bytes_of("1"),
                .method = troupe_bytes_of("work"),
                .payload = troupe_bytes((const uint8_t *)&numbers[i][k], sizeof(uint32_t))};
        }
        b->rpc = (struct rpc_request){.timeout_ms = 20000, .calls = b->calls, .calls_n = CALLS};
        b->request = (struct runtime_request){.data = b};
        assert_int_equal(runtime_request_init(&b->request, &b->arena, &b->rpc), 0);
        single_step(&t, &b->request);
        testcluster_collect(&t, NODE);
    }
    while (batches[BATCHES - 1].took_ns == 0)
        testcluster_run(&t, 1);
    assert_int_equal(ran_n, BATCHES * CALLS);
    for (uint32_t i = 0; i < ran_n; i++)
        assert_int_equal(order[i], i);
}

/* More messages come than the node has time for, from when their entity is loaded on. Its mailbox
 * is full then, and some are lost; but not for as long as there are many. */
static void an_entity_catches_up_with_its_mailbox(void **state)
{
    (void)state;
    uint64_t began_ns = t.now.mono_ns;
    uint32_t lost_n = 0;
    for (size_t i = 0; i < BATCHES; i++)
        send(&batches[i], "slow", "note", CALLS, CALLS);
    while (t.now.mono_ns < began_ns + 3000 * TESTCLUSTER_MS) {
        for (size_t i = 0; i < BATCHES; i++) {
            if (batches[i].took_ns != 0)
                send(&batches[i], "slow", "note", CALLS, CALLS);
        }
        testcluster_run(&t, 1);
        if (t.now.mono_ns < began_ns + 1000 * TESTCLUSTER_MS)
            lost_n = sent_n - heard_n;
    }
    assert_true(heard_n > 10000);
    assert_in_range(sent_n - heard_n, 0, lost_n + BATCHES * CALLS * LETTERS);
}

/* More than may wait for an entity to be loaded. */
static void calls_of_one_slow_entity_are_not_refused(void **state)
{
    static struct batch many[MANY];
    (void)state;
    send(&other, "slow", "brief", 1, 1);
    testcluster_run(&t, 100);
    for (size_t i = 0; i < MANY; i++)
        send(&many[i], "slow", "brief", 1, CALLS);
    for (size_t i = 0; i < MANY; i++) {
        while (many[i].took_ns == 0)
            testcluster_run(&t, 1);
        for (size_t k = 0; k < CALLS; k++)
            assert_int_equal(many[i].request.reply.results[k].status, TROUPE_OK);
        arena_close(&many[i].arena);
    }
}

/* An operator asks what is wrong, and hears it first. */
static void status_names_who_keeps_the_node_busy(void **state)
{
    (void)state;
    for (size_t i = 0; i < BATCHES; i++)
        send(&batches[i], "slow", "work", 1, CALLS);
    testcluster_run(&t, 1900);
    send(&other, "$node", "status", 1, 1);
    assert_int_not_equal(other.took_ns, 0); /* at once, before the calls that wait */
    const struct rpc_result *r = &other.request.reply.results[0];
    assert_int_equal(r->status, TROUPE_OK);
    Troupe__Rpc__NodeStatus *status =
        troupe__rpc__node_status__unpack(NULL, r->payload.len, r->payload.data);
    assert_non_null(status);
    assert_int_not_equal(status->n_troubles, 0);
    assert_non_null(strstr(status->troubles[0]->text, "kind slow keeps it busy"));
    assert_non_null(strstr(status->troubles[0]->text, "slow/0 with 4.0 ms a call"));
    troupe__rpc__node_status__free_unpacked(status, NULL);
}

/* The entity slow/0 has sent itself letters, which are on their way. */
static void send_letters(const char *method)
{
    for (size_t i = 0; i < BATCHES; i++)
        send(&batches[i], "slow", "work", 1, CALLS);
    for (size_t i = 0; i < BATCHES; i++) {
        while (batches[i].took_ns == 0)
            testcluster_run(&t, 1);
    }
    send(&other, "slow", method, 1, 1);
    while (other.took_ns == 0)
        testcluster_wake(&t, NODE);
}

/* An entity that crashes as the node stops is not started again. */
static void a_node_stops_whatever_waits_for_an_entity_that_crashes(void **state)
{
    (void)state;
    send_letters("doom");
    assert_true(single_stop(&t, 10000));
}

static void letters_that_wait_are_heard_before_the_node_stops(void **state)
{
    (void)state;
    send_letters("tell");
    send(&other, "bag", "list", 1, 1); /* meanwhile they arrive, and wait for their turn */
    assert_int_equal(ran_n, 0);
    assert_true(single_stop(&t, 10000));
    assert_int_equal(ran_n, LETTERS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(others_do_not_wait_for_one_slow_entity, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nor_for_many, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nor_for_timers_that_take_long, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_order_of_an_entity_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_entity_catches_up_with_its_mailbox, set_up, tear_down),
        cmocka_unit_test_setup_teardown(calls_of_one_slow_entity_are_not_refused, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(status_names_who_keeps_the_node_busy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_stops_whatever_waits_for_an_entity_that_crashes,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(letters_that_wait_are_heard_before_the_node_stops, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests_name("runqueue", tests, NULL, NULL);
}

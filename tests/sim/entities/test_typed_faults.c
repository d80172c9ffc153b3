/* States that are messages, and what is the matter with them: too deep, too much, of proto2. */
#include "proto/pack.h"
#include "sample.pb-c.h"
#include "sample2.pb-c.h"
#include "tests/sim/fixtures/stage.h"

/* Puts the whole state into a new one, so many times. */
static enum troupe_outcome knot_wrap(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__Every *knot = state;
    const Sample__Leaf *r = request;
    for (int64_t i = 0; i < r->price; i++) {
        size_t n = 0;
        void *list = NULL;
        Sample__Every *inner = troupe_list_add(&n, &list, &sample__every__descriptor);
        TROUPE_ENSURE(ctx, inner != NULL);
        free(list);
        inner->inner = knot->inner;
        knot->inner = inner;
    }
    return r->name[0] == 'd' ? TROUPE_DIRTY : TROUPE_DURABLE;
}

/* Adds so many messages that say nothing. */
static enum troupe_outcome knot_spread(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__Every *knot = state;
    const Sample__Leaf *r = request;
    for (int64_t i = 0; i < r->price; i++)
        TROUPE_ENSURE(
            ctx, troupe_list_add(&knot->n_many, &knot->many, &sample__every__descriptor) != NULL);
    return TROUPE_DURABLE;
}

static enum troupe_outcome knot_look(struct troupe_ctx *ctx, void *state, const void *request)
{
    (void)ctx, (void)request;
    ((Sample__Every *)state)->a_int32++;
    return TROUPE_TRANSIENT;
}

#define LEAF &sample__leaf__descriptor
static const struct troupe_method knot_methods[] = {
    {.name = "wrap", .request = LEAF, .handle = knot_wrap},
    {.name = "spread", .request = LEAF, .handle = knot_spread},
    {.name = "look", .request = LEAF, .handle = knot_look},
};

static const struct troupe_kind knot_kind = {.name = "knot",
                                             .methods = knot_methods,
                                             .methods_n = 3,
                                             .state = &sample__every__descriptor,
                                             .state_is_message = true};

/* Its state has fields that must be there. */
static enum troupe_outcome relic_count(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample2__Old *relic = state;
    (void)request;
    relic->count++;
    troupe_reply_message(ctx, &relic->base);
    return TROUPE_DURABLE;
}

/* What it does to *state is nothing to the node. */
static int relic_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = NULL;
    return 0;
}

enum { BESIDE_BYTES = 1000000 };

static size_t relic_memory(const void *state)
{
    (void)state;
    return BESIDE_BYTES;
}

static const struct troupe_kind relic_kind = {
    .name = "relic",
    .methods =
        &(const struct troupe_method){.name = "count", .request = LEAF, .handle = relic_count},
    .methods_n = 1,
    .state = &sample2__old__descriptor,
    .state_is_message = true,
    .options = {.request_ids_max = 2},
    .start = relic_start,
    .memory = relic_memory};

/* ---- scenarios ---- */

static void with_knots(struct runtime_config *config)
{
    static const struct troupe_kind *const kinds[] = {&knot_kind, &relic_kind};
    config->kinds = kinds;
    config->kinds_n = 2;
    config->state_bytes_max = 64 << 10;
}

static int open_knots(void **state)
{
    (void)state;
    open_with(with_knots);
    return 0;
}

#define KNOTS(name) cmocka_unit_test_setup_teardown(name, open_knots, close_scenario)

static struct ask *tell(const char *kind, const char *method, int64_t price, enum troupe_ack ack)
{
    struct ask *a = prepare(kind, "1", method, 0);
    Sample__Leaf leaf = SAMPLE__LEAF__INIT;
    leaf.price = price;
    a->call.payload = pack_message(&a->arena, &leaf.base);
    a->call.ack = (uint8_t)ack;
    send_off(a);
    pass_ms(100);
    return a;
}

static uint64_t levels(void)
{
    struct ask *a = tell("knot", "$get", 0, TROUPE_ACK_MEMORY);
    assert_status(a, TROUPE_OK);
    Sample__Every *knot =
        sample__every__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    uint64_t n = 0;
    for (const Sample__Every *at = knot; at->inner != NULL; at = at->inner)
        n++;
    sample__every__free_unpacked(knot, NULL);
    return n;
}

/* What could not be read again is not kept, and nobody is told that it were. */
static void a_state_that_is_too_deep_is_not_kept(void **state)
{
    (void)state;
    assert_status(tell("knot", "wrap", 99, TROUPE_ACK_MEMORY), TROUPE_OK);
    struct ask *a = tell("knot", "wrap", 1, TROUPE_ACK_MEMORY);
    assert_int_not_equal(result(a)->status, TROUPE_OK);
    restart();
    assert_int_equal(levels(), 99);
}

static void a_state_that_unpacks_to_too_much_is_not_kept(void **state)
{
    (void)state;
    enum { MANY = 12000 }; /* 36 KB, and 7 MB in memory */
    struct ask *a = tell("knot", "spread", MANY, TROUPE_ACK_MEMORY);
    assert_int_not_equal(result(a)->status, TROUPE_OK);
    restart();
    assert_status(tell("knot", "spread", 1, TROUPE_ACK_MEMORY), TROUPE_OK);
}

static void a_new_state_of_proto2_has_its_defaults(void **state)
{
    (void)state;
    for (int i = 1; i <= 2; i++) {
        struct ask *a = tell("relic", "count", 0, TROUPE_ACK_MEMORY);
        assert_status(a, TROUPE_OK);
        Sample2__Old *relic =
            sample2__old__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
        assert_non_null(relic);
        assert_int_equal(relic->count, 3 + i);
        sample2__old__free_unpacked(relic, NULL);
        assert_in_range(stats().memory_bytes, BESIDE_BYTES + sizeof *relic, BESIDE_BYTES + 4096);
        restart();
    }
}

/* The call that is too much takes back what it did, and no more. */
static void transient_changes_survive_a_refusal(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++)
        assert_status(tell("knot", "look", 0, TROUPE_ACK_MEMORY), TROUPE_OK);
    struct ask *a = prepare("knot", "1", "spread", 0);
    Sample__Leaf leaf = SAMPLE__LEAF__INIT;
    leaf.name = arena_calloc(&a->arena, 1, 70000);
    memset(leaf.name, 'x', 69999);
    leaf.price = 25000;
    a->call.payload = pack_message(&a->arena, &leaf.base);
    send_off(a);
    pass_ms(100);
    assert_status(a, TROUPE_RESOURCE_EXHAUSTED);
    a = tell("knot", "$get", 0, TROUPE_ACK_MEMORY);
    Sample__Every *knot =
        sample__every__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    assert_int_equal(knot->a_int32, 2);
    assert_int_equal(knot->n_many, 0);
    sample__every__free_unpacked(knot, NULL);
}

/* The kind wants two; the third takes the place of the first. */
static void so_many_ids_are_remembered(void **state)
{
    (void)state;
    uint64_t at = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    for (uint64_t i = 0; i < 5; i++) {
        struct ask *a = prepare("relic", "1", "count", 0);
        a->call.payload = troupe_bytes(NULL, 0);
        a->rpc.client = 5 + (i < 3 ? i : 4 - i); /* the last two try again */
        a->call.sequence = at;
        send_off(a);
        pass_ms(100);
        assert_status(a, i < 4 ? TROUPE_OK : TROUPE_OUT_OF_RANGE);
    }
}

static void an_entity_that_was_never_saved_can_be_looked_at(void **state)
{
    (void)state;
    assert_status(tell("knot", "$get", 0, TROUPE_ACK_MEMORY), TROUPE_NOT_FOUND);
    assert_status(tell("knot", "look", 0, TROUPE_ACK_MEMORY), TROUPE_OK);
    assert_int_equal(levels(), 0);
}

/* The answer tells of a change that is not committed yet. */
static void a_transient_answer_is_as_durable_as_it_was_asked_for(void **state)
{
    (void)state;
    struct ask *a = prepare("knot", "1", "wrap", 0);
    Sample__Leaf leaf = SAMPLE__LEAF__INIT;
    char dirty[] = "dirty";
    leaf.name = dirty;
    leaf.price = 1;
    a->call.payload = pack_message(&a->arena, &leaf.base);
    send_off(a);
    pass_ms(20);
    assert_int_equal(result(a)->ack, TROUPE_ACK_MEMORY);
    a = tell("knot", "look", 0, TROUPE_ACK_DURABLE);
    assert_status(a, TROUPE_OK);
    assert_int_equal(result(a)->ack, TROUPE_ACK_DURABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        KNOTS(a_state_that_is_too_deep_is_not_kept),
        KNOTS(a_state_that_unpacks_to_too_much_is_not_kept),
        KNOTS(a_new_state_of_proto2_has_its_defaults),
        KNOTS(transient_changes_survive_a_refusal),
        KNOTS(so_many_ids_are_remembered),
        KNOTS(an_entity_that_was_never_saved_can_be_looked_at),
        KNOTS(a_transient_answer_is_as_durable_as_it_was_asked_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A traceparent goes with everything that a call causes, from entity to entity and from node to
 * node. Links are entities that are numbered, and live on both nodes: each tells the one below it.
 */
#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"

extern const struct troupe_kind link_kind;
#define SCENARIOS_KINDS &link_kind
#include "tests/sim/fixtures/scenarios.h"

enum { LINKS = 12, CASTS = 10000 /* more than there can be batches under way */ };

static const char trace[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

enum { CAST_ON, CALL_ON, SCATTER };

static struct {
    uint32_t begun, traced; /* callbacks, and those of them that belonged to the trace */
    uint32_t untraced;
} seen;

static void look(const struct troupe_ctx *ctx)
{
    seen.begun++;
    seen.untraced += trace_current(ctx->es->fx).len == 0;
    seen.traced += strcmp(ctx->es->fx->trace, trace) == 0;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = &seen;
    return 0;
}

/* Casts to all links in turn, each as if another trace had caused it. */
static enum troupe_outcome scatter(struct troupe_ctx *ctx)
{
    char id[12], other[sizeof trace];
    for (int i = 0; i < CASTS; i++) {
        snprintf(id, sizeof id, "%d", i % LINKS);
        snprintf(other, sizeof other, "00-%032x-%016x-01", i + 1, i + 1);
        memcpy(ctx->es->fx->trace, other, sizeof other);
        TROUPE_ENSURE(ctx, troupe_cast(ctx, "link", troupe_bytes_of(id), "cast_on",
                                       troupe_bytes("0", 2)) == 0);
    }
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    char below[12];
    int number = atoi((const char *)payload.data);
    (void)state;
    look(ctx);
    if (method == SCATTER)
        return scatter(ctx);
    snprintf(below, sizeof below, "%d", number - 1);
    struct troupe_bytes id = troupe_bytes_of(below), next = troupe_bytes(below, sizeof below);
    if (number > 0 && method == CAST_ON)
        TROUPE_ENSURE(ctx, troupe_cast(ctx, "link", id, "cast_on", next) == 0);
    else if (number > 0)
        TROUPE_ENSURE(ctx, troupe_call(ctx, "link", id, "call_on", next, 5000, 1) == 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    (void)state;
    if (i->type == TROUPE_INFO_REPLY)
        look(ctx);
    return TROUPE_UNCHANGED;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method methods[] = {
    {.name = "cast_on"}, {.name = "call_on"}, {.name = "scatter"}};
const struct troupe_kind link_kind = {.name = "link",
                                      .methods = methods,
                                      .methods_n = 3,
                                      .start = start,
                                      .call = call,
                                      .info = info,
                                      .save = save,
                                      .stop = stop};

/* From the top link down, once with the trace and once without. */
static void tell_down(const char *method, uint32_t callbacks)
{
    char top[12];
    snprintf(top, sizeof top, "%d", LINKS - 1);
    for (int traced = 1; traced >= 0; traced--) {
        memset(&seen, 0, sizeof seen);
        t.traceparent = traced == 1 ? trace : NULL;
        struct testcluster_answer a =
            testcluster_call(&t, 0, "link", top, method, troupe_bytes(top, sizeof top), 0, 5000);
        assert_int_equal(a.status, TROUPE_OK);
        testcluster_run(&t, 1000);
        assert_int_equal(seen.begun, callbacks);
        assert_int_equal(seen.traced, traced == 1 ? callbacks : 0);
    }
}

static void a_trace_goes_with_what_a_call_causes(void **state)
{
    (void)state;
    start_calm(2);
    tell_down("cast_on", LINKS);
    tell_down("call_on", LINKS + LINKS - 1); /* the replies come back with it */
    assert_true(stats_of(0).forwarded > 0 && stats_of(1).forwarded > 0);
}

static void many_traces_do_not_keep_casts_from_going(void **state)
{
    (void)state;
    start_calm(2);
    tell_down("cast_on", LINKS); /* they are in memory then */
    memset(&seen, 0, sizeof seen);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "link", "0", "scatter", troupe_bytes("0", 2), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    testcluster_run(&t, 1000);
    assert_int_equal(seen.begun, 1 + CASTS);
    assert_int_equal(seen.untraced, 1);
}

static void what_is_no_trace_is_ignored(void **state)
{
    (void)state;
    start_calm(1);
    t.traceparent = "00-nonsense";
    struct testcluster_answer a =
        testcluster_call(&t, 0, "link", "0", "cast_on", troupe_bytes("0", 2), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    assert_int_equal(seen.traced, 0);
}

/* A transaction delivers its calls under its own trace, and an entity may run others' first. */
static void a_call_neither_joins_nor_ends_another_calls_trace(void **state)
{
    const struct troupe_bytes id = troupe_bytes_of("0"), payload = troupe_bytes("0", 2);
    start_calm(1);
    assert_int_equal(testcluster_call(&t, 0, "link", "0", "cast_on", payload, 0, 5000).status,
                     TROUPE_OK);
    struct entities *es = &t.nodes[0].rt->entities;
    struct letter *l =
        letter_new(es->calls, MESSAGE_CAST, 0, CAST_ON, name_hash(troupe_bytes_of("link"), id), id,
                   payload, troupe_bytes(NULL, 0));
    memset(&seen, 0, sizeof seen);
    trace_begin(es->fx, troupe_bytes_of(trace));
    entities_deliver(es, &l->m);
    assert_int_equal(seen.begun, 1);
    assert_int_equal(seen.traced, 0);
    assert_string_equal(es->fx->trace, trace);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_trace_goes_with_what_a_call_causes),
        SCENARIO(many_traces_do_not_keep_casts_from_going),
        SCENARIO(what_is_no_trace_is_ignored),
        SCENARIO(a_call_neither_joins_nor_ends_another_calls_trace),
    };
    return cmocka_run_group_tests_name("traces", tests, NULL, NULL);
}

/* A table whose map has `in` and `out` refuses a durable call; a reporting table only lags. */
#include "sample.pb-c.h"
#include "troupe/entity.h"

static const struct troupe_kind item_kind;
#define SCENARIOS_KINDS &item_kind
#include "tests/sim/fixtures/scenarios.h"

enum { READ, ADD, ADD_SOON, PLAN, WAIT, RELEASE, FORWARD, DROP, METHODS_N };

static uint64_t owed;

static enum troupe_outcome item_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    Sample__Leaf *item = state;
    const struct troupe_bytes none = troupe_bytes("", 0);
    if (method == DROP)
        return TROUPE_DELETE;
    if (method == FORWARD) {
        TROUPE_ENSURE(ctx, troupe_send(ctx, "item", troupe_bytes_of("other"), "add", none, 0) == 0);
        return TROUPE_UNCHANGED;
    }
    if (method == PLAN) {
        TROUPE_ENSURE(ctx, troupe_remind(ctx, "add", troupe_now_ms(ctx) + 1000, 0,
                                         TROUPE_CATCH_UP_ONCE, none) == 0);
        return TROUPE_UNCHANGED;
    }
    item->price += method != READ;
    troupe_reply(ctx, troupe_bytes(&item->price, sizeof item->price));
    if (method == WAIT)
        owed = troupe_reply_later(ctx);
    if (method == RELEASE)
        (void)troupe_reply_to(ctx, owed, none);
    return method == READ ? TROUPE_UNCHANGED : method == ADD_SOON ? TROUPE_DIRTY : TROUPE_DURABLE;
}

static enum troupe_outcome item_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    if (info->type != TROUPE_INFO_REMINDER)
        return TROUPE_UNCHANGED;
    ((Sample__Leaf *)state)->price++;
    return TROUPE_DURABLE;
}

static const struct troupe_method methods[METHODS_N] = {
    [READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
    [ADD] = {.name = "add", .flags = TROUPE_METHOD_DURABLE},
    [ADD_SOON] = {.name = "add_soon"},
    [PLAN] = {.name = "plan", .flags = TROUPE_METHOD_DURABLE},
    [WAIT] = {.name = "wait", .flags = TROUPE_METHOD_DURABLE},
    [RELEASE] = {.name = "release", .flags = TROUPE_METHOD_DURABLE},
    [FORWARD] = {.name = "forward", .flags = TROUPE_METHOD_DURABLE},
    [DROP] = {.name = "drop", .flags = TROUPE_METHOD_DURABLE},
};
static const struct troupe_kind item_kind = {.name = "item",
                                             .methods = methods,
                                             .methods_n = METHODS_N,
                                             .state = &sample__leaf__descriptor,
                                             .state_is_message = true,
                                             .call = item_call,
                                             .info = item_info};

static struct testcluster_answer call_item(const char *id, const char *method)
{
    return testcluster_call(&t, 0, "item", id, method, troupe_bytes_of(""), 0, 5000);
}

static int64_t price_of(const char *id)
{
    int64_t price;
    struct testcluster_answer a = call_item(id, "read");
    assert_int_equal(a.status, TROUPE_OK);
    memcpy(&price, a.payload.data, sizeof price);
    return price;
}

static struct testcluster_peer *begin_calls(const char *method, size_t n)
{
    static struct rpc_call calls[200];
    for (size_t i = 0; i < n; i++)
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("item"),
                                     .id = troupe_bytes_of("x"),
                                     .method = troupe_bytes_of(method)};
    return testcluster_begin(&t, 0, calls, n, 30000);
}

static void end_calls(struct testcluster_peer *p, size_t n, enum troupe_status status)
{
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(testcluster_answered(p)->results[i].status, status);
    testcluster_end(p);
}

/* Troupe keeps item/x, whose price is 1. */
static void begin(bool has_in)
{
    if (has_in)
        store_memory_map_taking(t.store, "item", true);
    else
        store_memory_map(t.store, "item", false, true);
    start_calm(1);
    testcluster_run(&t, 100);
    assert_int_equal(call_item("x", "add").status, TROUPE_OK);
}

static void a_rejected_row_refuses_each_call_of_a_crowd(void **state)
{
    begin(true);
    end_calls(begin_calls("add", 200), 200, TROUPE_OK);
    store_memory_refuse(t.store, "x");
    end_calls(begin_calls("add", 200), 200, TROUPE_FAILED_PRECONDITION);
    assert_int_equal(price_of("x"), 201);
    assert_int_equal(call_item("x", "add_soon").status, TROUPE_OK);
}

static void a_reminder_is_retried_until_the_table_takes_its_row(void **state)
{
    begin(true);
    assert_int_equal(call_item("x", "plan").status, TROUPE_OK);
    store_memory_refuse(t.store, "x");
    testcluster_run(&t, 5000);
    assert_int_equal(price_of("x"), 1);
    store_memory_refuse(t.store, NULL);
    testcluster_run(&t, 60000);
    assert_int_equal(price_of("x"), 2);
}

static void a_reporting_table_refuses_no_call(void **state)
{
    begin(false);
    store_memory_refuse(t.store, "x");
    assert_int_equal(call_item("x", "add").status, TROUPE_OK);
    assert_int_equal(price_of("x"), 2);
}

static void a_durable_method_can_still_defer_its_reply(void **state)
{
    begin(true);
    struct testcluster_peer *waiting = begin_calls("wait", 1);
    testcluster_run(&t, 100);
    assert_null(testcluster_answered(waiting));
    assert_int_equal(call_item("x", "release").status, TROUPE_OK);
    end_calls(waiting, 1, TROUPE_OK);
    assert_int_equal(price_of("x"), 3);
}

static void a_handler_that_only_sends_leaves_its_entity_deleted(void **state)
{
    begin(false);
    assert_int_equal(call_item("x", "drop").status, TROUPE_OK);
    assert_int_equal(call_item("x", "forward").status, TROUPE_OK);
    testcluster_run(&t, 1000);
    assert_int_equal(price_of("other"), 1);
    assert_int_equal(call_item("x", "$get").status, TROUPE_NOT_FOUND);
    assert_int_equal(call_item("x", "plan").status, TROUPE_OK);
    assert_int_equal(call_item("x", "$get").status, TROUPE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_rejected_row_refuses_each_call_of_a_crowd),
        SCENARIO(a_reminder_is_retried_until_the_table_takes_its_row),
        SCENARIO(a_reporting_table_refuses_no_call),
        SCENARIO(a_durable_method_can_still_defer_its_reply),
        SCENARIO(a_handler_that_only_sends_leaves_its_entity_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

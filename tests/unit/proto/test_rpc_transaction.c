/* The payload of $transaction. */
#include "proto/transaction.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

static struct arena arena;

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    return 0;
}

static struct rpc_call packed(size_t n)
{
    struct rpc_call calls[RPC_TRANSACTION_CALLS_MAX + 1], call = {0};
    for (size_t i = 0; i < n; i++)
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("venue"),
                                     .id = troupe_bytes_of(arena_printf(&arena, "%zu", i)),
                                     .method = troupe_bytes_of("book"),
                                     .payload = troupe_bytes_of("{}"),
                                     .format = i % 2 == 0 ? RPC_JSON : RPC_PROTOBUF,
                                     .sequence = 7};
    assert_int_equal(rpc_transaction_pack(&arena, calls, n, &call), 0);
    return call;
}

static void expect_refusal(const struct rpc_call *call, const char *words)
{
    struct rpc_transaction t;
    const char *why = rpc_transaction_open(call, &t);
    assert_non_null(why);
    assert_non_null(strstr(why, words));
}

static void packed_calls_are_read_back(void **state)
{
    (void)state;
    struct rpc_transaction t;
    struct rpc_call call = packed(RPC_TRANSACTION_CALLS_MAX);
    assert_true(rpc_call_is_transaction(&call));
    assert_null(rpc_transaction_open(&call, &t));
    assert_int_equal(t.calls_n, RPC_TRANSACTION_CALLS_MAX);
    assert_true(troupe_bytes_equal(t.calls[15].id, troupe_bytes_of("15")));
    assert_true(troupe_bytes_equal(t.calls[15].payload, troupe_bytes_of("{}")));
    assert_int_equal(t.calls[14].format, RPC_JSON);
    assert_int_equal(t.calls[15].format, RPC_PROTOBUF);
    assert_int_equal(t.calls[0].sequence, 0);
    assert_false(rpc_call_is_transaction(&t.calls[0]));
}

static void malformed_transactions_are_refused(void **state)
{
    (void)state;
    struct rpc_call call = packed(RPC_TRANSACTION_CALLS_MAX + 1);
    expect_refusal(&call, "1 to 16 calls");
    call.payload.len = 0;
    expect_refusal(&call, "1 to 16 calls");
    call = packed(2);
    call.payload.len--;
    expect_refusal(&call, "must be a troupe.rpc.Request");
    call = packed(2);
    call.format = RPC_JSON;
    expect_refusal(&call, "in protobuf");
    call = packed(2);
    call.id = troupe_bytes_of("2");
    expect_refusal(&call, "the entity of its first call");
    struct rpc_transaction sent_on;
    call.id = troupe_bytes_of("1");
    assert_null(rpc_transaction_open(&call, &sent_on));
    assert_int_equal(sent_on.addressed, 1);
}

/* The ACL must see every call that rpc_request_decode gives the runtime. */
static void calls_in_the_field_for_users_are_seen(void **state)
{
    (void)state;
    struct rpc_transaction t;
    struct rpc_call call = packed(2);
    assert_null(rpc_transaction_open(&call, &t));
    const struct rpc_request more = {
        .user = troupe_bytes_of("ann"), .calls = &t.calls[1], .calls_n = 1};
    uint8_t *both = arena_alloc(&arena, call.payload.len + rpc_request_size(&more));
    memcpy(both, call.payload.data, call.payload.len);
    call.payload =
        troupe_bytes(both, call.payload.len + rpc_request_encode(&more, both + call.payload.len));
    assert_null(rpc_transaction_open(&call, &t));
    assert_int_equal(t.calls_n, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packed_calls_are_read_back),
        cmocka_unit_test(malformed_transactions_are_refused),
        cmocka_unit_test(calls_in_the_field_for_users_are_seen),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

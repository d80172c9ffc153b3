/* Transactions in libtroupe: one call on the wire, a result for each call, and retries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "fake_node.h"
#include "proto/transaction.h"
#include "troupe/client.h"

/* A node that echoes each call's payload, after failing `failures` attempts. */
static struct {
    unsigned failures;
    enum troupe_status status;
    const char *message;
    size_t results_dropped;

    unsigned attempts;
    uint64_t sequences[4];
    uint8_t ack, formats[2];
    bool as_user;
    uint8_t reply[1024];
} node;

static struct fake_node *fake;
static struct troupe_client *client;
static struct troupe_batch *batch;

static enum fake_action answer(void *data, const struct rpc_request *request,
                               struct rpc_reply *reply)
{
    struct rpc_transaction t;
    struct rpc_result results[RPC_TRANSACTION_CALLS_MAX] = {0}, *result = &reply->results[0];
    const struct rpc_call *call = &request->calls[0];
    (void)data;
    if (request->calls_n != 1 || !rpc_call_is_transaction(call) ||
        rpc_transaction_open(call, &t) != NULL)
        return FAKE_GARBAGE;
    node.sequences[node.attempts % 4] = call->sequence;
    node.ack = call->ack;
    node.as_user = troupe_bytes_equal(request->user, troupe_bytes_of("ann"));
    if (node.attempts++ < node.failures) {
        result->status = (uint8_t)node.status;
        result->message = troupe_bytes_of(node.message);
        return FAKE_REPLY;
    }
    for (size_t i = 0; i < t.calls_n; i++) {
        results[i].payload = t.calls[i].payload;
        node.formats[i % 2] = t.calls[i].format;
    }
    const struct rpc_reply inner = {.results = results,
                                    .results_n = t.calls_n - node.results_dropped};
    result->payload = troupe_bytes(node.reply, rpc_reply_encode(&inner, node.reply));
    result->version = 7;
    result->ack = TROUPE_ACK_DURABLE;
    return FAKE_REPLY;
}

static int set_up(void **state)
{
    char errmsg[256];
    (void)state;
    memset(&node, 0, sizeof node);
    fake = fake_node_start(0, NULL, answer, NULL);
    struct troupe_client_options options = {
        .addresses = fake_node_address(fake), .retry_delay_ms = 1, .timeout_ms = 30000};
    assert_int_equal(troupe_client_open(&client, &options, errmsg, sizeof errmsg), 0);
    batch = troupe_transaction_new(client);
    return batch == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    troupe_batch_free(batch);
    troupe_client_close(client);
    fake_node_stop(fake);
    return 0;
}

static int add(const char *id, enum troupe_ack ack, unsigned flags)
{
    return troupe_batch_add(batch, troupe_bytes_of("wallet"), troupe_bytes_of(id),
                            troupe_bytes_of("take"), troupe_bytes_of(id), ack, flags);
}

/* Sends a transaction of two calls, and checks that both have the status. */
static const struct troupe_call_result *transact(unsigned flags, enum troupe_status status)
{
    troupe_batch_reset(batch);
    assert_int_equal(add("ann", TROUPE_ACK_MEMORY, flags | TROUPE_CALL_JSON), 0);
    assert_int_equal(add("bob", TROUPE_ACK_REPLICA, flags), 0);
    assert_null(troupe_batch_result(batch, 0));
    assert_int_equal(troupe_batch_send_wait(batch, 0), 0);
    assert_int_equal(troupe_batch_count(batch), 2);
    assert_int_equal(troupe_batch_result(batch, 0)->status, status);
    assert_int_equal(troupe_batch_result(batch, 1)->status, status);
    return troupe_batch_result(batch, 1);
}

static void each_call_gets_its_reply(void **state)
{
    (void)state;
    assert_int_equal(troupe_batch_set_user(batch, "ann"), 0);
    for (unsigned round = 1; round <= 2; round++) {
        const struct troupe_call_result *second = transact(0, TROUPE_OK);
        const struct troupe_call_result *first = troupe_batch_result(batch, 0);
        assert_true(troupe_bytes_equal(first->payload, troupe_bytes_of("ann")));
        assert_true(troupe_bytes_equal(second->payload, troupe_bytes_of("bob")));
        assert_int_equal(first->version, 7);
        assert_int_equal(second->version, 0);
        assert_int_equal(second->ack, TROUPE_ACK_DURABLE);
        assert_int_equal(node.attempts, round);
    }
    assert_true(node.sequences[0] != 0 && node.sequences[1] > node.sequences[0]);
    assert_true(node.as_user);
    assert_int_equal(node.ack, TROUPE_ACK_REPLICA);
    assert_int_equal(node.formats[0], RPC_JSON);
    assert_int_equal(node.formats[1], RPC_PROTOBUF);
}

static void an_aborted_transaction_is_retried_with_its_id(void **state)
{
    (void)state;
    node.failures = 2;
    node.status = TROUPE_ABORTED;
    node.message = "not executed: the participants did not agree in time";
    transact(0, TROUPE_OK);
    assert_int_equal(node.attempts, 3);
    assert_true(node.sequences[0] != 0 && node.sequences[2] == node.sequences[0]);
    node.attempts = 0;
    transact(TROUPE_CALL_NO_ID, TROUPE_ABORTED);
    assert_int_equal(node.attempts, 1);
}

static void a_refusal_names_its_entity(void **state)
{
    (void)state;
    node.failures = 1;
    node.status = TROUPE_FAILED_PRECONDITION;
    node.message = "wallet/bob refused the transaction: too little";
    const struct troupe_call_result *result = transact(0, TROUPE_FAILED_PRECONDITION);
    assert_true(troupe_bytes_equal(troupe_transaction_refused_by(result->message),
                                   troupe_bytes_of("wallet/bob")));
    assert_int_equal(result->payload.len, 0);
}

static void the_refusing_entity_is_found(void **state)
{
    (void)state;
    static const struct {
        const char *message, *entity;
    } cases[] = {
        {"wallet/ann refused the transaction: too little", "wallet/ann"},
        {"wallet/a b/c refused the transaction: ", "wallet/a b/c"},
        {"a/1 refused the transaction: b/2 refused the transaction: no", "a/1"},
        {"sorry, wallet/ann refused the transaction: no", ""},
        {"the bank refused the transaction: no", ""},
        {"wallet/ann has too little", ""},
        {"", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_true(
            troupe_bytes_equal(troupe_transaction_refused_by(troupe_bytes_of(cases[i].message)),
                               troupe_bytes_of(cases[i].entity)));
}

static void a_reply_with_too_few_results_is_an_error(void **state)
{
    (void)state;
    node.results_dropped = 1;
    transact(0, TROUPE_INTERNAL);
}

static void an_incomplete_transaction_is_not_sent(void **state)
{
    (void)state;
    assert_int_equal(troupe_batch_send_wait(batch, 0), TROUPE_EINVAL);
    for (unsigned i = 0; i <= RPC_TRANSACTION_CALLS_MAX; i++) {
        char id[16];
        snprintf(id, sizeof id, "%u", i);
        assert_int_equal(add(id, TROUPE_ACK_MEMORY, 0),
                         i < RPC_TRANSACTION_CALLS_MAX ? 0 : TROUPE_ELIMIT);
    }
    assert_int_equal(troupe_batch_send_wait(batch, 0), TROUPE_EINVAL);
    assert_int_equal(node.attempts, 0);
    transact(0, TROUPE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(each_call_gets_its_reply),
        TEST(an_aborted_transaction_is_retried_with_its_id),
        TEST(a_refusal_names_its_entity),
        cmocka_unit_test(the_refusing_entity_is_found),
        TEST(a_reply_with_too_few_results_is_an_error),
        TEST(an_incomplete_transaction_is_not_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

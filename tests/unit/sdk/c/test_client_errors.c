/* The client's idempotency keys, and the fields of errors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "fake_node.h"
#include "proto/key.h"
#include "sdk/c/batch.h"
#include "troupe/client.h"

#define B(text) troupe_bytes_of(text)
#define UUID_7  "018f3c2a-1b2c-7abc-8def-0123456789ab"

static struct fake_node *node;
static struct troupe_client *client;
static struct {
    struct rpc_error error; /* for the first `failures` requests */
    unsigned failures, requests;
    bool starts_unknown; /* the first failure is UNKNOWN instead */
    size_t admits;       /* of each request; the other calls are BUSY. 0: all */
    uint64_t sequence_from;
    struct key_id first, last;
    uint8_t cause[CAUSE_BYTES_MAX];
} script;

static enum fake_action answer(void *data, const struct rpc_request *request,
                               struct rpc_reply *reply)
{
    script.last = (struct key_id){request->client, request->calls[0].sequence, request->acked};
    if (script.requests == 0)
        script.first = script.last;
    if (script.requests++ < script.failures) {
        rpc_result_set_error(&reply->results[0], script.error);
        reply->results[0].sequence_from = script.sequence_from;
        if (script.starts_unknown && script.requests == 1)
            rpc_result_set_error(&reply->results[0], node_error(TROUPE_UNKNOWN, "lost"));
    }
    for (size_t i = script.admits; i > 0 && i < request->calls_n; i++)
        rpc_result_set_error(&reply->results[i], (struct rpc_error){TROUPE_RESOURCE_EXHAUSTED,
                                                                    B("busy"), NOT_STARTED(BUSY)});
    return FAKE_REPLY;
}

static int set_up(void **state)
{
    char why[256];
    memset(&script, 0, sizeof script);
    node = fake_node_start(0, NULL, answer, NULL);
    const struct troupe_client_options options = {
        .addresses = fake_node_address(node), .timeout_ms = 60000, .retry_delay_ms = 1};
    return troupe_client_open(&client, &options, why, sizeof why);
}

static int tear_down(void **state)
{
    troupe_client_close(client);
    fake_node_stop(node);
    return 0;
}

static enum troupe_status book(const char *key, struct troupe_failure *failure)
{
    const struct troupe_request request = {.kind = "gig", .id = "g", .method = "book"};
    script.requests = 0;
    return troupe_client_request_with(client, &request, key, NULL, failure);
}

static void a_failure_keeps_the_fields(void **state)
{
    const struct troupe_cause given = {.reason = TROUPE_REASON_APPLICATION,
                                       .refused_by = B("gig/g"),
                                       .code = B("sold_out"),
                                       .data = B("[1]"),
                                       .message = B("sold out")};
    struct troupe_failure failure;
    script.error =
        (struct rpc_error){TROUPE_NOT_FOUND, B("gig/g refused the transaction: sold out"),
                           cause_encode_into(script.cause, &given, B(""))};
    script.failures = 1;
    assert_int_equal(book(NULL, &failure), TROUPE_NOT_FOUND);
    const struct troupe_cause *c = &failure.cause;
    assert_int_equal(c->reason, TROUPE_REASON_APPLICATION);
    assert_true(troupe_bytes_equal(c->refused_by, given.refused_by));
    assert_true(troupe_bytes_equal(c->code, given.code) && troupe_bytes_equal(c->data, given.data));
    assert_true(troupe_bytes_equal(c->message, given.message));
    script.failures = 0;
    assert_int_equal(book(NULL, &failure), TROUPE_OK);
    assert_int_equal(c->reason, TROUPE_REASON_NONE);
}

static void a_time_limit_is_not_retried(void **state)
{
    script.failures = 1;
    script.error = (struct rpc_error){TROUPE_ABORTED, B("slow"), NOT_STARTED(TIME_LIMIT)};
    assert_int_equal(book(NULL, NULL), TROUPE_ABORTED);
    script.error.cause = NOT_STARTED(NODE);
    assert_int_equal(book(NULL, NULL), TROUPE_OK);
}

static void a_busy_node_is_asked_again(void **state)
{
    script.failures = 3;
    script.error = (struct rpc_error){TROUPE_RESOURCE_EXHAUSTED, B("busy"), NOT_STARTED(BUSY)};
    assert_int_equal(book(NULL, NULL), TROUPE_OK);
    assert_true(script.last.sequence > script.first.sequence);
    assert_int_equal(book("order-1", NULL), TROUPE_OK);
    assert_memory_equal(&script.first, &script.last, sizeof script.first);
    script.starts_unknown = true;
    assert_int_equal(book(NULL, NULL), TROUPE_OK);
    assert_true(script.last.sequence == script.first.sequence);
    script.starts_unknown = false;
    script.error.cause = NOT_STARTED(NODE);
    assert_int_equal(book(NULL, NULL), TROUPE_RESOURCE_EXHAUSTED);
}

static struct troupe_batch *make_batch(size_t calls_n)
{
    struct troupe_batch *batch = troupe_batch_new(client);
    for (size_t i = 0; i < calls_n; i++)
        assert_int_equal(
            troupe_batch_add(batch, B("gig"), B("g"), B("book"), B(""), TROUPE_ACK_DURABLE, 0), 0);
    return batch;
}

/* The pause doubles with each attempt that is counted. */
static void a_batch_that_makes_progress_keeps_its_pauses_short(void **state)
{
    enum { CALLS = 10 };
    struct troupe_batch *batch = make_batch(CALLS);
    script.admits = 1;
    assert_int_equal(troupe_batch_send_wait(batch, 0), 0);
    assert_int_equal(troupe_batch_result(batch, CALLS - 1)->status, TROUPE_OK);
    assert_int_equal(script.requests, CALLS);
    assert_int_equal(batch->subbatch.attempts, 2);
    troupe_batch_free(batch);
}

/* `troupe load` repeats refused calls itself, to keep their order. */
static void a_patient_batch_returns_busy_calls(void **state)
{
    struct troupe_batch *batch = make_batch(2);
    batch->patient = true;
    script.admits = 1;
    assert_int_equal(troupe_batch_send_wait(batch, 0), 0);
    assert_int_equal(troupe_batch_result(batch, 1)->cause.reason, TROUPE_REASON_BUSY);
    assert_int_equal(script.requests, 1);
    troupe_batch_free(batch);
}

static void a_later_refusal_does_not_deny_an_earlier_attempt(void **state)
{
    struct troupe_failure failure;
    script.failures = 2;
    script.starts_unknown = true;
    script.error = (struct rpc_error){TROUPE_FAILED_PRECONDITION, B("no"), NOT_STARTED(NODE)};
    assert_int_equal(book(NULL, &failure), TROUPE_UNKNOWN);
    assert_int_equal(script.requests, 2);
    assert_int_equal(failure.cause.execution, TROUPE_MAY_HAVE_RUN);
}

static void every_attempt_has_the_id_of_the_key(void **state)
{
    const struct rpc_call call = {.method = B("book")};
    script.failures = 1;
    script.error = node_error(TROUPE_UNAVAILABLE, "later");
    assert_int_equal(book("order-1", NULL), TROUPE_OK);
    assert_true(script.first.client == key_request_id(&call, B("order-1"), 0).client);
    assert_true(rpc_id_is_key(script.first.client, script.first.sequence));
    assert_memory_equal(&script.first, &script.last, sizeof script.first);

    struct key_id id = key_request_id(&call, B(UUID_7), 0);
    assert_int_equal(book(UUID_7, NULL), TROUPE_OK);
    assert_memory_equal(&script.last, &id, sizeof id);
    assert_int_equal(troupe_client_set_user(client, "ann"), 0);
    assert_int_equal(book(UUID_7, NULL), TROUPE_OK);
    assert_true(script.last.client == key_bind(id.client, B("ann")));
}

static void a_key_that_is_too_old_gets_no_new_id(void **state)
{
    script.failures = 1;
    script.sequence_from = 5;
    script.error = (struct rpc_error){TROUPE_OUT_OF_RANGE, B(""), MAY_HAVE_RUN(REQUEST_ID_RANGE)};
    assert_int_equal(book(UUID_7, NULL), TROUPE_OUT_OF_RANGE);
    assert_int_equal(book(NULL, NULL), TROUPE_OK);
}

static void add(struct troupe_batch *b, const char *id, unsigned flags)
{
    assert_int_equal(troupe_batch_add(b, B("gig"), B(id), B("book"), B(""), 0, flags), 0);
}

static void no_call_goes_out_without_the_key_that_it_was_given(void **state)
{
    char too_long[IDEMPOTENCY_KEY_BYTES_MAX + 2] = {0};
    memset(too_long, 'k', sizeof too_long - 1);
    assert_int_equal(book("", NULL), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(book(too_long, NULL), TROUPE_INVALID_ARGUMENT);
    struct troupe_batch *b = troupe_batch_new(client);
    add(b, "a", 0);
    assert_int_equal(troupe_batch_set_key(b, too_long), TROUPE_EINVAL);
    assert_int_equal(troupe_batch_send_wait(b, 0), TROUPE_EINVAL);
    assert_int_equal(troupe_batch_set_key(b, too_long + 1), 0);
    add(b, "b", 0);
    assert_int_equal(troupe_batch_send_wait(b, 0), TROUPE_EINVAL);
    troupe_batch_reset(b);
    add(b, "a", TROUPE_CALL_NO_ID);
    assert_int_equal(troupe_batch_set_key(b, "k"), 0);
    assert_int_equal(troupe_batch_send_wait(b, 0), TROUPE_EINVAL);
    assert_int_equal(script.requests, 0);
    troupe_batch_reset(b); /* removes the key */
    add(b, "a", 0);
    assert_int_equal(troupe_batch_send_wait(b, 0), 0);
    assert_false(rpc_id_is_key(script.last.client, script.last.sequence));
    troupe_batch_free(b);
}

static void a_transaction_has_one_key(void **state)
{
    struct troupe_batch *b = troupe_transaction_new(client);
    script.failures = 1;
    script.error = (struct rpc_error){TROUPE_NOT_FOUND, B("no"), MAY_HAVE_RUN(APPLICATION)};
    add(b, "a", 0);
    add(b, "b", 0);
    assert_int_equal(troupe_batch_set_key(b, "order-1"), 0);
    assert_int_equal(troupe_batch_send_wait(b, 0), 0);
    assert_true(rpc_id_is_key(script.last.client, script.last.sequence));
    assert_true(troupe_bytes_equal(troupe_batch_result(b, 1)->cause.message, B("no")));
    troupe_batch_free(b);
}

int main(void)
{
#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        WITH_NODE(a_failure_keeps_the_fields),
        WITH_NODE(a_time_limit_is_not_retried),
        WITH_NODE(a_busy_node_is_asked_again),
        WITH_NODE(a_batch_that_makes_progress_keeps_its_pauses_short),
        WITH_NODE(a_patient_batch_returns_busy_calls),
        WITH_NODE(a_later_refusal_does_not_deny_an_earlier_attempt),
        WITH_NODE(every_attempt_has_the_id_of_the_key),
        WITH_NODE(a_key_that_is_too_old_gets_no_new_id),
        WITH_NODE(no_call_goes_out_without_the_key_that_it_was_given),
        WITH_NODE(a_transaction_has_one_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

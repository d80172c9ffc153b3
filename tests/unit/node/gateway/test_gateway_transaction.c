/* Transactions over HTTP and WebSockets: the call that they become, and their answers. */
#include "gateway_fixture.h"
#include "proto/transaction.h"

#define BUY                                                                                        \
    "{\"kind\":\"shop\",\"id\":\"a "                                                               \
    "b/\\u00e9\",\"method\":\"buy\",\"request\":{\"n\":18446744073709551615}}"
#define LOOK "{\"method\":\"look\",\"id\":\"2\",\"kind\":\"shop\"}"
#define BOTH "[" BUY "," LOOK "]"

static struct gateway_request post(const char *address, const char *body)
{
    struct gateway_request request = fixture_request("POST", address);
    request.content_type = troupe_bytes_of("application/json");
    request.body = troupe_bytes_of(body);
    return request;
}

static void expect_both(const struct rpc_request *rpc)
{
    struct rpc_transaction t;
    assert_int_equal(rpc->calls_n, 1);
    assert_true(rpc_call_is_transaction(&rpc->calls[0]));
    assert_null(rpc_transaction_open(&rpc->calls[0], &t));
    assert_int_equal(t.calls_n, 2);
    assert_string_equal(fixture_text(t.calls[0].id), "a b/\xC3\xA9");
    assert_string_equal(fixture_text(t.calls[0].payload), "{\"n\":18446744073709551615}");
    assert_string_equal(fixture_text(t.calls[1].method), "look");
    assert_int_equal(t.calls[1].payload.len, 0);
    assert_int_equal(t.calls[1].format, RPC_JSON);
}

/* Returns the reply to a transaction whose calls answer with these payloads. */
static struct rpc_reply *reply_of(const char *const *payloads, size_t n)
{
    struct rpc_result *results = arena_calloc(&fixture_arena, n + 1, sizeof *results);
    struct rpc_reply *reply = arena_calloc(&fixture_arena, 1, sizeof *reply);
    for (size_t i = 0; i < n; i++)
        results[i].payload = troupe_bytes_of(payloads[i]);
    *reply = (struct rpc_reply){.results = results, .results_n = n};
    uint8_t *bytes = arena_alloc(&fixture_arena, rpc_reply_size(reply));
    results[n] = (struct rpc_result){.payload = troupe_bytes(bytes, rpc_reply_encode(reply, bytes)),
                                     .ack = TROUPE_ACK_DURABLE,
                                     .version = 4};
    *reply = (struct rpc_reply){.results = &results[n], .results_n = 1};
    return reply;
}

static void a_body_becomes_one_call(void **state)
{
    (void)state;
    struct gateway_request request =
        post("/v1/transaction?timeout_ms=70", "\xEF\xBB\xBF{ \"calls\" :\r\n" BOTH " }\r\n");
    request.authorization = troupe_bytes_of("Bearer abc");
    request.user = troupe_bytes_of("ann");
    const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
    expect_both(&route->rpc);
    assert_int_equal(route->rpc.timeout_ms, 70);
    assert_string_equal(fixture_text(route->rpc.token), "abc");
    assert_string_equal(fixture_text(route->rpc.user), "ann");
}

static void mistakes_are_explained(void **state)
{
    (void)state;
#define FOUR LOOK "," LOOK "," LOOK "," LOOK ","
    static const struct {
        const char *body, *words;
    } cases[] = {
        {"", "the body must be"},
        {BOTH, "the body must be"},
        {"{\"calls\":" BOTH ",\"key\":\"x\"}", "without other members"},
        {"{\"calls\":" BOTH, "not JSON"},
        {"{\"calls\":[\"\xE9\"]}", "not UTF-8"},
        {"{\"calls\":[]}", "1 to 16 calls"},
        {"{\"calls\":" LOOK "}", "1 to 16 calls"},
        {"{\"calls\":[" FOUR FOUR FOUR FOUR LOOK "]}", "at most 16 calls"},
        {"{\"calls\":[" LOOK ",7]}", "call 2 of the transaction must be an object"},
        {"{\"calls\":[{\"kind\":\"shop\",\"id\":2}]}", "id\\\" must be a string"},
        {"{\"calls\":[{\"kind\":\"shop\",\"id\":\"2\"}]}", "method\\\" is missing"},
        {"{\"calls\":[{\"id\":\"1\",\"id\":\"2\"}]}", "id\\\" appears twice"},
        {"{\"calls\":[{\"payload\":{}}]}", "payload\\\" is not allowed"},
        {"{\"calls\":[" LOOK ",{\"kind\":\"shop\",\"id\":\"\",\"method\":\"buy\"}]}", "an id must"},
        {"{\"calls\":[{\"kind\":\"$node\",\"id\":\"self\",\"method\":\"drain\"}]}",
         "only call entities"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = post("/v1/transaction", cases[i].body);
        fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400,
                               cases[i].words);
    }
}

static void the_rules_for_writes_apply(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/transaction");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 405, "POST");
    request = post("/v1/transaction?timeout=1", "{\"calls\":" BOTH "}");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400, "'timeout'");
    request.query = troupe_bytes(NULL, 0);
    request.content_type = troupe_bytes_of("application/protobuf");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 415, "JSON");
    request.content_type = troupe_bytes_of("application/json");
    request.origin = troupe_bytes_of("https://other.example");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 403, "origin");
    fixture.cors = "https://other.example";
    fixture_route(&request, GATEWAY_CALL);
}

static uint64_t client_of(const char *body, const char *key)
{
    struct gateway_request request = post("/v1/transaction", body);
    request.idempotency_key = troupe_bytes_of(key);
    const struct rpc_request *rpc = &fixture_route(&request, GATEWAY_CALL)->rpc;
    assert_true(rpc_id_is_key(rpc->client, rpc->calls[0].sequence));
    return rpc->client;
}

static void a_key_is_scoped_to_all_entities_and_methods(void **state)
{
    (void)state;
#define WITH(id, method, rest)                                                                     \
    "{\"calls\":[" BUY ",{\"kind\":\"shop\",\"id\":\"" id "\",\"method\":\"" method "\"" rest "}]" \
    "}"
    uint64_t first = client_of(WITH("2", "buy", ""), "k");
    assert_true(client_of(WITH("2", "buy", ",\"request\":{}"), "k") == first);
    assert_true(client_of(WITH("2", "buy", ""), "other") != first);
    assert_true(client_of(WITH("3", "buy", ""), "k") != first);
    assert_true(client_of(WITH("2", "raw", ""), "k") != first);
}

static void results_are_listed(void **state)
{
    (void)state;
    struct gateway_request request = post("/v1/transaction", "{\"calls\":" BOTH "}");
    const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
    struct gateway_response r;
    struct rpc_reply *reply = reply_of((const char *[]){"{\"a\":1}", "", "\xFF\x01", "7"}, 4);
    gateway_answer(&fixture, &fixture_arena, route, reply, &r);
    assert_int_equal(r.status, 200);
    assert_string_equal(fixture_text(r.body), "{\"results\":[{\"a\":1},{},\"/wE=\",7]}");
    assert_string_equal(fixture_field(&r, "Content-Type"), "application/json");
    assert_string_equal(fixture_field(&r, "Troupe-Ack"), "durable");
    reply->results[0].payload = troupe_bytes_of("\xFF");
    gateway_answer(&fixture, &fixture_arena, route, reply, &r);
    fixture_expect_problem(&r, 500, "executed, but");
}

static void a_refusal_names_its_entity_in_any_call(void **state)
{
    (void)state;
    struct gateway_request request = post("/v1/call/shop/1/buy", "{}");
    const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
    struct rpc_result result = {
        .status = TROUPE_FAILED_PRECONDITION,
        .message = troupe_bytes_of("wallet/\"ann\" refused the transaction: too little")};
    const struct troupe_cause cause = {.reason = TROUPE_REASON_NODE,
                                       .execution = TROUPE_MAY_HAVE_RUN,
                                       .refused_by = troupe_bytes_of("wallet/\"ann\"")};
    result.cause = cause_encode(&fixture_arena, &cause, result.message);
    const struct rpc_reply reply = {.results = &result, .results_n = 1};
    struct gateway_response r;
    gateway_answer(&fixture, &fixture_arena, route, &reply, &r);
    fixture_expect_problem(&r, 400, ",\"refused_by\":\"wallet/\\\"ann\\\"\"}");
    result.cause = MAY_HAVE_RUN(NODE); /* the text alone names nobody */
    gateway_answer(&fixture, &fixture_arena, route, &reply, &r);
    assert_null(strstr(fixture_text(r.body), "refused_by"));
}

static struct gateway_socket_message say(const char *message)
{
    struct gateway_request request = fixture_request("GET", "/v1/socket");
    struct gateway_socket_message said;
    gateway_socket_read(&fixture, &fixture_arena, &request,
                        fixture_route(&request, GATEWAY_SOCKET)->state, troupe_bytes_of(message),
                        &said);
    return said;
}

static void a_socket_takes_transactions(void **state)
{
    (void)state;
    struct gateway_socket_message said =
        say("{\"call\":{\"transaction\":" BOTH ",\"key\":\"k\",\"timeout_ms\":70},\"n\":2}");
    assert_int_equal(said.what, GATEWAY_MESSAGE_CALL);
    expect_both(&said.call.rpc);
    assert_int_equal(said.call.rpc.timeout_ms, 70);
    assert_true(said.call.rpc.client == client_of("{\"calls\":" BOTH "}", "k"));
    assert_string_equal(
        fixture_text(gateway_socket_reply(&fixture, &fixture_arena, &said,
                                          reply_of((const char *[]){"{\"a\":1}", ""}, 2))),
        "{\"n\":2,\"reply\":{\"results\":[{\"a\":1},{}]},\"ack\":\"durable\",\"version\":4}");
}

static void a_socket_explains_mistakes(void **state)
{
    (void)state;
    static const struct {
        const char *message, *words;
    } cases[] = {
        {"{\"call\":{\"transaction\":" BOTH ",\"kind\":\"shop\"},\"n\":2}", "is not allowed"},
        {"{\"call\":{\"transaction\":" BOTH "},\"key\":\"k\",\"n\":2}", "belongs inside"},
        {"{\"transaction\":" BOTH ",\"n\":2}", "belongs inside"},
        {"{\"call\":{\"transaction\":null},\"n\":2}", "1 to 16 calls"},
        {"{\"call\":{\"transaction\":[{}]},\"n\":2}", "is missing"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_socket_message said = say(cases[i].message);
        assert_int_equal(said.what, GATEWAY_MESSAGE_PROBLEM);
        assert_non_null(strstr(fixture_text(said.text), "{\"n\":2,\"problem\":"));
        assert_non_null(strstr(fixture_text(said.text), cases[i].words));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
        TEST(a_body_becomes_one_call),     TEST(mistakes_are_explained),
        TEST(the_rules_for_writes_apply),  TEST(a_key_is_scoped_to_all_entities_and_methods),
        TEST(results_are_listed),          TEST(a_refusal_names_its_entity_in_any_call),
        TEST(a_socket_takes_transactions), TEST(a_socket_explains_mistakes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

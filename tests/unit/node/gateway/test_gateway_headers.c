/* What a call takes from the headers of its request: the key, and the trace. */
#include "gateway_fixture.h"

#define KEY "5f0c"

static struct rpc_request rpc_with(const char *key, const char *method, const char *caller,
                                   uint64_t now_ms)
{
    char address[64];
    snprintf(address, sizeof address, "/v1/call/shop/1/%s", method);
    struct gateway_request request = fixture_request("POST", address);
    request.idempotency_key = troupe_bytes_of(key);
    request.now_ms = now_ms;
    struct rpc_request rpc = fixture_route(&request, GATEWAY_CALL)->rpc;
    rpc.caller = troupe_bytes_of(caller);
    gateway_bind(&rpc);
    return rpc;
}

static bool is_same(const struct rpc_request *a, const struct rpc_request *b)
{
    return rpc_id_is_same(a->client, a->calls[0].sequence, b->client, b->calls[0].sequence);
}

static void a_key_is_one_request_id(void **state)
{
    (void)state;
    struct rpc_request first = rpc_with(KEY, "buy", "ann", 1000);
    static const struct {
        const char *key, *method, *caller;
        uint64_t now_ms;
        bool same;
    } cases[] = {{KEY, "buy", "ann", 1000, true},        {KEY, "buy", "ann", 99000, true},
                 {"\"" KEY "\"", "buy", "ann", 1, true}, {KEY, "buy", "bob", 1000, false},
                 {KEY, "buy", "", 1000, false},          {KEY, "raw", "ann", 1000, false},
                 {KEY "1", "buy", "ann", 1000, false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpc_request other =
            rpc_with(cases[i].key, cases[i].method, cases[i].caller, cases[i].now_ms);
        assert_int_equal(is_same(&first, &other), cases[i].same);
        assert_true(rpc_id_is_key(other.client, other.calls[0].sequence));
        assert_int_equal(other.calls[0].sequence >> RPC_SEQUENCE_COUNTER_BITS, cases[i].now_ms);
    }
    struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
    char *key = arena_calloc(&fixture_arena, 1, 300);
    memset(key, 'x', 299);
    request.idempotency_key = troupe_bytes_of(key);
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400, "1 to 255");
    request.idempotency_key = troupe_bytes_of("");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400, "1 to 255");
    request.idempotency_key = troupe_bytes_of("\"\"");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400, "1 to 255");
}

/* Else a caller's second call would pass for his first. */
static void without_a_key_there_is_no_id(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
    struct rpc_request rpc = fixture_route(&request, GATEWAY_CALL)->rpc;
    rpc.caller = troupe_bytes_of("ann");
    gateway_bind(&rpc);
    assert_int_equal(rpc.client, 0);
}

/* So an entity knows that it may have forgotten it. */
static void a_key_that_tells_its_time_is_an_id_of_that_time(void **state)
{
    (void)state;
    static const char key[] = "018f3c2a-1b2c-7000-8000-0123456789ab";
    struct rpc_request first = rpc_with(key, "buy", "ann", 1000);
    struct rpc_request again = rpc_with(key, "buy", "ann", 99000);
    uint64_t sequence = first.calls[0].sequence;
    assert_int_equal(sequence >> RPC_SEQUENCE_COUNTER_BITS, 0x018f3c2a1b2c);
    assert_true(first.acked == sequence); /* nothing else of this client is to be remembered */
    assert_false(rpc_id_is_key(first.client, sequence));
    assert_true(is_same(&first, &again));
    again = rpc_with("018f3c2a-1b2c-4000-8000-0123456789ab", "buy", "ann", 99000); /* version 4 */
    assert_true(rpc_id_is_key(again.client, again.calls[0].sequence));
}

/* A page cannot set headers for a socket: its cookie says who calls. */
static void calls_of_a_socket_have_its_cookie(void **state)
{
    (void)state;
    static const char call[] =
        "{\"call\":{\"kind\":\"shop\",\"id\":\"1\",\"method\":\"buy\"},\"n\":1}";
    struct gateway_request request = fixture_request("GET", "/v1/socket");
    struct gateway_socket_message said;
    request.cookie = troupe_bytes_of("troupe-token=abc");
    gateway_socket_read(&fixture, &fixture_arena, &request,
                        fixture_route(&request, GATEWAY_SOCKET)->state, troupe_bytes_of(call),
                        &said);
    assert_int_equal(said.what, GATEWAY_MESSAGE_CALL);
    assert_string_equal(fixture_text(said.call.rpc.token), "abc");
}

static void each_call_of_a_socket_has_its_own_trace(void **state)
{
#define HANDSHAKE "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
#define OWN       "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"
#define BUY       "\"kind\":\"shop\",\"id\":\"1\",\"method\":\"buy\""
    static const struct {
        const char *call, *trace;
    } all[] = {
        {BUY, HANDSHAKE},
        {BUY ",\"traceparent\":\"" OWN "\"", OWN},
        {BUY ",\"traceparent\":\"\"", ""},
        {BUY ",\"traceparent\":\"nonsense\"", ""},
        {"\"transaction\":[{" BUY "}],\"traceparent\":\"" OWN "\"", OWN},
    };
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/socket");
    request.traceparent = troupe_bytes_of(HANDSHAKE);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        struct gateway_socket_message said;
        const char *text = arena_printf(&fixture_arena, "{\"call\":{%s},\"n\":1}", all[i].call);
        gateway_socket_read(&fixture, &fixture_arena, &request,
                            fixture_route(&request, GATEWAY_SOCKET)->state, troupe_bytes_of(text),
                            &said);
        assert_int_equal(said.what, GATEWAY_MESSAGE_CALL);
        assert_true(troupe_bytes_equal(said.call.rpc.traceparent, troupe_bytes_of(all[i].trace)));
    }
}

static void a_call_belongs_to_its_trace(void **state)
{
    (void)state;
    static const char trace[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
    request.traceparent = troupe_bytes_of(trace);
    assert_string_equal(fixture_text(fixture_route(&request, GATEWAY_CALL)->rpc.traceparent),
                        trace);
    request.traceparent = troupe_bytes_of("00-nonsense");
    assert_int_equal(fixture_route(&request, GATEWAY_CALL)->rpc.traceparent.len, 0);
}

static void an_encoded_body_is_refused(void **state)
{
    (void)state;
    static const char *const paths[] = {"/v1/call/shop/1/buy", "/v1/topic/news"};
    static const char *const codings[] = {"gzip", "br", "identity, gzip"};
    for (size_t i = 0; i < 6; i++) {
        struct gateway_request request = fixture_request("POST", paths[i % 2]);
        request.content_type = troupe_bytes_of("application/json");
        request.body = troupe_bytes_of("{}");
        request.content_encoding = troupe_bytes_of(codings[i / 2]);
        const struct gateway_response *r = &fixture_route(&request, GATEWAY_ANSWER)->response;
        fixture_expect_problem(r, 415, codings[i / 2]);
        assert_string_equal(fixture_field(r, "Accept-Encoding"), "identity");
        request.content_encoding = troupe_bytes_of(i < 3 ? "Identity" : "UTF-8");
        fixture_route(&request, GATEWAY_CALL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
        TEST(a_key_is_one_request_id),
        TEST(without_a_key_there_is_no_id),
        TEST(a_key_that_tells_its_time_is_an_id_of_that_time),
        TEST(calls_of_a_socket_have_its_cookie),
        TEST(a_call_belongs_to_its_trace),
        TEST(each_call_of_a_socket_has_its_own_trace),
        TEST(an_encoded_body_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

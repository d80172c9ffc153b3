/* From results to answers, and the description of all that there is. */
#include "gateway_fixture.h"

#include <jansson.h>

static struct gateway_response answer(const char *address, const char *accept,
                                      const struct rpc_result *result)
{
    struct gateway_request request = fixture_request("GET", address);
    request.accept = troupe_bytes_of(accept);
    const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
    struct rpc_result copy = *result;
    struct rpc_reply reply = {.results = &copy, .results_n = 1};
    struct gateway_response r;
    gateway_answer(&fixture, &fixture_arena, route, &reply, &r);
    return r;
}

static void replies_say_how_safe_they_are(void **state)
{
    (void)state;
    struct rpc_result result = {
        .payload = troupe_bytes_of("{\"name\":\"x\"}"), .version = 7, .ack = TROUPE_ACK_DURABLE};
    struct gateway_response r = answer("/v1/state/shop/1", "", &result);
    assert_int_equal(r.status, 200);
    assert_string_equal(fixture_text(r.body), "{\"name\":\"x\"}");
    assert_string_equal(fixture_field(&r, "Content-Type"), "application/json");
    assert_string_equal(fixture_field(&r, "Troupe-Version"), "7");
    assert_string_equal(fixture_field(&r, "Troupe-Ack"), "durable");
    r = answer("/v1/cluster/status", "", &result);
    assert_string_equal(fixture_field(&r, "Troupe-Version"), "");
}

static void payloads_have_the_type_that_is_known(void **state)
{
    (void)state;
    static const struct {
        const char *address, *accept, *payload, *type, *body;
    } cases[] = {
        {"/v1/state/shop/1", "", "", "application/json", "{}"},
        {"/v1/state/shop/1", "application/protobuf", "xy", "application/protobuf", "xy"},
        {"/v1/state/dull/1", "", "{}", "application/octet-stream", "{}"},
        {"/v1/state/dull/1", "application/protobuf", "", "application/octet-stream", ""},
        {"/v1/state/elsewhere/1", "", "{\"a\":1}", "application/json", "{\"a\":1}"},
        {"/v1/state/elsewhere/1", "", "\x08\x01", "application/octet-stream", "\x08\x01"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpc_result result = {.payload = troupe_bytes_of(cases[i].payload)};
        struct gateway_response r = answer(cases[i].address, cases[i].accept, &result);
        assert_string_equal(fixture_field(&r, "Content-Type"), cases[i].type);
        assert_string_equal(fixture_text(r.body), cases[i].body);
    }
}

/* As grpc-gateway has it. */
static void statuses_have_their_numbers(void **state)
{
    (void)state;
    static const unsigned http[TROUPE_STATUS_COUNT] = {200, 499, 500, 400, 504, 404, 409, 403, 429,
                                                       400, 409, 400, 501, 500, 503, 500, 401};
    for (unsigned i = 1; i < TROUPE_STATUS_COUNT; i++) {
        struct rpc_result result = {.status = (uint8_t)i,
                                    .message = troupe_bytes_of("do \"that\"")};
        struct gateway_response r = answer("/v1/state/shop/1", "", &result);
        fixture_expect_problem(&r, http[i], "do \\\"that\\\"");
        assert_string_equal(fixture_field(&r, "Retry-After"),
                            http[i] == 429 || http[i] == 503 ? "1" : "");
        json_t *json = json_loadb((const char *)r.body.data, r.body.len, 0, NULL);
        assert_string_equal(json_string_value(json_object_get(json, "title")),
                            troupe_status_name((int)i));
        assert_int_equal(json_integer_value(json_object_get(json, "code")), i);
        json_decref(json);
    }
    struct rpc_result result = {.status = 99, .message = troupe_bytes_of("\xff\r\n")};
    struct gateway_response r = answer("/v1/state/shop/1", "", &result);
    fixture_expect_problem(&r, 500, "?\\r\\n");
}

static void an_unknown_outcome_is_retryable_with_a_key(void **state)
{
    (void)state;
    static const struct {
        const char *key;
        enum troupe_reason reason;
        unsigned http;
    } cases[] = {
        {"k", TROUPE_REASON_RETRY_SAME_ID, 503},
        {"", TROUPE_REASON_RETRY_SAME_ID, 500},
        {"k", TROUPE_REASON_NODE, 500},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", "/v1/state/shop/1");
        request.idempotency_key = troupe_bytes_of(cases[i].key);
        struct rpc_result result = {.status = TROUPE_UNKNOWN,
                                    .message = troupe_bytes_of("the effect may be lost"),
                                    .cause = cause_plain(cases[i].reason, TROUPE_MAY_HAVE_RUN)};
        struct rpc_reply reply = {.results = &result, .results_n = 1};
        struct gateway_response r;
        gateway_answer(&fixture, &fixture_arena, fixture_route(&request, GATEWAY_CALL), &reply, &r);
        fixture_expect_problem(&r, cases[i].http, "UNKNOWN");
        assert_string_equal(fixture_field(&r, "Retry-After"), cases[i].http == 503 ? "1" : "");
    }
}

static void a_refused_request_is_a_problem(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("HEAD", "/v1/state/shop/1");
    const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
    struct rpc_reply reply = {.status = TROUPE_UNAVAILABLE, .message = troupe_bytes_of("later")};
    struct gateway_response r;
    gateway_answer(&fixture, &fixture_arena, route, &reply, &r);
    fixture_expect_problem(&r, 503, "later");
    assert_string_equal(fixture_field(&r, "Retry-After"), "1");
    assert_true(r.head);
}

static void without_memory_there_is_an_answer(void **state)
{
    (void)state;
    static const char *const addresses[] = {"/v1/state/shop/1", "/v1/openapi.json", "/app/x",
                                            "/v1/watch?topic=a", "/v1/socket"};
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        struct gateway_request request = fixture_request("GET", addresses[i]);
        struct gateway_route route;
        struct arena none;
        arena_init(&none, 0, 1);
        gateway_route(&fixture, &none, &request, &route);
        assert_int_equal(route.what, GATEWAY_ANSWER);
        assert_in_range(route.response.status, 400, 503);
        assert_true(route.response.body.len > 0);
        arena_close(&none);
    }
}

/* Of node/tests: a public validator looks at that of a real node. */
static void the_description_is_json(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/openapi.json");
    struct gateway_route *route = arena_calloc(&fixture_arena, 1, sizeof *route);
    *route = *fixture_route(&request, GATEWAY_LOOK);
    route->rpc.caller = troupe_bytes_of("ann"); /* to have a name is not enough */
    struct rpc_result result = {.status = TROUPE_PERMISSION_DENIED};
    struct rpc_reply reply = {.results = &result, .results_n = 1};
    struct gateway_response answered, *r = &answered;
    gateway_answer_look(&fixture, &fixture_arena, route, &reply, r);
    fixture_expect_problem(r, 403, "");
    result.status = TROUPE_OK;
    gateway_answer_look(&fixture, &fixture_arena, route, &reply, r);
    json_error_t error;
    json_t *json =
        json_loadb((const char *)r->body.data, r->body.len, JSON_REJECT_DUPLICATES, &error);
    if (json == NULL)
        fail_msg("%s at %d: %s", error.text, error.position, fixture_text(r->body));
    const char *file = getenv("OPENAPI_FILE");
    if (file != NULL)
        assert_int_equal(json_dump_file(json, file, JSON_INDENT(1)), 0);
    const json_t *paths = json_object_get(json, "paths");
    assert_null(json_object_get(paths, "/v1/call/dull/{id}/hidden"));
    const json_t *look = json_object_get(paths, "/v1/call/shop/{id}/look");
    assert_non_null(json_object_get(look, "get"));
    assert_non_null(json_object_get(look, "post"));
    assert_null(json_object_get(json_object_get(paths, "/v1/call/shop/{id}/buy"), "get"));
    assert_non_null(json_object_get(json_object_get(paths, "/v1/cluster/drain"), "post"));
    const json_t *schemas = json_object_get(json_object_get(json, "components"), "schemas");
    const json_t *leaf = json_object_get(json_object_get(schemas, "sample.Leaf"), "properties");
    const json_t *price = json_object_get(leaf, "price"); /* of 64 bits: text, as in ProtoJSON */
    assert_string_equal(json_string_value(json_object_get(price, "type")), "string");
    json_decref(json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
        TEST(replies_say_how_safe_they_are),
        TEST(payloads_have_the_type_that_is_known),
        TEST(statuses_have_their_numbers),
        TEST(a_refused_request_is_a_problem),
        TEST(an_unknown_outcome_is_retryable_with_a_key),
        TEST(without_memory_there_is_an_answer),
        TEST(the_description_is_json),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

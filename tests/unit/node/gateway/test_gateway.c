/* What requests lead to: calls, files, probes; and what is refused, with which words. */
#include "gateway_fixture.h"
#include "proto/json/type.h"
#include "troupe/caller.h"

static void addresses_lead_to_calls(void **state)
{
    (void)state;
    static const struct {
        const char *method, *address, *kind, *id, *called, *payload;
    } cases[] = {
        {"POST", "/v1/call/shop/42/buy", "shop", "42", "buy", ""},
        {"POST", "/v1/call/shop/a%2Fb%25/buy", "shop", "a/b%", "buy", ""},
        {"POST", "/v1/call/shop/Z%C3%BCrich+%20%3F%23/buy", "shop", "Zürich+ ?#", "buy", ""},
        {"POST", "/v1/call/shop/%2e%2E/buy", "shop", "..", "buy", ""},
        {"POST", "/v1/call/shop/%0D%0A/buy", "shop", "\r\n", "buy", ""},
        {"POST", "/v1/call/elsewhere/1/x", "elsewhere", "1", "x", ""},
        {"GET", "/v1/call/shop/1/look", "shop", "1", "look", ""},
        {"HEAD", "/v1/call/shop/1/look", "shop", "1", "look", ""},
        {"GET", "/v1/call/shop/1/look?a_string=x+%2B&a_int32=5&a_bool=true&strings=a&strings=b",
         "shop", "1", "look",
         "{\"a_string\":\"x +\",\"a_int32\":\"5\",\"a_bool\":true,\"strings\":[\"a\",\"b\"]}"},
        {"GET", "/v1/call/shop/1/look?a_bytes=42", "shop", "1", "look", "{\"a_bytes\":\"NDI=\"}"},
        {"GET", "/v1/state/shop/1", "shop", "1", "$get", ""},
        {"GET", "/v1/view/shop/1", "shop", "1", "$view", "{\"max_age_ms\":0}"},
        {"GET", "/v1/view/shop/1?max_age_ms=500", "shop", "1", "$view", "{\"max_age_ms\":500}"},
        {"GET", "/v1/cluster/status", "$node", "self", "status", ""},
        {"GET", "/v1/cluster/history?name=7", "$node", "self", "history", "{\"name\":\"7\"}"},
        {"POST", "/v1/cluster/drain", "$node", "self", "drain", ""},
        {"GET", "/v1/nodes/n%202/members", "$node", "n 2", "members", ""},
        {"POST", "/v1/topic/news", "$topic", "news", "publish", "{\"payload\":\"\"}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request(cases[i].method, cases[i].address);
        const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
        const struct rpc_call *call = &route->rpc.calls[0];
        assert_string_equal(fixture_text(call->kind), cases[i].kind);
        assert_string_equal(fixture_text(call->id), cases[i].id);
        assert_string_equal(fixture_text(call->method), cases[i].called);
        assert_string_equal(fixture_text(call->payload), cases[i].payload);
        assert_int_equal(call->format, RPC_JSON);
        assert_int_equal(route->rpc.timeout_ms, RPC_TIMEOUT_MS_DEFAULT);
        assert_int_equal(route->rpc.client, 0);
    }
}

static bool find_json_method(const void *data, struct troupe_bytes kind, struct troupe_bytes method,
                             const ProtobufCMessageDescriptor **request,
                             const ProtobufCMessageDescriptor **response)
{
    (void)data, (void)kind, (void)method;
    static const char schema[] = "{\"properties\":{\"n\":{\"type\":\"number\"},"
                                 "\"note\":{\"anyOf\":[{\"type\":\"string\"},{\"type\":\"null\"}]},"
                                 "\"tags\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}}}}";
    static struct json_type type;
    json_type_init(&type, "look", troupe_bytes_of(schema));
    *request = *response = &type.type;
    return true;
}

static void parameters_have_the_types_of_a_json_schema(void **state)
{
    (void)state;
    static const struct {
        const char *address, *payload;
    } cases[] = {
        {"/v1/call/shop/1/look?n=5&note=5&tags=5&tags=a",
         "{\"n\":5,\"note\":\"5\",\"tags\":[\"5\",\"a\"]}"},
        {"/v1/call/shop/1/look?note=null&tags=%5B%22a%22%5D", "{\"note\":null,\"tags\":[\"a\"]}"},
    };
    fixture.method = find_json_method;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", cases[i].address);
        const struct gateway_route *route = fixture_route(&request, GATEWAY_CALL);
        assert_string_equal(fixture_text(route->rpc.calls[0].payload), cases[i].payload);
    }
}

static void what_is_wrong_is_told(void **state)
{
    (void)state;
    static const struct {
        const char *method, *address;
        unsigned http;
        const char *word;
    } cases[] = {
        {"GET", "/v1", 404, "/v1/call/KIND/ID/METHOD"},
        {"GET", "/v1/", 404, "unknown path"},
        {"GET", "/v1/wrong/x", 404, "unknown path"},
        {"POST", "/v1/call/shop/1", 404, "must be /v1/call/KIND/ID/METHOD"},
        {"POST", "/v1/call/shop/a/b/buy", 404, "%2F"},
        {"POST", "/v1/call/shop/1/buy/", 404, "must be"},
        {"POST", "/v1/call/shop//buy", 400, "1 to 255 bytes"},
        {"POST", "/v1/call/shop/a%00b/buy", 400, "zero byte"},
        {"POST", "/v1/call/shop/a%2/buy", 400, "two hexadecimal digits"},
        {"POST", "/v1/call/shop/100%/buy", 400, "%25"},
        {"POST", "/v1/call/shop/%C3/buy", 400, "UTF-8"},
        {"POST", "/v1/call/shop/%C0%AF/buy", 400, "UTF-8"},
        {"POST", "/v1/call/$peer/self/vouch", 403, "for nodes only"},
        {"POST", "/v1/call/$topic/self/poll", 400, "/v1/watch"},
        {"POST", "/v1/call/shop/1/$later", 403, "for nodes only"},
        {"GET", "/v1/call/shop/1/buy", 405, "POST"},
        {"GET", "/v1/call/elsewhere/1/x", 405, "POST"},
        {"GET", "/v1/cluster/drain", 405, "POST"},
        {"GET", "/v1/nodes/n1/evict", 405, "POST"},
        {"GET", "/v1/call/$node/self/drain", 405, "POST"},
        {"POST", "/v1/state/shop/1", 405, "GET"},
        {"DELETE", "/v1/state/shop/1", 405, "DELETE"},
        {"TRACE", "/", 405, "TRACE"},
        {"POST", "/v1/call/shop/1/buy?timeout=5", 400, "timeout_ms"},
        {"POST", "/v1/call/shop/1/buy?timeout_ms=5s", 400, "a number"},
        {"POST", "/v1/call/shop/1/buy?timeout_ms=99999999999999999999999", 400, "a number"},
        {"POST", "/v1/call/shop/1/buy?ack=sure", 400, "durable"},
        {"POST", "/v1/call/shop/1/buy?ack=memory&ack=durable", 400, "duplicate"},
        {"GET", "/v1/call/shop/1/look?leaf=x", 400, "POST"},
        {"GET", "/v1/call/shop/1/look?%zz=x", 400, "hexadecimal"},
        {"GET", "/v1/watch", 400, "a topic is required"},
        {"GET", "/v1/watch?topic=", 400, "1 to 255 bytes"},
        {"GET", "/v1/watch?topic=a&lag=never", 400, "resync"},
        {"GET", "/v1/watch?topics=a", 400, "a topic is required"},
        {"GET", "v1/watch", 400, "slash"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request(cases[i].method, cases[i].address);
        const struct gateway_route *route = fixture_route(&request, GATEWAY_ANSWER);
        fixture_expect_problem(&route->response, cases[i].http, cases[i].word);
    }
}

/* A link in a page must not be able to stop a node. */
static void what_acts_on_a_node_is_posted(void **state)
{
    (void)state;
    static const char *const acts[] = {"abandon", "drain",        "undrain",     "evict",
                                       "release", "persist",      "forget_kind", "stop",
                                       "reload",  "release_kind", "log_level",   "unheard-of"};
    for (size_t i = 0; i < sizeof acts / sizeof acts[0]; i++) {
        const char *address = arena_printf(&fixture_arena, "/v1/cluster/%s", acts[i]);
        struct gateway_request request = fixture_request("GET", address);
        fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 405, "POST");
        request = fixture_request("POST", address);
        fixture_route(&request, GATEWAY_CALL);
    }
}

static void bodies_have_a_type(void **state)
{
    (void)state;
    static const struct {
        const char *type;
        int format; /* -1: refused */
    } cases[] = {{"application/json", RPC_JSON},
                 {"Application/JSON ; charset=utf-8", RPC_JSON},
                 {"application/protobuf", RPC_PROTOBUF},
                 {"application/octet-stream", RPC_PROTOBUF},
                 {"application/x-www-form-urlencoded", -1},
                 {"text/plain", -1},
                 {"", -1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
        request.body = troupe_bytes_of("{}");
        request.content_type = troupe_bytes_of(cases[i].type);
        if (cases[i].format >= 0)
            assert_int_equal(fixture_route(&request, GATEWAY_CALL)->rpc.calls[0].format,
                             cases[i].format);
        else
            fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 415,
                                   "Content-Type: application/json");
    }
    struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
    request.body = troupe_bytes(calloc(1, GATEWAY_BODY_BYTES_MAX + 1), GATEWAY_BODY_BYTES_MAX + 1);
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 413, "the limit is");
    free((void *)(uintptr_t)request.body.data);
}

static void events_are_json_where_their_type_is_known(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("POST", "/v1/topic/shop:4%2F2");
    request.content_type = troupe_bytes_of("application/json");
    request.body = troupe_bytes_of("{\"name\":\"x\"}");
    const struct rpc_call *call = fixture_route(&request, GATEWAY_CALL)->rpc.calls;
    assert_string_equal(fixture_text(call->id), "shop:4/2");
    assert_string_equal(fixture_text(call->payload), "{\"json\":\"{\\\"name\\\":\\\"x\\\"}\"}");
    request.body = troupe_bytes_of("\xff");
    fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 400, "UTF-8");
    static const char *const untyped[] = {"/v1/topic/dull:1", "/v1/topic/shop", "/v1/topic/shop:"};
    for (size_t i = 0; i < sizeof untyped / sizeof untyped[0]; i++) {
        request.path = troupe_bytes_of(untyped[i]);
        call = fixture_route(&request, GATEWAY_CALL)->rpc.calls;
        assert_string_equal(fixture_text(call->payload), "{\"payload\":\"/w==\"}");
    }
}

/* ---- who asks ---- */

static void tokens_come_in_two_ways(void **state)
{
    (void)state;
    static const struct {
        const char *authorization, *cookie, *token; /* NULL: refused */
    } cases[] = {{"Bearer abc", "", "abc"},
                 {"bearer  abc ", "troupe-token=other", "abc"},
                 {"", "", ""},
                 {"", "a=1; troupe-token=abc; b=2", "abc"},
                 {"", "xtroupe-token=abc", ""},
                 {"Basic YTpi", "", NULL},
                 {"Bearer", "", NULL},
                 {"Bearer a b", "", NULL},
                 {"Bearer a\r\nb", "", NULL},
                 {"", "troupe-token=a b", NULL}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", "/v1/state/shop/1");
        request.authorization = troupe_bytes_of(cases[i].authorization);
        request.cookie = troupe_bytes_of(cases[i].cookie);
        if (cases[i].token != NULL) {
            assert_string_equal(fixture_text(fixture_route(&request, GATEWAY_CALL)->rpc.token),
                                cases[i].token);
            continue;
        }
        const struct gateway_response *r = &fixture_route(&request, GATEWAY_ANSWER)->response;
        fixture_expect_problem(r, 401, "");
        assert_string_equal(fixture_field(r, "WWW-Authenticate"), "Bearer");
    }
}

static void who_asks_is_told(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/whoami");
    struct gateway_route route = *fixture_route(&request, GATEWAY_LOOK);
    struct rpc_result result = {0};
    struct rpc_reply reply = {.results = &result, .results_n = 1};
    struct gateway_response r;
    assert_string_equal(fixture_text(route.rpc.calls[0].method), "drain");
    route.rpc.caller = troupe_bytes_of("ann");
    route.rpc.proof = TROUPE_PROOF_TOKEN;
    gateway_answer_look(&fixture, &fixture_arena, &route, &reply, &r);
    assert_string_equal(
        fixture_text(r.body),
        "{\"caller\":\"ann\",\"operate\":true,\"proof\":\"token\",\"claims\":{},\"through\":\"\"}");
    route.rpc.proof = TROUPE_PROOF_JWT;
    route.rpc.claims = troupe_bytes_of("{\"a\":1}");
    route.token_ends_ms = (int64_t)request.now_ms + 900;
    result.status = TROUPE_PERMISSION_DENIED;
    gateway_answer_look(&fixture, &fixture_arena, &route, &reply, &r);
    assert_string_equal(fixture_text(r.body),
                        "{\"caller\":\"ann\",\"operate\":false,\"proof\":\"jwt\","
                        "\"claims\":{\"a\":1},\"through\":\"\",\"expires_in_ms\":900}");
    result.status = TROUPE_UNAUTHENTICATED;
    route.rpc.caller = troupe_bytes(NULL, 0);
    gateway_answer_look(&fixture, &fixture_arena, &route, &reply, &r);
    fixture_expect_problem(&r, 401, "");
}

static void pages_of_others_change_nothing(void **state)
{
    (void)state;
    static const struct {
        const char *cors, *origin, *method, *address;
        enum gateway_what what;
        const char *allowed;
    } cases[] = {
        {"", "http://evil.example", "POST", "/v1/cluster/drain", GATEWAY_ANSWER, ""},
        {"", "null", "POST", "/v1/cluster/drain", GATEWAY_ANSWER, ""},
        {"", "https://here:7780.evil.example", "POST", "/v1/cluster/drain", GATEWAY_ANSWER, ""},
        {"", "http://here:7780", "POST", "/v1/cluster/drain", GATEWAY_CALL, ""},
        {"", "https://HERE:7780", "POST", "/v1/cluster/drain", GATEWAY_CALL, ""},
        {"", "http://evil.example", "GET", "/v1/socket", GATEWAY_ANSWER, ""},
        {"", "http://here:7780", "GET", "/v1/socket", GATEWAY_SOCKET, ""},
        {"", "http://evil.example", "GET", "/livez", GATEWAY_PROBE, ""},
        {"http://a, http://b", "http://b", "GET", "/livez", GATEWAY_PROBE, "http://b"},
        {"http://a, http://b", "http://c", "GET", "/livez", GATEWAY_PROBE, ""},
        {"http://a, http://b", "http://b", "POST", "/v1/cluster/drain", GATEWAY_CALL, ""},
        {"*", "http://c", "GET", "/v1/nothing", GATEWAY_ANSWER, "*"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request(cases[i].method, cases[i].address);
        request.origin = troupe_bytes_of(cases[i].origin);
        fixture.cors = cases[i].cors;
        const struct gateway_response *r = &fixture_route(&request, cases[i].what)->response;
        assert_string_equal(fixture_field(r, "Access-Control-Allow-Origin"), cases[i].allowed);
        assert_string_equal(fixture_field(r, "Vary"),
                            cases[i].cors[0] == '\0' || cases[i].what == GATEWAY_CALL ? ""
                                                                                      : "Origin");
    }
}

/* A page whose name leads to this machine is no page of this machine. */
static void a_node_for_its_machine_knows_its_names(void **state)
{
    (void)state;
    static const struct {
        const char *host;
        bool good;
    } cases[] = {{"localhost:7780", true},
                 {"LOCALHOST", true},
                 {"127.0.0.1:7780", true},
                 {"[::1]:7780", true},
                 {"", true},
                 {"evil.example:7780", false},
                 {"127.0.0.1.evil", false},
                 {"localhost.evil:1", false},
                 {"proxy", true}};
    fixture.cors = "https://proxy";
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", "/v1/state/shop/1");
        request.host = troupe_bytes_of(cases[i].host);
        fixture_route(&request, GATEWAY_CALL);
        fixture.trusts_machine = true;
        if (cases[i].good)
            fixture_route(&request, GATEWAY_CALL);
        else
            fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 403,
                                   "http-origins");
        request.path = troupe_bytes_of("/metrics");
        fixture_route(&request, cases[i].good ? GATEWAY_METRICS : GATEWAY_ANSWER);
        fixture.trusts_machine = false;
    }
}

static void browsers_ask_before_they_call(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("OPTIONS", "/v1/call/shop/1/buy");
    request.origin = troupe_bytes_of("http://a");
    request.access_control_request_method = troupe_bytes_of("POST");
    const struct gateway_response *r = &fixture_route(&request, GATEWAY_ANSWER)->response;
    assert_int_equal(r->status, 204);
    assert_string_equal(fixture_field(r, "Allow"), "POST, OPTIONS");
    assert_string_equal(fixture_field(r, "Access-Control-Allow-Origin"), "");
    fixture.cors = "http://a";
    r = &fixture_route(&request, GATEWAY_ANSWER)->response;
    assert_string_equal(fixture_field(r, "Access-Control-Allow-Origin"), "http://a");
    assert_string_equal(fixture_field(r, "Access-Control-Allow-Methods"), "POST, OPTIONS");
    assert_non_null(strstr(fixture_field(r, "Access-Control-Allow-Headers"), "Idempotency-Key"));
    assert_string_equal(fixture_field(r, "Access-Control-Expose-Headers"), "");
    request = fixture_request("GET", "/livez");
    request.origin = troupe_bytes_of("http://a");
    r = &fixture_route(&request, GATEWAY_PROBE)->response;
    assert_non_null(strstr(fixture_field(r, "Access-Control-Expose-Headers"), "Troupe-Version"));
}

/* ---- all but calls ---- */

static void files_stay_in_their_folder(void **state)
{
    (void)state;
    static const struct {
        const char *address, *file; /* NULL: there is none */
        enum gateway_folder folder;
    } cases[] = {
        {"/", "", GATEWAY_DASHBOARD},
        {"/dashboard/main.js", "dashboard/main.js", GATEWAY_DASHBOARD},
        {"/app/", "", GATEWAY_APP},
        {"/app/a%20b/c.html", "a b/c.html", GATEWAY_APP},
        {"/app/venue/", "venue/", GATEWAY_APP},
        {"/apple", "apple", GATEWAY_DASHBOARD},
        {"/app/../secret", NULL, 0},
        {"/app/%2e%2e/secret", NULL, 0},
        {"/app/a%2f..%2fsecret", NULL, 0},
        {"/app/a/..", NULL, 0},
        {"/app/..%5Csecret", NULL, 0},
        {"/app/a%5C..%5Csecret", NULL, 0},
        {"/app//etc/passwd", NULL, 0},
        {"/app/%2Fetc/passwd", NULL, 0},
        {"/app/.git/config", NULL, 0},
        {"/app/a%00.html", NULL, 0},
        {"/app/a%0Ab", NULL, 0},
        {"//evil.example", NULL, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", cases[i].address);
        if (cases[i].file == NULL) {
            fixture_expect_problem(&fixture_route(&request, GATEWAY_ANSWER)->response, 404,
                                   "no such page");
            continue;
        }
        const struct gateway_route *route = fixture_route(&request, GATEWAY_FILE);
        assert_string_equal(route->file, cases[i].file);
        assert_int_equal(route->folder, cases[i].folder);
    }
    struct gateway_request request = fixture_request("GET", "/app");
    const struct gateway_response *r = &fixture_route(&request, GATEWAY_ANSWER)->response;
    assert_int_equal(r->status, 308);
    assert_string_equal(fixture_field(r, "Location"), "/app/");
    assert_string_equal(gateway_content_type("a/"), "text/html; charset=utf-8");
    assert_string_equal(gateway_content_type("a.b.css"), "text/css; charset=utf-8");
    assert_string_equal(gateway_content_type("css"), "application/octet-stream");
}

static void probes_and_metrics(void **state)
{
    (void)state;
    struct gateway_request request = fixture_request("GET", "/readyz");
    assert_int_equal(fixture_route(&request, GATEWAY_PROBE)->probe, GATEWAY_READYZ);
    request.query = troupe_bytes_of("workers");
    assert_int_equal(fixture_route(&request, GATEWAY_PROBE)->probe, GATEWAY_READYZ);
    request = fixture_request("GET", "/livez");
    assert_int_equal(fixture_route(&request, GATEWAY_PROBE)->probe, GATEWAY_LIVEZ);
    request.query = troupe_bytes_of("workers");
    assert_int_equal(fixture_route(&request, GATEWAY_PROBE)->probe, GATEWAY_WORKERS_LIVEZ);
    request = fixture_request("HEAD", "/metrics");
    assert_false(fixture_route(&request, GATEWAY_METRICS)->openmetrics);
    assert_true(fixture_route(&request, GATEWAY_METRICS)->response.head);
    request.accept = troupe_bytes_of("text/plain, application/openmetrics-text;version=1.0.0");
    assert_true(fixture_route(&request, GATEWAY_METRICS)->openmetrics);
    request.authorization = troupe_bytes_of("Bearer abc");
    assert_string_equal(fixture_text(fixture_route(&request, GATEWAY_METRICS)->rpc.token), "abc");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
        TEST(addresses_lead_to_calls),
        TEST(parameters_have_the_types_of_a_json_schema),
        TEST(what_is_wrong_is_told),
        TEST(what_acts_on_a_node_is_posted),
        TEST(bodies_have_a_type),
        TEST(events_are_json_where_their_type_is_known),
        TEST(tokens_come_in_two_ways),
        TEST(who_asks_is_told),
        TEST(pages_of_others_change_nothing),
        TEST(a_node_for_its_machine_knows_its_names),
        TEST(browsers_ask_before_they_call),
        TEST(files_stay_in_their_folder),
        TEST(probes_and_metrics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

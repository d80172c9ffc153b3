/* Limits: the most that is taken, and that one more is refused. */
#include "gateway_fixture.h"

#include "common/base/name.h"
#include "proto/key.h"

/* That many times the same text. */
static const char *times(size_t n, const char *text)
{
    size_t len = strlen(text);
    char *all = arena_calloc(&fixture_arena, 1, n * len + 1);
    for (size_t i = 0; i < n; i++)
        memcpy(all + i * len, text, len);
    return all;
}

static void expect(const struct gateway_request *request, enum gateway_what what, bool good,
                   unsigned http, const char *word)
{
    if (good)
        fixture_route(request, what);
    else
        fixture_expect_problem(&fixture_route(request, GATEWAY_ANSWER)->response, http, word);
}

static void names_and_tokens_may_be_so_long(void **state)
{
    (void)state;
    for (size_t more = 0; more < 2; more++) {
        struct gateway_request request =
            fixture_request("GET", arena_printf(&fixture_arena, "/v1/state/shop/%s",
                                                times(NAME_ID_BYTES_MAX + more, "x")));
        expect(&request, GATEWAY_CALL, more == 0, 400, "1 to 255 bytes");
        request = fixture_request("GET", "/v1/state/shop/1");
        request.authorization = troupe_bytes_of(
            arena_printf(&fixture_arena, "Bearer %s", times(RPC_TOKEN_BYTES_MAX + more, "x")));
        expect(&request, GATEWAY_CALL, more == 0, 401, "the limit is 16384");
        request = fixture_request("POST", "/v1/call/shop/1/buy");
        request.idempotency_key = troupe_bytes_of(times(IDEMPOTENCY_KEY_BYTES_MAX + more, "x"));
        expect(&request, GATEWAY_CALL, more == 0, 400, "1 to 255");
    }
}

static void bodies_may_be_so_large(void **state)
{
    (void)state;
    uint8_t *body = calloc(1, GATEWAY_BODY_BYTES_MAX + 1);
    struct gateway_request request = fixture_request("POST", "/v1/call/shop/1/buy");
    request.content_type = troupe_bytes_of("application/protobuf");
    for (size_t more = 0; more < 2; more++) {
        request.body = troupe_bytes(body, GATEWAY_BODY_BYTES_MAX + more);
        expect(&request, GATEWAY_CALL, more == 0, 413, "the limit is");
    }
    free(body);
}

static void calls_may_take_so_long(void **state)
{
    (void)state;
    static const struct {
        const char *address;
        uint32_t timeout_ms; /* 0: refused */
    } cases[] = {{"/v1/state/shop/1?timeout_ms=0", RPC_TIMEOUT_MS_DEFAULT},
                 {"/v1/state/shop/1?timeout_ms=1", 1},
                 {"/v1/state/shop/1?timeout_ms=3600000", RPC_TIMEOUT_MS_MAX},
                 {"/v1/state/shop/1?timeout_ms=3600001", 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gateway_request request = fixture_request("GET", cases[i].address);
        if (cases[i].timeout_ms == 0)
            expect(&request, GATEWAY_CALL, false, 400, "up to 3600000");
        else
            assert_int_equal(fixture_route(&request, GATEWAY_CALL)->rpc.timeout_ms,
                             cases[i].timeout_ms);
    }
}

static void changes_may_be_so_safe(void **state)
{
    (void)state;
    static const char *const acks[] = {"memory", "replica", "durable"};
    for (unsigned i = 0; i < 3; i++) {
        const char *address = arena_printf(&fixture_arena, "/v1/call/shop/1/buy?ack=%s", acks[i]);
        struct gateway_request request = fixture_request("POST", address);
        assert_int_equal(fixture_route(&request, GATEWAY_CALL)->rpc.calls[0].ack, i);
    }
}

static void addresses_may_be_so_long(void **state)
{
    enum { PARAMS_MAX = 256, FILE_BYTES_MAX = 1024 };
    (void)state;
    for (size_t more = 0; more < 2; more++) {
        const char *params = times(PARAMS_MAX - 1 + more, "&strings=x");
        struct gateway_request request = fixture_request(
            "GET", arena_printf(&fixture_arena, "/v1/call/shop/1/look?strings=x%s", params));
        expect(&request, GATEWAY_CALL, more == 0, 400, "at most 256");
        request = fixture_request(
            "GET", arena_printf(&fixture_arena, "/%s", times(FILE_BYTES_MAX + more, "x")));
        expect(&request, GATEWAY_FILE, more == 0, 404, "no such page");
    }
}

static void a_stream_may_have_so_many_topics(void **state)
{
    (void)state;
    char address[2048] = "/v1/watch?topic=0";
    for (int i = 1; i <= GATEWAY_TOPICS_MAX; i++) {
        if (i == GATEWAY_TOPICS_MAX) {
            struct gateway_request request = fixture_request("GET", address);
            fixture_route(&request, GATEWAY_WATCH);
        }
        snprintf(address + strlen(address), sizeof address - strlen(address), "&topic=%d", i);
    }
    struct gateway_request request = fixture_request("GET", address);
    expect(&request, GATEWAY_WATCH, false, 400, "at most 100 topics");
}

/* What a reply is known by comes back with it, so it must not be of any length. */
static void a_number_may_be_so_long(void **state)
{
    enum { NUMBER_BYTES_MAX = 64 };
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/socket");
    struct troupe_bytes at = fixture_route(&request, GATEWAY_SOCKET)->state;
    for (size_t more = 0; more < 2; more++) {
        struct gateway_socket_message said;
        const char *message = arena_printf(
            &fixture_arena,
            "{\"call\":{\"kind\":\"shop\",\"id\":\"1\",\"method\":\"buy\"},\"n\":\"%s\"}",
            times(NUMBER_BYTES_MAX + more, "x"));
        gateway_socket_read(&fixture, &fixture_arena, &request, at, troupe_bytes_of(message),
                            &said);
        assert_int_equal(said.what, more == 0 ? GATEWAY_MESSAGE_CALL : GATEWAY_MESSAGE_PROBLEM);
    }
}

static void a_message_may_be_so_long(void **state)
{
    static const char watch[] = "{\"watch\":[\"a\"]}";
    (void)state;
    struct gateway_request request = fixture_request("GET", "/v1/socket");
    struct troupe_bytes at = fixture_route(&request, GATEWAY_SOCKET)->state;
    for (size_t more = 0; more < 2; more++) {
        struct gateway_socket_message said;
        const char *blanks = times(GATEWAY_SOCKET_BYTES_MAX - strlen(watch) + more, " ");
        const char *message = arena_printf(&fixture_arena, "%s%s", watch, blanks);
        gateway_socket_read(&fixture, &fixture_arena, &request, at, troupe_bytes_of(message),
                            &said);
        assert_int_equal(said.what, more == 0 ? GATEWAY_MESSAGE_TOPICS : GATEWAY_MESSAGE_PROBLEM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
        TEST(names_and_tokens_may_be_so_long), TEST(bodies_may_be_so_large),
        TEST(calls_may_take_so_long),          TEST(a_stream_may_have_so_many_topics),
        TEST(a_number_may_be_so_long),         TEST(a_message_may_be_so_long),
        TEST(changes_may_be_so_safe),          TEST(addresses_may_be_so_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

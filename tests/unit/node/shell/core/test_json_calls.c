/* Calls with JSON when memory is short. `$topic` has the types that the fixture's kind lacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "node/shell/core/json_calls.h"
#include "node/shell/log/log.h"
#include "tests/unit/node/shell/shell_fixture.h"
#include "topic.pb-c.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { TEXT_BYTES = 200000, FREE_BYTES = 64 << 10 };

static struct shell_fixture fixture;
static struct arena_budget used_up;
static struct arena arena;
static struct rpc_call call;
static struct rpc_request rpc = {.calls = &call, .calls_n = 1};
static struct runtime_request request;
static char much[TEXT_BYTES];

static int set_up(void **state)
{
    (void)state;
    log_setup(LOG_FORMAT_LOGFMT, LOG_LEVEL_ERROR);
    shell_start(&fixture, (struct rpc_options){0});
    memset(much, 'x', sizeof much - 1);
    arena_init(&arena, 0, 0);
    arena_set_budget(&arena, &used_up, FREE_BYTES);
    call = (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                             .id = troupe_bytes_of("news"),
                             .method = troupe_bytes_of("publish"),
                             .format = RPC_JSON};
    return runtime_request_init(&request, &arena, &rpc);
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    shell_stop(&fixture);
    return 0;
}

static void expect(enum troupe_status status, const char *words)
{
    const struct rpc_result *result = &request.reply.results[0];
    assert_int_equal(result->status, status);
    assert_non_null(memmem(result->message.data, result->message.len, words, strlen(words)));
}

static void a_request_without_memory_is_not_called_invalid(void **state)
{
    static char text[TEXT_BYTES + 16];
    (void)state;
    snprintf(text, sizeof text, "{\"json\":\"%s\"}", much);
    call.payload = troupe_bytes_of(text);
    json_calls_in(fixture.rt, &request, &rpc);
    expect(TROUPE_RESOURCE_EXHAUSTED, "not executed");
}

static void a_reply_without_memory_is_not_the_kinds_fault(void **state)
{
    static uint8_t packed[TEXT_BYTES + 16];
    Troupe__Rpc__PublishReply reply = TROUPE__RPC__PUBLISH_REPLY__INIT;
    (void)state;
    reply.token = much;
    request.reply.results[0].payload =
        troupe_bytes(packed, protobuf_c_message_pack(&reply.base, packed));
    json_calls_out(fixture.rt, &request);
    expect(TROUPE_RESOURCE_EXHAUSTED, "rpc-memory-max");
}

static void a_malformed_reply_is_the_kinds_fault(void **state)
{
    (void)state;
    request.reply.results[0].payload = troupe_bytes_of("\xff");
    json_calls_out(fixture.rt, &request);
    expect(TROUPE_INTERNAL, "not a valid troupe.rpc.PublishReply");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(a_request_without_memory_is_not_called_invalid),
        TEST(a_reply_without_memory_is_not_the_kinds_fault),
        TEST(a_malformed_reply_is_the_kinds_fault),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

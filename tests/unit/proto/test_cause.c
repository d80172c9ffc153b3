/* The cause of an error: its encoded, stored and JSON forms. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/cause.h"
#include "rpc.pb-c.h"

#define B(text) troupe_bytes_of(text)

static struct arena arena;

static void assert_text(struct troupe_bytes bytes, const char *expected)
{
    assert_string_equal(arena_copy(&arena, bytes).data, expected);
}

static struct rpc_error sold_out(void)
{
    const struct troupe_cause cause = {.reason = TROUPE_REASON_APPLICATION,
                                       .execution = TROUPE_MAY_HAVE_RUN,
                                       .refused_by = B("gig/g"),
                                       .code = B("sold_out"),
                                       .data = B("{\"next\":\n1}"),
                                       .message = B("sold out")};
    struct troupe_bytes text = B("gig/g refused the transaction: sold out");
    return (struct rpc_error){TROUPE_FAILED_PRECONDITION, text, cause_encode(&arena, &cause, text)};
}

static void protobuf_reads_the_encoded_form(void **state)
{
    struct troupe_bytes bytes = sold_out().cause;
    Troupe__Rpc__Cause *c = troupe__rpc__cause__unpack(NULL, bytes.len, bytes.data);
    assert_non_null(c);
    assert_int_equal(c->reason, TROUPE__RPC__CAUSE__REASON__APPLICATION);
    assert_int_equal(c->execution, TROUPE__RPC__CAUSE__EXECUTION__MAY_HAVE_RUN);
    assert_text(troupe_bytes(c->refused_by.data, c->refused_by.len), "gig/g");
    assert_text(troupe_bytes(c->code.data, c->code.len), "sold_out");
    assert_text(troupe_bytes(c->data.data, c->data.len), "{\"next\":\n1}");
    assert_text(troupe_bytes(c->message.data, c->message.len), "sold out");
    troupe__rpc__cause__free_unpacked(c, NULL);
    const ProtobufCEnumDescriptor *reasons = &troupe__rpc__cause__reason__descriptor;
    assert_int_equal(reasons->n_values, TROUPE_REASON_COUNT);
    for (int i = 1; i < TROUPE_REASON_COUNT; i++)
        assert_string_equal(protobuf_c_enum_descriptor_get_value(reasons, i)->name,
                            troupe_reason_name(i));
}

static void the_json_form_is_one_line(void **state)
{
    struct json_text t = {.arena = &arena};
    const struct troupe_cause cause = cause_of(sold_out());
    cause_put_members(&t, &cause);
    assert_text(
        troupe_bytes(t.data, t.len),
        "\"reason\":\"APPLICATION\",\"execution\":\"MAY_HAVE_RUN\",\"refused_by\":\"gig/g\","
        "\"application\":{\"message\":\"sold out\",\"code\":\"sold_out\","
        "\"data\":{\"next\": 1}}");
}

static void a_stored_error_keeps_its_text_and_cause(void **state)
{
    struct rpc_error error = sold_out();
    uint8_t *stored = arena_alloc(&arena, error_stored_size(error));
    error_store(error, stored);
    assert_string_equal(stored, "gig/g refused the transaction: sold out");
    struct rpc_error back =
        error_from_stored(error.status, troupe_bytes(stored, error_stored_size(error)));
    assert_true(troupe_bytes_equal(back.text, error.text));
    assert_true(troupe_bytes_equal(back.cause, error.cause));
}

/* Data before 0.5 has such errors. */
static void an_error_without_a_cause_may_have_run(void **state)
{
    const char *text = "not executed: the node is cut off from the other nodes";
    struct rpc_error error = error_from_stored(TROUPE_UNAVAILABLE, B(text));
    assert_text(error.text, text);
    assert_int_equal(cause_of(error).reason, TROUPE_REASON_NODE);
    assert_int_equal(cause_of(error).execution, TROUPE_MAY_HAVE_RUN);
    error.cause = MAY_HAVE_RUN(APPLICATION);
    assert_text(cause_of(error).message, text);
}

static void an_unknown_or_damaged_cause_is_the_nodes(void **state)
{
    static const char *const causes[] = {
        "\x08\x63\x10\x02\x42\x01x",  /* a newer reason, and a newer field */
        "\x08\x01\x2a\x09short",      /* a length past the end */
        "\x08\x01\x32\x02{x",         /* data that is not JSON */
        "\x08\x01\x32\x05\x31,\"a\"", /* data that would add members */
        "\x08\x01\x2a\x01\xff",       /* a code that is not UTF-8 */
    };
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        struct troupe_cause cause =
            cause_of((struct rpc_error){TROUPE_ABORTED, B("no"), B(causes[i])});
        assert_int_equal(cause.reason, TROUPE_REASON_NODE);
        assert_int_equal(cause.code.len + cause.data.len + cause.message.len, 0);
    }
}

static void a_nul_in_the_text_does_not_damage_the_stored_cause(void **state)
{
    const struct rpc_error error = {TROUPE_ABORTED, troupe_bytes("a\0b", 3), sold_out().cause};
    size_t size = error_stored_size(error);
    uint8_t *stored = arena_alloc(&arena, size);
    error_store(error, stored);
    struct rpc_error back = error_from_stored(error.status, troupe_bytes(stored, size));
    assert_text(back.text, "a b");
    assert_true(troupe_bytes_equal(back.cause, error.cause));
}

static void only_faults_and_outages_are_private(void **state)
{
    for (enum troupe_status status = 1; (int)status < TROUPE_STATUS_COUNT; status++) {
        bool is_outage = status == TROUPE_INTERNAL || status == TROUPE_DATA_LOSS ||
                         status == TROUPE_UNAVAILABLE || status == TROUPE_UNKNOWN;
        struct troupe_cause cause = {.reason = TROUPE_REASON_FAULT};
        assert_true(cause_is_private(status, &cause));
        cause.reason = TROUPE_REASON_APPLICATION;
        assert_false(cause_is_private(status, &cause));
        cause.reason = TROUPE_REASON_NODE;
        assert_int_equal(cause_is_private(status, &cause), is_outage);
        cause.reason = TROUPE_REASON_RETRY_SAME_ID;
        assert_int_equal(cause_is_private(status, &cause), is_outage);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(protobuf_reads_the_encoded_form),
        cmocka_unit_test(the_json_form_is_one_line),
        cmocka_unit_test(a_stored_error_keeps_its_text_and_cause),
        cmocka_unit_test(an_error_without_a_cause_may_have_run),
        cmocka_unit_test(an_unknown_or_damaged_cause_is_the_nodes),
        cmocka_unit_test(a_nul_in_the_text_does_not_damage_the_stored_cause),
        cmocka_unit_test(only_faults_and_outages_are_private),
    };
    arena_init(&arena, 0, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}

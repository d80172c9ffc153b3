/* The example of docs/guides/c-plugins.md, tested as docs/reference/c-testing.md says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "counter.pb-c.h"
#include "troupe/test.h"

static int setup(void **state)
{
    *state = world_open(troupe_plugin());
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static uint64_t value(struct world *w)
{
    const Counter__Value *reply = world_reply(w);
    assert_non_null(reply);
    return reply->value;
}

static void it_counts(void **state)
{
    struct world *w = *state;
    Counter__IncrRequest by = COUNTER__INCR_REQUEST__INIT;
    by.by = 41;
    assert_int_equal(world_call(w, "counter/7", "incr", NULL), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(value(w), 1);
    assert_int_equal(world_call(w, "counter/7", "incr_durable", &by), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    assert_int_equal(value(w), 42);
    assert_int_equal(world_call(w, "counter/7", "read", NULL), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(value(w), 42);
    assert_int_equal(world_call_bytes(w, "counter/7", "incr", troupe_bytes_of("\xff")),
                     TROUPE_INVALID_ARGUMENT);
}

static void it_does_not_wrap_around(void **state)
{
    struct world *w = *state;
    world_call_json(w, "counter/7", "set", "{\"value\": \"18446744073709551615\"}");
    assert_int_equal(world_call(w, "counter/7", "incr", NULL), TROUPE_OUT_OF_RANGE);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(world_call(w, "counter/7", "read", NULL), TROUPE_OK);
    assert_true(value(w) == UINT64_MAX);
}

static void value_and_note_survive_a_restart(void **state)
{
    struct world *w = *state;
    uint8_t note[65];
    memset(note, 0xab, sizeof note);
    Counter__SetRequest set = COUNTER__SET_REQUEST__INIT;
    set.value = 7;
    set.note = (ProtobufCBinaryData){.len = 65, .data = note};
    assert_int_equal(world_call(w, "counter/7", "set", &set), TROUPE_INVALID_ARGUMENT);
    set.note.len = 64;
    assert_int_equal(world_call(w, "counter/7", "set", &set), TROUPE_OK);
    world_reload(w, NULL);
    const Counter__State *saved = world_state(w, "counter/7");
    assert_int_equal(saved->value, 7);
    assert_int_equal(saved->note.len, 64);
    assert_memory_equal(saved->note.data, note, 64);
}

static void a_bad_state_does_not_start(void **state)
{
    struct world *w = *state;
    uint8_t packed[128], note[65] = {0};
    Counter__State bad = COUNTER__STATE__INIT;
    bad.note = (ProtobufCBinaryData){.len = sizeof note, .data = note};
    size_t len = protobuf_c_message_pack(&bad.base, packed);
    world_put_state(w, "counter/8", 0, troupe_bytes(packed, len));
    assert_int_equal(world_call(w, "counter/8", "read", NULL), TROUPE_DATA_LOSS);
    assert_non_null(strstr(w->text, "the saved state is no counter"));
    world_put_state(w, "counter/9", 0, troupe_bytes_of("\xff\xff"));
    assert_int_equal(world_call(w, "counter/9", "read", NULL), TROUPE_DATA_LOSS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(it_does_not_wrap_around, setup, teardown),
        cmocka_unit_test_setup_teardown(value_and_note_survive_a_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bad_state_does_not_start, setup, teardown),
    };
    return cmocka_run_group_tests_name("counter", tests, NULL, NULL);
}

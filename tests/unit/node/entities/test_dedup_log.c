/* A window that is recorded as a log in a trail folds back to the same bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/trail.h"
#include "node/entities/dedup/log.h"
#include "proto/window.h"
#include "tools/sim/random.h"
#include "troupe/error.h"

static struct dedup *d;
static struct dedup_time now;
static struct arena arena;
static struct trail trail;
static trail_slot slot;
static uint64_t memory[1 << 17];
static uint8_t held[1 << 20];

static int set_up(void **state)
{
    now = (struct dedup_time){.now_ms = UINT64_C(1800000000000), .window_ms = 60000};
    d = NULL;
    slot = 0;
    arena_init(&arena, 0, 0);
    return trail_init(&trail, memory, sizeof memory) == 0 && trail_begin(&trail, "u", 1) ? 0 : -1;
}

static int tear_down(void **state)
{
    trail_drop(&trail, &slot);
    assert_int_equal(trail_bytes_used(&trail), 0);
    trail_close(&trail);
    arena_close(&arena);
    dedup_free(d);
    return 0;
}

static void add(uint64_t client)
{
    uint64_t sequence = ++now.now_ms << RPC_SEQUENCE_COUNTER_BITS;
    struct dedup_id id = {client, sequence, sequence};
    assert_int_equal(dedup_add(&d, &id, &now, &(struct dedup_reply){0}), 0);
}

static struct record make_record(struct record_log have)
{
    struct record r = {.kind = troupe_bytes_of("k"), .id = troupe_bytes_of("i")};
    assert_true(dedup_record(d, &have, &arena, &r));
    return r;
}

static struct record put(void)
{
    struct record r = make_record(trail_log(&trail, slot));
    assert_true(trail_put(&trail, &slot, &r));
    return r;
}

static struct troupe_bytes folded(struct record r)
{
    assert_true(record_read(window_fold(&r, &arena), &r) > 0 && !r.logged);
    return r.envelope;
}

static struct record recover(void)
{
    struct trail_reader reader;
    struct record r;
    trail_read(&reader, memory, sizeof memory);
    assert_true(trail_next(&reader, &r, NULL));
    return r;
}

static void change_at_random(struct dice *dice, uint64_t clients, size_t reply_bytes)
{
    static const uint8_t payload[DEDUP_REPLY_BYTES_MAX] = {1, 2, 3};
    now.now_ms += 1 + dice_below(dice, dice_below(dice, 50) == 0 ? 40000 : 20);
    now.steps_ms += dice_below(dice, 200) == 0;
    uint64_t sequence = (now.now_ms - dice_below(dice, 20)) << RPC_SEQUENCE_COUNTER_BITS;
    struct dedup_id id = {1 + dice_below(dice, clients), sequence,
                          sequence - dice_below(dice, 1 << 26)};
    if (id.client % 5 == 3)
        id.acked = 0;
    if (id.client % 5 == 4)
        id = (struct dedup_id){rpc_key_client(dice_below(dice, 200)), rpc_key_sequence(now.now_ms),
                               0};
    struct dedup_reply reply = {.status = dice_below(dice, 8) == 0 ? DEDUP_OWED : 0,
                                .payload = {payload, dice_below(dice, reply_bytes)}};
    struct dedup_found found;
    enum dedup_verdict verdict = dedup_look(d, &id, &now, &found);
    if (verdict == DEDUP_DONE && found.reply.status == DEDUP_OWED)
        assert_int_equal(dedup_answer(&d, &id, &now, &reply), 0);
    else if (verdict == DEDUP_NEW)
        assert_int_equal(
            (dice_below(dice, 8) == 0 ? dedup_reject : dedup_add)(&d, &id, &now, &reply), 0);
}

static void the_log_folds_to_the_window(void **state)
{
    struct dice dice = dice_new(1);
    for (unsigned i = 0; i < 6000; i++) {
        unsigned phase = i / 500;
        arena_reset(&arena);
        now.ids_max = phase % 4 == 3 ? 10 : 0;
        change_at_random(&dice, 1 + phase * phase, phase % 3 == 2 ? DEDUP_REPLY_BYTES_MAX : 40);
        if (dice_below(&dice, 100) == 0)
            trail_drop(&trail, &slot);
        if (dice_below(&dice, 2) == 0) {
            put();
            assert_true(troupe_bytes_equal(folded(recover()), dedup_write(d, &arena)));
        }
    }
}

static void records_stay_small_with_many_clients(void **state)
{
    size_t bytes = 0;
    for (unsigned i = 0; i < 2000; i++) {
        add(1 + i % 200);
        struct record r = put();
        bytes += record_bytes(&r);
    }
    assert_in_range(bytes / 2000, 1, 200);
    assert_in_range(trail_log(&trail, slot).len, 1, dedup_memory(d));
}

static void a_record_without_room_leaves_the_previous_window(void **state)
{
    for (uint64_t client = 1; client <= 40; client++) {
        add(client);
        put();
        struct troupe_bytes before = dedup_write(d, &arena);
        add(client);
        struct record r = make_record(trail_log(&trail, slot));
        r.state = troupe_bytes(held, sizeof held);
        assert_false(trail_put(&trail, &slot, &r));
        dedup_restart_log(d);
        assert_true(troupe_bytes_equal(folded(recover()), before));
    }
}

static void damage_to_a_log_is_detected(void **state)
{
    for (uint64_t client = 1; client <= 10; client++)
        add(client);
    put();
    struct record r = recover();
    struct trail_reader reader;
    struct dedup *parsed;
    r.earlier.len--;
    assert_int_equal(dedup_parse(&parsed, folded(r), &now), TROUPE_EMALFORMED);
    memory[(size_t)r.earlier_place * PLACE_ALIGN / sizeof memory[0]] ^= 1;
    trail_read(&reader, memory, sizeof memory);
    assert_true(!trail_next(&reader, &r, NULL) && reader.damaged_n == 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_log_folds_to_the_window),
        TEST(records_stay_small_with_many_clients),
        TEST(a_record_without_room_leaves_the_previous_window),
        TEST(damage_to_a_log_is_detected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

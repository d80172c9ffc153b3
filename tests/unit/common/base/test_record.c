/* Records as bytes, and their checksum. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/checksums/crc32c.h"
#include "common/base/record.h"

static void the_checksum_is_that_of_rfc_3720(void **state)
{
    uint8_t bytes[100] = {0};
    (void)state;
    assert_int_equal(crc32c(bytes, 32), 0x8a9136aa);
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)i;
    assert_int_equal(crc32c(bytes, 32), 0x46dd794e);
    for (size_t from = 0; from < 9; from++) {
        for (size_t len = 0; from + len <= sizeof bytes; len++)
            assert_int_equal(crc32c(bytes + from, len), crc32c_portable(bytes + from, len));
    }
}

static struct record sample(void)
{
    return (struct record){.partition_id = 0x0102,
                           .epoch = UINT64_C(0x0300000000000004),
                           .version = 5,
                           .kind = troupe_bytes_of("k"),
                           .id = troupe_bytes_of("id"),
                           .state = troupe_bytes_of("sta"),
                           .envelope = troupe_bytes_of("dedu"),
                           .plans = troupe_bytes_of("plans"),
                           .wake = {true, 6, 7, 8, 9}};
}

/* Nodes of different versions read each other's records. */
static void the_bytes_stay_as_they_are(void **state)
{
    static const char expected[] = "K\0\0\0\4\0\0\0\0\0\0\3\5\0\0\0\0\0\0\0\2\1\0\0\3\0\0\0\4\0\0\0"
                                   "\1\2\1\2\6\0\0\0\0\0\0\0\7\0\0\0\10\0\0\0\11\0\0\0"
                                   "kidstadeduplans";
    uint8_t bytes[100], again[100];
    struct record r = sample(), back;
    (void)state;
    assert_int_equal(record_bytes(&r), 75);
    record_write(&r, bytes);
    assert_memory_equal(bytes + 4, expected, 71);
    assert_int_equal(record_read(troupe_bytes(bytes, sizeof bytes), &back), 75);
    assert_true(back.base_version == 0 && !back.base_may_be_swept);
    record_write(&back, again);
    assert_memory_equal(again, bytes, 75);
}

static void a_base_follows_the_wake(void **state)
{
    static const struct {
        uint64_t version;
        bool may_be_swept, wakes;
        size_t len, base_at;
    } cases[] = {
        {4, false, true, 83, 60}, {4, true, true, 83, 60}, {UINT64_MAX, true, false, 63, 40}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t bytes[100];
        struct record r = sample(), back;
        r.base_version = cases[i].version;
        r.base_may_be_swept = cases[i].may_be_swept;
        r.wake.changed = cases[i].wakes;
        assert_int_equal(record_bytes(&r), cases[i].len);
        record_write(&r, bytes);
        assert_int_equal(bytes[cases[i].base_at], cases[i].version & 0xff);
        assert_int_equal(record_read(troupe_bytes(bytes, cases[i].len - 1), &back), 0);
        assert_int_equal(record_read(troupe_bytes(bytes, cases[i].len), &back), cases[i].len);
        assert_int_equal(back.base_version, r.base_version);
        assert_int_equal(back.base_may_be_swept, r.base_may_be_swept);
        assert_true(troupe_bytes_equal(back.kind, r.kind) &&
                    troupe_bytes_equal(back.plans, r.plans));
    }
}

static void a_tombstone_has_nothing_but_its_name(void **state)
{
    uint8_t bytes[RECORD_HEAD_BYTES + 2];
    struct record r = {.deleted = true, .kind = troupe_bytes_of("k"), .id = troupe_bytes_of("i")};
    struct record back = sample();
    (void)state;
    record_write(&r, bytes);
    assert_int_equal(record_read(troupe_bytes(bytes, sizeof bytes), &back), sizeof bytes);
    assert_true(back.deleted && !back.wake.changed);
    assert_int_equal(back.state.len + back.envelope.len + back.plans.len + back.wake.due_ms, 0);
}

static void every_cut_and_every_wrong_bit_is_found(void **state)
{
    uint8_t bytes[75];
    struct record r = sample(), back;
    (void)state;
    record_write(&r, bytes);
    for (size_t len = 0; len < sizeof bytes; len++)
        assert_int_equal(record_read(troupe_bytes(bytes, len), &back), 0);
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(record_read(troupe_bytes(bytes, sizeof bytes), &back), 0);
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checksum_is_that_of_rfc_3720),
        cmocka_unit_test(the_bytes_stay_as_they_are),
        cmocka_unit_test(a_base_follows_the_wake),
        cmocka_unit_test(a_tombstone_has_nothing_but_its_name),
        cmocka_unit_test(every_cut_and_every_wrong_bit_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

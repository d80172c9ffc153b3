/* The histogram against the plain list of its values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/histogram.h"
#include "tools/sim/random.h"

static void a_bucket_has_the_values_from_its_own_to_the_next_ones(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        uint64_t from = histogram_from(i), end = histogram_from(i + 1);
        assert_int_equal(histogram_bucket(from), i);
        assert_int_equal(histogram_bucket(end - 1), i);
        assert_true(end - from == 1 || (end - from) * 10 <= from);
    }
    assert_int_equal(histogram_from(HISTOGRAM_BUCKETS), 100000000);
    assert_int_equal(histogram_bucket(UINT64_MAX), HISTOGRAM_BUCKETS - 1);
}

static int ascending(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void quantiles_are_right_to_a_tenth(void **state)
{
    (void)state;
    enum { VALUES = 5000 };
    static uint32_t values[VALUES];
    static struct histogram before, h;
    struct dice dice = dice_new(7);
    for (int i = 0; i < VALUES; i++)
        histogram_add(&before, (uint64_t)i);
    h = before;
    for (int i = 0; i < VALUES; i++) {
        values[i] = (uint32_t)(dice_below(&dice, 1000000) >> dice_below(&dice, 16));
        histogram_add(&h, values[i]);
    }
    qsort(values, VALUES, sizeof values[0], ascending);
    assert_int_equal(histogram_quantile(&h, &h, 500000), 0);
    for (uint32_t q = 0; q < 1000000; q += 9973) {
        double exact = values[(size_t)((double)VALUES * q / 1e6)];
        double found = (double)histogram_quantile(&h, &before, q);
        assert_true(found > exact && found <= exact * 1.1 + 1);
    }
}

static void round_ends_lose_nothing(void **state)
{
    (void)state;
    static struct histogram h;
    const uint32_t ends[] = {100, 500, 1000, 20000};
    uint64_t counts[5];
    for (uint64_t value = 0; value < 30000; value++)
        histogram_add(&h, value);
    histogram_merge(&h, ends, 4, counts);
    assert_int_equal(counts[0], 100);
    assert_int_equal(counts[1], 400);
    assert_int_equal(counts[2], 500);
    assert_int_equal(counts[3], 19000);
    assert_int_equal(counts[4], 10000);
    assert_int_equal(histogram_count(&h), 30000);
    assert_int_equal(h.sum, UINT64_C(29999) * 15000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_has_the_values_from_its_own_to_the_next_ones),
        cmocka_unit_test(quantiles_are_right_to_a_tenth),
        cmocka_unit_test(round_ends_lose_nothing),
    };
    return cmocka_run_group_tests_name("histogram", tests, NULL, NULL);
}

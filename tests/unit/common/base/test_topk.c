/* The sketch against exact sums. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/topk.h"
#include "tools/sim/random.h"

enum { KEYS = 2000, SLOTS = 64 };

static uint64_t key_of(uint64_t i)
{
    return (i + 1) * UINT64_C(0x9E3779B97F4A7C15);
}

/* Key i comes about KEYS / i times as often as the last one. */
static uint64_t draw(struct dice *dice)
{
    return KEYS / (1 + dice_below(dice, KEYS)) - 1;
}

static const struct topk_slot *slot_of(const struct topk *t, uint64_t key)
{
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->slots[i].key == key)
            return &t->slots[i];
    }
    return NULL;
}

static void no_heavy_key_is_missed_and_no_weight_is_too_low(void **state)
{
    (void)state;
    static double exact[KEYS];
    double all = 0;
    struct dice dice = dice_new(3);
    struct topk t;
    bool fresh;
    assert_true(topk_init(&t, SLOTS));
    for (int i = 0; i < 200000; i++) {
        uint64_t key = i % 3 == 0 ? dice_below(&dice, KEYS) : draw(&dice);
        double weight = (double)(1 + dice_below(&dice, 10));
        uint32_t slot = topk_add(&t, key_of(key), weight, &fresh);
        assert_true(t.slots[slot].key == key_of(key));
        exact[key] += weight;
        all += weight;
    }
    for (uint64_t key = 0; key < KEYS; key++) {
        const struct topk_slot *slot = slot_of(&t, key_of(key));
        if (slot == NULL) {
            assert_true(exact[key] <= all / SLOTS);
            continue;
        }
        assert_true(slot->weight >= exact[key]);
        assert_true(slot->weight - slot->error <= exact[key]);
    }
    topk_close(&t);
}

static void old_weights_fade(void **state)
{
    (void)state;
    struct topk t;
    bool fresh;
    assert_true(topk_init(&t, 2));
    topk_add(&t, 1, 100, &fresh);
    assert_true(fresh);
    topk_fade(&t, 0.01);
    topk_add(&t, 2, 5, &fresh);
    uint32_t slot = topk_add(&t, 3, 5, &fresh); /* in place of the first one */
    assert_true(fresh);
    assert_null(slot_of(&t, 1));
    assert_non_null(slot_of(&t, 2));
    assert_true(t.slots[slot].weight == 6 && t.slots[slot].error == 1);
    topk_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_heavy_key_is_missed_and_no_weight_is_too_low),
        cmocka_unit_test(old_weights_fade),
    };
    return cmocka_run_group_tests_name("topk", tests, NULL, NULL);
}

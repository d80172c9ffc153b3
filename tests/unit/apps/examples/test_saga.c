/* The example `saga`: whatever gets lost, and whoever dies when, an order is confirmed or cancelled
 * in the end, and goods and money fit. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "saga.pb-c.h"
#include "troupe/test.h"

enum { GOODS = 20, MONEY = 200, ORDERS = 12, COUNT = 2, PRICE = 25, HOUR_MS = 3600 * 1000 };

static int setup(void **state)
{
    struct world *w = *state = world_open(troupe_plugin());
    world_as_trusted(w, "backend");
    char json[32];
    snprintf(json, sizeof json, "{\"amount\": \"%d\"}", GOODS);
    assert_int_equal(world_call_json(w, "stock/tea", "add", json), TROUPE_OK);
    snprintf(json, sizeof json, "{\"amount\": \"%d\"}", MONEY);
    assert_int_equal(world_call_json(w, "bank/ann", "add", json), TROUPE_OK);
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static enum troupe_status place(struct world *w, const char *order, unsigned count, unsigned price)
{
    char json[128];
    snprintf(json, sizeof json,
             "{\"item\": \"tea\", \"account\": \"ann\", \"count\": \"%u\", \"price\": \"%u\"}",
             count, price);
    return world_call_json(w, order, "place", json);
}

static Saga__Stage stage(struct world *w, const char *order)
{
    const Saga__Order *state = world_state(w, order);
    return state == NULL ? SAGA__STAGE__NEW : state->stage;
}

static void assert_free(struct world *w, const char *entity, uint64_t free)
{
    assert_int_equal(((const Saga__Store *)world_state(w, entity))->free, free);
}

static void an_order_takes_both(void **state)
{
    struct world *w = *state;
    assert_int_equal(place(w, "order/1", COUNT, PRICE), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    world_advance(w, 100);
    assert_int_equal(stage(w, "order/1"), SAGA__STAGE__CONFIRMED);
    assert_free(w, "stock/tea", GOODS - COUNT);
    assert_free(w, "bank/ann", MONEY - PRICE);
    assert_null(world_reminder(w, "order/1", 0));
    assert_int_equal(place(w, "order/1", COUNT, PRICE), TROUPE_OK); /* the same once more */
    assert_int_equal(place(w, "order/1", COUNT, PRICE + 1), TROUPE_ALREADY_EXISTS);
    world_advance(w, 100);
    assert_free(w, "bank/ann", MONEY - PRICE);
}

static void an_order_that_cannot_be_takes_neither(void **state)
{
    struct world *w = *state;
    place(w, "order/goods", GOODS + 1, PRICE);
    place(w, "order/money", COUNT, MONEY + 1);
    world_advance(w, 100);
    assert_int_equal(stage(w, "order/goods"), SAGA__STAGE__CANCELLED);
    assert_int_equal(stage(w, "order/money"), SAGA__STAGE__CANCELLED);
    assert_free(w, "stock/tea", GOODS);
    assert_free(w, "bank/ann", MONEY);
}

static void names_that_cannot_be_cancel_the_order(void **state)
{
    struct world *w = *state;
    Saga__PlaceRequest r = SAGA__PLACE_REQUEST__INIT;
    char item[] = "tea", bad[] = "\xff";
    r.item = item;
    r.account = bad;
    r.count = 1;
    assert_int_equal(world_call(w, "order/1", "place", &r), TROUPE_OK);
    r.item = bad;
    assert_int_equal(world_call(w, "order/2", "place", &r), TROUPE_OK);
    world_advance(w, 100);
    assert_int_equal(stage(w, "order/1"), SAGA__STAGE__CANCELLED);
    assert_int_equal(stage(w, "order/2"), SAGA__STAGE__CANCELLED);
    assert_free(w, "stock/tea", GOODS);
}

/* The bank is away for longer than an entity is in memory without being used, and nobody calls the
 * order. */
static void an_order_outlives_a_long_outage(void **state)
{
    struct world *w = *state;
    world_refuse(w, "bank/ann", 50, TROUPE_UNAVAILABLE, "not here");
    place(w, "order/1", COUNT, PRICE);
    world_advance(w, 2 * HOUR_MS);
    assert_int_equal(stage(w, "order/1"), SAGA__STAGE__OPEN);
    world_crash(w, NULL);
    world_advance(w, 6 * HOUR_MS);
    assert_int_equal(stage(w, "order/1"), SAGA__STAGE__CONFIRMED);
    assert_free(w, "stock/tea", GOODS - COUNT);
    assert_free(w, "bank/ann", MONEY - PRICE);
}

/* What was taken is given back after a day, and so is what is taken later. */
static void an_order_does_not_wait_for_ever(void **state)
{
    struct world *w = *state;
    world_refuse(w, "bank/ann", 400, TROUPE_UNAVAILABLE, "not here");
    place(w, "order/1", COUNT, PRICE);
    world_advance(w, 23 * HOUR_MS);
    assert_free(w, "stock/tea", GOODS - COUNT);
    world_advance(w, 2 * HOUR_MS);
    assert_int_equal(stage(w, "order/1"), SAGA__STAGE__CANCELLED);
    assert_free(w, "stock/tea", GOODS);
    assert_non_null(world_unsent(w, "order/1", 0));
    world_advance(w, 24 * HOUR_MS);
    assert_null(world_unsent(w, "order/1", 0));
    assert_free(w, "bank/ann", MONEY);
}

static void a_client_can_wait_for_the_end(void **state)
{
    struct world *w = *state;
    assert_int_equal(world_call(w, "order/1", "wait", NULL), TROUPE_NOT_FOUND);
    w->timeout_ms = HOUR_MS;
    world_refuse(w, "bank/ann", 3, TROUPE_UNAVAILABLE, "not here");
    place(w, "order/1", COUNT, PRICE);
    uint64_t first = world_begin(w, "order/1", "wait", NULL);
    uint64_t second = world_begin(w, "order/1", "wait", NULL);
    world_advance(w, 100);
    assert_false(world_is_answered(w, first));
    assert_int_equal(world_wait(w, second), TROUPE_OK);
    assert_int_equal(((const Saga__Order *)world_reply(w))->stage, SAGA__STAGE__CONFIRMED);
    assert_int_equal(world_wait(w, first), TROUPE_OK);
    assert_int_equal(world_call(w, "order/1", "wait", NULL), TROUPE_OK);
    assert_int_equal(((const Saga__Order *)world_reply(w))->stage, SAGA__STAGE__CONFIRMED);
}

static void those_who_have_given_up_are_forgotten(void **state)
{
    struct world *w = *state;
    world_refuse(w, "bank/ann", 1000, TROUPE_UNAVAILABLE, "not here");
    place(w, "order/1", COUNT, PRICE);
    w->timeout_ms = 1000;
    for (int i = 0; i < 200; i++)
        assert_int_not_equal(world_call(w, "order/1", "wait", NULL), TROUPE_OK);
    assert_int_equal(((const Saga__Order *)world_state(w, "order/1"))->n_waiting, 50);
}

/* ---- whatever happens ---- */

static void do_harm(struct world *w, unsigned dice)
{
    static const char *const whom[] = {"order", "stock", "bank", NULL};
    const char *to = whom[dice / 8 % 4];
    char order[24];
    switch (dice % 8) {
    case 0:
        world_lose(w, to, 1 + dice / 32 % 3);
        break;
    case 1:
        world_delay(w, to, 1 + dice / 32 % 3, dice / 32 % 40000);
        break;
    case 2:
        world_crash(w, NULL);
        break;
    case 3:
        world_handoff(w);
        break;
    case 4:
        world_fail_commits(w, 1 + dice / 32 % 3);
        break;
    case 5:
        world_fence(w, dice / 32 % 2 == 0 ? "stock/tea" : "bank/ann");
        break;
    case 6:
        snprintf(order, sizeof order, "order/%u", dice / 32 % ORDERS);
        world_fence(w, order);
        break;
    default:
        world_reload(w, "stock/tea");
        break;
    }
}

static void harm_changes_no_sum(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 40; seed++) {
        void *opened;
        char order[24];
        setup(&opened);
        struct world *w = opened;
        unsigned dice = seed, confirmed = 0;
        for (unsigned i = 0; i < 3 * ORDERS; i++) {
            dice = dice * 1103515245 + 12345;
            snprintf(order, sizeof order, "order/%u", i % ORDERS);
            place(w, order, COUNT, PRICE); /* in the second and third round it is there already */
            world_advance(w, dice >> 16 & 7);
            do_harm(w, dice >> 8);
            world_advance(w, dice >> 20);
        }
        world_advance(w, HOUR_MS);
        for (unsigned i = 0; i < ORDERS; i++) {
            snprintf(order, sizeof order, "order/%u", i);
            Saga__Stage at = stage(w, order);
            if (at != SAGA__STAGE__CONFIRMED && at != SAGA__STAGE__CANCELLED)
                fail_msg("seed %u: %s is at stage %d", seed, order, (int)at);
            confirmed += at == SAGA__STAGE__CONFIRMED;
        }
        assert_int_equal(confirmed, MONEY / PRICE);
        assert_free(w, "stock/tea", GOODS - COUNT * confirmed);
        assert_free(w, "bank/ann", MONEY - PRICE * confirmed);
        world_close(w);
    }
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(an_order_takes_both),
        SCENARIO(an_order_that_cannot_be_takes_neither),
        SCENARIO(names_that_cannot_be_cancel_the_order),
        SCENARIO(an_order_outlives_a_long_outage),
        SCENARIO(an_order_does_not_wait_for_ever),
        SCENARIO(a_client_can_wait_for_the_end),
        SCENARIO(those_who_have_given_up_are_forgotten),
        cmocka_unit_test(harm_changes_no_sum),
    };
    return cmocka_run_group_tests_name("saga", tests, NULL, NULL);
}

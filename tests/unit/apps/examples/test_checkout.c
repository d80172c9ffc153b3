/* The example `checkout`: an order takes both goods and money, or nothing has happened. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "checkout.pb-c.h"
#include "troupe/test.h"

enum { GOODS = 20, MONEY = 200, COUNT = 2, PRICE = 25, ORDERS = 12 };

static int setup(void **state)
{
    struct world *w = *state = world_open(troupe_plugin());
    world_as_trusted(w, "backend");
    assert_int_equal(world_call_json(w, "stock/tea", "add", "{\"amount\": 20}"), TROUPE_OK);
    assert_int_equal(world_call_json(w, "bank/ann", "add", "{\"amount\": 200}"), TROUPE_OK);
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static Checkout__Order order_of(uint64_t count, uint64_t price)
{
    static char item[] = "tea", account[] = "ann";
    Checkout__Order order = CHECKOUT__ORDER__INIT;
    order.item = item;
    order.account = account;
    order.count = count;
    order.price = price;
    return order;
}

static enum troupe_status place(struct world *w, uint64_t count, uint64_t price)
{
    Checkout__Order order = order_of(count, price);
    return world_call(w, "order/1", "place", &order);
}

static void assert_sold(struct world *w, uint64_t orders_n)
{
    const Checkout__Store *store = world_state(w, "stock/tea");
    assert_int_equal(store->free, GOODS - orders_n * COUNT);
    store = world_state(w, "bank/ann");
    assert_int_equal(store->free, MONEY - orders_n * PRICE);
}

static void an_order_takes_both_once(void **state)
{
    struct world *w = *state;
    assert_int_equal(place(w, COUNT, PRICE), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
    world_crash(w, NULL);
    assert_sold(w, 1);
    assert_int_equal(world_retry(w), TROUPE_OK);
    assert_int_equal(place(w, COUNT, PRICE), TROUPE_OK);
    assert_int_equal(place(w, COUNT, PRICE + 1), TROUPE_ALREADY_EXISTS);
    assert_sold(w, 1);
}

static void a_refused_order_takes_neither(void **state)
{
    struct world *w = *state;
    assert_int_equal(place(w, GOODS + 1, PRICE), TROUPE_FAILED_PRECONDITION);
    assert_string_equal(w->text, "stock/tea refused the transaction: not enough is left");
    assert_int_equal(place(w, COUNT, MONEY + 1), TROUPE_FAILED_PRECONDITION);
    assert_string_equal(w->text, "bank/ann refused the transaction: not enough is left");
    assert_int_equal(world_call_json(w, "order/1", "place", "{\"item\": \"tea\", \"count\": 1}"),
                     TROUPE_INVALID_ARGUMENT);
    assert_null(world_state(w, "order/1"));
    assert_sold(w, 0);
}

static void each_participant_fails_in_turn(void **state)
{
    static const char *const entities[] = {"order/1", "stock/tea", "bank/ann"};
    struct world *w = *state;
    for (size_t n = 1; n <= 3; n++) {
        for (enum world_failure how = WORLD_REFUSES; how <= WORLD_CRASHES; how++) {
            world_fail_participant(w, n, how);
            assert_int_equal(place(w, COUNT, PRICE),
                             how == WORLD_REFUSES ? TROUPE_FAILED_PRECONDITION : TROUPE_INTERNAL);
            assert_string_equal(world_participant(w, n - 1)->entity, entities[n - 1]);
            assert_true(world_participant(w, n - 1)->failed);
            assert_null(world_state(w, "order/1"));
            assert_sold(w, 0);
        }
    }
    world_fail_participant(w, 4, WORLD_REFUSES);
    assert_int_equal(place(w, COUNT, PRICE), TROUPE_OK);
    assert_null(world_participant(w, 3));
    assert_sold(w, 1);
}

static void concurrent_orders_do_not_overdraw(void **state)
{
    struct world *w = *state;
    Checkout__Order order = order_of(COUNT, PRICE);
    uint64_t calls[ORDERS], placed_n = 0;
    char name[32];
    world_join(w, troupe_plugin());
    for (int i = 0; i < ORDERS; i++) {
        snprintf(name, sizeof name, "order/%d", i);
        calls[i] = world_begin(w, name, "place", &order);
    }
    for (int i = 0; i < ORDERS; i++) {
        if (world_wait(w, calls[i]) == TROUPE_OK)
            placed_n++;
        else
            assert_string_equal(w->text, "bank/ann refused the transaction: not enough is left");
    }
    assert_int_equal(placed_n, MONEY / PRICE);
    assert_sold(w, placed_n);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_order_takes_both_once),
        CASE(a_refused_order_takes_neither),
        CASE(each_participant_fails_in_turn),
        CASE(concurrent_orders_do_not_overdraw),
    };
    return cmocka_run_group_tests_name("checkout", tests, NULL, NULL);
}

/* The example apps/examples/saga on real nodes that are killed while clients place orders: in the
 * end every order is confirmed or cancelled, goods and money fit, and no client had to see to that
 * (docs/guides/recipes.md). */
#include <inttypes.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "saga.pb-c.h"
#include "tests/integration/fixtures/cluster_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 3,
    ITEMS = 4,
    ACCOUNTS = 10,
    PLENTY = 1000000,
    FEW_GOODS = 100,     /* of item 0 */
    LITTLE_MONEY = 1000, /* of account 1 */
    ORDERS_MAX = 20000,
    ORDERS_AT_ONCE = 16,
    ROUNDS = 3,
    ROUND_ORDERS = 100,
    CALL_MS = 40000, /* longer than any takeover: no call may fail */
    END_MS = 120000,
};

static struct cluster c;
static struct {
    struct troupe_client *client;
    struct troupe_batch *batch;
    pthread_t thread;
    bool runs;
    atomic_bool stop;
    atomic_uint orders, failures;
    char first_failure[256];
} load;

static int set_up(void **state)
{
    cluster_open_on(&c, *state, NODES, false);
    static char acl[128];
    snprintf(acl, sizeof acl, "%s/acl", c.dir);
    FILE *file = fopen(acl, "w");
    assert_non_null(file);
    fputs("bind operate @anybody\n", file); /* the example's policy admits only a back end */
    assert_int_equal(fclose(file), 0);
    for (size_t i = 0; i < c.n; i++) {
        c.nodes[i].kinds = TEST_SAGA;
        c.nodes[i].args[0] = "--acl";
        c.nodes[i].args[1] = acl;
    }
    return 0;
}

static void stop_load(void)
{
    atomic_store(&load.stop, true);
    if (load.runs)
        pthread_join(load.thread, NULL);
    load.runs = false;
}

static int tear_down(void **state)
{
    (void)state;
    stop_load();
    troupe_batch_free(load.batch);
    troupe_client_close(load.client);
    load.batch = NULL;
    load.client = NULL;
    cluster_close(&c);
    return 0;
}

/* ---- what is ordered ---- */

static unsigned item_of(unsigned order)
{
    return order % ITEMS;
}

static unsigned account_of(unsigned order)
{
    return order % ACCOUNTS;
}

static unsigned count_of(unsigned order)
{
    return 1 + order % 3;
}

static unsigned price_of(unsigned order)
{
    return 1 + order % 101;
}

static unsigned goods_of(unsigned item)
{
    return item == 0 ? FEW_GOODS : PLENTY;
}

static unsigned money_of(unsigned account)
{
    return account == 1 ? LITTLE_MONEY : PLENTY;
}

/* ---- calls ---- */

static void add_call(const char *kind, unsigned id, const char *method, const char *json)
{
    char text[16];
    snprintf(text, sizeof text, "%u", id);
    if (troupe_batch_add(load.batch, troupe_bytes_of(kind), troupe_bytes_of(text),
                         troupe_bytes_of(method), troupe_bytes_of(json == NULL ? "" : json),
                         TROUPE_ACK_MEMORY, json == NULL ? 0 : TROUPE_CALL_JSON) != 0)
        abort(); /* also on the load's thread, where no assertion may fail */
}

static void send_batch(void)
{
    if (troupe_batch_send_wait(load.batch, CALL_MS) != 0)
        abort();
    for (size_t i = 0; i < troupe_batch_count(load.batch); i++) {
        const struct troupe_call_result *r = troupe_batch_result(load.batch, i);
        if (r->status != TROUPE_OK && atomic_fetch_add(&load.failures, 1) == 0)
            snprintf(load.first_failure, sizeof load.first_failure, "%s %.*s",
                     troupe_status_name(r->status), (int)r->message.len,
                     r->message.len == 0 ? "" : (const char *)r->message.data);
    }
}

static void assert_no_failure(void)
{
    if (atomic_load(&load.failures) > 0)
        fail_msg("%u calls failed; the first: %s", atomic_load(&load.failures), load.first_failure);
}

static void open_shop(void)
{
    char errmsg[256], addresses[256], json[64];
    cluster_addresses(&c, 0, addresses, sizeof addresses);
    struct troupe_client_options options = {.addresses = addresses};
    assert_int_equal(troupe_client_open(&load.client, &options, errmsg, sizeof errmsg), 0);
    load.batch = troupe_batch_new(load.client);
    assert_non_null(load.batch);
    for (unsigned i = 0; i < ITEMS; i++) {
        snprintf(json, sizeof json, "{\"amount\": \"%u\"}", goods_of(i));
        add_call("stock", i, "add", json);
    }
    for (unsigned i = 0; i < ACCOUNTS; i++) {
        snprintf(json, sizeof json, "{\"amount\": \"%u\"}", money_of(i));
        add_call("bank", i, "add", json);
    }
    send_batch();
    assert_no_failure();
}

static void *place_orders(void *data)
{
    char json[128];
    (void)data;
    while (!atomic_load(&load.stop) && atomic_load(&load.orders) < ORDERS_MAX) {
        unsigned first = atomic_load(&load.orders);
        troupe_batch_reset(load.batch);
        for (unsigned n = first; n < first + ORDERS_AT_ONCE; n++) {
            snprintf(
                json, sizeof json,
                "{\"item\": \"%u\", \"account\": \"%u\", \"count\": \"%u\", \"price\": \"%u\"}",
                item_of(n), account_of(n), count_of(n), price_of(n));
            add_call("order", n, "place", json);
            if (n % 2 == 0) /* the others are left to themselves */
                add_call("order", n, "wait", NULL);
        }
        send_batch();
        atomic_fetch_add(&load.orders, ORDERS_AT_ONCE);
    }
    return NULL;
}

static bool has_orders(struct cluster *cluster, void *data)
{
    (void)cluster;
    return atomic_load(&load.orders) >= *(unsigned *)data;
}

static void wait_orders(unsigned more)
{
    unsigned until = atomic_load(&load.orders) + more;
    if (cluster_wait(&c, has_orders, &until, END_MS))
        return;
    cluster_show(&c);
    fail_msg("orders do not get on: %u placed", atomic_load(&load.orders));
}

/* ---- how it ended ---- */

static void read_stores(uint64_t goods[ITEMS], uint64_t money[ACCOUNTS])
{
    troupe_batch_reset(load.batch);
    for (unsigned i = 0; i < ITEMS; i++)
        add_call("stock", i, "$get", NULL);
    for (unsigned i = 0; i < ACCOUNTS; i++)
        add_call("bank", i, "$get", NULL);
    send_batch();
    assert_no_failure();
    for (unsigned i = 0; i < ITEMS + ACCOUNTS; i++) {
        struct troupe_bytes payload = troupe_batch_result(load.batch, i)->payload;
        Saga__Store *store = saga__store__unpack(NULL, payload.len, payload.data);
        assert_non_null(store);
        *(i < ITEMS ? &goods[i] : &money[i - ITEMS]) = store->free;
        saga__store__free_unpacked(store, NULL);
    }
}

/* No entity has a message that is not executed yet: an open order always waits for one. */
static bool is_all_done(struct cluster *cluster, void *data)
{
    (void)cluster;
    (void)data;
    troupe_batch_reset(load.batch);
    if (troupe_batch_add(load.batch, troupe_bytes_of("$node"), troupe_bytes_of("self"),
                         troupe_bytes_of("planned"), troupe_bytes_of(""), TROUPE_ACK_MEMORY,
                         0) != 0)
        fail_msg("out of memory");
    send_batch();
    assert_no_failure();
    return troupe_batch_result(load.batch, 0)->payload.len == 0; /* an empty list */
}

static Saga__Stage wait_for(unsigned order)
{
    troupe_batch_reset(load.batch);
    add_call("order", order, "wait", NULL);
    send_batch();
    assert_no_failure();
    struct troupe_bytes payload = troupe_batch_result(load.batch, 0)->payload;
    Saga__Order *state = saga__order__unpack(NULL, payload.len, payload.data);
    assert_non_null(state);
    Saga__Stage stage = state->stage;
    saga__order__free_unpacked(state, NULL);
    return stage;
}

static void verify(const char *store)
{
    uint64_t goods[ITEMS], money[ACCOUNTS];
    uint64_t sold[ITEMS] = {0}, paid[ACCOUNTS] = {0};
    unsigned orders = atomic_load(&load.orders), confirmed = 0;
    for (unsigned n = 0; n < orders; n++) {
        Saga__Stage stage = wait_for(n);
        if (stage == SAGA__STAGE__CANCELLED)
            continue;
        assert_int_equal(stage, SAGA__STAGE__CONFIRMED);
        confirmed++;
        sold[item_of(n)] += count_of(n);
        paid[account_of(n)] += price_of(n);
    }
    printf("%u orders, %u confirmed, %s\n", orders, confirmed, store);
    assert_true(confirmed > 0 && confirmed < orders);
    read_stores(goods, money);
    for (unsigned i = 0; i < ITEMS; i++)
        assert_int_equal(goods[i] + sold[i], goods_of(i));
    for (unsigned i = 0; i < ACCOUNTS; i++)
        assert_int_equal(money[i] + paid[i], money_of(i));
}

static void kills_cost_no_goods_and_no_money(void **state)
{
    if (c.n == 0)
        skip();
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    atomic_store(&load.stop, false);
    atomic_store(&load.orders, 0);
    atomic_store(&load.failures, 0);
    open_shop();
    assert_int_equal(pthread_create(&load.thread, NULL, place_orders, NULL), 0);
    load.runs = true;
    for (size_t round = 0; round < ROUNDS; round++) {
        wait_orders(ROUND_ORDERS);
        cluster_kill(&c, round % NODES);
        wait_orders(ROUND_ORDERS);
        cluster_start(&c, round % NODES);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    }
    stop_load();
    assert_no_failure();
    /* Nobody calls an order meanwhile. */
    if (!cluster_wait(&c, is_all_done, NULL, END_MS))
        fail_msg("orders do not go on by themselves");
    verify(*state);
}

#define ON(store)                                                                                  \
    {                                                                                              \
        store ": kills_cost_no_goods_and_no_money", kills_cost_no_goods_and_no_money, set_up,      \
            tear_down, (void *)(uintptr_t)store                                                    \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {ON("sqlite"), ON("postgres")};
    return cmocka_run_group_tests(tests, cluster_group_open, cluster_group_close);
}

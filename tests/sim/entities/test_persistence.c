/* When one node writes what, and what a reply says of it: commits, idle entities, stops. */
#include "tests/sim/fixtures/stage.h"

static void durable_replies_wait_for_the_commit(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(20);
    struct ask *put = call("1", "put", 2), *read = call("1", "list", 0),
               *other = call("2", "list", 0);
    assert_false(put->answered);
    assert_false(read->answered); /* it has seen the put */
    assert_int_equal(stats().calls_gated, 2);
    pass_ms(40);
    assert_status(put, TROUPE_OK);
    assert_int_equal(result(put)->ack, TROUPE_ACK_DURABLE);
    assert_status(read, TROUPE_OK);
    assert_status(other, TROUPE_OK);
    assert_int_equal(stats().rows_saved, 1);
    assert_int_equal(stats().entities_dirty, 0);
}

static void a_caller_can_ask_for_durable(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(20);
    struct ask *read = prepare("bag", "1", "list", 0);
    read->call.ack = TROUPE_ACK_DURABLE;
    send_off(read);
    assert_false(read->answered); /* what it shows is not committed yet */
    pass_ms(40);
    assert_status(read, TROUPE_OK);
    assert_int_equal(result(read)->ack, TROUPE_ACK_DURABLE);
    struct ask *add = prepare("bag", "1", "add", 2);
    add->call.ack = TROUPE_ACK_DURABLE;
    send_off(add);
    assert_false(add->answered);
    pass_ms(40);
    assert_int_equal(result(add)->ack, TROUPE_ACK_DURABLE);
}

static void durable_calls_share_commits(void **state)
{
    (void)state;
    struct ask *asks[20];
    call("1", "put", 1);
    pass_ms(50);
    for (size_t i = 0; i < 20; i++)
        asks[i] = call("1", "put", 10 + i);
    pass_ms(60);
    for (size_t i = 0; i < 20; i++)
        assert_status(asks[i], TROUPE_OK);
    assert_true(stats().rows_saved <= 4); /* the first, then all that came meanwhile */
}

static void changes_are_persisted_within_the_interval(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(10000);
    assert_int_equal(stats().rows_saved, 0);
    assert_true(stats().persist_lag_ms >= 9000);
    call("1", "add", 2); /* does not put it off */
    pass_ms(20000);
    assert_int_equal(stats().rows_saved, 1);
    assert_int_equal(stats().persist_lag_ms, 0);
    restart();
    assert_int_equal(tokens("1"), 2);
}

static void a_restart_warms_what_was_in_use(void **state)
{
    (void)state;
    char id[24];
    for (int i = 0; i < 20; i++) {
        snprintf(id, sizeof id, "%d", i);
        call(id, "put", 1);
    }
    pass_ms(100);
    restart();
    pass_ms(1000);
    assert_int_equal(stats().entities_warmed, 20);
    assert_int_equal(stats().entities_resident, 20);
    assert_int_equal(stats().partitions_to_warm, 0);
    assert_true(single_stop(&t, 5000)); /* nor is a planned one cold afterwards */
    start();
    pass_ms(1000);
    assert_int_equal(stats().entities_warmed, 20);
}

static void a_clean_stop_loses_nothing(void **state)
{
    (void)state;
    call("1", "add", 1);
    call("2", "put", 2);
    pass_ms(20);
    struct ask *late = call("3", "add", 3);
    assert_true(single_stop(&t, 5000));
    assert_true(late->answered); /* refused or done, but told */
    size_t expected = result(late)->status == TROUPE_OK;
    testcluster_start(&t, NODE);
    assert_true(single_serve(&t, 5000)); /* at once: the lease was given back */
    assert_int_equal(tokens("1"), 1);
    assert_int_equal(tokens("2"), 1);
    assert_int_equal(tokens("3"), expected);
}

static void idle_entities_stop_persisted_and_come_back(void **state)
{
    (void)state;
    call("1", "add", 1);
    call("nobody", "list", 0);
    pass_ms(100);
    assert_int_equal(stats().entities_resident, 2);
    pass_ms(11000); /* one that was never written to goes soon */
    assert_int_equal(stats().entities_resident, 1);
    pass_ms(62000);
    assert_int_equal(stats().entities_resident, 0);
    assert_int_equal(stats().memory_bytes, 0);
    assert_int_equal(tokens("1"), 1);
}

static void stop_and_delete_persist_first(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(20);
    struct ask *stop = call("1", "stop", 0), *after = call("1", "list", 0);
    pass_ms(100);
    assert_status(stop, TROUPE_OK);
    assert_status(after, TROUPE_OK); /* by its next life */
    assert_int_equal(result(after)->payload.len, 8);
    assert_int_equal(stats().rows_loaded, 1);
    struct ask *erase = call("1", "erase", 0), *again = call("1", "add", 9);
    assert_false(erase->answered);
    pass_ms(100);
    assert_status(erase, TROUPE_OK);
    assert_int_equal(result(erase)->ack, TROUPE_ACK_DURABLE);
    assert_status(again, TROUPE_OK);
    assert_true(result(again)->version > result(erase)->version);
    assert_int_equal(tokens("1"), 1);
}

static void few_entities(struct runtime_config *config)
{
    config->entities_max = 10;
}

static void the_coldest_go_when_there_are_too_many(void **state)
{
    (void)state;
    open_with(few_entities);
    char id[16];
    for (int i = 0; i < 40; i++) {
        snprintf(id, sizeof id, "%d", i);
        call(id, "add", 1);
        pass_ms(50);
    }
    for (int i = 0; i < 20 && stats().entities_resident > 10; i++)
        pass_ms(1000); /* they are drawn at random, one at each look */
    assert_true(stats().entities_resident <= 10);
    assert_int_equal(tokens("0"), 1); /* persisted before it went */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(durable_replies_wait_for_the_commit),
        SCENARIO(a_caller_can_ask_for_durable),
        SCENARIO(durable_calls_share_commits),
        SCENARIO(changes_are_persisted_within_the_interval),
        SCENARIO(a_restart_warms_what_was_in_use),
        SCENARIO(a_clean_stop_loses_nothing),
        SCENARIO(idle_entities_stop_persisted_and_come_back),
        SCENARIO(stop_and_delete_persist_first),
        SCENARIO_OPENED(the_coldest_go_when_there_are_too_many),
    };
    return cmocka_run_group_tests_name("persistence", tests, NULL, NULL);
}

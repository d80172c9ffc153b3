/* One node whose store is away, or answers and does not do what it is asked: what goes on without
 * it, and how soon the status tells of it. */
#include "tests/sim/fixtures/stage.h"

static void memory_calls_go_on_without_the_store(void **state)
{
    (void)state;
    call("1", "add", 1);
    call("2", "add", 1);
    pass_ms(3000); /* long enough for the long lease of a node that is alone */
    t.store_down = true;
    pass_ms(8000);
    struct ask *memory = call("1", "add", 2), *durable = call("2", "put", 2),
               *cold = call("3", "list", 0);
    assert_status(memory, TROUPE_OK);
    pass_ms(2100);
    assert_status(durable, TROUPE_UNAVAILABLE);
    assert_true(says(durable, "same request id"));
    assert_status(cold, TROUPE_UNAVAILABLE);
    assert_false(stats().store_ok);
    t.store_down = false;
    pass_ms(4000);
    assert_int_equal(stats().entities_dirty, 1);
    assert_int_equal(tokens("2"), 2); /* it was kept and committed */
    assert_true(single_stop(&t, 5000));
    testcluster_start(&t, NODE);
    assert_true(single_serve(&t, 5000));
    assert_int_equal(tokens("1"), 2);
}

static void past_the_lease_calls_wait_and_nothing_is_lost(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(3000);
    t.store_down = true;
    pass_ms(12500);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SUSPENDED);
    struct ask *short_wait = call("1", "add", 2);
    pass_ms(2100);
    assert_status(short_wait, TROUPE_UNAVAILABLE);
    struct ask *longer = prepare("bag", "1", "add", 3);
    longer->rpc.timeout_ms = 30000;
    send_off(longer);
    t.store_down = false;
    pass_ms(4000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    assert_status(longer, TROUPE_OK);
    assert_int_equal(tokens("1"), 2);
}

static void the_lease_is_checked_after_the_handler(void **state)
{
    (void)state;
    call("1", "add", 1);
    pass_ms(3000);
    t.store_down = true;
    pass_ms(2000);
    struct ask *a = prepare("bag", "1", "add", 2);
    a->rpc.timeout_ms = 60000;
    run_handler(a);
    t.now.mono_ns += 20000 * TESTCLUSTER_MS; /* the process is frozen right after its handler */
    t.now.wall_ms += 20000;
    testcluster_wake(&t, NODE);
    assert_false(a->answered);
    t.store_down = false;
    pass_ms(4000);
    assert_status(a, TROUPE_OK); /* the store has confirmed the epochs: it stands */
}

/* What only the store knows is refused at once, with the reason; or when no answer has come. */
static void questions_to_the_store_tell_that_it_is_away(void **state)
{
    (void)state;
    t.store_down = true;
    pass_ms(2000);
    struct ask *owners = send_off(prepare("$node", "self", "owners", 0));
    assert_status(owners, TROUPE_UNAVAILABLE);
    assert_true(says(owners, "the store cannot be reached: simulated"));
    t.store_down = false;
    pass_ms(2000);
    lose_answer(STORE_OWNERS);
    owners = send_off(prepare("$node", "self", "owners", 0));
    pass_ms(2100);
    assert_status(owners, TROUPE_UNAVAILABLE);
    assert_true(says(owners, "the store timed out"));
}

/* Renewals succeed all the while, and do not make it look well; one line tells. */
static void a_store_that_refuses_to_save_is_told_of(void **state)
{
    static const int errors[] = {TROUPE_EVERSION, TROUPE_ENOMEM, TROUPE_ECLOSED, TROUPE_ENOTFOUND};
    (void)state;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        pass_ms(2000);
        assert_true(stats().store_ok);
        refuse(STORE_SAVE, errors[i]);
        call("1", "put", i + 1);
        for (int k = 0; k < 10; k++) {
            pass_ms(600);
            assert_false(stats().store_ok);
        }
        assert_int_equal(single.warns_n, 1);
        assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
        refuse(STORE_SAVE, 0);
        pass_ms(4000);
        assert_true(stats().store_ok);
        assert_int_equal(stats().entities_dirty, 0);
    }
}

static void a_store_that_refuses_renewals_is_told_of(void **state)
{
    (void)state;
    refuse(STORE_RENEW, TROUPE_EVERSION);
    pass_ms(4000);
    assert_false(stats().store_ok);
    assert_int_equal(single.warns_n, 1);
    refuse(STORE_RENEW, 0);
    pass_ms(4000);
    assert_true(stats().store_ok);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
}

/* A load that nobody waits for any more is not tried again: its refusal is forgotten. */
static void a_refusal_that_is_not_repeated_is_forgotten(void **state)
{
    (void)state;
    refuse(STORE_LOAD, TROUPE_EVERSION);
    struct ask *a = call("1", "list", 0);
    pass_ms(2100);
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_true(says(a, "simulated"));
    assert_false(stats().store_ok);
    refuse(STORE_LOAD, 0);
    pass_ms(32000);
    assert_true(stats().store_ok);
}

static void the_start_tells_that_claims_are_refused(void **state)
{
    (void)state;
    open_starting(NULL);
    refuse(STORE_CLAIM, TROUPE_EVERSION);
    pass_ms(5000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_STARTING);
    assert_false(stats().store_ok);
    assert_int_equal(single.warns_n, 1);
    refuse(STORE_CLAIM, 0);
    pass_ms(4000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    assert_true(stats().store_ok);
}

/* What the status says of it: since when it does not work, in ms; 0: it does. */
static uint64_t condition_ms(const char *doing)
{
    uint64_t ms = 0;
    struct ask *a = send_off(prepare("$node", "self", "status", 0));
    const struct rpc_result *r = result(a);
    Troupe__Rpc__NodeStatus *s =
        troupe__rpc__node_status__unpack(NULL, r->payload.len, r->payload.data);
    assert_non_null(s);
    assert_int_equal(s->store_ok, s->n_store_troubles == 0);
    assert_int_equal(s->store_ok, s->store_error[0] == '\0');
    for (size_t i = 0; i < s->n_store_troubles; i++) {
        assert_string_not_equal(s->store_troubles[i]->why, "");
        if (strcmp(s->store_troubles[i]->doing, doing) == 0)
            ms = s->store_troubles[i]->for_ms;
    }
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return ms;
}

/* A full disk, a locked table: all else works meanwhile, and does not make it look well. */
static void saves_that_fail_show_while_all_else_works(void **state)
{
    static const int errors[] = {TROUPE_EIO, TROUPE_ETIMEOUT, TROUPE_EUNAVAILABLE, TROUPE_EOUTCOME};
    char id[16];
    (void)state;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        refuse(STORE_SAVE, errors[i]);
        call("1", "put", i + 1);
        pass_ms(100);
        for (uint64_t k = 1; k <= 4; k++) {
            snprintf(id, sizeof id, "cold%zu.%u", i, (unsigned)k);
            struct ask *cold = call(id, "list", 0);
            pass_ms(1200);
            assert_status(cold, TROUPE_OK);
            assert_false(stats().store_ok);
            assert_in_range(condition_ms("saving entities"), k * 1200, k * 1250 + 100);
            assert_int_equal(condition_ms("renewing the lease"), 0);
        }
        assert_int_equal(single.warns_n, 1);
        refuse(STORE_SAVE, 0);
        pass_ms(4000);
        assert_true(stats().store_ok);
        assert_int_equal(condition_ms("saving entities"), 0);
    }
}

/* And the other way round. */
static void renewals_that_fail_show_while_all_else_works(void **state)
{
    (void)state;
    pass_ms(2000);
    refuse(STORE_RENEW, TROUPE_EIO);
    pass_ms(1500);
    for (uint64_t k = 0; k < 4; k++) {
        call("1", "put", k + 1);
        pass_ms(300);
        assert_false(stats().store_ok);
        assert_in_range(condition_ms("renewing the lease"), 100, 5000);
        assert_int_equal(condition_ms("saving entities"), 0);
    }
    assert_int_equal(single.warns_n, 1);
    refuse(STORE_RENEW, 0);
    pass_ms(2000);
    assert_true(stats().store_ok);
}

/* There is no error either, nor ever an answer. */
static void what_hangs_shows(void **state)
{
    static const struct {
        enum store_op op;
        const char *doing, *method;
        uint64_t from_ms;
    } cases[] = {
        {STORE_SAVE, "saving entities", "put", 3000},
        {STORE_LOAD, "loading entities", "list", 3000},
        {STORE_RENEW, "renewing the lease", "list", 5000},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        call("1", "add", 1);
        pass_ms(2000);
        assert_true(stats().store_ok);
        refuse(cases[i].op, TROUPE_EUNAVAILABLE);
        t.fault.fate.back_ns = TESTCLUSTER_NEVER;
        call(cases[i].op == STORE_LOAD ? "cold" : "1", cases[i].method, 7);
        pass_ms(cases[i].from_ms - 1500);
        assert_true(stats().store_ok);
        pass_ms(3200);
        assert_false(stats().store_ok);
        assert_in_range(condition_ms(cases[i].doing), cases[i].from_ms, 8000);
        refuse(cases[i].op, 0);
        testcluster_release(&t); /* the connections break */
        pass_ms(4000);
        if (cases[i].op == STORE_LOAD) /* nobody waits for it any more, so it is not tried again */
            pass_ms(32000);
        assert_true(stats().store_ok);
        assert_int_equal(condition_ms(cases[i].doing), 0);
    }
}

static void single_rows(struct runtime_config *config)
{
    config->save_rows_max = 1;
}

/* Each commit is done in time, but not those behind it. */
static void what_waits_for_its_turn_shows(void **state)
{
    enum { CALLS = 8, ROW_MS = 2000 };
    char id[16];
    (void)state;
    open_with(single_rows);
    pass_ms(2000);
    t.row_ns = ROW_MS * TESTCLUSTER_MS;
    for (unsigned i = 0; i < CALLS; i++) {
        snprintf(id, sizeof id, "%u", i);
        call(id, "put", 1);
    }
    pass_ms(2500);
    assert_true(stats().store_ok);
    pass_ms(2000);
    assert_false(stats().store_ok);
    assert_in_range(condition_ms("saving entities"), 3000, 4500);
    pass_ms((uint64_t)CALLS * ROW_MS);
    assert_true(stats().store_ok);
}

/* A row that it does not take is that entity's matter. */
static void a_row_that_is_rejected_is_no_fault_of_the_store(void **state)
{
    (void)state;
    refuse(STORE_SAVE, TROUPE_EREJECTED);
    call("1", "put", 1);
    for (int k = 0; k < 10; k++) {
        pass_ms(300);
        assert_true(stats().store_ok);
    }
}

/* Also when it is our store that refuses it, before it has asked a server: that is no word of one
 * that is deposed, which would be asked again for ever. */
static void nor_is_it_after_a_failover(void **state)
{
    (void)state;
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    pass_ms(5000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_SERVING);
    refuse(STORE_SAVE, TROUPE_EREJECTED);
    struct ask *a = call("1", "put", 1);
    pass_ms(500);
    assert_status(a, TROUPE_ABORTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(memory_calls_go_on_without_the_store),
        SCENARIO(past_the_lease_calls_wait_and_nothing_is_lost),
        SCENARIO(the_lease_is_checked_after_the_handler),
        SCENARIO(questions_to_the_store_tell_that_it_is_away),
        SCENARIO(a_store_that_refuses_to_save_is_told_of),
        SCENARIO(a_store_that_refuses_renewals_is_told_of),
        SCENARIO(a_refusal_that_is_not_repeated_is_forgotten),
        SCENARIO_OPENED(the_start_tells_that_claims_are_refused),
        SCENARIO(saves_that_fail_show_while_all_else_works),
        SCENARIO(renewals_that_fail_show_while_all_else_works),
        SCENARIO(what_hangs_shows),
        SCENARIO_OPENED(what_waits_for_its_turn_shows),
        SCENARIO(a_row_that_is_rejected_is_no_fault_of_the_store),
        SCENARIO(nor_is_it_after_a_failover),
    };
    return cmocka_run_group_tests_name("store away", tests, NULL, NULL);
}

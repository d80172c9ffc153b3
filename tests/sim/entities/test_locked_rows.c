/* Somebody has locked the rows of some entities in the store, and forgotten it: nobody else has to
 * wait, and those entities are saved when the lock goes. */
#include "tests/sim/fixtures/stage.h"

enum { OTHERS = 10 };

static struct ask *others[OTHERS];

static void put_others(uint64_t token)
{
    static const char *const ids[OTHERS] = {"b0", "b1", "b2", "b3", "b4",
                                            "b5", "b6", "b7", "b8", "b9"};
    for (int i = 0; i < OTHERS; i++)
        others[i] = call(ids[i], "put", token);
}

static void assert_others(void)
{
    for (int i = 0; i < OTHERS; i++)
        assert_status(others[i], TROUPE_OK);
}

static struct ask *put_patiently(const char *id, uint64_t token)
{
    struct ask *a = prepare("bag", id, "put", token);
    a->rpc.timeout_ms = 60000;
    return send_off(a);
}

/* Those that are loaded at the same moment are saved at the same moment. */
static void load_all(void)
{
    put_others(1);
    call("a", "put", 1);
    pass_ms(200);
    assert_others();
}

static void others_wait_for_a_moment_at_most(void **state)
{
    (void)state;
    load_all();
    testcluster_lock(&t, "a");
    struct ask *stuck = put_patiently("a", 2);
    put_others(2);
    pass_ms(150); /* the next flight does not wait for the one that is stuck */
    assert_others();
    for (uint64_t i = 3; i < 40; i++) {
        put_others(i);
        pass_ms(60);
        assert_others();
    }
    assert_false(stuck->answered);
    testcluster_lock(&t, NULL);
    pass_ms(300);
    assert_status(stuck, TROUPE_OK);
    assert_int_equal(tokens("a"), 2);
}

static void neighbours_in_its_batch_wait_for_a_moment(void **state)
{
    (void)state;
    load_all();
    testcluster_lock(&t, "a");
    struct ask *first = call("b0", "put", 2); /* meanwhile, the others gather */
    struct ask *stuck = put_patiently("a", 2);
    put_others(3);
    pass_ms(TESTCLUSTER_LOCK_MS + 50);
    assert_status(first, TROUPE_OK);
    assert_others();
    assert_false(stuck->answered);
}

static void its_caller_is_told_why(void **state)
{
    (void)state;
    load_all();
    testcluster_lock(&t, "a");
    unsigned warns_n = single.warns_n;
    struct ask *stuck = call("a", "put", 2);
    pass_ms(10000);
    assert_status(stuck, TROUPE_UNAVAILABLE);
    assert_true(says(stuck, "session has locked the entity's row (another session)"));
    assert_int_equal(single.warns_n, warns_n + 1);
    testcluster_lock(&t, NULL);
    pass_ms(500);
    assert_int_equal(tokens("a"), 2); /* it was committed all the same */
}

static void many_locked_rows_are_like_one(void **state)
{
    (void)state;
    load_all();
    testcluster_lock(&t, "b");
    unsigned warns_n = single.warns_n;
    put_others(2);
    pass_ms(1000);
    struct ask *a = call("a", "put", 2);
    pass_ms(60);
    assert_status(a, TROUPE_OK);
    pass_ms(20000);
    assert_true(single.warns_n - warns_n <= 5);
    testcluster_lock(&t, NULL);
    pass_ms(500);
    assert_int_equal(tokens("b0"), 2);
    assert_int_equal(tokens("b9"), 2);
}

/* An attempt of unknown outcome is repeated as it was, whatever came after it. */
static void a_locked_row_of_unknown_outcome_keeps_its_place(void **state)
{
    (void)state;
    load_all();
    refuse(STORE_SAVE, TROUPE_EOUTCOME);
    struct ask *stuck = put_patiently("a", 2);
    pass_ms(50);
    refuse(STORE_SAVE, 0);
    testcluster_lock(&t, "a");
    struct ask *next = put_patiently("a", 3);
    pass_ms(3000);
    put_others(2);
    pass_ms(150);
    assert_others();
    assert_false(stuck->answered || next->answered);
    testcluster_lock(&t, NULL);
    pass_ms(500);
    assert_status(stuck, TROUPE_OK);
    assert_status(next, TROUPE_OK);
    assert_int_equal(tokens("a"), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(others_wait_for_a_moment_at_most),
        SCENARIO(neighbours_in_its_batch_wait_for_a_moment),
        SCENARIO(its_caller_is_told_why),
        SCENARIO(many_locked_rows_are_like_one),
        SCENARIO(a_locked_row_of_unknown_outcome_keeps_its_place),
    };
    return cmocka_run_group_tests_name("locked rows", tests, NULL, NULL);
}

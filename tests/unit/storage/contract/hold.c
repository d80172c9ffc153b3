/* The contract of HOLD, and of claims and transfers of partitions that have a hold. */
#include "tests/unit/storage/contract/parts.h"

enum { PARTITION_ID = 5, MANY = 4096 };

/* The runs "a", "b" and "c" are active, and "a" owns PID. */
static struct contract_store s;
static struct contract_request q;
static uint64_t epoch;

static void start(void **state)
{
    bed_open(&s, *state);
    contract_must_register(&s, "a", 1);
    contract_must_register(&s, "b", 2);
    contract_must_register(&s, "c", 3);
    epoch = contract_must_claim(&s, "a", 1, PARTITION_ID);
    contract_init(&q, STORE_OWNERS);
}

static void finish(void)
{
    contract_free(&q);
    contract_close(&s);
}

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

static void must_run(void)
{
    if (contract_do(&s, &q) != 0)
        fail_msg("%s", q.r.errmsg);
}

/* Asks for PID at `epoch`. Returns `done`, or the error. */
static int hold(const char *name, enum store_hold_what what)
{
    struct store_held one = {PARTITION_ID, epoch};
    begin(STORE_HOLD)->u.hold =
        (struct store_hold){.name = name, .what = what, .partitions = &one, .partitions_n = 1};
    return contract_do(&s, &q) == 0 ? q.r.u.hold.done[0] : q.r.error;
}

static void end_run(const char *name)
{
    begin(STORE_LEAVE)->u.leave = (struct store_leave){.name = name, .generation = 1, .dead = true};
    must_run();
}

static const struct store_claim *claim(const char *name, uint64_t generation, bool impatient)
{
    static const store_partition_id partition_id = PARTITION_ID;
    begin(STORE_CLAIM)->u.claim = (struct store_claim){.name = name,
                                                       .generation = generation,
                                                       .partition_ids = &partition_id,
                                                       .partition_ids_n = 1,
                                                       .impatient = impatient};
    must_run();
    return &q.r.u.claim;
}

static void assert_c_wins(bool impatient)
{
    const struct store_claim *won = claim("c", 1, impatient);
    assert_true(won->claimed_n == 1 && won->awaited_n == 0);
    epoch = won->claimed[0].epoch;
}

/* Returns the value of the hold of "a" for which the run's claim waits. */
static uint64_t awaited_hold(const char *name, uint64_t generation)
{
    const struct store_claim *waits = claim(name, generation, false);
    assert_true(waits->claimed_n == 0 && waits->missed_n == 0 && waits->awaited_n == 1);
    assert_true(waits->awaited[0].partition_id == PARTITION_ID && waits->awaited[0].epoch == epoch);
    assert_string_equal(waits->awaited[0].owner, "a");
    assert_int_not_equal(waits->awaited[0].hold, 0);
    return waits->awaited[0].hold;
}

static void a_claim_waits_for_the_hold(void **state)
{
    start(state);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    const struct store_claim *early = claim("c", 1, false);
    assert_true(early->claimed_n == 0 && early->awaited_n == 0 && early->missed_n == 1);
    end_run("a");
    uint64_t before = awaited_hold("c", 1);
    assert_int_equal(awaited_hold("a", contract_must_register(&s, "a", 4)), before);
    assert_int_equal(hold("a", STORE_HOLD_RENEW), 1);
    assert_int_not_equal(awaited_hold("c", 1), before);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    assert_int_equal(hold("a", STORE_HOLD_END), 1);
    assert_c_wins(false);
    finish();
}

static void a_hold_needs_the_owners_name_and_epoch(void **state)
{
    start(state);
    end_run("a");
    assert_int_equal(hold("b", STORE_HOLD_BEGIN), 0);
    assert_int_equal(hold("nobody", STORE_HOLD_BEGIN), 0);
    assert_int_equal(hold("a", STORE_HOLD_RENEW), 0);
    assert_int_equal(hold("a", STORE_HOLD_END), 0);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    assert_int_equal(hold("b", STORE_HOLD_END), 0);
    epoch++;
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 0);
    assert_int_equal(hold("a", STORE_HOLD_END), 0);
    epoch--;
    awaited_hold("c", 1);
    finish();
}

static void a_late_attempt_does_not_revive_a_hold(void **state)
{
    start(state);
    end_run("a");
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    assert_int_equal(hold("a", STORE_HOLD_END), 1);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    assert_int_equal(hold("a", STORE_HOLD_RENEW), 0);
    assert_int_equal(hold("a", STORE_HOLD_END), 0);
    assert_c_wins(false);
    assert_int_equal(hold("c", STORE_HOLD_BEGIN), 1); /* a new epoch can have a new hold */
    assert_int_equal(hold("c", STORE_HOLD_RENEW), 1);
    finish();
}

static void an_impatient_claim_removes_the_hold(void **state)
{
    start(state);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    end_run("a");
    assert_c_wins(true);
    assert_int_equal(hold("c", STORE_HOLD_RENEW), 0);
    finish();
}

static void a_transfer_removes_the_hold(void **state)
{
    start(state);
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), 1);
    contract_free(&q);
    assert_int_equal(
        contract_transfer(&s, &q, "a", 1, "b", 1, &(struct store_move){PARTITION_ID, epoch}, 1), 0);
    end_run("b");
    assert_c_wins(false);
    finish();
}

static void each_of_many_partitions_has_its_answer(void **state)
{
    static store_partition_id partition_ids[MANY];
    static struct store_held all[MANY + 1];
    contract_open(&s, ((struct contract_bed *)*state)->fixture,
                  ((struct contract_bed *)*state)->url, "c", MANY);
    contract_must_register(&s, "a", 1);
    contract_must_register(&s, "b", 2);
    for (store_partition_id partition_id = 0; partition_id < MANY; partition_id++)
        partition_ids[partition_id] = partition_id;
    assert_int_equal(contract_claim(&s, &q, "a", 1, partition_ids, MANY), 0);
    for (store_partition_id partition_id = 0; partition_id <= MANY; partition_id++)
        all[partition_id] =
            (struct store_held){partition_id, q.r.u.claim.claimed[0].epoch + partition_id % 2};
    begin(STORE_HOLD)->u.hold = (struct store_hold){
        .name = "a", .what = STORE_HOLD_BEGIN, .partitions = all, .partitions_n = MANY + 1};
    must_run();
    for (store_partition_id partition_id = 0; partition_id <= MANY; partition_id++)
        assert_int_equal(q.r.u.hold.done[partition_id],
                         partition_id % 2 == 0 && partition_id < MANY);
    q.r.u.hold.partitions_n = 0;
    must_run();
    end_run("a");
    contract_free(&q);
    assert_int_equal(contract_claim(&s, &q, "b", 1, partition_ids, MANY), 0);
    assert_true(q.r.u.claim.claimed_n == MANY / 2 && q.r.u.claim.awaited_n == MANY / 2);
    for (store_partition_id i = 0; i < MANY / 2; i++)
        assert_true(q.r.u.claim.awaited[i].partition_id == 2 * i &&
                    q.r.u.claim.claimed[i].partition_id == 2 * i + 1);
    finish();
}

static void requests_that_break_the_specification_are_refused(void **state)
{
    static const struct store_held unordered[] = {{2, 1}, {2, 1}};
    start(state);
    assert_int_equal(hold(NULL, STORE_HOLD_BEGIN), TROUPE_EINVAL);
    assert_int_equal(hold("a", 0), TROUPE_EINVAL);
    assert_int_equal(hold("a", STORE_HOLD_END + 1), TROUPE_EINVAL);
    epoch = UINT64_MAX;
    assert_int_equal(hold("a", STORE_HOLD_BEGIN), TROUPE_EINVAL);
    begin(STORE_HOLD)->u.hold = (struct store_hold){
        .name = "a", .what = STORE_HOLD_END, .partitions = unordered, .partitions_n = 2};
    assert_int_equal(contract_do(&s, &q), TROUPE_EINVAL);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_claim_waits_for_the_hold),
    cmocka_unit_test(a_hold_needs_the_owners_name_and_epoch),
    cmocka_unit_test(a_late_attempt_does_not_revive_a_hold),
    cmocka_unit_test(an_impatient_claim_removes_the_hold),
    cmocka_unit_test(a_transfer_removes_the_hold),
    cmocka_unit_test(each_of_many_partitions_has_its_answer),
    cmocka_unit_test(requests_that_break_the_specification_are_refused),
};
CONTRACT_PART(hold, tests);

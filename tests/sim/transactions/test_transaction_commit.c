/* Commits and refusals, retries, and the limits of a transaction. */
#include "tests/sim/transactions/wallet_scenarios.h"

/* ---- outcomes ---- */

static void a_transaction_takes_one_commit(void **state)
{
    struct result r = run(ann, TEXT("add -30; also %s (add 10); also %s (add 20)", bob, cat));
    assert_reply(r, "70");
    assert_int_equal(r.ack, TROUPE_ACK_DURABLE);
    assert_string_equal(balances(0), "70 110 120");
    assert_int_equal(commits_n, 1);
    assert_int_equal(saves_n, 0);
    restart_from_store();
    assert_string_equal(balances(0), "70 110 120");
}

static void a_participant_adds_another(void **state)
{
    assert_reply(run(ann, TEXT("add -30; also %s (add 10; also %s (add 20))", bob, cat)), "70");
    assert_reply(run(ann, TEXT("add 1; also %s (add 1; also %s (refuse))", bob, cat)),
                 refusal_by(cat));
    assert_string_equal(balances(0), "70 110 120");
    assert_int_equal(commits_n, 1);
}

static void a_refusal_changes_nothing(void **state)
{
    assert_reply(run(ann, TEXT("add 1; also %s (add 200); also %s (add -201)", bob, cat)),
                 refusal_by(cat));
    assert_reply(run(ann, TEXT("also %s (add 1); add 1; refuse", bob)),
                 "FAILED_PRECONDITION: not enough money");
    assert_string_equal(balances(0), "100 100 100");
    testcluster_run(&t, 31000);
    assert_int_equal(commits_n + saves_n, 0);
}

static void a_client_gets_all_replies(void **state)
{
    assert_reply(
        transact(STEPS({ann, "run", "add -5"}, {bob, "plain", "add 5"}, {cat, "balance", ""})),
        "95 105 100");
    assert_reply(transact(STEPS({ann, "run", "add -96"}, {bob, "run", "add 96"})), refusal_by(ann));
    assert_reply(transact(STEPS({ann, "run", "add 106"}, {bob, "run", "add -106"})),
                 refusal_by(bob));
    restart_from_store();
    assert_string_equal(balances(0), "95 105 100");
}

static void a_crashed_participant_rolls_the_others_back(void **state)
{
    assert_fails(run(ann, TEXT("add 1; also %s (add 1); also %s (add 1; crash)", bob, cat)),
                 TROUPE_INTERNAL, "the script says so");
    assert_string_equal(balances(0), "100 100 100");
}

/* ---- retries ---- */

static void a_retry_applies_once(void **state)
{
    uint64_t id = ++last_sequence;
    t.save_ns = 50 * TESTCLUSTER_MS;
    struct testcluster_peer *first = begin_as(id, 0, ann, "run", pay(5, bob));
    struct testcluster_peer *at_once = begin_as(id, 0, ann, "run", pay(5, bob));
    testcluster_run(&t, 20);
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(5, bob))), "95");
    assert_reply(finish(first), "95");
    assert_reply(finish(at_once), "95");
    restart_from_store();
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(5, bob))), "95");
    assert_string_equal(balances(0), "95 105 100");
}

static void a_coordinator_without_a_state_remembers_the_request(void **state)
{
    uint64_t id = ++last_sequence;
    const char *script = TEXT("also %s (add -5); also %s (add 5)", ann, bob);
    struct rpc_call whole = STEPS({"other", "balance", ""}, {cat, "run", "add 1"});
    for (int i = 0; i < 2; i++) {
        assert_reply(finish(begin_as(id, 0, "new", "run", script)), "0");
        assert_reply(transact(whole), "0 101");
        restart_from_store();
    }
    assert_string_equal(balances(0), "95 105 101");
}

static void a_late_duplicate_of_a_refused_transaction_is_refused(void **state)
{
    uint64_t id = ++last_sequence;
    struct rpc_call whole = STEPS({ann, "run", "add 150"}, {bob, "run", "add -150"});
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(-150, bob))), refusal_by(bob));
    assert_reply(transact(whole), refusal_by(bob));
    assert_reply(run(bob, "add 400"), "500");
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(-150, bob))), refusal_by(bob));
    assert_reply(transact(whole), refusal_by(bob));
    assert_string_equal(balances(0), "100 500 100");
}

static void a_late_duplicate_of_a_transaction_without_a_change_has_no_effect(void **state)
{
    uint64_t id = ++last_sequence;
    struct rpc_call whole = STEPS({ann, "balance", ""}, {bob, "run", "try -150"});
    assert_reply(finish(begin_as(id, 0, ann, "run", "try -150")), "no");
    assert_reply(transact(whole), "100 no");
    assert_int_equal(commits_n, 0);
    assert_reply(run(ann, TEXT("add 100; also %s (add 100)", bob)), "200");
    assert_reply(finish(begin_as(id, 0, ann, "run", "try -150")), "no");
    assert_reply(transact(whole), "100 no");
    assert_string_equal(balances(0), "200 200 100");
}

/* ---- limits ---- */

static const char *add_wallets(const char *prefix, int n)
{
    const char *script = "add 1";
    for (int i = 0; i < n; i++)
        script = TEXT("%s; also %s%d (add 1)", script, prefix, i);
    return script;
}

static void a_transaction_has_at_most_16_entities(void **state)
{
    assert_reply(run(ann, add_wallets("x", 15)), "101");
    assert_fails(run(ann, add_wallets("x", 16)), TROUPE_RESOURCE_EXHAUSTED, "16 entities");
    assert_fails(run(ann, TEXT("%s; also %s (%s)", add_wallets("x", 8), bob, add_wallets("y", 7))),
                 TROUPE_RESOURCE_EXHAUSTED, "16 entities");
    assert_string_equal(balances(0), "101 100 100");
    assert_string_equal(balance(0, "x0"), "1");
    assert_string_equal(balance(0, "y0"), "0");
}

static void a_client_names_at_most_16_entities(void **state)
{
    struct step steps[RPC_TRANSACTION_CALLS_MAX + 1];
    for (int i = 0; i <= RPC_TRANSACTION_CALLS_MAX; i++)
        steps[i] = (struct step){TEXT("x%d", i), "run", "add 1"};
    assert_reply(transact(pack_steps(steps, RPC_TRANSACTION_CALLS_MAX + 1)),
                 "INVALID_ARGUMENT: not executed: a transaction must have 1 to 16 calls");
    assert_reply(transact(pack_steps(steps, RPC_TRANSACTION_CALLS_MAX)),
                 "1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1");
}

static void an_entity_takes_part_once(void **state)
{
    assert_fails(run(ann, pay(1, ann)), TROUPE_INVALID_ARGUMENT, "twice");
    assert_fails(run(ann, TEXT("add 1; also %s (%s)", bob, pay(1, ann))), TROUPE_INVALID_ARGUMENT,
                 "twice");
    assert_fails(
        transact(STEPS({ann, "run", "add 1"}, {bob, "run", "add 1"}, {bob, "run", "add 1"})),
        TROUPE_INVALID_ARGUMENT, "twice");
    assert_fails(transact(STEPS({ann, "balance", ""}, {ann, "run", "add 1"})),
                 TROUPE_INVALID_ARGUMENT, "twice");
    assert_string_equal(balances(0), "100 100 100");
}

static void a_state_that_becomes_too_large_is_refused(void **state)
{
    assert_fails(run(ann, TEXT("add 1; also %s (add 1; grow 5000000)", bob)),
                 TROUPE_RESOURCE_EXHAUSTED, TEXT("wallet/%s refused", bob));
    assert_string_equal(balances(0), "100 100 100");
    assert_int_equal(stats_of(0).crashes, 0);
}

static void a_participant_cannot_defer_its_reply(void **state)
{
    assert_fails(transact(STEPS({ann, "run", "add 1"}, {bob, "entries", ""})),
                 TROUPE_FAILED_PRECONDITION, "cannot defer");
    assert_string_equal(balances(0), "100 100 100");
}

/* The script ignores the error of troupe_also, and returns its change. */
static void also_in_an_undeclared_method_fails_the_transaction(void **state)
{
    assert_fails(transact(STEPS({ann, "run", "add 1"}, {bob, "plain", pay(5, cat)})),
                 TROUPE_INTERNAL, "needs TROUPE_METHOD_TRANSACTION");
    assert_string_equal(balances(0), "100 100 100");
}

static void a_participant_cannot_run_a_built_in_method(void **state)
{
    assert_fails(transact(STEPS({ann, "run", "add 1"}, {bob, "$purge", ""})),
                 TROUPE_INVALID_ARGUMENT, "only a kind's own methods");
    assert_string_equal(balances(0), "100 100 100");
}

static void only_an_entity_can_add_an_internal_method(void **state)
{
    static const struct troupe_method methods[] = {
        {.name = "run", .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_INTERNAL},
        {.name = "plain", .flags = TROUPE_METHOD_TRANSACTION},
        {.name = "balance", .flags = TROUPE_METHOD_READ},
    };
    static struct troupe_kind kind;
    static const struct troupe_kind *const kinds[] = {&kind};
    kind = wallet_kind;
    kind.methods = methods;
    kind.methods_n = sizeof methods / sizeof methods[0];
    t.kinds = kinds;
    start_known(2);
    find_wallet(ann, "ann", 0);
    for (uint32_t n = 0; n < 2; n++) {
        find_wallet(bob, "bob", n);
        assert_fails(transact(STEPS({ann, "plain", "add 1"}, {bob, "run", "add 1"})),
                     TROUPE_PERMISSION_DENIED, "is internal");
        assert_reply(transact(STEPS({ann, "plain", TEXT("also %s (add 2)", bob)})), "0");
        assert_string_equal(balance(0, bob), "2");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(a_transaction_takes_one_commit),
        ON_NODES(2, a_transaction_takes_one_commit),
        ON_1_AND_3_NODES(a_participant_adds_another),
        ON_1_AND_3_NODES(a_refusal_changes_nothing),
        ON_NODES(2, a_refusal_changes_nothing),
        ON_1_AND_3_NODES(a_client_gets_all_replies),
        ON_1_AND_3_NODES(a_crashed_participant_rolls_the_others_back),
        ON_1_AND_3_NODES(a_retry_applies_once),
        ON_1_AND_3_NODES(a_coordinator_without_a_state_remembers_the_request),
        ON_1_AND_3_NODES(a_late_duplicate_of_a_refused_transaction_is_refused),
        ON_1_AND_3_NODES(a_late_duplicate_of_a_transaction_without_a_change_has_no_effect),
        ON_1_AND_3_NODES(a_transaction_has_at_most_16_entities),
        ON_NODES(1, a_client_names_at_most_16_entities),
        ON_1_AND_3_NODES(an_entity_takes_part_once),
        ON_1_AND_3_NODES(a_state_that_becomes_too_large_is_refused),
        ON_1_AND_3_NODES(a_participant_cannot_defer_its_reply),
        ON_1_AND_3_NODES(also_in_an_undeclared_method_fails_the_transaction),
        ON_1_AND_3_NODES(a_participant_cannot_run_a_built_in_method),
        WALLETS(only_an_entity_can_add_an_internal_method),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Transaction batches: the transactions of a hot entity share a commit. */
#include "tests/sim/transactions/wallet_scenarios.h"

enum { BURST_MAX = 200 };

static struct testcluster_peer *burst[BURST_MAX];
static size_t burst_n;

/* Locks ann for 20 ms, so that the calls after this one wait in its mailbox together. */
static void begin_burst(void)
{
    t.save_ns = 20 * TESTCLUSTER_MS;
    burst_n = 0;
    burst[burst_n++] = begin(0, ann, "add 0");
    testcluster_run(&t, 5);
    commits_n = 0;
}

static void add(const char *script)
{
    burst[burst_n++] = begin(0, ann, script);
}

/* Returns the replies or status names of the burst, separated by spaces. */
static const char *finish_burst(void)
{
    const char *all = "";
    assert_reply(finish(burst[0]), "100");
    for (size_t i = 1; i < burst_n; i++) {
        struct result r = finish(burst[i]);
        all = TEXT("%s%s%s", all, i == 1 ? "" : " ",
                   r.status == TROUPE_OK ? r.text : troupe_status_name(r.status));
    }
    return all;
}

static void transactions_share_a_commit(void **state)
{
    begin_burst();
    for (int i = 0; i < 8; i++)
        add(pay(1, i % 2 == 0 ? bob : cat));
    assert_string_equal(finish_burst(), "99 98 97 96 95 94 93 92");
    assert_int_equal(commits_n, 1);
    restart_from_store();
    assert_string_equal(balances(0), "92 104 104");
}

static void a_hot_participant_shares_a_commit(void **state)
{
    begin_burst();
    for (int i = 0; i < 8; i++)
        burst[burst_n++] = begin(0, TEXT("buyer%d", i), TEXT("add 1; also %s (add -1)", ann));
    assert_string_equal(finish_burst(), "1 1 1 1 1 1 1 1");
    assert_int_equal(commits_n, 1);
    assert_string_equal(balance(0, ann), "92");
}

static void a_batch_is_limited(void **state)
{
    begin_burst();
    for (int i = 0; i < 150; i++)
        add(TEXT("add 1; also %s (add 1)", bob));
    assert_null(strchr(finish_burst(), '_'));
    assert_int_equal(commits_n, 3);
    assert_string_equal(balances(0), "250 250 100");
}

static void a_refusal_leaves_the_others_intact(void **state)
{
    begin_burst();
    add(TEXT("log 1; cast %s (add 1); %s", cat, pay(10, bob)));
    add(TEXT("log x; cast %s (add 50); remind 10 (add 50); %s", cat, pay(-111, bob)));
    add("log y; add 1; refuse");
    add(TEXT("log 2; remind 500 (add 2); %s", pay(-110, bob)));
    assert_string_equal(finish_burst(), "90 FAILED_PRECONDITION FAILED_PRECONDITION 200");
    testcluster_run(&t, 1000);
    restart_from_store();
    assert_string_equal(balances(0), "202 0 101");
    assert_reply(call(0, ann, "entries", ""), "12");
}

static void a_duplicate_in_a_batch_applies_once(void **state)
{
    begin_burst();
    add(pay(1, bob));
    burst[burst_n++] = begin_as(last_sequence, 0, ann, "run", pay(1, bob));
    add(pay(1, bob));
    assert_string_equal(finish_burst(), "99 99 98");
    assert_string_equal(balances(0), "98 102 100");
}

static void all_attempts_in_a_batch_get_the_same_reply(void **state)
{
    begin_burst();
    add("add 1");
    add("try -150");
    uint64_t id = last_sequence;
    add("add 100");
    burst[burst_n++] = begin_as(id, 0, ann, "run", "try -150");
    assert_string_equal(finish_burst(), "101 51 201 51");
}

static void a_failed_commit_rolls_the_whole_batch_back(void **state)
{
    begin_burst();
    add(TEXT("log x; cast %s (add 1); %s", cat, pay(1, bob)));
    add(TEXT("log y; timer 100 (add 1); %s", pay(2, bob)));
    uint64_t id = last_sequence;
    testcluster_lock(&t, bob);
    assert_string_equal(finish_burst(), "UNAVAILABLE UNAVAILABLE");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 1000);
    assert_string_equal(balances(0), "100 100 100");
    assert_reply(call(0, ann, "entries", ""), "");
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(2, bob))), "98");
}

static void a_failed_commit_undoes_the_reminder_of_a_later_transaction(void **state)
{
    begin_burst();
    add(pay(1, bob));
    add("remind 3000 (add 50)");
    testcluster_lock(&t, bob);
    assert_string_equal(finish_burst(), "UNAVAILABLE UNAVAILABLE");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "100 100 100");
}

/* ann enters the batch as a participant, and only then coordinates a transaction. */
static void a_failed_commit_forgets_the_request_id_of_a_later_transaction(void **state)
{
    begin_burst();
    burst[burst_n++] = begin(0, bob, pay(1, ann));
    testcluster_run(&t, 2);
    add(pay(2, cat));
    uint64_t id = last_sequence;
    testcluster_lock(&t, bob);
    assert_string_equal(finish_burst(), "UNAVAILABLE UNAVAILABLE");
    testcluster_lock(&t, NULL);
    assert_reply(finish(begin_as(id, 0, ann, "run", pay(2, cat))), "98");
    assert_string_equal(balances(0), "98 100 102");
}

static void an_ordinary_call_keeps_its_place(void **state)
{
    begin_burst();
    add(pay(1, bob));
    burst[burst_n++] = begin_as(++last_sequence, 0, ann, "plain", "add 10");
    add(pay(1, bob));
    assert_string_equal(finish_burst(), "99 109 108");
}

static void a_crash_in_a_batch_fails_only_its_own_transaction(void **state)
{
    begin_burst();
    add(pay(1, bob));
    add(pay(1, bob));
    add("add 1; crash");
    add(pay(1, bob));
    const char *results = finish_burst();
    assert_non_null(strstr(results, " INTERNAL 9"));
    assert_int_equal(stats_of(0).crashes, 1);
    assert_string_equal(balances(0), "97 103 100");
}

static void a_state_that_becomes_too_large_fails_only_its_own_transaction(void **state)
{
    assert_reply(call(0, bob, "plain", "add 1"), "101");
    begin_burst();
    add(pay(1, bob));
    add(TEXT("also %s (grow 5000000)", bob));
    add(pay(1, bob));
    assert_string_equal(finish_burst(), "99 RESOURCE_EXHAUSTED 98");
    assert_int_equal(stats_of(0).crashes, 0);
    assert_string_equal(balances(0), "98 103 100");
}

static void a_deletion_ends_a_batch(void **state)
{
    begin_burst();
    add(pay(1, bob));
    add(TEXT("also %s (add 99); delete", bob));
    add(pay(-5, bob));
    assert_string_equal(finish_burst(), "99 99 5");
    restart_from_store();
    assert_string_equal(balances(0), "5 195 100");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODES(1, transactions_share_a_commit),
        ON_NODES(1, a_hot_participant_shares_a_commit),
        ON_NODES(1, a_batch_is_limited),
        ON_1_AND_3_NODES(a_refusal_leaves_the_others_intact),
        ON_1_AND_3_NODES(a_duplicate_in_a_batch_applies_once),
        ON_NODES(1, all_attempts_in_a_batch_get_the_same_reply),
        ON_NODES(1, a_failed_commit_rolls_the_whole_batch_back),
        ON_1_AND_3_NODES(an_ordinary_call_keeps_its_place),
        ON_NODES(1, a_crash_in_a_batch_fails_only_its_own_transaction),
        ON_NODES(1, a_state_that_becomes_too_large_fails_only_its_own_transaction),
        ON_1_AND_3_NODES(a_deletion_ends_a_batch),
        ON_NODES(1, a_failed_commit_undoes_the_reminder_of_a_later_transaction),
        ON_NODES(1, a_failed_commit_forgets_the_request_id_of_a_later_transaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

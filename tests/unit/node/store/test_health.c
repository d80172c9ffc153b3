/* What the answers of the store, and their absence, say of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/store/store.h"
#include "tests/unit/node/node_parts.h"

struct alone {
    struct node_parts p;
    struct store_wants wants;
};

static void open_alone(struct alone *a)
{
    node_parts_open_lower(&a->p);
    a->wants = (struct store_wants){.lease = true};
}

static void answer(struct alone *a, enum store_op op, int error, const char *errmsg)
{
    struct store_request request = {.op = op, .error = error};
    snprintf(request.errmsg, sizeof request.errmsg, "%s", errmsg);
    health_answered(&a->p.view, &request, &a->wants);
}

static void before_the_first_answer_nothing_is_well(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    assert_false(health_is_ok(&a.p.view));
    assert_true(health_is_away(&a.p.view));
    assert_false(health_takes_writes(&a.p.view));
    assert_string_equal(health_error(&a.p.view), "not connected yet");
    answer(&a, STORE_REGISTER, 0, "");
    assert_true(health_is_ok(&a.p.view) && health_is_well(&a.p.view));
    assert_false(health_is_away(&a.p.view));
    assert_true(health_takes_writes(&a.p.view));
    assert_string_equal(health_error(&a.p.view), "");
    node_parts_close(&a.p);
}

/* What one kind of request meets, and what follows from it. */
static void answers_are_judged_by_what_was_asked(void **state)
{
    (void)state;
    static const struct {
        enum store_op op;
        int error;
        bool ok, away, writes;
    } cases[] = {
        {STORE_RENEW, TROUPE_EUNAVAILABLE, .ok = false, .away = true, .writes = false},
        {STORE_RENEW, TROUPE_EVERSION, .ok = false, .away = false, .writes = false},
        {STORE_RENEW, TROUPE_EFENCED, .ok = true, .away = false, .writes = true},
        {STORE_REGISTER, TROUPE_EBUSY, .ok = true, .away = false, .writes = true},
        {STORE_CLAIM, TROUPE_EBUSY, .ok = false, .away = false, .writes = true},
        {STORE_SAVE, TROUPE_EOUTCOME, .ok = false, .away = false, .writes = false},
        {STORE_SAVE, TROUPE_EREJECTED, .ok = true, .away = false, .writes = true},
        {STORE_LOAD, TROUPE_ENOTFOUND, .ok = false, .away = false, .writes = true},
        {STORE_HISTORY, TROUPE_EIO, .ok = true, .away = false, .writes = true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct alone a;
        open_alone(&a);
        answer(&a, STORE_RENEW, 0, "");
        answer(&a, cases[i].op, cases[i].error, "why");
        assert_int_equal(health_is_ok(&a.p.view), cases[i].ok);
        assert_int_equal(health_is_away(&a.p.view), cases[i].away);
        assert_int_equal(health_takes_writes(&a.p.view), cases[i].writes);
        assert_string_equal(health_error(&a.p.view), cases[i].ok ? "" : "why");
        node_parts_close(&a.p);
    }
}

static void a_failure_ends_when_the_same_works(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    answer(&a, STORE_RENEW, 0, "");
    answer(&a, STORE_SAVE, TROUPE_EIO, "the disk is full");
    answer(&a, STORE_RENEW, 0, "");
    answer(&a, STORE_LOAD, 0, "");
    assert_string_equal(health_error(&a.p.view), "the disk is full");
    node_parts_pass(&a.p, 1500);
    struct store_condition conditions[STORE_OPS];
    assert_int_equal(health_store_conditions(&a.p.view, conditions), 1);
    assert_string_equal(conditions[0].doing, "saving entities");
    assert_string_equal(conditions[0].why, "the disk is full");
    assert_int_equal(conditions[0].for_ms, 1500);
    answer(&a, STORE_SAVE, 0, "");
    assert_true(health_is_ok(&a.p.view));
    assert_int_equal(health_store_conditions(&a.p.view, conditions), 0);
    node_parts_close(&a.p);
}

/* A load whose callers have gone is not repeated. */
static void a_failure_of_what_is_not_wanted_is_forgotten(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    answer(&a, STORE_RENEW, 0, "");
    answer(&a, STORE_LOAD, TROUPE_EVERSION, "a table has gaps");
    node_parts_pass(&a.p, 29000);
    answer(&a, STORE_RENEW, 0, "");
    assert_false(health_is_ok(&a.p.view));
    node_parts_pass(&a.p, 2000);
    a.wants.loads = true;
    answer(&a, STORE_RENEW, 0, "");
    assert_false(health_is_ok(&a.p.view)); /* it will be made again */
    a.wants.loads = false;
    answer(&a, STORE_RENEW, 0, "");
    assert_true(health_is_ok(&a.p.view));
    node_parts_close(&a.p);
}

/* One row is locked: its commit fails again and again, while others get through. */
static void a_save_that_works_does_not_excuse_another(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    answer(&a, STORE_RENEW, 0, "");
    answer(&a, STORE_SAVE, TROUPE_EUNAVAILABLE, "a row is locked");
    node_parts_take_logged(&a.p, "");
    a.wants.saves_fail = true;
    answer(&a, STORE_SAVE, 0, "");
    assert_string_equal(health_error(&a.p.view), "a row is locked");
    assert_int_equal(node_parts_take_logged(&a.p, ""), 0);
    a.wants.saves_fail = false;
    answer(&a, STORE_SAVE, 0, "");
    assert_true(health_is_well(&a.p.view));
    assert_int_equal(node_parts_take_logged(&a.p, "the store is responding"), 1);
    node_parts_close(&a.p);
}

static void the_log_tells_once_of_an_outage_and_of_its_end(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    answer(&a, STORE_RENEW, 0, "");
    assert_int_equal(node_parts_take_logged(&a.p, "the store is responding"), 1);
    answer(&a, STORE_RENEW, TROUPE_EUNAVAILABLE, "no way");
    assert_int_equal(node_parts_take_logged(&a.p, "the store cannot be reached"), 1);
    answer(&a, STORE_RENEW, TROUPE_EUNAVAILABLE, "no way");
    answer(&a, STORE_SAVE, TROUPE_EUNAVAILABLE, "no way"); /* that says nothing new */
    assert_int_equal(node_parts_take_logged(&a.p, ""), 0);
    answer(&a, STORE_RENEW, 0, "");
    assert_int_equal(node_parts_take_logged(&a.p, "the store is responding"), 1);
    node_parts_close(&a.p);
}

static void what_has_no_answer_for_long_is_late(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    answer(&a, STORE_RENEW, 0, "");
    node_parts_take_logged(&a.p, "");
    a.wants.save_due_ns = a.p.fx.now.mono_ns;
    node_parts_pass(&a.p, 1900);
    assert_true(health_is_due(&a.p.view));
    health_look(&a.p.view, &a.wants);
    assert_false(health_is_due(&a.p.view));
    assert_true(health_is_well(&a.p.view));
    node_parts_pass(&a.p, 500);
    assert_true(health_is_due(&a.p.view));
    health_look(&a.p.view, &a.wants);
    assert_false(health_is_well(&a.p.view));
    assert_true(health_is_ok(&a.p.view)); /* nothing has failed */
    assert_int_equal(node_parts_take_logged(&a.p, "the store is slow"), 1);
    a.wants.save_due_ns = 0;
    health_look(&a.p.view, &a.wants);
    assert_true(health_is_well(&a.p.view));
    node_parts_close(&a.p);
}

/* A save meets a lock, is given up after 400 ms and repeated after 2 s: only in between can the
 * database tell whose lock it is. */
static void the_store_is_asked_what_a_save_waits_for_while_it_waits(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    const uint64_t *now = &a.p.fx.now.mono_ns;
    struct store_condition conditions[STORE_OPS];
    answer(&a, STORE_RENEW, 0, "");
    assert_true(health_why_due_ns(&a.p.view, *now) == UINT64_MAX && health_is_calm(&a.p.view));
    answer(&a, STORE_SAVE, TROUPE_EUNAVAILABLE, "lock timeout");
    assert_false(health_is_calm(&a.p.view));
    assert_true(health_why_due_ns(&a.p.view, *now) == *now + 1000 * NS_PER_MS);
    node_parts_pass(&a.p, 1200);
    assert_true(health_why_due_ns(&a.p.view, 0) == UINT64_MAX); /* none is under way */
    assert_true(health_why_due_ns(&a.p.view, *now) == *now + 100 * NS_PER_MS);
    node_parts_pass(&a.p, 100);
    health_asks_why(&a.p.view);
    node_parts_pass(&a.p, 1);
    health_told_why(&a.p.view, ""); /* it came too late */
    assert_true(health_why_due_ns(&a.p.view, *now) == *now + 999 * NS_PER_MS);
    node_parts_pass(&a.p, 1200);
    health_asks_why(&a.p.view);
    health_told_why(&a.p.view, "pid 7 has a lock");
    assert_true(health_why_due_ns(&a.p.view, *now) == *now + 5000 * NS_PER_MS);
    node_parts_pass(&a.p, 5000);
    health_told_why(&a.p.view, ""); /* takes nothing back */
    assert_int_equal(health_store_conditions(&a.p.view, conditions), 1);
    assert_string_equal(conditions[0].why, "pid 7 has a lock");
    assert_int_equal(conditions[0].obstacle, STORE_OBSTACLE_WAITING);
    node_parts_pass(&a.p, 5000);
    assert_int_equal(health_store_conditions(&a.p.view, conditions), 1);
    assert_string_equal(conditions[0].why, "lock timeout");
    assert_int_equal(conditions[0].obstacle, STORE_OBSTACLE_UNKNOWN); /* whatever the text says */
    const struct store_request full = {
        .op = STORE_SAVE, .error = TROUPE_EUNAVAILABLE, .obstacle = STORE_OBSTACLE_DISK_FULL};
    health_answered(&a.p.view, &full, &a.wants);
    assert_int_equal(health_store_conditions(&a.p.view, conditions), 1);
    assert_int_equal(conditions[0].obstacle, STORE_OBSTACLE_DISK_FULL);
    health_asks_why(&a.p.view);
    answer(&a, STORE_SAVE, 0, "");
    answer(&a, STORE_SAVE, TROUPE_EUNAVAILABLE, "lock timeout"); /* another lock */
    assert_true(health_why_due_ns(&a.p.view, *now) == *now + 1000 * NS_PER_MS);
    node_parts_close(&a.p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(before_the_first_answer_nothing_is_well),
        cmocka_unit_test(answers_are_judged_by_what_was_asked),
        cmocka_unit_test(a_failure_ends_when_the_same_works),
        cmocka_unit_test(a_failure_of_what_is_not_wanted_is_forgotten),
        cmocka_unit_test(a_save_that_works_does_not_excuse_another),
        cmocka_unit_test(the_log_tells_once_of_an_outage_and_of_its_end),
        cmocka_unit_test(what_has_no_answer_for_long_is_late),
        cmocka_unit_test(the_store_is_asked_what_a_save_waits_for_while_it_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

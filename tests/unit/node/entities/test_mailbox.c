/* Tests messages in the mailboxes of entities whose kind takes long, while other things happen to
 * them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/node/entities/alone.h"

/* tally/a is in memory and hears of events, and its kind takes long from now on. */
static void open_slow(struct alone *a)
{
    struct caller c;
    alone_open(a);
    alone_call(a, &c, "a", TALLY_HEAR, 0);
    alone_store(a, 0);
    expect_count(&c, 0);
    a->p.kinds.all[0].slow.many = true;
}

static void an_event_that_has_waited_is_no_call(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    open_slow(&a);
    alone_call(&a, &c, "a", TALLY_CRASH, 0);
    alone_tell(&a, "a");
    assert_false(is_answered(&c));
    entities_go_on(&a.es);
    expect_status(&c, TROUPE_INTERNAL);
    a.p.kinds.all[0].slow.many = false;
    alone_store(&a, 0); /* the entity starts again, and the event still waits */
    alone_call(&a, &c, "a", TALLY_READ, 0);
    expect_count(&c, 0);
    alone_close(&a);
}

static void a_partition_comes_to_rest_whatever_is_published(void **state)
{
    (void)state;
    struct alone a;
    open_slow(&a);
    alone_tell(&a, "a");
    assert_true(entities_have_work(&a.es));
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    entities_go_on(&a.es);
    alone_wait(&a, 0);
    alone_tell(&a, "a");
    assert_false(entities_have_work(&a.es));
    assert_true(partition_rest(&a.es, alone_partition_id("a"), 0));
    alone_close(&a);
}

/* Many others may come before it takes its turn. */
static void calls_that_wait_go_on_before_their_partition_moves(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    open_slow(&a);
    alone_call(&a, &c, "a", TALLY_READ, 0);
    assert_false(is_answered(&c));
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    partition_rest(&a.es, alone_partition_id("a"), 0);
    assert_true(calls_have_retried(&a.p.calls)); /* to find where the partition goes */
    assert_ptr_equal(calls_take_retried(&a.p.calls), &c.request.calls[0]);
    assert_true(partition_rest(&a.es, alone_partition_id("a"), 0));
    alone_close(&a);
}

/* The entity was idle, and waits for its last change to be saved. Then it is used again. */
static void an_entity_that_is_used_again_can_become_idle_again(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    alone_open(&a);
    uint64_t idle_ms = a.p.kinds.all[0].options.idle_timeout_ms;
    alone_call(&a, &c, "a", TALLY_ADD, 0);
    alone_store(&a, 0);
    alone_call(&a, &c, "a", TALLY_ADD, 0);
    alone_wait(&a, idle_ms + 1); /* the store takes nothing all that time */
    alone_call(&a, &c, "a", TALLY_READ, 0);
    expect_count(&c, 2);
    alone_store(&a, 0);
    assert_int_equal(entities_resident(&a.es), 1);
    alone_wait(&a, idle_ms + 1);
    assert_int_equal(entities_resident(&a.es), 0);
    alone_close(&a);
}

static void a_lost_event_is_told_by_the_next_one_behind_it(void **state)
{
    (void)state;
    struct alone a;
    open_slow(&a);
    alone_tell(&a, "a"); /* waits */
    a.p.self.phase = RUNTIME_SUSPENDED;
    alone_tell(&a, "a");
    alone_tell(&a, "a");
    a.p.self.phase = RUNTIME_SERVING;
    entities_go_on(&a.es);
    assert_int_equal(tally_infos.n, 1);
    assert_int_equal(tally_infos.missed, 0);

    alone_tell(&a, "a"); /* waits, with two losses before it, and is lost too */
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    entities_go_on(&a.es);
    ownership_thaw(&a.p.ownership, alone_partition_id("a"));
    alone_tell(&a, "a");
    entities_go_on(&a.es);
    alone_wait(&a, 0);
    assert_int_equal(tally_infos.n, 2);
    assert_int_equal(tally_infos.missed, 3);
    alone_close(&a);
}

static void an_event_does_not_overtake_another_in_a_frozen_partition(void **state)
{
    (void)state;
    struct alone a;
    open_slow(&a);
    alone_tell(&a, "a"); /* waits */
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    alone_tell(&a, "a");
    assert_int_equal(tally_infos.n, 0);
    ownership_thaw(&a.p.ownership, alone_partition_id("a"));
    entities_go_on(&a.es);
    assert_int_equal(tally_infos.n, 1);
    assert_int_equal(tally_infos.missed, 0);
    alone_tell(&a, "a");
    entities_go_on(&a.es);
    alone_wait(&a, 0);
    assert_int_equal(tally_infos.n, 2);
    assert_int_equal(tally_infos.missed, 1);
    alone_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_event_that_has_waited_is_no_call),
        cmocka_unit_test(a_lost_event_is_told_by_the_next_one_behind_it),
        cmocka_unit_test(an_event_does_not_overtake_another_in_a_frozen_partition),
        cmocka_unit_test(a_partition_comes_to_rest_whatever_is_published),
        cmocka_unit_test(calls_that_wait_go_on_before_their_partition_moves),
        cmocka_unit_test(an_entity_that_is_used_again_can_become_idle_again),
    };
    return cmocka_run_group_tests_name("mailbox", tests, NULL, NULL);
}

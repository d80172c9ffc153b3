/* The entities of a partition, together: lost, moved to another node and back, and warmed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/node/entities/alone.h"

static void a_fenced_partition_is_told_upwards_and_dropped(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    uint32_t partition_id = alone_partition_id("a");
    alone_open(&a);
    alone_call(&a, &c, "a", TALLY_READ, 0);
    alone_store(&a, 0);
    alone_call(&a, &c, "a", TALLY_KEEP, 0);
    entities_collect(&a.es);
    struct store_request *request = node_parts_asked_once(&a.p, STORE_SAVE);
    store_partition_id fenced[] = {partition_id};
    request->u.save.fenced = fenced;
    request->u.save.fenced_n = 1;
    node_parts_answer(&a.p, request, 0);
    assert_int_equal(a.p.heard.fenced, 1);
    assert_int_equal(a.p.heard.partition_id, partition_id);
    assert_false(a.p.heard.uncertain);
    assert_false(is_answered(&c));
    ownership_lose(&a.p.ownership, partition_id);
    partition_drop(&a.es, partition_id, false);
    expect_status(&c, TROUPE_ABORTED);
    assert_int_equal(entities_resident(&a.es), 0);
    assert_int_equal(tally_stops(TROUPE_STOP_MOVED), 1);
    assert_int_equal(a.p.ownership.losses_n, 1); /* replies that tell of it do not leave */
    alone_close(&a);
}

static void a_commit_under_way_is_unknown_when_its_partition_is_lost(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    alone_open(&a);
    alone_call(&a, &c, "a", TALLY_READ, 0);
    alone_store(&a, 0);
    alone_call(&a, &c, "a", TALLY_KEEP, 0);
    entities_collect(&a.es);
    struct store_request *request = node_parts_asked_once(&a.p, STORE_SAVE);
    partition_drop(&a.es, alone_partition_id("a"), false);
    expect_status(&c, TROUPE_UNKNOWN);
    request->u.save.applied = 1;
    node_parts_answer(&a.p, request, 0); /* the letter comes back to nobody */
    assert_int_equal(entities_resident(&a.es), 0);
    assert_true(entities_are_persisted(&a.es));
    alone_close(&a);
}

/* Lost and won again while a load was under way: another node may have written in between. */
static void a_row_of_an_earlier_epoch_is_not_used(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    uint32_t partition_id = alone_partition_id("a");
    alone_open(&a);
    alone_call(&a, &c, "a", TALLY_READ, 0);
    entities_collect(&a.es);
    struct store_request *request = node_parts_asked_once(&a.p, STORE_LOAD);
    ownership_lose(&a.p.ownership, partition_id);
    ownership_take(&a.p.ownership, partition_id, 2);
    bool found = false;
    request->u.load.found = &found;
    node_parts_answer(&a.p, request, 0);
    assert_false(is_answered(&c));
    a.rows[a.rows_n++] = (struct alone_row){.id = "a", .version = 5, .count = 41};
    alone_store(&a, 0);
    expect_count(&c, 41);
    alone_close(&a);
}

static void what_was_in_use_is_loaded_before_it_is_called(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    alone_open(&a);
    a.rows[a.rows_n++] = (struct alone_row){.id = "a", .version = 5, .count = 41};
    a.rows[a.rows_n++] = (struct alone_row){.id = "b", .version = 6, .count = 42};
    entities_warm(&a.es, alone_partition_id("a"));
    for (int i = 0; i < 10; i++) {
        alone_store(&a, 0);
        alone_wait(&a, 10);
    }
    assert_int_equal(entities_resident(&a.es), 1); /* nobody has asked for the other partition */
    alone_call(&a, &c, "a", TALLY_READ, 0);
    expect_count(&c, 41);
    alone_close(&a);
}

/* ---- moving ---- */

static const Troupe__Peer__Entity *take_image(struct alone *a, const char *id)
{
    const struct table *t = entities_table(&a->es, alone_partition_id(id));
    for (uint32_t i = 0; i < table_slots(t); i++) {
        if (t->slots[i] != NULL)
            return image_capture(&a->es, &a->p.arena, t->slots[i]);
    }
    return NULL;
}

static void an_entity_moves_with_all_that_is_in_memory(void **state)
{
    (void)state;
    struct alone from, to;
    struct caller c, again;
    uint32_t partition_id = alone_partition_id("a"), found;
    alone_open(&from);
    alone_open(&to);
    uint64_t id = from.p.fx.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    alone_call(&from, &c, "a", TALLY_ADD, id);
    alone_store(&from, 0);
    ownership_freeze(&from.p.ownership, partition_id);
    assert_true(partition_rest(&from.es, partition_id, 0));
    const Troupe__Peer__Entity *image = take_image(&from, "a");
    assert_non_null(image);

    ownership_lose(&to.p.ownership, partition_id);
    assert_true(image_find_partition(&to.es, image, &found));
    assert_int_equal(found, partition_id);
    assert_true(image_build(&to.es, image));
    assert_false(image_build(&to.es, image)); /* a duplicate */
    ownership_take(&to.p.ownership, partition_id, 2);
    partition_resume(&to.es, partition_id);
    alone_call(&to, &again, "a", TALLY_ADD, id); /* its window of request ids has come along */
    expect_count(&again, 1);
    assert_int_equal(to.loads_n, 0);
    alone_store(&to, 0); /* so has its change, which is persisted here */
    assert_int_equal(alone_row(&to, "a")->count, 1);

    ownership_give(&from.p.ownership, partition_id, 2, 0);
    partition_drop_moved(&from.es, partition_id);
    assert_int_equal(entities_resident(&from.es), 0);
    assert_int_equal(from.p.ownership.losses_n, 0); /* what was said of it stays true */
    alone_close(&from);
    alone_close(&to);
}

static void what_was_deleted_is_so_at_the_next_node(void **state)
{
    (void)state;
    struct alone from, to;
    struct caller c;
    uint32_t partition_id = alone_partition_id("a");
    alone_open(&from);
    alone_open(&to);
    alone_call(&from, &c, "a", TALLY_DELETE, 0);
    alone_store(&from, 0);
    alone_call(&from, &c, "a", TALLY_READ, 0); /* in memory again */
    alone_store(&from, 0);
    ownership_freeze(&from.p.ownership, partition_id);
    const Troupe__Peer__Entity *image = take_image(&from, "a");
    assert_non_null(image);
    ownership_lose(&to.p.ownership, partition_id);
    assert_true(image_build(&to.es, image));
    ownership_take(&to.p.ownership, partition_id, 2);
    partition_resume(&to.es, partition_id);
    alone_call(&to, &c, "a", TALLY_GET, 0);
    expect_status(&c, TROUPE_NOT_FOUND);
    alone_call(&to, &c, "a", TALLY_ADD, 0);
    alone_call(&to, &c, "a", TALLY_GET, 0);
    expect_status(&c, TROUPE_OK);
    alone_close(&from);
    alone_close(&to);
}

static void a_partition_rests_when_no_reply_waits(void **state)
{
    (void)state;
    struct alone a;
    struct caller c;
    uint32_t partition_id = alone_partition_id("a");
    alone_open(&a);
    alone_call(&a, &c, "a", TALLY_READ, 0);
    alone_store(&a, 0);
    alone_call(&a, &c, "a", TALLY_KEEP, 0);
    ownership_freeze(&a.p.ownership, partition_id);
    assert_false(partition_rest(&a.es, partition_id, 0));
    alone_store(&a, 0);
    expect_count(&c, 1);
    assert_true(partition_rest(&a.es, partition_id, 0));
    assert_int_equal(partition_entities(&a.es, partition_id), 1);
    alone_close(&a);
}

/* ---- after a failover ---- */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fenced_partition_is_told_upwards_and_dropped),
        cmocka_unit_test(a_commit_under_way_is_unknown_when_its_partition_is_lost),
        cmocka_unit_test(a_row_of_an_earlier_epoch_is_not_used),
        cmocka_unit_test(what_was_in_use_is_loaded_before_it_is_called),
        cmocka_unit_test(an_entity_moves_with_all_that_is_in_memory),
        cmocka_unit_test(what_was_deleted_is_so_at_the_next_node),
        cmocka_unit_test(a_partition_rests_when_no_reply_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

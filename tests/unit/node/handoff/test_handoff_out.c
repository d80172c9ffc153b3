/* A batch on its way out. The test is the receiver, n2, and the store: the batch is frozen,
 * streamed, committed and told, or it stays. It has one partition, which the ring gives to n2, with
 * one note. */
#include "proto/unpack.h"
#include "tests/unit/node/handoff/handoff_fixture.h"

static char id[8];
static uint32_t partition_id, n2;
static struct arena arena;

static const struct ownership_entry *entry(void)
{
    return &parts->ownership.entries[partition_id];
}

static void set_note(void)
{
    uint64_t number = 7;
    struct node_all_call *c =
        node_all_call(&node_all, "note", id, "set", troupe_bytes(&number, sizeof number));
    node_all_deliver(&node_all, c, NOTE_SET);
    node_all_load_new(&node_all);
    node_all_save_all(&node_all);
    assert_int_equal(node_all_result(&node_all, c)->status, TROUPE_OK);
}

static int open_batch(void **state)
{
    open_scenario(state);
    arena_init(&arena, 0, 0);
    n2 = node_parts_neighbour(parts, "n2");
    node_parts_build_ring(parts);
    uint32_t i = 0;
    do {
        snprintf(id, sizeof id, "%u", i++);
        partition_id = node_all_partition(&node_all, id);
    } while (members_owner(&parts->members, partition_id) != n2);
    node_all_own(&node_all, partition_id);
    set_note();
    handoff_review(&handoffs);
    handoff_tick(&handoffs);
    return 0;
}

static int close_batch(void **state)
{
    arena_close(&arena);
    return close_scenario(state);
}

/* The next message to n2, which must be of that method. */
static struct runtime_peer_request *sent(const char *method)
{
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_non_null(peer);
    assert_string_equal(peer->address, "n2:peer");
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].kind, troupe_bytes_of("$peer")));
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].method, troupe_bytes_of(method)));
    return peer;
}

static void answer(struct runtime_peer_request *peer, enum troupe_status status)
{
    node_parts_peer_answer(parts, peer, status, troupe_bytes(NULL, 0));
}

static struct store_request *committing(void)
{
    answer(sent("take"), TROUPE_OK);
    handoff_tick(&handoffs);
    struct store_request *r = node_parts_asked(parts, STORE_TRANSFER);
    assert_non_null(r);
    return r;
}

static void a_frozen_batch_is_streamed(void **state)
{
    (void)state;
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
    struct runtime_peer_request *peer = sent("take");
    ProtobufCMessage *message;
    assert_int_equal(unpack_message(&arena, &troupe__peer__take__descriptor,
                                    peer->rpc.calls[0].payload, &message),
                     0);
    const Troupe__Peer__Take *take = (const Troupe__Peer__Take *)(const void *)message;
    assert_int_equal(take->parts, 1);
    assert_int_equal(take->n_partitions, 1);
    assert_int_equal(take->partitions[0]->pid, partition_id);
    assert_int_equal(take->n_entities, 1);
    assert_int_equal(take->entities[0]->version, take->entities[0]->saved);
    assert_int_equal(take->entities[0]->state.len, 8);
    assert_int_equal(take->entities[0]->state.data[0], 7);
    assert_null(node_parts_asked(parts, STORE_TRANSFER)); /* not before n2 has it all */
    answer(peer, TROUPE_OK);
}

static void a_committed_batch_is_the_other_nodes(void **state)
{
    (void)state;
    struct store_request *r = committing();
    assert_string_equal(r->u.transfer.to, "n2");
    assert_int_equal(r->u.transfer.moves_n, 1);
    assert_int_equal(r->u.transfer.moves[0].epoch, 1);
    struct store_move moved = {.partition_id = partition_id, .epoch = 2};
    r->u.transfer.moved = &moved;
    r->u.transfer.moved_n = 1;
    node_parts_answer(parts, r, 0);
    assert_int_equal(entry()->state, OWNERSHIP_FOREIGN);
    assert_int_equal(entry()->node, n2);
    assert_int_equal(entry()->epoch, 2);
    assert_int_equal(entry()->kept, 0);
    assert_int_equal(partition_entities(&node_all.entities, partition_id), 0);
    assert_true(handoff_is_out(&handoffs)); /* n2 does not know it yet */
    answer(sent("given"), TROUPE_UNAVAILABLE);
    node_parts_pass(parts, 100);
    handoff_tick(&handoffs);
    answer(sent("given"), TROUPE_OK);
    assert_false(handoff_is_out(&handoffs));
    assert_int_equal(handoff_totals(&handoffs)->partitions_out, 1);
}

static void a_batch_that_is_refused_stays_and_the_node_has_a_rest(void **state)
{
    (void)state;
    answer(sent("take"), TROUPE_UNAVAILABLE);
    handoff_tick(&handoffs);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    assert_int_equal(partition_entities(&node_all.entities, partition_id), 1);
    assert_int_equal(handoff_totals(&handoffs)->aborted, 1);
    answer(sent("keep"), TROUPE_OK);
    node_parts_pass(parts, 500);
    handoff_tick(&handoffs);
    assert_null(node_parts_peer(parts));
    node_parts_pass(parts, 600);
    handoff_tick(&handoffs);
    answer(sent("take"), TROUPE_OK);
}

static void a_doubtful_lease_stops_what_is_not_committed(void **state)
{
    (void)state;
    struct runtime_peer_request *take = sent("take");
    handoff_abort_all(&handoffs);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    answer(take, TROUPE_OK); /* too late */
    answer(sent("keep"), TROUPE_OK);
    assert_false(handoff_is_out(&handoffs));
    assert_null(node_parts_asked(parts, STORE_TRANSFER));
}

static void an_unknown_commit_is_sent_again_and_never_undone(void **state)
{
    (void)state;
    node_parts_answer(parts, committing(), TROUPE_EOUTCOME);
    handoff_abort_all(&handoffs);
    handoff_tick(&handoffs);
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
    assert_null(node_parts_asked(parts, STORE_TRANSFER)); /* not at once */
    node_parts_pass(parts, 100);
    handoff_tick(&handoffs);
    struct store_request *r = node_parts_asked(parts, STORE_TRANSFER);
    assert_non_null(r);
    node_parts_answer(parts, r,
                      TROUPE_EUNAVAILABLE); /* the first one may have happened all the same */
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
}

static void a_commit_that_cannot_have_happened_is_given_up(void **state)
{
    (void)state;
    node_parts_answer(parts, committing(), TROUPE_EUNAVAILABLE);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    answer(sent("keep"), TROUPE_OK);
}

static void what_was_not_moved_is_frozen_until_the_map_says_whose_it_is(void **state)
{
    (void)state;
    node_parts_answer(parts, committing(), 0);
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
    assert_true(ownership_part_is_rechecking(&node_all.ownership_part));
    handoff_confirmed(&handoffs, partition_id);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
}

/* The partition was lost, won again, and is in another batch now. */
static void freeze_anew(uint64_t epoch)
{
    struct ownership *ownership = &parts->ownership;
    store_partition_id asked;
    ownership_lose(ownership, partition_id);
    ownership_want(ownership, partition_id);
    assert_int_equal(ownership_ask(ownership, &asked, 1), 1);
    ownership_win(ownership, partition_id, epoch);
    ownership_freeze(ownership, partition_id);
}

static void a_batch_that_is_given_up_leaves_alone_what_is_in_another(void **state)
{
    (void)state;
    struct runtime_peer_request *take = sent("take");
    freeze_anew(5);
    answer(take, TROUPE_UNAVAILABLE);
    handoff_tick(&handoffs);
    assert_int_equal(handoff_totals(&handoffs)->aborted, 1);
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
}

static void a_commit_that_is_late_gives_away_nothing_that_was_won_since(void **state)
{
    (void)state;
    struct store_request *r = committing();
    struct store_move moved = {.partition_id = partition_id, .epoch = 2};
    freeze_anew(5);
    r->u.transfer.moved = &moved;
    r->u.transfer.moved_n = 1;
    node_parts_answer(parts, r, 0);
    assert_int_equal(entry()->state, OWNERSHIP_FROZEN);
    assert_int_equal(entry()->epoch, 5);
}

static void a_node_that_has_restarted_is_given_nothing_of_before(void **state)
{
    (void)state;
    answer(sent("take"), TROUPE_OK); /* by the earlier run */
    members_node(&parts->members, n2)->generation++;
    handoff_tick(&handoffs);
    assert_null(node_parts_asked(parts, STORE_TRANSFER));
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
}

#define BATCH(name) cmocka_unit_test_setup_teardown(name, open_batch, close_batch)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BATCH(a_frozen_batch_is_streamed),
        BATCH(a_committed_batch_is_the_other_nodes),
        BATCH(a_batch_that_is_refused_stays_and_the_node_has_a_rest),
        BATCH(a_doubtful_lease_stops_what_is_not_committed),
        BATCH(an_unknown_commit_is_sent_again_and_never_undone),
        BATCH(a_commit_that_cannot_have_happened_is_given_up),
        BATCH(what_was_not_moved_is_frozen_until_the_map_says_whose_it_is),
        BATCH(a_batch_that_is_given_up_leaves_alone_what_is_in_another),
        BATCH(a_commit_that_is_late_gives_away_nothing_that_was_won_since),
        BATCH(a_node_that_has_restarted_is_given_nothing_of_before),
    };
    return cmocka_run_group_tests_name("handoff out", tests, NULL, NULL);
}

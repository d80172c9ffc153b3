/* Batches on their way in. The test is the giver, n2, and the store: a batch comes whole, in part
 * or late, is given, kept, or left without its giver. Each has one partition, with one note in it.
 */
#include "tests/unit/node/handoff/handoff_fixture.h"

enum { NUMBER = 4242 }; /* what the note holds */

/* Whether the batch is its own, n2 is asked; it learns the token. */
static enum troupe_status n2_says;
static uint64_t token;

static void answer_questions(void)
{
    for (struct runtime_peer_request *q; (q = node_parts_peer(parts)) != NULL;) {
        struct troupe_bytes payload = q->rpc.calls[0].payload;
        assert_true(troupe_bytes_equal(q->rpc.calls[0].method, troupe_bytes_of("vouch")));
        assert_string_equal(q->address, "n2:peer");
        Troupe__Peer__Vouch *vouch = troupe__peer__vouch__unpack(NULL, payload.len, payload.data);
        assert_non_null(vouch);
        token = n2_says == TROUPE_UNIMPLEMENTED ? 0 : vouch->token;
        troupe__peer__vouch__free_unpacked(vouch, NULL);
        node_parts_peer_answer(parts, q, n2_says, troupe_bytes(NULL, 0));
    }
}

static Troupe__Peer__Transfer transfer(uint64_t number)
{
    Troupe__Peer__Transfer t = TROUPE__PEER__TRANSFER__INIT;
    t.from = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t) "n2", .len = 2};
    t.from_generation = 1;
    t.number = number;
    t.to_generation = 1;
    return t;
}

static Troupe__Peer__Partition partition(const char *id, uint64_t epoch)
{
    Troupe__Peer__Partition p = TROUPE__PEER__PARTITION__INIT;
    p.pid = node_all_partition(&node_all, id);
    p.epoch = epoch;
    return p;
}

/* node_parts_n: how many there are, told by the last one; else 0. kind NULL: no entity in this
 * part. */
static struct peer_answer take_kind(uint64_t number, uint32_t part, uint32_t node_parts_n,
                                    const char *id, const char *kind, uint64_t saved)
{
    uint64_t state = NUMBER;
    Troupe__Peer__Transfer t = transfer(number);
    Troupe__Peer__Partition p = partition(id, 3), *partitions[] = {&p};
    Troupe__Peer__Entity e = TROUPE__PEER__ENTITY__INIT, *entities[] = {&e};
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    e.kind = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)kind,
                                   .len = kind == NULL ? 0 : strlen(kind)};
    e.id = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t)id, .len = strlen(id)};
    e.version = 2;
    e.saved = saved;
    e.state = (ProtobufCBinaryData){.data = (uint8_t *)&state, .len = sizeof state};
    take.transfer = &t;
    take.part = part;
    take.parts = node_parts_n;
    take.partitions = partitions;
    take.n_partitions = part == 0;
    take.entities = entities;
    take.n_entities = kind != NULL;
    struct peer_answer answer = incoming_take(&handoffs, &take);
    answer_questions();
    return answer;
}

static enum troupe_status take(uint64_t number, uint32_t part, uint32_t node_parts_n)
{
    return take_kind(number, part, node_parts_n, "a", part == 0 ? "note" : NULL, 2).status;
}

static enum troupe_status given(uint64_t number, uint64_t epoch)
{
    Troupe__Peer__Transfer t = transfer(number);
    Troupe__Peer__Partition p = partition("a", epoch), *partitions[] = {&p};
    Troupe__Peer__Given message = TROUPE__PEER__GIVEN__INIT;
    message.transfer = &t;
    message.partitions = partitions;
    message.n_partitions = 1;
    message.token = token;
    return incoming_given(&handoffs, &message).status;
}

static const struct ownership_entry *entry(void)
{
    return &parts->ownership.entries[node_all_partition(&node_all, "a")];
}

static uint32_t resident(void)
{
    return partition_entities(&node_all.entities, node_all_partition(&node_all, "a"));
}

/* The note is here, and holds what the giver had: nothing is loaded. */
static void assert_serves(void)
{
    struct node_all_call *c = node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
    node_all_deliver(&node_all, c, NOTE_READ);
    const struct rpc_result *result = node_all_result(&node_all, c);
    uint64_t number;
    assert_non_null(result);
    assert_int_equal(result->status, TROUPE_OK);
    memcpy(&number, result->payload.data, sizeof number);
    assert_int_equal(number, NUMBER);
}

static void a_batch_that_is_given_serves_at_once(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    assert_true(entry()->coming && incoming_has_whole(&handoffs));
    assert_int_equal(entry()->state, OWNERSHIP_FOREIGN);
    assert_int_equal(resident(), 1);
    assert_int_equal(given(1, 4), TROUPE_OK);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    assert_int_equal(entry()->epoch, 4);
    assert_false(incoming_has_whole(&handoffs));
    assert_serves();
    assert_int_equal(handoff_totals(&handoffs)->partitions_in, 1);
    assert_int_equal(handoff_totals(&handoffs)->entities_in, 1);
}

static void node_parts_come_in_order_or_are_refused(void **state)
{
    (void)state;
    assert_int_equal(take(1, 1, 0), TROUPE_FAILED_PRECONDITION);
    assert_int_equal(take(1, 0, 0), TROUPE_OK);
    assert_int_equal(take(1, 2, 3), TROUPE_FAILED_PRECONDITION);
    assert_false(incoming_has_whole(&handoffs));
    assert_int_equal(take(1, 1, 0), TROUPE_OK);
    assert_int_equal(take(1, 2, 3), TROUPE_OK);
    assert_true(incoming_has_whole(&handoffs));
}

static void a_batch_with_missing_parts_is_not_taken_for_given(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 0), TROUPE_OK);
    assert_int_equal(given(1, 4), TROUPE_OK);
    assert_int_equal(entry()->state, OWNERSHIP_WANTED); /* the store is asked whose it is */
    assert_int_equal(resident(), 0);
}

static void keep(uint64_t number)
{
    Troupe__Peer__Transfer t = transfer(number);
    Troupe__Peer__Keep message = TROUPE__PEER__KEEP__INIT;
    message.transfer = &t;
    message.token = token;
    assert_int_equal(incoming_keep(&handoffs, &message).status, TROUPE_OK);
}

static void what_the_giver_keeps_is_forgotten_for_good(void **state)
{
    (void)state;
    assert_int_equal(take(5, 0, 0), TROUPE_OK);
    keep(5);
    assert_false(entry()->coming);
    assert_int_equal(resident(), 0);
    assert_int_equal(take(5, 0, 1), TROUPE_FAILED_PRECONDITION); /* it was on its way for long */
    keep(6);
    n2_says = TROUPE_NOT_FOUND;
    assert_int_equal(take(6, 0, 1), TROUPE_OK); /* Keep has overtaken it */
    assert_false(entry()->coming);
    n2_says = TROUPE_OK;
    assert_int_equal(take(7, 0, 1), TROUPE_OK);
    assert_true(entry()->coming);
}

/* ---- who gives? ---- */

static void what_nobody_gives_is_not_taken(void **state)
{
    (void)state;
    n2_says = TROUPE_NOT_FOUND;
    assert_int_equal(take(UINT64_MAX, 0, 1), TROUPE_OK);
    assert_false(entry()->coming);
    assert_int_equal(resident(), 0);
    assert_int_equal(members_refused(&parts->members, REFUSED_TAKE), 1);
    assert_true(node_parts_logged(parts, "the owner did not confirm"));
    claims_tick(&node_all.ownership_part); /* the epoch that it told is not believed either */
    assert_non_null(node_parts_asked(parts, STORE_OWNERS));
    n2_says = TROUPE_OK;
    assert_int_equal(take(1, 0, 1), TROUPE_OK); /* its number counts for nothing */
    assert_true(entry()->coming);
}

static void only_a_run_in_the_store_gives(void **state)
{
    (void)state;
    struct node_info *n2 =
        members_node(&parts->members, nodes_find(&parts->members.nodes, troupe_bytes_of("n2")));
    n2->row_generation = 2;
    assert_int_equal(take(1, 0, 1), TROUPE_UNAVAILABLE);
    n2->row_generation = 1;
    n2->row_active = false;
    assert_int_equal(take(1, 0, 1), TROUPE_UNAVAILABLE);
    assert_false(entry()->coming);
}

static void only_the_giver_says_what_becomes_of_a_batch(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    uint64_t right = token;
    token = 0;
    assert_int_equal(given(1, 4), TROUPE_UNAVAILABLE);
    token = right + 1;
    assert_int_equal(given(1, 4), TROUPE_UNAVAILABLE);
    assert_int_equal(members_refused(&parts->members, REFUSED_GIVEN), 1);
    assert_true(entry()->coming);
    answer_questions(); /* it is asked again, and knows what to say */
    assert_int_equal(token, right);
    assert_int_equal(given(1, 4), TROUPE_OK);
    assert_serves();
}

static void a_giver_that_does_not_vouch_is_not_believed(void **state)
{
    (void)state;
    n2_says = TROUPE_UNIMPLEMENTED;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    assert_int_equal(given(1, 4), TROUPE_UNAVAILABLE);
    assert_true(entry()->coming);
}

/* The giver has given a batch up, could not say so, and gives the partition again. */
static void a_batch_that_is_over_makes_room(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 0), TROUPE_OK);
    assert_int_equal(take(2, 0, 0), TROUPE_UNAVAILABLE);
    assert_true(entry()->coming); /* the giver says that it is under way */
    n2_says = TROUPE_NOT_FOUND;
    assert_int_equal(take(3, 0, 0), TROUPE_UNAVAILABLE);
    assert_false(entry()->coming);
    n2_says = TROUPE_OK;
    assert_int_equal(take(4, 0, 0), TROUPE_OK);
    assert_true(entry()->coming);
}

static void a_batch_that_is_not_known_is_looked_up(void **state)
{
    (void)state;
    assert_int_equal(given(9, 4), TROUPE_OK);
    assert_int_equal(entry()->state, OWNERSHIP_FOREIGN);
    claims_tick(&node_all.ownership_part);
    assert_non_null(node_parts_asked(parts, STORE_OWNERS));
    assert_null(node_parts_asked(parts, STORE_CLAIM));
}

static int open_taking(void **state)
{
    n2_says = TROUPE_OK;
    token = 0;
    open_scenario(state);
    struct node_info *n2 = members_node(&parts->members, node_parts_neighbour(parts, "n2"));
    n2->row_active = true;
    n2->row_generation = 1;
    return 0;
}

static void a_part_of_a_batch_goes_with_its_giver(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 0), TROUPE_OK);
    uint32_t n2 = nodes_find(&parts->members.nodes, troupe_bytes_of("n2"));
    incoming_lost_giver(&handoffs, n2, 1); /* runs before this one */
    assert_true(entry()->coming);
    incoming_lost_giver(&handoffs, n2, 2);
    assert_false(entry()->coming);
    assert_int_equal(entry()->state, OWNERSHIP_FOREIGN);
    assert_int_equal(resident(), 0);
    assert_int_equal(handoff_totals(&handoffs)->dropped, 1);
}

static void an_epoch_below_the_stores_makes_no_owner(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    ownership_sure(&parts->ownership, node_all_partition(&node_all, "a"), 5); /* the map has come */
    assert_int_equal(given(1, 4), TROUPE_OK);
    assert_int_equal(entry()->state, OWNERSHIP_WANTED); /* the store is asked whose it is */
    assert_int_equal(resident(), 0);
}

/* The giver has gone after the whole batch had come: the store says whose it is. */
static void orphaned(bool ours)
{
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    incoming_lost_giver(&handoffs, nodes_find(&parts->members.nodes, troupe_bytes_of("n2")), 2);
    assert_int_equal(entry()->orphan, ORPHAN_SURE);
    assert_int_equal(resident(), 1);
    claims_tick_orphans(&node_all.ownership_part);
    struct store_request *r = node_parts_asked(parts, STORE_CLAIM);
    assert_non_null(r);
    assert_int_equal(r->u.claim.partition_ids_n, 1);
    struct store_claimed claimed = {
        .partition_id = node_all_partition(&node_all, "a"), .epoch = 4, .epoch_prev = 4};
    r->u.claim.claimed = &claimed;
    r->u.claim.claimed_n = ours;
    node_parts_answer(parts, r, 0);
    handoff_tick(&handoffs);
    assert_int_equal(entry()->orphan, ORPHAN_NONE);
    assert_false(incoming_has_whole(&handoffs));
}

static void an_orphan_that_was_moved_to_us_is_right(void **state)
{
    (void)state;
    orphaned(true);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    assert_serves();
}

static void an_orphan_that_was_not_moved_is_dropped(void **state)
{
    (void)state;
    orphaned(false);
    assert_int_equal(entry()->state, OWNERSHIP_FOREIGN);
    assert_int_equal(resident(), 0);
}

/* Many things want a partition after claims_stop: a failed claim, the map, a giver's message. */
static void a_stopping_node_claims_only_orphans(void **state)
{
    (void)state;
    struct ownership_part *st = &node_all.ownership_part;
    uint32_t orphan = node_all_partition(&node_all, "a"), failed = orphan ^ 1, heard = orphan ^ 2;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    incoming_lost_giver(&handoffs, nodes_find(&parts->members.nodes, troupe_bytes_of("n2")), 2);
    ownership_want(&parts->ownership, failed);
    st->claims_begun = st->members->map_known = true;
    st->sweep_ns = UINT64_MAX;
    claims_tick(st);
    struct store_request *r = node_parts_asked(parts, STORE_CLAIM);
    assert_non_null(r);
    assert_int_equal(parts->ownership.entries[failed].state, OWNERSHIP_CLAIMING);

    claims_stop(st);
    node_parts_answer(parts, r, TROUPE_EUNAVAILABLE);
    ownership_want(&parts->ownership, heard);
    node_parts_pass(parts, 1000);
    claims_tick_orphans(st);
    r = node_parts_asked(parts, STORE_CLAIM);
    assert_non_null(r);
    assert_int_equal(r->u.claim.partition_ids_n, 1);
    assert_int_equal(r->u.claim.partition_ids[0], orphan);
    assert_int_equal(parts->ownership.in[OWNERSHIP_WANTED], 0);
    node_parts_answer(parts, r, 0);
}

static void the_map_is_read_when_the_giver_stays_silent(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
    node_parts_pass(parts, 9000);
    handoff_tick(&handoffs);
    claims_tick(&node_all.ownership_part);
    assert_null(node_parts_asked(parts, STORE_OWNERS));
    node_parts_pass(parts, 2000);
    handoff_tick(&handoffs);
    claims_tick(&node_all.ownership_part);
    assert_non_null(node_parts_asked(parts, STORE_OWNERS));
    assert_int_equal(resident(), 1); /* it may be ours */
}

static void a_batch_whose_parts_stop_coming_is_dropped(void **state)
{
    (void)state;
    assert_int_equal(take(1, 0, 0), TROUPE_OK);
    node_parts_pass(parts, 29000);
    handoff_tick(&handoffs);
    assert_int_equal(resident(), 1);
    node_parts_pass(parts, 2000);
    handoff_tick(&handoffs);
    assert_int_equal(resident(), 0);
    assert_false(entry()->coming);
}

static void unsaved_changes_that_cannot_be_kept_are_refused(void **state)
{
    (void)state;
    assert_int_equal(take_kind(1, 0, 1, "a", "ghost", 2).status, TROUPE_OK); /* the store has it */
    assert_int_equal(take_kind(2, 0, 1, "b", "ghost", 1).status, TROUPE_RESOURCE_EXHAUSTED);
}

static void nothing_is_taken_that_is_ours_or_for_another_run(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    assert_int_equal(take(1, 0, 1), TROUPE_FAILED_PRECONDITION);
    assert_int_equal(entry()->state, OWNERSHIP_OWNED);
    parts->self.generation = 2;
    assert_int_equal(take(2, 0, 1), TROUPE_NOT_FOUND);
    parts->self.generation = 1;
    parts->self.draining = true;
    assert_int_equal(take_kind(3, 0, 1, "b", NULL, 2).status, TROUPE_UNAVAILABLE);
}

static void a_node_that_lacks_a_kind_takes_nothing(void **state)
{
    (void)state;
    struct store_node holder = {.name = "holder", .generation = 1, .kinds = "1;ghost:0,note:0"};
    kinds_renewed(
        &parts->kinds,
        &(struct store_renew){.kinds_open = "ghost:0,note:0", .others = &holder, .others_n = 1});
    assert_int_equal(take(1, 0, 1), TROUPE_UNAVAILABLE);
    kinds_renewed(&parts->kinds, &(struct store_renew){.kinds_open = "note:0"});
    assert_int_equal(take(1, 0, 1), TROUPE_OK);
}

#define TAKING(name) cmocka_unit_test_setup_teardown(name, open_taking, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TAKING(a_batch_that_is_given_serves_at_once),
        TAKING(node_parts_come_in_order_or_are_refused),
        TAKING(a_batch_with_missing_parts_is_not_taken_for_given),
        TAKING(what_the_giver_keeps_is_forgotten_for_good),
        TAKING(what_nobody_gives_is_not_taken),
        TAKING(only_a_run_in_the_store_gives),
        TAKING(only_the_giver_says_what_becomes_of_a_batch),
        TAKING(a_giver_that_does_not_vouch_is_not_believed),
        TAKING(a_batch_that_is_over_makes_room),
        TAKING(a_batch_that_is_not_known_is_looked_up),
        TAKING(a_part_of_a_batch_goes_with_its_giver),
        TAKING(an_epoch_below_the_stores_makes_no_owner),
        TAKING(an_orphan_that_was_moved_to_us_is_right),
        TAKING(an_orphan_that_was_not_moved_is_dropped),
        TAKING(a_stopping_node_claims_only_orphans),
        TAKING(the_map_is_read_when_the_giver_stays_silent),
        TAKING(a_batch_whose_parts_stop_coming_is_dropped),
        TAKING(unsaved_changes_that_cannot_be_kept_are_refused),
        TAKING(nothing_is_taken_that_is_ours_or_for_another_run),
        TAKING(a_node_that_lacks_a_kind_takes_nothing),
    };
    return cmocka_run_group_tests_name("handoff in", tests, NULL, NULL);
}

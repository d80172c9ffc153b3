/* What a node may serve, on a store that is the test: it registers, renews, claims, is fenced,
 * reads the map, evicts. Each scenario answers what is asked, and looks at what follows. */
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct ownership_part *const st = &node_all.ownership_part;

/* What node/runtime/life.c does with each step of a node that neither stops nor fails. */
static void tick(void)
{
    renew_tick(st);
    promise_tick(st);
    if (!parts->lease.held) {
        register_tick(st);
        return;
    }
    claims_tick(st);
    failover_tick(st);
}

/* What is asked in this moment. */
static struct store_request *ask(enum store_op op)
{
    tick();
    return node_parts_asked(parts, op);
}

static int close_scenario(void **state)
{
    (void)state;
    node_all_close(&node_all);
    return 0;
}

/* ---- a node by itself: registering ---- */

static void answer_register(struct store_request *r, uint64_t generation)
{
    assert_non_null(r);
    r->u.reg.generation = generation;
    r->u.reg.joined = generation;
    snprintf(r->u.reg.cluster_uid, sizeof r->u.reg.cluster_uid, "a-cluster");
    node_parts_answer(parts, r, 0);
}

static void answer_renewal(const struct store_node *others, size_t n)
{
    struct store_request *r = ask(STORE_RENEW);
    assert_non_null(r);
    r->u.renew.kinds_open = "note:0";
    r->u.renew.others = (struct store_node *)(uintptr_t)others;
    r->u.renew.others_n = n;
    node_parts_answer(parts, r, 0);
}

/* The answer to a claim: all that was asked for, but for one partition. */
static void answer_claim(struct store_request *r, uint32_t but, uint64_t epoch)
{
    struct store_claim *c = &r->u.claim;
    c->claimed = arena_calloc(r->arena, c->partition_ids_n, sizeof *c->claimed);
    for (size_t i = 0; i < c->partition_ids_n; i++) {
        if (c->partition_ids[i] != but)
            c->claimed[c->claimed_n++] = (struct store_claimed){
                .partition_id = c->partition_ids[i], .epoch = epoch, .epoch_prev = epoch - 1};
    }
    node_parts_answer(parts, r, 0);
}

static void registered(void)
{
    node_all_open(&node_all, false);
    answer_register(ask(STORE_REGISTER), 7);
    answer_renewal(NULL, 0);
}

static void a_node_registers_renews_and_claims(void **state)
{
    (void)state;
    node_all_open(&node_all, false);
    struct store_request *r = ask(STORE_REGISTER);
    assert_string_equal(r->u.reg.name, "n1");
    assert_int_equal(r->u.reg.ttl_ms, 5000);
    answer_register(r, 7);
    assert_true(parts->lease.held);
    assert_int_equal(parts->self.generation, 7);
    assert_null(ask(STORE_CLAIM)); /* it is not known yet which kinds are open */
    answer_renewal(NULL, 0);
    r = ask(STORE_CLAIM);
    assert_int_equal(r->u.claim.generation, 7);
    assert_int_equal(r->u.claim.partition_ids_n, TEST_PARTITIONS);
    assert_false(claims_are_settled(st));
    answer_claim(r, UINT32_MAX, 1);
    assert_int_equal(ownership_held(&parts->ownership), TEST_PARTITIONS);
    assert_true(claims_are_settled(st));
    assert_null(ask(STORE_CLAIM));
}

/* Grants claims until none is left. Returns how many there were. */
static unsigned grant_claims(void)
{
    unsigned n = 0;
    for (struct store_request *r; (r = ask(STORE_CLAIM)) != NULL; n++)
        answer_claim(r, UINT32_MAX, 1);
    return n;
}

static void a_claim_that_fails_is_sent_again(void **state)
{
    (void)state;
    registered();
    node_parts_answer(parts, ask(STORE_CLAIM), TROUPE_EUNAVAILABLE);
    assert_null(ask(STORE_CLAIM)); /* not at once */
    node_parts_pass(parts, 100);
    assert_int_equal(grant_claims(), 2);
    assert_int_equal(ownership_held(&parts->ownership), TEST_PARTITIONS);
}

static void claims_grow_again_after_an_outage(void **state)
{
    (void)state;
    registered();
    for (int failed_n = 0; failed_n < 12; node_parts_pass(parts, 100)) {
        struct store_request *r = ask(STORE_CLAIM);
        failed_n += r != NULL;
        if (r != NULL)
            node_parts_answer(parts, r, TROUPE_EUNAVAILABLE);
    }
    node_parts_pass(parts, 2 * STORE_RETRY_MS_MAX);
    assert_in_range(grant_claims(), 1, 10);
    assert_int_equal(ownership_held(&parts->ownership), TEST_PARTITIONS);
    assert_int_equal(st->claim_limit, 0);
}

static void answer_busy(const struct store_node *holder)
{
    struct store_request *r = ask(STORE_REGISTER);
    assert_non_null(r);
    r->u.reg.holder = *holder;
    node_parts_answer(parts, r, TROUPE_EBUSY);
}

static void a_name_that_is_renewed_is_taken(void **state)
{
    (void)state;
    struct store_node holder = {
        .name = "n1", .addr = "elsewhere:7700", .gossip = "", .generation = 3, .ttl_ms = 5000};
    node_all_open(&node_all, false);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(parts->heard.failure, 0);
        holder.renew_seq++;
        answer_busy(&holder);
        node_parts_pass(parts, 500);
    }
    assert_int_equal(parts->heard.failure, TROUPE_EBUSY);
    assert_non_null(strstr(parts->heard.why, "elsewhere:7700"));
}

/* The old primary, the promoted standby, and a failover to a standby that lags further. */
static void a_renewal_number_that_goes_back_is_no_renewal(void **state)
{
    (void)state;
    struct store_node holder = {
        .name = "n1", .addr = "", .gossip = "", .generation = 3, .renew_seq = 9, .ttl_ms = 5000};
    node_all_open(&node_all, false);
    for (int i = 0; i < 3; i++) {
        holder.renew_seq--;
        answer_busy(&holder);
        node_parts_pass(parts, 500);
    }
    assert_int_equal(parts->heard.failure, 0);
}

static void a_run_that_has_ended_is_superseded(void **state)
{
    (void)state;
    const struct store_node holder = {.name = "n1",
                                      .addr = "",
                                      .gossip = "",
                                      .generation = 3,
                                      .renew_seq = 9,
                                      .ttl_ms = 5000,
                                      .fate = STORE_FATE_BURIED};
    node_all_open(&node_all, false);
    assert_false(ask(STORE_REGISTER)->u.reg.supersede);
    answer_busy(&holder);
    struct store_request *r = ask(STORE_REGISTER);
    assert_true(r->u.reg.supersede && r->u.reg.former_gone);
    assert_int_equal(r->u.reg.supersede_generation, 3);
    assert_int_equal(r->u.reg.supersede_renew_seq, 9);
}

/* While this run could not ask, the other may have been cut off like it, and may serve on. */
static void silence_that_nobody_watched_does_not_free_a_name(void **state)
{
    (void)state;
    const struct store_node holder = {.name = "n1",
                                      .addr = "",
                                      .gossip = "",
                                      .generation = 3,
                                      .renew_seq = 9,
                                      .ttl_ms = 5000,
                                      .expired = true};
    node_all_open(&node_all, false);
    answer_busy(&holder);
    node_parts_pass(parts, 6000); /* the store does not answer */
    answer_busy(&holder);
    for (int i = 0; i < 10; i++) {
        node_parts_pass(parts, 500);
        struct store_request *r = ask(STORE_REGISTER);
        assert_false(r->u.reg.supersede);
        r->u.reg.holder = holder;
        node_parts_answer(parts, r, TROUPE_EBUSY);
    }
    assert_true(ask(STORE_REGISTER)->u.reg.supersede);
}

/* ---- losing ---- */

static void serving(void)
{
    registered();
    answer_claim(ask(STORE_CLAIM), UINT32_MAX, 1);
    parts->self.phase = RUNTIME_SERVING;
}

static void a_fenced_renewal_is_told(void **state)
{
    (void)state;
    serving();
    node_parts_pass(parts, 1000);
    node_parts_answer(parts, ask(STORE_RENEW), TROUPE_EFENCED);
    assert_int_equal(parts->heard.evicted, 1);
    ownership_part_end(st); /* as life.c does */
    assert_false(parts->lease.held);
    assert_int_equal(ownership_held(&parts->ownership), 0);
    assert_non_null(ask(STORE_REGISTER));
}

static void a_fenced_partition_is_claimed_anew(void **state)
{
    (void)state;
    serving();
    claims_fenced(st, 9, false);
    assert_false(ownership_is_held(&parts->ownership, 9));
    assert_int_equal(parts->ownership.entries[9].kept, 0);
    assert_int_equal(ownership_held(&parts->ownership), TEST_PARTITIONS - 1);
    struct store_request *r = ask(STORE_CLAIM);
    assert_int_equal(r->u.claim.partition_ids_n, 1);
    assert_int_equal(r->u.claim.partition_ids[0], 9);
    answer_claim(r, UINT32_MAX, 4);
    assert_int_equal(parts->ownership.entries[9].epoch, 4);
    assert_true(ownership_is_owned(&parts->ownership, 9));
}

static void an_answer_of_a_server_that_was_succeeded_counts_for_nothing(void **state)
{
    (void)state;
    registered();
    parts->self.server = 2;
    parts->self.timeline_known = true;
    struct store_request *r = ask(STORE_CLAIM);
    r->server = 1;
    r->error = 0;
    ownership_part_judge_answer(st, r);
    assert_int_equal(r->error, TROUPE_EOUTCOME);
    node_parts_answer(parts, r, r->error);
    assert_int_equal(ownership_held(&parts->ownership), 0);
    assert_int_equal(parts->heard.claim_unsure, 1);
}

static void a_success_completes_the_timeline_of_a_failure(void **state)
{
    (void)state;
    node_all_open(&node_all, false);
    struct store_request r = {
        .op = STORE_REGISTER, .error = TROUPE_EUNAVAILABLE, .server = 1, .timeline = 1};
    ownership_part_judge_answer(st, &r);
    r.error = 0;
    r.timeline = 3;
    ownership_part_judge_answer(st, &r);
    assert_int_equal(parts->self.timeline, 3);
    assert_int_equal(parts->heard.failed_over, 0);
}

/* The answer comes from a server that has succeeded the one before. */
static void judge_as_of_a_later_server(struct store_request *r)
{
    parts->self.server = 1;
    parts->self.timeline_known = true;
    r->server = r->timeline = 2;
    r->error = 0;
    ownership_part_judge_answer(st, r);
    assert_int_equal(r->error, 0);
    assert_int_equal(parts->heard.failed_over, 1);
}

static void what_was_claimed_before_a_failover_is_claimed_again(void **state)
{
    (void)state;
    registered();
    struct store_request *r = ask(STORE_CLAIM);
    judge_as_of_a_later_server(r);
    answer_claim(r, UINT32_MAX, 1);
    assert_int_equal(ownership_held(&parts->ownership), 0);
    assert_int_equal(parts->ownership.in[OWNERSHIP_WANTED], TEST_PARTITIONS);
    assert_int_equal(parts->heard.claim_unsure, 1);
}

/* ---- the map ---- */

/* All are n1's at epoch 1 but this one, which is n2's at epoch 5. */
static void fill_map(struct store_request *r, uint32_t of_n2)
{
    assert_non_null(r);
    struct store_owners *map = &r->u.owners;
    map->nodes = arena_calloc(r->arena, 2, sizeof *map->nodes);
    map->nodes_n = 2;
    map->nodes[0] = (struct store_node){.name = "n1", .addr = "n1:client", .generation = 7};
    map->nodes[1] = (struct store_node){.name = "n2", .addr = "n2:client", .generation = 2};
    map->owners = arena_calloc(r->arena, TEST_PARTITIONS, sizeof *map->owners);
    map->owners_n = TEST_PARTITIONS;
    for (uint32_t partition_id = 0; partition_id < TEST_PARTITIONS; partition_id++)
        map->owners[partition_id] =
            partition_id == of_n2 ? (struct store_owner){.epoch = 5, .generation = 2, .node = 1}
                                  : (struct store_owner){.epoch = 1, .generation = 7};
}

static void answer_map(struct store_request *r, uint32_t of_n2)
{
    fill_map(r, of_n2);
    node_parts_answer(parts, r, 0);
}

static void who_has_a_partition_that_was_not_won_tells_the_map(void **state)
{
    (void)state;
    registered();
    answer_claim(ask(STORE_CLAIM), 5, 1);
    assert_int_equal(parts->ownership.entries[5].state, OWNERSHIP_FOREIGN);
    struct store_request *r = ask(STORE_OWNERS);
    assert_false(claims_are_settled(st)); /* the node could not tell callers where to go */
    answer_map(r, 5);
    assert_true(claims_are_settled(st));
    const struct ownership_entry *e = &parts->ownership.entries[5];
    assert_int_equal(e->epoch, 5);
    assert_string_equal(members_node(&parts->members, e->node)->name, "n2");
    assert_int_equal(ownership_held(&parts->ownership), TEST_PARTITIONS - 1);
    assert_null(ask(STORE_OWNERS));
}

static void a_recheck_confirms_what_is_ours_and_drops_what_is_not(void **state)
{
    (void)state;
    serving();
    ownership_part_recheck(st);
    node_parts_pass(parts, 1);
    answer_map(ask(STORE_OWNERS), 3);
    assert_int_equal(parts->heard.confirmed, TEST_PARTITIONS - 1);
    assert_int_equal(parts->heard.rechecked, 1);
    assert_false(ownership_is_held(&parts->ownership, 3));
    assert_true(ownership_is_owned(&parts->ownership, 4));
}

/* It has been somebody else's in between. */
static void a_recheck_drops_what_is_ours_by_another_epoch(void **state)
{
    (void)state;
    serving();
    ownership_part_recheck(st);
    node_parts_pass(parts, 1);
    struct store_request *r = ask(STORE_OWNERS);
    fill_map(r, UINT32_MAX);
    r->u.owners.owners[8].epoch = 3;
    node_parts_answer(parts, r, 0);
    assert_int_equal(parts->heard.confirmed, TEST_PARTITIONS - 1);
    assert_false(ownership_is_held(&parts->ownership, 8));
}

/* The store may execute it late: then the partitions are this node's, and nobody has told it. */
static void the_map_is_read_again_when_a_lost_claim_is_over(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, true);
    node_parts_build_ring(parts);
    claims_ring_changed(st);
    node_parts_answer(parts, ask(STORE_CLAIM), TROUPE_EOUTCOME);
    assert_true(claims_are_in_doubt(st));
    answer_map(ask(STORE_OWNERS), UINT32_MAX);
    node_parts_pass(parts, 14000);
    assert_null(ask(STORE_OWNERS));
    node_parts_pass(parts, 1000);
    assert_non_null(ask(STORE_OWNERS));
    assert_false(claims_are_in_doubt(st));
}

static void a_map_from_before_the_recheck_ends_nothing(void **state)
{
    (void)state;
    serving();
    claims_want_map(st);
    struct store_request *r = ask(STORE_OWNERS);
    node_parts_pass(parts, 1);
    ownership_part_recheck(st);
    answer_map(r, UINT32_MAX);
    assert_int_equal(parts->heard.rechecked, 0);
    assert_true(ownership_part_is_rechecking(st));
}

/* ---- the sweep ---- */

enum { BLOCKED_PARTITION_ID = 9, FREED_PARTITION_ID = 5 };

/* Answers that BLOCKED_PID waits for a hold. Grants the other partitions. */
static void answer_with_a_wait(struct store_request *r)
{
    struct store_claim *c = &r->u.claim;
    c->awaited = arena_calloc(r->arena, 1, sizeof *c->awaited);
    c->awaited[0] = (struct store_awaited){
        .partition_id = BLOCKED_PARTITION_ID, .epoch = 1, .owner = "n2", .hold = 1};
    for (size_t i = 0; i < c->partition_ids_n; i++)
        c->awaited_n += c->partition_ids[i] == BLOCKED_PARTITION_ID;
    answer_claim(r, BLOCKED_PARTITION_ID, 2);
}

static bool asks_for(const struct store_request *r, uint32_t partition_id)
{
    for (size_t i = 0; i < r->u.claim.partition_ids_n; i++) {
        if (r->u.claim.partition_ids[i] == partition_id)
            return true;
    }
    return false;
}

/* FREED_PID becomes free unnoticed, while the claim of BLOCKED_PID is retried. Each of these claims
 * takes `answer_ms`, and fails with `error` if that is not 0. */
static void assert_sweep_comes(uint32_t answer_ms, int error)
{
    registered();
    answer_claim(ask(STORE_CLAIM), FREED_PARTITION_ID, 1);
    parts->self.phase = RUNTIME_SERVING;
    answer_map(ask(STORE_OWNERS), FREED_PARTITION_ID);
    claims_fenced(st, BLOCKED_PARTITION_ID, false);
    for (uint64_t until_ns = parts->fx.now.mono_ns + 4000 * NS_PER_MS;
         !ownership_is_held(&parts->ownership, FREED_PARTITION_ID);) {
        assert_true(parts->fx.now.mono_ns < until_ns);
        struct store_request *r = ask(STORE_CLAIM);
        node_parts_pass(parts, answer_ms);
        tick();
        if (r != NULL && error != 0 && asks_for(r, BLOCKED_PARTITION_ID))
            node_parts_answer(parts, r, error);
        else if (r != NULL)
            answer_with_a_wait(r);
    }
}

static void a_waiting_claim_does_not_postpone_the_sweep(void **state)
{
    (void)state;
    assert_sweep_comes(10, 0);
}

static void a_failing_claim_does_not_block_the_sweep(void **state)
{
    (void)state;
    assert_sweep_comes(300, TROUPE_EUNAVAILABLE);
}

/* The map names an earlier run of n2. Then a node that has missed that run's end names n2. */
static void late_gossip_does_not_hide_a_free_partition_from_the_sweep(void **state)
{
    (void)state;
    registered();
    answer_claim(ask(STORE_CLAIM), FREED_PARTITION_ID, 1);
    parts->self.phase = RUNTIME_SERVING;
    struct store_request *r = ask(STORE_OWNERS);
    fill_map(r, FREED_PARTITION_ID);
    r->u.owners.owners[FREED_PARTITION_ID].generation--;
    node_parts_answer(parts, r, 0);
    uint32_t n2 = nodes_find(&parts->members.nodes, troupe_bytes_of("n2"));
    members_node(&parts->members, n2)->row_active = true;
    assert_true(claims_learn(st, FREED_PARTITION_ID,
                             parts->ownership.entries[FREED_PARTITION_ID].epoch, n2, true));
    node_parts_pass(parts, 2000);
    r = ask(STORE_CLAIM);
    assert_non_null(r);
    assert_true(asks_for(r, FREED_PARTITION_ID));
}

static void locked_rows_block_only_their_own_partitions(void **state)
{
    (void)state;
    unsigned failed_n = 0;
    registered();
    for (int i = 0; ownership_held(&parts->ownership) < TEST_PARTITIONS - 2; i++) {
        assert_true(i < 1000 && failed_n <= 20);
        struct store_request *r = ask(STORE_CLAIM);
        if (r == NULL) {
            node_parts_pass(parts, 100);
        } else if (asks_for(r, BLOCKED_PARTITION_ID) || asks_for(r, 200)) {
            failed_n++;
            node_parts_answer(parts, r, TROUPE_EUNAVAILABLE);
        } else {
            answer_claim(r, UINT32_MAX, 1);
        }
    }
}

/* ---- other nodes ---- */

static const struct store_node silent = {.name = "n2",
                                         .addr = "n2:client",
                                         .gossip = "",
                                         .generation = 2,
                                         .renew_seq = 40,
                                         .ttl_ms = 5000,
                                         .expired = true};

/* A renewal a second, each with n2's row. */
static void watch(struct store_node *n2, int seconds, bool it_renews)
{
    for (int i = 0; i < seconds; i++) {
        node_parts_pass(parts, 1000);
        n2->renew_seq += it_renews;
        n2->expired = !it_renews;
        answer_renewal(n2, 1);
    }
}

static void a_node_that_is_silent_for_its_ttl_is_evicted(void **state)
{
    (void)state;
    struct store_node n2 = silent;
    serving();
    watch(&n2, 10, true);
    assert_null(ask(STORE_EVICT));
    watch(&n2, 4, false);
    assert_null(ask(STORE_EVICT));
    watch(&n2, 2, false);
    struct store_request *r = ask(STORE_EVICT);
    assert_non_null(r);
    assert_string_equal(r->u.evict.target, "n2");
    assert_int_equal(r->u.evict.target_generation, 2);
    assert_int_equal(r->u.evict.target_renew_seq, n2.renew_seq);
    assert_int_equal(r->u.evict.why, STORE_EVICT_SILENT);
    r->u.evict.evicted = true;
    node_parts_answer(parts, r, 0);
    assert_int_equal(parts->heard.member_gone, 1);
    assert_true(node_parts_logged(parts, "evicted a node"));
}

static void silence_while_the_store_is_away_does_not_count(void **state)
{
    (void)state;
    struct store_node n2 = silent;
    serving();
    watch(&n2, 2, true);
    for (int i = 0; i < 8; i++) {
        node_parts_pass(parts, 1000);
        node_parts_answer(parts, ask(STORE_RENEW), TROUPE_EUNAVAILABLE);
    }
    watch(&n2, 5, false);
    assert_null(ask(STORE_EVICT));
    watch(&n2, 1, false);
    assert_non_null(ask(STORE_EVICT));
}

/* The new server's copy may lack the last renewals. */
static void silence_from_before_a_failover_does_not_count(void **state)
{
    (void)state;
    struct store_node n2 = silent;
    serving();
    watch(&n2, 2, true);
    watch(&n2, 4, false);
    claims_want_map(st);
    struct store_request *r = ask(STORE_OWNERS);
    judge_as_of_a_later_server(r);
    answer_map(r, UINT32_MAX);
    watch(&n2, 5, false);
    assert_null(ask(STORE_EVICT));
    watch(&n2, 1, false);
    assert_non_null(ask(STORE_EVICT));
}

/* It may serve on promises of others until it has seen this node's row. The answer to one renewal
 * may have been lost on the way to it, so two tell that it has. */
static void a_node_that_may_not_know_us_is_given_longer(void **state)
{
    (void)state;
    struct store_node n2 = silent;
    n2.outage_ms = 20000;
    node_all_open(&node_all, false);
    answer_register(ask(STORE_REGISTER), 7);
    answer_renewal(&n2, 1);
    answer_claim(ask(STORE_CLAIM), UINT32_MAX, 1);
    parts->self.phase = RUNTIME_SERVING;
    watch(&n2, 1, true);
    watch(&n2, 10, false);
    assert_null(ask(STORE_EVICT));
    watch(&n2, 1, true);
    watch(&n2, 5, false);
    assert_non_null(ask(STORE_EVICT));
}

static void a_promise_is_given_only_when_the_store_is_away(void **state)
{
    (void)state;
    struct store_node n2 = silent;
    Troupe__Peer__Promise p = TROUPE__PEER__PROMISE__INIT;
    p.from = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t) "n2", .len = 2};
    p.from_generation = 2;
    p.ttl_ms = 5000;
    serving();
    assert_int_equal(promise_asked(st, &p).status, TROUPE_NOT_FOUND);
    n2.outage_ms = 600000;
    watch(&n2, 1, true);
    assert_int_equal(promise_asked(st, &p).status, TROUPE_FAILED_PRECONDITION);
    node_parts_pass(parts, 1000);
    node_parts_answer(parts, ask(STORE_RENEW), TROUPE_EUNAVAILABLE);
    assert_int_equal(promise_asked(st, &p).status, TROUPE_OK);
    p.ttl_ms = n2.outage_ms; /* n2 asks for a lease at a time, whoever else does not */
    assert_int_equal(promise_asked(st, &p).status, TROUPE_FAILED_PRECONDITION);
    p.from_generation = 1;
    assert_int_equal(promise_asked(st, &p).status, TROUPE_NOT_FOUND);
}

#define SCENARIO(name) cmocka_unit_test_teardown(name, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_node_registers_renews_and_claims),
        SCENARIO(a_claim_that_fails_is_sent_again),
        SCENARIO(a_name_that_is_renewed_is_taken),
        SCENARIO(a_renewal_number_that_goes_back_is_no_renewal),
        SCENARIO(a_run_that_has_ended_is_superseded),
        SCENARIO(silence_that_nobody_watched_does_not_free_a_name),
        SCENARIO(a_fenced_renewal_is_told),
        SCENARIO(a_fenced_partition_is_claimed_anew),
        SCENARIO(an_answer_of_a_server_that_was_succeeded_counts_for_nothing),
        SCENARIO(what_was_claimed_before_a_failover_is_claimed_again),
        SCENARIO(a_success_completes_the_timeline_of_a_failure),
        SCENARIO(who_has_a_partition_that_was_not_won_tells_the_map),
        SCENARIO(a_recheck_confirms_what_is_ours_and_drops_what_is_not),
        SCENARIO(a_recheck_drops_what_is_ours_by_another_epoch),
        SCENARIO(the_map_is_read_again_when_a_lost_claim_is_over),
        SCENARIO(a_map_from_before_the_recheck_ends_nothing),
        SCENARIO(a_waiting_claim_does_not_postpone_the_sweep),
        SCENARIO(a_failing_claim_does_not_block_the_sweep),
        SCENARIO(late_gossip_does_not_hide_a_free_partition_from_the_sweep),
        SCENARIO(locked_rows_block_only_their_own_partitions),
        SCENARIO(claims_grow_again_after_an_outage),
        SCENARIO(a_node_that_is_silent_for_its_ttl_is_evicted),
        SCENARIO(silence_while_the_store_is_away_does_not_count),
        SCENARIO(silence_from_before_a_failover_does_not_count),
        SCENARIO(a_node_that_may_not_know_us_is_given_longer),
        SCENARIO(a_promise_is_given_only_when_the_store_is_away),
    };
    return cmocka_run_group_tests_name("standing", tests, NULL, NULL);
}

/* Where a call goes: to the entity here, to the node that owns it, to a kind of the node's own, or
 * it waits; and what its caller is told. */
#include "cluster/protocol.h"
#include "node/routing/routing.h"
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct router router;
static int own_calls;

static void answer_own(void *owner, struct message *m)
{
    assert_ptr_equal(owner, &own_calls);
    own_calls++;
    request_finish(&parts->calls, m, TROUPE_OK, troupe_bytes_of("own"), troupe_bytes_of(""));
}

static const struct system_kind one = {.name = "$one", .call = answer_own},
                                two = {.name = "$two", .call = answer_own},
                                spare = {.name = "$spare", .call = answer_own};

static int open_scenario(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, true);
    own_calls = 0;
    router = (struct router){
        .self = &parts->self,
        .fx = &parts->fx,
        .view = &parts->view,
        .calls = &parts->calls,
        .kinds = &parts->kinds,
        .peers = &parts->peers,
        .members = &parts->members,
        .workers = &node_all.workers,
        .entities = &node_all.entities,
        .ownership_part = &node_all.ownership_part,
        .topics = &node_all.topics,
        .ownership = &parts->ownership,
    };
    route_init(&router);
    route_own_kind(&router, 0, &one, &own_calls);
    route_own_kind(&router, 1, &two, &own_calls);
    route_own_kind(&router, 2, &spare, &own_calls);
    route_retry(&router); /* the kinds have opened */
    return 0;
}

static int close_scenario(void **state)
{
    (void)state;
    route_close(&router);
    node_all_close(&node_all);
    return 0;
}

static struct node_all_call *call(const char *kind, const char *id, const char *method)
{
    struct node_all_call *c = node_all_call(&node_all, kind, id, method, troupe_bytes(NULL, 0));
    request_accept(&router, &c->request);
    return c;
}

static struct node_all_call *read_note(const char *id)
{
    return call("note", id, "read");
}

static void assert_refused(const struct node_all_call *c, enum troupe_status status,
                           const char *why)
{
    const struct rpc_result *result = node_all_result(&node_all, c);
    assert_non_null(result);
    assert_int_equal(result->status, status);
    char text[600];
    snprintf(text, sizeof text, "%.*s", (int)result->message.len,
             (const char *)result->message.data);
    if (strstr(text, why) == NULL)
        fail_msg("'%s' does not say '%s'", text, why);
}

/* n2 owns the partition of that note. */
static uint32_t give_away(const char *id)
{
    uint32_t n2 = node_parts_neighbour(parts, "n2");
    ownership_learn(&parts->ownership, node_all_partition(&node_all, id), 3, n2);
    return n2;
}

static void a_call_for_our_partition_runs_here(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    struct node_all_call *c = read_note("a");
    assert_null(node_all_result(&node_all, c)); /* the entity is to be loaded first */
    node_all_load_new(&node_all);
    const struct rpc_result *result = node_all_result(&node_all, c);
    assert_int_equal(result->status, TROUPE_OK);
    assert_int_equal(result->payload.len, 16);
    assert_null(result->owner);
    forward_flush(&router);
    assert_null(node_parts_peer(parts));
}

static void a_call_for_another_nodes_partition_goes_there(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *c = read_note("a");
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_string_equal(peer->address, "n2:peer");
    assert_int_equal(peer->rpc.hops, 1);
    assert_true(peer->rpc.timeout_ms < 2000);
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].id, troupe_bytes_of("a")));
    assert_null(node_all_result(&node_all, c));
    node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("there"));
    const struct rpc_result *result = node_all_result(&node_all, c);
    assert_int_equal(result->status, TROUPE_OK);
    assert_true(troupe_bytes_equal(result->payload, troupe_bytes_of("there")));
    assert_true(troupe_bytes_equal(result->owner->node, troupe_bytes_of("n2")));
    assert_true(troupe_bytes_equal(result->owner->address, troupe_bytes_of("n2:client")));
    assert_int_equal(forward_count(&router), 1);
}

static void calls_of_one_request_for_one_node_go_together(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *c = node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
    struct rpc_call both[] = {c->call, c->call};
    c->rpc.calls = both;
    c->rpc.calls_n = 2;
    assert_int_equal(runtime_request_init(&c->request, &c->arena, &c->rpc), 0);
    request_accept(&router, &c->request);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_int_equal(peer->rpc.calls_n, 2);
    assert_null(node_parts_peer(parts));
    node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("x"));
    assert_int_equal(node_all_result(&node_all, c)[1].status, TROUPE_OK);
}

static void requests_of_one_turn_stay_independent(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *c[2];
    struct runtime_peer_request *peer[2];
    for (uint32_t i = 0; i < 2; i++) {
        c[i] = node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
        c[i]->rpc.client = 77 + i;
        c[i]->rpc.caller = troupe_bytes_of(i == 0 ? "ann" : "bob");
        c[i]->rpc.timeout_ms = 1000 << i;
        request_accept(&router, &c[i]->request);
    }
    forward_flush(&router);
    for (uint32_t i = 0; i < 2; i++) {
        peer[i] = node_parts_peer(parts);
        assert_int_equal(peer[i]->rpc.client, c[i]->rpc.client);
        assert_true(troupe_bytes_equal(peer[i]->rpc.caller, c[i]->rpc.caller));
        assert_in_range(peer[i]->rpc.timeout_ms, c[i]->rpc.timeout_ms - 100, c[i]->rpc.timeout_ms);
        assert_in_range(peer[i]->arena->used_bytes, 1, 1024); /* not the room of a full batch */
    }
    node_parts_peer_answer(parts, peer[1], TROUPE_OK, troupe_bytes_of("x"));
    assert_non_null(node_all_result(&node_all, c[1]));
    assert_null(node_all_result(&node_all, c[0]));
    node_parts_peer_answer(parts, peer[0], TROUPE_OK, troupe_bytes_of("x"));
    assert_non_null(node_all_result(&node_all, c[0]));
}

/* The third call would fit the first batch, and overtake the second call. */
static void an_earlier_batch_is_not_filled_up(void **state)
{
    (void)state;
    give_away("a");
    size_t len = RPC_FRAME_BYTES_MAX / 8;
    uint8_t *large = calloc(7, len);
    assert_non_null(large);
    struct node_all_call *c =
        node_all_call(&node_all, "note", "a", "read", troupe_bytes(large, 2 * len));
    struct rpc_call three[] = {c->call, c->call, c->call};
    three[1].payload.len = 7 * len;
    c->rpc.calls = three;
    c->rpc.calls_n = 3;
    assert_int_equal(runtime_request_init(&c->request, &c->arena, &c->rpc), 0);
    request_accept(&router, &c->request);
    forward_flush(&router);
    for (size_t i = 0; i < 3; i++) {
        struct runtime_peer_request *peer = node_parts_peer(parts);
        assert_non_null(peer);
        assert_int_equal(peer->rpc.calls_n, 1);
        assert_int_equal(peer->rpc.calls[0].payload.len, three[i].payload.len);
        node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("x"));
    }
    assert_non_null(node_all_result(&node_all, c));
    free(large);
}

static void what_was_not_sent_is_sent_again(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *c = read_note("a");
    forward_flush(&router);
    node_parts_peer_fail(parts, node_parts_peer(parts), TROUPE_EUNAVAILABLE);
    assert_null(node_all_result(&node_all, c));
    assert_false(calls_retry_is_due(&parts->calls));
    node_parts_pass(parts, 50);
    assert_true(calls_retry_is_due(&parts->calls));
    route_retry(&router);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_non_null(peer);
    node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("x"));
    assert_int_equal(node_all_result(&node_all, c)->status, TROUPE_OK);
}

/* Two nodes that are wrong about each other would send it to and fro for ever. */
static void a_letter_that_has_gone_far_rests_before_it_goes_on(void **state)
{
    (void)state;
    give_away("a");
    struct troupe_bytes id = troupe_bytes_of("a"), none = troupe_bytes(NULL, 0);
    uint64_t hash = name_hash(troupe_bytes_of("note"), id);
    struct letter *l =
        letter_new(&parts->calls, MESSAGE_CAST, 0, NOTE_ANNOTATE, hash, id, none, none);
    l->hops = 1;
    calls_post(&parts->calls, &l->m);
    route_run(&router);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_int_equal(peer->rpc.hops, 2);
    node_parts_peer_answer(parts, peer, TROUPE_OK, none);
    l = letter_new(&parts->calls, MESSAGE_CAST, 0, NOTE_ANNOTATE, hash, id, none, none);
    l->hops = 2;
    calls_post(&parts->calls, &l->m);
    route_run(&router);
    forward_flush(&router);
    assert_null(node_parts_peer(parts));
    node_parts_pass(parts, 50);
    route_retry(&router);
    forward_flush(&router);
    peer = node_parts_peer(parts);
    assert_non_null(peer);
    assert_int_equal(peer->rpc.hops, 2);
    node_parts_peer_answer(parts, peer, TROUPE_OK, none);
}

static void what_may_have_run_is_sent_again_only_with_a_request_id(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *without = read_note("a");
    struct node_all_call *with =
        node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
    with->rpc.client = 77;
    with->call.sequence = 1;
    request_accept(&router, &with->request);
    forward_flush(&router);
    node_parts_peer_fail(parts, node_parts_peer(parts), TROUPE_EOUTCOME);
    node_parts_peer_fail(parts, node_parts_peer(parts), TROUPE_EOUTCOME);
    assert_refused(without, TROUPE_UNKNOWN, "node n2, which owns the entity, did not answer");
    assert_null(node_all_result(&node_all, with));
    node_parts_pass(parts, 50);
    route_retry(&router);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_int_equal(peer->rpc.client, 77);
    node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("x"));
    assert_int_equal(node_all_result(&node_all, with)->status, TROUPE_OK);
}

static void expire(struct node_all_call *c)
{
    node_parts_pass(parts, 2002); /* the wheel turns once in a millisecond or so */
    assert_ptr_equal(wheel_expire(&parts->fx.wheel, parts->fx.now.mono_ns),
                     &c->request.deadline->timer);
    request_expire(&router, &c->request);
}

static void whoever_waits_for_another_try_hears_of_the_first_one(void **state)
{
    (void)state;
    give_away("a");
    struct node_all_call *c = node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
    c->rpc.client = 77;
    c->call.sequence = 1;
    request_accept(&router, &c->request);
    forward_flush(&router);
    node_parts_peer_fail(parts, node_parts_peer(parts), TROUPE_EOUTCOME);
    expire(c);
    assert_refused(c, TROUPE_UNAVAILABLE, "it may have executed the call");
}

/* The giver would only send it back. */
static void a_call_waits_while_its_partition_is_on_its_way_here(void **state)
{
    (void)state;
    uint32_t partition_id = node_all_partition(&node_all, "a");
    give_away("a");
    parts->ownership.entries[partition_id].coming = true;
    struct node_all_call *c = read_note("a");
    forward_flush(&router);
    assert_null(node_parts_peer(parts));
    assert_null(node_all_result(&node_all, c));
}

/* The other node says that somebody else has the entity. Returns the epoch that is known then. */
static uint64_t told_of_owner(uint64_t epoch)
{
    struct rpc_owner owner = {.node = troupe_bytes_of("n3"), .epoch = epoch};
    struct rpc_result result = {.status = TROUPE_UNAVAILABLE, .owner = &owner};
    read_note("a");
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    peer->reply = (struct rpc_reply){.results = &result, .results_n = 1};
    peers_answered(&parts->peers, peer);
    return parts->ownership.entries[node_all_partition(&node_all, "a")].epoch;
}

static void an_owner_is_learned_if_it_can_be_one(void **state)
{
    (void)state;
    give_away("a");
    assert_int_equal(told_of_owner(4), 3); /* there is no such node */
    node_parts_neighbour(parts, "n3");
    assert_int_equal(told_of_owner(OWNER_MAP_EPOCH_MAX + 1), 3);
    assert_int_equal(told_of_owner(4), 4);
}

static void post_letter(void)
{
    struct troupe_bytes id = troupe_bytes_of("a"), none = troupe_bytes(NULL, 0);
    uint64_t hash = name_hash(troupe_bytes_of("note"), id);
    struct letter *l = letter_new(&parts->calls, MESSAGE_CALL, 0, NOTE_READ, hash, id, none, none);
    calls_post(&parts->calls, &l->m);
}

/* It has no deadline of its own. Its sender, a note, is told. */
static void a_letter_does_not_wait_for_ever(void **state)
{
    (void)state;
    post_letter();
    route_run(&router);
    for (int i = 0; i < 9; i++) {
        node_parts_pass(parts, 1000);
        route_retry(&router);
    }
    assert_false(list_is_empty(&parts->calls.parked));
    assert_null(calls_take_posted(&parts->calls));
    node_parts_pass(parts, 1000);
    route_retry(&router);
    assert_true(list_is_empty(&parts->calls.parked));
    struct message *reply = calls_take_posted(&parts->calls);
    assert_non_null(reply);
    assert_int_equal(letter_of(reply)->status, TROUPE_UNAVAILABLE);
    free(letter_of(reply));
}

static void a_letter_does_not_overtake_a_retry_round(void **state)
{
    (void)state;
    struct troupe_bytes id = troupe_bytes_of("a"), none = troupe_bytes(NULL, 0);
    uint64_t hash = name_hash(troupe_bytes_of("note"), id);
    struct letter *l = letter_new(&parts->calls, MESSAGE_CALL, 0, NOTE_SET, hash, id, none, none);
    calls_park(&parts->calls, &l->m);
    post_letter();
    give_away("a");
    calls_begin_retry(&parts->calls); /* as when a mailbox is returned during a step */
    route_run(&router);
    route_go_on(&router);
    route_run(&router);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_int_equal(peer->rpc.calls_n, 2);
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].method, troupe_bytes_of("set")));
    assert_true(troupe_bytes_equal(peer->rpc.calls[1].method, troupe_bytes_of("read")));
    node_parts_peer_answer(parts, peer, TROUPE_OK, none);
}

static bool forwards_cast(uint8_t hops)
{
    struct troupe_bytes id = troupe_bytes_of("a"), none = troupe_bytes(NULL, 0);
    uint64_t hash = name_hash(troupe_bytes_of("note"), id);
    struct letter *l = letter_new(&parts->calls, MESSAGE_CAST, 0, NOTE_SET, hash, id, none, none);
    l->hops = hops;
    calls_post(&parts->calls, &l->m);
    route_run(&router);
    forward_flush(&router);
    struct runtime_peer_request *peer = node_parts_peer(parts);
    if (peer == NULL)
        return false;
    node_parts_peer_answer(parts, peer, TROUPE_OK, none);
    return true;
}

static void a_stopping_node_forwards_other_nodes_casts_for_a_while(void **state)
{
    (void)state;
    give_away("a");
    parts->self.phase = RUNTIME_STOPPING;
    parts->self.letters_until_ns = parts->fx.now.mono_ns + 100 * NS_PER_MS;
    assert_true(forwards_cast(1));
    assert_false(forwards_cast(0));
    node_parts_pass(parts, 100);
    assert_false(forwards_cast(1));
}

static void a_call_waits_until_its_partition_is_ours(void **state)
{
    (void)state;
    struct node_all_call *c = read_note("a"); /* nobody owns it, and nobody else is there */
    forward_flush(&router);
    assert_null(node_parts_peer(parts));
    assert_null(node_all_result(&node_all, c));
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    route_retry(&router);
    node_all_load_new(&node_all);
    assert_int_equal(node_all_result(&node_all, c)->status, TROUPE_OK);
}

static void a_call_that_waits_is_refused_at_its_deadline(void **state)
{
    (void)state;
    struct node_all_call *c = read_note("a");
    assert_int_equal(c->request.deadline_ns, parts->fx.now.mono_ns + 2000 * NS_PER_MS);
    expire(c);
    assert_refused(c, TROUPE_UNAVAILABLE, "has no reachable owner");
}

static void what_cannot_be_is_refused_at_once(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    assert_refused(call("note", "a", "fly"), TROUPE_UNIMPLEMENTED, "note has no method 'fly'");
    assert_refused(call("note", "", "read"), TROUPE_INVALID_ARGUMENT, "");
    assert_refused(call("ghost", "a", "read"), TROUPE_NOT_FOUND, "no kind 'ghost' here");
    parts->self.phase = RUNTIME_STOPPING;
    assert_refused(read_note("a"), TROUPE_UNAVAILABLE, "the node is stopping");
    parts->self.phase = RUNTIME_FAILED;
    assert_refused(read_note("a"), TROUPE_UNAVAILABLE, "the node is stopping");
}

static void kinds_of_the_nodes_own_answer_by_themselves(void **state)
{
    (void)state;
    struct node_all_call *c = call("$two", "self", "anything");
    assert_int_equal(own_calls, 1);
    assert_true(troupe_bytes_equal(node_all_result(&node_all, c)->payload, troupe_bytes_of("own")));
    assert_refused(call("$three", "self", "anything"), TROUPE_NOT_FOUND, "no kind '$three'");
    assert_int_equal(own_calls, 1);
}

static void a_node_of_another_cluster_is_refused(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    struct node_all_call *c = node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
    c->rpc.cluster_uid = troupe_bytes_of("b-cluster");
    c->request.from_peer = true;
    request_accept(&router, &c->request);
    node_all_result(&node_all, c);
    assert_non_null(c->request.data); /* the reply has left */
    assert_int_equal(c->request.reply.status, TROUPE_FAILED_PRECONDITION);
    assert_true(node_parts_logged(parts, "a node of another cluster"));
    assert_null(node_parts_asked(parts, STORE_LOAD));
}

static void a_node_of_another_protocol_is_refused(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    const uint32_t protocols[] = {0, CLUSTER_PROTOCOL + 1}; /* nodes of 0.5 send no number */
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        struct node_all_call *c =
            node_all_call(&node_all, "note", "a", "read", troupe_bytes(NULL, 0));
        c->rpc.cluster_uid = troupe_bytes_of("a-cluster");
        c->rpc.protocol = protocols[i];
        c->request.from_peer = true;
        request_accept(&router, &c->request);
        node_all_result(&node_all, c);
        assert_int_equal(c->request.reply.status, TROUPE_FAILED_PRECONDITION);
    }
    assert_true(node_parts_logged(parts, "a node of another protocol"));
    assert_null(node_parts_asked(parts, STORE_LOAD));
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_call_for_our_partition_runs_here),
        SCENARIO(a_call_for_another_nodes_partition_goes_there),
        SCENARIO(calls_of_one_request_for_one_node_go_together),
        SCENARIO(requests_of_one_turn_stay_independent),
        SCENARIO(an_earlier_batch_is_not_filled_up),
        SCENARIO(what_was_not_sent_is_sent_again),
        SCENARIO(a_letter_that_has_gone_far_rests_before_it_goes_on),
        SCENARIO(what_may_have_run_is_sent_again_only_with_a_request_id),
        SCENARIO(whoever_waits_for_another_try_hears_of_the_first_one),
        SCENARIO(a_call_waits_while_its_partition_is_on_its_way_here),
        SCENARIO(an_owner_is_learned_if_it_can_be_one),
        SCENARIO(a_letter_does_not_wait_for_ever),
        SCENARIO(a_letter_does_not_overtake_a_retry_round),
        SCENARIO(a_stopping_node_forwards_other_nodes_casts_for_a_while),
        SCENARIO(a_call_waits_until_its_partition_is_ours),
        SCENARIO(a_call_that_waits_is_refused_at_its_deadline),
        SCENARIO(what_cannot_be_is_refused_at_once),
        SCENARIO(kinds_of_the_nodes_own_answer_by_themselves),
        SCENARIO(a_node_of_another_cluster_is_refused),
        SCENARIO(a_node_of_another_protocol_is_refused),
    };
    return cmocka_run_group_tests_name("route", tests, NULL, NULL);
}

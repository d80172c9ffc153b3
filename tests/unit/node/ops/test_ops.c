/* What $node answers: from the parts of the node, from the store, or that it cannot. Calls go
 * straight to the kind, as node/routing would hand them over. */
#include "node/ops/ops_impl.h"
#include "proto/unpack.h"
#include "status.pb-c.h"
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct router router;
static struct handoffs handoffs;
static struct reminders reminders;
static struct transactions transactions;
static struct ops ops;

static int open_scenario(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, true);
    router = (struct router){.self = &parts->self, .indexes = &node_all.indexes};
    route_init(&router);
    handoffs = (struct handoffs){.self = &parts->self, .members = &parts->members};
    handoff_init(&handoffs);
    transactions = (struct transactions){.fx = &parts->fx, .entities = &node_all.entities};
    transactions_init(&transactions);
    ops = (struct ops){
        .self = &parts->self,
        .fx = &parts->fx,
        .view = &parts->view,
        .calls = &parts->calls,
        .kinds = &parts->kinds,
        .peers = &parts->peers,
        .members = &parts->members,
        .entities = &node_all.entities,
        .ownership_part = &node_all.ownership_part,
        .router = &router,
        .handoffs = &handoffs,
        .reminders = &reminders,
        .transactions = &transactions,
        .topics = &node_all.topics,
        .ownership = &parts->ownership,
        .lease = &parts->lease,
    };
    reminders.entities = ops.entities;
    ops_init(&ops);
    return 0;
}

static int close_scenario(void **state)
{
    (void)state;
    ops_close(&ops);
    handoff_close(&handoffs);
    node_all_close(&node_all);
    return 0;
}

static struct node_all_call *call(const char *method, struct troupe_bytes payload)
{
    struct node_all_call *c = node_all_call(&node_all, "$node", "self", method, payload);
    node_kind.call(&ops, &c->request.calls[0]);
    return c;
}

static struct node_all_call *ask(const char *method)
{
    return call(method, troupe_bytes(NULL, 0));
}

static const void *answer_of(struct node_all_call *c, const ProtobufCMessageDescriptor *descriptor)
{
    const struct rpc_result *result = node_all_result(&node_all, c);
    ProtobufCMessage *message;
    assert_non_null(result);
    assert_int_equal(result->status, TROUPE_OK);
    assert_int_equal(unpack_message(&c->arena, descriptor, result->payload, &message), 0);
    return message;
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

static uint32_t partitions_owned(void)
{
    const Troupe__Rpc__NodeStatus *status =
        answer_of(ask("status"), &troupe__rpc__node_status__descriptor);
    return status->partitions_owned;
}

static void the_status_tells_of_all_parts(void **state)
{
    (void)state;
    node_all_own(&node_all, 3);
    parts->lease.held = false; /* it answers all the same */
    const Troupe__Rpc__NodeStatus *status =
        answer_of(ask("status"), &troupe__rpc__node_status__descriptor);
    assert_string_equal(status->name, "n1");
    assert_string_equal(status->state, "serving");
    assert_int_equal(status->partitions, TEST_PARTITIONS);
    assert_int_equal(status->partitions_owned, 1);
    assert_int_equal(status->partitions_unowned, TEST_PARTITIONS - 1);
}

static void a_loss_is_told_for_a_day(void **state)
{
    (void)state;
    uint64_t now_ms = parts->fx.now.wall_ms;
    const struct hold_losses losses = {
        .latest = {{.owner = "n3", .partitions = 1, .wall_ms = now_ms},
                   {.owner = "n2",
                    .partitions = 2,
                    .first_partition_id = 7,
                    .wall_ms = now_ms + 1000,
                    .abandoned = true}},
        .n = 2};
    struct runtime_stats stats = {.holds.losses = &losses};
    struct arena arena;
    arena_init(&arena, 0, 0);
    parts->fx.now.wall_ms += 1000;
    assert_int_equal(ops__copies(&ops, &stats, &arena)->n_losses, 2);
    parts->fx.now.wall_ms += 86400000;
    const Troupe__Rpc__NodeCopies *told = ops__copies(&ops, &stats, &arena);
    assert_int_equal(told->n_losses, 1);
    assert_string_equal(told->losses[0]->owner, "n2");
    assert_int_equal(told->losses[0]->partitions, 2);
    assert_int_equal(told->losses[0]->first_partition, 7);
    assert_true(told->losses[0]->abandoned);
    parts->fx.now.wall_ms++;
    assert_int_equal(ops__copies(&ops, &stats, &arena)->n_losses, 0);
    arena_close(&arena);
}

static void a_full_trail_is_told_for_some_seconds(void **state)
{
    (void)state;
    struct runtime_stats stats = {0};
    pressure_note(&ops.pressure, &stats);
    stats.trail.full = 3;
    for (int second = 1; second <= PRESSURE_SECONDS + 1; second++) {
        struct arena arena;
        struct health_conditions list = {.arena = &arena};
        arena_init(&arena, 0, 0);
        pressure_note(&ops.pressure, &stats);
        struct pressure_sums sums = pressure_sum(&ops.pressure, 0);
        pressure_judge_trail(&sums, &list);
        assert_int_equal(list.n, second <= PRESSURE_SECONDS ? 1 : 0);
        if (list.n == 1) {
            assert_int_equal(list.all[0].cause, CAUSE_TRAIL_FULL);
            assert_non_null(strstr(list.all[0].text, "3 changes in the last 10 s"));
        }
        arena_close(&arena);
    }
}

static void an_answer_is_kept_for_a_moment(void **state)
{
    (void)state;
    node_all_own(&node_all, 3);
    assert_int_equal(partitions_owned(), 1);
    node_all_own(&node_all, 4);
    node_parts_pass(parts, NODE_CACHE_MS - 1);
    assert_int_equal(partitions_owned(), 1);
    node_parts_pass(parts, 1);
    assert_int_equal(partitions_owned(), 2);
}

static void unknown_methods_and_too_many_calls_are_refused(void **state)
{
    (void)state;
    assert_refused(ask("dance"), TROUPE_UNIMPLEMENTED, "it has status, members, ring");
    struct node_all_call *c =
        node_all_call(&node_all, "$node", "self", "status", troupe_bytes(NULL, 0));
    c->request.node_calls_n = NODE_CALLS_MAX;
    node_kind.call(&ops, &c->request.calls[0]);
    assert_refused(c, TROUPE_RESOURCE_EXHAUSTED, "at most 16 calls");
}

static struct node_all_call *ask_node(const char *node, const char *method)
{
    struct node_all_call *c = node_all_call(&node_all, "$node", node, method, troupe_bytes_of("x"));
    c->rpc.caller = troupe_bytes_of("ann");
    c->request.deadline_ns = parts->fx.now.mono_ns + 1000 * NS_PER_MS;
    node_kind.call(&ops, &c->request.calls[0]);
    return c;
}

static void another_node_is_asked_with_the_callers_name(void **state)
{
    (void)state;
    node_parts_neighbour(parts, "n2");
    struct node_all_call *c = ask_node("n2", "later_invention");
    struct runtime_peer_request *peer = node_parts_peer(parts);
    assert_non_null(peer);
    assert_string_equal(peer->node, "n2");
    assert_true(troupe_bytes_equal(peer->rpc.caller, troupe_bytes_of("ann")));
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].id, troupe_bytes_of("n2")));
    assert_true(troupe_bytes_equal(peer->rpc.calls[0].payload, troupe_bytes_of("x")));
    assert_null(node_all_result(&node_all, c));
    node_parts_peer_answer(parts, peer, TROUPE_OK, troupe_bytes_of("well"));
    const struct rpc_result *result = node_all_result(&node_all, c);
    assert_int_equal(result->status, TROUPE_OK);
    assert_true(troupe_bytes_equal(result->payload, troupe_bytes_of("well")));

    c = ask_node("n2", "status");
    node_parts_peer_fail(parts, node_parts_peer(parts), TROUPE_EOUTCOME);
    assert_refused(c, TROUPE_UNAVAILABLE, "node n2 does not answer");
    c = ask_node("n2", "status");
    struct message *m = &c->request.calls[0];
    message_unlink(&parts->calls, m); /* as at its deadline */
    request_fail(&parts->calls, m, TROUPE_UNAVAILABLE, "too late");
    node_parts_peer_answer(parts, node_parts_peer(parts), TROUPE_OK, troupe_bytes_of("well"));
    assert_refused(c, TROUPE_UNAVAILABLE, "too late");
}

static void what_acts_is_not_passed_on(void **state)
{
    (void)state;
    node_parts_neighbour(parts, "n2");
    assert_refused(ask_node("n2", "drain"), TROUPE_FAILED_PRECONDITION, "Call n2 directly at");
    assert_refused(ask_node("n3", "status"), TROUPE_NOT_FOUND, "there is no node 'n3'");
    assert_null(node_parts_peer(parts));
    struct node_all_call *c =
        node_all_call(&node_all, "$node", "n1", "drain", troupe_bytes(NULL, 0));
    c->request.from_peer = true;
    node_kind.call(&ops, &c->request.calls[0]);
    assert_refused(c, TROUPE_PERMISSION_DENIED, "only on the client port");
    c = node_all_call(&node_all, "$node", "n1", "status", troupe_bytes(NULL, 0));
    c->request.from_peer = true;
    node_kind.call(&ops, &c->request.calls[0]);
    answer_of(c, &troupe__rpc__node_status__descriptor);
    c = node_all_call(&node_all, "$node", "n2", "status", troupe_bytes(NULL, 0));
    c->request.from_peer = true;
    node_kind.call(&ops, &c->request.calls[0]);
    assert_refused(c, TROUPE_UNAVAILABLE, "this is node n1, not n2");
}

static struct node_all_call *ask_history(uint32_t partition)
{
    uint8_t packed[8];
    Troupe__Rpc__HistoryRequest request = TROUPE__RPC__HISTORY_REQUEST__INIT;
    request.partition = partition;
    assert_true(troupe__rpc__history_request__get_packed_size(&request) <= sizeof packed);
    size_t len = troupe__rpc__history_request__pack(&request, packed);
    return call("history", troupe_bytes(packed, len));
}

static void the_store_is_asked_for_what_only_it_knows(void **state)
{
    (void)state;
    struct store_change change = {
        .epoch = 9, .owner = "n2", .previous = "n1", .cause = STORE_CAUSE_DRAIN, .at_ms = 5};
    assert_refused(ask_history(TEST_PARTITIONS), TROUPE_INVALID_ARGUMENT, "expected 0 to 255");
    assert_false(ops_are_asking(&ops));
    struct node_all_call *c = ask_history(7);
    struct store_request *r = node_parts_asked(parts, STORE_HISTORY);
    assert_int_equal(r->u.history.partition_id, 7);
    assert_null(node_all_result(&node_all, c));
    r->u.history.changes = &change;
    r->u.history.changes_n = 1;
    node_parts_answer(parts, r, 0);
    const Troupe__Rpc__History *history = answer_of(c, &troupe__rpc__history__descriptor);
    assert_int_equal(history->n_changes, 1);
    assert_string_equal(history->changes[0]->owner, "n2");
    assert_string_equal(history->changes[0]->cause, "drain");
    c = ask_history(7);
    node_parts_answer(parts, node_parts_asked(parts, STORE_HISTORY), TROUPE_EUNAVAILABLE);
    assert_refused(c, TROUPE_UNAVAILABLE, "the test says so");
}

static void an_answer_after_the_deadline_finds_nobody(void **state)
{
    (void)state;
    struct node_all_call *c = ask_history(7);
    struct message *m = &c->request.calls[0];
    message_unlink(&parts->calls, m); /* as at its deadline */
    request_fail(&parts->calls, m, TROUPE_UNAVAILABLE, "too late");
    assert_true(ops_are_asking(&ops));
    node_parts_answer(parts, node_parts_asked(parts, STORE_HISTORY), 0);
    assert_false(ops_are_asking(&ops));
    assert_refused(c, TROUPE_UNAVAILABLE, "too late");
}

static void a_node_drains_when_the_store_has_written_it_down(void **state)
{
    (void)state;
    assert_refused(ask("drain"), TROUPE_FAILED_PRECONDITION, "no other active node");
    node_parts_neighbour(parts, "n2");
    struct node_all_call *c = ask("drain");
    struct store_request *r = node_parts_asked(parts, STORE_DRAIN);
    assert_true(r->u.drain.drain);
    assert_false(parts->self.drain_asked);
    node_parts_answer(parts, r, 0);
    assert_true(parts->self.drain_asked);
    const Troupe__Rpc__Drain *drain = answer_of(c, &troupe__rpc__drain__descriptor);
    assert_string_equal(drain->state, "drained"); /* it had nothing */
    c = ask("undrain");
    node_parts_answer(parts, node_parts_asked(parts, STORE_DRAIN), 0);
    assert_false(parts->self.drain_asked);
    drain = answer_of(c, &troupe__rpc__drain__descriptor);
    assert_string_equal(drain->state, "active");
}

/* The driver does it. */
static void a_reload_is_passed_on(void **state)
{
    (void)state;
    assert_false(ops_take_reload(&ops));
    const Troupe__Rpc__Reload *r = answer_of(ask("reload"), &troupe__rpc__reload__descriptor);
    assert_string_equal(r->node, "n1");
    assert_int_equal(r->workers, 0);
    assert_true(ops_take_reload(&ops));
    assert_false(ops_take_reload(&ops));
}

static void a_reload_is_answered_by_its_own_outcome(void **state)
{
    (void)state;
    static const struct outside outside = {.reports_reloads = true};
    parts->self.config.outside = &outside;
    struct node_all_call *first = ask("reload");
    assert_true(ops_take_reload(&ops));
    struct node_all_call *second = ask("reload");
    assert_false(ops_take_reload(&ops));
    ops_reloaded(&ops, "");
    const Troupe__Rpc__Reload *r = answer_of(first, &troupe__rpc__reload__descriptor);
    assert_string_equal(r->rejected, "");
    assert_null(node_all_result(&node_all, second));
    assert_true(ops_take_reload(&ops));
    ops_reloaded(&ops, "ACL: \xff");
    r = answer_of(second, &troupe__rpc__reload__descriptor);
    assert_string_equal(r->rejected, "ACL: ?");
}

static struct node_all_call *ask_to_evict(const char *node)
{
    uint8_t packed[16];
    Troupe__Rpc__EvictRequest request = TROUPE__RPC__EVICT_REQUEST__INIT;
    request.node = (char *)(uintptr_t)node;
    assert_true(troupe__rpc__evict_request__get_packed_size(&request) <= sizeof packed);
    size_t len = troupe__rpc__evict_request__pack(&request, packed);
    return call("evict", troupe_bytes(packed, len));
}

static void assert_watched(const char *why)
{
    const Troupe__Rpc__Evict *evict =
        answer_of(ask_to_evict("n2"), &troupe__rpc__evict__descriptor);
    assert_string_equal(evict->state, "watched");
    assert_non_null(strstr(evict->why, why));
    assert_true(evict->wait_ms > 0);
    assert_null(node_parts_asked(parts, STORE_EVICT));
}

static void only_a_node_that_is_silent_everywhere_is_evicted(void **state)
{
    (void)state;
    struct node_info *n2 = members_node(&parts->members, node_parts_neighbour(parts, "n2"));
    n2->row_active = true;
    n2->row_generation = 1;
    n2->row_ttl_ms = 5000;
    n2->row_since_ns = node_all.ownership_part.rows_ns = parts->fx.now.mono_ns;
    assert_watched("it has been silent for only 0 ms");
    node_all.ownership_part.rows_ns += 5 * NS_PER_S;
    assert_watched("it is not renewing its lease, but it responds to other nodes");
    n2->state = GOSSIP_DEAD;
    struct node_all_call *c = ask_to_evict("n2");
    struct store_request *r = node_parts_asked(parts, STORE_EVICT);
    assert_non_null(r);
    assert_int_equal(r->u.evict.why, STORE_EVICT_ORDERED);
    r->u.evict.evicted = true;
    node_parts_answer(parts, r, 0);
    const Troupe__Rpc__Evict *evict = answer_of(c, &troupe__rpc__evict__descriptor);
    assert_string_equal(evict->state, "evicted");
    assert_int_equal(parts->heard.member_gone, 1);
}

/* Others have evicted it by proof of its end, and gossip needs some seconds to notice. */
static void a_node_that_died_just_now_is_watched(void **state)
{
    (void)state;
    struct node_info *n2 = members_node(&parts->members, node_parts_neighbour(parts, "n2"));
    n2->row_active = false;
    n2->row_since_ns = node_all.ownership_part.rows_ns = parts->fx.now.mono_ns;
    assert_watched("the other nodes do not know yet whether it is alive");
    node_all.ownership_part.rows_ns += 5 * NS_PER_S;
    assert_refused(ask_to_evict("n2"), TROUPE_FAILED_PRECONDITION, "is still alive");
}

static struct node_all_call *ask_for_schemas(const char *kind, bool schemas)
{
    uint8_t packed[16];
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = (char *)(uintptr_t)kind;
    request.schemas = schemas;
    assert_true(troupe__rpc__methods_request__get_packed_size(&request) <= sizeof packed);
    size_t len = troupe__rpc__methods_request__pack(&request, packed);
    return call("methods", troupe_bytes(packed, len));
}

static struct node_all_call *ask_for_methods(const char *kind)
{
    return ask_for_schemas(kind, false);
}

/* Of a kind whose methods are of all sorts, in place of the one that the fixture has. */
static void methods_are_told_with_examples(void **state)
{
    (void)state;
    static const struct troupe_method methods[] = {
        {.name = "see",
         .request = &troupe__rpc__methods_request__descriptor,
         .response = &troupe__rpc__kind_node__descriptor,
         .flags = TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS},
        {.name = "put", .flags = TROUPE_METHOD_DURABLE},
    };
    static const struct troupe_kind kind = {.name = "note", .methods = methods, .methods_n = 2};
    struct kind *ours = &parts->kinds.all[0];
    const struct troupe_kind *def = ours->def;
    ours->def = &kind;
    const Troupe__Rpc__Methods *all =
        answer_of(ask_for_methods("note"), &troupe__rpc__methods__descriptor);
    assert_string_equal(all->node, "n1");
    assert_int_equal(all->n_methods, 2);
    const Troupe__Rpc__Method *see = all->methods[0], *put = all->methods[1];
    assert_string_equal(see->name, "see");
    assert_true(see->read && see->no_ids && !see->durable);
    assert_string_equal(see->request_type, "troupe.rpc.MethodsRequest");
    assert_string_equal(see->request, "{\"kind\": \"text\", \"schemas\": true}");
    assert_string_equal(see->response,
                        "{\"node\": \"text\", \"has\": true, \"version\": 1, \"untold\": true}");
    assert_true(put->durable && !put->read && !put->no_ids);
    assert_string_equal(put->request_type, "");
    assert_string_equal(put->request, "");
    assert_string_equal(see->request_schema, "");
    assert_string_equal(all->types, "");

    all = answer_of(ask_for_schemas("note", true), &troupe__rpc__methods__descriptor);
    assert_string_equal(all->methods[0]->request_schema,
                        "{\"$ref\":\"#/types/troupe.rpc.MethodsRequest\"}");
    assert_string_equal(all->methods[1]->request_schema, "");
    assert_string_equal(
        all->types,
        "{\"troupe.rpc.MethodsRequest\":{\"type\":\"object\",\"properties\":{"
        "\"kind\":{\"type\":\"string\",\"default\":\"\"},"
        "\"schemas\":{\"type\":\"boolean\",\"default\":false}}},"
        "\"troupe.rpc.KindNode\":{\"type\":\"object\",\"properties\":{"
        "\"node\":{\"type\":\"string\",\"default\":\"\"},"
        "\"has\":{\"type\":\"boolean\",\"default\":false},"
        "\"version\":{\"type\":\"integer\",\"minimum\":0,\"maximum\":4294967295,\"default\":0},"
        "\"untold\":{\"type\":\"boolean\",\"default\":false}}}}");
    ours->def = def;
}

static void methods_of_strange_kinds_are_refused(void **state)
{
    (void)state;
    assert_refused(ask_for_methods("nose"), TROUPE_NOT_FOUND,
                   "no node has a kind 'nose'; n1 has note");
    assert_refused(call("methods", troupe_bytes("\xff", 1)), TROUPE_INVALID_ARGUMENT,
                   "{\"kind\": \"venue\"}");
    struct kinds_row row = {.name = "n2", .kinds = "nose:0"};
    parts->kinds.opened.rows = &row;
    parts->kinds.opened.rows_n = 1;
    assert_refused(ask_for_methods("nose"), TROUPE_NOT_FOUND, "n1 does not have kind 'nose'");
    parts->kinds.opened.rows_n = 0;
}

static void kinds_are_counted(void **state)
{
    (void)state;
    parts->kinds.all[0].entities_n = 5;
    const Troupe__Rpc__Kinds *all = answer_of(ask("kinds"), &troupe__rpc__kinds__descriptor);
    parts->kinds.all[0].entities_n = 0;
    assert_true(all->counts);
    assert_int_equal(all->n_kinds, 1);
    assert_int_equal(all->kinds[0]->methods, parts->kinds.all[0].def->methods_n);
    assert_int_equal(all->kinds[0]->entities, 5);
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(the_status_tells_of_all_parts),
        SCENARIO(a_loss_is_told_for_a_day),
        SCENARIO(a_full_trail_is_told_for_some_seconds),
        SCENARIO(an_answer_is_kept_for_a_moment),
        SCENARIO(unknown_methods_and_too_many_calls_are_refused),
        SCENARIO(another_node_is_asked_with_the_callers_name),
        SCENARIO(what_acts_is_not_passed_on),
        SCENARIO(the_store_is_asked_for_what_only_it_knows),
        SCENARIO(an_answer_after_the_deadline_finds_nobody),
        SCENARIO(a_node_drains_when_the_store_has_written_it_down),
        SCENARIO(a_reload_is_passed_on),
        SCENARIO(a_reload_is_answered_by_its_own_outcome),
        SCENARIO(only_a_node_that_is_silent_everywhere_is_evicted),
        SCENARIO(a_node_that_died_just_now_is_watched),
        SCENARIO(methods_are_told_with_examples),
        SCENARIO(methods_of_strange_kinds_are_refused),
        SCENARIO(kinds_are_counted),
    };
    return cmocka_run_group_tests_name("ops", tests, NULL, NULL);
}

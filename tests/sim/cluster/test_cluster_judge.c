/* Tests which losses the simulator's judge admits, on two nodes whose requests are made by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/chaos/clients/ledger.h"
#include "tools/sim/faults/deposed.h"
#include "tools/sim/faults/disk.h"

static struct world w;
static struct arena arena;

/* Two nodes that serve, and one client of a ledger. */
static int open_world(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    world_open(&w, &(struct world_options){.seed = 1, .nodes = 2, .groups_off = ~UINT64_C(0)});
    w.clients_rest = true;
    for (uint32_t i = 0; i < 2; i++)
        node_start(&w.nodes[i]);
    world_run(&w, w.now_ns + 20 * WORLD_S);
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    world_close(&w);
    arena_close(&arena);
    return 0;
}

/* It takes effect now, and the judge sees it. */
static void perform(struct run *run, struct store_request r)
{
    r.arena = &arena;
    w.now_ns += WORLD_MS;
    judge_before(&w, run, &r);
    disk_run(&w, &r);
    assert_int_equal(r.error, 0);
    judge_after(&w, run, &r);
    assert_false(w.failed);
}

static void hand_over(const struct key *key, struct run *from, struct run *to)
{
    struct store_move move = {.partition_id = key->partition_id,
                              .epoch = w.owners[key->partition_id].epoch};
    perform(from, (struct store_request){.op = STORE_TRANSFER,
                                         .u.transfer = {.name = from->node->name,
                                                        .generation = from->generation,
                                                        .to = to->node->name,
                                                        .to_generation = to->generation,
                                                        .cause = STORE_CAUSE_JOIN,
                                                        .moves = &move,
                                                        .moves_n = 1}});
    assert_true(w.owners[key->partition_id].run_number == to->number);
}

static struct store_row row_of(const struct key *key)
{
    return (struct store_row){.key = {.partition_id = key->partition_id,
                                      .kind = troupe_bytes_of("ledger"),
                                      .id = troupe_bytes_of(key->id)},
                              .epoch = w.owners[key->partition_id].epoch,
                              .version = 1};
}

static struct store_request save_of(const struct run *run, struct store_row *row)
{
    return (struct store_request){
        .op = STORE_SAVE,
        .arena = &arena,
        .u.save = {
            .name = run->node->name, .generation = run->generation, .rows = row, .rows_n = 1}};
}

static void save(const struct key *key, struct run *run)
{
    struct store_row row = row_of(key);
    perform(run, save_of(run, &row));
}

/* The run loses its lease, has another one, and claims the partition before anybody else does. */
static void lose_lease_and_claim(const struct key *key, struct run *run)
{
    const char *name = run->node->name;
    perform(run, (struct store_request){.op = STORE_LEAVE,
                                        .u.leave = {.name = name, .generation = run->generation}});
    perform(run, (struct store_request){.op = STORE_REGISTER,
                                        .u.reg = {.name = name,
                                                  .incarnation = 1000,
                                                  .addr = run->node->client,
                                                  .proof = "",
                                                  .ttl_ms = 5000}});
    perform(run, (struct store_request){.op = STORE_CLAIM,
                                        .u.claim = {.name = name,
                                                    .generation = run->generation,
                                                    .partition_ids = &key->partition_id,
                                                    .partition_ids_n = 1}});
}

/* Whether what was acknowledged from memory at `written_ns` may be gone by now. */
static bool may_be_lost(struct key *key, uint64_t written_ns)
{
    key->history.ops_n = 0;
    key->history.ops[key->history.ops_n++] = (struct history_op){.begin_ns = written_ns,
                                                                 .end_ns = written_ns,
                                                                 .method = LEDGER_WRITE,
                                                                 .token = 7,
                                                                 .value = 7,
                                                                 .count = 1,
                                                                 .done = true,
                                                                 .outcome = HISTORY_DONE};
    key->history.ops[key->history.ops_n++] = (struct history_op){.begin_ns = w.now_ns + 1,
                                                                 .end_ns = w.now_ns + 2,
                                                                 .method = LEDGER_READ,
                                                                 .done = true,
                                                                 .outcome = HISTORY_DONE};
    judge_key(&w, key);
    return !w.failed;
}

/* A node gets a partition, and loses its lease before it is told so: nobody can tell it whether
 * what it was sent is the latest. */
static void what_was_on_its_way_may_be_lost(void **state)
{
    (void)state;
    struct key *key = w.keys[0];
    struct run *to = w.nodes[w.owners[key->partition_id].node == 0].run;
    uint64_t written_ns = w.now_ns;
    w.network_bad_ns = w.now_ns;
    hand_over(key, w.nodes[to->node->index == 0].run, to);
    lose_lease_and_claim(key, to);
    assert_true(may_be_lost(key, written_ns));
}

static void what_has_come_may_not(void **state)
{
    (void)state;
    struct key *key = w.keys[0];
    struct run *to = w.nodes[w.owners[key->partition_id].node == 0].run;
    w.network_bad_ns = w.now_ns;
    hand_over(key, w.nodes[to->node->index == 0].run, to);
    save(key, to);
    uint64_t written_ns = w.now_ns;
    lose_lease_and_claim(key, to);
    assert_false(may_be_lost(key, written_ns));
}

static void nor_what_nothing_kept_from_coming(void **state)
{
    (void)state;
    struct key *key = w.keys[0];
    struct run *to = w.nodes[w.owners[key->partition_id].node == 0].run;
    uint64_t written_ns = w.now_ns;
    hand_over(key, w.nodes[to->node->index == 0].run, to);
    lose_lease_and_claim(key, to);
    assert_false(may_be_lost(key, written_ns));
}

/* Also in one request: the second one is executed anew if a failover has lost the first. */
static void a_call_that_is_sent_twice_is_known(void **state)
{
    (void)state;
    struct ledger_op l;
    struct rpc_call call;
    uint8_t payload[LEDGER_PAYLOAD_BYTES];
    assert_true(clients_begin_ledger(&w, &l));
    clients_ledger_call(&w, &l, payload, &call);
    assert_false(l.key->history.ops[l.op].again);
    clients_ledger_call(&w, &l, payload, &call);
    assert_true(l.key->history.ops[l.op].again);
}

/* … or by a node: it sends it elsewhere when it gets no answer, if it bears a request id. */
static void so_is_one_that_is_forwarded(void **state)
{
    (void)state;
    struct ledger_op l;
    struct rpc_call call = {0};
    uint8_t payload[LEDGER_PAYLOAD_BYTES];
    assert_true(clients_begin_ledger(&w, &l));
    clients_ledger_call(&w, &l, payload, &call);
    clients_forwarded(&w, &(struct rpc_request){.client = 1, .calls = &call, .calls_n = 1});
    assert_false(l.key->history.ops[l.op].again);
    call.sequence = 1;
    clients_forwarded(&w, &(struct rpc_request){.client = 1, .calls = &call, .calls_n = 1});
    assert_true(l.key->history.ops[l.op].again);
}

/* To a copy that has everything; the server before lives on. */
static void fail_over(void)
{
    disk_keep(&w);
    w.outage_until_ns = w.now_ns;
    failover_begins(&w);
    deposed_begin(&w, 20 * WORLD_S);
    failover_ends(&w);
}

/* A save that is in the store reaches the server before, too, after a failover: nothing is lost. */
static void a_late_copy_of_a_commit_is_not_lost(void **state)
{
    (void)state;
    struct key *key = w.keys[0];
    struct run *run = w.nodes[w.owners[key->partition_id].node].run;
    save(key, run);
    fail_over();
    struct store_row row = row_of(key);
    struct store_request late = save_of(run, &row);
    deposed_run(&w, &late);
    assert_int_equal(late.error, 0);
    failover_stray(&w, run, &late);
    assert_false(key->watch.behind);
}

/* Nothing tells a node of a failover until its lease's connection breaks. If it cannot reach the
 * store then, it may answer for as long as it has a lease from the server before. */
static void a_lease_of_a_deposed_server_ends_in_time(void **state)
{
    (void)state;
    uint32_t partition_id = w.keys[0]->partition_id;
    struct run *run = w.nodes[w.owners[partition_id].node].run;
    fail_over();
    run->all_misled = true;
    w.owners[partition_id].stray = run->number;
    const struct store_request renewal = {.op = STORE_RENEW};
    assert_true(deposed_gets(run, &renewal));
    w.now_ns = w.strays_until_ns - WORLD_S;
    assert_false(deposed_gets(run, &renewal));
    w.now_ns += 4 * WORLD_S;
    assert_true(failover_admits(&w, run, partition_id, 1));
    w.now_ns += 2 * WORLD_S;
    assert_false(failover_admits(&w, run, partition_id, 1));
}

/* A node gets a partition from a deposed server, and gives it away there. The answers of a batch
 * that came before may leave after that, and no others. */
static void a_batch_outlasts_a_move_on_a_deposed_server(void **state)
{
    (void)state;
    const struct key *key = w.keys[0];
    struct run *to = w.nodes[w.owners[key->partition_id].node].run,
               *from = w.nodes[!to->node->index].run;
    fail_over();
    w.owners[key->partition_id].stray = from->number;
    struct store_move move = {.partition_id = key->partition_id};
    struct store_request moved = {
        .op = STORE_TRANSFER,
        .u.transfer = {
            .to = to->node->name, .to_generation = to->there, .moved = &move, .moved_n = 1}};
    failover_stray(&w, from, &moved);

    struct rpc_call call = {.kind = troupe_bytes_of("ledger"), .id = troupe_bytes_of(key->id)};
    struct rpc_call calls[] = {call, call};
    struct rpc_result results[2] = {0};
    struct message messages[] = {{.executed = true}, {.executed = true}};
    struct rpc_request rpc = {.calls = calls, .calls_n = 2};
    struct runtime_request batch = {.rpc = &rpc,
                                    .calls = messages,
                                    .executed = true,
                                    .reply = {.results = results, .results_n = 2}};
    judge_executed(from, &batch, w.now_ns - 1);
    assert_false(w.failed);
    judge_executed(from, &batch, w.now_ns + 1);
    assert_true(w.failed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_on_its_way_may_be_lost, open_world, close_world),
        cmocka_unit_test_setup_teardown(what_has_come_may_not, open_world, close_world),
        cmocka_unit_test_setup_teardown(nor_what_nothing_kept_from_coming, open_world, close_world),
        cmocka_unit_test_setup_teardown(a_call_that_is_sent_twice_is_known, open_world,
                                        close_world),
        cmocka_unit_test_setup_teardown(so_is_one_that_is_forwarded, open_world, close_world),
        cmocka_unit_test_setup_teardown(a_late_copy_of_a_commit_is_not_lost, open_world,
                                        close_world),
        cmocka_unit_test_setup_teardown(a_lease_of_a_deposed_server_ends_in_time, open_world,
                                        close_world),
        cmocka_unit_test_setup_teardown(a_batch_outlasts_a_move_on_a_deposed_server, open_world,
                                        close_world),
    };
    return cmocka_run_group_tests_name("cluster_judge", tests, NULL, NULL);
}

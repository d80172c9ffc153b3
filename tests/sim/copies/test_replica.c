/* Stories of ack level replica in which the owner lives (docs/internals/ownership.md): pairs begin
 * and end, backups are slow, full or dead, the store is away, entities crash, move and are purged.
 * test_backup.c has those in which it dies. The nodes have no trail. Node 0
 * is the owner. */
#include "node/replicas/held_impl.h"
#include "node/runtime/runtime_impl.h"

#define STORIES_KINDS &bag_kind, &echo_kind
#include "troupe/entity.h"
static const struct troupe_kind echo_kind;
#include "tests/sim/fixtures/stories.h"

/* ---- a kind that keeps what it is given, tells a bag, or answers later ---- */

enum { ECHO_SET, ECHO_TELL, ECHO_OWE };

struct echo {
    size_t len;
    uint64_t owed;
};

static bool echo_was_new; /* at the last start of any */

static int echo_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    echo_was_new = is_new;
    struct echo *e = *state = calloc(1, sizeof *e);
    e->len = saved.len;
    return 0;
}

static enum troupe_outcome echo_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    struct echo *e = state;
    uint64_t token = 7;
    e->len = payload.len;
    if (method == ECHO_TELL)
        TROUPE_ENSURE(ctx, troupe_cast(ctx, "bag", payload, "add", troupe_bytes(&token, 8)) == 0);
    if (method != ECHO_OWE)
        return TROUPE_DIRTY;
    e->owed = troupe_reply_later(ctx);
    TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, 10) == 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome echo_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    struct echo *e = state;
    troupe_reply_to(ctx, e->owed, troupe_bytes(NULL, 0));
    return TROUPE_DIRTY;
}

static int echo_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const struct echo *e = state;
    uint8_t *room = troupe_buffer_add(out, e->len);
    if (room != NULL)
        memset(room, 'x', e->len);
    return room == NULL ? -1 : 0;
}

static void echo_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_method echo_methods[] = {
    {.name = "set"}, {.name = "tell"}, {.name = "owe"}};

static const struct troupe_kind echo_kind = {.name = "echo",
                                             .methods = echo_methods,
                                             .methods_n = 3,
                                             .start = echo_start,
                                             .call = echo_call,
                                             .info = echo_info,
                                             .save = echo_save,
                                             .stop = echo_stop};

/* ---- calls ---- */

struct result {
    enum troupe_status status;
    enum troupe_ack ack;
    uint64_t version, took_ms;
};

static char bag_id[16];       /* of a bag that node 0 owns */
static uint32_t bag, backup;  /* the bag's number, and the node that is its backup */
static uint32_t asked_n;      /* requests BACKUP */
static uint64_t copies_bytes; /* copies-max of all nodes; 0: the default */

/* Returns the first number from this one on that is the id of an entity of node 0. */
static uint32_t own_id(const char *kind, uint32_t from, char id[16])
{
    for (;; from++) {
        snprintf(id, 16, "%u", from);
        if (ownership_is_owned(&t.nodes[0].rt->ownership, entity_pid(kind, id)))
            return from;
    }
}

/* Returns which node is the backup of the bag; TESTCLUSTER_NODES_MAX: none. */
static uint32_t backup_now(void)
{
    const struct runtime *rt = t.nodes[0].rt;
    uint32_t node = replicas_backup(&rt->replicas, entity_pid("bag", bag_id));
    return node == NODE_NONE ? TESTCLUSTER_NODES_MAX
                             : (uint32_t)atoi(members_node(&rt->members, node)->name + 1);
}

static struct testcluster_peer *begin_call(uint32_t n, const char *kind, const char *id,
                                           const char *method, struct troupe_bytes payload,
                                           uint64_t sequence, enum troupe_ack ack)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = payload,
                            .sequence = sequence,
                            .ack = (uint8_t)ack};
    return testcluster_begin(&t, n, &call, 1, 15000);
}

/* Calls the bag, on its owner. The token is the request id, too; 0: there is none. */
static struct testcluster_peer *begin(const char *method, uint64_t token, enum troupe_ack ack)
{
    return begin_call(0, "bag", bag_id, method, troupe_bytes(&token, sizeof token), token, ack);
}

static struct result finish(struct testcluster_peer *p)
{
    uint64_t began_ns = t.now.mono_ns;
    while (testcluster_answered(p) == NULL)
        assert_true(testcluster_once(&t, began_ns + 20000 * TESTCLUSTER_MS));
    struct rpc_result r = testcluster_answered(p)->results[0];
    testcluster_end(p);
    return (struct result){r.status, r.ack, r.version, (t.now.mono_ns - began_ns) / TESTCLUSTER_MS};
}

static struct result assert_level(struct testcluster_peer *p, enum troupe_ack ack)
{
    struct result r = finish(p);
    assert_int_equal(r.status, TROUPE_OK);
    assert_int_equal(r.ack, ack);
    return r;
}

/* Adds a token at level replica, and expects that the reply tells this level. */
/* Returns a token whose request id is newer than a purge. */
static uint64_t new_token(void)
{
    return t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
}

static struct result add(uint64_t token, enum troupe_ack reached)
{
    return assert_level(begin("add", token, TROUPE_ACK_REPLICA), reached);
}

/* ---- the cluster ---- */

static struct copies_figures figures(uint32_t n)
{
    return stats_of(n).copies;
}

static bool is_paired(struct testcluster *tc, uint32_t n)
{
    return figures(n).partitions_paired == owned(n);
}

static bool is_saved(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).entities_dirty == 0;
}

static bool holds_nothing(struct testcluster *tc, uint32_t n)
{
    return figures(n).held == 0;
}

static bool has_other_backup(struct testcluster *tc, uint32_t before)
{
    return backup_now() != before && backup_now() != TESTCLUSTER_NODES_MAX;
}

static bool has_backup(struct testcluster *tc, uint32_t n)
{
    return backup_now() == n;
}

static void count_asks(struct testcluster *tc, uint32_t n, const struct store_request *request,
                       struct testcluster_fate *fate)
{
    asked_n += request->op == STORE_BACKUP;
}

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->copies_bytes_max = copies_bytes;
}

static void start(uint32_t nodes)
{
    asked_n = 0;
    t.on_store = count_asks;
    start_calm(nodes);
    testcluster_run(&t, 3000);
    bag = own_id("bag", 0, bag_id);
}

/* Starts so many nodes. Then the bag has the tokens 1 and 2, and the second is in no store. */
static void start_paired(uint32_t nodes)
{
    start(nodes);
    add(1, TROUPE_ACK_DURABLE);
    assert_true(testcluster_until(&t, is_paired, 0, 2000));
    add(2, TROUPE_ACK_REPLICA);
    backup = backup_now();
    assert_false(is_saved(&t, 0));
}

/* Returns how many tokens the bag has when all machines have died at once. */
static size_t tokens_in_store(void)
{
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        if (!is_down(&t, n))
            testcluster_crash(&t, n);
        t.nodes[n].believes = STORE_FATE_BURIED;
    }
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    return tokens(0, bag);
}

/* ---- when all is well ---- */

static void who_never_asks_has_no_pairs(void **state)
{
    start(3);
    give_all(0, 50, "add", 1);
    give_all(0, 50, "put", 2);
    testcluster_run(&t, 2000);
    assert_int_equal(asked_n, 0);
    assert_null(t.nodes[0].rt->replicas.pairs);
}

static void a_node_alone_saves(void **state)
{
    start(1);
    add(1, TROUPE_ACK_DURABLE);
    testcluster_run(&t, 100);
    add(2, TROUPE_ACK_DURABLE);
    assert_true(figures(0).fallbacks[FALLBACK_ALONE] >= 1);
    assert_int_equal(asked_n, 0);
}

static void a_reply_waits_for_the_backup_only(void **state)
{
    start_paired(3);
    uint64_t saved = stats_of(0).rows_saved;
    t.answer_ns = 50 * TESTCLUSTER_MS;
    assert_in_range(add(3, TROUPE_ACK_REPLICA).took_ms, 50, 60);
    uint64_t token = 4;
    assert_level(
        begin_call(1, "bag", bag_id, "add", troupe_bytes(&token, 8), 4, TROUPE_ACK_REPLICA),
        TROUPE_ACK_REPLICA); /* forwarded */
    assert_int_equal(stats_of(0).rows_saved, saved);
    assert_int_equal(figures(0).replies, 3);
    assert_int_equal(figures(backup).held, 1);
    assert_true(testcluster_until(&t, is_saved, 0, 30000));
    assert_true(testcluster_until(&t, holds_nothing, backup, 200));
}

static void in_zones(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->zone = n == 2 ? "b" : "a";
}

static void the_backup_is_in_another_zone(void **state)
{
    t.tune = in_zones;
    start_paired(3);
    for (uint32_t i = 0; i < 30; i++) {
        bag = own_id("bag", bag + 1, bag_id);
        assert_int_equal(backup_now(), 2);
    }
}

static void changes_share_a_record(void **state)
{
    struct testcluster_peer *calls[20];
    start_paired(2);
    uint64_t sent = figures(0).sent;
    t.answer_ns = 50 * TESTCLUSTER_MS;
    for (uint32_t i = 0; i < 20; i++) {
        calls[i] = begin("add", 3 + i, TROUPE_ACK_REPLICA);
        testcluster_run(&t, 1);
    }
    for (uint32_t i = 0; i < 20; i++)
        assert_level(calls[i], TROUPE_ACK_REPLICA);
    assert_int_equal(figures(0).sent, sent + 2);
}

static void reads_and_retries_reach_the_level(void **state)
{
    start_paired(2);
    assert_level(begin("add", 3, TROUPE_ACK_MEMORY), TROUPE_ACK_MEMORY);
    add(3, TROUPE_ACK_REPLICA);
    assert_level(begin("add", 4, TROUPE_ACK_MEMORY), TROUPE_ACK_MEMORY);
    assert_level(begin("list", 0, TROUPE_ACK_REPLICA), TROUPE_ACK_REPLICA);
    uint64_t sent = figures(0).sent;
    assert_level(begin("list", 0, TROUPE_ACK_REPLICA), TROUPE_ACK_REPLICA);
    assert_int_equal(figures(0).sent, sent);
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    assert_int_equal(tokens(1, bag), 4);
}

static void nothing_overtakes_in_the_gate(void **state)
{
    start_paired(2);
    t.save_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *durable = begin("put", 3, TROUPE_ACK_MEMORY);
    testcluster_run(&t, 5);
    struct testcluster_peer *replica = begin("add", 4, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 50);
    assert_null(testcluster_answered(replica));
    assert_level(durable, TROUPE_ACK_DURABLE);
    assert_in_range(assert_level(replica, TROUPE_ACK_REPLICA).took_ms, 0, 1); /* no second commit */

    t.answer_ns = 100 * TESTCLUSTER_MS;
    replica = begin("add", 5, TROUPE_ACK_REPLICA);
    struct testcluster_peer *read = begin("list", 0, TROUPE_ACK_MEMORY);
    testcluster_run(&t, 50);
    assert_null(testcluster_answered(read));
    assert_level(replica, TROUPE_ACK_REPLICA);
    assert_level(read, TROUPE_ACK_REPLICA);
}

static void letters_and_later_answers_wait(void **state)
{
    char id[16];
    start_paired(2);
    own_id("echo", 0, id);
    t.answer_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *p =
        begin_call(0, "echo", id, "tell", troupe_bytes_of(bag_id), 0, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 50);
    assert_int_equal(tokens(0, bag), 2);
    assert_level(p, TROUPE_ACK_REPLICA);
    assert_int_equal(tokens(0, bag), 3);
    p = begin_call(0, "echo", id, "owe", troupe_bytes_of("x"), 9, TROUPE_ACK_REPLICA);
    assert_true(assert_level(p, TROUPE_ACK_REPLICA).took_ms >= 110);
}

static void large_states_are_saved(void **state)
{
    static const uint8_t bytes[(64 << 10) + 1];
    char id[16];
    start_paired(2);
    own_id("echo", 0, id);
    for (size_t len = sizeof bytes - 1; len <= sizeof bytes; len++)
        assert_level(
            begin_call(0, "echo", id, "set", troupe_bytes(bytes, len), 0, TROUPE_ACK_REPLICA),
            len < sizeof bytes ? TROUPE_ACK_REPLICA : TROUPE_ACK_DURABLE);
    assert_int_equal(figures(0).fallbacks[FALLBACK_LARGE], 1);
}

static void at_most_4_mib_are_unanswered(void **state)
{
    enum { N = 100 };
    static const uint8_t bytes[60000];
    struct testcluster_peer *calls[N];
    char id[16];
    start_paired(2);
    uint64_t before = figures(0).sent_bytes;
    t.answer_ns = 100 * TESTCLUSTER_MS;
    for (uint32_t i = 0, at = 0; i < N; i++) {
        at = own_id("echo", at + 1, id);
        calls[i] = begin_call(0, "echo", id, "set", troupe_bytes(bytes, sizeof bytes), 0,
                              TROUPE_ACK_REPLICA);
    }
    testcluster_run(&t, 50);
    assert_in_range(figures(0).sent_bytes - before, 4000000, (4 << 20) + (128 << 10));
    for (uint32_t i = 0; i < N; i++)
        assert_level(calls[i], TROUPE_ACK_REPLICA);
}

/* ---- pairs ---- */

static void a_pair_counts_after_the_stores_answer(void **state)
{
    static const struct testcluster_fate fates[] = {
        {.back_ns = 500 * TESTCLUSTER_MS},
        {.error = TROUPE_EOUTCOME},
        {.error = TROUPE_EOUTCOME, .lost = true},
    };
    for (size_t i = 0; i < sizeof fates / sizeof fates[0]; i++) {
        begin_anew();
        start(2);
        t.fault.op = STORE_BACKUP;
        t.fault.n = 1000;
        t.fault.fate = fates[i];
        add(1, TROUPE_ACK_DURABLE);
        testcluster_run(&t, 300);
        assert_true(asked_n > 0);
        add(2, TROUPE_ACK_DURABLE);
        t.fault.n = 0;
        assert_true(testcluster_until(&t, is_paired, 0, 3000));
        add(3, TROUPE_ACK_REPLICA);
    }
}

static void ignore(struct store_request *request)
{
}

static void a_pair_that_the_store_leaves_out_does_not_count(void **state)
{
    struct arena arena;
    start(2);
    uint32_t pid = entity_pid("bag", bag_id);
    struct store_backed partition = {pid, t.nodes[0].rt->ownership.entries[pid].epoch};
    struct store_request later = {.op = STORE_BACKUP,
                                  .arena = &arena,
                                  .done = ignore,
                                  .u.backup = {.name = "n0",
                                               .generation = stats_of(0).generation,
                                               .what = STORE_BACKUP_CLEAR,
                                               .number = 4,
                                               .partitions = &partition,
                                               .partitions_n = 1}};
    arena_init(&arena, 0, 0);
    store_submit(t.store, &later);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(later.error, 0);
    arena_close(&arena);
    add(1, TROUPE_ACK_DURABLE);
    testcluster_run(&t, 100);
    assert_int_equal(figures(0).partitions_paired, owned(0) - 1);
    add(2, TROUPE_ACK_DURABLE);
    assert_true(testcluster_until(&t, is_paired, 0, 5000));
}

static void a_slow_backup_is_passed_over(void **state)
{
    start_paired(2);
    t.answer_ns = 400 * TESTCLUSTER_MS;
    assert_in_range(add(3, TROUPE_ACK_DURABLE).took_ms, 250, 260);
    testcluster_run(&t, 2000);
    assert_in_range(add(4, TROUPE_ACK_DURABLE).took_ms, 0, 10);
    assert_int_equal(figures(0).fallbacks[FALLBACK_SLOW], 2);
    t.answer_ns = 0;
    testcluster_run(&t, 900);
    add(5, TROUPE_ACK_DURABLE);
    testcluster_run(&t, 900);
    add(6, TROUPE_ACK_REPLICA);
}

static void a_full_backup_is_passed_over(void **state)
{
    static const uint8_t bytes[50000];
    char id[16];
    copies_bytes = 40000;
    t.tune = tune;
    start_paired(2);
    own_id("echo", 0, id);
    struct testcluster_peer *p =
        begin_call(0, "echo", id, "set", troupe_bytes(bytes, sizeof bytes), 0, TROUPE_ACK_REPLICA);
    assert_in_range(assert_level(p, TROUPE_ACK_DURABLE).took_ms, 0, 20);
    assert_int_equal(figures(0).fallbacks[FALLBACK_NO_ROOM], 1);
    testcluster_run(&t, 2000);
    add(3, TROUPE_ACK_REPLICA);
}

static void the_backup_dies(void **state)
{
    start_paired(3);
    testcluster_crash(&t, backup);
    assert_true(testcluster_until(&t, has_other_backup, backup, 10000));
    assert_true(is_saved(&t, 0));
    add(3, TROUPE_ACK_REPLICA);
    assert_int_equal(tokens_in_store(), 2);
}

static void the_backup_starts_anew(void **state)
{
    start_paired(2);
    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    assert_true(testcluster_until(&t, is_saved, 0, 3000));
    assert_true(testcluster_until(&t, is_balanced, 2, 10000));
    assert_true(testcluster_until(&t, has_backup, 1, 5000));
    add(3, TROUPE_ACK_REPLICA);
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    assert_int_equal(tokens(1, bag), 3);
}

static void a_sealed_record_is_not_confirmed(void **state)
{
    start_paired(2);
    t.save_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin("add", 3, TROUPE_ACK_REPLICA);
    testcluster_stop(&t, 1);
    assert_level(p, TROUPE_ACK_DURABLE);
    assert_int_equal(figures(0).sent, 2);
}

static void the_word_of_an_ended_backup_is_void(void **state)
{
    start_paired(2);
    t.save_ns = 2000 * TESTCLUSTER_MS;
    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    assert_true(testcluster_until(&t, has_backup, TESTCLUSTER_NODES_MAX, 3000));
    assert_false(is_saved(&t, 0));
    add(2, TROUPE_ACK_DURABLE); /* a retry */
}

static void the_ring_names_another_backup(void **state)
{
    start_paired(3);
    t.save_ns = 300 * TESTCLUSTER_MS;
    ask_node(backup, "drain");
    assert_true(testcluster_until(&t, has_other_backup, backup, 10000));
    assert_true(is_saved(&t, 0));
    assert_true(testcluster_until(&t, holds_nothing, backup, 500));
    add(3, TROUPE_ACK_REPLICA);
}

static void a_failover_ends_the_pairs(void **state)
{
    start(2);
    assert_true(store_memory_keep(t.store));
    add(1, TROUPE_ACK_DURABLE);
    assert_true(testcluster_until(&t, is_paired, 0, 2000));
    add(2, TROUPE_ACK_REPLICA);
    uint32_t before = asked_n;
    store_memory_fail_over(t.store);
    testcluster_run(&t, 4000);
    assert_true(asked_n > before && is_paired(&t, 0));
    add(3, TROUPE_ACK_REPLICA);
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 30000));
    assert_int_equal(tokens(1, bag), 3);
}

/* Else a record that the backup still has would pass for newer than the next commit. */
static void after_a_failover_versions_go_on_above_the_records(void **state)
{
    start_paired(2);
    assert_true(store_memory_keep(t.store));
    uint64_t version =
        assert_level(begin("add", 3, TROUPE_ACK_REPLICA), TROUPE_ACK_REPLICA).version;
    for (int i = 0; i < 1000 && has_resident(&t, 0); i++)
        testcluster_run(&t, 5000);
    assert_false(has_resident(&t, 0));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 4000);
    assert_true(finish(begin("add", 4, TROUPE_ACK_DURABLE)).version > version);
}

static void a_pair_from_before_a_failover_is_made_again(void **state)
{
    start(2);
    assert_true(store_memory_keep(t.store));
    t.fault.op = STORE_BACKUP;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = 4000 * TESTCLUSTER_MS};
    add(1, TROUPE_ACK_DURABLE);
    testcluster_run(&t, 100);
    assert_int_equal(asked_n, 1);
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, has_backup, 1, 10000));
    assert_true(asked_n > 1);
}

/* ---- the store is away ---- */

static void pairs_go_on_without_the_store(void **state)
{
    start_paired(3);
    t.store_down = true;
    for (uint64_t token = 3; token < 45; token++) {
        add(token, TROUPE_ACK_REPLICA);
        testcluster_run(&t, 1000);
    }
    t.answer_ns = 300 * TESTCLUSTER_MS; /* the late word of a backup counts */
    add(45, TROUPE_ACK_REPLICA);
    t.answer_ns = 0;
    assert_true(add(46, TROUPE_ACK_REPLICA).took_ms >= 1000);
    testcluster_crash(&t, backup);
    assert_int_not_equal(finish(begin("add", 47, TROUPE_ACK_REPLICA)).status, TROUPE_OK);
}

/* The backup writes what it has when it suspects the owner, here ahead of a save under way. */
static void a_backup_may_write_ahead_of_the_owner(void **state)
{
    start_paired(3);
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = 3500 * TESTCLUSTER_MS};
    struct testcluster_peer *durable = begin("put", 3, TROUPE_ACK_MEMORY);
    testcluster_run(&t, 5);
    struct testcluster_peer *replica = begin("add", 4, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 10);
    t.nodes[0].cut = true;
    testcluster_run(&t, 3400);
    assert_true(figures(backup).rescued > 0);
    t.nodes[0].cut = false;
    assert_level(durable, TROUPE_ACK_DURABLE);
    assert_int_equal(finish(replica).status, TROUPE_OK);
}

/* ---- logs of request ids ---- */

static void add_range(uint64_t first, uint64_t last)
{
    for (uint64_t token = first; token <= last; token++)
        add(token, TROUPE_ACK_REPLICA);
}

/* Kills the owner, and retries all calls on the backup. */
static void assert_ids_survive(uint64_t last)
{
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    assert_int_equal(tokens(1, bag), last);
    for (uint64_t token = 1; token <= last; token++)
        assert_int_equal(
            finish(begin_call(1, "bag", bag_id, "add", troupe_bytes(&token, sizeof token), token,
                              TROUPE_ACK_MEMORY))
                .status,
            TROUPE_OK);
    assert_int_equal(tokens(1, bag), last);
}

static void a_backup_that_has_freed_a_log_gets_all_ids_again(void **state)
{
    start_paired(2);
    add_range(3, 20);
    struct held *h = &t.nodes[1].rt->held;
    held__free_if(h, h->state->partitions[entity_pid("bag", bag_id)].epochs, NULL, 0);
    uint64_t sent = figures(0).sent;
    add_range(21, 30);
    assert_int_equal(figures(0).sent - sent, 10 + 1);
    assert_ids_survive(30);
}

static void a_crashed_entity_saves_the_ids_of_its_log(void **state)
{
    start_paired(2);
    add_range(3, 30);
    assert_int_equal(finish(begin("crash", 0, TROUPE_ACK_MEMORY)).status, TROUPE_INTERNAL);
    assert_int_equal(tokens(0, bag), 30);
    assert_ids_survive(30);
}

/* ---- moves and stops ---- */

static void a_move_saves_first(void **state)
{
    start_paired(3);
    ask_node(0, "drain");
    assert_true(testcluster_until(&t, has_none, 0, 10000));
    assert_int_equal(tokens_in_store(), 2);
}

static void a_locked_row_with_a_copy_stays(void **state)
{
    start_paired(2);
    testcluster_lock(&t, bag_id);
    ask_node(0, "drain");
    testcluster_run(&t, 10000);
    assert_true(ownership_is_held(&t.nodes[0].rt->ownership, entity_pid("bag", bag_id)));
    testcluster_lock(&t, NULL);
    assert_true(testcluster_until(&t, has_none, 0, 10000));
    assert_int_equal(tokens_in_store(), 2);
}

static void a_node_that_stops_keeps_a_copied_row_that_stays_locked(void **state)
{
    start_paired(2);
    testcluster_lock(&t, bag_id);
    testcluster_stop(&t, 0);
    testcluster_run(&t, 60000);
    assert_true(ownership_is_held(&t.nodes[0].rt->ownership, entity_pid("bag", bag_id)));
    testcluster_crash(&t, 0); /* as at stop-timeout */
    testcluster_run(&t, 60000);
    testcluster_lock(&t, NULL);
    assert_int_equal(tokens(1, bag), 2);
    assert_true(figures(1).losses == NULL || figures(1).losses->partitions == 0);
    testcluster_run(&t, 1000);
    assert_int_equal(tokens_in_store(), 2);
}

static void a_stop_leaves_no_backup_in_the_rows(void **state)
{
    start_paired(2);
    t.nodes[0].cut = true; /* nothing can move */
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 40000));
    assert_int_equal(tokens_in_store(), 2);
    assert_true(figures(0).losses == NULL || figures(0).losses->partitions == 0);
}

/* ---- crashes and purges ---- */

static void a_crash_goes_back_to_the_last_record(void **state)
{
    start_paired(2);
    t.answer_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *sent = begin("add", 3, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 10);
    struct testcluster_peer *unsent = begin("add", 4, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 10);
    assert_int_equal(finish(begin("crash", 0, TROUPE_ACK_MEMORY)).status, TROUPE_INTERNAL);
    assert_int_equal(finish(unsent).status, TROUPE_ABORTED);
    assert_level(sent, TROUPE_ACK_DURABLE);
    add(3, TROUPE_ACK_DURABLE); /* a retry: the record had its request id */
    assert_int_equal(tokens(0, bag), 3);
    assert_int_equal(add(5, TROUPE_ACK_REPLICA).version, 5); /* 4 is lost */
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
    assert_int_equal(tokens(1, bag), 4);
}

static void a_crashed_entity_waits_for_its_row(void **state)
{
    for (int locked = 0; locked < 2; locked++) {
        begin_anew();
        start_paired(2);
        t.store_down = !locked;
        testcluster_lock(&t, locked ? bag_id : NULL);
        assert_int_equal(finish(begin("crash", 0, TROUPE_ACK_MEMORY)).status, TROUPE_INTERNAL);
        struct testcluster_peer *read = begin("list", 0, TROUPE_ACK_MEMORY);
        testcluster_run(&t, 3000);
        assert_null(testcluster_answered(read));
        t.store_down = false;
        testcluster_lock(&t, NULL);
        assert_int_equal(assert_level(read, TROUPE_ACK_DURABLE).version, 2);
        assert_int_equal(stats_of(0).entities_locked, 0);
        assert_true(is_saved(&t, 0));
    }
}

static void a_refused_record_keeps_its_number(void **state)
{
    start_paired(2);
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate =
        (struct testcluster_fate){.lost = true, .refused = true, .error = TROUPE_EREJECTED};
    assert_int_equal(finish(begin("crash", 0, TROUPE_ACK_MEMORY)).status, TROUPE_INTERNAL);
    assert_int_equal(tokens(0, bag), 1);
    assert_int_equal(add(3, TROUPE_ACK_REPLICA).version, 3);
}

static void what_a_backup_may_have_is_not_aborted(void **state)
{
    start_paired(3);
    t.answer_ns = 1000 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin("add", 3, TROUPE_ACK_REPLICA);
    testcluster_run(&t, 10);
    t.answer_ns = 0;
    partition_drop(&t.nodes[0].rt->entities, entity_pid("bag", bag_id), false);
    testcluster_wake(&t, 0);
    assert_int_equal(finish(p).status, TROUPE_UNKNOWN);
}

static void what_is_purged_stays_away(void **state)
{
    for (int anew = 0; anew < 2; anew++) {
        begin_anew();
        start_paired(2);
        struct testcluster_peer *p =
            begin_call(0, "bag", bag_id, "$purge", troupe_bytes(NULL, 0), 0, TROUPE_ACK_MEMORY);
        assert_int_equal(finish(p).status, TROUPE_OK);
        assert_int_equal(figures(1).held, 1);
        if (anew) {
            testcluster_run(&t, 100);
            add(new_token(), TROUPE_ACK_REPLICA);
        }
        testcluster_crash(&t, 0);
        assert_true(testcluster_until(&t, has_all, 1, 20000));
        assert_int_equal(tokens(1, bag), anew);
    }
}

static struct result call_echo(uint32_t n, const char *id, const char *method, size_t len)
{
    static const uint8_t bytes[2000];
    return finish(
        begin_call(n, "echo", id, method, troupe_bytes(bytes, len), 0, TROUPE_ACK_MEMORY));
}

static void with_small_states(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->state_bytes_max = 1000;
}

/* Until its first change, such an entity has the version of the purge's mark, and no row. */
static void a_purged_entity_is_as_one_that_never_was(void **state)
{
    char id[16];
    t.tune = with_small_states;
    start(2);
    own_id("echo", 0, id);
    assert_level(begin_call(0, "echo", id, "set", troupe_bytes_of("x"), 0, TROUPE_ACK_DURABLE),
                 TROUPE_ACK_DURABLE);
    assert_int_equal(call_echo(0, id, "$purge", 0).status, TROUPE_OK);
    assert_int_equal(call_echo(0, id, "set", 2000).status, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(echo_was_new); /* started again, to undo the call */
}

static void a_purged_entity_moves_without_a_row(void **state)
{
    start(2);
    add(1, TROUPE_ACK_DURABLE);
    struct testcluster_peer *p =
        begin_call(0, "bag", bag_id, "$purge", troupe_bytes(NULL, 0), 0, TROUPE_ACK_MEMORY);
    assert_int_equal(finish(p).status, TROUPE_OK);
    assert_int_equal(finish(begin("tick", new_token(), TROUPE_ACK_MEMORY)).status, TROUPE_OK);
    ask_node(0, "drain");
    assert_true(testcluster_until(&t, has_none, 0, 900));
    assert_true(testcluster_until(&t, has_all, 1, 100));
    assert_int_equal(stats_of(1).entities_resident, 1);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "bag", bag_id, "$get", troupe_bytes(NULL, 0), 0, 100);
    assert_non_null(strstr(a.message, "nothing was ever written"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(who_never_asks_has_no_pairs),
        STORY(a_node_alone_saves),
        STORY(a_reply_waits_for_the_backup_only),
        STORY(the_backup_is_in_another_zone),
        STORY(changes_share_a_record),
        STORY(reads_and_retries_reach_the_level),
        STORY(nothing_overtakes_in_the_gate),
        STORY(letters_and_later_answers_wait),
        STORY(large_states_are_saved),
        STORY(at_most_4_mib_are_unanswered),
        STORY(a_pair_counts_after_the_stores_answer),
        STORY(a_pair_that_the_store_leaves_out_does_not_count),
        STORY(a_slow_backup_is_passed_over),
        STORY(a_full_backup_is_passed_over),
        STORY(the_backup_dies),
        STORY(the_backup_starts_anew),
        STORY(a_sealed_record_is_not_confirmed),
        STORY(the_word_of_an_ended_backup_is_void),
        STORY(the_ring_names_another_backup),
        STORY(a_failover_ends_the_pairs),
        STORY(after_a_failover_versions_go_on_above_the_records),
        STORY(a_pair_from_before_a_failover_is_made_again),
        STORY(pairs_go_on_without_the_store),
        STORY(a_backup_may_write_ahead_of_the_owner),
        STORY(a_backup_that_has_freed_a_log_gets_all_ids_again),
        STORY(a_crashed_entity_saves_the_ids_of_its_log),
        STORY(a_move_saves_first),
        STORY(a_locked_row_with_a_copy_stays),
        STORY(a_node_that_stops_keeps_a_copied_row_that_stays_locked),
        STORY(a_stop_leaves_no_backup_in_the_rows),
        STORY(a_crash_goes_back_to_the_last_record),
        STORY(a_crashed_entity_waits_for_its_row),
        STORY(a_refused_record_keeps_its_number),
        STORY(what_a_backup_may_have_is_not_aborted),
        STORY(what_is_purged_stays_away),
        STORY(a_purged_entity_is_as_one_that_never_was),
        STORY(a_purged_entity_moves_without_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

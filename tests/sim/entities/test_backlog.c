/* Entities with very many messages and reminders: how these are delivered, stored and bounded. */
#include "tests/sim/entities/mill.h"

static struct troupe_kind own_mill; /* a copy, whose callbacks a test can replace */
#define SCENARIOS_KINDS &own_mill

#include "node/plans/entity/planning.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/scenarios.h"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, LONG_NAME_BYTES = 200 };
enum { PLAN_BYTES = PLAN_BACKLOG_BYTES + 6 }; /* with an anonymous caller: see proto/behalf.h */

static struct backlog_config limits; /* of nodes that start */
static uint64_t memory_max, saved_bytes;

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->backlog = limits;
    config->memory_bytes_max = memory_max;
}

static void count_bytes(struct testcluster *tc, uint32_t n, const struct store_request *r,
                        struct testcluster_fate *fate)
{
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        saved_bytes += r->u.save.rows[i].plans.len + r->u.save.rows[i].envelope.len;
}

static int open_mills(void **state)
{
    mill_script = (struct mill_script){0};
    limits = (struct backlog_config){0};
    memory_max = 0;
    own_mill = mill_kind;
    open_scenario(state);
    t.tune = tune;
    t.on_store = count_bytes;
    return 0;
}

static struct entities *entities(uint32_t n)
{
    return &t.nodes[n].rt->entities;
}

static struct testcluster_answer try_order(const char *id, const char *method, struct mill_order o)
{
    return testcluster_call(&t, 0, "mill", id, method, troupe_bytes(&o, sizeof o), 0, 20000);
}

static void order(const char *id, const char *method, struct mill_order o)
{
    struct testcluster_answer a = try_order(id, method, o);
    if (a.status != TROUPE_OK)
        fail_msg("%s of %s: %s", method, id, a.message);
}

static struct mill read_mill(const char *id)
{
    struct mill m;
    struct testcluster_answer a = try_order(id, "read", (struct mill_order){0});
    assert_int_equal(a.status, TROUPE_OK);
    memcpy(&m, a.payload.data, sizeof m);
    return m;
}

static void expect_taken(const char *id, uint64_t n)
{
    struct mill m = read_mill(id);
    assert_int_equal(m.taken, n);
    assert_int_equal(m.disorders, 0);
}

/* Returns the entity if node 0 has it in memory. */
static struct entity *resident(const char *id)
{
    uint64_t hash = name_hash(troupe_bytes_of("mill"), troupe_bytes_of(id));
    return table_find(entities_table(entities(0), entity_partition_id("mill", id)), hash, 0,
                      troupe_bytes_of(id));
}

static void restart(void)
{
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 20000));
}

/* Begins n calls at once. */
static struct testcluster_peer *rush(const char *id, const char *method, struct mill_order *o,
                                     size_t n)
{
    static struct rpc_call calls[4000];
    for (size_t i = 0; i < n; i++)
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("mill"),
                                     .id = troupe_bytes_of(id),
                                     .method = troupe_bytes_of(method),
                                     .payload = troupe_bytes(o, sizeof *o)};
    return testcluster_begin(&t, 0, calls, n, MINUTE_MS);
}

static bool is_answered(struct testcluster *tc, uint32_t n)
{
    return testcluster_answered(tc->data) != NULL;
}

static void await_answer(struct testcluster_peer *p)
{
    t.data = p;
    assert_true(testcluster_until(&t, is_answered, 0, 2 * MINUTE_MS));
}

static void expect_all_ok(struct testcluster_peer *p)
{
    const struct rpc_reply *reply = testcluster_answered(p);
    assert_non_null(reply);
    for (size_t i = 0; i < reply->results_n; i++)
        assert_int_equal(reply->results[i].status, TROUPE_OK);
    testcluster_end(p);
}

/* ---- conditions for testcluster_until ---- */

static bool have_run(struct testcluster *tc, uint32_t runs_n)
{
    return mill_script.runs_n >= runs_n;
}

static bool has_in_flight(struct testcluster *tc, uint32_t flights_n)
{
    return entity__plans(resident("a"))->flights_n >= flights_n;
}

static bool is_retrying(struct testcluster *tc, uint32_t n)
{
    return plans_is_retrying(entity__plans(resident("a")));
}

/* ---- delivery ---- */

static void messages_to_one_recipient_share_commits(void **state)
{
    start_calm(2);
    t.save_ns = 100 * NS_PER_MS;
    order("a", "send", (struct mill_order){.to = "b", .count = 1000});
    testcluster_run(&t, 1200);
    expect_taken("b", 1000);
    assert_int_equal(mill_script.runs_n, 1000);
}

/* The callers of the recipient would wait behind the messages. */
static void a_slow_recipient_gets_few_messages_at_a_time(void **state)
{
    start_calm(1);
    t.save_ns = 10 * NS_PER_MS;
    order("a", "send", (struct mill_order){.to = "b", .count = 2000});
    assert_true(testcluster_until(&t, has_in_flight, 256, MINUTE_MS));
    t.save_ns = 1100 * NS_PER_MS;
    testcluster_run(&t, 5000);
    assert_int_equal(entity__plans(resident("a"))->flights_n, 1);
    t.save_ns = 10 * NS_PER_MS;
    testcluster_run(&t, 3000);
    expect_taken("b", 2000);
}

static void one_call_reaches_many_recipients(void **state)
{
    start_calm(2);
    order("a", "send", (struct mill_order){.count = 5000});
    testcluster_run(&t, 2000);
    assert_int_equal(mill_script.runs_n, 5000);
    expect_taken("1", 1);
    expect_taken("5000", 1);
}

static void rejections_among_messages_in_flight_reach_the_sender(void **state)
{
    start_calm(2);
    mill_script.rejected_every = 50;
    order("a", "send", (struct mill_order){.to = "b", .count = 1000});
    testcluster_run(&t, 2000);
    expect_taken("b", 980);
    assert_int_equal(read_mill("a").told, 20);
    assert_int_equal(mill_script.runs_n, 1000);
}

/* Finds a mill that is on node 0, or one that is not. */
static void find_mill(char id[8], bool is_local)
{
    for (uint8_t i = 0; i == 0 || (resident(id) != NULL) != is_local; i++) {
        assert_true(i < 100);
        snprintf(id, 8, "m%d", i);
        order(id, "remind", (struct mill_order){.count = 1, .delay_ms = HOUR_MS});
    }
}

/* Once a rejection is settled, its receipt goes. Until then, it proves that the predecessor ran. */
static void a_rejection_waits_for_the_answer_to_its_predecessor(void **state)
{
    char sender[8];
    struct mill_order o = {.count = 1};
    start_known(2);
    find_mill(sender, true);
    find_mill(o.to, false);
    mill_script.rejected_every = read_mill(sender).sent + 2;
    order(sender, "send", o);
    assert_true(testcluster_until(&t, have_run, 1, MINUTE_MS));
    t.nodes[1].drops_to = 1U << 0;
    testcluster_run(&t, 20);
    t.nodes[1].drops_to = 0;
    order(sender, "send", o);
    testcluster_run(&t, 500);
    assert_int_equal(mill_script.runs_n, 2);
    assert_int_equal(entity__plans(resident(sender))->sends_n, 2);
    assert_int_equal(read_mill(sender).told, 0);
    testcluster_run(&t, 2 * MINUTE_MS);
    assert_int_equal(read_mill(sender).told, 1);
    expect_taken(o.to, 1);
    assert_int_equal(mill_script.runs_n, 2);
}

static void crashes_repeat_no_message(void **state)
{
    start_calm(1);
    t.save_ns = 10 * NS_PER_MS;
    order("a", "send", (struct mill_order){.to = "b", .count = 3000});
    for (uint32_t runs_n = 500; runs_n < 3000; runs_n += 700) {
        assert_true(testcluster_until(&t, have_run, runs_n, MINUTE_MS));
        restart();
    }
    testcluster_run(&t, 5000);
    expect_taken("b", 3000);
}

/* The answers to messages must not wait behind the callers, or for a moment without a lock. */
static void messages_leave_an_entity_that_is_always_locked(void **state)
{
    start_known(1);
    t.save_ns = 10 * NS_PER_MS;
    struct testcluster_peer *p =
        rush("a", "sell", &(struct mill_order){.to = "b", .count = 1}, 1000);
    await_answer(p);
    assert_in_range(mill_script.runs_n, 500, 1000);
    expect_all_ok(p);
    testcluster_run(&t, 200);
    expect_taken("b", 1000);
}

static void a_deleted_sender_still_delivers(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 500, .delay_ms = HOUR_MS});
    order("a", "erase", (struct mill_order){.to = "b", .count = 500, .delay_ms = MINUTE_MS});
    restart();
    testcluster_run(&t, 2 * HOUR_MS);
    expect_taken("b", 500);
    assert_int_equal(read_mill("a").reminded, 0);
}

/* ---- storage ---- */

static uint64_t bytes_per_call(void)
{
    saved_bytes = 0;
    for (int i = 0; i < 10; i++)
        order("a", "remind", (struct mill_order){.count = 1, .delay_ms = HOUR_MS});
    return saved_bytes / 10;
}

static void a_call_writes_only_its_own_plans(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 100, .delay_ms = HOUR_MS});
    uint64_t few = bytes_per_call();
    order("a", "remind", (struct mill_order){.count = 10000, .delay_ms = HOUR_MS});
    assert_in_range(few, 100, 400);
    assert_in_range(bytes_per_call(), few, few + 20);
}

static void plans_survive_moves_and_return_to_the_row(void **state)
{
    char id[8];
    start_calm(1);
    for (int i = 0; i < 4; i++) {
        snprintf(id, sizeof id, "m%d", i);
        order(id, "remind", (struct mill_order){.count = 1500, .delay_ms = 2 * MINUTE_MS});
    }
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    testcluster_run(&t, 3 * MINUTE_MS);
    for (int i = 0; i < 4; i++) {
        snprintf(id, sizeof id, "m%d", i);
        assert_int_equal(read_mill(id).reminded, 1500);
        assert_false(entity__plans(resident(id)) != NULL &&
                     entity__plans(resident(id))->in_entries);
    }
    assert_int_equal(entities(0)->planner->backlog.bytes, 0);
}

static void plans_near_the_size_of_a_row_stay_in_entries(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 100, .delay_ms = 1000});
    order("a", "remind", (struct mill_order){.count = 30, .delay_ms = HOUR_MS});
    testcluster_run(&t, 3000);
    const struct plans *p = entity__plans(resident("a"));
    assert_in_range(plans_stored_bytes(p), 1025, 4096);
    assert_true(p->in_entries);
}

static void nothing_runs_until_all_plans_are_read(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 2500, .delay_ms = HOUR_MS});
    restart();
    t.fault.op = STORE_ENTRIES;
    t.fault.n = 100;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
    struct testcluster_peer *p =
        rush("a", "remind", &(struct mill_order){.count = 1, .delay_ms = HOUR_MS}, 1);
    testcluster_run(&t, 3000);
    assert_true(resident("a")->partial && testcluster_answered(p) == NULL);
    testcluster_run(&t, 5000);
    expect_all_ok(p);
    assert_int_equal(entity__plans(resident("a"))->reminders_n, 2501);
}

static void only_plans_in_entries_set_the_mark(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 1, .delay_ms = HOUR_MS});
    assert_false(kinds_has_mark(entities(0)->kinds, MARK_BACKLOG));
    order("a", "remind", (struct mill_order){.count = 500, .delay_ms = HOUR_MS});
    restart();
    assert_true(kinds_have_opened(entities(0)->kinds, troupe_bytes_of("$backlog")));
}

/* A refusal without a receipt is final only after that wait. A sender that has come by a handoff
 * first needs the time when it is unloaded. */
static void the_wait_for_late_copies_begins_with_the_epoch(void **state)
{
    start_calm(1);
    struct entities *es = &t.nodes[0].rt->entities;
    uint64_t owned_ms = es->fx->now.mono_ns / NS_PER_MS;
    testcluster_run(&t, MINUTE_MS);
    assert_true(planning__stray(es, 0)->at_ms <= owned_ms);
}

static void a_failover_returns_to_the_stored_plans(void **state)
{
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 100, .delay_ms = HOUR_MS});
    assert_true(store_memory_keep(t.store));
    order("a", "remind", (struct mill_order){.count = 3000, .delay_ms = HOUR_MS});
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
    assert_int_equal(stats_of(0).changes_lost, 1);
    testcluster_run(&t, HOUR_MS);
    assert_int_equal(read_mill("a").reminded, 100);
}

/* ---- back-pressure ---- */

static void a_slowed_entity_serves_all_its_callers(void **state)
{
    limits.slowed_above = 100;
    start_calm(1);
    mill_script.all = TROUPE_UNAVAILABLE;
    struct testcluster_peer *p =
        rush("a", "send", &(struct mill_order){.to = "b", .count = 1}, 1000);
    testcluster_run(&t, 2000);
    assert_int_equal(entities(0)->planner->backlog.slowed_n, 1);
    assert_in_range(entity__plans(resident("a"))->sends_n, 290, 310); /* 100 a second */
    mill_script.all = TROUPE_OK;
    testcluster_run(&t, 2000); /* one more for each that completes */
    expect_all_ok(p);
    expect_taken("b", 1000);
    assert_int_equal(entities(0)->planner->backlog.slowed_n, 0);
}

static void a_slowed_entity_serves_reads_and_saves_little_credit(void **state)
{
    limits.slowed_above = 100;
    start_calm(1);
    mill_script.all = TROUPE_UNAVAILABLE;
    order("a", "send", (struct mill_order){.to = "b", .count = 200});
    struct testcluster_peer *p = rush("a", "read", &(struct mill_order){0}, 1);
    testcluster_run(&t, 1);
    expect_all_ok(p);
    testcluster_run(&t, 2000);
    p = rush("a", "send", &(struct mill_order){.to = "b", .count = 1}, 100);
    testcluster_run(&t, 50);
    assert_in_range(entity__plans(resident("a"))->sends_n, 210, 220);
    testcluster_run(&t, 2000);
    expect_all_ok(p);
}

static void only_a_full_backlog_refuses(void **state)
{
    limits.bytes_max = 100 << 10;
    start_calm(1);
    mill_script.all = TROUPE_UNAVAILABLE;
    order("a", "send", (struct mill_order){.to = "b", .count = 300});
    assert_int_equal(try_order("a", "send", (struct mill_order){.to = "b", .count = 100}).status,
                     TROUPE_RESOURCE_EXHAUSTED);
    assert_string_equal(entities(0)->planner->backlog.refused_name, "mill/a");
    order("a", "send", (struct mill_order){.to = "b", .count = 10});
    mill_script.all = TROUPE_OK;
    testcluster_run(&t, 2000);
    expect_taken("b", 310);
}

static void two_full_entities_do_not_deadlock(void **state)
{
    enum { FULL = 100 };
    limits.bytes_max = FULL * (PLAN_BYTES + sizeof(struct mill_order) + strlen("millatake"));
    start_calm(1);
    order("a", "send", (struct mill_order){.to = "b", .count = FULL, .delay_ms = 1000, .hops = 1});
    order("b", "send", (struct mill_order){.to = "a", .count = FULL, .delay_ms = 1000, .hops = 1});
    assert_int_equal(try_order("a", "send", (struct mill_order){.to = "b", .count = 1}).status,
                     TROUPE_RESOURCE_EXHAUSTED);
    testcluster_run(&t, MINUTE_MS);
    assert_int_equal(read_mill("a").taken + read_mill("b").taken, 4 * FULL);
}

/* Sets a limit, and fills the backlog of mill "a" with messages to "b". */
static void start_full(uint32_t delay_ms)
{
    limits.bytes_max = 100 * (PLAN_BYTES + sizeof(struct mill_order) + strlen("millatake"));
    start_calm(1);
    order("a", "send", (struct mill_order){.to = "b", .count = 100, .delay_ms = delay_ms});
}

static void a_full_entity_holds_back_a_smaller_sender(void **state)
{
    start_full(MINUTE_MS);
    order("c", "send", (struct mill_order){.to = "a", .count = 1, .hops = 1});
    testcluster_run(&t, 2000);
    assert_true(mill_script.runs_n > 0);
    expect_taken("a", 0);
    testcluster_run(&t, 5 * MINUTE_MS);
    expect_taken("a", 1);
}

/* The mill "c" passes `remind` on to "a". */
static enum troupe_outcome relay(struct troupe_ctx *ctx, void *state, size_t method,
                                 struct troupe_bytes payload)
{
    if (method != MILL_REMIND || strcmp(troupe_self_id_text(ctx), "c") != 0)
        return mill_call(ctx, state, method, payload);
    TROUPE_ENSURE(ctx,
                  troupe_call(ctx, "mill", troupe_bytes_of("a"), "remind", payload, 9000, 1) == 0);
    return TROUPE_UNCHANGED;
}

/* Returns whether a call to this mill gives "a" another reminder. */
static bool adds_reminder(const char *id)
{
    static struct mill_order o = {.count = 1, .delay_ms = HOUR_MS};
    uint32_t before_n = entity__plans(resident("a"))->reminders_n;
    struct testcluster_peer *p = rush(id, "remind", &o, 1);
    await_answer(p);
    testcluster_end(p);
    testcluster_run(&t, 20);
    return entity__plans(resident("a"))->reminders_n > before_n;
}

/* The recipient of the message may be waiting for that call. */
static void check_calls_during_a_retry(const struct troupe_caller *user)
{
    own_mill.call = relay;
    start_full(1000);
    t.caller = user;
    assert_false(adds_reminder("c"));
    mill_script.all = TROUPE_UNAVAILABLE;
    testcluster_run(&t, 3000);
    mill_script.all = TROUPE_OK;
    t.save_ns = 1000 * NS_PER_MS; /* keeps the next attempt in flight */
    assert_true(testcluster_until(&t, is_retrying, 0, MINUTE_MS));
    assert_false(adds_reminder("a"));
    assert_true(plans_is_retrying(entity__plans(resident("a"))));
    assert_true(adds_reminder("c"));
}

static void a_full_sender_serves_an_entity_with_a_user_during_a_retry(void **state)
{
    static const struct troupe_caller ann = {.name = "ann", .proof = TROUPE_PROOF_TOKEN};
    check_calls_during_a_retry(&ann);
}

static void a_full_sender_serves_an_entity_without_a_user_during_a_retry(void **state)
{
    check_calls_during_a_retry(NULL);
}

/* Each reminder sends two messages, which need more room than it frees. */
static enum troupe_outcome send_two(struct troupe_ctx *ctx, void *state,
                                    const struct troupe_info *info)
{
    struct mill_order o = {.to = "b", .count = 2, .delay_ms = HOUR_MS};
    return mill_call(ctx, state, MILL_SEND, troupe_bytes(&o, sizeof o));
}

static void reminders_of_a_full_entity_may_send(void **state)
{
    own_mill.info = send_two;
    limits.bytes_max = 100 * (PLAN_BYTES + sizeof(struct mill_order) + strlen("r100"));
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 50, .delay_ms = 1000});
    order("a", "remind", (struct mill_order){.count = 50, .delay_ms = HOUR_MS});
    testcluster_run(&t, 3000);
    assert_int_equal(entity__plans(resident("a"))->sends_n, 100);
}

/* Sets `count` reminders with the largest payload. Their names are the same in each call. */
static enum troupe_outcome remind_large(struct troupe_ctx *ctx, void *state, size_t method,
                                        struct troupe_bytes payload)
{
    static const uint8_t large[PLAN_PAYLOAD_BYTES_MAX];
    struct mill_order o;
    memcpy(&o, payload.data, sizeof o);
    for (uint32_t i = 0; i < o.count; i++) {
        char name[LONG_NAME_BYTES + 1];
        snprintf(name, sizeof name, "%0*u", LONG_NAME_BYTES, i);
        if (troupe_remind(ctx, name, troupe_now_ms(ctx) + HOUR_MS, 0, TROUPE_CATCH_UP_ONCE,
                          troupe_bytes(large, sizeof large)) != 0)
            return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "full");
    }
    return TROUPE_DURABLE;
}

static void a_full_entity_may_replace_its_reminders(void **state)
{
    own_mill.call = remind_large;
    limits.bytes_max = 10 * (PLAN_BYTES + PLAN_PAYLOAD_BYTES_MAX + LONG_NAME_BYTES);
    start_calm(1);
    order("a", "remind", (struct mill_order){.count = 10});
    order("a", "remind", (struct mill_order){.count = 10});
    assert_int_equal(try_order("a", "remind", (struct mill_order){.count = 11}).status,
                     TROUPE_RESOURCE_EXHAUSTED);
}

/* A page of these entries ends at its limit of bytes, before it has the most entries. */
static void a_call_adds_up_to_8_mib_which_are_read_again(void **state)
{
    own_mill.call = remind_large;
    start_calm(1);
    assert_int_equal(try_order("a", "remind", (struct mill_order){.count = 2000}).status,
                     TROUPE_RESOURCE_EXHAUSTED);
    order("a", "remind", (struct mill_order){.count = 1900});
    restart();
    order("a", "remind", (struct mill_order){0});
    assert_int_equal(entity__plans(resident("a"))->reminders_n, 1900);
}

static void backlogs_do_not_close_the_node(void **state)
{
    char id[8];
    uint32_t refused_n = 0;
    memory_max = 4 << 20;
    start_calm(1);
    mill_script.all = TROUPE_UNAVAILABLE;
    for (int i = 0; i < 400; i++) {
        snprintf(id, sizeof id, "m%d", i % 20);
        refused_n += try_order(id, "send", (struct mill_order){.to = "b", .count = 50}).status != 0;
    }
    assert_true(refused_n > 0 && entities(0)->planner->backlog.refused_for_memory);
    order("new", "send", (struct mill_order){.to = "b", .count = 1});
    assert_int_equal(entities(0)->refused_memory_n, 0);
    mill_script.all = TROUPE_OK;
    testcluster_run(&t, 10 * MINUTE_MS);
    assert_int_equal(read_mill("b").taken, (400 - refused_n) * 50 + 1);
}

static void calls_wait_for_the_commit_of_many_entries(void **state)
{
    limits.unsaved_bytes = 100 << 10;
    start_calm(1);
    t.nodes[0].saves_cut = true;
    struct testcluster_peer *p =
        rush("a", "remind", &(struct mill_order){.count = 100, .delay_ms = HOUR_MS}, 100);
    testcluster_run(&t, 1000);
    assert_in_range(entity__plans(resident("a"))->reminders_n, 100, 2000);
    t.nodes[0].saves_cut = false;
    testcluster_run(&t, 10000);
    expect_all_ok(p);
}

static void calls_beyond_the_limit_of_forwards_wait(void **state)
{
    static struct testcluster_peer *peers[4200];
    char id[8];
    start_calm(2);
    find_mill(id, false);
    t.save_ns = 500 * NS_PER_MS;
    for (size_t i = 0; i < 4200; i++)
        peers[i] = rush(id, "remind", &(struct mill_order){.count = 1, .delay_ms = HOUR_MS}, 1);
    testcluster_run(&t, 5000);
    for (size_t i = 0; i < 4200; i++)
        expect_all_ok(peers[i]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_mills, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(messages_to_one_recipient_share_commits),
        TEST(a_slow_recipient_gets_few_messages_at_a_time),
        TEST(one_call_reaches_many_recipients),
        TEST(rejections_among_messages_in_flight_reach_the_sender),
        TEST(a_rejection_waits_for_the_answer_to_its_predecessor),
        TEST(crashes_repeat_no_message),
        TEST(messages_leave_an_entity_that_is_always_locked),
        TEST(a_deleted_sender_still_delivers),
        TEST(a_call_writes_only_its_own_plans),
        TEST(plans_survive_moves_and_return_to_the_row),
        TEST(plans_near_the_size_of_a_row_stay_in_entries),
        TEST(nothing_runs_until_all_plans_are_read),
        TEST(only_plans_in_entries_set_the_mark),
        TEST(the_wait_for_late_copies_begins_with_the_epoch),
        TEST(a_failover_returns_to_the_stored_plans),
        TEST(a_slowed_entity_serves_all_its_callers),
        TEST(a_slowed_entity_serves_reads_and_saves_little_credit),
        TEST(only_a_full_backlog_refuses),
        TEST(two_full_entities_do_not_deadlock),
        TEST(a_full_entity_holds_back_a_smaller_sender),
        TEST(a_full_sender_serves_an_entity_with_a_user_during_a_retry),
        TEST(a_full_sender_serves_an_entity_without_a_user_during_a_retry),
        TEST(reminders_of_a_full_entity_may_send),
        TEST(a_full_entity_may_replace_its_reminders),
        TEST(a_call_adds_up_to_8_mib_which_are_read_again),
        TEST(backlogs_do_not_close_the_node),
        TEST(calls_wait_for_the_commit_of_many_entries),
        TEST(calls_beyond_the_limit_of_forwards_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

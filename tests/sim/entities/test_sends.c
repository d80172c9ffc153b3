/* Durable sends on one node: one effect each, in order, and what becomes of those that fail. */
#include "node/plans/entity/plans.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/diary_stage.h"

enum { MINUTE_MS = 60000, HOUR_MS = 3600000 };

static struct diary_plan to(const char *name, uint64_t token, uint64_t count)
{
    struct diary_plan p = {.token = token, .count = count};
    snprintf(p.name, sizeof p.name, "%s", name);
    return p;
}

static void sends_arrive_in_order(void **state)
{
    (void)state;
    plan_and_wait("1", "send", to("2", 100, 20));
    plan_and_wait("1", "send", to("2", 120, 20));
    plan_and_wait("1", "send", to("1", 7, 2)); /* to itself */
    pass_ms(3000);
    expect_taken("2", 100, 40);
    expect_taken("1", 7, 2);
    pass_ms(MINUTE_MS);
    assert_int_equal(stored_wakes_n(&t), 0);
}

static void a_call_that_sent_before_it_failed_stays_rejected(void **state)
{
    (void)state;
    struct diary_plan p = to("2", 5, 1);
    for (int attempt = 0; attempt < 2; attempt++) {
        p.refuse = attempt == 0;
        struct ask *a = prepare("diary", "1", "send", 0);
        a->call.payload = troupe_bytes(&p, sizeof p);
        a->rpc.client = a->call.sequence = 1;
        send_off(a);
        pass_ms(50);
        assert_status(a, TROUPE_FAILED_PRECONDITION);
    }
}

static void a_delayed_send_leaves_later(void **state)
{
    (void)state;
    struct diary_plan p = to("2", 5, 1);
    p.due_ms = HOUR_MS;
    plan_and_wait("1", "send", p);
    plan_and_wait("1", "send", to("2", 4, 1));
    pass_ms(1000);
    expect_taken("2", 4, 1);
    pass_ms(HOUR_MS);
    expect_taken("2", 4, 2);
}

static void a_call_past_the_backlog_is_refused_whole(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    t.nodes[NODE].rt->self.config.backlog.bytes_max = 20 << 10;
    plan_and_wait("1", "send", to("2", 1, 60));
    struct ask *a = plan("1", "send", to("2", 61, 20));
    pass_ms(50);
    assert_status(a, TROUPE_RESOURCE_EXHAUSTED);
    plan_and_wait("1", "send", to("2", 61, 4));
    diary_script.times = 0;
    pass_ms(10 * MINUTE_MS);
    expect_taken("2", 1, 64);
}

/* Has diary/1 send to a new receiver while entities that cannot be stopped take `more` of the
 * node's figure *used, whose *limit is 1. Returns whether the receiver was refused. */
static bool is_refused_with(const char *receiver, uint64_t *limit, uint64_t *used, uint64_t more)
{
    const struct entities *es = &t.nodes[NODE].rt->entities;
    uint64_t before = es->refused_entities_n + es->refused_memory_n;
    struct diary_plan p = to(receiver, 1, 1);
    p.due_ms = 1000;
    plan_and_wait("1", "send", p);
    *limit = 1;
    *used += more;
    pass_ms(2000);
    *used -= more;
    *limit = 0;
    pass_ms(MINUTE_MS);
    expect_taken(receiver, 1, 1);
    return es->refused_entities_n + es->refused_memory_n > before;
}

static void a_full_node_takes_receivers_but_not_without_end(void **state)
{
    (void)state;
    struct runtime_config *c = &t.nodes[NODE].rt->self.config;
    struct entities *es = &t.nodes[NODE].rt->entities;
    assert_false(is_refused_with("2", &c->memory_bytes_max, &es->entity_bytes, 60 << 20));
    assert_true(is_refused_with("3", &c->memory_bytes_max, &es->entity_bytes, 70 << 20));
    assert_false(is_refused_with("4", &c->entities_max, &es->entities_n, 60000));
    assert_true(is_refused_with("5", &c->entities_max, &es->entities_n, 70000));
}

static void not_now_is_tried_until_it_works(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 40, .refuse = TROUPE_UNAVAILABLE};
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(6 * HOUR_MS);
    expect_taken("2", 1, 3);
    assert_int_equal(read_diary("1").n, 0);
}

/* The receiver has ended a node, and is held back for a while (docs/operations/troubleshooting.md).
 */
static void a_receiver_that_is_held_back_hears_of_it_later(void **state)
{
    (void)state;
    struct troupe_bytes kind = troupe_bytes_of("diary"), id = troupe_bytes_of("2");
    struct store_death death = {
        .generation = register_other().generation,
        .why = "abort() in the method take of diary/2",
        .blamed = {.partition_id = name_partition(name_hash(kind, id), 8), .kind = kind, .id = id},
        .version = "",
    };
    struct store_request request = {
        .u.leave = {.name = "n2", .generation = death.generation, .dead = true, .death = &death}};
    ask_store(STORE_LEAVE, &request);
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(MINUTE_MS);
    expect_taken("2", 1, 3);
    assert_int_equal(read_diary("1").n, 0);
}

static void a_final_answer_is_told(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 1, .refuse = TROUPE_NOT_FOUND};
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(2000);
    expect_taken("2", 2, 2);
    struct entries e = read_diary("1");
    assert_int_equal(e.n, 1);
    assert_int_equal(e.all[0].what, DIARY_TOLD);
    assert_int_equal(e.all[0].a, TROUPE_NOT_FOUND);
}

static void one_that_crashes_its_receiver_is_parked(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 16, .crash = true};
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(24 * HOUR_MS);
    assert_int_equal(diary_script.times, 0);
    expect_taken("2", 2, 2); /* the others did not wait for ever */
    struct entries e = read_diary("1");
    assert_int_equal(e.n, 1);
    assert_true(e.all[0].what == DIARY_TOLD && e.all[0].a == TROUPE_INTERNAL);
}

static void the_sender_may_be_deleted(void **state)
{
    (void)state;
    struct diary_plan p = to("2", 1, 3);
    p.due_ms = MINUTE_MS;
    plan_and_wait("1", "send", p);
    ask_diary("1", "erase", NULL, 0);
    pass_ms(100);
    p.due_ms = 0;
    p.token = 9;
    pass_ms(5 * MINUTE_MS);
    expect_taken("2", 1, 3);
    struct ask *a = prepare("diary", "1", "$get", 0);
    send_off(a);
    pass_ms(100);
    assert_status(a, TROUPE_NOT_FOUND); /* nor has it come back for that */
}

/* The receiver still remembers sends of the one that was purged, with higher numbers. */
static void a_sender_that_is_made_anew_is_heard(void **state)
{
    (void)state;
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(20);
    pass_ms(31000); /* all of it is saved, and the receipts wait to be settled */
    plan_and_wait("1", "send", to("2", 4, 1));
    pass_ms(20);
    struct ask *a = ask_diary("1", "$purge", NULL, 0);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    t.now.wall_ms -= HOUR_MS;
    plan_and_wait("1", "send", to("2", 5, 5));
    pass_ms(MINUTE_MS);
    expect_taken("2", 1, 9);
}

static void a_pause_that_began_with_a_wrong_clock_ends(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 4, .refuse = TROUPE_UNAVAILABLE};
    t.now.wall_ms += 24 * HOUR_MS;
    plan_and_wait("1", "send", to("2", 1, 3));
    pass_ms(300);
    t.now.wall_ms -= 24 * HOUR_MS;
    pass_ms(10 * MINUTE_MS);
    expect_taken("2", 1, 3);
}

static Troupe__Rpc__Plans *ask_plans(const char *id, bool reminders, bool retry, bool drop)
{
    static uint8_t packed[64];
    Troupe__Rpc__PlansRequest r = TROUPE__RPC__PLANS_REQUEST__INIT;
    r.reminders = reminders;
    r.messages = !reminders;
    r.retry = retry;
    r.drop = drop;
    struct ask *a = ask_diary(id, "$plans", packed, troupe__rpc__plans_request__pack(&r, packed));
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    Troupe__Rpc__Plans *plans =
        troupe__rpc__plans__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    assert_non_null(plans);
    return plans;
}

static uint32_t parked_entities(void)
{
    struct ask *a = prepare("$node", "self", "planned", 0);
    a->call.payload = troupe_bytes("\x10\x01", 2); /* parked = true */
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    Troupe__Rpc__Planned *planned =
        troupe__rpc__planned__unpack(NULL, result(a)->payload.len, result(a)->payload.data);
    uint32_t n = (uint32_t)planned->n_entities;
    if (n > 0)
        assert_string_equal(planned->entities[0]->entity, "diary/1");
    troupe__rpc__planned__free_unpacked(planned, NULL);
    return n;
}

static void an_operator_sees_to_what_is_parked(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 16, .refuse = TROUPE_DATA_LOSS};
    plan_and_wait("1", "send", to("2", 1, 1));
    assert_int_equal(parked_entities(), 0);
    pass_ms(24 * HOUR_MS);
    plan_and_wait("1", "send", to("2", 2, 1));
    pass_ms(MINUTE_MS);
    assert_int_equal(parked_entities(), 1);
    Troupe__Rpc__Plans *plans = ask_plans("1", false, false, false);
    assert_int_equal(plans->n_messages, 1);
    assert_true(plans->messages[0]->parked && plans->messages[0]->attempts == 16);
    assert_string_equal(plans->messages[0]->to, "diary/2");
    assert_string_equal(plans->messages[0]->status, "DATA_LOSS");
    troupe__rpc__plans__free_unpacked(plans, NULL);
    plans = ask_plans("1", false, true, false);
    assert_int_equal(plans->changed, 1);
    troupe__rpc__plans__free_unpacked(plans, NULL);
    pass_ms(1000);
    struct entries e = read_diary("2");
    assert_true(e.n == 2 && e.all[0].a == 2 && e.all[1].a == 1);
    pass_ms(MINUTE_MS);
    assert_int_equal(parked_entities(), 0);
    diary_script.times = 16;
    plan_and_wait("1", "send", to("2", 3, 1));
    pass_ms(24 * HOUR_MS);
    plans = ask_plans("1", false, false, true);
    assert_true(plans->changed == 1 && plans->n_messages == 0);
    troupe__rpc__plans__free_unpacked(plans, NULL);
    pass_ms(HOUR_MS);
    assert_int_equal(read_diary("2").n, 2);
}

/* Its row was written when there was such a kind. */
static void what_is_for_a_kind_that_is_gone_can_be_dropped(void **state)
{
    (void)state;
    struct arena a;
    struct plans *p = plans_new();
    enum { SENDS_N = 64 };
    const struct plan_message gone = {.kind = troupe_bytes_of("gone"),
                                      troupe_bytes_of("2"),
                                      troupe_bytes_of("take"),
                                      troupe_bytes_of("12345678")};
    struct troupe_bytes kind = troupe_bytes_of("diary"), id = troupe_bytes_of("1");
    arena_init(&a, 0, 0);
    for (int i = 0; i < SENDS_N; i++)
        assert_int_equal(plans_send(p, &gone, 0, now_ms()), 0);
    struct store_row row = {.key = {name_partition(name_hash(kind, id), 8), kind, id},
                            .epoch = 1,
                            .version = 1,
                            .plans = plans_write(p, &a),
                            .wake = {.changed = true, .due_ms = 1, .sends_n = p->sends_n}};
    struct store_request request = {
        .u.save = {.name = "n1", .generation = stats().generation, .rows = &row, .rows_n = 1}};
    ask_store(STORE_SAVE, &request);
    plans_free(p);
    arena_close(&a);
    pass_ms(6 * HOUR_MS);
    plan_and_wait("1", "send", to("3", 1, 1)); /* parked messages leave room */
    pass_ms(1000);
    Troupe__Rpc__Plans *plans = ask_plans("1", false, false, true);
    assert_true(plans->changed == SENDS_N && plans->n_messages == 0);
    troupe__rpc__plans__free_unpacked(plans, NULL);
    plan_and_wait("1", "send", to("2", 1, 1));
    pass_ms(1000);
    expect_taken("2", 1, 1);
}

/* At every moment between the handler and the last commit. */
static void a_crash_of_the_node_repeats_nothing(void **state)
{
    (void)state;
    char from[8], into[8];
    for (uint64_t i = 0; i < 60; i++) {
        snprintf(from, sizeof from, "f%d", (int)i);
        snprintf(into, sizeof into, "t%d", (int)i);
        plan_and_wait(from, "send", to(into, 1, 1));
        struct ask *a = plan(from, "send", to(into, 2, 3));
        pass_ms(i * 2);
        bool promised = a->answered;
        testcluster_crash(&t, NODE);
        start();
        pass_ms(3000);
        size_t n = read_diary(into).n;
        assert_true(n == 4 || (n == 1 && !promised));
        expect_taken(into, 1, n);
    }
}

/* The number of the one message that diary 1 has to send, as it is saved. */
static uint64_t saved_number(void)
{
    struct plans *p;
    struct troupe_bytes kind = troupe_bytes_of("diary"), id = troupe_bytes_of("1");
    const struct store_key key = {name_partition(name_hash(kind, id), 8), kind, id};
    struct store_request request = {.u.load = {.keys = &key, .keys_n = 1}};
    ask_store(STORE_LOAD, &request);
    assert_true(request.u.load.found[0]);
    assert_int_equal(plans_parse(&p, request.u.load.rows[0].plans), 0);
    assert_int_equal(p->sends_n, 1);
    uint64_t number = plans_send_after(p, NULL)->sequence;
    plans_free(p);
    return number;
}

/* It was on its way from another node, and all that time. */
static void a_copy_comes_late(uint64_t number, uint64_t token, enum troupe_status expected)
{
    struct ask *a = prepare("diary", "2", "take", 0);
    a->payload[0] = token;
    a->call.payload = troupe_bytes(a->payload, 8);
    a->call.sender = name_hash(troupe_bytes_of("diary"), troupe_bytes_of("1"));
    a->call.sequence = number;
    a->call.ack = TROUPE_ACK_DURABLE;
    struct store_register ours = register_other();
    a->rpc.cluster_uid = troupe_bytes_of(ours.cluster_uid);
    a->from_peer = true;
    send_off(a);
    pass_ms(50);
    assert_status(a, expected);
}

/* Token 1, 2, … is committed, and on its way. Its number. */
static uint64_t send_one(uint64_t token)
{
    struct ask *a = plan("1", "send", to("2", token, 1));
    while (!a->answered)
        pass_ms(1);
    return saved_number();
}

static void what_a_dead_node_has_sent_may_come_late(void **state)
{
    (void)state;
    pass_ms(10 * MINUTE_MS);
    uint64_t number = send_one(1);
    testcluster_crash(&t, NODE);
    start();
    pass_ms(MINUTE_MS);
    expect_taken("2", 1, 1);
    a_copy_comes_late(number, 1, TROUPE_OK);
    expect_taken("2", 1, 1);
}

/* Its node is the same, and knows what there was before. */
static void what_a_crashed_entity_has_sent_may_come_late(void **state)
{
    (void)state;
    for (uint64_t token = 1; token <= 3; token++) {
        uint64_t number = send_one(token);
        diary_script = (struct diary_script){.times = 1, .crash = true};
        ask_diary("1", "take", &token, 8);
        pass_ms(MINUTE_MS);
        expect_taken("2", 1, token);
        a_copy_comes_late(number, token, TROUPE_OK);
        expect_taken("2", 1, token);
        pass_ms(10 * MINUTE_MS);
    }
}

/* A number that has begun with a time of tomorrow is no reason to wait until then. */
static void a_clock_that_was_ahead_holds_up_nothing(void **state)
{
    (void)state;
    t.now.wall_ms += 24 * HOUR_MS;
    plan_and_wait("1", "send", to("2", 1, 1));
    pass_ms(1000);
    t.now.wall_ms -= 24 * HOUR_MS;
    pass_ms(MINUTE_MS);
    struct ask *a = plan("1", "send", to("2", 2, 1));
    while (!a->answered)
        pass_ms(1);
    testcluster_crash(&t, NODE);
    pass_ms(2 * HOUR_MS); /* nobody loads it as one that was in use */
    start();
    pass_ms(MINUTE_MS);
    assert_int_equal(stored_wakes_n(&t), 0);
    expect_taken("2", 1, 2);
}

static void a_late_copy_of_a_refused_send_is_refused(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = 1, .refuse = TROUPE_NOT_FOUND};
    uint64_t number = send_one(1);
    restart();
    pass_ms(10000);
    assert_int_equal(read_diary("1").n, 1);
    restart();
    pass_ms(10000);
    a_copy_comes_late(number, 1, TROUPE_NOT_FOUND);
    struct ask *a = ask_diary("2", "$get", NULL, 0);
    pass_ms(100);
    assert_status(a, TROUPE_NOT_FOUND); /* the receipt does not create the entity */
}

static void a_refusal_without_a_receipt_waits_for_late_copies(void **state)
{
    (void)state;
    plan_and_wait("2", "send", to("3", 1, 1));
    pass_ms(MINUTE_MS);
    ask_diary("2", "$purge", NULL, 0);
    pass_ms(1000);
    send_one(1);
    restart();
    pass_ms(MINUTE_MS);
    assert_int_equal(read_diary("1").n, 0);
    pass_ms(MINUTE_MS + 5000);
    assert_int_equal(read_diary("1").n, 1);
}

static void a_clock_step_does_not_expire_receipts(void **state)
{
    (void)state;
    uint64_t number = send_one(1);
    testcluster_lock(&t, "1"); /* the sender cannot save the end, so the receipt stays open */
    pass_ms(200);
    t.now.wall_ms += 48 * HOUR_MS;
    plan_and_wait("3", "send", to("2", 2, 1));
    pass_ms(2000);
    a_copy_comes_late(number, 1, TROUPE_OK);
    expect_taken("2", 1, 2);
}

enum sender_fate { IS_CALLED, IS_UNLOADED, LOSES_ITS_NODE };

static void correct_the_clock_during_a_backoff(enum sender_fate fate)
{
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    t.now.wall_ms += 24 * HOUR_MS;
    plan_and_wait("1", "send", to("2", 1, 1));
    pass_ms(fate == IS_CALLED ? 5000 : 2 * HOUR_MS);
    diary_script.times = 0;
    if (fate == LOSES_ITS_NODE)
        testcluster_crash(&t, NODE);
    t.now.wall_ms -= 24 * HOUR_MS;
    if (fate == LOSES_ITS_NODE)
        start();
    if (fate == IS_CALLED)
        plan_and_wait("1", "send", to("2", 2, 1));
    pass_ms(MINUTE_MS);
    expect_taken("2", 1, fate == IS_CALLED ? 2 : 1);
}

static void a_clock_correction_ends_the_backoff_of_a_busy_sender(void **state)
{
    (void)state;
    correct_the_clock_during_a_backoff(IS_CALLED);
}

static void a_clock_correction_ends_the_backoff_of_an_unloaded_sender(void **state)
{
    (void)state;
    correct_the_clock_during_a_backoff(IS_UNLOADED);
}

static void a_clock_correction_ends_the_backoff_on_the_next_node(void **state)
{
    (void)state;
    correct_the_clock_during_a_backoff(LOSES_ITS_NODE);
}

static void purge_a_sender_whose_clock_was_ahead(void)
{
    t.now.wall_ms += 24 * HOUR_MS;
    send_one(1);
    pass_ms(200);
    struct ask *a = ask_diary("1", "$purge", NULL, 0);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    t.now.wall_ms -= 24 * HOUR_MS;
}

static void a_recreated_sender_is_heard_at_once(void **state)
{
    (void)state;
    purge_a_sender_whose_clock_was_ahead();
    send_one(2);
    pass_ms(500);
    expect_taken("2", 1, 2);
}

static void a_recreated_sender_is_heard_after_a_crash(void **state)
{
    (void)state;
    purge_a_sender_whose_clock_was_ahead();
    send_one(2);
    restart();
    pass_ms(MINUTE_MS);
    expect_taken("2", 1, 2);
}

static void an_outage_of_the_store_loses_none(void **state)
{
    (void)state;
    plan_and_wait("1", "send", to("2", 1, 30));
    pass_without_store_ms(30 * MINUTE_MS);
    pass_ms(15 * MINUTE_MS);
    expect_taken("2", 1, 30);
}

static void faults_of_the_store_repeat_nothing(void **state)
{
    (void)state;
    single.lost_percent = 30;
    for (uint64_t i = 0; i < 40; i++) {
        plan("1", "send", to("2", 1 + i, 1));
        pass_ms(200);
    }
    single.lost_percent = 0;
    pass_ms(2 * MINUTE_MS);
    struct entries e = read_diary("2");
    for (size_t i = 1; i < e.n; i++)
        assert_true(e.all[i].a > e.all[i - 1].a);
    size_t promised = 0;
    for (size_t i = 0; i < stage.n; i++)
        promised += stage.asks[i].answered && stage.asks[i].request.reply.results[0].status == 0;
    assert_true(e.n >= promised - 2); /* the reading calls, too, were answered */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIARY_SCENARIO(sends_arrive_in_order),
        DIARY_SCENARIO(a_sender_that_is_made_anew_is_heard),
        DIARY_SCENARIO(a_pause_that_began_with_a_wrong_clock_ends),
        DIARY_SCENARIO(a_call_that_sent_before_it_failed_stays_rejected),
        DIARY_SCENARIO(a_delayed_send_leaves_later),
        DIARY_SCENARIO(a_call_past_the_backlog_is_refused_whole),
        DIARY_SCENARIO(a_full_node_takes_receivers_but_not_without_end),
        DIARY_SCENARIO(not_now_is_tried_until_it_works),
        DIARY_SCENARIO(a_receiver_that_is_held_back_hears_of_it_later),
        DIARY_SCENARIO(a_final_answer_is_told),
        DIARY_SCENARIO(one_that_crashes_its_receiver_is_parked),
        DIARY_SCENARIO(the_sender_may_be_deleted),
        DIARY_SCENARIO(an_operator_sees_to_what_is_parked),
        DIARY_SCENARIO(what_is_for_a_kind_that_is_gone_can_be_dropped),
        DIARY_SCENARIO(a_crash_of_the_node_repeats_nothing),
        DIARY_SCENARIO(what_a_dead_node_has_sent_may_come_late),
        DIARY_SCENARIO(what_a_crashed_entity_has_sent_may_come_late),
        DIARY_SCENARIO(a_clock_that_was_ahead_holds_up_nothing),
        DIARY_SCENARIO(a_late_copy_of_a_refused_send_is_refused),
        DIARY_SCENARIO(a_refusal_without_a_receipt_waits_for_late_copies),
        DIARY_SCENARIO(a_clock_step_does_not_expire_receipts),
        DIARY_SCENARIO(a_clock_correction_ends_the_backoff_of_a_busy_sender),
        DIARY_SCENARIO(a_clock_correction_ends_the_backoff_of_an_unloaded_sender),
        DIARY_SCENARIO(a_clock_correction_ends_the_backoff_on_the_next_node),
        DIARY_SCENARIO(a_recreated_sender_is_heard_at_once),
        DIARY_SCENARIO(a_recreated_sender_is_heard_after_a_crash),
        DIARY_SCENARIO(an_outage_of_the_store_loses_none),
        DIARY_SCENARIO(faults_of_the_store_repeat_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

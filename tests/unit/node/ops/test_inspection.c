/* What $node tells to those who look at a node: history, hot entities, the log, one entity. */
#include <math.h>

#include "node/ops/entity/admin.h"
#include "node/ops/history_kept.h"
#include "node/ops/ops.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "status.pb-c.h"
#include "telemetry.pb-c.h"
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct router router;
static struct handoffs handoffs;
static struct reminders reminders;
static struct transactions transactions;
static struct ops ops;
static struct arena arena;

/* ---- the world ---- */

static uint64_t clock_ns;

/* Each look at the clock takes 50 µs. */
static uint64_t read_clock(void *data)
{
    (void)data;
    return clock_ns += 50000;
}

static void read_figures(void *data, struct outside_figures *out)
{
    (void)data;
    *out = (struct outside_figures){.memory_bytes = 1 << 20};
}

static size_t read_log(void *data, uint64_t after, uint8_t level, size_t max, struct arena *a,
                       const struct outside_line **lines, uint64_t *next)
{
    static const struct outside_field field = {"node", "n2"};
    static const struct outside_line line = {
        .number = 8, .level = 2, .message = "gone", .fields = &field, .fields_n = 1};
    (void)data, (void)a;
    assert_int_equal(max, 100);
    *lines = &line;
    *next = 8;
    return after < 8 && level <= 2;
}

static const struct outside outside = {.figures = read_figures, .log = read_log};

static int open_scenario(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, false);
    parts->self.config.outside = &outside;
    parts->self.config.clock_ns = read_clock;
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
    ops_keep_history(&ops);
    arena_init(&arena, 0, 0);
    return 0;
}

static int close_scenario(void **state)
{
    (void)state;
    arena_close(&arena);
    ops_close(&ops);
    handoff_close(&handoffs);
    node_all_close(&node_all);
    return 0;
}

/* ---- calls ---- */

static const void *ask(const char *method, const ProtobufCMessage *request,
                       const ProtobufCMessageDescriptor *answer)
{
    struct troupe_bytes payload = pack_message(&arena, request);
    struct node_all_call *c = node_all_call(&node_all, "$node", "self", method, payload);
    ProtobufCMessage *message;
    node_kind.call(&ops, &c->request.calls[0]);
    const struct rpc_result *result = node_all_result(&node_all, c);
    assert_non_null(result);
    assert_int_equal(result->status, TROUPE_OK);
    assert_int_equal(unpack_message(&c->arena, answer, result->payload, &message), 0);
    return message;
}

static void call_note(const char *id, uint8_t method)
{
    node_all_deliver(&node_all,
                     node_all_call(&node_all, "note", id, "", troupe_bytes_of("12345678")), method);
}

/* ---- series ---- */

static const Troupe__Rpc__SeriesLine *ask_series(const char *span, const char *name,
                                                 double after_ms, double *end_ms)
{
    Troupe__Rpc__SeriesRequest in = TROUPE__RPC__SERIES_REQUEST__INIT;
    char *names[] = {pack_text(name)};
    in.span = pack_text(span);
    in.names = names;
    in.n_names = 1;
    in.after_ms = after_ms;
    const Troupe__Rpc__Series *out = ask("series", &in.base, &troupe__rpc__series__descriptor);
    assert_int_equal(out->n_spans, 1);
    assert_int_equal(out->spans[0]->n_lines, 1);
    assert_string_equal(out->spans[0]->lines[0]->name, name);
    if (end_ms != NULL)
        *end_ms = out->spans[0]->end_ms;
    return out->spans[0]->lines[0];
}

static void each_second_is_a_point_and_each_ten_one_more(void **state)
{
    (void)state;
    double end_ms;
    ops_tick(&ops);
    for (uint64_t i = 1; i <= 25; i++) {
        parts->calls.calls_n += 10 * i;
        node_parts_pass(parts, 1000);
        ops_tick(&ops);
        ops_tick(&ops); /* once a second is enough */
    }
    const Troupe__Rpc__SeriesLine *calls = ask_series("minute", "calls", 0, &end_ms);
    assert_int_equal(calls->n_values, 25);
    assert_true(calls->values[0] == 10 && calls->values[24] == 250);
    assert_int_equal(ask_series("hour", "calls", 0, NULL)->n_values, 2);
    assert_int_equal(ask_series("minute", "calls", end_ms, NULL)->n_values, 0);
    assert_int_equal(ask_series("minute", "calls", end_ms - 3000, NULL)->n_values, 3);
    assert_true(ask_series("minute", "process_memory", 0, NULL)->values[3] == 1 << 20);
}

static void a_call_right_after_a_point_is_no_rush(void **state)
{
    (void)state;
    uint64_t ms = parts->fx.now.mono_ns / NS_PER_MS % 1000;
    ops_tick(&ops);
    node_parts_pass(parts, 1990 - ms); /* at the end of a second */
    ops_tick(&ops);
    parts->calls.calls_n += 5;
    node_parts_pass(parts, 20);
    ops_tick(&ops);
    node_parts_pass(parts, 980);
    ops_tick(&ops);
    const Troupe__Rpc__SeriesLine *calls = ask_series("minute", "calls", 0, NULL);
    assert_true(calls->values[calls->n_values - 1] == 5);
}

static void a_node_that_was_suspended_has_a_gap(void **state)
{
    (void)state;
    ops_tick(&ops);
    node_parts_pass(parts, 1000);
    ops_tick(&ops);
    node_parts_pass(parts, 8000);
    ops_tick(&ops);
    const Troupe__Rpc__SeriesLine *calls = ask_series("minute", "calls", 0, NULL);
    assert_int_equal(calls->n_values, 9);
    assert_true(calls->values[0] == 0 && calls->values[1] == -1 && calls->values[7] == -1);
    assert_true(calls->values[8] == 0);
    node_parts_pass(parts, UINT64_C(7200000)); /* longer than the ring */
    ops_tick(&ops);
    assert_int_equal(ask_series("minute", "calls", 0, NULL)->n_values, HISTORY_SECONDS);
    assert_int_equal(ask_series("hour", "calls", 0, NULL)->n_values, HISTORY_TENS);
}

/* ---- from run to run ---- */

static struct history_kept kept;

static void restart_after(uint64_t ms)
{
    node_parts_pass(parts, ms);
    parts->calls.calls_n = 0;
    parts->self.config.history = &kept;
    ops.past = (struct history){0};
    ops_keep_history(&ops);
    ops_tick(&ops);
}

static void run_for(unsigned seconds, uint64_t calls_per_s)
{
    for (unsigned i = 0; i < seconds; i++) {
        parts->calls.calls_n += calls_per_s;
        node_parts_pass(parts, 1000);
        ops_tick(&ops);
    }
}

static void assert_points(const char *span, const float *points, size_t n)
{
    const Troupe__Rpc__SeriesLine *calls = ask_series(span, "calls", 0, NULL);
    assert_true(calls->n_values >= n);
    assert_memory_equal(calls->values + calls->n_values - n, points, n * sizeof *points);
}

static void a_restart_leaves_a_gap_and_wipes_nothing(void **state)
{
    (void)state;
    memset(&kept, 0, sizeof kept);
    restart_after(10000 - parts->fx.now.mono_ns / NS_PER_MS % 10000);
    run_for(20, 5);
    restart_after(2000);
    run_for(2, 7);
    assert_points("minute", (const float[]){5, 5, -1, -1, 7, 7}, 6);
    restart_after(100);
    run_for(1, 7);
    assert_points("minute", (const float[]){7, 7, -1}, 3);
    run_for(15, 7);
    assert_points("hour", (const float[]){5, 5, -1, 7}, 4);
    restart_after(30000);
    assert_points("hour", (const float[]){5, 5, -1, 7, -1, -1, -1}, 7);
}

static void lines_and_kinds_are_found_by_their_names(void **state)
{
    (void)state;
    Troupe__Rpc__HeatRequest in = TROUPE__RPC__HEAT_REQUEST__INIT;
    in.kind = pack_text("note");
    memset(&kept, 0, sizeof kept);
    restart_after(0);
    parts->kinds.all[0].tally->calls[TALLY_BUILT_IN][TROUPE_OK] += 3;
    run_for(60, 5);
    kept.lines[1] = kept.lines[0]; /* as if "calls" had been the second line */
    kept.lines[0] = 0;
    kept.kinds[9] = kept.kinds[0];
    kept.kinds[0] = 0;
    memcpy(kept.minutes[9], kept.minutes[0], sizeof kept.minutes[0]);
    memset(kept.minutes[0], 0, sizeof kept.minutes[0]);
    restart_after(0);
    assert_points("minute", (const float[]){0, 0}, 2);
    assert_true(ask_series("minute", "errors", 0, NULL)->values[30] == -1);
    const Troupe__Rpc__Heat *heat = ask("heat", &in.base, &troupe__rpc__heat__descriptor);
    assert_int_equal(heat->n_columns, 2);
    assert_int_equal(heat->columns[1]->calls, 3);
}

static void a_point_that_is_no_number_becomes_a_gap(void **state)
{
    (void)state;
    memset(&kept, 0, sizeof kept);
    restart_after(0);
    run_for(2, 5);
    kept.spans[0].values[0] = NAN;
    restart_after(0);
    assert_points("minute", (const float[]){-1, 5}, 2);
}

static void a_damaged_history_does_no_harm(void **state)
{
    (void)state;
    Troupe__Rpc__HeatRequest in = TROUPE__RPC__HEAT_REQUEST__INIT;
    in.kind = pack_text("note");
    for (int byte = 0x7F; byte <= 0xFF; byte += 0x40) {
        restart_after(0);
        memset(kept.spans, byte, sizeof kept - offsetof(struct history_kept, spans));
        restart_after(1000);
        run_for(2, 5);
        assert_points("minute", (const float[]){-1, 5, 5}, 3);
        ask_series("hour", "calls", 0, NULL);
        ask("heat", &in.base, &troupe__rpc__heat__descriptor);
    }
}

/* ---- top ---- */

static const Troupe__Rpc__Top *ask_top(void)
{
    Troupe__Rpc__TopRequest in = TROUPE__RPC__TOP_REQUEST__INIT;
    in.by = pack_text("calls");
    return ask("top", &in.base, &troupe__rpc__top__descriptor);
}

static void costs_are_counted_while_somebody_asks(void **state)
{
    (void)state;
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    node_all_own(&node_all, node_all_partition(&node_all, "b"));
    call_note("a", NOTE_SET);
    call_note("b", NOTE_SET);
    node_all_load_new(&node_all);
    assert_null(node_all.entities.admin->hot);
    assert_int_equal(ask_top()->n_entities, 0);
    for (int i = 0; i < 6; i++)
        call_note(i % 3 == 0 ? "a" : "b", NOTE_READ);
    node_parts_pass(parts, 500);
    const Troupe__Rpc__Top *top = ask_top();
    assert_int_equal(top->counting_ms, 500);
    assert_int_equal(top->n_entities, 2);
    assert_string_equal(top->entities[0]->entity, "note/b");
    assert_true(top->entities[0]->calls_per_s == 8 && top->entities[1]->calls_per_s == 4);
    assert_true(top->entities[0]->us_per_call == 50);
    assert_int_equal(top->n_methods, 1);
    assert_string_equal(top->methods[0]->method, "read");
    node_parts_pass(parts, 20000);
    entities_collect(&node_all.entities);
    assert_null(node_all.entities.admin->hot);
}

/* ---- inspect, persist, stop ---- */

static const Troupe__Rpc__Inspect *inspect(const char *method, const char *id)
{
    Troupe__Rpc__InspectRequest in = TROUPE__RPC__INSPECT_REQUEST__INIT;
    in.kind = pack_text("note");
    in.id = pack_binary(troupe_bytes_of(id));
    return ask(method, &in.base, &troupe__rpc__inspect__descriptor);
}

static void an_entity_is_looked_at_saved_and_stopped(void **state)
{
    (void)state;
    const Troupe__Rpc__Inspect *a = inspect("inspect", "a");
    assert_string_equal(a->phase, "absent");
    assert_string_equal(a->owner, "");
    node_all_own(&node_all, node_all_partition(&node_all, "a"));
    call_note("a", NOTE_SET);
    assert_int_equal(inspect("inspect", "a")->mailbox, 1);
    node_all_load_new(&node_all);
    node_parts_pass(parts, 70);
    a = inspect("persist", "a");
    assert_string_equal(a->entity, "note/a");
    assert_string_equal(a->owner, "n1");
    assert_string_equal(a->phase, "active");
    assert_true(a->version > a->saved_version);
    assert_true(a->unsaved_ms == 70 && a->idle_ms == 70);
    entities_collect(&node_all.entities);
    node_all_save_all(&node_all);
    a = inspect("stop", "a");
    assert_true(a->saved_version == a->version && a->unsaved_ms == -1);
    entities_reap(&node_all.entities);
    assert_string_equal(inspect("inspect", "a")->phase, "absent");
}

/* ---- log, heat ---- */

static void lines_of_the_log_come_from_the_driver(void **state)
{
    (void)state;
    Troupe__Rpc__LogRequest in = TROUPE__RPC__LOG_REQUEST__INIT;
    in.level = pack_text("warn");
    const Troupe__Rpc__Log *log = ask("log", &in.base, &troupe__rpc__log__descriptor);
    assert_int_equal(log->n_lines, 1);
    assert_string_equal(log->lines[0]->level, "warn");
    assert_string_equal(log->lines[0]->fields[0]->value, "n2");
    in.after = log->next;
    log = ask("log", &in.base, &troupe__rpc__log__descriptor);
    assert_int_equal(log->n_lines, 0);
}

static void lines_that_never_reach_the_driver_count_as_lost(void **state)
{
    (void)state;
    Troupe__Rpc__MetricsRequest in = TROUPE__RPC__METRICS_REQUEST__INIT;
    size_t n;
    log_take(&parts->fx, &n);
    for (int i = 0; i < LOGS_MAX + 3; i++)
        log_add(&parts->fx, RUNTIME_INFO, "line", NULL);
    const Troupe__Rpc__Metrics *metrics =
        ask("metrics", &in.base, &troupe__rpc__metrics__descriptor);
    assert_non_null(strstr(metrics->text, "\ntroupe_log_lines_lost_total 3\n"));
}

static void a_kind_has_a_column_for_each_minute(void **state)
{
    (void)state;
    struct kind *note = &parts->kinds.all[0];
    Troupe__Rpc__HeatRequest in = TROUPE__RPC__HEAT_REQUEST__INIT;
    in.kind = pack_text("note");
    ops_tick(&ops);
    note->tally->calls[TALLY_BUILT_IN][TROUPE_NOT_FOUND] += 3;
    note->tally->latency.n[histogram_bucket(150)] += 3;
    note->crashes_n += 2;
    node_parts_pass(parts, 60000);
    ops_tick(&ops);
    const Troupe__Rpc__Heat *heat = ask("heat", &in.base, &troupe__rpc__heat__descriptor);
    assert_int_equal(heat->n_columns, 2);
    const Troupe__Rpc__HeatColumn *last = heat->columns[1];
    assert_true(last->calls == 3 && last->errors == 3 && last->crashes == 2);
    assert_int_equal(last->n_latency, heat->n_latency_ms + 1);
    assert_int_equal(last->latency[1], 3);
    note->crashes_n = 0;
}

/* ---- health conditions ---- */

/* Checks that status and metrics tell of these health conditions, and of no others. samples: their
 * labels, one after the other; part: of the last one's text. */
static void expect_conditions(const char *samples, const char *part)
{
    static const char name[] = "\ntroupe_trouble";
    Troupe__Rpc__MetricsRequest in = TROUPE__RPC__METRICS_REQUEST__INIT;
    char told[256] = "";
    const Troupe__Rpc__Metrics *metrics =
        ask("metrics", &in.base, &troupe__rpc__metrics__descriptor);
    for (const char *at = strstr(metrics->text, name); at != NULL; at = strstr(at, name)) {
        at += strlen(name);
        size_t len = strcspn(at, " "), used = strlen(told);
        if (at[len + 1] == '1')
            snprintf(told + used, sizeof told - used, "%.*s", (int)len, at);
    }
    assert_string_equal(told, samples);
    node_parts_pass(parts, NODE_CACHE_MS);
    const Troupe__Rpc__NodeStatus *s =
        ask("status", &in.base, &troupe__rpc__node_status__descriptor);
    assert_true(s->diagnoses);
    assert_int_equal(s->n_troubles == 0, part == NULL);
    for (size_t i = 0; i < s->n_troubles; i++)
        assert_non_null(strstr(samples, s->troubles[i]->cause));
    if (part != NULL && strstr(s->troubles[s->n_troubles - 1]->text, part) == NULL)
        fail_msg("'%s' does not say '%s'", s->troubles[s->n_troubles - 1]->text, part);
}

/* Gives another node the partitions that the fixture leaves without an owner, and returns it. */
static struct node_info *share_with_neighbour(void)
{
    uint32_t node = node_parts_neighbour(parts, "n2");
    for (uint32_t partition_id = 0; partition_id < parts->self.config.partitions; partition_id++)
        if (!ownership_is_held(&parts->ownership, partition_id))
            parts->ownership.entries[partition_id].node = node;
    return members_node(&parts->members, node);
}

static void fail_at(enum store_op op, enum store_obstacle obstacle, const char *why)
{
    struct store_op_health *h = &parts->view.health.ops[op];
    h->since_ns = parts->fx.now.mono_ns;
    h->obstacle = obstacle;
    snprintf(h->why, sizeof h->why, "%s", why);
    parts->view.ok = false;
}

static void a_store_that_fails_is_one_cause(void **state)
{
    (void)state;
    expect_conditions("{cause=\"partitions_unowned\"}", "partitions have no owner");
    share_with_neighbour();
    expect_conditions("", NULL);
    fail_at(STORE_SAVE, STORE_OBSTACLE_WAITING, "lock timeout");
    expect_conditions("{cause=\"store_fails\"}", "saving entities is failing (for 100 ms): lock");
    fail_at(STORE_SAVE, STORE_OBSTACLE_UNKNOWN, "no answer");
    fail_at(STORE_RENEW, STORE_OBSTACLE_WAITING, "Zeitüberschreitung einer Sperre");
    expect_conditions("{cause=\"store_fails\"}", "is failing");
    fail_at(STORE_RENEW, STORE_OBSTACLE_UNKNOWN, "no route to standby-db, whose disk is full");
    parts->self.phase = RUNTIME_SUSPENDED;
    expect_conditions("{cause=\"store_away\"}", "is failing");
    fail_at(STORE_SAVE, STORE_OBSTACLE_DISK_FULL, "kein Speicherplatz mehr verfügbar");
    expect_conditions("{cause=\"store_full\"}", "is failing");
    parts->self.phase = RUNTIME_SERVING;
}

static void conditions_name_their_kind_or_node(void **state)
{
    (void)state;
    struct kind *k = &parts->kinds.all[0];
    struct node_info *n = share_with_neighbour();
    char samples[128];
    k->breaker = (struct breaker){.tripped = true, .why = "16 have crashed"};
    snprintf(samples, sizeof samples, "{cause=\"kind_held\",kind=\"%s\"}", k->def->name);
    expect_conditions(samples, ": 16 have crashed");
    k->breaker = (struct breaker){0};
    n->suspect = true;
    expect_conditions("{cause=\"node_suspect\",member=\"n2\"}", "n2 does not answer");
    n->suspect = false;
    n->state = GOSSIP_DEAD;
    expect_conditions("{cause=\"node_dead\",member=\"n2\"}", "n2 has died");
    n->forgotten_generation = n->generation + 1;
    expect_conditions("", NULL);
    n->forgotten_generation = 0;
    n->state = GOSSIP_LEFT;
    expect_conditions("", NULL);
}

static void a_lack_of_database_connections_is_told(void **state)
{
    struct outside_figures *f = &ops.past.look.stats.outside;
    share_with_neighbour();
    f->store_allowed = 97;
    f->store_used = 90;
    expect_conditions("", NULL);
    f->store_is_low = true;
    expect_conditions("{cause=\"connections_low\"}", "90 of 97 in use)");
    f->store_used = 97;
    expect_conditions("{cause=\"connections_low\"}", "so new nodes cannot start");
    f->store_is_low = false;
    f->store_shares_lease = true;
    expect_conditions("{cause=\"connection_shared\"}", "share its lease connection");
}

static void the_end_of_a_certificate_is_told(void **state)
{
    (void)state;
    uint64_t *ends_s = &ops.past.look.stats.outside.certificate_ends_s;
    uint64_t now_s = parts->fx.now.wall_ms / 1000;
    share_with_neighbour();
    *ends_s = now_s + 31 * 86400;
    expect_conditions("", NULL);
    *ends_s = now_s + 3 * 86400 + 60;
    expect_conditions("{cause=\"certificate_ends\"}", "expires in 3 d 0 h");
    *ends_s = now_s;
    expect_conditions("{cause=\"certificate_ended\"}", "has expired");
    parts->self.drain_asked = true; /* as the node does by itself */
    expect_conditions("{cause=\"certificate_ended\"}", "has expired");
    *ends_s = 0;
    expect_conditions("{cause=\"drained\"}", "drained by an operator");
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(each_second_is_a_point_and_each_ten_one_more),
        SCENARIO(a_call_right_after_a_point_is_no_rush),
        SCENARIO(a_node_that_was_suspended_has_a_gap),
        SCENARIO(a_restart_leaves_a_gap_and_wipes_nothing),
        SCENARIO(lines_and_kinds_are_found_by_their_names),
        SCENARIO(a_point_that_is_no_number_becomes_a_gap),
        SCENARIO(a_damaged_history_does_no_harm),
        SCENARIO(costs_are_counted_while_somebody_asks),
        SCENARIO(an_entity_is_looked_at_saved_and_stopped),
        SCENARIO(lines_of_the_log_come_from_the_driver),
        SCENARIO(lines_that_never_reach_the_driver_count_as_lost),
        SCENARIO(a_kind_has_a_column_for_each_minute),
        SCENARIO(a_store_that_fails_is_one_cause),
        SCENARIO(conditions_name_their_kind_or_node),
        SCENARIO(a_lack_of_database_connections_is_told),
        SCENARIO(the_end_of_a_certificate_is_told),
    };
    return cmocka_run_group_tests_name("inspection", tests, NULL, NULL);
}

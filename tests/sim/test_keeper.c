/* Stories of entities that change their keeper. The memory store has the tables, and the story
 * plays the application. A leaf's name says what it does when it is taken. */
#include "keeper.pb-c.h"
#include "sample.pb-c.h"
#include "troupe/entity.h"

static const struct troupe_kind leaf_kind;
#define STORIES_KINDS &leaf_kind
#include "tests/sim/watching.h"

typedef Sample__Leaf Leaf;
enum { PRICE, ADD, DECLINE, DROP, PASS_ON, PLAN, TICK, CALL_ON, METHODS_N };
enum { MOVED, ALREADY, BUSY, NO_ROWS }; /* as in keeper.proto */
enum { TO_TROUPE = 1, TO_TABLES = 2, DISCARD = 4 };

static uint32_t asked[STORE_OPS], reminded, ticks, sends_refused, rows_max;
static uint64_t row_ns; /* the time of KEEPER for each row */
static void (*meddle)(const struct store_request *request, struct troop_fate *fate);

static int leaf_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Leaf *leaf = *state;
    char view[24];
    (void)saved;
    snprintf(view, sizeof view, "%lld", (long long)leaf->price);
    if (leaf->price < 0)
        return TROUPE_EINVAL;
    return is_new ? 0 : troupe_view_set(ctx, troupe_bytes_of(view));
}

static enum troupe_outcome leaf_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    Leaf *leaf = state;
    if (method == DECLINE)
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "declined");
    if (method == ADD) {
        leaf->price++;
        TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, troupe_bytes_of("+")) == 0);
    }
    if (method == PASS_ON)
        TROUPE_ENSURE(ctx, troupe_send(ctx, "leaf", payload, "add", payload, 0) == 0);
    if (method == CALL_ON)
        TROUPE_ENSURE(ctx, troupe_call(ctx, "leaf", payload, "add", payload, 20000, 1) == 0);
    if (method == PLAN)
        TROUPE_ENSURE(ctx, troupe_remind(ctx, "pay", troupe_now_ms(ctx) + 7200000, 0,
                                         TROUPE_CATCH_UP_SKIP, payload) == 0);
    if (method == TICK)
        TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, 3000) == 0);
    troupe_reply(ctx, troupe_bytes(&leaf->price, sizeof leaf->price));
    if (method == PRICE || method == TICK)
        return TROUPE_UNCHANGED;
    return method == DROP ? TROUPE_DELETE : TROUPE_DURABLE;
}

static enum troupe_outcome leaf_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    Leaf *leaf = state;
    reminded += info->type == TROUPE_INFO_REMINDER;
    ticks += info->type == TROUPE_INFO_TIMER;
    sends_refused += info->type == TROUPE_INFO_SENT;
    if (info->type != TROUPE_INFO_TAKEN)
        return TROUPE_UNCHANGED;
    if (strcmp(leaf->name, "refuses") == 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "not this one");
    if (strcmp(leaf->name, "doubles") == 0)
        leaf->price *= 2;
    if (strcmp(leaf->name, "plans") == 0)
        TROUPE_ENSURE(ctx, troupe_remind(ctx, "r", troupe_now_ms(ctx) + 100, 0,
                                         TROUPE_CATCH_UP_ONCE, troupe_bytes_of("")) == 0);
    return TROUPE_DURABLE;
}

static const struct troupe_method leaf_methods[] = {{.name = "price", .flags = TROUPE_METHOD_READ},
                                                    {.name = "add"},
                                                    {.name = "decline"},
                                                    {.name = "drop"},
                                                    {.name = "pass_on"},
                                                    {.name = "plan"},
                                                    {.name = "tick"},
                                                    {.name = "call_on"}};
static const struct troupe_kind leaf_kind = {.name = "leaf",
                                             .methods = leaf_methods,
                                             .methods_n = METHODS_N,
                                             .state = &sample__leaf__descriptor,
                                             .state_is_message = true,
                                             .options = {.idle_timeout_ms = 30000},
                                             .start = leaf_start,
                                             .call = leaf_call,
                                             .info = leaf_info};

/* ---- the application ---- */

static void watch_store(struct troop *troop, uint32_t n, const struct store_request *request,
                        struct troop_fate *fate)
{
    (void)troop, (void)n;
    asked[request->op]++;
    if (request->op == STORE_KEEPER) {
        uint32_t rows_n = (uint32_t)request->u.keeper.rows_n;
        rows_max = rows_n > rows_max ? rows_n : rows_max;
        fate->back_ns = rows_n * row_ns;
    }
    if (meddle != NULL)
        meddle(request, fate);
}

static void begin(uint32_t nodes, bool writes, bool takes)
{
    t.on_store = watch_store;
    meddle = NULL;
    if (takes)
        store_memory_map_taking(t.store, "leaf", writes);
    else
        store_memory_map(t.store, "leaf", true, writes);
    start_calm(nodes);
    troop_run(&t, 100);
    memset(asked, 0, sizeof asked);
    reminded = ticks = sends_refused = rows_max = 0;
    row_ns = 0;
}

/* False: the trigger refuses. */
static bool write_rows(const char *id, const char *name, int64_t price)
{
    char json[128];
    snprintf(json, sizeof json, "{\"name\":\"%s\",\"price\":%lld}", name, (long long)price);
    return store_memory_set_rows(t.store, "leaf", id, json, 0);
}

static void set(const char *id, const char *name, int64_t price)
{
    assert_true(write_rows(id, name, price));
}

static bool tables_keep(const char *id)
{
    return store_memory_tables_keep(t.store, "leaf", id);
}

static int64_t price_in_rows(const char *id)
{
    char json[128];
    assert_true(store_memory_get_rows(t.store, "leaf", id, json, sizeof json));
    const char *at = strstr(json, "price");
    assert_non_null(at);
    return strtoll(at + strcspn(at, "0123456789"), NULL, 10);
}

/* Node 0, which has died, starts again and has a minute. */
static void restart(void)
{
    t.nodes[0].believes = STORE_FATE_GONE;
    start_calm(1);
    troop_run(&t, 60000);
}

/* ---- calls, all by node 0 ---- */

static uint64_t new_id(void)
{
    static uint64_t n;
    return t.now.wall_ms << 20 | ++n;
}

static struct troop_answer ask_as(const char *id, const char *method, uint64_t sequence)
{
    return troop_call(&t, 0, "leaf", id, method, troupe_bytes_of("y"), sequence, 30000);
}

static int64_t number_in(struct troop_answer a)
{
    int64_t value;
    if (a.status != TROUPE_OK)
        fail_msg("%s: %s", troupe_status_name(a.status), a.message);
    memcpy(&value, a.payload.data, sizeof value);
    return value;
}

static int64_t ask(const char *id, const char *method)
{
    return number_in(ask_as(id, method, 0));
}

static void assert_refused(struct troop_answer a, enum troupe_status status, const char *text)
{
    if (a.status != status || strstr(a.message, text) == NULL)
        fail_msg("%s: %s", troupe_status_name(a.status), a.message);
}

static struct troupe_bytes request_for(int to)
{
    static const uint8_t packed[][4] = {{8, 1}, {8, 2, 16, 1}};
    return troupe_bytes(packed[to != TO_TROUPE], (to & DISCARD) != 0 ? 4 : 2);
}

static struct troop_answer move(const char *id, int to)
{
    return troop_call(&t, 0, "leaf", id, "$keeper", request_for(to), 0, 30000);
}

static char said[256]; /* why, or the first thing that was dropped */

static int outcome_in(struct troupe_bytes payload)
{
    Troupe__Rpc__Keeper *k = troupe__rpc__keeper__unpack(NULL, payload.len, payload.data);
    assert_non_null(k);
    int outcome = (int)k->outcome;
    snprintf(said, sizeof said, "%s", k->n_dropped > 0 ? k->dropped[0] : k->why);
    troupe__rpc__keeper__free_unpacked(k, NULL);
    return outcome;
}

static int moved(const char *id, int to)
{
    struct troop_answer a = move(id, to);
    if (a.status != TROUPE_OK)
        fail_msg("leaf/%s: %s: %s", id, troupe_status_name(a.status), a.message);
    return outcome_in(a.payload);
}

static struct rpc_call call_of(const char *id, const char *method, struct troupe_bytes payload)
{
    return (struct rpc_call){.kind = troupe_bytes_of("leaf"),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method),
                             .payload = payload};
}

static const struct rpc_result *results_of(struct troop_peer *p)
{
    while (troop_answered(p) == NULL)
        troop_run(&t, 1);
    return troop_answered(p)->results;
}

static uint64_t version_after(const char *id, const char *method)
{
    struct rpc_call call = call_of(id, method, troupe_bytes_of(""));
    struct troop_peer *p = troop_begin(&t, 0, &call, 1, 5000);
    assert_int_equal(results_of(p)->status, TROUPE_OK);
    uint64_t version = results_of(p)->version;
    troop_end(p);
    return version;
}

/* ---- taking ---- */

static void there_and_back(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 7);
    assert_refused(ask_as("x", "add", 0), TROUPE_FAILED_PRECONDITION, "`troupe take leaf");
    assert_int_equal(moved("x", TO_TABLES), ALREADY);
    set("x", "a", 8); /* the entity has not heard of it yet */
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_false(write_rows("x", "a", 1));
    assert_int_equal(moved("x", TO_TROUPE), ALREADY);
    assert_int_equal(ask("x", "add"), 9);
    assert_int_equal(ask("x", "plan"), 9);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_string_equal(said, "reminder pay, due in 2 h");
    assert_int_equal(price_in_rows("x"), 9);
    set("x", "a", 20);
    troop_run(&t, 200);
    assert_int_equal(ask("x", "price"), 20);
    assert_refused(ask_as("x", "add", 0), TROUPE_FAILED_PRECONDITION, "kept by its tables");
    assert_int_equal(moved("x", TO_TROUPE), MOVED); /* above its tombstone */
    assert_int_equal(ask("x", "add"), 21);
    assert_int_equal(moved("none", TO_TROUPE), NO_ROWS);
    assert_true(tables_keep("none"));
    assert_true(stats_of(0).entities_taken == 2 && stats_of(0).entities_given_back == 1);
    assert_refused(ask_as("x", "$keeper", 0), TROUPE_INVALID_ARGUMENT, "TROUPE");
    store_memory_map(t.store, "leaf", false, true);
    troop_run(&t, 1100);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "no `in`");
    store_memory_map(t.store, "leaf", false, false);
    troop_run(&t, 1100);
    assert_refused(move("x", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "no map");
}

static void the_kind_is_told_and_may_refuse(void **state)
{
    (void)state;
    begin(1, true, false);
    set("r", "refuses", 1), set("d", "doubles", 2), set("p", "plans", 3), set("n", "a", -1);
    assert_refused(move("r", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "not this one");
    assert_refused(move("n", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "make no state");
    assert_int_equal(moved("n", TO_TABLES), ALREADY);
    assert_int_equal(ask("r", "price"), 1);
    assert_int_equal(asked[STORE_KEEPER], 0);
    store_memory_hold_keeper(t.store, "leaf", "p", true);
    store_memory_hold_keeper(t.store, "leaf", "d", true);
    assert_true(moved("p", TO_TROUPE) == BUSY && moved("d", TO_TROUPE) == BUSY);
    troop_run(&t, 1000);
    assert_true(reminded == 0 && ask("d", "price") == 2 && tables_keep("p"));
    store_memory_hold_keeper(t.store, "leaf", "p", false);
    store_memory_hold_keeper(t.store, "leaf", "d", false);
    assert_true(moved("p", TO_TROUPE) == MOVED && moved("d", TO_TROUPE) == MOVED);
    troop_run(&t, 3000);
    assert_true(reminded == 1 && ask("d", "price") == 4 && price_in_rows("d") == 4);
}

static uint32_t changes_left;

static void change_rows(const struct store_request *request, struct troop_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER && changes_left > 0)
        set("x", "a", 100 + changes_left--);
}

static void rows_that_change_are_read_again(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1);
    meddle = change_rows;
    changes_left = 6;
    assert_int_equal(moved("x", TO_TROUPE), BUSY);
    assert_string_equal(said, "its rows keep changing");
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "price"), 101);
}

static void calls_keep_their_order(void **state)
{
    (void)state;
    struct troupe_bytes none = troupe_bytes_of("");
    struct rpc_call calls[] = {
        call_of("x", "add", none), call_of("x", "$keeper", request_for(TO_TROUPE)),
        call_of("x", "add", none), call_of("x", "$keeper", request_for(TO_TABLES)),
        call_of("x", "add", none), call_of("x", "$purge", none)};
    begin(1, true, false);
    set("x", "a", 1);
    struct troop_peer *p = troop_begin(&t, 0, calls, 5, 5000);
    const struct rpc_result *r = results_of(p);
    for (int i = 0; i < 5; i++)
        assert_int_equal(r[i].status, i % 4 == 0 ? TROUPE_FAILED_PRECONDITION : TROUPE_OK);
    troop_end(p);
    assert_true(tables_keep("x") && price_in_rows("x") == 2);
    calls[4] = calls[1];
    p = troop_begin(&t, 0, calls + 4, 2, 5000);
    assert_int_equal(results_of(p)[1].status, TROUPE_OK);
    troop_end(p);
    assert_int_equal(asked[STORE_PURGE], 1);
}

/* Asks for the leaves 0 to 999 in one request. Returns how many have moved. */
static uint32_t move_many(int to)
{
    static struct rpc_call calls[1000];
    static char ids[1000][8];
    uint32_t n = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        snprintf(ids[i], sizeof ids[i], "%u", i % 1000);
        calls[i] = call_of(ids[i], "$keeper", request_for(to));
        if (to == TO_TROUPE)
            set(ids[i], "a", i + 1);
    }
    struct troop_peer *p = troop_begin(&t, 0, calls, 1000, 5000);
    const struct rpc_result *r = results_of(p);
    for (uint32_t i = 0; i < 1000; i++)
        n += r[i].status == TROUPE_OK && outcome_in(r[i].payload) == MOVED;
    troop_end(p);
    return n;
}

static void refuse_one(const struct store_request *request, struct troop_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER)
        store_memory_refuse(t.store, "777");
}

static void many_go_in_short_requests_and_leave_memory(void **state)
{
    (void)state;
    begin(1, true, false);
    row_ns = TROOP_MS / 10;
    assert_int_equal(move_many(TO_TROUPE), 1000);
    assert_in_range(asked[STORE_KEEPER], 8, 20);
    assert_in_range(rows_max, 64, 110);
    assert_int_equal(stats_of(0).entities_resident + asked[STORE_SAVE], 0);
    assert_int_equal(move_many(TO_TABLES), 1000);
    assert_int_equal(stats_of(0).entities_resident, 0);
    meddle = refuse_one;
    assert_int_equal(move_many(TO_TROUPE), 999);
}

static void read_slowly(const struct store_request *request, struct troop_fate *fate)
{
    if (request->op == STORE_TABLES_READ)
        fate->back_ns = 300 * TROOP_MS;
}

static void a_take_waits_until_a_new_map_is_read(void **state)
{
    (void)state;
    begin(1, true, false);
    store_memory_map(t.store, "leaf", false, false);
    troop_run(&t, 1100);
    ask("x", "tick"); /* a timer keeps it in memory, as a new one */
    store_memory_map(t.store, "leaf", true, true);
    set("x", "a", 4);
    meddle = read_slowly;
    struct troop_answer a;
    for (int ms = 0; (a = move("x", TO_TROUPE)).status != TROUPE_OK; ms += 10) {
        assert_in_range(ms, 0, 2000);
        troop_run(&t, 10);
    }
    assert_int_equal(outcome_in(a.payload), MOVED);
    assert_false(tables_keep("x"));
}

static void a_take_finds_rows_that_are_new(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("x", "price", troupe_bytes_of("")),
                               call_of("x", "$keeper", request_for(TO_TABLES))};
    begin(1, true, false);
    struct troop_peer *p = troop_begin(&t, 0, calls, 2, 5000);
    assert_int_equal(outcome_in(results_of(p)[1].payload), ALREADY);
    troop_end(p);
    set("x", "a", 1); /* the entity has not heard of it yet */
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
}

static void a_take_finds_rows_that_are_newer_than_a_retry(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t id = new_id();
    assert_int_equal(ask_as("x", "drop", id).status, TROUPE_OK);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    troop_run(&t, 1000);
    assert_int_equal(ask_as("x", "drop", id).status, TROUPE_OK);
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
}

static void a_plan_of_the_take_is_on_time(void **state)
{
    (void)state;
    begin(1, true, false);
    row_ns = 200 * TROOP_MS;                       /* the plan is due before the take is done */
    for (char id[] = "1"; id[0] <= '5'; id[0]++) { /* a look at the store may find one in time */
        set(id, "plans", 1);
        assert_int_equal(moved(id, TO_TROUPE), MOVED);
        troop_run(&t, 30);
        assert_int_equal(reminded, id[0] - '0');
    }
}

static void a_purged_name_is_taken_above_its_mark(void **state)
{
    (void)state;
    begin(1, true, true);
    for (int i = 0; i < 5; i++)
        ask("x", "add");
    assert_int_equal(ask_as("x", "$purge", 0).status, TROUPE_OK);
    troop_run(&t, 3000);
    assert_true(version_after("x", "add") > 6);
}

static void a_message_waits_for_rows_to_be_mended(void **state)
{
    (void)state;
    for (int refuses = 0; refuses < 2; refuses++) {
        begin(1, true, false);
        set("x", "a", 1), set("y", refuses ? "refuses" : "a", refuses ? 1 : -1);
        assert_int_equal(moved("x", TO_TROUPE), MOVED);
        ask("x", "pass_on");
        troop_run(&t, 1000);
        set("y", "a", 10);
        troop_run(&t, 10000);
        assert_true(sends_refused == 0 && price_in_rows("y") == 11);
        begin_anew();
    }
}

/* ---- giving back ---- */

static void a_give_back_writes_the_rows_anew(void **state)
{
    (void)state;
    begin(1, true, true);
    assert_int_equal(ask("x", "add"), 1);
    store_memory_force_rows(t.store, "leaf", "x", "{\"price\":50}", 0);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(price_in_rows("x"), 1);
}

static void a_dropped_plan_stays_dropped_without_the_map(void **state)
{
    (void)state;
    begin(1, true, false);
    set("p", "plans", 1);
    assert_true(moved("p", TO_TROUPE) == MOVED && moved("p", TO_TABLES) == MOVED);
    assert_non_null(strstr(said, "reminder r"));
    store_memory_map(t.store, "leaf", false, false);
    troop_run(&t, 1100);
    ask("p", "price");
    troop_run(&t, 1000);
    assert_int_equal(reminded, 0);
}

static void a_give_back_waits_for_answers(void **state)
{
    (void)state;
    begin(1, true, true);
    store_memory_hold_keeper(t.store, "leaf", "y", true);
    ask("x", "call_on");
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "waits for the answer"));
    store_memory_hold_keeper(t.store, "leaf", "y", false);
    assert_true(moved("x", TO_TABLES) == MOVED && price_in_rows("y") == 1);
}

static void both_ways_at_once(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("first", "$keeper", request_for(TO_TROUPE)),
                               call_of("x", "$keeper", request_for(TO_TABLES)),
                               call_of("y", "$keeper", request_for(TO_TROUPE))};
    begin(1, true, true);
    set("first", "a", 1), set("y", "a", 1);
    ask("x", "add");
    row_ns = 100 * TROOP_MS; /* so that the other two wait together */
    struct troop_peer *first = troop_begin(&t, 0, calls, 1, 5000);
    troop_run(&t, 20);
    struct troop_peer *p = troop_begin(&t, 0, calls + 1, 2, 5000);
    const struct rpc_result *r = results_of(p);
    assert_true(outcome_in(r[0].payload) == MOVED && outcome_in(r[1].payload) == MOVED);
    troop_end(p);
    troop_end(first);
    assert_true(tables_keep("x") && !tables_keep("y") && rows_max == 1);
}

static void tables_that_lack_the_state_refuse(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    store_memory_refuse(t.store, "x");
    assert_int_equal(ask("x", "add"), 2);
    ask("x", "tick");
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "the table refuses");
    troop_run(&t, 3100);
    assert_true(ticks == 1 && ask("x", "add") == 3); /* even the timer has been kept */
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
    store_memory_refuse(t.store, NULL);
    troop_run(&t, 5000);
    assert_int_equal(ask("x", "price"), 1);
    store_memory_map(t.store, "leaf", true, false);
    troop_run(&t, 1100);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "no `out`");
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
}

static void a_late_retry_is_not_executed_again(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t id = new_id();
    set("x", "a", 1);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_true(tables_keep("x"));
    set("x", "a", -1);
    troop_run(&t, 200);
    assert_refused(ask_as("x", "add", id), TROUPE_UNKNOWN, "has come before");
    set("x", "a", 10);
    troop_run(&t, 200);
    assert_int_equal(ask("x", "add"), 11);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_int_equal(ask("x", "price"), 11);
}

static void messages_take_their_receiver_and_are_waited_for(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1), set("y", "a", 10);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    store_memory_hold_keeper(t.store, "leaf", "y", true);
    ask("x", "pass_on");
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "messages are under way"));
    store_memory_hold_keeper(t.store, "leaf", "y", false);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_true(!tables_keep("y") && price_in_rows("y") == 11 && sends_refused == 0);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask_as("y", "$purge", 0).status, TROUPE_OK);
    troop_run(&t, 3000);
    ask("x", "pass_on");
    troop_run(&t, 1000);
    assert_true(tables_keep("y") && sends_refused == 1); /* a purged name stays away */
}

static void a_message_that_comes_again_is_known(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1), set("y", "a", 10);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    ask("x", "pass_on");
    troop_run(&t, 50);
    assert_int_equal(moved("y", TO_TABLES), MOVED);
    troop_crash(&t, 0); /* before the sender has saved that its message has arrived */
    restart();
    assert_int_equal(stats_of(0).messages, 1);
    assert_true(tables_keep("y") && price_in_rows("y") == 11 && sends_refused == 0);
}

static void watchers_go_on(void **state)
{
    (void)state;
    struct watcher w = watcher_of("leaf:x");
    begin(2, true, false);
    set("x", "a", 1);
    assert_sees(&w, 1, "![1]");
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    watch_until(&w, 1, "", 500);
    w.seen[0] = '\0';
    ask("x", "add");
    assert_sees(&w, 1, "+");
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_sees(&w, 1, "+![2]");
    set("x", "a", 5);
    assert_sees(&w, 1, "+![2]![5]");
    watch_end(&w);
}

/* ---- changes: take ---- */

static void a_change_takes_the_name_and_nothing_else_does(void **state)
{
    (void)state;
    begin(1, false, true);
    set("old", "a", 5);
    assert_true(ask("new", "price") == 0 && asked[STORE_KEEPER] == 0);
    assert_int_equal(ask("new", "add"), 1);
    assert_refused(ask_as("other", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_refused(ask_as("old", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    troop_run(&t, 200);
    assert_true(tables_keep("other") && tables_keep("old"));
    assert_int_equal(ask("old", "add"), 6);
    troop_run(&t, 60000);
    assert_false(write_rows("new", "a", 1) || write_rows("old", "a", 1));
    assert_int_equal(stats_of(0).wakes + stats_of(0).entities_resident, 0);
    ask("new", "drop");
    troop_run(&t, 100);
    set("new", "a", 30);
    assert_int_equal(ask("new", "add"), 31);
    assert_refused(ask_as("other", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_int_equal(moved("other", TO_TROUPE), NO_ROWS);
    set("firm", "a", 1);
    assert_refused(ask_as("firm", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_int_equal(moved("firm", TO_TROUPE), MOVED);
    troop_run(&t, 30000);
    assert_true(tables_keep("other") && !tables_keep("firm"));
}

static void a_name_goes_back_though_it_is_read(void **state)
{
    (void)state;
    begin(1, false, true);
    assert_refused(ask_as("x", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    for (int ms = 0; !tables_keep("x"); ms += 20) {
        assert_in_range(ms, 0, 1100);
        assert_int_equal(ask("x", "price"), 0);
        troop_run(&t, 20);
    }
}

static void a_change_makes_a_name_firm_before_it_is_saved(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("x", "add", troupe_bytes_of("")),
                               call_of("x", "$keeper", request_for(TO_TROUPE))};
    begin(1, false, true);
    struct troop_peer *p = troop_begin(&t, 0, calls, 2, 5000);
    assert_int_equal(outcome_in(results_of(p)[1].payload), ALREADY);
    troop_end(p);
}

static void a_name_goes_back_after_a_crash(void **state)
{
    (void)state;
    begin(1, false, true);
    ask("dropped", "add");
    assert_refused(ask_as("declined", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    t.fault.op = STORE_KEEPER, t.fault.n = 1;
    t.fault.fate = (struct troop_fate){.lost = true, .error = TROUPE_EOUTCOME};
    ask("dropped", "drop");
    troop_crash(&t, 0);
    assert_false(tables_keep("dropped") || tables_keep("declined"));
    restart();
    assert_true(tables_keep("dropped") && tables_keep("declined"));
    uint64_t wakes = stats_of(0).wakes;
    troop_run(&t, 60000);
    assert_int_equal(stats_of(0).wakes, wakes);
}

static void a_kind_may_have_250_methods(void **state)
{
    static struct troupe_method methods[250];
    static char names[250][8];
    static struct troupe_kind wide;
    static const struct troupe_kind *const kinds[] = {&wide};
    (void)state;
    for (size_t i = 0; i < 250; i++) {
        snprintf(names[i], sizeof names[i], "m%zu", i % 250);
        methods[i] = i < METHODS_N ? leaf_methods[i] : (struct troupe_method){.name = names[i]};
    }
    wide = leaf_kind;
    wide.methods = methods;
    wide.methods_n = 250;
    t.nodes[0].kinds = kinds;
    t.nodes[0].kinds_n = 1;
    begin(1, true, false);
    set("x", "a", 3);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "m249"), 3);
}

/* ---- mishaps ---- */

enum mishap { FAILS, DONE_UNSAID, LOST_UNSAID, LATE_UNSAID, DRAINS, DIES, FAILS_OVER, MISHAPS };
static enum mishap mishap;
static int steps_left;
static bool befalls;

static void befall(const struct store_request *request, struct troop_fate *fate)
{
    enum store_op op = request->op;
    bool writes = op == STORE_SAVE || op == STORE_KEEPER;
    if ((!writes && op != STORE_LOAD && op != STORE_TABLES_READ) || steps_left-- != 0)
        return;
    befalls = mishap >= DRAINS;
    if (mishap == FAILS_OVER)
        assert_true(store_memory_keep(t.store));
    if (befalls)
        *fate = (struct troop_fate){.to_ns = mishap == FAILS_OVER ? 0 : 300 * TROOP_MS,
                                    .back_ns = 300 * TROOP_MS};
    else if (mishap == FAILS || !writes)
        *fate = (struct troop_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
    else
        *fate = (struct troop_fate){.lost = mishap == LOST_UNSAID,
                                    .to_ns = mishap == LATE_UNSAID ? 2000 * TROOP_MS : 0,
                                    .error = TROUPE_EOUTCOME};
}

/* Repeats the call until it has worked, and lets the mishap befall node 1 meanwhile. */
static void insist(const char *id, const char *method, struct troupe_bytes payload)
{
    struct rpc_call call = call_of(id, method, payload);
    call.sequence = new_id();
    for (int attempt = 0; attempt < 10; attempt++) {
        struct troop_peer *p = troop_begin(&t, 0, &call, 1, 20000);
        for (; troop_answered(p) == NULL; befalls = false) {
            troop_run(&t, 1);
            if (befalls && mishap == FAILS_OVER)
                troop_run(&t, 5), store_memory_fail_over(t.store);
            else if (befalls)
                (mishap == DRAINS ? troop_stop : troop_crash)(&t, 1);
        }
        const struct rpc_result *r = results_of(p);
        bool done = r->status == TROUPE_OK && (method[0] != '$' || outcome_in(r->payload) != BUSY);
        troop_end(p);
        if (done)
            return;
    }
    fail_msg("%s never works after mishap %d", method, mishap);
}

/* Returns whether there was such a step. */
static bool survives_mishap_at(int step)
{
    char id[16] = "0";
    begin(2, true, true);
    for (int i = 1; strcmp(ask_as(id, "price", 0).owner, t.nodes[1].name) != 0; i++)
        snprintf(id, sizeof id, "%d", i);
    set(id, "a", 1);
    troop_run(&t, 200);
    steps_left = step;
    meddle = befall;
    insist(id, "$keeper", request_for(TO_TROUPE));
    assert_false(write_rows(id, "a", 100));
    insist(id, "add", troupe_bytes_of(""));
    insist(id, "$keeper", request_for(TO_TABLES));
    assert_int_equal(price_in_rows(id), 2);
    set(id, "a", 10);
    insist(id, "add", troupe_bytes_of(""));
    meddle = NULL;
    troop_run(&t, 3000);
    assert_true(ask(id, "price") == 11 && price_in_rows(id) == 11 && !tables_keep(id));
    return steps_left < 0;
}

static void any_step_may_go_wrong(void **state)
{
    (void)state;
    for (mishap = 0; mishap < MISHAPS; mishap++) {
        int step = 0;
        for (; survives_mishap_at(step); step++)
            begin_anew();
        assert_in_range(step, 10, 16);
        begin_anew();
    }
}

/* Has the next KEEPER get lost. For all the node knows, it may still be executed. */
static void lose_keeper(void)
{
    t.fault.op = STORE_KEEPER, t.fault.n = 1;
    t.fault.fate = (struct troop_fate){.lost = true, .error = TROUPE_EOUTCOME};
}

static void a_lock_does_not_end_a_doubt(void **state)
{
    (void)state;
    struct rpc_call call = call_of("x", "$keeper", request_for(TO_TROUPE));
    begin(1, true, false);
    set("x", "a", 1);
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    lose_keeper();
    struct troop_peer *p = troop_begin(&t, 0, &call, 1, 20000);
    troop_run(&t, 1900);
    store_memory_hold_keeper(t.store, "leaf", "x", false);
    assert_int_equal(outcome_in(results_of(p)->payload), MOVED);
    troop_end(p);
}

static void a_give_back_in_doubt_is_outdated_by_a_save(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t tombstone = version_after("x", "add") + 2; /* above the last save */
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    lose_keeper();
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_false(tables_keep("x"));
    assert_true(version_after("x", "price") > tombstone);
}

static void an_answer_from_before_a_failover_does_not_count(void **state)
{
    (void)state;
    struct rpc_call call = call_of("x", "$keeper", request_for(TO_TROUPE));
    begin(1, true, false);
    set("x", "a", 1);
    assert_true(store_memory_keep(t.store));
    row_ns = 3000 * TROOP_MS;
    struct troop_peer *p = troop_begin(&t, 0, &call, 1, 20000);
    troop_run(&t, 50);
    assert_false(tables_keep("x"));
    store_memory_fail_over(t.store);
    assert_int_equal(results_of(p)->status, TROUPE_OK);
    troop_end(p);
    assert_false(tables_keep("x"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(there_and_back),
        STORY(the_kind_is_told_and_may_refuse),
        STORY(rows_that_change_are_read_again),
        STORY(calls_keep_their_order),
        STORY(many_go_in_short_requests_and_leave_memory),
        STORY(a_take_waits_until_a_new_map_is_read),
        STORY(a_take_finds_rows_that_are_new),
        STORY(a_take_finds_rows_that_are_newer_than_a_retry),
        STORY(a_plan_of_the_take_is_on_time),
        STORY(a_purged_name_is_taken_above_its_mark),
        STORY(a_message_waits_for_rows_to_be_mended),
        STORY(a_give_back_writes_the_rows_anew),
        STORY(a_dropped_plan_stays_dropped_without_the_map),
        STORY(a_give_back_waits_for_answers),
        STORY(both_ways_at_once),
        STORY(tables_that_lack_the_state_refuse),
        STORY(a_late_retry_is_not_executed_again),
        STORY(messages_take_their_receiver_and_are_waited_for),
        STORY(a_message_that_comes_again_is_known),
        STORY(watchers_go_on),
        STORY(a_change_takes_the_name_and_nothing_else_does),
        STORY(a_name_goes_back_though_it_is_read),
        STORY(a_change_makes_a_name_firm_before_it_is_saved),
        STORY(a_name_goes_back_after_a_crash),
        STORY(a_kind_may_have_250_methods),
        STORY(any_step_may_go_wrong),
        STORY(a_lock_does_not_end_a_doubt),
        STORY(a_give_back_in_doubt_is_outdated_by_a_save),
        STORY(an_answer_from_before_a_failover_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

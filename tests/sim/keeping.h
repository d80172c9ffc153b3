/* Shared by the stories of entities that change their keeper. The memory store has the tables, and
 * the story plays the application. A leaf's name says what it does when it is taken. */
#ifndef TROUPE_SIM_KEEPING_H
#define TROUPE_SIM_KEEPING_H

#include "keeper.pb-c.h"
#include "sample.pb-c.h"
#include "troupe/entity.h"

static const struct troupe_kind leaf_kind;
#ifndef STORIES_KINDS
#define STORIES_KINDS &leaf_kind
#endif
#include "tests/sim/watching.h"

typedef Sample__Leaf Leaf;
enum { PRICE, ADD, DECLINE, DROP, PASS_ON, PLAN, TICK, CALL_ON, METHODS_N };
enum { MOVED, ALREADY, BUSY, NO_ROWS }; /* as in keeper.proto */
enum { TO_TROUPE = 1, TO_TABLES = 2, DISCARD = 4 };

static uint32_t asked[STORE_OPS], reminded, ticks, sends_refused, rows_max;
static uint64_t row_ns; /* the time of KEEPER for each row */
static void (*meddle)(const struct store_request *request, struct troop_fate *fate);

static inline int leaf_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                             void **state)
{
    const Leaf *leaf = *state;
    char view[24];
    (void)saved;
    snprintf(view, sizeof view, "%lld", (long long)leaf->price);
    if (leaf->price < 0)
        return TROUPE_EINVAL;
    return is_new ? 0 : troupe_view_set(ctx, troupe_bytes_of(view));
}

static inline enum troupe_outcome leaf_call(struct troupe_ctx *ctx, void *state, size_t method,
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

static inline enum troupe_outcome leaf_info(struct troupe_ctx *ctx, void *state,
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

static inline void watch_store(struct troop *troop, uint32_t n, const struct store_request *request,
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

static inline void begin(uint32_t nodes, bool writes, bool takes)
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
static inline bool write_rows(const char *id, const char *name, int64_t price)
{
    char json[128];
    snprintf(json, sizeof json, "{\"name\":\"%s\",\"price\":%lld}", name, (long long)price);
    return store_memory_set_rows(t.store, "leaf", id, json, 0);
}

static inline void set(const char *id, const char *name, int64_t price)
{
    assert_true(write_rows(id, name, price));
}

static inline bool tables_keep(const char *id)
{
    return store_memory_tables_keep(t.store, "leaf", id);
}

static inline int64_t price_in_rows(const char *id)
{
    char json[128];
    assert_true(store_memory_get_rows(t.store, "leaf", id, json, sizeof json));
    const char *at = strstr(json, "price");
    assert_non_null(at);
    return strtoll(at + strcspn(at, "0123456789"), NULL, 10);
}

/* Node 0, which has died, starts again and has a minute. */
static inline void restart(void)
{
    t.nodes[0].believes = STORE_FATE_GONE;
    start_calm(1);
    troop_run(&t, 60000);
}

/* ---- calls, all by node 0 ---- */

static inline uint64_t new_id(void)
{
    static uint64_t n;
    return t.now.wall_ms << 20 | ++n;
}

static inline struct troop_answer ask_as(const char *id, const char *method, uint64_t sequence)
{
    return troop_call(&t, 0, "leaf", id, method, troupe_bytes_of("y"), sequence, 30000);
}

static inline int64_t number_in(struct troop_answer a)
{
    int64_t value;
    if (a.status != TROUPE_OK)
        fail_msg("%s: %s", troupe_status_name(a.status), a.message);
    memcpy(&value, a.payload.data, sizeof value);
    return value;
}

static inline int64_t ask(const char *id, const char *method)
{
    return number_in(ask_as(id, method, 0));
}

static inline void assert_refused(struct troop_answer a, enum troupe_status status,
                                  const char *text)
{
    if (a.status != status || strstr(a.message, text) == NULL)
        fail_msg("%s: %s", troupe_status_name(a.status), a.message);
}

static inline struct troupe_bytes request_for(int to)
{
    static const uint8_t packed[][4] = {{8, 1}, {8, 2, 16, 1}};
    return troupe_bytes(packed[to != TO_TROUPE], (to & DISCARD) != 0 ? 4 : 2);
}

static inline struct troop_answer move(const char *id, int to)
{
    return troop_call(&t, 0, "leaf", id, "$keeper", request_for(to), 0, 30000);
}

static char said[256]; /* why, or the first thing that was dropped */

static inline int outcome_in(struct troupe_bytes payload)
{
    Troupe__Rpc__Keeper *k = troupe__rpc__keeper__unpack(NULL, payload.len, payload.data);
    assert_non_null(k);
    int outcome = (int)k->outcome;
    snprintf(said, sizeof said, "%s", k->n_dropped > 0 ? k->dropped[0] : k->why);
    troupe__rpc__keeper__free_unpacked(k, NULL);
    return outcome;
}

static inline int moved(const char *id, int to)
{
    struct troop_answer a = move(id, to);
    if (a.status != TROUPE_OK)
        fail_msg("leaf/%s: %s: %s", id, troupe_status_name(a.status), a.message);
    return outcome_in(a.payload);
}

static inline struct rpc_call call_of(const char *id, const char *method,
                                      struct troupe_bytes payload)
{
    return (struct rpc_call){.kind = troupe_bytes_of("leaf"),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method),
                             .payload = payload};
}

static inline const struct rpc_result *results_of(struct troop_peer *p)
{
    while (troop_answered(p) == NULL)
        troop_run(&t, 1);
    return troop_answered(p)->results;
}

static inline uint64_t version_after(const char *id, const char *method)
{
    struct rpc_call call = call_of(id, method, troupe_bytes_of(""));
    struct troop_peer *p = troop_begin(&t, 0, &call, 1, 5000);
    assert_int_equal(results_of(p)->status, TROUPE_OK);
    uint64_t version = results_of(p)->version;
    troop_end(p);
    return version;
}

#endif

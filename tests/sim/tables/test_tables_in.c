/* Scenarios of entities that their tables keep. The memory store has the tables, and the scenario
 * plays the application. A leaf shows its name, and publishes it when it is read anew. */
#include "sample.pb-c.h"
#include "troupe/entity.h"

static const struct troupe_kind leaf_kind;
#define SCENARIOS_KINDS &leaf_kind
#include "tests/sim/fixtures/topic_scenarios.h"

typedef Sample__Leaf Leaf;
enum { PRICE, SET, SCHEME, PASS_ON };

static uint32_t asked[STORE_OPS], rows_saved, rereads, sends_refused;
static uint64_t read_back_ns; /* the delay of answers of the tables */

static int leaf_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Leaf *leaf = *state;
    (void)saved;
    if (leaf->price < 0) {
        troupe_crash(ctx, "a price is not negative");
        return TROUPE_EINVAL;
    }
    return is_new ? 0 : troupe_view_set(ctx, troupe_bytes_of(leaf->name));
}

static enum troupe_outcome leaf_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    Leaf *leaf = state;
    if (method == PRICE) {
        troupe_reply(ctx, troupe_bytes(&leaf->price, sizeof leaf->price));
        return TROUPE_UNCHANGED;
    }
    if (method == SCHEME) { /* says that it only reads */
        TROUPE_ENSURE(ctx, troupe_timer_set(ctx, 1, 1) == 0);
        TROUPE_ENSURE(ctx, troupe_remind(ctx, "r", 1, 0, TROUPE_CATCH_UP_SKIP, payload) ==
                               TROUPE_EINVAL);
        TROUPE_ENSURE(ctx, troupe_send(ctx, "leaf", payload, "set", payload, 0) == TROUPE_EINVAL);
    }
    if (method == PASS_ON)
        TROUPE_ENSURE(ctx, troupe_send(ctx, "leaf", payload, "set", payload, 0) == 0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome leaf_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    const Leaf *leaf = state;
    rereads += info->type == TROUPE_INFO_REREAD;
    sends_refused += info->type == TROUPE_INFO_SENT && info->status == TROUPE_FAILED_PRECONDITION;
    if (info->type == TROUPE_INFO_REREAD && strcmp(leaf->name, "quiet") != 0)
        (void)troupe_publish(ctx, NULL, troupe_bytes_of(leaf->name));
    return info->type == TROUPE_INFO_TIMER ? TROUPE_DELETE : TROUPE_DURABLE;
}

static const struct troupe_method leaf_methods[] = {{.name = "price", .flags = TROUPE_METHOD_READ},
                                                    {.name = "set"},
                                                    {.name = "scheme", .flags = TROUPE_METHOD_READ},
                                                    {.name = "pass_on"}};
static const struct troupe_kind leaf_kind = {.name = "leaf",
                                             .methods = leaf_methods,
                                             .methods_n = 4,
                                             .state = &sample__leaf__descriptor,
                                             .state_is_message = true,
                                             .options = {.idle_timeout_ms = 30000},
                                             .start = leaf_start,
                                             .call = leaf_call,
                                             .info = leaf_info};

/* ---- the application ---- */

static void count(struct testcluster *tc, uint32_t n, const struct store_request *request,
                  struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    asked[request->op]++;
    if (request->op == STORE_SAVE)
        rows_saved += (uint32_t)request->u.save.rows_n;
    if (request->op == STORE_TABLES_READ)
        fate->back_ns = read_back_ns;
}

static void forget_counts(void)
{
    memset(asked, 0, sizeof asked);
    rows_saved = rereads = sends_refused = 0;
}

static void begin(uint32_t nodes)
{
    t.on_store = count;
    read_back_ns = 0;
    start_calm(nodes);
    forget_counts();
}

static void use_map(bool reads, bool writes)
{
    store_memory_map(t.store, "leaf", reads, writes);
    testcluster_run(&t, 1100);
}

static void set_noted(const char *id, const char *name, int64_t price, uint64_t number)
{
    char json[128];
    snprintf(json, sizeof json, "{\"name\":\"%s\",\"price\":%lld}", name, (long long)price);
    assert_true(store_memory_set_rows(t.store, "leaf", id, json, number));
}

static void set(const char *id, int64_t price)
{
    set_noted(id, "a", price, 0);
}

static const char *id_of(uint32_t i)
{
    static char id[16];
    snprintf(id, sizeof id, "%u", i);
    return id;
}

static struct testcluster_answer ask(uint32_t n, const char *id, const char *method)
{
    return testcluster_call(&t, n, "leaf", id, method, troupe_bytes_of("x"), 0, 30000);
}

/* 0: it has no rows. */
static int64_t price(uint32_t n, const char *id)
{
    struct testcluster_answer a = ask(n, id, "price");
    int64_t value;
    if (a.status != TROUPE_OK)
        fail_msg("leaf/%s: %s", id, a.message);
    memcpy(&value, a.payload.data, sizeof value);
    return value;
}

static void assert_refused(const char *id, const char *method, enum troupe_status status,
                           const char *text)
{
    struct testcluster_answer a = ask(0, id, method);
    if (a.status != status || strstr(a.message, text) == NULL)
        fail_msg("%s of leaf/%s: %s: %s", method, id, troupe_status_name(a.status), a.message);
}

/* Calls the leaves 0 to n - 1 in one request. Returns how many answer. */
static uint32_t call_many(uint32_t n)
{
    static struct rpc_call calls[1000];
    static char ids[1000][8];
    uint32_t good = 0;
    for (uint32_t i = 0; i < n; i++) {
        snprintf(ids[i], sizeof ids[i], "%u", i % 1000);
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("leaf"),
                                     .id = troupe_bytes_of(ids[i]),
                                     .method = troupe_bytes_of("price")};
    }
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, n, 5000);
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    for (uint32_t i = 0; i < n; i++)
        good += testcluster_answered(p)->results[i].status == TROUPE_OK;
    testcluster_end(p);
    return good;
}

/* ---- scenarios ---- */

static void maps_come_and_go(void **state)
{
    (void)state;
    begin(1);
    set("x", 7);
    assert_int_equal(price(0, "x"), 0);
    testcluster_run(&t, 3000);
    assert_int_equal(asked[STORE_TABLES_READ] + asked[STORE_CHANGES], 0);
    use_map(true, false);
    assert_int_equal(price(0, "x"), 7);
    assert_int_equal(ask(0, "x", "$get").status, TROUPE_OK);
    assert_int_equal(ask(0, "x", "$view").status, TROUPE_OK);
    assert_refused("none", "$get", TROUPE_NOT_FOUND, "no rows");
    store_memory_map(t.store, "leaf", false, false);
    set("x", 8); /* leaves no note */
    use_map(true, false);
    assert_int_equal(price(0, "x"), 8);
    use_map(false, true);
    forget_counts();
    assert_int_equal(price(0, "x"), 0);
    testcluster_run(&t, 1000);
    assert_int_equal(asked[STORE_TABLES_READ] + asked[STORE_CHANGES], 0);
    use_map(true, false);
    assert_int_equal(price(0, "x"), 8);
    use_map(false, false);
    assert_int_equal(price(0, "x"), 0);
    assert_int_equal(ask(0, "x", "set").status, TROUPE_OK);
}

static void nothing_of_it_is_changed_or_saved(void **state)
{
    (void)state;
    begin(1);
    assert_int_equal(ask(0, "ours", "set").status, TROUPE_OK);
    assert_int_equal(ask(0, "purged", "set").status, TROUPE_OK);
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 10000));
    set("x", 7);
    store_memory_map(t.store, "leaf", true, false);
    start_node(0);
    forget_counts();
    for (int in_memory = 0; in_memory < 2; in_memory++) {
        assert_refused("x", "$purge", TROUPE_FAILED_PRECONDITION, "Delete its rows");
        assert_refused("none", "set", TROUPE_FAILED_PRECONDITION, "troupe take leaf");
        assert_refused("y", "$import", TROUPE_FAILED_PRECONDITION, "kept by its tables");
    }
    assert_int_equal(ask(0, "x", "scheme").status, TROUPE_OK);
    testcluster_run(&t, 40000);
    assert_int_equal(rows_saved + asked[STORE_PURGE] + sends_refused, 0);
    assert_int_equal(price(0, "x"), 7);
    assert_int_equal(ask(0, "ours", "pass_on").status, TROUPE_OK);
    testcluster_run(&t, 1000);
    assert_int_equal(sends_refused, 1);
    assert_int_equal(ask(0, "purged", "$purge").status, TROUPE_OK);
    assert_int_equal(asked[STORE_PURGE], 1);
}

static void bad_rows_stop_only_their_entities(void **state)
{
    (void)state;
    begin(1);
    for (uint32_t i = 0; i < 1000; i++)
        set(id_of(i), i < 500 ? -1 : 1);
    use_map(true, false);
    store_memory_refuse(t.store, "777");
    forget_counts();
    assert_int_equal(call_many(1000), 499);
    assert_in_range(asked[STORE_TABLES_READ], 1, 40);
    assert_int_equal(stats_of(0).crashes + stats_of(0).kinds_held, 0);
    assert_refused("5", "price", TROUPE_FAILED_PRECONDITION, "a price is not negative");
    assert_refused("777", "price", TROUPE_UNAVAILABLE, "the table rejects");
    set("5", 5);
    assert_true(store_memory_set_rows(t.store, "leaf", "600", "{\"prize\":1}", 0));
    set("601", -1);
    testcluster_run(&t, 200);
    assert_int_equal(price(0, "5"), 5);
    assert_refused("600", "price", TROUPE_FAILED_PRECONDITION, "prize");
    assert_refused("601", "price", TROUPE_FAILED_PRECONDITION, "a price is not negative");
    store_memory_refuse(t.store, "");
    testcluster_run(&t, 60000);
    forget_counts();
    assert_int_equal(call_many(1000), 0);
    assert_in_range(asked[STORE_TABLES_READ], 1, 12);
    store_memory_refuse(t.store, NULL);
    testcluster_run(&t, 1000);
    assert_int_equal(price(0, "777"), 1);
    assert_int_equal(store_memory_count_notes(t.store), 0);
}

static void it_follows_its_rows(void **state)
{
    (void)state;
    begin(1);
    use_map(true, false);
    assert_int_equal(price(0, "x"), 0);
    uint64_t early = store_memory_draw_note(t.store);
    forget_counts();
    for (int i = 1; i <= 10; i++)
        set("x", i);
    testcluster_run(&t, 200);
    assert_int_equal(price(0, "x"), 10);
    assert_true(asked[STORE_TABLES_READ] == 1 && rereads == 1);
    set_noted("x", "a", 11, early);
    testcluster_run(&t, 200);
    assert_int_equal(price(0, "x"), 11);
    read_back_ns = 300 * TESTCLUSTER_MS;
    set("x", 12);
    testcluster_run(&t, 150);
    set("x", 13); /* while 12 is being read */
    testcluster_run(&t, 100);
    assert_int_equal(store_memory_count_notes(t.store), 2); /* neither has been heeded yet */
    testcluster_run(&t, 750);
    assert_int_equal(price(0, "x"), 13);
    set("y", 1);
    testcluster_send(&t, 0, "leaf", "y", "price", 0, 1000);
    testcluster_run(&t, 50);
    set("y", 2); /* while it is read for the first time */
    testcluster_run(&t, 1000);
    assert_int_equal(price(0, "y"), 2);
    read_back_ns = 0;
    assert_true(store_memory_set_rows(t.store, "leaf", "x", NULL, 0));
    testcluster_run(&t, 200);
    assert_refused("x", "$get", TROUPE_NOT_FOUND, "no rows");
    store_memory_truncate(t.store, "leaf");
    testcluster_run(&t, 200);
    assert_int_equal(price(0, "y"), 0);
    testcluster_run(&t, 61000);
    assert_int_equal(store_memory_count_notes(t.store), 0);
}

static void watchers_hear_of_it(void **state)
{
    (void)state;
    struct watcher w = watcher_of("leaf:x");
    begin(2);
    set("x", 1);
    use_map(true, false);
    assert_sees(&w, 1, "![a]");
    set_noted("x", "b", 1, 0);
    assert_sees(&w, 1, "![a]b");
    set_noted("x", "quiet", 1, 0);
    assert_sees(&w, 1, "![a]b![quiet]");
    assert_false(watch_until(&w, 1, "", 35000));
    assert_int_equal(stats_of(0).entities_resident + stats_of(1).entities_resident, 0);
    set_noted("x", "c", 1, 0);
    assert_true(watch_until(&w, 1, "![a]b![quiet]![c]", 1000));
    watch_end(&w);
}

static void notes_of_a_dead_node_hold_nobody_up(void **state)
{
    (void)state;
    uint32_t ours = 0;
    begin(2);
    use_map(true, false);
    while (strcmp(ask(0, id_of(ours), "price").owner, t.nodes[1].name) == 0)
        ours++;
    uint32_t theirs = ours;
    while (strcmp(ask(0, id_of(theirs), "price").owner, t.nodes[1].name) != 0)
        theirs++;
    t.nodes[1].paused = true;
    for (int i = 0; i < 30000; i++)
        set(id_of(theirs), 1);
    for (int i = 1; i < 4; i++) {
        set(id_of(ours), i);
        testcluster_run(&t, 400);
        assert_int_equal(price(0, id_of(ours)), i);
    }
    testcluster_crash(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    testcluster_run(&t, 2000);
    assert_int_equal(store_memory_count_notes(t.store), 0);
}

static void a_failover_leaves_nothing_stale(void **state)
{
    (void)state;
    begin(1);
    set("x", 1);
    use_map(true, false);
    assert_true(store_memory_keep(t.store));
    set("x", 2);
    assert_int_equal(price(0, "x"), 2);
    testcluster_run(&t, 300);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000);
    assert_int_equal(price(0, "x"), 1);
    assert_int_equal(rows_saved, 0);
}

static uint32_t roll(uint64_t *dice, uint32_t n)
{
    *dice = *dice * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(*dice >> 33) % n;
}

/* The oracle is the table. Reads are slow, so that partitions move while notes are held. */
static void changes_meet_handoffs_and_crashes(void **state)
{
    enum { LEAVES = 40 };
    int64_t prices[LEAVES] = {0};
    uint64_t dice = 1;
    (void)state;
    begin(2);
    use_map(true, false);
    for (int64_t round = 1; round <= 12; round++) {
        assert_int_equal(call_many(LEAVES), LEAVES);
        read_back_ns = roll(&dice, 300) * TESTCLUSTER_MS;
        if (is_down(&t, 1))
            testcluster_start(&t, 1);
        else if (round % 4 == 1)
            testcluster_crash(&t, 1);
        else
            testcluster_stop(&t, 1);
        for (int i = 0; i < 200; i++) {
            uint32_t leaf = roll(&dice, LEAVES);
            set(id_of(leaf), prices[leaf] = round * 1000 + i);
            testcluster_run(&t, roll(&dice, 8));
        }
        assert_true(testcluster_until(&t, is_balanced, round % 2 == 1 ? 1 : 2, 60000));
        read_back_ns = 0;
        testcluster_run(&t, 1000);
        for (uint32_t leaf = 0; leaf < LEAVES; leaf++) {
            assert_int_equal(price(0, id_of(leaf)), prices[leaf]);
            assert_refused(id_of(leaf), "set", TROUPE_FAILED_PRECONDITION, "its tables");
        }
        assert_int_equal(store_memory_count_notes(t.store) + rows_saved, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(maps_come_and_go),
        SCENARIO(nothing_of_it_is_changed_or_saved),
        SCENARIO(bad_rows_stop_only_their_entities),
        SCENARIO(it_follows_its_rows),
        SCENARIO(watchers_hear_of_it),
        SCENARIO(notes_of_a_dead_node_hold_nobody_up),
        SCENARIO(a_failover_leaves_nothing_stale),
        SCENARIO(changes_meet_handoffs_and_crashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

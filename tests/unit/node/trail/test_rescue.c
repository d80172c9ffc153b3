/* A rescue, and the redo of a dead run, against the store in memory. The run "a" owns the
 * partitions 0 to 3; entity N is "k/N" in partition N % 4. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "common/base/trail.h"
#include "node/trail/redo.h"
#include "proto/window.h"
#include "storage/memory/memory.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define MS UINT64_C(1000000)

enum { PARTITION_IDS = 4, ENTITIES = 100, TRAIL_BYTES = 1 << 20 };

static const store_partition_id partition_ids[PARTITION_IDS] = {0, 1, 2, 3};
static struct store *store;
static struct arena arena;
static uint64_t now_ns, generation, epoch;
static char uid[STORE_UID_BYTES + 1];
static unsigned asked[STORE_OPS];
static struct store_memory_fault (*fault)(const struct store_request *request);

static struct rescue *rescue;
static struct redo *redo;
static struct redo_report report;
static struct trail trail;
static void *memory;

/* ---- the store ---- */

static struct store_memory_fault on_request(void *data, const struct store_request *request)
{
    (void)data;
    asked[request->op]++;
    return fault == NULL ? (struct store_memory_fault){0} : fault(request);
}

static void ignore(struct store_request *request)
{
    (void)request;
}

static void ask(struct store_request *request)
{
    request->arena = &arena;
    request->done = ignore;
    store_submit(store, request);
    store_memory_poll(store, 1);
    assert_int_equal(request->error, 0);
}

static uint64_t join(const char *name)
{
    struct store_request r = {.op = STORE_REGISTER,
                              .u.reg = {.name = name, .incarnation = 1, .ttl_ms = 5000}};
    ask(&r);
    memcpy(uid, r.u.reg.cluster_uid, sizeof uid);
    return r.u.reg.generation;
}

static uint64_t claim(const char *name, uint64_t run, size_t n)
{
    struct store_request r = {
        .op = STORE_CLAIM,
        .u.claim = {
            .name = name, .generation = run, .partition_ids = partition_ids, .partition_ids_n = n}};
    ask(&r);
    assert_int_equal(r.u.claim.claimed_n, n);
    return r.u.claim.claimed[0].epoch;
}

static struct store_key key_of(unsigned n)
{
    return (struct store_key){n % PARTITION_IDS, troupe_bytes_of("k"),
                              troupe_bytes_of(arena_printf(&arena, "%u", n))};
}

/* Returns the saved version; 0: there is no row. */
static uint64_t saved(unsigned n)
{
    struct store_key key = key_of(n);
    struct store_request r = {.op = STORE_LOAD, .u.load = {.keys = &key, .keys_n = 1}};
    ask(&r);
    if (!r.u.load.found[0])
        return 0;
    const struct store_row *row = &r.u.load.rows[0];
    assert_true(troupe_bytes_equal(row->state, key.id));
    assert_true(troupe_bytes_equal(row->envelope, troupe_bytes_of("ids")));
    assert_true(troupe_bytes_equal(row->plans, troupe_bytes_of("plans")));
    return row->version;
}

static unsigned count_saved(void)
{
    unsigned n = 0;
    fault = NULL;
    for (unsigned i = 0; i < ENTITIES; i++)
        n += saved(i) != 0;
    return n;
}

static struct record record_of(unsigned n, uint64_t at_epoch, uint64_t version)
{
    struct store_key key = key_of(n);
    return (struct record){.partition_id = key.partition_id,
                           .epoch = at_epoch,
                           .version = version,
                           .kind = key.kind,
                           .id = key.id,
                           .state = key.id,
                           .envelope = troupe_bytes_of("ids"),
                           .plans = troupe_bytes_of("plans")};
}

static void on_closed(void *data)
{
    (void)data;
}

static int set_up(void **state)
{
    (void)state;
    char errmsg[STORE_ERRMSG_BYTES];
    struct store_options options = {.url = "memory:", .cluster = "c", .partitions = 256};
    assert_int_equal(store_open(&store, &options, errmsg), 0);
    store_memory_set_fault(store, on_request, NULL);
    arena_init(&arena, 0, 0);
    fault = NULL;
    now_ns = MS;
    generation = join("a");
    epoch = claim("a", generation, PARTITION_IDS);
    memset(asked, 0, sizeof asked);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rescue_close(rescue);
    redo_close(redo);
    if (memory != NULL)
        trail_close(&trail);
    free(memory);
    rescue = NULL;
    redo = NULL;
    memory = NULL;
    store_close(store, on_closed, NULL);
    store_memory_poll(store, 1);
    arena_close(&arena);
    return 0;
}

/* ---- driving either of the two ---- */

static void on_answer(struct store_request *request)
{
    if (redo != NULL)
        redo_answer(redo, request, now_ns);
    else
        rescue_answer(rescue, request, now_ns);
}

/* Submits what is due, and has one request answered, or lets time pass. False: it is done. */
static bool step(void)
{
    struct store_request *r;
    while ((r = redo != NULL ? redo_next(redo, now_ns) : rescue_next(rescue, now_ns))) {
        r->done = on_answer;
        store_submit(store, r);
    }
    if (redo != NULL ? redo_is_done(redo) : rescue_is_done(rescue))
        return false;
    if (store_memory_poll(store, 1) == 0) {
        uint64_t at_ns = redo != NULL ? redo_deadline(redo) : rescue_deadline(rescue);
        assert_true(at_ns > now_ns && at_ns != UINT64_MAX);
        now_ns = at_ns;
    }
    return true;
}

static void run(void)
{
    for (unsigned steps = 0; step(); steps++)
        assert_true(steps < 100000);
    if (redo != NULL)
        redo_report(redo, &report);
}

/* ---- a rescue ---- */

static int add_record(struct record record)
{
    struct troupe_bytes bytes = window_fold(&record, &arena);
    assert_int_equal(record_read(bytes, &record), bytes.len);
    return rescue_add(rescue, &record, bytes, record.epoch);
}

static int add(unsigned n, uint64_t at_epoch, uint64_t version)
{
    return add_record(record_of(n, at_epoch, version));
}

static void open_rescue(void)
{
    rescue = rescue_open(
        &(struct rescue_options){.name = "a", .generation = generation, .rows_max = 16});
    for (unsigned i = ENTITIES; i-- > 0;)
        assert_int_equal(add(i, epoch, 5), 0);
}

static const struct rescue_partition *partition(size_t at)
{
    size_t n;
    const struct rescue_partition *all = rescue_partitions(rescue, &n);
    assert_int_equal(n, PARTITION_IDS);
    return &all[at];
}

static void the_newest_records_go_in_batches(void **state)
{
    (void)state;
    open_rescue();
    assert_true(add(7, epoch, 6) == 0 && add(7, epoch, 4) == 0 && add(8, epoch - 1, 9) == 0);
    assert_true(step());
    assert_int_equal(rescue_flights(rescue), 2); /* of three */
    run();
    assert_int_equal(asked[STORE_SAVE], 7);
    assert_true(count_saved() == ENTITIES && saved(7) == 6 && saved(8) == 5);
    for (size_t i = 0; i < PARTITION_IDS; i++)
        assert_true(partition(i)->outcome == RESCUE_WRITTEN && partition(i)->written_n == 25);
    assert_int_equal(partition(0)->dropped_n, 1);
}

static void a_claimed_partition_is_fenced(void **state)
{
    (void)state;
    assert_true(store_memory_evict(store, "a"));
    claim("b", join("b"), 1);
    open_rescue();
    run();
    assert_true(partition(0)->outcome == RESCUE_FENCED && partition(0)->fenced_n == 25);
    assert_int_equal(partition(1)->outcome, RESCUE_WRITTEN);
    assert_int_equal(count_saved(), 75);
}

static struct store_memory_fault away_for_an_hour(const struct store_request *request)
{
    bool applied = request->op == STORE_SAVE && asked[STORE_SAVE] % 2 == 0;
    if (now_ns > 3600000 * MS)
        return (struct store_memory_fault){0};
    return (struct store_memory_fault){applied ? TROUPE_EOUTCOME : TROUPE_EUNAVAILABLE, applied};
}

static struct store_memory_fault too_slow_for_many(const struct store_request *request)
{
    return (struct store_memory_fault){.error = request->u.save.rows_n > 40 ? TROUPE_EOUTCOME : 0};
}

static struct store_memory_fault rejects_42(const struct store_request *request)
{
    for (size_t i = 0; request->op == STORE_SAVE && i < request->u.save.rows_n; i++) {
        if (troupe_bytes_equal(request->u.save.rows[i].key.id, troupe_bytes_of("42")))
            return (struct store_memory_fault){.error = TROUPE_EREJECTED};
    }
    return (struct store_memory_fault){0};
}

static void the_store_may_be_away_for_long(void **state)
{
    (void)state;
    fault = away_for_an_hour;
    open_rescue();
    run();
    assert_in_range(now_ns / MS, 3600000, 3600500);
    assert_int_equal(count_saved(), ENTITIES);
    assert_int_equal(partition(3)->outcome, RESCUE_WRITTEN);
}

static void batches_shrink_to_what_the_store_can_do(void **state)
{
    (void)state;
    fault = too_slow_for_many;
    rescue = rescue_open(&(struct rescue_options){.name = "a", .generation = generation});
    for (unsigned i = 0; i < ENTITIES; i++)
        add(i, epoch, 1);
    run();
    assert_int_equal(count_saved(), ENTITIES);
}

static void a_row_with_a_gap_is_counted_and_holds_nothing_up(void **state)
{
    (void)state;
    const struct section_collection lost = {
        .name = troupe_bytes_of("t"), .number = 1, .floor = 3, .base = 3, .head = 3};
    uint8_t section[128], *end = section_put_collection(section_put_head(section, false), &lost);
    const struct envelope parts = {.section = troupe_bytes(section, (size_t)(end - section))};
    struct record records[] = {record_of(0, epoch, 1), record_of(PARTITION_IDS, epoch, 1)};
    records[0].envelope = envelope_write(&parts, &arena);
    rescue = rescue_open(&(struct rescue_options){.name = "a", .generation = generation});
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(add_record(records[i]), 0);
    while (step())
        continue;
    size_t n;
    const struct rescue_partition *p = rescue_partitions(rescue, &n);
    assert_int_equal(p->outcome, RESCUE_WRITTEN);
    assert_int_equal(p->gaps_n, 1);
    assert_int_equal(saved(0), 0);
    assert_int_equal(saved(PARTITION_IDS), 1);
}

static void a_refused_row_fails_alone(void **state)
{
    (void)state;
    fault = rejects_42;
    open_rescue();
    run();
    assert_true(count_saved() == ENTITIES - 1 && saved(42) == 0);
    assert_true(partition(2)->outcome == RESCUE_FAILED && partition(2)->written_n == 24);
    assert_int_equal(partition(3)->outcome, RESCUE_WRITTEN);
}

static void a_locked_row_is_waited_for(void **state)
{
    (void)state;
    store_memory_lock(store, "42");
    open_rescue();
    while (now_ns < 5000 * MS)
        assert_true(step());
    assert_non_null(strstr(rescue_obstacle(rescue), "locked"));
    assert_int_equal(partition(3)->outcome, RESCUE_WRITTEN);
    store_memory_lock(store, NULL);
    run();
    assert_int_equal(count_saved(), ENTITIES);
}

static void fail_over_after(enum store_op op, unsigned n)
{
    assert_true(store_memory_keep(store));
    while (asked[op] < n)
        assert_true(step());
    store_memory_fail_over(store);
}

static void a_failover_has_all_written_again(void **state)
{
    (void)state;
    open_rescue();
    fail_over_after(STORE_SAVE, 4);
    run();
    assert_true(count_saved() == ENTITIES && partition(0)->written_n == 25);
}

/* ---- a redo ---- */

static void leave_trail(const char *of_uid)
{
    memory = calloc(1, TRAIL_BYTES);
    assert_int_equal(trail_init(&trail, memory, TRAIL_BYTES), 0);
    assert_true(trail_begin(&trail, of_uid, generation));
    for (unsigned i = 0; i < ENTITIES; i++) {
        trail_slot slot = 0;
        struct record record = record_of(i, epoch, 5);
        assert_true(trail_put(&trail, &slot, &record));
    }
    memset(asked, 0, sizeof asked);
}

static void open_redo(struct redo_options options)
{
    options.name = "a";
    options.trail = memory;
    options.trail_bytes = TRAIL_BYTES;
    options.rows_max = 16;
    redo_close(redo);
    redo = redo_open(&options);
}

static void settle(struct redo_options options)
{
    open_redo(options);
    run();
}

static void a_trail_may_be_written_twice(void **state)
{
    (void)state;
    leave_trail(uid);
    for (int times = 0; times < 2; times++) {
        settle((struct redo_options){0});
        assert_true(report.outcome == REDO_SETTLED && report.written_n == ENTITIES);
        assert_true(count_saved() == ENTITIES);
    }
}

static void the_blamed_is_left_out_and_the_refused_is_held(void **state)
{
    (void)state;
    leave_trail(uid);
    fault = rejects_42;
    settle((struct redo_options){.blamed = key_of(5)});
    assert_true(report.left_out && report.blamed_partition_id == 1);
    assert_true(count_saved() == ENTITIES - 2 && saved(5) == 0 && report.outcome == REDO_HELD);
}

static void the_same_id_of_another_kind_is_not_blamed(void **state)
{
    (void)state;
    leave_trail(uid);
    settle((struct redo_options){.blamed = {1, troupe_bytes_of("other"), key_of(5).id}});
    assert_true(!report.left_out && count_saved() == ENTITIES);
}

static void a_trail_that_is_not_whole_is_written_and_reported(void **state)
{
    (void)state;
    leave_trail(uid);
    settle((struct redo_options){.torn = true});
    assert_true(count_saved() == ENTITIES && asked[STORE_RENEW] == 0);
    trail_set_missing(&trail, true);
    settle((struct redo_options){0});
    assert_true(report.missing);
    trail_set_missing(&trail, false);
    *(char *)memmem(memory, TRAIL_BYTES, "plans", 5) = 'x';
    settle((struct redo_options){0});
    assert_true(report.damaged_n == 1 && report.written_n == ENTITIES - 1);
}

static void the_lease_is_renewed_meanwhile(void **state)
{
    (void)state;
    leave_trail(uid);
    store_memory_lock(store, "42");
    open_redo((struct redo_options){.never_holds = true});
    while (now_ns < 20000 * MS)
        assert_true(step());
    assert_in_range(asked[STORE_RENEW], 80, 85);
    store_memory_lock(store, NULL);
    run();
    assert_true(report.outcome == REDO_SETTLED && count_saved() == ENTITIES);
}

static void an_evicted_run_is_written_when_the_store_is_back(void **state)
{
    (void)state;
    leave_trail(uid);
    assert_true(store_memory_evict(store, "a"));
    fault = away_for_an_hour;
    settle((struct redo_options){0});
    assert_true(count_saved() == ENTITIES);
}

/* Has "a" evicted and registered anew, as its trail tells. Returns the new generation. */
static uint64_t come_back(void)
{
    assert_true(store_memory_evict(store, "a"));
    uint64_t anew = join("a");
    assert_true(anew > generation && trail_begin(&trail, uid, anew));
    return anew;
}

static void a_run_that_has_not_claimed_again_loses_nothing(void **state)
{
    (void)state;
    leave_trail(uid);
    come_back();
    come_back();
    settle((struct redo_options){.blamed = key_of(5)});
    assert_true(report.written_n == ENTITIES - 1 && report.partitions_n == PARTITION_IDS);
    assert_true(count_saved() == ENTITIES - 1 && saved(5) == 0);
}

static void what_another_has_claimed_meanwhile_is_told_as_lost(void **state)
{
    (void)state;
    leave_trail(uid);
    come_back();
    claim("c", join("c"), 1);
    settle((struct redo_options){0});
    assert_int_equal(report.partitions_n, PARTITION_IDS);
    for (store_partition_id partition_id = 0; partition_id < PARTITION_IDS; partition_id++) {
        assert_int_equal(report.partitions[partition_id].partition_id, partition_id);
        assert_int_equal(report.partitions[partition_id].outcome,
                         partition_id == 0 ? RESCUE_FENCED : RESCUE_WRITTEN);
    }
    assert_true(saved(0) == 0 && count_saved() == report.written_n);
}

static void records_follow_a_claim_unless_the_trail_is_torn(void **state)
{
    (void)state;
    leave_trail(uid);
    claim("a", come_back(), PARTITION_IDS);
    settle((struct redo_options){.torn = true});
    assert_int_equal(count_saved(), 0);
    settle((struct redo_options){0});
    assert_true(count_saved() == ENTITIES && asked[STORE_HISTORY] == 0);
}

/* Partition 0 is another's in between: before a failover, so that the epochs do not show it. */
static void records_follow_no_claim_from_another_owner(void **state)
{
    (void)state;
    leave_trail(uid);
    uint64_t anew = come_back();
    claim("c", join("c"), 1);
    assert_true(store_memory_evict(store, "c") && store_memory_keep(store));
    store_memory_fail_over(store);
    claim("a", anew, PARTITION_IDS);
    settle((struct redo_options){0});
    assert_int_equal(asked[STORE_HISTORY], PARTITION_IDS);
    for (store_partition_id partition_id = 0; partition_id < PARTITION_IDS; partition_id++)
        assert_int_equal(report.partitions[partition_id].outcome,
                         partition_id == 0 ? RESCUE_FENCED : RESCUE_WRITTEN);
    assert_true(saved(0) == 0 && saved(1) == 5);
}

static void only_records_of_the_epoch_before_follow_a_claim(void **state)
{
    trail_slot slot = 0;
    (void)state;
    leave_trail(uid);
    uint64_t between = claim("a", come_back(), PARTITION_IDS);
    claim("a", come_back(), PARTITION_IDS);
    struct record record = record_of(ENTITIES, between, 5);
    assert_true(trail_put(&trail, &slot, &record));
    settle((struct redo_options){0});
    assert_true(saved(ENTITIES) == 5 && count_saved() == 0);
}

static struct store_memory_fault first_history_fails(const struct store_request *request)
{
    bool fails = request->op == STORE_HISTORY && asked[STORE_HISTORY] == 1;
    return (struct store_memory_fault){.error = fails ? TROUPE_EUNAVAILABLE : 0};
}

static void the_history_is_asked_for_until_it_comes(void **state)
{
    (void)state;
    leave_trail(uid);
    uint64_t anew = come_back();
    assert_true(store_memory_keep(store));
    store_memory_fail_over(store);
    claim("a", anew, PARTITION_IDS);
    fault = first_history_fails;
    settle((struct redo_options){0});
    assert_true(asked[STORE_HISTORY] == PARTITION_IDS + 1 && count_saved() == ENTITIES);
}

static void a_record_of_an_earlier_epoch_is_dropped(void **state)
{
    trail_slot slot = 0;
    (void)state;
    leave_trail(uid);
    struct record record = record_of(ENTITIES + 2 - ENTITIES % PARTITION_IDS, epoch - 1, 5);
    assert_true(trail_put(&trail, &slot, &record));
    settle((struct redo_options){0});
    assert_true(report.partitions[2].dropped_n == 1);
}

static void a_failover_during_a_redo_loses_nothing(void **state)
{
    (void)state;
    leave_trail(uid);
    open_redo((struct redo_options){0});
    fail_over_after(STORE_SAVE, 6); /* the last of 7 saves notices it */
    run();
    assert_true(count_saved() == ENTITIES);
}

static void a_trail_from_before_logged_records_is_recovered(void **state)
{
    /* Written by commit 911d6b79, with version 5 of k/7. */
    static const uint64_t old[TRAIL_BYTES_MIN / 8] = {
        [0] = 0x00000001079761f9,  [1] = 0x0000000000000001,  [2] = 0x0000000000646c6f,
        [7] = 0x1940de4d00000001,  [8] = 0xfa53e0a900000000,  [25] = 0x00000001079761f9,
        [26] = 0x0000000000000001, [27] = 0x0000000000646c6f, [64] = 0x000000473f5cb21d,
        [65] = 0x0000000000000001, [66] = 0x0000000000000005, [67] = 0x0000000100000003,
        [68] = 0x0101020100000003, [69] = 0x0000000000000009, [70] = 0x0000000000000001,
        [71] = 0x6937376b00000000, [72] = 0x00736e616c707364, [128] = 0x96f9d84b00000008,
    };
    enum { LABEL_BYTES = 56 };
    struct trail_reader reader;
    (void)state;
    trail_read(&reader, old, sizeof old);
    assert_true(reader.state == TRAIL_KNOWN && strcmp(reader.uid, "old") == 0);
    leave_trail(uid); /* only its label stays, because the cluster's uid is random */
    memcpy((uint8_t *)memory + LABEL_BYTES, (const uint8_t *)old + LABEL_BYTES,
           sizeof old - LABEL_BYTES);
    settle((struct redo_options){0});
    assert_true(report.outcome == REDO_SETTLED && report.damaged_n == 0 && !report.missing);
    assert_true(saved(7) == 5 && count_saved() == 1);
}

static void other_trails_are_not_written(void **state)
{
    (void)state;
    leave_trail("00000000-0000-4000-8000-000000000000");
    settle((struct redo_options){0});
    assert_int_equal(report.outcome, REDO_OTHER_CLUSTER);
    memset(memory, 'x', 256);
    settle((struct redo_options){0});
    assert_int_equal(report.outcome, REDO_UNREADABLE);
    memset(memory, 0, TRAIL_BYTES);
    settle((struct redo_options){0});
    assert_int_equal(report.outcome, REDO_EMPTY);
    assert_true(asked[STORE_SAVE] == 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_newest_records_go_in_batches),
        TEST(a_claimed_partition_is_fenced),
        TEST(the_store_may_be_away_for_long),
        TEST(batches_shrink_to_what_the_store_can_do),
        TEST(a_row_with_a_gap_is_counted_and_holds_nothing_up),
        TEST(a_refused_row_fails_alone),
        TEST(a_locked_row_is_waited_for),
        TEST(a_failover_has_all_written_again),
        TEST(a_trail_may_be_written_twice),
        TEST(the_blamed_is_left_out_and_the_refused_is_held),
        TEST(the_same_id_of_another_kind_is_not_blamed),
        TEST(a_trail_that_is_not_whole_is_written_and_reported),
        TEST(the_lease_is_renewed_meanwhile),
        TEST(an_evicted_run_is_written_when_the_store_is_back),
        TEST(a_run_that_has_not_claimed_again_loses_nothing),
        TEST(what_another_has_claimed_meanwhile_is_told_as_lost),
        TEST(records_follow_a_claim_unless_the_trail_is_torn),
        TEST(records_follow_no_claim_from_another_owner),
        TEST(only_records_of_the_epoch_before_follow_a_claim),
        TEST(the_history_is_asked_for_until_it_comes),
        TEST(a_record_of_an_earlier_epoch_is_dropped),
        TEST(a_failover_during_a_redo_loses_nothing),
        TEST(a_trail_from_before_logged_records_is_recovered),
        TEST(other_trails_are_not_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The contract of storage/store_entries.h. Each test gets a new database, which is slow in
 * PostgreSQL, so related cases share a test. */
#include "tests/unit/storage/contract/entries_rig.h"

enum { PARTITION_ID = 5, OTHER_PARTITION_ID = 6 };
enum outcome { APPLIED, SKIPPED, FENCED, GAP };

#define B(literal) troupe_bytes(literal, sizeof(literal) - 1)
#define DELETE     troupe_bytes(NULL, 0)

static struct contract_store s;
static struct contract_request q;
static struct arena arena;
static uint64_t epoch;

static void start(void **state)
{
    bed_open(&s, *state);
    contract_must_register(&s, "a", 1);
    epoch = contract_must_claim(&s, "a", 1, PARTITION_ID);
    assert_int_equal(contract_must_claim(&s, "a", 1, OTHER_PARTITION_ID), epoch);
    contract_init(&q, STORE_OWNERS);
    arena_init(&arena, 0, 0);
}

static void finish(void)
{
    contract_free(&q);
    contract_close(&s);
    arena_close(&arena);
}

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

static void must_run(void)
{
    if (contract_do(&s, &q) != 0)
        fail_msg("%s", q.r.errmsg);
}

/* Returns a table whose change base + 1 sets the key "k". */
static struct section_collection *table(uint64_t number, uint64_t base, const char *value)
{
    struct section_collection *c = arena_alloc(&arena, sizeof *c);
    *c = (struct section_collection){
        .name = B("t"), .number = number, .floor = base, .base = base, .head = base};
    contract_change(&arena, c, B("k"), troupe_bytes_of(value));
    return c;
}

static void settle(struct section_collection *c)
{
    c->floor = c->base = c->head;
    c->changes.len = 0;
}

static struct store_row row_of(const char *id, uint64_t version, const struct section_collection *c)
{
    struct store_row row = contract_row(PARTITION_ID, id, epoch, version, "");
    row.envelope = contract_section(&arena, c, c != NULL);
    return row;
}

static const struct store_save *save_rows(struct store_row *rows, size_t n, bool rescue)
{
    begin(STORE_SAVE)->u.save = (struct store_save){
        .name = "a", .generation = 1, .rescue = rescue, .rows = rows, .rows_n = n};
    must_run();
    return &q.r.u.save;
}

static enum outcome save(struct store_row row, bool rescue)
{
    const struct store_save *done = save_rows(&row, 1, rescue);
    assert_int_equal(done->applied + done->skipped + done->fenced_n + done->gaps_n, 1);
    assert_int_equal(row.gap, done->gaps_n);
    return row.gap ? GAP : done->applied ? APPLIED : done->skipped ? SKIPPED : FENCED;
}

static void assert_stored(const char *id, struct troupe_bytes dedup)
{
    contract_free(&q);
    assert_true(contract_must_load(&s, &q, PARTITION_ID, id));
    assert_true(troupe_bytes_equal(q.r.u.load.rows[0].envelope, dedup));
}

static struct store_range all_of(uint64_t number)
{
    return (struct store_range){.partition_id = PARTITION_ID,
                                .number = number,
                                .limit = ENTRIES_READ_MAX,
                                .bytes_max = ENTRIES_READ_BYTES_MAX};
}

static void read_ranges(struct store_range *ranges, size_t n)
{
    begin(STORE_ENTRIES)->u.entries = (struct store_entries){ranges, n};
    must_run();
}

/* Returns `applied` and the values, separated by spaces. */
static const char *show(uint64_t number)
{
    struct store_range range = all_of(number);
    read_ranges(&range, 1);
    const char *text = arena_printf(&arena, "%llu", (unsigned long long)range.applied);
    for (size_t i = 0; i < range.entries_n; i++)
        text = arena_printf(&arena, "%s %s", text,
                            (const char *)arena_copy(&arena, range.entries[i].value).data);
    return text;
}

/* Reaps two entries at a time until nothing is left, and returns how many there were. */
static size_t reap(bool for_purge, store_partition_id partition_id)
{
    size_t removed_n = 0;
    for (int i = 0; i == 0 || q.r.u.reap.more; i++) {
        assert_true(i < 20);
        begin(STORE_REAP)->u.reap =
            (struct store_reap){.limit = 2, .for_purge = for_purge, .partition_id = partition_id};
        must_run();
        assert_true(q.r.u.reap.removed_n <= 2);
        removed_n += q.r.u.reap.removed_n;
    }
    return removed_n;
}

/* ---- saves ---- */

static void check_only_an_owners_written_row_applies_changes(void)
{
    struct store_row row = row_of("x", 5, table(1, 0, "one"));
    assert_int_equal(save(row, false), APPLIED);
    assert_int_equal(save(row, false), APPLIED);
    for (int rescue = 0; rescue < 2; rescue++) {
        struct store_row fenced = row_of("x", 6, table(1, 1, "fenced"));
        fenced.epoch++;
        assert_int_equal(save(fenced, rescue), FENCED);
        assert_int_equal(save(row_of("x", 4, table(1, 1, "late")), rescue), SKIPPED);
        assert_int_equal(save(row_of("x", 4, table(2, 7, "late")), rescue), SKIPPED);
        assert_int_equal(save(row_of("x", 6, table(1, 2, "ahead")), rescue), GAP);
        assert_int_equal(save(row_of("x", 6, table(2, 1, "missing")), rescue), GAP);
    }
    assert_stored("x", section_strip(row.envelope, &arena));
    assert_int_equal(save(row_of("x", 6, NULL), true), APPLIED);
    row = row_of("x", 7, table(1, 1, "two"));
    assert_int_equal(save(row, true), APPLIED);
    assert_stored("x", row.envelope);
    assert_string_equal(show(1), "1 one");
    assert_int_equal(save(row, false), APPLIED);
    assert_stored("x", section_strip(row.envelope, &arena));
    assert_int_equal(save(row_of("x", 8, table(1, 0, "behind")), false), GAP);
    assert_string_equal(show(1), "2 two");
}

static void check_a_gap_stops_all_of_its_row_and_no_other(void)
{
    struct section_collection two[] = {*table(11, 0, "good"), *table(12, 3, "bad")};
    struct store_row rows[] = {row_of("a", 1, table(10, 0, "a")), row_of("b", 1, NULL),
                               contract_row(PARTITION_ID, "c", epoch, 1, "plain"),
                               row_of("d", 1, table(13, 0, "d"))};
    two[1].name = B("u");
    rows[1].envelope = contract_section(&arena, two, 2);
    rows[1].wake = (struct store_wake){.changed = true, .due_ms = 1};
    rows[0].gap = true; /* left from an earlier save */
    const struct store_save *done = save_rows(rows, 4, false);
    assert_true(done->applied == 3 && done->gaps_n == 1 && done->skipped == 0);
    assert_true(!rows[0].gap && rows[1].gap && !rows[2].gap && !rows[3].gap);
    assert_string_equal(show(10), "1 a");
    assert_string_equal(show(11), "0");
    assert_string_equal(show(13), "1 d");
    contract_free(&q);
    assert_false(contract_must_load(&s, &q, PARTITION_ID, "b"));
    begin(STORE_WAKES)->u.wakes = (struct store_wakes){.partition_ids = &rows[1].key.partition_id,
                                                       .partition_ids_n = 1,
                                                       .until_ms = 9,
                                                       .rows_max = 9};
    must_run();
    assert_int_equal(q.r.u.wakes.rows_n, 0);
}

static void check_invalid_requests(void)
{
    struct store_row row = row_of("x", 9, table(0, 0, "no number"));
    struct store_range bad[] = {all_of(0), all_of(1), all_of(1)};
    bad[1].limit++;
    bad[2].to = troupe_bytes(arena_calloc(&arena, 514, 1), 514);
    contract_free(&q);
    assert_int_equal(contract_save(&s, &q, "a", 1, &row, 1), TROUPE_EINVAL);
    for (size_t i = 0; i < 3; i++) {
        begin(STORE_ENTRIES)->u.entries = (struct store_entries){&bad[i], 1};
        assert_int_equal(contract_do(&s, &q), TROUPE_EINVAL);
    }
    begin(STORE_REAP)->u.reap.limit = STORE_REAP_MAX + 1;
    assert_int_equal(contract_do(&s, &q), TROUPE_EINVAL);
}

static void entries_change_with_their_row(void **state)
{
    start(state);
    check_only_an_owners_written_row_applies_changes();
    check_a_gap_stops_all_of_its_row_and_no_other();
    check_invalid_requests();
    finish();
}

/* ---- reads ---- */

enum { KEYS_N = 12 };

static unsigned draw(unsigned below)
{
    static unsigned seed = 1;
    return (unsigned)rand_r(&seed) % below;
}

static void assert_range(const struct store_range *range, const struct troupe_bytes *keys,
                         const struct troupe_bytes *values)
{
    size_t n = 0, bytes = 0;
    for (size_t i = 0; i < KEYS_N && n < range->limit && bytes < range->bytes_max; i++) {
        size_t k = range->reverse ? KEYS_N - 1 - i : i;
        if (values[k].data == NULL || entry_key_compare(keys[k], range->from) < 0 ||
            (range->to.len > 0 && entry_key_compare(keys[k], range->to) >= 0))
            continue;
        assert_true(n < range->entries_n);
        assert_true(troupe_bytes_equal(range->entries[n].key, keys[k]));
        assert_true(troupe_bytes_equal(range->entries[n].value, values[k]));
        assert_int_equal(range->entries[n++].version, UINT32_MAX);
        bytes += values[k].len;
    }
    assert_int_equal(range->entries_n, n);
}

static void random_ranges_match_a_model(void **state)
{
    static uint8_t ones[ENTRY_VALUE_BYTES_MAX];
    memset(ones, 0xFF, sizeof ones);
    /* The keys ascend. The last one is only a bound. */
    const struct troupe_bytes keys[KEYS_N + 1] = {B(""),
                                                  B("\0"),
                                                  B("\0\0"),
                                                  B("10"),
                                                  B("9"),
                                                  B("Z"),
                                                  B("a"),
                                                  B("a\0"),
                                                  B("ab"),
                                                  B("\uFFFD"),
                                                  B("\U0001F600"),
                                                  troupe_bytes(ones, 512),
                                                  troupe_bytes(ones, 513)};
    struct troupe_bytes values[KEYS_N] = {0};
    struct section_collection c = {.name = B("t"), .number = INT64_MAX};
    struct store_range ranges[STORE_RANGES_MAX];
    start(state);
    struct store_row neighbors[] = {row_of("y", 1, table(INT64_MAX - 1, 0, "y")),
                                    row_of("z", 1, table(INT64_MAX, 0, "z"))};
    neighbors[1].key.partition_id = OTHER_PARTITION_ID;
    assert_int_equal(save_rows(neighbors, 2, false)->applied, 2);
    for (uint64_t version = 1; version <= 12; version++) {
        for (size_t k = draw(2); k < KEYS_N; k += 1 + draw(2)) {
            values[k] =
                draw(4) == 0 ? DELETE : troupe_bytes(&"\0a\xFF\\\"bcdefg"[draw(5)], draw(5));
            contract_change(&arena, &c, keys[k], values[k]);
        }
        assert_int_equal(save(row_of("x", version, &c), false), APPLIED);
        settle(&c);
        for (size_t i = 0; i < STORE_RANGES_MAX; i++) {
            ranges[i] = all_of(c.number);
            ranges[i].from = keys[draw(2) ? 0 : draw(KEYS_N + 1)];
            ranges[i].to = keys[draw(2) ? 0 : draw(KEYS_N + 1)];
            ranges[i].reverse = draw(2);
            ranges[i].limit = 1 + draw(KEYS_N);
            ranges[i].bytes_max = 1 + draw(30);
        }
        read_ranges(ranges, STORE_RANGES_MAX);
        for (size_t i = 0; i < STORE_RANGES_MAX; i++) {
            assert_int_equal(ranges[i].applied, c.head);
            assert_range(&ranges[i], keys, values);
        }
    }
    values[0] = troupe_bytes(ones, sizeof ones);
    contract_change(&arena, &c, keys[0], values[0]);
    assert_int_equal(save(row_of("x", 99, &c), false), APPLIED);
    ranges[0] = all_of(c.number);
    read_ranges(ranges, 1);
    assert_range(ranges, keys, values);
    assert_int_equal(save(row_of("x", 100, NULL), false), APPLIED);
    assert_int_equal(reap(false, 0), ranges[0].entries_n);
    finish();
}

/* ---- garbage ---- */

static uint32_t purge(const char *id, uint64_t at_epoch)
{
    begin(STORE_PURGE)->u.purge =
        (struct store_purge){.name = "a",
                             .generation = 1,
                             .epoch = at_epoch,
                             .key = {PARTITION_ID, B("k"), troupe_bytes_of(id)}};
    must_run();
    return q.r.u.purge.collections_n;
}

static void check_trim_and_purge(void)
{
    contract_save_sample(&s, epoch, "x");
    assert_string_equal(show(3), "1 old");
    assert_string_equal(show(4), "0");
    assert_int_equal(reap(true, OTHER_PARTITION_ID), 0);
    assert_int_equal(reap(true, PARTITION_ID), 1);
    assert_int_equal(reap(false, 0), 1);
    assert_int_equal(purge("x", epoch + 1), 0);
    assert_string_equal(show(2), "2 new");
    assert_int_equal(purge("x", epoch), 3);
    assert_string_equal(show(2), "0");
    assert_int_equal(reap(true, PARTITION_ID), 4);
}

static void check_repeated_trims(void)
{
    struct section_collection c = {.name = B("l"), .number = 20, .low = 1, .next = 1};
    for (uint64_t version = 1; version <= 3; version++) {
        c.low = c.next;
        for (int i = 0; i < 3; i++)
            contract_push(&arena, &c, "m");
        assert_int_equal(save(row_of("log", version, &c), false), APPLIED);
        settle(&c);
        assert_int_equal(reap(false, 0), version == 1 ? 0 : 3);
    }
    assert_string_equal(show(20), "9 m m m");
}

static void check_clear_and_delete(void)
{
    assert_int_equal(save(row_of("y", 1, table(10, 0, "old")), false), APPLIED);
    assert_int_equal(save(row_of("y", 2, table(11, 0, "new")), false), APPLIED);
    assert_int_equal(save(row_of("y", 3, table(10, 0, "dropped")), false), GAP);
    assert_int_equal(save(row_of("y", 3, table(10, 1, "dropped")), true), GAP);
    struct store_row tombstone = row_of("y", 3, NULL);
    tombstone.deleted = true;
    assert_int_equal(save(tombstone, false), APPLIED);
    assert_string_equal(show(11), "0");
    assert_int_equal(reap(false, 0), 2);
    /* The number is free again only if the collection's row is gone. */
    assert_int_equal(save(row_of("y", 4, table(10, 0, "again")), false), APPLIED);

    tombstone.version = 5;
    assert_int_equal(save(tombstone, true), APPLIED);
    struct store_key keys[] = {{PARTITION_ID, B("k"), B("log")}, tombstone.key};
    begin(STORE_SWEEP)->u.sweep = (struct store_sweep){.keys = keys, .keys_n = 2};
    must_run();
    assert_int_equal(q.r.u.sweep.removed_n, 1);
    assert_string_equal(show(10), "0");
}

/* Each save trims or clears a log while another handle reaps. */
static void check_reaping_during_saves(const struct contract_bed *bed)
{
    enum { ROUNDS = 20 };
    struct section_collection c = {0};
    struct contract_store reaper;
    struct contract_request reaping;
    size_t removed_n = 0;
    bed_open(&reaper, bed);
    contract_must_register(&reaper, "b", 2);
    for (uint64_t i = 0; i < ROUNDS; i++) {
        if (i % 4 == 0)
            c = (struct section_collection){.name = B("l"), .number = 100 + i, .next = 1};
        c.low = c.next;
        contract_push(&arena, &c, "m");
        contract_init(&reaping, STORE_REAP);
        reaping.r.u.reap.limit = STORE_REAP_MAX;
        contract_submit(&reaper, &reaping);
        contract_turn(&reaper);
        struct store_row row = row_of("busy", i + 1, &c);
        if (save_rows(&row, 1, false)->locked_n == 1) /* a slow machine has stalled the reaper */
            contract_wait(&reaper, &reaping);
        assert_int_equal(save(row, false), APPLIED);
        settle(&c);
        if (contract_wait(&reaper, &reaping) != TROUPE_EUNAVAILABLE) {
            assert_int_equal(reaping.r.error, 0);
            removed_n += reaping.r.u.reap.removed_n;
        }
        contract_free(&reaping);
    }
    contract_close(&reaper);
    assert_int_equal(removed_n + reap(false, 0), ROUNDS - 1);
    assert_string_equal(show(c.number), "4 m");
}

static void only_garbage_is_reaped(void **state)
{
    const struct contract_bed *bed = *state;
    struct contract_store other;
    start(state);
    contract_open(&other, bed->fixture, bed->url, "other", CONTRACT_PARTITIONS);
    contract_must_register(&other, "a", 1);
    contract_save_sample(&other, contract_must_claim(&other, "a", 1, PARTITION_ID), "x");
    assert_string_equal(show(1), "0");
    assert_int_equal(reap(false, 0), 0);
    check_trim_and_purge();
    check_repeated_trims();
    check_clear_and_delete();
    assert_int_equal(reap(false, 0), 1);
    check_reaping_during_saves(bed);
    struct store_range range = all_of(1);
    begin(STORE_ENTRIES)->u.entries = (struct store_entries){&range, 1};
    assert_int_equal(contract_do(&other, &q), 0);
    assert_int_equal(range.entries_n, 2);
    contract_close(&other);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(entries_change_with_their_row),
    cmocka_unit_test(random_ranges_match_a_model),
    cmocka_unit_test(only_garbage_is_reaped),
};
CONTRACT_PART(entries, tests);

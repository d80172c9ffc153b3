/* The contract of storage/store_indexes.h. Order and paging are in index_pages.c. */
#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/contract/indexes_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

static struct index_rig rig;

static void start(void **state)
{
    bed_open(&rig.store, *state);
    index_rig_start(&rig);
}

#define EXPECT(rows, changes)                                                                      \
    do {                                                                                           \
        assert_string_equal(index_rig_rows(&rig), rows);                                           \
        assert_string_equal(index_rig_changes(&rig), changes);                                     \
    } while (0)

static void log_only_differences(void)
{
    index_rig_put(&rig, "x", 1, "a1 b1 c");
    EXPECT("x:a1 x:b1 x:c", "abc");
    contract_must_renew(&rig.store, "a", 1, CONTRACT_TTL_MS);
    index_rig_put(&rig, "x", 2, "a1 b2 d2");
    EXPECT("x:a1 x:b2 x:d2", "bcd");
    index_rig_put(&rig, "x", 2, "a1 b2 d2");
    EXPECT("x:a1 x:b2 x:d2", "");
}

static void index_rows_follow_saves_rescues_and_purges(void **state)
{
    start(state);
    log_only_differences();
    struct store_row row = index_rig_row(&rig, "x", 3, "e3");
    row.index_changed = false;
    assert_int_equal(index_rig_save(&rig, &row, 1)->applied, 1);
    EXPECT("x:a1 x:b2 x:d2", "");
    index_rig_request(&rig, STORE_SAVE)->u.save = (struct store_save){
        .name = "a", .generation = 1, .rescue = true, .rows = &row, .rows_n = 1};
    index_rig_run(&rig);
    EXPECT("x:e3", "abde");

    index_rig_put(&rig, "y", 1, "f");
    for (uint64_t epoch = rig.epoch - 1; epoch <= rig.epoch; epoch++) {
        EXPECT("x:e3 y:f", epoch == rig.epoch ? "" : "f");
        index_rig_request(&rig, STORE_PURGE)->u.purge =
            (struct store_purge){.name = "a", .generation = 1, .epoch = epoch, .key = row.key};
        index_rig_run(&rig);
    }
    EXPECT("y:f", "e");
    row = contract_row(RIG_PARTITION_ID, "y", rig.epoch, 2, "");
    row.deleted = row.index_changed = true;
    index_rig_save(&rig, &row, 1);
    EXPECT("", "f");
    index_rig_close(&rig);
}

/* Adds a log to the row, which has a gap unless `base` is 0. */
static void add_log(struct store_row *row, uint64_t base)
{
    struct section_collection log = {
        .name = troupe_bytes_of("l"), .number = base + 1, .low = 1, .next = 1};
    struct envelope parts, section;
    log.floor = log.base = log.head = base;
    contract_push(&rig.arena, &log, "entry");
    assert_true(envelope_read(row->envelope, &parts));
    assert_true(envelope_read(contract_section(&rig.arena, &log, 1), &section));
    parts.section = section.section;
    row->envelope = envelope_write(&parts, &rig.arena);
}

static void only_written_rows_change_an_index(void **state)
{
    struct commit c = {0};
    start(state);
    index_rig_put(&rig, "old", 5, "a");
    struct store_row rows[] = {
        index_rig_row(&rig, "fenced", 1, "b"), index_rig_row(&rig, "gap", 1, "c"),
        index_rig_row(&rig, "base", 9, "d"), index_rig_row(&rig, "new", 1, "e"),
        index_rig_row(&rig, "old", 4, "f")};
    rows[0].key.partition_id--;
    add_log(&rows[1], 7);
    rows[2].base.version = 8;
    add_log(&rows[3], 0);
    assert_int_equal(index_rig_save(&rig, rows, 5)->applied, 1);
    EXPECT("old:a new:e", "ae");

    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "old", 4, "f"));
    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "new", 1, "b"));
    commit_add(&c, 1, RUN_A, index_rig_row(&rig, "x", 1, "g"));
    commit_run(&rig.store, &c);
    commit_expect(&c, 0, STORE_GROUP_OUTDATED, "old");
    commit_reset(&c);
    EXPECT("old:a new:e x:g", "g");

    contract_must_renew(&rig.store, "a", 1, CONTRACT_TTL_MS);
    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "old", 6, "g"));
    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "x", 2, "a"));
    commit_run(&rig.store, &c);
    commit_reset(&c);
    EXPECT("x:a new:e old:g", "ag");
    commit_add_resolve(&c, RUN_A, index_rig_row(&rig, "x", 3, "b"), 2);
    commit_add_resolve(&c, RUN_A, index_rig_row(&rig, "old", 8, "h"), 7);
    commit_run(&rig.store, &c);
    commit_reset(&c);
    EXPECT("x:a new:e old:h", "gh");
    index_rig_close(&rig);
}

static void a_trim_keeps_unseen_changes_and_cursors(void **state)
{
    struct index_rig other;
    start(state);
    const struct contract_bed *bed = *state;
    contract_open(&other.store, bed->fixture, bed->url, "other", CONTRACT_PARTITIONS);
    index_rig_start(&other);
    index_rig_put(&other, "x", 1, "h");
    struct troupe_bytes first = rig.cursor;
    index_rig_put(&rig, "x", 1, "a");
    EXPECT("x:a", "a");
    index_rig_put(&rig, "y", 1, "b");
    index_rig_trim(&rig, rig.cursor);
    rig.cursor = first;
    EXPECT("x:a y:b", "b");
    index_rig_trim(&rig, rig.cursor);
    assert_string_equal(index_rig_changes(&other), "h");
    index_rig_trim(&other, other.cursor);
    index_rig_put(&rig, "z", 1, "c");
    EXPECT("x:a y:b z:c", "c");
    index_rig_close(&other);
    index_rig_close(&rig);
}

static const char *describe(void)
{
    struct store_page page = index_rig_query(&rig, index_rig_page());
    const char *flags =
        arena_printf(&rig.arena, "%s%s%s", index_rig_changes(&rig),
                     page.incomplete ? " incomplete" : "", page.stale ? " stale" : "");
    const struct store_index_states *states =
        &index_rig_request(&rig, STORE_INDEX_STATES)->u.index_states;
    index_rig_run(&rig);
    if (states->n == 0)
        return flags;
    const struct store_index_state *s = states->all;
    assert_true(states->n == 1 && s->number == RIG_INDEX);
    return arena_printf(&rig.arena, "%s: build %u, %zu pending, placeholders %u %u", flags,
                        s->build, s->pending_n, s->missing_n, s->stale_n);
}

static void send_built(const struct store_index_built *built)
{
    index_rig_request(&rig, STORE_INDEX_BUILT)->u.index_built = *built;
    index_rig_run(&rig);
}

static void a_build_ends_when_all_owners_have_reported(void **state)
{
    store_partition_id partition_ids[CONTRACT_PARTITIONS];
    uint64_t epochs[CONTRACT_PARTITIONS];
    struct store_index_built built = {"a",           2,      RIG_INDEX,           7,
                                      partition_ids, epochs, CONTRACT_PARTITIONS, 0};
    start(state);
    for (store_partition_id partition_id = 0; partition_id < CONTRACT_PARTITIONS; partition_id++) {
        partition_ids[partition_id] = partition_id;
        epochs[partition_id] = rig.epoch + (partition_id == 9);
    }
    contract_free(&rig.q);
    assert_int_equal(contract_claim(&rig.store, &rig.q, "a", 1, partition_ids, CONTRACT_PARTITIONS),
                     0);
    struct store_index_change change = {RIG_INDEX, STORE_INDEX_REFRESH, 7};
    index_rig_request(&rig, STORE_KINDS)->u.kinds = (struct store_kinds){
        .name = "a", .generation = 1, .was = "other", .is = "", .indexes = &change, .indexes_n = 1};
    index_rig_run(&rig);
    assert_string_equal(describe(), " incomplete");
    index_rig_change(&rig, change);
    send_built(&built);
    assert_string_equal(describe(), "? incomplete stale: build 7, 256 pending, placeholders 0 0");
    built.generation = 1;
    send_built(&built);
    assert_string_equal(describe(), " incomplete stale: build 7, 1 pending, placeholders 0 0");
    assert_int_equal(rig.q.r.u.index_states.all->pending[0], 9);
    epochs[9]--;
    send_built(&built);
    assert_string_equal(describe(), "?: build 7, 0 pending, placeholders 0 0");
    send_built(&built);
    assert_string_equal(describe(), ": build 7, 0 pending, placeholders 0 0");

    index_rig_put(&rig, "x", 1, "?");
    assert_string_equal(describe(), "? incomplete: build 7, 0 pending, placeholders 1 0");
    index_rig_put(&rig, "x", 2, "~ a");
    assert_string_equal(describe(), "?a stale: build 7, 0 pending, placeholders 0 1");
    index_rig_put(&rig, "y", 1, "?");
    assert_string_equal(describe(), "? incomplete stale: build 7, 0 pending, placeholders 1 1");
    index_rig_put(&rig, "y", 2, "");
    index_rig_put(&rig, "x", 3, "a");
    index_rig_change(&rig, (struct store_index_change){RIG_INDEX, STORE_INDEX_REFRESH, 8});
    send_built(&built);
    assert_string_equal(describe(), "? stale: build 8, 256 pending, placeholders 0 0");
    index_rig_change(&rig, (struct store_index_change){RIG_INDEX, STORE_INDEX_BUILD, 9});
    assert_string_equal(describe(), "? incomplete stale: build 9, 256 pending, placeholders 0 0");
    index_rig_change(&rig, (struct store_index_change){RIG_INDEX, STORE_INDEX_REMOVE, 0});
    assert_string_equal(describe(), "? incomplete");
    EXPECT("x:a", "");
    index_rig_close(&rig);
}

/* Scans two rows at a time, and ends each result with "|". */
static const char *scan_all(struct store_index_scan scan)
{
    const char *text = "";
    scan.kind = troupe_bytes_of("k");
    scan.number = RIG_INDEX;
    scan.rows_max = 2;
    do {
        index_rig_request(&rig, STORE_INDEX_SCAN)->u.index_scan = scan;
        index_rig_run(&rig);
        scan = rig.q.r.u.index_scan;
        for (size_t i = 0; i < scan.keys_n; i++)
            text = arena_printf(&rig.arena, "%s%u%c", text, scan.keys[i].partition_id,
                                scan.keys[i].id.data[0]);
        text = arena_printf(&rig.arena, "%s|", text);
        scan.after = scan.last;
        scan.after.id = arena_copy(&rig.arena, scan.last.id); /* the next request frees it */
        for (; scan.partition_ids_n > 0 && scan.partition_ids[0] < scan.after.partition_id;
             scan.partition_ids_n--)
            scan.partition_ids++;
    } while (scan.more);
    return text;
}

static void scans_list_entities_and_placeholders(void **state)
{
    static const store_partition_id partition_ids[] = {2, RIG_PARTITION_ID, 7};
    start(state);
    struct store_row rows[] = {
        index_rig_row(&rig, "a", 1, "?"),   index_rig_row(&rig, "b", 1, "?"),
        index_rig_row(&rig, "c", 1, ""),    index_rig_row(&rig, "d", 1, ""),
        index_rig_row(&rig, "e", 1, "~ a"), index_rig_row(&rig, "f", 1, "?")};
    for (store_partition_id i = 0; i < 2; i++) {
        rows[i].key.partition_id = 6 + i;
        rows[i].epoch = contract_must_claim(&rig.store, "a", 1, 6 + i);
    }
    rows[2].key.kind = troupe_bytes_of("kk");
    rows[3].deleted = true;
    rows[3].state.len = 0;
    assert_int_equal(index_rig_save(&rig, rows, 6)->applied, 6);
    assert_string_equal(
        scan_all((struct store_index_scan){.partition_ids = partition_ids, .partition_ids_n = 3}),
        "5e|5f7b|");
    assert_string_equal(scan_all((struct store_index_scan){.what = STORE_SCAN_MISSING}),
                        "6a7b|5f|");
    assert_string_equal(scan_all((struct store_index_scan){.what = STORE_SCAN_STALE}), "5e|");
    index_rig_close(&rig);
}

static void invalid_requests_are_refused(void **state)
{
    start(state);
    struct store_row unsorted = index_rig_row(&rig, "x", 1, "b a");
    struct store_row tombstone = index_rig_row(&rig, "x", 1, "a"), truncated = tombstone;
    struct store_page no_bound = index_rig_page(), too_long = index_rig_page();
    struct store_index_change twice[] = {{1, STORE_INDEX_BUILD, 1}, {1, STORE_INDEX_REMOVE, 0}};
    tombstone.deleted = true;
    tombstone.state.len = 0;
    truncated.envelope.len--;
    no_bound.from = INDEX_KEY_STALE;
    too_long.limit++;
    const struct store_request all[] = {
        {.op = STORE_SAVE, .u.save = {.name = "a", .rows = &unsorted, .rows_n = 1}},
        {.op = STORE_SAVE, .u.save = {.name = "a", .rows = &tombstone, .rows_n = 1}},
        {.op = STORE_SAVE, .u.save = {.name = "a", .rows = &truncated, .rows_n = 1}},
        {.op = STORE_QUERY},
        {.op = STORE_QUERY, .u.query = {&no_bound, 1}},
        {.op = STORE_QUERY, .u.query = {&too_long, 1}},
        {.op = STORE_KINDS, .u.kinds = {"a", 1, "", "", twice, 2, 0, false}},
        {.op = STORE_INDEX_TRIM},
        {.op = STORE_INDEX_SCAN, .u.index_scan.rows_max = 1},
        {.op = STORE_INDEX_BUILT, .u.index_built = {.name = "a", .number = 1, .build = 1}},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        index_rig_request(&rig, all[i].op)->u = all[i].u;
        assert_int_equal(contract_do(&rig.store, &rig.q), TROUPE_EINVAL);
    }
    index_rig_close(&rig);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(index_rows_follow_saves_rescues_and_purges),
    cmocka_unit_test(only_written_rows_change_an_index),
    cmocka_unit_test(a_trim_keeps_unseen_changes_and_cursors),
    cmocka_unit_test(a_build_ends_when_all_owners_have_reported),
    cmocka_unit_test(scans_list_entities_and_placeholders),
    cmocka_unit_test(invalid_requests_are_refused),
};
CONTRACT_PART(indexes, tests);

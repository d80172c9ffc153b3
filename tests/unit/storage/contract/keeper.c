/* The contract of KEEPER (storage/store_tables.h). */
#include <string.h>

#include "storage/conflicts.h"
#include "tests/unit/storage/contract/indexes_rig.h"
#include "tests/unit/storage/contract/tables_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

enum { JSON_BYTES = 64, BATCH = 6 };

/* The part of a TABLES_READ that a node remembers. */
struct seen {
    char json[JSON_BYTES];
    uint32_t revision;
    bool kept_by_tables;
};

static struct seen look(const char *id)
{
    struct store_key key = rig_key_of(id);
    assert_int_equal(rig_read_keys(&key, 1), 0);
    const struct store_tables_read *read = &rig.q.r.u.tables_read;
    struct troupe_bytes json = read->states[0].json;
    struct seen seen = {.revision = read->revision,
                        .kept_by_tables = read->states[0].kept_by_tables};
    assert_true(json.len < sizeof seen.json);
    if (json.len > 0)
        memcpy(seen.json, json.data, json.len);
    return seen;
}

static struct store_keeper *begin_move(uint32_t revision, bool to_troupe, struct store_row *rows,
                                       struct store_keeper_move *moves, size_t n)
{
    rig_begin(STORE_KEEPER)->u.keeper = (struct store_keeper){.name = "a",
                                                              .generation = 1,
                                                              .revision = revision,
                                                              .to_troupe = to_troupe,
                                                              .rows = rows,
                                                              .moves = moves,
                                                              .rows_n = n};
    for (size_t i = 0; i < n; i++)
        moves[i].end = UINT8_MAX;
    return &rig.q.r.u.keeper;
}

/* Returns the row of a take whose state the tables have already. */
static struct store_row taken_row(const char *id, uint64_t version)
{
    struct store_row row = rig_row_of(id, version, "");
    row.tables = STORE_TABLES_NOTHING;
    return row;
}

static struct store_row tombstone(const char *id, uint64_t version)
{
    struct store_row row = rig_row_of(id, version, NULL);
    row.tables = STORE_TABLES_NOTHING;
    row.wake.changed = true;
    return row;
}

/* Returns the end of the move, as the next three do. */
static int take_row(struct store_row row, const struct seen *seen)
{
    struct store_keeper_move move = {.was = troupe_bytes_of(seen->json)};
    begin_move(seen->revision, true, &row, &move, 1);
    rig_must_run();
    return move.end;
}

static int take(const char *id, uint64_t version)
{
    struct seen seen = look(id);
    return take_row(taken_row(id, version), &seen);
}

static int give_row(struct store_row row, uint64_t saved_version, bool discard)
{
    struct store_keeper_move move = {.saved_version = saved_version, .discard = discard};
    begin_move(look("any").revision, false, &row, &move, 1);
    rig_must_run();
    return move.end;
}

static int give_back(const char *id, uint64_t saved_version)
{
    return give_row(tombstone(id, saved_version + 1), saved_version, false);
}

/* Returns the entity as the store has it; version 0: not at all. */
static const struct store_row *load(const char *id)
{
    static const struct store_row none;
    struct store_key key = rig_key_of(id);
    rig_begin(STORE_LOAD)->u.load = (struct store_load){.keys = &key, .keys_n = 1};
    rig_must_run();
    return rig.q.r.u.load.found[0] ? &rig.q.r.u.load.rows[0] : &none;
}

/* Demands that readers and the triggers agree on the keeper, and the saved version. */
static void assert_kept(const char *id, bool by_tables, uint64_t version)
{
    int n = rig_get(id);
    assert_int_equal(load(id)->version, version);
    assert_int_equal(look(id).kept_by_tables, by_tables);
    assert_int_equal(rig_set(id, n == TABLES_NO_ROW ? 0 : n), by_tables);
    if (by_tables && n == TABLES_NO_ROW)
        assert_true(rig_set(id, TABLES_NO_ROW));
}

#define assert_tables_keep(id, version)  assert_kept(id, true, version)
#define assert_troupe_keeps(id, version) assert_kept(id, false, version)

static size_t wakes_n(const char *id)
{
    store_partition_id partition_id = rig_key_of(id).partition_id;
    rig_begin(STORE_WAKES)->u.wakes = (struct store_wakes){
        .partition_ids = &partition_id, .partition_ids_n = 1, .until_ms = 9000, .rows_max = 10};
    rig_must_run();
    return rig.q.r.u.wakes.rows_n;
}

/* Begins a test: the map is in use, and x has a row with n = 1. */
static void start(void **state)
{
    (void)state;
    rig_use_map(true);
    assert_true(rig_set("x", 1));
}

static void use_taking_map(void)
{
    rig.tables->use_taking_map(rig.bed.fixture, rig.bed.url);
}

/* ---- to Troupe ---- */

static void a_take_writes_as_a_save_and_runs_no_out(void **state)
{
    start(state);
    struct seen seen = look("x");
    struct store_row row = taken_row("x", 1);
    row.envelope = troupe_bytes_of("dedup");
    row.plans = troupe_bytes_of("plans");
    row.wake = (struct store_wake){.changed = true, .due_ms = 5000, .reminders_n = 1};
    assert_int_equal(take_row(row, &seen), STORE_KEEPER_MOVED);
    const struct store_row *saved = load("x");
    assert_true(saved->epoch == rig.epoch && !saved->deleted);
    assert_true(troupe_bytes_equal(saved->state, row.state));
    assert_true(troupe_bytes_equal(saved->envelope, row.envelope));
    assert_true(troupe_bytes_equal(saved->plans, row.plans));
    assert_int_equal(wakes_n("x"), 1);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
    assert_int_equal(rig_get("x"), 1);
    assert_troupe_keeps("x", 1);
    assert_false(rig_set("x", TABLES_NO_ROW));
}

static void a_take_with_a_state_for_the_tables_is_behind(void **state)
{
    start(state);
    struct seen seen = look("x");
    struct store_row row = rig_row_of("x", 1, "{\"n\":2}");
    assert_int_equal(take_row(row, &seen), STORE_KEEPER_MOVED);
    assert_int_equal(rig_get("x"), 1);
    const struct store_behind *b = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS);
    assert_true(b->rows_n == 1 && b->rows[0].version == 1 && b->kinds[0].refused_n == 0);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_BEHIND);
    rig_write_one(row);
    assert_int_equal(rig_get("x"), 2);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_MOVED);
}

static void a_name_without_rows_can_be_taken(void **state)
{
    start(state);
    assert_int_equal(take("new", 1), STORE_KEEPER_MOVED);
    assert_troupe_keeps("new", 1);
    struct seen seen = look("empty");
    for (int attempt = 0; attempt < 2; attempt++)
        assert_int_equal(take_row(tombstone("empty", 1), &seen), STORE_KEEPER_MOVED);
    assert_true(load("empty")->deleted);
    assert_troupe_keeps("empty", 1);
}

/* The notes are dropped, as a deposed owner may do: the rows alone decide. */
static void rows_that_have_changed_are_not_taken(void **state)
{
    start(state);
    assert_true(rig_set("ends", 1));
    const struct seen x = look("x"), ends = look("ends"), begins = look("begins");
    assert_true(rig_set("x", 2) && rig_set("ends", TABLES_NO_ROW) && rig_set("begins", 1));
    rig_drop_all();
    assert_int_equal(take_row(taken_row("x", 1), &x), STORE_KEEPER_CHANGED);
    assert_int_equal(take_row(taken_row("ends", 1), &ends), STORE_KEEPER_CHANGED);
    assert_int_equal(take_row(taken_row("begins", 1), &begins), STORE_KEEPER_CHANGED);
    assert_tables_keep("x", 0);
    assert_tables_keep("ends", 0);
    assert_tables_keep("begins", 0);
    assert_true(rig_set("x", 1));
    assert_int_equal(take_row(taken_row("x", 1), &x), STORE_KEEPER_MOVED);
}

static void a_take_replaces_nothing_that_troupe_keeps(void **state)
{
    start(state);
    struct seen seen = look("x"), none = look("none");
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(take_row(taken_row("x", 2), &seen), STORE_KEEPER_CHANGED);
    rig_save_one(rig_row_of("x", 2, NULL));
    assert_int_equal(take_row(taken_row("x", 3), &none), STORE_KEEPER_CHANGED);
    assert_troupe_keeps("x", 2);
}

static void a_take_must_be_newer_than_a_tombstone(void **state)
{
    rig_save_one(rig_row_of("x", 5, NULL));
    start(state);
    assert_int_equal(take("x", 4), STORE_KEEPER_CHANGED);
    assert_int_equal(take("x", 5), STORE_KEEPER_CHANGED);
    assert_tables_keep("x", 5);
    assert_int_equal(take("x", 6), STORE_KEEPER_MOVED);
    assert_troupe_keeps("x", 6);
}

static void a_failure_of_in_moves_nothing(void **state)
{
    struct store_row rows[] = {taken_row("x", 1), taken_row("bad", 1)};
    start(state);
    assert_true(rig_set("bad", TABLES_POISON));
    struct seen seen = look("x");
    struct store_keeper_move moves[] = {{.was = troupe_bytes_of(seen.json)},
                                        {.was = troupe_bytes_of(seen.json)}};
    store_sort_rows(rows, 2);
    begin_move(seen.revision, true, rows, moves, 2);
    assert_int_not_equal(rig_run(), 0);
    assert_true(rig.q.r.refused);
    assert_tables_keep("x", 0);
    assert_int_equal(load("bad")->version, 0);
    assert_true(rig_set("bad", TABLES_NO_ROW));
}

/* ---- to the tables ---- */

static void a_give_back_leaves_the_rows_and_a_tombstone(void **state)
{
    start(state);
    struct store_row row = rig_row_of("x", 2, "{\"n\":2}"), last = tombstone("x", 3);
    row.plans = troupe_bytes_of("plans");
    row.wake = (struct store_wake){.changed = true, .due_ms = 5000, .reminders_n = 1};
    last.envelope = troupe_bytes_of("request ids");
    last.plans = troupe_bytes_of("receipts");
    last.tables = STORE_TABLES_STATE; /* for SAVE that would mean: gone */
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    rig_save_one(row);
    assert_int_equal(give_row(last, 2, false), STORE_KEEPER_MOVED);
    const struct store_row *saved = load("x");
    assert_true(saved->deleted && troupe_bytes_equal(saved->plans, last.plans));
    assert_true(troupe_bytes_equal(saved->envelope, last.envelope));
    assert_int_equal(wakes_n("x"), 0);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
    assert_int_equal(rig_get("x"), 2);
    rig_drop_all();
    assert_tables_keep("x", 3);
    assert_int_not_equal(rig_changes(0, 10)->notes_n, 0);
}

static void a_give_back_is_of_the_saved_version(void **state)
{
    start(state);
    assert_int_equal(take("x", 2), STORE_KEEPER_MOVED);
    assert_int_equal(give_row(tombstone("x", 9), 0, false), STORE_KEEPER_CHANGED);
    assert_int_equal(give_row(tombstone("x", 9), 1, true), STORE_KEEPER_CHANGED);
    assert_int_equal(give_row(tombstone("x", 9), 3, false), STORE_KEEPER_CHANGED);
    assert_int_equal(give_row(tombstone("x", 1), 2, false), STORE_KEEPER_CHANGED);
    assert_int_equal(give_row(tombstone("x", 2), 2, false), STORE_KEEPER_CHANGED);
    assert_troupe_keeps("x", 2);
    assert_int_equal(give_back("never saved", 1), STORE_KEEPER_CHANGED);
    assert_int_equal(give_back("never saved", 0), STORE_KEEPER_MOVED);
    assert_tables_keep("never saved", 1);
}

static void a_deleted_entity_can_be_given_back(void **state)
{
    start(state);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    rig_save_one(rig_row_of("x", 2, NULL));
    assert_troupe_keeps("x", 2);
    assert_int_equal(give_back("x", 2), STORE_KEEPER_MOVED);
    assert_int_equal(rig_get("x"), TABLES_NO_ROW);
    assert_tables_keep("x", 3);
}

static void what_is_behind_is_given_back_only_to_discard_it(void **state)
{
    start(state);
    assert_int_equal(take("bad", 1), STORE_KEEPER_MOVED);
    rig_save_one(rig_row_of("bad", 2, "{\"n\":13}"));
    assert_int_equal(give_back("bad", 2), STORE_KEEPER_BEHIND);
    assert_troupe_keeps("bad", 2);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 1);
    assert_int_equal(give_row(tombstone("bad", 3), 2, true), STORE_KEEPER_MOVED);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
    assert_tables_keep("bad", 3);
}

static void without_out_a_give_back_must_discard(void **state)
{
    start(state);
    look("x");
    assert_true(rig.q.r.u.tables_read.writes && !rig.q.r.u.tables_read.takes);
    use_taking_map();
    struct seen seen = look("x");
    assert_true(!rig.q.r.u.tables_read.writes && rig.q.r.u.tables_read.takes);
    assert_int_equal(take_row(rig_row_of("x", 1, "{\"n\":2}"), &seen), STORE_KEEPER_MOVED);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->rows_n, 0);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_BEHIND);
    assert_troupe_keeps("x", 1);
    assert_int_equal(give_row(tombstone("x", 2), 1, true), STORE_KEEPER_MOVED);
    assert_tables_keep("x", 2);
}

static void nothing_late_touches_what_was_given_back(void **state)
{
    start(state);
    struct seen seen = look("x");
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(take_row(taken_row("x", 1), &seen), STORE_KEEPER_CHANGED);
    assert_true(rig_set("x", 7));
    rig_save_one(rig_row_of("x", 1, "{\"n\":1}"));
    assert_int_equal(rig.q.r.u.save.skipped, 1);
    rig_write_one(rig_row_of("x", 1, "{\"n\":1}"));
    rig_write_one(rig_row_of("x", 2, NULL));
    rig_save_one(rig_row_of("x", 2, NULL));
    rig_write_one(rig_row_of("x", 0, NULL));
    assert_int_equal(rig_get("x"), 7);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
    assert_tables_keep("x", 2);
    assert_int_equal(take("x", 3), STORE_KEEPER_MOVED);
    assert_int_equal(give_row(tombstone("x", 2), 1, true), STORE_KEEPER_CHANGED);
    assert_troupe_keeps("x", 3);
}

/* ---- both ways ---- */

static void a_retry_counts_as_moved_and_changes_nothing(void **state)
{
    start(state);
    struct seen seen = look("x");
    struct store_row row = rig_row_of("x", 1, "{\"n\":2}");
    assert_int_equal(take_row(row, &seen), STORE_KEEPER_MOVED);
    rig_write_one(row);
    assert_int_equal(take_row(row, &seen), STORE_KEEPER_MOVED);
    assert_troupe_keeps("x", 1);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_MOVED);
    assert_true(rig_set("x", 3));
    assert_int_equal(give_back("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(rig_get("x"), 3);
    assert_tables_keep("x", 2);
}

static void a_retry_beside_the_first_attempt_is_moved_or_fails(void **state)
{
    struct contract_store other;
    struct contract_request first;
    start(state);
    bed_open(&other, &rig.bed);
    struct seen seen = look("x");
    for (uint64_t version = 1; version <= 8; version++) {
        bool to_troupe = version % 2 == 1;
        struct store_row row = to_troupe ? taken_row("x", version) : tombstone("x", version);
        struct store_keeper_move move = {.was = troupe_bytes_of(seen.json),
                                         .saved_version = version - 1};
        struct store_row rows[] = {row, row};
        struct store_keeper_move moves[] = {move, move};
        contract_init(&first, STORE_KEEPER);
        first.r.u.keeper = *begin_move(seen.revision, to_troupe, rows, moves, 1);
        begin_move(seen.revision, to_troupe, rows + 1, moves + 1, 1);
        contract_submit(&other, &first);
        contract_submit(&rig.s, &rig.q);
        uint64_t until_ns = uv_hrtime() + CONTRACT_DEADLINE_MS * UINT64_C(1000000);
        while (!(first.done && rig.q.done) && uv_hrtime() < until_ns)
            contract_turn(!first.done && (rig.q.done || uv_hrtime() % 2 == 0) ? &other : &rig.s);
        assert_true(first.done && rig.q.done && (first.r.error == 0 || rig.q.r.error == 0));
        assert_true(first.r.error != 0 || moves[0].end == STORE_KEEPER_MOVED);
        assert_true(rig.q.r.error != 0 || moves[1].end == STORE_KEEPER_MOVED);
        contract_free(&first);
        assert_kept("x", !to_troupe, version);
    }
    contract_close(&other);
}

static void only_the_owner_moves(void **state)
{
    start(state);
    struct seen seen = look("x");
    struct store_row row = taken_row("x", 1), last = tombstone("x", 2);
    struct store_keeper_move move = {.was = troupe_bytes_of(seen.json)};
    begin_move(seen.revision, true, &row, &move, 1)->generation = 2;
    rig_must_run();
    assert_int_equal(move.end, STORE_KEEPER_FENCED);
    begin_move(seen.revision, true, &row, &move, 1)->name = "b";
    rig_must_run();
    assert_int_equal(move.end, STORE_KEEPER_FENCED);
    row.epoch = last.epoch = rig.epoch + 1;
    assert_int_equal(take_row(row, &seen), STORE_KEEPER_FENCED);
    assert_tables_keep("x", 0);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(give_row(last, 1, true), STORE_KEEPER_FENCED);
    assert_troupe_keeps("x", 1);
}

static void the_next_owner_gives_back_what_the_former_has_taken(void **state)
{
    start(state);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    uint64_t generation = contract_must_register(&rig.s, "b", 8);
    contract_free(&rig.q);
    assert_int_equal(contract_leave(&rig.s, &rig.q, "a", 1), 0);
    struct store_row last = tombstone("x", 2);
    struct store_keeper_move move = {.saved_version = 1};
    last.epoch = contract_must_claim(&rig.s, "b", generation, last.key.partition_id);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_FENCED);
    struct store_keeper *keeper = begin_move(look("x").revision, false, &last, &move, 1);
    keeper->name = "b";
    keeper->generation = generation;
    rig_must_run();
    assert_int_equal(move.end, STORE_KEEPER_MOVED);
    assert_int_equal(take("x", 3), STORE_KEEPER_FENCED);
    assert_tables_keep("x", 2);
}

static void nothing_moves_without_a_map_that_has_in(void **state)
{
    (void)state;
    assert_int_equal(take("x", 1), STORE_KEEPER_CHANGED);
    rig_use_map(false);
    assert_int_equal(take("x", 1), STORE_KEEPER_CHANGED);
    rig_save_one(rig_row_of("x", 1, "{\"n\":1}"));
    assert_int_equal(give_row(tombstone("x", 2), 1, true), STORE_KEEPER_CHANGED);
    assert_int_equal(load("x")->version, 1);
}

static void another_revision_moves_nothing_but_knows_a_retry(void **state)
{
    start(state);
    assert_true(rig_set("y", 1));
    struct seen seen = look("x");
    struct store_row last = tombstone("x", 2);
    struct store_keeper_move move = {.saved_version = 1, .discard = true};
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    use_taking_map();
    assert_int_equal(take_row(taken_row("x", 1), &seen), STORE_KEEPER_MOVED);
    assert_int_equal(take_row(taken_row("y", 1), &seen), STORE_KEEPER_CHANGED);
    begin_move(seen.revision, false, &last, &move, 1);
    rig_must_run();
    assert_int_equal(move.end, STORE_KEEPER_CHANGED);
    assert_troupe_keeps("x", 1);
    assert_tables_keep("y", 0);
}

static void an_open_transaction_makes_its_entity_busy(void **state)
{
    start(state);
    assert_true(rig_set("y", 1));
    rig.tables->hold(rig.bed.fixture, rig.bed.url, "x");
    int held = take("x", 1), other = take("y", 1);
    rig.tables->hold(rig.bed.fixture, rig.bed.url, NULL);
    assert_int_equal(held, STORE_KEEPER_BUSY);
    assert_int_equal(other, STORE_KEEPER_MOVED);
    assert_tables_keep("x", 0);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
}

static void each_of_a_batch_has_its_own_end(void **state)
{
    static const char *const ids[BATCH] = {"it's \"a\\b\", {c}", "é", "2", "3", "4", "5"};
    static const int ends[] = {STORE_KEEPER_MOVED, STORE_KEEPER_CHANGED, STORE_KEEPER_FENCED};
    struct store_row rows[BATCH];
    struct store_keeper_move moves[BATCH];
    struct seen seen[BATCH];
    start(state);
    for (size_t i = 0; i < BATCH; i++)
        rows[i] = taken_row(ids[i], 1);
    store_sort_rows(rows, BATCH);
    for (size_t i = 0; i < BATCH; i++) {
        const char *id = (const char *)rows[i].key.id.data;
        assert_true(rig_set(id, (int)i));
        seen[i] = look(id);
        moves[i] = (struct store_keeper_move){.was = troupe_bytes_of(seen[i].json)};
        rows[i].epoch += ends[i % 3] == STORE_KEEPER_FENCED;
        if (ends[i % 3] == STORE_KEEPER_CHANGED)
            assert_true(rig_set(id, 99));
    }
    begin_move(seen[0].revision, true, rows, moves, BATCH);
    rig_must_run();
    for (size_t i = 0; i < BATCH; i++) {
        bool moved = ends[i % 3] == STORE_KEEPER_MOVED;
        assert_int_equal(moves[i].end, ends[i % 3]);
        assert_kept((const char *)rows[i].key.id.data, !moved, moved);
    }
}

static void moves_that_break_the_specification_are_refused(void **state)
{
    struct store_row rows[] = {taken_row("x", 1), taken_row("x", 1)};
    struct store_keeper_move moves[2] = {0};
    start(state);
    begin_move(1, true, rows, moves, 0);
    assert_int_equal(rig_run(), 0);
    begin_move(1, true, rows, moves, 2);
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    rows[1].key.kind = troupe_bytes_of("other");
    begin_move(1, true, rows, moves, 2);
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    begin_move(1, true, rows, moves, 1)->moves = NULL;
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    begin_move(1, false, rows, moves, 1);
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    rows[0] = tombstone("x", 1);
    rows[0].wake.due_ms = 5000;
    begin_move(1, false, rows, moves, 1);
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    assert_tables_keep("x", 0);
}

/* Returns how many rows were applied. */
static size_t rescue(struct store_row row)
{
    row.tables = STORE_TABLES_NOTHING;
    rig_begin(STORE_SAVE)->u.save = (struct store_save){
        .name = "a", .generation = 1, .rescue = true, .rows = &row, .rows_n = 1};
    rig_must_run();
    assert_int_equal(rig.q.r.u.save.applied + rig.q.r.u.save.skipped, 1);
    return rig.q.r.u.save.applied;
}

static void a_rescue_undoes_no_give_back_and_takes_nothing(void **state)
{
    start(state);
    assert_int_equal(rescue(taken_row("x", 1)), 0);
    assert_tables_keep("x", 0);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(give_back("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(rescue(taken_row("x", 9)), 0);
    assert_tables_keep("x", 2);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->rows_n, 0);
}

static void a_newer_rescued_row_is_behind(void **state)
{
    start(state);
    assert_int_equal(take("x", 1), STORE_KEEPER_MOVED);
    assert_int_equal(rescue(taken_row("x", 1)), 1);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->rows_n, 0);
    assert_int_equal(rescue(taken_row("x", 2)), 1);
    const struct store_behind *behind = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS);
    assert_true(behind->rows_n == 1 && behind->rows[0].version == 2);
    assert_true(behind->kinds_n == 1 && behind->kinds[0].refused_n == 0);
    assert_int_equal(give_back("x", 2), STORE_KEEPER_BEHIND);
    rig_write_one(rig_row_of("x", 2, "{\"n\": 2}"));
    assert_int_equal(rig_get("x"), 2);
    assert_int_equal(rescue(tombstone("x", 3)), 1);
    assert_true(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->rows[0].deleted);
    assert_int_equal(rescue(taken_row("x", 4)), 1); /* a deleted name is still Troupe's */
    assert_troupe_keeps("x", 4);
}

static void without_in_a_new_entity_is_rescued(void **state)
{
    (void)state;
    rig_use_map(false);
    assert_int_equal(rescue(taken_row("x", 1)), 1);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->rows_n, 1);
}

/* ---- lost takes ---- */

/* Saves an entity that was taken from `seen`, by a take that the store does not have. Returns
 * whether the row is applied. */
static bool save_taken(struct store_row row, const struct seen *seen, bool rescue)
{
    uint8_t plans[STORE_FINGERPRINT_BYTES];
    store_fingerprint_of(troupe_bytes_of(seen->json), plans);
    row.plans = troupe_bytes(plans, sizeof plans);
    row.tables = rescue ? STORE_TABLES_NOTHING : row.tables;
    rig_begin(STORE_SAVE)->u.save = (struct store_save){
        .name = "a", .generation = 1, .rescue = rescue, .rows = &row, .rows_n = 1};
    rig_must_run();
    assert_int_equal(rig.q.r.u.save.applied + rig.q.r.u.save.skipped, 1);
    return rig.q.r.u.save.applied == 1;
}

static uint64_t count_conflicts(void)
{
    const struct store_behind *behind = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS);
    return behind->kinds_n == 0 ? 0 : behind->kinds[0].conflicts_n;
}

static void a_lost_take_is_repeated_only_if_the_rows_are_unchanged(void **state)
{
    static const int now[] = {1, 600, TABLES_NO_ROW};
    uint64_t conflicts_n = 0;
    (void)state;
    rig_use_map(true);
    for (int i = 0; i < 12; i++) {
        const char id[] = {(char)('a' + i), '\0'};
        bool rescue = (i & 1) != 0, deleted = (i & 2) != 0, same = now[i / 4] == 1;
        struct store_row row = rig_row_of(id, 2, deleted ? NULL : "{\"n\":2}");
        assert_true(rig_set(id, 1));
        struct seen seen = look(id);
        assert_true(rig_set(id, now[i / 4]));
        for (int attempt = 0; attempt < 2; attempt++)
            assert_int_equal(save_taken(row, &seen, rescue), same);
        assert_int_equal(rig_get(id), !same || rescue ? now[i / 4] : deleted ? TABLES_NO_ROW : 2);
        assert_kept(id, !same, same ? 2 : 3);
        conflicts_n += !same;
        assert_int_equal(count_conflicts(), conflicts_n);
    }
}

static void a_save_overwrites_no_rows_that_were_never_taken(void **state)
{
    (void)state;
    rig_use_map(true);
    assert_true(rig_set("x", 600));
    struct store_row row = rig_row_of("x", 1, "{\"n\":2}");
    rig_begin(STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = &row, .rows_n = 1};
    rig_must_run();
    assert_int_equal(rig_get("x"), 600);
    assert_tables_keep("x", 2);
    assert_int_equal(count_conflicts(), 1);
}

static struct store_row indexed_row(struct index_rig *x, const char *id, const char *json)
{
    struct store_row row = rig_row_of(id, 1, json);
    row.envelope = index_rig_row(x, id, 1, "a").envelope;
    row.index_changed = true;
    return row;
}

static size_t count_index_rows(void)
{
    static struct store_page page;
    page = index_rig_page();
    rig_begin(STORE_QUERY)->u.query = (struct store_query){&page, 1};
    rig_must_run();
    return page.rows_n;
}

/* The tables refuse n = 13. That stops a transaction's group, but not a save. */
static void index_rows_follow_refusals_give_backs_and_conflicts(void **state)
{
    struct index_rig x = {0};
    struct commit c = {0};
    start(state);
    arena_init(&x.arena, 0, 0);
    commit_add(&c, 0, RUN_A, indexed_row(&x, "bad", "{\"n\":13}"));
    commit_add(&c, 0, RUN_A, indexed_row(&x, "beside", "{\"n\":1}"));
    commit_add(&c, 1, RUN_A, indexed_row(&x, "good", "{\"n\":2}"));
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_REFUSED, "bad");
    commit_reset(&c);
    assert_int_equal(count_index_rows(), 1);
    struct store_row last = tombstone("good", 2);
    last.index_changed = true;
    assert_int_equal(give_row(last, 1, false), STORE_KEEPER_MOVED);
    assert_int_equal(count_index_rows(), 0);
    struct seen seen = look("x");
    assert_true(rig_set("x", 600) && rig_set("y", 600));
    assert_false(save_taken(indexed_row(&x, "x", "{\"n\":2}"), &seen, false));
    assert_false(save_taken(indexed_row(&x, "y", "{\"n\":2}"), &seen, true));
    assert_int_equal(count_index_rows(), 0);
    rig_save_one(indexed_row(&x, "bad", "{\"n\":13}"));
    assert_int_equal(count_index_rows(), 1);
    arena_close(&x.arena);
}

int store_contract_keeper_run(void)
{
    static const struct CMUnitTest tests[] = {
        RIG_TEST(a_take_writes_as_a_save_and_runs_no_out),
        RIG_TEST(a_take_with_a_state_for_the_tables_is_behind),
        RIG_TEST(a_name_without_rows_can_be_taken),
        RIG_TEST(rows_that_have_changed_are_not_taken),
        RIG_TEST(a_take_replaces_nothing_that_troupe_keeps),
        RIG_TEST(a_take_must_be_newer_than_a_tombstone),
        RIG_TEST(a_failure_of_in_moves_nothing),
        RIG_TEST(a_give_back_leaves_the_rows_and_a_tombstone),
        RIG_TEST(a_give_back_is_of_the_saved_version),
        RIG_TEST(a_deleted_entity_can_be_given_back),
        RIG_TEST(what_is_behind_is_given_back_only_to_discard_it),
        RIG_TEST(without_out_a_give_back_must_discard),
        RIG_TEST(nothing_late_touches_what_was_given_back),
        RIG_TEST(a_retry_counts_as_moved_and_changes_nothing),
        RIG_TEST(a_retry_beside_the_first_attempt_is_moved_or_fails),
        RIG_TEST(only_the_owner_moves),
        RIG_TEST(the_next_owner_gives_back_what_the_former_has_taken),
        RIG_TEST(nothing_moves_without_a_map_that_has_in),
        RIG_TEST(another_revision_moves_nothing_but_knows_a_retry),
        RIG_TEST(each_of_a_batch_has_its_own_end),
        RIG_TEST(a_rescue_undoes_no_give_back_and_takes_nothing),
        RIG_TEST(a_lost_take_is_repeated_only_if_the_rows_are_unchanged),
        RIG_TEST(a_save_overwrites_no_rows_that_were_never_taken),
        RIG_TEST(index_rows_follow_refusals_give_backs_and_conflicts),
        RIG_TEST(a_newer_rescued_row_is_behind),
        RIG_TEST(without_in_a_new_entity_is_rescued),
        RIG_TEST(moves_that_break_the_specification_are_refused),
    };
    static const struct CMUnitTest with_concurrent_writers[] = {
        RIG_TEST(an_open_transaction_makes_its_entity_busy),
    };
    int failed = cmocka_run_group_tests_name("keeper", tests, NULL, NULL);
    if (rig.tables->hold != NULL)
        failed += cmocka_run_group_tests(with_concurrent_writers, NULL, NULL);
    return failed;
}

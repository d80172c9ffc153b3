/* When commits overlap, with callers in a closed loop against models of a database. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/effects/overlap.h"
#include "storage/store.h"

enum { FLIGHTS = 4, CALLERS_MAX = 64, COMMITS = 20000, NS_PER_US = 1000 };

struct database {
    uint64_t network_us;        /* commits spend this time side by side */
    uint64_t commit_us, row_us; /* commits spend these times one after the other */
    size_t row_bytes;
    uint64_t tables_us; /* three of four commits write mapped tables, side by side */
};

static struct overlap overlap;
static uint64_t now_us;

struct outcome {
    uint64_t call_us;    /* mean */
    uint32_t overlaps_n; /* commits that started early because overlapping seemed to pay */
};

/* Callers return one at a time, each 20 µs after the one before. */
static struct outcome run(struct database db, size_t callers_n, bool measures)
{
    static struct store_row rows[CALLERS_MAX];
    struct {
        uint64_t sent_us, done_us;
        size_t rows_n;
    } flights[FLIGHTS];
    size_t first = 0, next = 0, waiting_n = 0, returning_n = callers_n, calls_n = 0;
    uint64_t began_us = now_us, free_us = 0;
    struct outcome outcome = {0};
    for (size_t i = 0; i < CALLERS_MAX; i++)
        rows[i].state.len = db.row_bytes;
    while (first < COMMITS) {
        if (returning_n > 0) {
            now_us += 20;
            returning_n--;
            waiting_n++;
        } else if (now_us < flights[first % FLIGHTS].done_us) {
            now_us = flights[first % FLIGHTS].done_us;
        }
        for (; first < next && flights[first % FLIGHTS].done_us <= now_us; first++) {
            size_t n = flights[first % FLIGHTS].rows_n;
            rows[0].tables =
                db.tables_us > 0 && first % 4 > 0 ? STORE_TABLES_STATE : STORE_TABLES_NOTHING;
            if (measures)
                overlap_note(&overlap, flights[first % FLIGHTS].sent_us * NS_PER_US,
                             now_us * NS_PER_US, rows, n);
            returning_n += n;
            calls_n += n;
        }
        size_t out_n = next - first;
        if (out_n == FLIGHTS || waiting_n < overlap_rows_needed(&overlap, out_n, true))
            continue;
        outcome.overlaps_n += waiting_n <= out_n * OVERLAP_ROWS;
        free_us = (free_us > now_us ? free_us : now_us) + db.commit_us + waiting_n * db.row_us;
        flights[next % FLIGHTS].sent_us = now_us;
        flights[next % FLIGHTS].done_us =
            free_us + db.network_us + (next % 4 > 0 ? db.tables_us : 0);
        flights[next++ % FLIGHTS].rows_n = waiting_n;
        waiting_n = 0;
    }
    outcome.call_us = (now_us - began_us) * callers_n / calls_n;
    return outcome;
}

static const struct database FAR = {.network_us = 2000, .commit_us = 200, .row_us = 10};
static const struct database NEAR = {.network_us = 50, .commit_us = 200, .row_us = 10};

static int reset(void **state)
{
    overlap = (struct overlap){0};
    return 0;
}

static void far_calls_take_about_one_round_trip(void **state)
{
    assert_in_range(run(FAR, 4, false).call_us, 4000, 4600);
    assert_in_range(run(FAR, 4, true).call_us, 2200, 2400);
    assert_in_range(run(FAR, 16, true).call_us, 2200, 3000);
    assert_in_range(run(FAR, 64, true).overlaps_n, COMMITS / 2, COMMITS + FLIGHTS);
}

static void changes_that_nobody_awaits_still_gather(void **state)
{
    run(FAR, 1, true);
    assert_int_equal(overlap_rows_needed(&overlap, 2, true), 1);
    assert_int_equal(overlap_rows_needed(&overlap, 2, false), 2 * OVERLAP_ROWS + 1);
    assert_int_equal(overlap_rows_needed(&overlap, 0, false), 1);
}

static void size_is_not_distance(void **state)
{
    struct database many = {.commit_us = 200, .row_us = 100};
    struct database large = {.commit_us = 5000, .row_bytes = 1 << 20};
    assert_int_equal(run(NEAR, 64, true).overlaps_n, 0);
    assert_int_equal(run(many, 64, true).overlaps_n, 0);
    assert_int_equal(run(large, 4, true).overlaps_n, 0);
}

static void every_part_of_a_row_counts_toward_its_size(void **state)
{
    const struct troupe_bytes large = {.len = 1 << 20};
    const struct store_row rows[] = {
        {.state = large}, {.envelope = large}, {.plans = large}, {.json = large}, {0}};
    for (size_t i = 0; i < 5; i++) {
        for (int n = 0; n < OVERLAP_SAMPLES; n++, now_us += 5000)
            overlap_note(&overlap, now_us * NS_PER_US, (now_us + 5000) * NS_PER_US, &rows[i], 1);
        assert_int_equal(overlap_pays(&overlap), i == 4);
    }
}

/* The model of a saturated server. */
static void a_queue_is_not_distance(void **state)
{
    struct database serial = {.commit_us = 5000, .row_us = 10};
    for (size_t callers_n = 4; callers_n <= CALLERS_MAX; callers_n *= 4) {
        reset(state);
        uint64_t plain_us = run(serial, callers_n, false).call_us;
        run(serial, 1, true);
        assert_in_range(run(serial, callers_n, true).call_us, 0, plain_us * 102 / 100);
    }
}

static void overlapping_resumes_soon_after_a_long_queue(void **state)
{
    run((struct database){.commit_us = 5000, .row_us = 10}, 4, true);
    assert_in_range(run(FAR, 4, true).overlaps_n, COMMITS - 2 * OVERLAP_PAUSE_MAX,
                    COMMITS + FLIGHTS);
}

static void mapped_tables_are_not_a_queue(void **state)
{
    struct database mapped = FAR, serial = {.commit_us = 5000, .row_us = 10, .tables_us = 1};
    mapped.tables_us = 2500;
    assert_in_range(run(mapped, 4, true).overlaps_n, COMMITS * 9 / 10, COMMITS + FLIGHTS);
    reset(state);
    assert_in_range(run(serial, 4, true).overlaps_n, 0, COMMITS / 20);
}

static void a_change_of_distance_is_followed(void **state)
{
    struct database farther = {.network_us = 20000, .commit_us = 200};
    run(NEAR, 4, true);
    assert_in_range(run(FAR, 4, true).call_us, 2200, 2400);
    assert_in_range(run(farther, 4, true).call_us, 20000, 21000);
    assert_in_range(run(NEAR, 4, true).overlaps_n, 0, FLIGHTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(far_calls_take_about_one_round_trip, reset),
        cmocka_unit_test_setup(changes_that_nobody_awaits_still_gather, reset),
        cmocka_unit_test_setup(size_is_not_distance, reset),
        cmocka_unit_test_setup(every_part_of_a_row_counts_toward_its_size, reset),
        cmocka_unit_test_setup(a_queue_is_not_distance, reset),
        cmocka_unit_test_setup(overlapping_resumes_soon_after_a_long_queue, reset),
        cmocka_unit_test_setup(mapped_tables_are_not_a_queue, reset),
        cmocka_unit_test_setup(a_change_of_distance_is_followed, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Entities wake at the times that the store tells. The test is the store, and the entities are
 * notes that are not in memory. tests/sim/entities/test_reminders.c tells scenarios of whole
 * nodes. */
#include "node/plans/reminders.h"

#include "tests/unit/node/node_all.h"
#include "tests/unit/node/win_partition.h"

enum { S = 1000, LATE_MS = 2 /* a timer, at the most */ };

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct reminders reminders;
static uint32_t partition_id; /* of the note "a", and the node's own */
static uint64_t woken_before; /* entities, when the test last asked */

static int set_up(void **state)
{
    (void)state;
    woken_before = 0;
    node_all_open_serving(&node_all, false);
    reminders = (struct reminders){.self = &parts->self,
                                   .fx = &parts->fx,
                                   .ownership = &parts->ownership,
                                   .entities = &node_all.entities};
    assert_int_equal(reminders_init(&reminders), 0);
    partition_id = node_all_partition(&node_all, "a");
    win_partition(&parts->ownership, partition_id, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    reminders_close(&reminders);
    node_all_close(&node_all);
    return 0;
}

static uint64_t now_ms(void)
{
    return parts->fx.now.wall_ms;
}

/* Time passes in steps of a second, each with the timers that fire in it. */
static void pass(uint64_t ms)
{
    struct timer *t;
    for (uint64_t step; ms > 0; ms -= step) {
        step = ms < S ? ms : S;
        node_parts_pass(parts, step);
        while ((t = wheel_expire(&parts->fx.wheel, parts->fx.now.mono_ns)) != NULL) {
            if (t->type == TIMER_WAKE)
                reminders_fire(&reminders, t);
            else
                entities_fire(&node_all.entities, t);
        }
        reminders_tick(&reminders);
    }
}

/* Returns how many entities were woken since the last call. */
static uint64_t woken(void)
{
    struct runtime_stats stats = {0};
    reminders_tick(&reminders);
    reminders_stats(&reminders, &stats);
    uint64_t n = stats.wakes - woken_before;
    woken_before = stats.wakes;
    return n;
}

static struct store_wake_row note(const char *id, uint64_t due_ms)
{
    return (struct store_wake_row){
        .key = {node_all_partition(&node_all, id), troupe_bytes_of("note"), troupe_bytes_of(id)},
        .wake = {.due_ms = due_ms, .reminders_n = 1}};
}

/* Returns the question that the store gets now; NULL: none. */
static struct store_request *look(void)
{
    reminders_tick(&reminders);
    return node_parts_asked(parts, STORE_WAKES);
}

/* The store tells of the note "a", which must wake then; 0: it has none. */
static void answer(struct store_request *request, uint64_t due_ms)
{
    static struct store_wake_row row;
    assert_non_null(request);
    row = note("a", due_ms);
    request->u.wakes.rows = &row;
    request->u.wakes.rows_n = due_ms != 0;
    node_parts_answer(parts, request, 0);
}

static void entities_wake_at_their_time(void **state)
{
    (void)state;
    struct store_request *first = look();
    assert_non_null(first);
    assert_int_equal(first->u.wakes.partition_ids_n, 1);
    assert_int_equal(first->u.wakes.partition_ids[0], partition_id);
    assert_int_equal(first->u.wakes.until_ms, now_ms() + 60 * S);
    answer(first, now_ms() + 10 * S);
    pass(10 * S - 1);
    assert_int_equal(woken(), 0);
    pass(1 + LATE_MS);
    assert_int_equal(woken(), 1);
}

/* The next look comes while there is time left of what the last one has told. */
static void no_time_is_left_out(void **state)
{
    (void)state;
    uint64_t known_ms = now_ms() + 60 * S;
    answer(look(), 0);
    struct store_request *next = NULL;
    for (int s = 0; next == NULL; s++) {
        assert_in_range(s, 0, 59);
        pass(S);
        next = look();
    }
    assert_true(now_ms() < known_ms);
    assert_in_range(next->u.wakes.until_ms, known_ms + 30 * S, known_ms + 60 * S);
    answer(next, known_ms + 1);
    pass(known_ms - now_ms());
    assert_int_equal(woken(), 0);
    pass(1 + LATE_MS);
    assert_int_equal(woken(), 1);
}

/* Looks that overlap tell of an entity twice. If it is long overdue, it is woken again. */
static void what_is_known_is_woken_once(void **state)
{
    (void)state;
    uint64_t due_ms = now_ms() + 50 * S;
    answer(look(), due_ms);
    pass(45 * S);
    answer(look(), due_ms);
    pass(5 * S + LATE_MS);
    assert_int_equal(woken(), 1);
    pass(40 * S);
    assert_int_equal(woken(), 0);
    answer(look(), due_ms);
    assert_int_equal(woken(), 1);
}

/* Another node had the partition meanwhile, and there the entity has planned something new. */
static void a_partition_that_comes_back_is_read_anew(void **state)
{
    (void)state;
    answer(look(), 0);
    pass(S);
    ownership_lose(&parts->ownership, partition_id);
    pass(S);
    assert_null(look());
    win_partition(&parts->ownership, partition_id, 3);
    pass(S);
    answer(look(), now_ms() + 5 * S);
    pass(5 * S + LATE_MS);
    assert_int_equal(woken(), 1);
}

/* The answer tells of another owner's time. */
static void an_answer_from_before_a_loss_does_not_count(void **state)
{
    (void)state;
    struct store_request *old = look();
    ownership_lose(&parts->ownership, partition_id);
    win_partition(&parts->ownership, partition_id, 3);
    answer(old, now_ms());
    assert_int_equal(woken(), 0);
    pass(S);
    answer(look(), now_ms());
    assert_int_equal(woken(), 1);
}

static void a_clock_that_is_set_back_is_followed(void **state)
{
    (void)state;
    answer(look(), 0);
    struct runtime_time now = parts->fx.now;
    now.wall_ms -= 600 * S;
    effects_set_time(&parts->fx, now);
    pass(S);
    answer(look(), now_ms() + 5 * S);
    pass(5 * S + LATE_MS);
    assert_int_equal(woken(), 1);
}

/* There are more rows than an answer takes: the next look goes on behind the last row, and the
 * partitions behind it have their turn. */
static void a_look_that_is_cut_off_goes_on(void **state)
{
    (void)state;
    static struct store_wake_row row;
    uint32_t last = TEST_PARTITIONS - 1, first = partition_id;
    if (partition_id == last)
        last = 0;
    win_partition(&parts->ownership, last, 1);
    if (last < first) {
        first = last;
        last = partition_id;
    }
    struct store_request *request = look();
    assert_non_null(request);
    assert_int_equal(request->u.wakes.partition_ids_n, 2);
    row = note("a", now_ms() + 7);
    request->u.wakes.rows = &row;
    request->u.wakes.rows_n = 1;
    request->u.wakes.more = true;
    node_parts_answer(parts, request, 0);
    bool goes_on = false, others = false;
    for (int i = 0; i < 3 && !(goes_on && others); i++) {
        request = look();
        assert_non_null(request);
        const struct store_wakes *w = &request->u.wakes;
        if (w->partition_ids[0] == partition_id) {
            assert_int_equal(w->after.wake.due_ms, row.wake.due_ms);
            assert_true(troupe_bytes_equal(w->after.key.id, troupe_bytes_of("a")));
        }
        goes_on |= w->partition_ids[0] == partition_id;
        others |= w->partition_ids[0] != partition_id || w->partition_ids_n == 2;
        answer(request, 0);
    }
    assert_true(goes_on && others);
    assert_null(look());
}

/* An entity that leaves memory says when it must be back. */
static void who_leaves_memory_wakes_in_time(void **state)
{
    (void)state;
    answer(look(), 0);
    const struct store_key key = note("a", 0).key;
    reminders_must_wake(&reminders, &key, now_ms() + 59 * S);
    reminders_must_wake(&reminders, &key, now_ms() + 61 * S); /* a look will tell of that */
    pass(58 * S);
    assert_int_equal(woken(), 0);
    pass(S + LATE_MS);
    assert_int_equal(woken(), 1);
    pass(3 * S);
    assert_int_equal(woken(), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(entities_wake_at_their_time),
        TEST(no_time_is_left_out),
        TEST(what_is_known_is_woken_once),
        TEST(a_partition_that_comes_back_is_read_anew),
        TEST(an_answer_from_before_a_loss_does_not_count),
        TEST(a_clock_that_is_set_back_is_followed),
        TEST(a_look_that_is_cut_off_goes_on),
        TEST(who_leaves_memory_wakes_in_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

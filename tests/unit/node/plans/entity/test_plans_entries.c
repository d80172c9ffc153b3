/* Plans as entries, and their marks: random changes against two oracles. Plans that are read from
 * their entries must equal those in memory, and a rollback must restore those at the mark. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/collections/page.h"
#include "node/plans/entity/entries.h"
#include "tools/sim/random.h"
#include "troupe/error.h"

enum { NOW_MS = 1700000000, NAMES = 12, STEPS = 30000 };

static struct dice dice;
static struct arena arena;
static struct plans *p;
static struct collections set; /* stands for the store: no change is ever applied or forgotten */
static size_t written_bytes;
static unsigned failure_percent;

static struct troupe_bytes text(const char *s)
{
    return troupe_bytes_of(s);
}

static bool happens(unsigned percent)
{
    return dice_below(&dice, 100) < percent;
}

/* ---- the entries ---- */

static struct collection *collection(void)
{
    struct collection *c = collections_find(&set, text("\1p"), true);
    if (c == NULL)
        assert_int_equal(collections_add(&set, text("\1p"), true, false, dice_throw(&dice), &c), 0);
    return c;
}

static int put_entry(void *data, struct troupe_bytes key, struct troupe_bytes value)
{
    const struct section_change change = {.key = key, .value = value};
    written_bytes += value.len;
    return happens(failure_percent) ? TROUPE_ENOMEM
                                    : collections_write(&set, collection(), &change);
}

static int remove_entry(void *data, struct troupe_bytes key)
{
    const struct section_change change = {.key = key, .removed = true};
    return happens(failure_percent) ? TROUPE_ENOMEM
                                    : collections_write(&set, collection(), &change);
}

static void clear_entries(void *data)
{
    collections_drop(&set, collection());
}

static int try_to_write(void)
{
    int rc =
        plans_write_entries(p, &(struct plans_sink){put_entry, remove_entry, clear_entries, NULL});
    collections_keep(&set);
    return rc;
}

static void write_all(void)
{
    while (try_to_write() != 0)
        continue;
}

/* Reads the row and the entries, leaving out entry number `skipped`. Returns an error, or 0. */
static int load(struct plans **loaded, size_t skipped)
{
    struct collection *c = collections_find(&set, text("\1p"), true);
    const struct entry_change *e =
        c == NULL ? NULL : overlay_next(c->overlay, text(""), false, true);
    int rc = plans_parse(loaded, plans_write(p, &arena));
    if (rc != 0 || !p->in_entries) {
        assert_null(e); /* no entry is left behind */
        return rc;
    }
    for (size_t i = 0; e != NULL && rc == 0; i++) {
        if (i != skipped)
            rc = plans_read_entry(*loaded, entry_change_key(e), entry_change_value(e));
        e = overlay_next(c->overlay, entry_change_key(e), false, false);
    }
    return rc != 0 ? rc : plans_finish_reading(*loaded);
}

/* Returns all that is saved of the plans, as one row. */
static struct troupe_bytes picture(struct plans *plans)
{
    if (plans == NULL)
        return text("");
    bool in_entries = plans->in_entries;
    struct list rejected; /* their order is not saved in entries */
    list_init(&rejected);
    list_splice(&rejected, &plans->rejected_receipts);
    plans->in_entries = false;
    struct troupe_bytes bytes = plans_write(plans, &arena);
    plans->in_entries = in_entries;
    list_splice(&plans->rejected_receipts, &rejected);
    const struct store_wake wake = plans_wake(plans);
    const uint64_t totals[] = {
        wake.due_ms,   wake.reminders_n,           wake.sends_n,
        wake.parked_n, plans_backlog_bytes(plans), plans->bytes[PLAN_RECEIPT]};
    uint8_t *both = arena_alloc(&arena, bytes.len + sizeof totals);
    if (bytes.len == 0)
        return text("");
    memcpy(both, bytes.data, bytes.len);
    memcpy(both + bytes.len, totals, sizeof totals);
    return troupe_bytes(both, bytes.len + sizeof totals);
}

static void expect_picture(struct plans *plans, struct troupe_bytes expected)
{
    struct troupe_bytes found = picture(plans);
    assert_int_equal(found.len, expected.len);
    assert_memory_equal(found.data, expected.data, found.len);
}

/* ---- changes ---- */

static struct troupe_bytes any_name(void)
{
    return text(arena_printf(&arena, "%u", (unsigned)dice_below(&dice, NAMES)));
}

/* Returns a JSON string of about this size. */
static struct troupe_bytes value_of(size_t len)
{
    return text(arena_printf(&arena, "\"%0*u\"", (int)len, (unsigned)dice_below(&dice, 1000)));
}

static struct plan_task *add_task(size_t input_len)
{
    struct plan_reminder *r = plans_new_reminder(p, text("done"), text(""), text(""), true);
    r->task = task_new(text("work"), any_name(), value_of(input_len));
    r->task->reminder = r;
    r->tag = dice_throw(&dice) | 1;
    plans_reminder_changed(p, r);
    return r->task;
}

static struct plan_reminder *any_reminder(void)
{
    struct plan_reminder *r = plans_reminder_after(p, 0);
    for (uint64_t n = r == NULL ? 0 : dice_below(&dice, p->reminders_n); n > 0; n--)
        r = plans_reminder_after(p, r->plan.serial);
    return r;
}

static void run_callback(void)
{
    for (uint64_t n = dice_below(&dice, 4); n > 0; n--) {
        const struct plan_message m = {
            .kind = text("k"), .id = any_name(), .method = text("m"), .payload = value_of(3)};
        uint64_t what = dice_below(&dice, 5);
        if (what == 0 && p->sends_n < 20)
            plans_send(p, &m, happens(30) ? 1 + dice_below(&dice, 3) : 0, NOW_MS);
        else if (what == 1)
            plans_remind(p, any_name(), dice_below(&dice, 9), value_of(3), text(""));
        else if (what == 2 && p->counts[PLANS_TASKS] < 5)
            add_task(happens(50) ? 2000 : 3);
        else if (any_reminder() != NULL && happens(50))
            plans_remove_reminder(p, any_reminder());
    }
    if (happens(80))
        plans_keep(p, 1);
    else
        plans_undo(p);
}

static void change_reminder(struct plan_reminder *r)
{
    if (r->task != NULL) {
        plans_reminder_will_change(p, r);
        r->task->phase = TASK_FINISHED;
        r->task->released = true;
        plans_reminder_changed(p, r);
        return;
    }
    const struct plan_turn turn = {.due_ms = r->due_ms, .next_ms = happens(50) ? 0 : r->due_ms + 1};
    plans_take_turn(p, r, &turn);
    if (p->marks_n == 0 && happens(30))
        plans_return_turn(p, r, &turn);
    plans_end_turn(r);
}

static void receive(void)
{
    uint64_t sender = 1 + dice_below(&dice, NAMES), sequence = 1 + dice_below(&dice, 2);
    if (happens(20)) {
        plans_drop_receipt(p, sender);
        return;
    }
    if (p->marks_n == 0 && happens(30)) { /* a rollback does not undo a settling */
        plans_settle(p, &(struct send_origin){.sender = sender, .sequence = sequence}, 1, NOW_MS);
        plans_release_receipts(p, happens(50));
        return;
    }
    plans_note(p, sender, sequence, TROUPE_NOT_FOUND, NOW_MS);
    if (happens(30))
        plans_note_rejection(p, sender, sequence, node_error(TROUPE_NOT_FOUND, "no"));
}

static void change_output(struct plan_task *t)
{
    if (happens(70) && t->output.len < 9000)
        task_output_add(&t->output, value_of(dice_below(&dice, 3000)));
    else
        task_output_truncate(&t->output, (uint32_t)dice_below(&dice, t->output.n + 1));
    plans_reminder_changed(p, t->reminder);
}

static void change_send(struct plan_send *s)
{
    bool is_last;
    if (s->sequence == 0) {
        plans_number_due(p, NOW_MS + 2, 1, SIZE_MAX);
        plans_number_due(p, NOW_MS + 9, 1, 1);
    } else if (s->parked) {
        plans_retry_send(p, s, NOW_MS, 1);
    } else if (happens(30)) {
        s->parked = true;
        plans_set_error(s, text("no"));
        plans_send_changed(p, s);
    } else {
        plans_settle_executed(p, s, 1, 1);
        if (happens(20))
            plans_reopen_sends(p);
        while ((s = plans_next_settled(p, 1, &is_last)) != NULL)
            plans_forget_settled(p, s);
    }
}

/* Makes a change that no transaction can make. */
static void change_unlocked(void)
{
    struct plan_reminder *r = any_reminder();
    uint64_t what = dice_below(&dice, 40);
    if (what < 15 && r != NULL && r->task != NULL) {
        change_output(r->task);
    } else if (what < 36 && p->sends_n > 0) {
        change_send(plans_send_after(p, NULL));
    } else if (what == 37 && p->in_entries) {
        plans_move_to_row(p);
    }
}

static void change(void)
{
    uint64_t what = dice_below(&dice, 8);
    if (what < 3)
        run_callback();
    else if (what == 3 && any_reminder() != NULL)
        change_reminder(any_reminder());
    else if (what == 4)
        receive();
    else if (p->marks_n == 0)
        change_unlocked();
    if (!p->in_entries && happens(10))
        plans_move_to_entries(p);
    p->lost_removals |= p->removals_n > 0 && happens(1);
}

/* ---- tests ---- */

static int set_up(void **state)
{
    dice = dice_new(7);
    arena_init(&arena, 0, 0);
    collections_init(&set);
    p = plans_new();
    failure_percent = 0;
    return 0;
}

static int tear_down(void **state)
{
    plans_free(p);
    collections_close(&set);
    arena_close(&arena);
    return 0;
}

static void compare_with_entries(void)
{
    struct plans *loaded;
    write_all();
    assert_int_equal(load(&loaded, SIZE_MAX), 0);
    expect_picture(loaded, picture(p));
    if (p->marks_n == 0 && loaded != NULL && happens(30)) {
        plans_free(p);
        p = loaded;
    } else {
        plans_free(loaded);
    }
}

static void entries_and_rollbacks_match_memory(void **state)
{
    struct troupe_bytes at_mark[PLANS_MARKS_MAX];
    failure_percent = 2;
    for (int step = 0; step < STEPS; step++) {
        uint64_t what = dice_below(&dice, 20);
        if (what == 0 && p->marks_n < PLANS_MARKS_MAX) {
            write_all();
            at_mark[p->marks_n] = picture(p);
            assert_int_equal(plans_mark(p), 0);
            collections_mark(&set);
        } else if (what == 1 && p->marks_n > 0) {
            assert_int_equal(plans_roll_back(p), 0);
            collections_roll_back(&set);
            expect_picture(p, at_mark[p->marks_n]);
        } else if (what == 2 && p->marks_n > 0) {
            plans_unmark(p);
            collections_unmark(&set);
        } else if (what == 3) {
            (void)try_to_write();
        } else if (what == 4) {
            compare_with_entries();
        } else {
            change();
        }
        if (p->marks_n == 0)
            arena_reset(&arena);
    }
}

static void a_checkpoint_rewrites_neither_input_nor_earlier_output(void **state)
{
    struct plan_task *t = add_task(100000);
    plans_keep(p, 1);
    plans_move_to_entries(p);
    for (int i = 0; i < 1000; i++) {
        task_output_add(&t->output, value_of(400));
        plans_reminder_changed(p, t->reminder);
        written_bytes = 0;
        write_all();
        assert_in_range(written_bytes, 400, i == 0 ? 101000 : 2600);
    }
    compare_with_entries();
}

static void an_undone_removal_writes_nothing(void **state)
{
    plans_remind(p, text("a"), 1, text(""), text(""));
    plans_keep(p, 1);
    plans_move_to_entries(p);
    write_all();
    plans_remove_reminders(p);
    plans_undo(p);
    assert_int_equal(p->changed_bytes, 0);
    assert_int_equal(plans_mark(p), 0);
    plans_remove_reminders(p);
    plans_keep(p, 2);
    assert_int_equal(plans_roll_back(p), 0);
    assert_int_equal(p->changed_bytes, 0);
    compare_with_entries();
}

static void a_missing_record_is_noticed(void **state)
{
    struct plans *loaded;
    plans_remind(p, text("a"), 1, text(""), text(""));
    plans_send(p, &(struct plan_message){.kind = text("k"), .id = text("1"), .method = text("m")},
               0, NOW_MS);
    plans_note(p, 1, 1, TROUPE_OK, NOW_MS);
    struct plan_task *t = add_task(2000);
    task_output_add(&t->output, value_of(5000));
    plans_keep(p, 1);
    plans_move_to_entries(p);
    write_all();
    for (size_t skipped = 0; skipped < 8; skipped++) { /* four records, an input and three chunks */
        assert_int_equal(load(&loaded, skipped), TROUPE_EMALFORMED);
        plans_free(loaded);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(entries_and_rollbacks_match_memory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_checkpoint_rewrites_neither_input_nor_earlier_output,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_undone_removal_writes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_missing_record_is_noticed, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

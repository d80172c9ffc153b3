/* The plans of an entity: what they promise one by one, and as a whole against an oracle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/plans/entity/plans.h"
#include "tools/sim/random.h"
#include "troupe/entity.h"

enum { MS = 1000, BEGIN_MS = 1700000000 };

static struct troupe_bytes text(const char *s)
{
    return troupe_bytes_of(s);
}

static void remind(struct plans *p, const char *name, uint64_t due_ms, uint64_t period_ms,
                   enum troupe_catch_up catch_up)
{
    struct plan_reminder *r = plans_remind(p, text(name), due_ms, text("payload"), text(""));
    assert_non_null(r);
    r->period_ms = period_ms;
    r->catch_up = (uint8_t)catch_up;
    plans_reminder_changed(p, r);
}

static int send_to(struct plans *p, const char *id, uint64_t delay_ms, uint64_t now_ms)
{
    const struct plan_message m = {
        .kind = text("bag"), .id = text(id), .method = text("put"), .payload = text("token")};
    return plans_send(p, &m, delay_ms, now_ms);
}

static struct plans *open_plans(void)
{
    struct plans *p = plans_new();
    assert_non_null(p);
    return p;
}

/* As another node reads them. */
static struct plans *move(struct plans *p)
{
    struct arena a;
    struct plans *moved;
    arena_init(&a, 0, 0);
    struct troupe_bytes bytes = plans_write(p, &a);
    assert_true(bytes.data != NULL || bytes.len == 0);
    assert_int_equal(plans_parse(&moved, bytes), 0);
    plans_free(p);
    arena_close(&a);
    return moved != NULL ? moved : open_plans();
}

/* ---- reminders ---- */

static void a_reminder_that_is_late_takes_its_turn_by_its_policy(void **state)
{
    (void)state;
    static const struct {
        enum troupe_catch_up catch_up;
        uint64_t late_ms;
        bool call;
        uint64_t due_ms, missed, next_ms;
    } cases[] = {
        {TROUPE_CATCH_UP_ONCE, 0, true, 10000, 0, 12000},
        {TROUPE_CATCH_UP_ONCE, 1999, true, 10000, 0, 12000},
        {TROUPE_CATCH_UP_ONCE, 2000, true, 12000, 1, 14000},
        {TROUPE_CATCH_UP_ONCE, 9000, true, 18000, 4, 20000},
        {TROUPE_CATCH_UP_EACH, 9000, true, 10000, 0, 12000},
        {TROUPE_CATCH_UP_EACH, 2002000, true, 12000, 1, 14000}, /* 1,000 of them get a call */
        {TROUPE_CATCH_UP_SKIP, 1999, true, 10000, 0, 12000},
        {TROUPE_CATCH_UP_SKIP, 9000, false, 18000, 4, 20000},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct plans *p = open_plans();
        remind(p, "r", 10000, 2000, cases[i].catch_up);
        plans_keep(p, 1);
        assert_null(plans_due(p, 9999));
        uint64_t now_ms = 10000 + cases[i].late_ms;
        struct plan_reminder *r = plans_due(p, now_ms);
        assert_non_null(r);
        struct plan_turn turn = plans_turn(r, now_ms);
        plans_take_turn(p, r, &turn);
        plans_end_turn(r);
        assert_int_equal(p->reminders_n, 1);
        assert_int_equal(turn.call, cases[i].call);
        assert_int_equal(turn.due_ms, cases[i].due_ms);
        assert_int_equal(turn.missed, cases[i].missed);
        assert_int_equal(r->due_ms, cases[i].next_ms);
        plans_free(p);
    }
}

static void what_is_due_first_comes_first(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    remind(p, "late", 5000, 0, TROUPE_CATCH_UP_SKIP);
    remind(p, "early", 3000, 0, TROUPE_CATCH_UP_SKIP);
    plans_keep(p, 1);
    for (int i = 0; i < 2; i++) {
        struct plan_reminder *r = plans_due(p, 99999);
        assert_string_equal(r->name, i == 0 ? "early" : "late");
        struct plan_turn turn = plans_turn(r, 99999);
        assert_true(turn.call); /* once means once, however late */
        plans_take_turn(p, r, &turn);
        plans_end_turn(r);
    }
    assert_null(plans_due(p, 99999));
    assert_true(plans_are_empty(p));
    plans_free(p);
}

static void a_reminder_that_fails_pauses_and_is_parked(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    remind(p, "r", 1, 0, TROUPE_CATCH_UP_ONCE);
    uint64_t now_ms = 10000, pause_ms = 1000;
    struct plan_reminder *r = plans_due(p, now_ms);
    for (int i = 1; i < PLAN_ATTEMPTS_MAX; i++) {
        plans_reminder_failed(r, now_ms);
        plans_reminder_changed(p, r);
        assert_null(plans_due(p, now_ms + pause_ms - 1));
        now_ms += pause_ms;
        assert_ptr_equal(plans_due(p, now_ms), r);
        pause_ms = pause_ms * 2 < PLAN_PAUSE_MS_MAX ? pause_ms * 2 : PLAN_PAUSE_MS_MAX;
    }
    plans_reminder_failed(r, now_ms);
    plans_reminder_changed(p, r);
    assert_null(plans_due(p, INT64_MAX));
    p = move(p);
    assert_int_equal(plans_next_ms(p, 1), UINT64_MAX);
    struct store_wake wake = plans_wake(p);
    assert_int_equal(wake.parked_n, 1);
    assert_int_equal(wake.due_ms, STORE_WAKE_NEVER);
    r = plans_find_reminder(p, text("r"));
    plans_retry_reminder(r);
    plans_reminder_changed(p, r);
    assert_non_null(plans_due(p, now_ms));
    plans_free(p);
}

static void every_format_is_read(void **state)
{
    (void)state;
    struct arena a;
    struct plans *p = open_plans(), *read;
    arena_init(&a, 0, 0);
    remind(p, "due", 1, 0, TROUPE_CATCH_UP_ONCE);
    assert_int_equal(send_to(p, "1", 0, BEGIN_MS), 0);
    plans_keep(p, 1);
    struct troupe_bytes written = plans_write(p, &a);
    uint8_t row[256];
    assert_in_range(written.len, 2, sizeof row);
    memcpy(row, written.data, written.len);
    assert_memory_equal(row, "\x08\x04", 2); /* field 1 is the format */
    for (row[1] = 1; row[1] <= 5; row[1]++) {
        assert_int_equal(plans_parse(&read, troupe_bytes(row, written.len)), 0);
        assert_true(read->reminders_n == 1 && read->sends_n == 1);
        plans_free(read);
    }
    assert_int_equal(plans_parse(&read, troupe_bytes(row, written.len)), TROUPE_EVERSION);
    arena_close(&a);
    plans_free(p);
}

/* An executed message makes room for as much again, whichever way it leaves the list. */
static void an_entity_may_send_for_ever(void **state)
{
    (void)state;
    static uint8_t large[SEND_BYTES_MAX / 2];
    const struct plan_message m = {
        .kind = text("k"), text("i"), text("m"), troupe_bytes(large, sizeof large)};
    struct plans *p = open_plans();
    for (uint64_t version = 1; version <= 128; version++) {
        assert_int_equal(plans_send(p, &m, 0, BEGIN_MS), 0);
        plans_keep(p, version);
        struct plan_send *s = plans_next_send(p, BEGIN_MS, version);
        assert_non_null(s);
        if (version % 2 == 0)
            plans_drop_send(p, s);
        else
            plans_settle_send(p, s, version);
    }
    assert_int_equal(p->sends_n, 0);
    assert_int_equal(plans_backlog_bytes(p), 0);
    plans_free(p);
}

/* ---- sends ---- */

/* The id of the next one; it is under way then. */
static const char *next(struct plans *p, uint64_t now_ms, uint64_t saved)
{
    static char id[16];
    struct plan_send *s = plans_next_send(p, now_ms, saved);
    if (s == NULL)
        return "none";
    plans_begin_flight(p, s, now_ms);
    snprintf(id, sizeof id, "%.*s", (int)s->id.len, (const char *)s->id.data);
    return id;
}

static struct plan_send *first_out(struct plans *p)
{
    for (struct plan_send *s = NULL; (s = plans_send_after(p, s)) != NULL;) {
        if (s->out_until_ms != 0)
            return s;
    }
    return NULL;
}

static void a_window_of_one_sends_singly(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    send_to(p, "a", 0, BEGIN_MS);
    send_to(p, "a", 0, BEGIN_MS);
    send_to(p, "b", 0, BEGIN_MS);
    assert_string_equal(next(p, BEGIN_MS, 7), "none"); /* the callback is not over */
    plans_keep(p, 7);
    assert_string_equal(next(p, BEGIN_MS, 6), "none"); /* not saved */
    assert_string_equal(next(p, BEGIN_MS, 7), "a");
    assert_string_equal(next(p, BEGIN_MS, 7), "b");
    assert_string_equal(next(p, BEGIN_MS, 7), "none");
    plans_drop_send(p, first_out(p));
    assert_string_equal(next(p, BEGIN_MS, 7), "a");
    struct plan_send *s = plans_send_after(p, first_out(p)); /* to b */
    plans_end_flight(p, s);
    plans_send_failed(s, TROUPE_UNAVAILABLE, BEGIN_MS);
    plans_send_changed(p, s);
    assert_string_equal(next(p, BEGIN_MS + 99, 7), "none");
    assert_string_equal(next(p, BEGIN_MS + 100, 7), "b");
    assert_int_equal(plans_find_lost(p, BEGIN_MS + 59 * MS), 0);
    assert_int_equal(plans_find_lost(p, BEGIN_MS + 61 * MS), 2);
    assert_true(plans_send_after(p, NULL)->again);
    plans_free(p);
}

static void a_delayed_send_takes_its_place_when_it_leaves(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    send_to(p, "late", 5000, BEGIN_MS);
    send_to(p, "soon", 1000, BEGIN_MS);
    send_to(p, "now", 0, BEGIN_MS);
    plans_keep(p, 1);
    p = move(p);
    assert_string_equal(next(p, BEGIN_MS, 1), "now");
    assert_string_equal(next(p, BEGIN_MS + 9000, 1), "none");
    assert_int_equal(plans_next_ms(p, 1), BEGIN_MS + 1000);
    assert_true(plans_number_due(p, BEGIN_MS + 9000, 2, SIZE_MAX));
    assert_false(plans_number_due(p, BEGIN_MS + 9000, 2, SIZE_MAX));
    assert_string_equal(next(p, BEGIN_MS + 9000, 1), "none"); /* its number is not saved */
    assert_string_equal(next(p, BEGIN_MS + 9000, 2), "soon");
    assert_string_equal(next(p, BEGIN_MS + 9000, 2), "late");
    plans_free(p);
}

static void faults_park_a_send_and_others_never_do(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    send_to(p, "a", 0, BEGIN_MS);
    send_to(p, "a", 0, BEGIN_MS);
    plans_keep(p, 1);
    struct plan_send *s = plans_next_send(p, BEGIN_MS, 1);
    uint64_t number = s->sequence;
    for (int i = 0; i < 100; i++)
        plans_send_failed(s, TROUPE_UNAVAILABLE, BEGIN_MS);
    for (int i = 0; i < PLAN_ATTEMPTS_MAX; i++) {
        assert_false(s->parked);
        plans_send_failed(s, TROUPE_INTERNAL, BEGIN_MS);
    }
    assert_true(s->parked);
    plans_send_changed(p, s);
    struct plan_send *second = plans_next_send(p, BEGIN_MS, 1); /* does not wait for it */
    assert_true(second != NULL && second != s);
    plans_retry_send(p, s, BEGIN_MS, 2);
    assert_true(s->sequence > second->sequence && second->sequence > number);
    assert_ptr_equal(plans_next_send(p, BEGIN_MS, 2), second);
    plans_free(p);
}

/* Sends n messages to each of the recipients, whose ids have one letter. */
static struct plans *open_outbox(const char *ids, int n, struct plans_flight_limits limits)
{
    struct plans *p = open_plans();
    p->limits = limits;
    for (; *ids != '\0'; ids++) {
        for (int i = 0; i < n; i++)
            send_to(p, (const char[]){*ids, '\0'}, 0, BEGIN_MS);
    }
    plans_keep(p, 1);
    return p;
}

/* Returns the recipients of all sends that leave now. */
static const char *flush(struct plans *p, uint64_t now_ms)
{
    static char ids[32];
    size_t n = 0;
    for (const char *id; strcmp(id = next(p, now_ms, 1), "none") != 0;)
        ids[n++] = id[0];
    ids[n] = '\0';
    return ids;
}

static struct plan_send *nth(const struct plans *p, int n)
{
    struct plan_send *s = plans_send_after(p, NULL);
    while (n-- > 0)
        s = plans_send_after(p, s);
    return s;
}

static void recipients_take_turns_within_their_windows(void **state)
{
    (void)state;
    struct plans *p = open_outbox("ab", 5, (struct plans_flight_limits){3, 100, UINT32_MAX});
    assert_string_equal(flush(p, BEGIN_MS), "ababab");
    assert_int_equal(nth(p, 0)->after, 0);
    assert_int_equal(nth(p, 2)->after, nth(p, 1)->sequence);
    assert_int_equal(plans_settle_executed(p, nth(p, 1), 2, 1), 2); /* with its predecessor */
    assert_false(plans_sent_again(p, 1));
    assert_string_equal(flush(p, BEGIN_MS), "aa");
    plans_free(p);
}

static void a_failure_shrinks_the_window_and_successes_widen_it(void **state)
{
    (void)state;
    struct plans *p = open_outbox("a", 9, (struct plans_flight_limits){3, 100, UINT32_MAX});
    assert_string_equal(flush(p, BEGIN_MS), "aaa");
    for (int i = 0; i < 3; i++)
        plans_end_flight(p, nth(p, i));
    static const char *const rounds[] = {"a", "aa", "aaa"};
    for (int i = 0; i < 3; i++) {
        assert_string_equal(flush(p, BEGIN_MS), rounds[i]);
        assert_int_equal(nth(p, 0)->after, 0);
        plans_adapt_window(p, nth(p, i), BEGIN_MS + 500);
        plans_settle_executed(p, nth(p, i), 1, 1);
    }
    plans_free(p);
}

/* The successor may have run on the receipt of an earlier attempt. */
static void a_repeated_send_that_its_successor_settles_may_still_arrive(void **state)
{
    (void)state;
    struct plans *p = open_outbox("a", 2, (struct plans_flight_limits){3, 100, UINT32_MAX});
    nth(p, 0)->again = true;
    flush(p, BEGIN_MS);
    plans_settle_executed(p, nth(p, 1), 2, 1);
    assert_true(plans_sent_again(p, 1));
    plans_free(p);
}

/* The recipient has no receipt by which it could order the next one. */
static void nothing_follows_a_send_without_a_receipt(void **state)
{
    (void)state;
    struct plans *p = open_outbox("a", 2, (struct plans_flight_limits){3, 100, UINT32_MAX});
    nth(p, 0)->is_single = true;
    assert_string_equal(flush(p, BEGIN_MS), "a");
    plans_free(p);
}

static void a_success_settles_only_the_predecessor_that_it_names(void **state)
{
    (void)state;
    struct plans *p = open_outbox("a", 3, (struct plans_flight_limits){3, 100, UINT32_MAX});
    assert_string_equal(flush(p, BEGIN_MS), "aaa");
    nth(p, 1)->after = 0; /* as if a failover had reopened the first send since */
    assert_int_equal(plans_settle_executed(p, nth(p, 2), 2, 1), 2);
    assert_int_equal(p->sends_n, 1);
    plans_free(p);
}

static void sends_and_their_settling_wait_for_commits(void **state)
{
    (void)state;
    bool is_last;
    struct plans *p = open_outbox("a", 1, (struct plans_flight_limits){3, 100, UINT32_MAX});
    plans_hold_all_sends(p, 2);
    assert_string_equal(next(p, BEGIN_MS, 1), "none");
    assert_string_equal(next(p, BEGIN_MS, 2), "a");
    plans_settle_executed(p, nth(p, 0), 3, 1);
    assert_null(plans_next_settled(p, 2, &is_last));
    assert_non_null(plans_next_settled(p, 3, &is_last));
    plans_free(p);
}

static void silent_recipients_do_not_hold_up_the_others(void **state)
{
    (void)state;
    struct plans *p = open_outbox("abc", 3, (struct plans_flight_limits){3, 2, UINT32_MAX});
    assert_string_equal(flush(p, BEGIN_MS), "ab");
    assert_int_equal(plans_next_ms(p, 1), BEGIN_MS + SEND_SILENT_MS);
    assert_string_equal(flush(p, BEGIN_MS + SEND_SILENT_MS - 1), "");
    assert_string_equal(flush(p, BEGIN_MS + SEND_SILENT_MS), "cc");
    assert_string_equal(flush(p, BEGIN_MS + 2 * SEND_SILENT_MS), "");
    assert_int_equal(plans_next_ms(p, 1), BEGIN_MS + SEND_LOST_MS);
    plans_free(p);
}

static void the_bytes_in_flight_are_limited(void **state)
{
    (void)state;
    struct plans *p = open_outbox("a", 9, (struct plans_flight_limits){9, 9, 20});
    assert_string_equal(flush(p, BEGIN_MS), "aa"); /* 12 bytes each */
    plans_free(p);
}

/* ---- receipts ---- */

enum { SENDERS_MAX = 1024 };

static enum plans_verdict look(struct plans *p, uint64_t sender, uint64_t sequence, bool again,
                               uint64_t now_ms, uint8_t *status)
{
    const struct send_origin from = {.sender = sender, .sequence = sequence, .again = again};
    uint64_t above;
    return plans_look(p, &from, SENDERS_MAX, now_ms, status, &above);
}

static void a_send_runs_only_after_the_success_of_its_predecessor(void **state)
{
    (void)state;
    static const struct {
        uint64_t receipt;
        uint8_t status;
        enum plans_verdict verdict;
    } cases[] = {{0, TROUPE_OK, PLANS_EARLY},        {9, TROUPE_OK, PLANS_EARLY},
                 {10, TROUPE_OK, PLANS_NEW},         {10, TROUPE_NOT_FOUND, PLANS_EARLY},
                 {11, TROUPE_OK, PLANS_EARLY},       {12, TROUPE_NOT_FOUND, PLANS_KNOWN},
                 {13, TROUPE_NOT_FOUND, PLANS_KNOWN}};
    const struct send_origin from = {.sender = 1, .sequence = 12, .after = 10, .again = true};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct plans *p = cases[i].receipt == 0 ? NULL : open_plans();
        uint8_t status;
        uint64_t above;
        if (p != NULL)
            plans_note(p, 1, cases[i].receipt, cases[i].status, BEGIN_MS);
        assert_int_equal(plans_look(p, &from, 9, BEGIN_MS, &status, &above), cases[i].verdict);
        plans_free(p);
    }
}

/* Settles a receipt, and commits the version that it waits for. */
static void settle(struct plans *p, uint64_t sender, uint64_t sequence, bool again)
{
    const struct send_origin from = {.sender = sender, .sequence = sequence, .again = again};
    plans_settle(p, &from, 1, BEGIN_MS);
    plans_release_receipts(p, 1);
}

static void a_receipt_answers_until_it_is_settled(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status = 99;
    assert_int_equal(look(p, 1, 10, false, BEGIN_MS, &status), PLANS_NEW);
    assert_int_equal(plans_note(p, 1, 10, TROUPE_NOT_FOUND, BEGIN_MS), 0);
    p = move(p);
    assert_int_equal(look(p, 1, 10, true, BEGIN_MS, &status), PLANS_KNOWN);
    assert_int_equal(status, TROUPE_NOT_FOUND);
    assert_int_equal(look(p, 1, 9, true, BEGIN_MS, &status), PLANS_KNOWN);
    assert_int_equal(look(p, 1, 11, true, BEGIN_MS, &status), PLANS_NEW);
    assert_int_equal(look(p, 2, 10, true, BEGIN_MS, &status), PLANS_NEW);
    settle(p, 1, 9, false); /* an old one */
    assert_int_equal(p->receipts_n, 1);
    settle(p, 1, 10, true); /* the first of the two messages may come yet */
    p = move(p);
    assert_int_equal(look(p, 1, 10, false, BEGIN_MS + 119 * MS, &status), PLANS_KNOWN);
    look(p, 2, 10, false, BEGIN_MS + 122 * MS, &status);
    assert_int_equal(p->receipts_n, 0);
    plans_note(p, 1, 11, TROUPE_OK, BEGIN_MS);
    settle(p, 1, 11, false);
    assert_true(plans_are_empty(p));
    plans_free(p);
}

static void a_settled_receipt_lasts_until_a_later_commit(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status;
    plans_note(p, 1, 10, TROUPE_OK, BEGIN_MS);
    plans_settle(p, &(struct send_origin){.sender = 1, .sequence = 10}, 5, BEGIN_MS);
    plans_release_receipts(p, 4);
    look(p, 2, 10, false, BEGIN_MS + 122 * MS, &status);
    assert_int_equal(p->receipts_n, 1);
    plans_release_receipts(p, 5);
    assert_int_equal(p->receipts_n, 0);
    plans_free(p);
}

static void a_receipt_that_is_settled_after_a_failover_ends_by_time(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status;
    plans_note(p, 1, 10, TROUPE_OK, BEGIN_MS);
    plans_prolong_receipts(p, BEGIN_MS);
    plans_settle(p, &(struct send_origin){.sender = 1, .sequence = 10}, 5, BEGIN_MS);
    plans_release_receipts(p, 5);
    assert_int_equal(p->receipts_n, 1);
    look(p, 2, 10, false, BEGIN_MS + 122 * MS, &status);
    assert_int_equal(p->receipts_n, 0);
    plans_free(p);
}

/* Whoever drops a receipt must know of it, wherever the sender is by then. */
static void that_something_was_sent_twice_is_remembered_for_a_while(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    send_to(p, "a", 0, BEGIN_MS); /* else there is nothing to write */
    assert_false(plans_sent_again(p, BEGIN_MS));
    plans_note_again(p, BEGIN_MS);
    p = move(p);
    uint64_t other_ms = BEGIN_MS + 3600 * MS; /* another node's clock */
    assert_true(plans_sent_again(p, other_ms));
    assert_true(plans_sent_again(p, other_ms + 119 * MS));
    assert_false(plans_sent_again(p, other_ms + 121 * MS));
    plans_free(p);
}

static void what_is_forgotten_is_not_executed_again(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status;
    uint64_t later_ms = BEGIN_MS + (RECEIPT_S + 2) * UINT64_C(1000);
    plans_note(p, 1, 10, TROUPE_OK, BEGIN_MS);
    plans_note(p, 2, 20, TROUPE_OK, later_ms); /* both are in the row */
    p = move(p);
    assert_int_equal(look(p, 3, 30, false, later_ms, &status), PLANS_NEW);
    p = move(p);
    assert_int_equal(look(p, 1, 10, true, later_ms, &status), PLANS_FORGOTTEN);
    assert_int_equal(look(p, 1, 10, false, later_ms, &status), PLANS_NEW);
    assert_int_equal(look(p, 1, 11, true, later_ms, &status), PLANS_NEW);
    plans_free(p);
}

static void a_rollback_takes_back_the_expiry_of_a_receipt(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status;
    plans_note(p, 1, 10, TROUPE_OK, BEGIN_MS);
    assert_int_equal(plans_mark(p), 0);
    look(p, 2, 20, false, BEGIN_MS + (RECEIPT_S + 2) * UINT64_C(1000), &status);
    assert_int_equal(p->receipts_n, 0);
    assert_int_equal(plans_roll_back(p), 0);
    assert_int_equal(look(p, 1, 10, true, BEGIN_MS, &status), PLANS_KNOWN);
    assert_int_equal(look(p, 3, 5, true, BEGIN_MS, &status), PLANS_NEW);
    plans_free(p);
}

static void too_many_senders_wait(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    uint8_t status;
    for (uint64_t i = 0; i < SENDERS_MAX; i++) {
        assert_int_equal(look(p, 100 + i, 1, false, BEGIN_MS, &status), PLANS_NEW);
        assert_int_equal(plans_note(p, 100 + i, 1, TROUPE_OK, BEGIN_MS), 0);
    }
    assert_int_equal(look(p, 1, 1, false, BEGIN_MS, &status), PLANS_FULL);
    assert_int_equal(look(p, 100, 2, false, BEGIN_MS, &status), PLANS_NEW); /* has a place */
    settle(p, 500, 1, false);
    assert_int_equal(look(p, 1, 1, false, BEGIN_MS, &status), PLANS_NEW);
    p = move(p);
    assert_int_equal(p->receipts_n, SENDERS_MAX - 1);
    plans_free(p);
}

/* ---- bytes ---- */

static void garbage_is_refused(void **state)
{
    (void)state;
    struct dice dice = dice_new(5);
    struct plans *p = open_plans(), *parsed;
    struct arena a;
    arena_init(&a, 0, 0);
    for (int i = 0; i < 4; i++) {
        char name[24];
        snprintf(name, sizeof name, "r%d", i);
        remind(p, name, 100, 5000, TROUPE_CATCH_UP_EACH);
        send_to(p, name, i % 2 * 1000, BEGIN_MS);
        plans_note(p, (uint64_t)i, 7, TROUPE_OK, BEGIN_MS);
    }
    struct troupe_bytes good = plans_write(p, &a);
    uint8_t *bad = arena_alloc(&a, good.len);
    for (int i = 0; i < 20000; i++) {
        size_t len = i < (int)good.len ? (size_t)i : good.len;
        memcpy(bad, good.data, good.len);
        for (int k = 0; i >= (int)good.len && k < 1 + i % 3; k++)
            bad[dice_below(&dice, good.len)] = (uint8_t)dice_throw(&dice);
        int rc = plans_parse(&parsed, troupe_bytes(bad, len));
        assert_true(rc == 0 || rc == TROUPE_EMALFORMED || rc == TROUPE_EVERSION);
        assert_true(rc == 0 || parsed == NULL);
        if (rc == 0 && parsed != NULL)
            parsed = move(parsed); /* what was taken can be written, and taken again */
        plans_free(parsed);
    }
    arena_close(&a);
    plans_free(p);
}

/* ---- callbacks, against an oracle ---- */

enum { NAMES = 80, STEPS = 40000 };

struct oracle {
    uint64_t due_ms[NAMES]; /* 0: there is none */
    uint32_t sends;
};

static uint32_t reminders_of(const struct oracle *o)
{
    uint32_t n = 0;
    for (int i = 0; i < NAMES; i++)
        n += o->due_ms[i] != 0;
    return n;
}

static void act(struct plans *p, struct oracle *o, struct dice *dice, uint64_t now_ms)
{
    char name[8];
    uint64_t i = dice_below(dice, NAMES);
    snprintf(name, sizeof name, "%d", (int)i);
    switch (dice_below(dice, 5)) {
    case 0:
        assert_int_equal(plans_cancel(p, text(name)), o->due_ms[i] != 0);
        o->due_ms[i] = 0;
        break;
    case 1:
        assert_int_equal(send_to(p, name, dice_below(dice, 2) * 1000, now_ms), 0);
        o->sends++;
        break;
    default:
        o->due_ms[i] = now_ms + 1 + dice_below(dice, 100000);
        remind(p, name, o->due_ms[i], 0, TROUPE_CATCH_UP_ONCE);
    }
}

static void compare(const struct plans *p, const struct oracle *o)
{
    uint64_t first_ms = UINT64_MAX;
    for (int i = 0; i < NAMES; i++) {
        char name[24];
        snprintf(name, sizeof name, "%d", i);
        const struct plan_reminder *r = plans_find_reminder(p, text(name));
        assert_int_equal(r == NULL ? 0 : r->due_ms, o->due_ms[i]);
        if (o->due_ms[i] != 0 && o->due_ms[i] < first_ms)
            first_ms = o->due_ms[i];
    }
    assert_int_equal(p->reminders_n, reminders_of(o));
    assert_int_equal(p->sends_n, o->sends);
    struct store_wake wake = plans_wake(p);
    assert_int_equal(wake.reminders_n, p->reminders_n);
    assert_int_equal(wake.sends_n, p->sends_n);
    assert_true(wake.due_ms <= first_ms || first_ms == UINT64_MAX);
    if (o->sends == 0)
        assert_int_equal(wake.due_ms, first_ms == UINT64_MAX ? 0 : first_ms);
}

static void a_callback_happens_as_a_whole_or_not_at_all(void **state)
{
    (void)state;
    struct dice dice = dice_new(1);
    struct plans *p = open_plans();
    struct oracle o = {0};
    uint64_t now_ms = BEGIN_MS;
    for (uint64_t version = 1; version < STEPS; version++) {
        struct oracle before = o;
        now_ms += dice_below(&dice, 1000);
        for (uint64_t n = dice_below(&dice, 6); n > 0; n--)
            act(p, &o, &dice, now_ms);
        if (dice_below(&dice, 2) == 0) {
            plans_undo(p);
            o = before;
        } else {
            plans_keep(p, version);
        }
        struct plan_send *s = plans_next_send(p, now_ms, version);
        if (s != NULL && (o.sends > 40 || dice_below(&dice, 2) == 0)) {
            plans_drop_send(p, s);
            o.sends--;
        }
        if (dice_below(&dice, 8) == 0)
            p = move(p);
        if (version % 16 == 0)
            compare(p, &o);
        plans_number_due(p, now_ms, version, SIZE_MAX);
    }
    plans_free(p);
}

static void expect_rejection(struct plans *p, uint64_t sender, uint64_t sequence, const char *why)
{
    struct rpc_error error = plans_rejection(p, sender, sequence, TROUPE_NOT_FOUND);
    assert_true(troupe_bytes_equal(error.text, text(why)));
}

static void a_rejection_answers_only_its_own_send(void **state)
{
    (void)state;
    struct plans *p = open_plans();
    plans_note(p, 1, 7, TROUPE_NOT_FOUND, BEGIN_MS);
    plans_note_rejection(p, 1, 7, node_error(TROUPE_NOT_FOUND, "sold out"));
    expect_rejection(p, 1, 7, "sold out");
    expect_rejection(p, 1, 8, "already rejected");
    expect_rejection(p, 2, 7, "already rejected");
    plans_free(p);
}

static void the_oldest_rejections_make_room(void **state)
{
    (void)state;
    enum { SENDERS = ROW_REJECTIONS_BYTES_MAX / 8 };
    struct plans *p = open_plans();
    for (uint64_t sender = 1; sender <= SENDERS; sender++) {
        plans_note(p, sender, 7, TROUPE_NOT_FOUND, BEGIN_MS);
        plans_note_rejection(p, sender, 7, node_error(TROUPE_NOT_FOUND, "sold out"));
    }
    assert_true(p->bytes[PLAN_RECEIPT] <= ROW_REJECTIONS_BYTES_MAX);
    expect_rejection(p, 1, 7, "already rejected");
    expect_rejection(p, SENDERS - 1, 7, "sold out");
    plans_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reminder_that_is_late_takes_its_turn_by_its_policy),
        cmocka_unit_test(what_is_due_first_comes_first),
        cmocka_unit_test(a_reminder_that_fails_pauses_and_is_parked),
        cmocka_unit_test(every_format_is_read),
        cmocka_unit_test(an_entity_may_send_for_ever),
        cmocka_unit_test(a_window_of_one_sends_singly),
        cmocka_unit_test(a_delayed_send_takes_its_place_when_it_leaves),
        cmocka_unit_test(faults_park_a_send_and_others_never_do),
        cmocka_unit_test(recipients_take_turns_within_their_windows),
        cmocka_unit_test(a_failure_shrinks_the_window_and_successes_widen_it),
        cmocka_unit_test(a_repeated_send_that_its_successor_settles_may_still_arrive),
        cmocka_unit_test(nothing_follows_a_send_without_a_receipt),
        cmocka_unit_test(a_success_settles_only_the_predecessor_that_it_names),
        cmocka_unit_test(sends_and_their_settling_wait_for_commits),
        cmocka_unit_test(silent_recipients_do_not_hold_up_the_others),
        cmocka_unit_test(the_bytes_in_flight_are_limited),
        cmocka_unit_test(a_send_runs_only_after_the_success_of_its_predecessor),
        cmocka_unit_test(a_receipt_answers_until_it_is_settled),
        cmocka_unit_test(a_settled_receipt_lasts_until_a_later_commit),
        cmocka_unit_test(a_receipt_that_is_settled_after_a_failover_ends_by_time),
        cmocka_unit_test(that_something_was_sent_twice_is_remembered_for_a_while),
        cmocka_unit_test(what_is_forgotten_is_not_executed_again),
        cmocka_unit_test(a_rollback_takes_back_the_expiry_of_a_receipt),
        cmocka_unit_test(too_many_senders_wait),
        cmocka_unit_test(garbage_is_refused),
        cmocka_unit_test(a_callback_happens_as_a_whole_or_not_at_all),
        cmocka_unit_test(a_rejection_answers_only_its_own_send),
        cmocka_unit_test(the_oldest_rejections_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

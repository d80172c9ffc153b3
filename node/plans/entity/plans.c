/* The plans of one entity as a whole: see plans.h. */
#include "node/plans/entity/plans.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/history/summary.h"
#include "node/plans/entity/entries.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/record.h"

static void init(struct plans *p)
{
    *p = (struct plans){.limits = {1, UINT32_MAX, UINT32_MAX}};
    struct list *lists[] = {&p->cancelling,
                            &p->uncommitted,
                            &p->blocked,
                            &p->settled,
                            &p->ready,
                            &p->unsaved,
                            &p->flights,
                            &p->silent,
                            &p->lingering_receipts,
                            &p->rejected_receipts,
                            &p->fresh,
                            &p->gone,
                            &p->changed};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
}

struct plans *plans_new(void)
{
    struct plans *p = malloc(sizeof *p);
    if (p != NULL)
        init(p);
    return p;
}

void plans_clear(struct plans *p)
{
    plans__free_all(p);
    plans__end_reading(p);
    free(p->history);
    free(p->marks);
    free(p->removals);
    init(p);
}

void plans_free(struct plans *p)
{
    if (p != NULL)
        plans_clear(p);
    free(p);
}

bool plans_are_empty(const struct plans *p)
{
    return p->reminders_n == 0 && p->sends_n == 0 && p->last_sequence == 0 && p->receipts_n == 0 &&
           p->receipts_from == 0 && !p->taken && !p->in_entries && !summary_has_records(p->history);
}

void plans_drop_planned(struct plans *p)
{
    for (struct plan_reminder *r; (r = plans_reminder_after(p, 0)) != NULL;)
        plans_drop_reminder(p, r);
    for (struct plan_send *s; (s = plans_send_after(p, NULL)) != NULL;)
        plans_drop_send(p, s);
}

uint64_t plans__pause_ms(uint32_t attempts, uint64_t least)
{
    INVARIANT(attempts > 0);
    uint64_t ms = attempts > 20 ? PLAN_PAUSE_MS_MAX : least << (attempts - 1);
    return ms < PLAN_PAUSE_MS_MAX ? ms : PLAN_PAUSE_MS_MAX;
}

/* ---- sizes ---- */

size_t plans_backlog_bytes(const struct plans *p)
{
    return p->bytes[PLAN_REMINDER] + p->bytes[PLAN_SEND] +
           ((size_t)p->reminders_n + p->sends_n) * PLAN_BACKLOG_BYTES;
}

size_t plans_stored_bytes(const struct plans *p)
{
    return p->bytes[PLAN_REMINDER] + p->bytes[PLAN_SEND] + p->bytes[PLAN_RECEIPT] +
           ((size_t)p->reminders_n + p->sends_n + p->receipts_n) * PLAN_STORED_BYTES;
}

size_t plans_memory(const struct plans *p)
{
    return sizeof *p + plans_stored_bytes(p) + p->settled_memory +
           p->reminders_n * sizeof(struct plan_reminder) + p->sends_n * sizeof(struct plan_send) +
           p->receipts_n * sizeof(struct plan_receipt) +
           p->recipients_n * sizeof(struct plan_recipient) +
           p->counts[PLANS_TASKS] * sizeof(struct plan_task) +
           p->counts[PLANS_SCHEDULES] * sizeof(struct plan_schedule) +
           p->removals_cap * sizeof *p->removals + (p->history == NULL ? 0 : sizeof *p->history);
}

/* ---- steps of the wall clock ---- */

/* Returns whether a retry delay ends later than a delay that begins now would. */
static bool is_too_long(uint64_t end_ms, uint32_t attempts, uint64_t least_ms, uint64_t now_ms)
{
    uint64_t pause_ms = attempts == 0 ? 0 : plans__pause_ms(attempts, least_ms);
    return end_ms > now_ms + pause_ms + PLAN_CLOCK_STEP_MS;
}

static void correct_reminders(struct plans *p, uint64_t now_ms, bool set_back)
{
    for (struct plan_reminder *r = plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        bool ends = r->not_before_ms != 0 && (set_back || is_too_long(r->not_before_ms, r->attempts,
                                                                      PLAN_PAUSE_MS_MIN, now_ms));
        if (ends)
            r->not_before_ms = 0;
        if ((r->task != NULL && task_follow_clock(r, now_ms)) || ends)
            plans_reminder_changed(p, r);
    }
}

/* Leaves delayed sends alone, since the application chose their delay. */
static void correct_sends(struct plans *p, uint64_t now_ms, bool set_back)
{
    for (struct plan_send *s = NULL; (s = plans_send_after(p, s)) != NULL && s->sequence != 0;) {
        if (s->out_until_ms > now_ms + SEND_LOST_MS)
            s->out_until_ms = now_ms + SEND_LOST_MS;
        if (s->not_before_ms == 0 ||
            !(set_back || is_too_long(s->not_before_ms, s->attempts, SEND_PAUSE_MS_MIN, now_ms)))
            continue;
        s->not_before_ms = 0;
        plans_send_changed(p, s);
    }
}

static void keep_receipt_ages(struct plans *p, uint64_t now_s, uint64_t step_s)
{
    for (struct plan_receipt *r = plans__receipt_of(treap_first(&p->receipts)); r != NULL;
         r = plans__receipt_of(treap_next(&p->receipts, &r->by_sender))) {
        uint64_t at_s = r->at_s + step_s;
        r->at_s = (uint32_t)(at_s < now_s ? at_s : now_s);
        plans__receipt_changed(p, r);
    }
}

/* Looks at every plan, but only after a load or a step. */
void plans_follow_clock(struct plans *p, uint64_t wall_ms, uint64_t mono_ms)
{
    int64_t offset_ms = (int64_t)wall_ms - (int64_t)mono_ms;
    int64_t step_ms = p->clock_offset_ms == 0 ? 0 : offset_ms - p->clock_offset_ms;
    bool set_back = step_ms < -PLAN_CLOCK_STEP_MS;
    if (p->reading != NULL)
        return;
    if (set_back || p->clock_offset_ms == 0) {
        correct_reminders(p, wall_ms, set_back);
        correct_sends(p, wall_ms, set_back);
    }
    p->clock_offset_ms = offset_ms;
    if (step_ms > PLAN_CLOCK_STEP_MS)
        keep_receipt_ages(p, wall_ms / 1000, (uint64_t)step_ms / 1000);
}

/* ---- when the entity must wake ---- */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t plans_next_ms(const struct plans *p, uint64_t saved)
{
    if (p->reading != NULL)
        return UINT64_MAX;
    return earlier(earlier(treap_min(&p->due), treap_min(&p->delayed)),
                   earlier(recipients__next_ms(p, saved), summary_expiry_ms(p->history)));
}

struct store_wake plans_wake(const struct plans *p)
{
    if (p->reading != NULL)
        return p->reading->summary.wake;
    const uint32_t *counts = p->counts;
    struct store_wake wake = {.reminders_n = counts[PLANS_LIVE_REMINDERS],
                              .sends_n = p->sends_n - counts[PLANS_PARKED_SENDS],
                              .parked_n =
                                  counts[PLANS_PARKED_REMINDERS] + counts[PLANS_PARKED_SENDS]};
    uint64_t due_ms =
        earlier(earlier(treap_min(&p->wakes), treap_min(&p->delayed)), STORE_WAKE_NEVER);
    if (due_ms == 0 || counts[PLANS_LIVE_TASKS] + counts[PLANS_DELIVERABLE] > 0)
        due_ms = PLAN_WAKE_NOW;
    if (p->reminders_n + p->sends_n > 0 || summary_has_records(p->history))
        wake.due_ms = earlier(due_ms, summary_expiry_ms(p->history));
    return wake;
}

struct plans_summary plans_summarize(const struct plans *p)
{
    if (p->reading != NULL)
        return p->reading->summary;
    return (struct plans_summary){.reminders_n = p->reminders_n,
                                  .sends_n = p->sends_n,
                                  .receipts_n = p->receipts_n,
                                  .tasks_n = p->counts[PLANS_TASKS],
                                  .backlog_bytes = plans_backlog_bytes(p),
                                  .wake = plans_wake(p)};
}

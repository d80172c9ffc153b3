/* The plans of one entity as a whole. What a callback changes can be taken back: what it has added
 * is marked fresh, and what it has taken out waits in `gone`. */
#include "node/entities/plans/plans.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/entities/tasks/record.h"

struct plans *plans_new(void)
{
    struct plans *p = calloc(1, sizeof *p);
    if (p == NULL)
        return NULL;
    list_init(&p->reminders);
    list_init(&p->sends);
    list_init(&p->gone);
    list_init(&p->dropped);
    list_init(&p->settled);
    return p;
}

static void free_sends(struct list *l)
{
    struct list *node;
    while ((node = list_pop(l)) != NULL)
        free(LIST_ENTRY(node, struct plan_send, link));
}

void plans_free(struct plans *p)
{
    if (p == NULL)
        return;
    plans__free_reminders(&p->reminders);
    plans__free_reminders(&p->gone);
    plans__free_reminders(&p->dropped);
    free_sends(&p->sends);
    free_sends(&p->settled);
    plans__forget_rejections(p);
    free(p->receipts);
    free(p);
}

bool plans_are_empty(const struct plans *p)
{
    return p->reminders_n == 0 && p->sends_n == 0 && p->last_sequence == 0 && p->receipts_n == 0 &&
           p->receipts_from == 0 && !p->taken;
}

void plans_drop_planned(struct plans *p)
{
    plans__free_reminders(&p->reminders);
    free_sends(&p->sends);
    p->reminders_n = p->sends_n = 0;
    p->sends_bytes = 0;
}

uint64_t plans__pause_ms(uint32_t attempts, uint64_t least)
{
    INVARIANT(attempts > 0);
    uint64_t ms = attempts > 20 ? PLAN_PAUSE_MS_MAX : least << (attempts - 1);
    return ms < PLAN_PAUSE_MS_MAX ? ms : PLAN_PAUSE_MS_MAX;
}

/* ---- a callback ---- */

bool plans_have_changes(const struct plans *p)
{
    bool changed = !list_is_empty(&p->gone);
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        const struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        changed |= r->fresh || (r->task != NULL && r->task->cancelling);
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next)
        changed |= LIST_ENTRY(l, struct plan_send, link)->fresh;
    return changed;
}

void plans_keep(struct plans *p, uint64_t version)
{
    plans__free_reminders(&p->gone);
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next)
        LIST_ENTRY(l, struct plan_reminder, link)->fresh = false;
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->fresh)
            s->version = version;
        s->fresh = false;
    }
}

void plans_undo(struct plans *p)
{
    struct list *next;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = next) {
        struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        next = l->next;
        if (r->task != NULL)
            r->task->cancelling = false;
        if (!r->fresh)
            continue;
        plans__take_reminder(p, r);
        plans_free_reminder(r);
    }
    while (!list_is_empty(&p->gone)) {
        list_push(&p->reminders, list_pop(&p->gone));
        p->reminders_n++;
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        next = l->next;
        if (s->fresh)
            plans_drop_send(p, s);
    }
}

void plans_roll_back(struct plans *p, struct plans *before, uint64_t sends_added_n)
{
    INVARIANT(list_is_empty(&p->gone) && p->refused == NULL);
    plans__free_reminders(&p->reminders);
    plans__free_reminders(&p->dropped);
    list_splice(&p->reminders, &before->reminders);
    p->reminders_n = before->reminders_n;
    for (struct list *l = p->sends.next, *next; l != &p->sends; l = next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        next = l->next;
        if (s->added > sends_added_n)
            plans_drop_send(p, s);
    }
    INVARIANT(p->sends_n == before->sends_n);
    p->last_sequence = before->last_sequence;
    plans__restore_receipts(p, before);
    plans_free(before);
}

/* ---- steps of the wall clock ---- */

/* Returns whether a retry delay ends later than a delay that begins now would. */
static bool is_too_long(uint64_t end_ms, uint32_t attempts, uint64_t least_ms, uint64_t now_ms)
{
    uint64_t pause_ms = attempts == 0 ? 0 : plans__pause_ms(attempts, least_ms);
    return end_ms > now_ms + pause_ms + PLAN_CLOCK_STEP_MS;
}

static void end_wrong_delays(struct plans *p, uint64_t now_ms, bool set_back)
{
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        if (set_back || is_too_long(r->not_before_ms, r->attempts, PLAN_PAUSE_MS_MIN, now_ms))
            r->not_before_ms = 0;
        if (r->task != NULL)
            task_follow_clock(r, now_ms);
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->sequence == 0)
            break; /* the application chose the delay */
        if (set_back || is_too_long(s->not_before_ms, s->attempts, SEND_PAUSE_MS_MIN, now_ms))
            s->not_before_ms = 0;
        if (s->out_until_ms > now_ms + SEND_LOST_MS)
            s->out_until_ms = now_ms + SEND_LOST_MS;
    }
}

static void keep_receipt_ages(struct plans *p, uint64_t now_s, uint64_t step_s)
{
    for (uint32_t i = 0; i < p->receipts_n; i++) {
        uint64_t at_s = p->receipts[i].at_s + step_s;
        p->receipts[i].at_s = (uint32_t)(at_s < now_s ? at_s : now_s);
    }
}

void plans_follow_clock(struct plans *p, uint64_t wall_ms, uint64_t mono_ms)
{
    int64_t offset_ms = (int64_t)wall_ms - (int64_t)mono_ms;
    int64_t step_ms = p->clock_offset_ms == 0 ? 0 : offset_ms - p->clock_offset_ms;
    p->clock_offset_ms = offset_ms;
    end_wrong_delays(p, wall_ms, step_ms < -PLAN_CLOCK_STEP_MS);
    if (step_ms > PLAN_CLOCK_STEP_MS)
        keep_receipt_ages(p, wall_ms / 1000, (uint64_t)step_ms / 1000);
}

/* ---- when the entity must wake ---- */

static uint64_t send_next_ms(const struct plans *p, const struct plan_send *s, uint64_t saved)
{
    if (s->out_until_ms != 0)
        return s->out_until_ms;
    bool waits = s->parked || s->version > saved || (s->sequence != 0 && plans__has_to_wait(p, s));
    return waits ? UINT64_MAX : s->not_before_ms;
}

uint64_t plans_next_ms(const struct plans *p, uint64_t saved)
{
    uint64_t next = UINT64_MAX;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        uint64_t at = plans__reminder_next_ms(LIST_ENTRY(l, struct plan_reminder, link));
        next = at < next ? at : next;
    }
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        const struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->out_until_ms == 0 && s->not_before_ms >= next)
            continue; /* avoids the search for earlier sends */
        uint64_t at = send_next_ms(p, s, saved);
        next = at < next ? at : next;
    }
    return next;
}

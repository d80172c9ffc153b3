/* Keeps track of changes to plans, so that they can be taken back, and written as entries.
 *
 * The running callback's additions are `fresh`, and its removals wait in `gone`, until
 * plans_keep or plans_undo. A *mark* is a savepoint that spans callbacks, as a transaction needs.
 * A mark lists the plans that were added and removed since, and the earlier values of changed
 * reminders. So a rollback touches only what has changed.
 *
 * A transaction cannot change an earlier send, and replaces a receipt instead of changing it. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/plans/entity/plans.h"
#include "node/tasks/record.h"
#include "troupe/error.h"

/* The values of a reminder before a change. */
struct record {
    struct list link;
    struct plan_reminder *reminder;
    uint64_t due_ms, not_before_ms, missed;
    uint32_t attempts, failed_turns_n;
    bool parked;
    struct task_before task;
};

static struct plan *changed_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct plan, change);
}

static struct plan *added_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct plan, added);
}

static struct plans_mark *newest_mark(const struct plans *p)
{
    return p->marks_n == 0 ? NULL : &p->marks[p->marks_n - 1];
}

/* ---- plans of any type ---- */

static void link_plan(struct plans *p, struct plan *plan)
{
    INVARIANT(plan->type != PLAN_SEND);
    list_remove(&plan->change);
    plan->changed = plan->was_clean; /* so that a clean plan does not enter plans.changed */
    if (plan->type == PLAN_REMINDER)
        plans_reminder_changed(p, plans__reminder_of(plan));
    else
        plans__receipt_changed(p, (struct plan_receipt *)(void *)plan);
    if (plan->was_clean)
        plan->changed = false;
}

static void unlink_plan(struct plans *p, struct plan *plan)
{
    if (plan->type == PLAN_REMINDER)
        plans__unlink_reminder(p, plans__reminder_of(plan));
    else if (plan->type == PLAN_SEND)
        plans__unlink_send(p, (struct plan_send *)(void *)plan);
    else
        plans__unlink_receipt(p, (struct plan_receipt *)(void *)plan);
}

/* Frees a plan without a trace: no entry is deleted for it. */
static void free_plan(struct plans *p, struct plan *plan)
{
    if (plan->linked)
        unlink_plan(p, plan);
    if (plan->type == PLAN_REMINDER)
        plans__free_reminder(p, plans__reminder_of(plan));
    else if (plan->type == PLAN_SEND)
        plans__free_send(p, (struct plan_send *)(void *)plan);
    else
        plans__free_receipt((struct plan_receipt *)(void *)plan);
}

void plans__add(struct plans *p, struct plan *plan, enum plan_type type, bool staged)
{
    plan->type = (uint8_t)type;
    plan->serial = ++p->last_serial;
    plan->fresh = staged;
    list_init(&plan->change);
    list_init(&plan->added);
    if (staged)
        list_push(&p->fresh, &plan->added);
    else if (p->marks_n > 0)
        list_push(&newest_mark(p)->added, &plan->added);
}

static void set_counted(struct plans *p, struct plan *plan, size_t bytes, unsigned classes)
{
    const unsigned waiting = 1U << PLANS_DELIVERABLE | 1U << PLANS_QUEUED_TASKS;
    p->completed_n += !plan->fresh && (plan->classes & ~classes & waiting) != 0;
    for (unsigned differ = plan->classes ^ classes; differ != 0; differ &= differ - 1) {
        int i = __builtin_ctz(differ);
        p->counts[i] = (classes >> i & 1) != 0 ? p->counts[i] + 1 : p->counts[i] - 1;
    }
    p->bytes[plan->type] = p->bytes[plan->type] - plan->bytes + bytes;
    if (plan->fresh)
        p->fresh_bytes = p->fresh_bytes - plan->bytes + bytes;
    plan->bytes = (uint32_t)bytes;
    plan->classes = (uint16_t)classes;
}

void plans__count(struct plans *p, struct plan *plan, size_t bytes, unsigned classes)
{
    if (plan->fresh && !plan->linked) {
        p->fresh_n++;
        p->fresh_bytes += PLAN_STORED_BYTES;
    }
    plan->linked = true;
    set_counted(p, plan, bytes, classes);
    if (!plan->fresh)
        plans__note_change(p, plan);
}

void plans__uncount(struct plans *p, struct plan *plan)
{
    INVARIANT(plan->linked);
    p->fresh_n -= plan->fresh;
    p->fresh_bytes -= plan->fresh ? PLAN_STORED_BYTES : 0;
    plan->linked = false;
    plan->was_clean = p->in_entries && plan->stored && list_is_empty(&plan->change);
    set_counted(p, plan, 0, 0);
    plans__forget_change(plan);
}

/* Ends a plan that is not linked. */
static void retire(struct plans *p, struct plan *plan)
{
    list_remove(&plan->change);
    plans__note_removal(p, plan);
    if (p->marks_n > 0)
        list_push(&newest_mark(p)->removed, &plan->change);
    else
        free_plan(p, plan);
}

void plans__discard(struct plans *p, struct plan *plan)
{
    INVARIANT(plan->type != PLAN_SEND || p->marks_n == 0);
    unlink_plan(p, plan);
    retire(p, plan);
}

/* ---- a callback ---- */

bool plans_have_changes(const struct plans *p)
{
    return !list_is_empty(&p->fresh) || !list_is_empty(&p->gone) || !list_is_empty(&p->cancelling);
}

void plans_keep(struct plans *p, uint64_t version)
{
    task_forget_cancels(p);
    while (!list_is_empty(&p->gone))
        retire(p, changed_at(p->gone.next));
    for (struct list *l; (l = list_pop(&p->fresh)) != NULL;) {
        struct plan *plan = added_at(l);
        plan->fresh = false;
        if (p->marks_n > 0)
            list_push(&newest_mark(p)->added, l);
        plans__note_change(p, plan);
        if (plan->type != PLAN_SEND)
            continue;
        plans__await_version(p, (struct plan_send *)(void *)plan, version);
        recipients__enter(p, (struct plan_send *)(void *)plan);
    }
    p->fresh_n = 0;
    p->fresh_bytes = 0;
}

void plans_undo(struct plans *p)
{
    task_forget_cancels(p);
    while (!list_is_empty(&p->fresh))
        free_plan(p, added_at(p->fresh.prev));
    while (!list_is_empty(&p->gone))
        link_plan(p, changed_at(p->gone.next));
    INVARIANT(p->fresh_bytes == 0);
}

/* ---- marks ---- */

int plans_mark(struct plans *p)
{
    INVARIANT(p->marks_n < PLANS_MARKS_MAX && !plans_have_changes(p) && p->removals_n == 0);
    if (p->marks == NULL && (p->marks = calloc(PLANS_MARKS_MAX, sizeof *p->marks)) == NULL)
        return TROUPE_ENOMEM;
    struct plans_mark *m = &p->marks[p->marks_n++];
    *m = (struct plans_mark){.last_sequence = p->last_sequence,
                             .receipts_from = p->receipts_from,
                             .sends_version = p->sends_version,
                             .in_entries = p->in_entries};
    list_init(&m->added);
    list_init(&m->removed);
    list_init(&m->written);
    list_init(&m->records);
    return 0;
}

void plans_reminder_will_change(struct plans *p, struct plan_reminder *r)
{
    if (p->marks_n == 0 || r->plan.fresh)
        return;
    struct record *before = calloc(1, sizeof *before);
    if (before == NULL || (r->task != NULL && !task_remember(r->task, &before->task))) {
        newest_mark(p)->is_broken = true;
        free(before);
        return;
    }
    before->reminder = r;
    before->due_ms = r->due_ms;
    before->not_before_ms = r->not_before_ms;
    before->missed = r->missed;
    before->attempts = r->attempts;
    before->failed_turns_n = r->failed_turns_n;
    before->parked = r->parked;
    list_push(newest_mark(p)->records.next, &before->link); /* the newest first */
}

static void free_record(struct record *before)
{
    task_forget(&before->task);
    free(before);
}

static void restore(struct plans *p, struct record *before)
{
    struct plan_reminder *r = before->reminder;
    r->due_ms = before->due_ms;
    r->not_before_ms = before->not_before_ms;
    r->missed = before->missed;
    r->attempts = before->attempts;
    r->failed_turns_n = before->failed_turns_n;
    r->parked = before->parked;
    if (r->task != NULL)
        task_restore(r->task, &before->task);
    plans_reminder_changed(p, r);
    free_record(before);
}

/* The entries go back to the mark, too. They were up to date then, so no deletion is due. A plan
 * that was written since may have changed in a way that is not taken back, and is written again. */
static void roll_back_entries(struct plans *p, struct plans_mark *m)
{
    p->in_entries = m->in_entries;
    p->removals_n = 0;
    p->lost_removals = false;
    while (!list_is_empty(&m->written)) {
        struct plan *plan = changed_at(m->written.next);
        plans__forget_change(plan);
        plans__note_change(p, plan);
    }
    while (!p->in_entries && !list_is_empty(&p->changed))
        plans__forget_change(changed_at(p->changed.next));
    if (list_is_empty(&p->changed))
        p->changed_bytes = 0;
}

int plans_roll_back(struct plans *p)
{
    INVARIANT(p->marks_n > 0 && !plans_have_changes(p) && p->refused == NULL);
    struct plans_mark *m = &p->marks[--p->marks_n];
    uint64_t completed_n = p->completed_n;
    while (!list_is_empty(&m->removed))
        link_plan(p, changed_at(m->removed.next));
    for (struct list *l; (l = list_pop(&m->records)) != NULL;)
        restore(p, LIST_ENTRY(l, struct record, link));
    while (!list_is_empty(&m->added))
        free_plan(p, added_at(m->added.prev));
    roll_back_entries(p, m);
    p->last_sequence = m->last_sequence;
    p->receipts_from = m->receipts_from;
    p->sends_version = m->sends_version;
    p->completed_n = completed_n;
    return m->is_broken ? TROUPE_ENOMEM : 0;
}

void plans_unmark(struct plans *p)
{
    INVARIANT(p->marks_n > 0);
    struct plans_mark *m = &p->marks[--p->marks_n];
    if (p->marks_n > 0) {
        struct plans_mark *older = m - 1;
        list_splice(&older->added, &m->added);
        list_splice(&older->removed, &m->removed);
        list_splice(&older->written, &m->written);
        list_splice(older->records.next, &m->records);
        older->is_broken |= m->is_broken;
        return;
    }
    for (struct list *l; (l = list_pop(&m->records)) != NULL;)
        free_record(LIST_ENTRY(l, struct record, link));
    while (!list_is_empty(&m->removed))
        free_plan(p, changed_at(m->removed.next));
    while (list_pop(&m->added) != NULL || list_pop(&m->written) != NULL)
        continue;
}

/* ---- all plans ---- */

void plans__free_all(struct plans *p)
{
    const struct treap_node *n;
    plans_undo(p);
    while (p->marks_n > 0)
        plans_unmark(p);
    while (!list_is_empty(&p->settled))
        plans_forget_settled(p, plans__send_at(p->settled.next));
    while ((n = p->reminders.root) != NULL)
        free_plan(p, &TREAP_ENTRY(n, struct plan_reminder, by_serial)->plan);
    while ((n = treap_last(&p->sends)) != NULL)
        free_plan(p, &TREAP_ENTRY(n, struct plan_send, by_sequence)->plan);
    while ((n = p->receipts.root) != NULL)
        free_plan(p, &plans__receipt_of(n)->plan);
}

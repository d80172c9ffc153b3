/* Writes plans as messages: see code.h. */
#include "node/history/summary.h"
#include "node/plans/entity/code.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/record.h"
#include "proto/pack.h"

/* ---- one plan ---- */

static bool add_reminder(Troupe__Plans__Plans *plans, const struct plan_reminder *r,
                         struct arena *arena)
{
    Troupe__Plans__Reminder *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return false;
    plans->reminders[plans->n_reminders++] = to;
    troupe__plans__reminder__init(to);
    to->name = pack_binary(troupe_bytes_of(r->name));
    to->due_ms = r->due_ms;
    to->period_ms = r->period_ms;
    to->catch_up = r->catch_up;
    to->payload = pack_binary(r->payload);
    to->attempts = r->attempts;
    to->not_before_ms = r->not_before_ms;
    to->parked = r->parked;
    to->failed_turns = r->failed_turns_n;
    to->missed = r->missed;
    to->tag = r->tag;
    to->behalf = pack_binary(r->behalf);
    to->trace = pack_binary(trace_stored(&r->trace));
    if (r->schedule != NULL) {
        to->cron = pack_binary(troupe_bytes_of(r->schedule->cron));
        to->zone = pack_binary(troupe_bytes_of(r->schedule->zone));
    }
    return r->task == NULL || (to->task = task_write(r->task, arena)) != NULL;
}

static bool add_send(Troupe__Plans__Plans *plans, const struct plan_send *s, struct arena *arena)
{
    Troupe__Plans__Send *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return false;
    plans->sends[plans->n_sends++] = to;
    troupe__plans__send__init(to);
    to->sequence = s->sequence;
    to->kind = pack_binary(s->kind);
    to->id = pack_binary(s->id);
    to->method = pack_binary(s->method);
    to->payload = pack_binary(s->payload);
    to->attempts = s->attempts;
    to->faults = s->faults;
    to->not_before_ms = s->not_before_ms;
    to->parked = s->parked;
    to->status = s->status;
    to->tag = s->tag;
    to->error = pack_binary(troupe_bytes_of(plans_error(s)));
    to->retried = s->retried;
    to->unverified = s->unverified;
    to->behalf = pack_binary(s->behalf);
    to->trace = pack_binary(trace_stored(&s->trace));
    return true;
}

static void add_receipt(Troupe__Plans__Plans *to, const struct plan_receipt *r)
{
    size_t i = to->receipt_statuses.len++;
    to->receipt_senders[i] = r->sender;
    to->receipt_sequences[i] = r->sequence;
    to->receipt_at_s[i] = r->at_s;
    to->receipt_statuses.data[i] = r->status | (r->settled ? RECEIPT_SETTLED : 0);
    to->n_receipt_senders = to->n_receipt_sequences = to->n_receipt_at_s = i + 1;
}

static bool add_rejection(Troupe__Plans__Plans *plans, const struct plan_receipt *r,
                          struct arena *arena)
{
    Troupe__Plans__Rejection *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return false;
    plans->rejections[plans->n_rejections++] = to;
    troupe__plans__rejection__init(to);
    to->sender = r->sender;
    to->sequence = r->sequence;
    to->error = pack_binary(troupe_bytes(r->rejection, r->rejection_len));
    return true;
}

static bool make_room_for_receipts(Troupe__Plans__Plans *to, size_t n, struct arena *a)
{
    to->receipt_senders = arena_alloc(a, n * sizeof *to->receipt_senders);
    to->receipt_sequences = arena_alloc(a, n * sizeof *to->receipt_sequences);
    to->receipt_at_s = arena_alloc(a, n * sizeof *to->receipt_at_s);
    to->receipt_statuses.data = arena_alloc(a, n);
    to->rejections = arena_alloc(a, n * sizeof(void *));
    return to->receipt_senders != NULL && to->receipt_sequences != NULL &&
           to->receipt_at_s != NULL && to->receipt_statuses.data != NULL && to->rejections != NULL;
}

bool code__fill_one(const struct plan *plan, struct arena *arena, Troupe__Plans__Plans *to)
{
    const void *one = plan;
    if (plan->type == PLAN_REMINDER)
        return (to->reminders = arena_alloc(arena, sizeof(void *))) != NULL &&
               add_reminder(to, one, arena);
    if (plan->type == PLAN_SEND)
        return (to->sends = arena_alloc(arena, sizeof(void *))) != NULL && add_send(to, one, arena);
    if (!make_room_for_receipts(to, 1, arena))
        return false;
    add_receipt(to, one);
    return ((const struct plan_receipt *)one)->rejection == NULL || add_rejection(to, one, arena);
}

/* ---- the row ---- */

static bool fill_planned(const struct plans *p, struct arena *a, Troupe__Plans__Plans *to)
{
    to->reminders = arena_alloc(a, p->reminders_n * sizeof(void *));
    to->sends = arena_alloc(a, p->sends_n * sizeof(void *));
    bool good = to->reminders != NULL && to->sends != NULL;
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); good && r != NULL;
         r = plans_reminder_after(p, r->plan.serial))
        good = add_reminder(to, r, a);
    for (const struct plan_send *s = NULL; good && (s = plans_send_after(p, s)) != NULL;)
        good = add_send(to, s, a);
    return good;
}

static bool fill_receipts(const struct plans *p, struct arena *a, Troupe__Plans__Plans *to)
{
    const struct list *rejected = &p->rejected_receipts;
    if (p->receipts_n == 0)
        return true;
    bool good = make_room_for_receipts(to, p->receipts_n, a);
    for (const struct treap_node *n = treap_first(&p->receipts); good && n != NULL;
         n = treap_next(&p->receipts, n))
        add_receipt(to, plans__receipt_of(n));
    for (struct list *l = rejected->next; good && l != rejected; l = l->next)
        good = add_rejection(to, LIST_ENTRY(l, struct plan_receipt, rejected), a);
    return good;
}

static void fill_summary(const struct plans *p, Troupe__Plans__Summary *to)
{
    const struct plans_summary from = plans_summarize(p);
    to->reminders = from.reminders_n;
    to->sends = from.sends_n;
    to->receipts = from.receipts_n;
    to->tasks = from.tasks_n;
    to->backlog_bytes = from.backlog_bytes;
    to->wake_ms = from.wake.due_ms;
    to->parked_reminders = from.reminders_n - from.wake.reminders_n;
    to->parked_sends = from.sends_n - from.wake.sends_n;
}

static struct troupe_bytes pack(const struct plans *p, Troupe__Plans__Plans *to, bool is_filled,
                                struct arena *arena)
{
    to->last_sequence = p->last_sequence;
    to->again = p->again;
    if (p->taken)
        to->fingerprint = pack_binary(troupe_bytes(p->fingerprint, sizeof p->fingerprint));
    to->receipts_from = p->receipts_from;
    struct troupe_bytes packed = is_filled ? pack_message(arena, &to->base) : troupe_bytes(NULL, 0);
    return packed.data == NULL ? troupe_bytes(NULL, 1) : packed;
}

struct troupe_bytes plans_write(const struct plans *p, struct arena *arena)
{
    Troupe__Plans__Plans to = TROUPE__PLANS__PLANS__INIT;
    Troupe__Plans__Summary summary = TROUPE__PLANS__SUMMARY__INIT;
    Troupe__Plans__History history;
    if (plans_are_empty(p))
        return troupe_bytes(NULL, 0);
    to.version = FORMAT;
    if (summary_has_records(p->history)) {
        to.version = FORMAT_HISTORY;
        summary_write(p->history, &history);
        to.history = &history;
    }
    if (!p->in_entries)
        return pack(p, &to, fill_planned(p, arena, &to) && fill_receipts(p, arena, &to), arena);
    fill_summary(p, &summary);
    to.summary = &summary;
    return pack(p, &to, true, arena);
}

struct troupe_bytes plans_write_receipts(const struct plans *p, struct arena *arena)
{
    Troupe__Plans__Plans to = TROUPE__PLANS__PLANS__INIT;
    if (plans_are_empty(p))
        return troupe_bytes(NULL, 0);
    to.version = FORMAT;
    return pack(p, &to, fill_receipts(p, arena, &to), arena);
}

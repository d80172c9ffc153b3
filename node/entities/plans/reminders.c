/* The reminders of one entity: at most 64, so a list will do. See plans.h. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/entities/plans/plans.h"
#include "node/entities/plans/schedule.h"
#include "node/entities/tasks/record.h"
#include "troupe/entity.h"

void plans_free_reminder(struct plan_reminder *r)
{
    task_free(r->task);
    free(r->schedule);
    free(r);
}

void plans__free_reminders(struct list *l)
{
    struct list *node;
    while ((node = list_pop(l)) != NULL)
        plans_free_reminder(LIST_ENTRY(node, struct plan_reminder, link));
}

struct plan_reminder *plans_find_reminder(const struct plans *p, struct troupe_bytes name)
{
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        if (r->task == NULL && troupe_bytes_equal(troupe_bytes_of(r->name), name))
            return r;
    }
    return NULL;
}

void plans__take_reminder(struct plans *p, struct plan_reminder *r)
{
    INVARIANT(p->reminders_n > 0);
    list_remove(&r->link);
    p->reminders_n--;
}

void plans_remove_reminder(struct plans *p, struct plan_reminder *r)
{
    plans__take_reminder(p, r);
    if (r->fresh)
        plans_free_reminder(r);
    else
        list_push(&p->gone, &r->link);
}

bool plans_cancel(struct plans *p, struct troupe_bytes name)
{
    struct plan_reminder *r = plans_find_reminder(p, name);
    if (r == NULL)
        return false;
    plans_remove_reminder(p, r);
    return true;
}

struct plan_reminder *plans__append_reminder(struct plans *p, struct troupe_bytes name,
                                             struct troupe_bytes payload,
                                             struct troupe_bytes behalf)
{
    INVARIANT(name.len <= PLAN_NAME_BYTES_MAX);
    struct plan_reminder *r = calloc(1, sizeof *r + payload.len + behalf.len);
    if (r == NULL)
        return NULL;
    r->fresh = true;
    if (name.len > 0)
        memcpy(r->name, name.data, name.len);
    if (payload.len > 0)
        memcpy(r->data, payload.data, payload.len);
    r->payload = troupe_bytes(r->data, payload.len);
    if (behalf.len > 0)
        memcpy(r->data + payload.len, behalf.data, behalf.len);
    r->behalf = troupe_bytes(r->data + payload.len, behalf.len);
    list_push(&p->reminders, &r->link);
    p->reminders_n++;
    return r;
}

int plans_remind(struct plans *p, struct troupe_bytes name, uint64_t due_ms, uint64_t period_ms,
                 uint8_t catch_up, struct troupe_bytes payload, struct troupe_bytes behalf)
{
    INVARIANT(name.len > 0);
    struct plan_reminder *replaced = plans_find_reminder(p, name);
    if (payload.len > PLAN_PAYLOAD_BYTES_MAX ||
        (p->reminders_n >= REMINDERS_MAX && replaced == NULL))
        return TROUPE_ELIMIT;
    struct plan_reminder *r = plans__append_reminder(p, name, payload, behalf);
    if (r == NULL)
        return TROUPE_ENOMEM;
    r->due_ms = due_ms;
    r->period_ms = period_ms;
    r->catch_up = catch_up;
    if (replaced != NULL)
        plans_remove_reminder(p, replaced);
    return 0;
}

uint64_t plans__reminder_next_ms(const struct plan_reminder *r)
{
    if (r->parked && plans_repeats(r)) /* see failed_turns__resume */
        return PLAN_WAKE_NOW;
    if (r->parked || (r->task != NULL && !r->task->deliverable))
        return UINT64_MAX;
    return r->due_ms > r->not_before_ms ? r->due_ms : r->not_before_ms;
}

struct plan_reminder *plans_due(const struct plans *p, uint64_t now_ms)
{
    struct plan_reminder *first = NULL;
    for (struct list *l = p->reminders.next; l != &p->reminders; l = l->next) {
        struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        uint64_t next_ms = plans__reminder_next_ms(r);
        if (next_ms <= now_ms && (first == NULL || next_ms < plans__reminder_next_ms(first)))
            first = r;
    }
    return first;
}

struct plan_turn plans__catch_up(const struct plan_reminder *r, uint64_t over)
{
    struct plan_turn turn = {.due_ms = r->due_ms,
                             .attempts = r->attempts,
                             .failed_turns_n = r->failed_turns_n,
                             .missed_before = r->missed};
    if (r->catch_up == TROUPE_CATCH_UP_EACH)
        turn.missed = over > PLAN_TURNS_MAX ? over - PLAN_TURNS_MAX : 0;
    else
        turn.missed = over;
    turn.call = r->catch_up != TROUPE_CATCH_UP_SKIP || over == 0;
    return turn;
}

struct plan_turn plans_turn(const struct plan_reminder *r, uint64_t now_ms)
{
    INVARIANT(r->schedule == NULL);
    if (r->period_ms == 0)
        return plans__catch_up(r, 0);
    struct plan_turn turn =
        plans__catch_up(r, now_ms > r->due_ms ? (now_ms - r->due_ms) / r->period_ms : 0);
    turn.due_ms += turn.missed * r->period_ms;
    turn.next_ms = turn.due_ms + r->period_ms;
    return turn;
}

bool plans_take_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn)
{
    bool done = turn->next_ms == 0;
    r->attempts = 0;
    r->not_before_ms = 0;
    if (turn->call) {
        r->failed_turns_n = 0;
        r->missed = 0;
    }
    if (done)
        plans__take_reminder(p, r);
    else
        r->due_ms = turn->next_ms;
    return done;
}

void plans_return_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn,
                       bool done)
{
    if (done) {
        list_push(&p->reminders, &r->link);
        p->reminders_n++;
    }
    r->due_ms = turn->due_ms;
    r->attempts = turn->attempts;
    r->failed_turns_n = turn->failed_turns_n;
    r->missed = turn->missed_before + turn->missed;
}

void plans_drop_reminders(struct plans *p, bool undecided)
{
    for (struct list *l = p->reminders.next, *next; l != &p->reminders; l = next) {
        struct plan_reminder *r = LIST_ENTRY(l, struct plan_reminder, link);
        next = l->next;
        if (r->task != NULL && r->task->outlives_entity)
            continue;
        plans__take_reminder(p, r);
        list_push(undecided ? &p->dropped : &p->gone, &r->link);
    }
    plans__free_reminders(&p->gone);
}

void plans_reminder_failed(struct plan_reminder *r, uint64_t now_ms)
{
    r->attempts++;
    r->parked = r->attempts >= PLAN_ATTEMPTS_MAX && !plans_repeats(r);
    r->not_before_ms = now_ms + plans__pause_ms(r->attempts, PLAN_PAUSE_MS_MIN);
}

void plans_retry_reminder(struct plan_reminder *r)
{
    r->parked = false;
    r->attempts = 0;
    r->not_before_ms = PLAN_WAKE_NOW; /* not 0, so that the handler sees `again` */
}

/* The reminders of one entity: see reminders.h. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "node/plans/entity/plans.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/record.h"
#include "troupe/entity.h"

/* ---- indexes ---- */

static uint64_t hash_of(struct troupe_bytes name)
{
    return name.len > NAME_ID_BYTES_MAX ? name_text_hash(name)
                                        : name_hash(troupe_bytes_of("$reminder"), name);
}

uint64_t plans_reminder_key(const struct plan_reminder *r)
{
    return r->task != NULL ? r->tag : hash_of(troupe_bytes_of(r->name));
}

/* Returns when the reminder fires next; UINT64_MAX if it waits for an operator or a worker. */
static uint64_t next_ms(const struct plan_reminder *r)
{
    if (r->parked && plans_repeats(r)) /* see failed_turns__resume */
        return PLAN_WAKE_NOW;
    if (r->parked || (r->task != NULL && !r->task->deliverable))
        return UINT64_MAX;
    return r->due_ms > r->not_before_ms ? r->due_ms : r->not_before_ms;
}

static unsigned classes_of(const struct plan_reminder *r)
{
    unsigned classes = 1U << (r->parked ? PLANS_PARKED_REMINDERS : PLANS_LIVE_REMINDERS);
    classes |= (unsigned)(r->schedule != NULL) << PLANS_SCHEDULES;
    if (r->task == NULL)
        return classes;
    classes |= 1U << PLANS_TASKS | (unsigned)!r->parked << PLANS_LIVE_TASKS;
    return classes | (unsigned)(r->task->phase == TASK_QUEUED) << PLANS_QUEUED_TASKS;
}

void plans_reminder_reindex(struct plans *p, struct plan_reminder *r)
{
    uint64_t serial = r->plan.serial, at_ms = next_ms(r);
    if (!r->plan.linked) {
        p->reminders_n++;
        treap_set(&p->reminders, &r->by_serial, serial, serial);
        treap_set(&p->names, &r->by_name,
                  r->task != NULL ? task_hash(r->task->name, r->task->label)
                                  : plans_reminder_key(r),
                  serial);
    }
    if (at_ms == UINT64_MAX)
        treap_remove(&p->due, &r->by_due);
    else
        treap_set(&p->due, &r->by_due, at_ms, r->place);
    if (r->parked || r->task != NULL)
        treap_remove(&p->wakes, &r->by_wake);
    else
        treap_set(&p->wakes, &r->by_wake, r->due_ms, serial);
    if (r->task != NULL)
        task_index(p, r->task);
}

void plans_reminder_changed(struct plans *p, struct plan_reminder *r)
{
    size_t name_len = strlen(r->name);
    plans_reminder_reindex(p, r);
    size_t bytes = name_len + r->payload.len + r->behalf.len + task_bytes(r->task) +
                   (r->schedule == NULL ? 0 : strlen(r->schedule->cron));
    plans__count(p, &r->plan, bytes, classes_of(r));
}

void plans__unlink_reminder(struct plans *p, struct plan_reminder *r)
{
    INVARIANT(p->reminders_n > 0);
    p->reminders_n--;
    treap_remove(&p->reminders, &r->by_serial);
    treap_remove(&p->names, &r->by_name);
    treap_remove(&p->due, &r->by_due);
    treap_remove(&p->wakes, &r->by_wake);
    if (r->task != NULL)
        task_unindex(p, r->task);
    plans__uncount(p, &r->plan);
}

/* Returns the next reminder with this hash after `r`, which may be NULL. Skips tasks. */
static struct plan_reminder *next_with_hash(const struct plans *p, uint64_t hash,
                                            const struct plan_reminder *r)
{
    struct plan_reminder *next;
    do {
        r = next = TREAP_ENTRY(treap_find(&p->names, hash, r == NULL ? 0 : r->plan.serial),
                               struct plan_reminder, by_name);
    } while (next != NULL && next->task != NULL);
    return next;
}

struct plan_reminder *plans_find_reminder(const struct plans *p, struct troupe_bytes name)
{
    uint64_t hash = hash_of(name);
    struct plan_reminder *r = next_with_hash(p, hash, NULL);
    while (r != NULL && !troupe_bytes_equal(troupe_bytes_of(r->name), name))
        r = next_with_hash(p, hash, r);
    return r;
}

struct plan_reminder *plans_find_key(const struct plans *p, uint64_t key)
{
    const struct plan_task *t = task_with_tag(p, key);
    return t != NULL ? t->reminder : next_with_hash(p, key, NULL);
}

struct plan_reminder *plans_due(const struct plans *p, uint64_t now_ms)
{
    const struct treap_node *first = treap_first(&p->due);
    return first == NULL || first->key > now_ms ? NULL
                                                : TREAP_ENTRY(first, struct plan_reminder, by_due);
}

/* ---- adding and removing ---- */

static struct troupe_bytes put(char *to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return troupe_bytes(to, bytes.len);
}

struct plan_reminder *plans_new_reminder(struct plans *p, struct troupe_bytes name,
                                         struct troupe_bytes payload, struct troupe_bytes behalf,
                                         bool staged)
{
    INVARIANT(name.len <= PLAN_NAME_BYTES_MAX && payload.len <= PLAN_PAYLOAD_BYTES_MAX);
    struct plan_reminder *r = calloc(1, sizeof *r + name.len + 1 + payload.len + behalf.len);
    if (r == NULL)
        return NULL;
    put(r->name, name);
    r->payload = put(r->name + name.len + 1, payload);
    r->behalf = put(r->name + name.len + 1 + payload.len, behalf);
    plans__add(p, &r->plan, PLAN_REMINDER, staged);
    r->place = r->plan.serial;
    return r;
}

struct plan_reminder *plans_remind(struct plans *p, struct troupe_bytes name, uint64_t due_ms,
                                   struct troupe_bytes payload, struct troupe_bytes behalf)
{
    INVARIANT(name.len > 0);
    struct plan_reminder *replaced = plans_find_reminder(p, name);
    struct plan_reminder *r = plans_new_reminder(p, name, payload, behalf, true);
    if (r == NULL)
        return NULL;
    r->due_ms = due_ms;
    if (replaced != NULL)
        plans_remove_reminder(p, replaced);
    plans_reminder_changed(p, r);
    return r;
}

static void destroy(struct plan_reminder *r)
{
    task_free(r->task);
    free(r->schedule);
    free(r);
}

void plans__free_reminder(struct plans *p, struct plan_reminder *r)
{
    INVARIANT(!r->plan.linked);
    list_remove(&r->plan.added);
    list_remove(&r->plan.change);
    if (r->task != NULL)
        task_leave(p, r->task);
    r->is_garbage = true;
    if (!r->in_turn)
        destroy(r);
}

void plans_remove_reminder(struct plans *p, struct plan_reminder *r)
{
    plans__unlink_reminder(p, r);
    if (r->plan.fresh)
        plans__free_reminder(p, r);
    else
        list_push(&p->gone, &r->plan.change);
}

bool plans_cancel(struct plans *p, struct troupe_bytes name)
{
    struct plan_reminder *r = plans_find_reminder(p, name);
    if (r == NULL)
        return false;
    plans_remove_reminder(p, r);
    return true;
}

void plans_drop_reminder(struct plans *p, struct plan_reminder *r)
{
    plans__discard(p, &r->plan);
}

void plans_remove_reminders(struct plans *p)
{
    uint64_t serial = 0;
    for (struct plan_reminder *r; (r = plans_reminder_after(p, serial)) != NULL;) {
        serial = r->plan.serial;
        if (r->task == NULL || !r->task->outlives_entity)
            plans_remove_reminder(p, r);
    }
}

/* ---- turns ---- */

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

void plans_take_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn)
{
    plans_reminder_will_change(p, r);
    r->in_turn = true;
    r->attempts = 0;
    r->not_before_ms = 0;
    if (turn->call) {
        r->failed_turns_n = 0;
        r->missed = 0;
    }
    if (turn->next_ms == 0) {
        plans_drop_reminder(p, r);
        return;
    }
    r->due_ms = turn->next_ms;
    plans_reminder_changed(p, r);
}

void plans_return_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn)
{
    INVARIANT(p->marks_n == 0 && r->in_turn);
    r->is_garbage = false;
    r->due_ms = turn->due_ms;
    r->attempts = turn->attempts;
    r->failed_turns_n = turn->failed_turns_n;
    r->missed = turn->missed_before + turn->missed;
    plans_reminder_changed(p, r);
}

void plans_end_turn(struct plan_reminder *r)
{
    r->in_turn = false;
    if (r->is_garbage)
        destroy(r);
}

/* ---- failures ---- */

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

/* Tasks of an entity that a transaction has locked.
 *
 * A task's saved record belongs to the row, so only the transaction may change it, and a rollback
 * restores it. The rest of the task is never part of a transaction: its lease, its attempt and its
 * place in the queue stay as they are, even if the transaction cancels the task or deletes the
 * entity. That takes effect with the commit, in tasks__saved. */
#include "node/entities/tasks/tasks_impl.h"

struct plan_task *tasks__find_leased(const struct plans *p, uint64_t token)
{
    const struct list *lists[] = {&p->reminders, &p->dropped};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (struct plan_task *t = task_after(lists[i], lists[i]); t != NULL;
             t = task_after(lists[i], &t->reminder->link)) {
            if (task_decided_phase(t) == TASK_RUNNING && t->token == token)
                return t;
        }
    }
    return NULL;
}

/* ---- a rollback ---- */

static struct plan_task *find_in(const struct list *list, uint64_t tag)
{
    struct plan_task *t = task_after(list, list);
    while (t != NULL && t->reminder->tag != tag)
        t = task_after(list, &t->reminder->link);
    return t;
}

/* Exchanges two tasks' saved records and reminders. */
static void swap_records(struct plan_task *a, struct plan_task *b)
{
    uint8_t record[offsetof(struct plan_task, reminder)];
    memcpy(record, a, sizeof record);
    memcpy(a, b, sizeof record);
    memcpy(b, record, sizeof record);
    struct plan_reminder *of_a = a->reminder;
    a->reminder = b->reminder;
    b->reminder = of_a;
    a->reminder->task = a;
    b->reminder->task = b;
}

int tasks__carry_over(struct entities *es, struct entity *e, struct plans *before)
{
    const struct plans *p = entity__plans(e);
    for (struct plan_task *t = task_first(before); t != NULL; t = task_next(before, t)) {
        struct plan_task *live = find_in(&p->reminders, t->reminder->tag);
        if (live == NULL)
            live = find_in(&p->dropped, t->reminder->tag);
        if (live == NULL) { /* the transaction has consumed the outcome */
            INVARIANT(t->phase == TASK_FINISHED);
            if (!tasks__track(es, e, t))
                return TROUPE_ENOMEM;
            continue;
        }
        swap_records(live, t);
        t = live;
        t->cancelling = false;                     /* a deletion leaves this set */
        t->undecided &= t->phase == TASK_FINISHED; /* an earlier transaction of the batch */
    }
    return 0;
}

/* ---- the end of the lock ---- */

/* Runs the reports now, since the next transaction in the mailbox would lock the entity again. */
static void run_reports(struct entities *es, struct entity *e)
{
    for (struct list *l = e->mailbox.next, *next; l != &e->mailbox; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (m->type != MESSAGE_REQUEST || m->method != METHOD_TASK)
            continue;
        message_unlink(es->calls, m);
        handler__run_traced(es, e, m, INPUT_TASK);
    }
}

void tasks__unlocked(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (task_first(p) == NULL)
        return;
    if (!e->tabled && entity__stops(es, e, INPUT_TASK) == 0)
        run_reports(es, e);
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (t->blocked)
            tasks__wake(t);
    }
    tasks__grant(es);
}

/* Tasks of an entity that a transaction has locked.
 *
 * A task's saved record belongs to the row, so only the transaction may change it, and a rollback
 * restores it. The rest of the task is never part of a transaction: its lease, its attempt and its
 * place in the queue stay as they are, even if the transaction cancels the task or deletes the
 * entity. That takes effect with the commit, in tasks__saved. */
#include "node/tasks/tasks_impl.h"

/* Runs the reports now, since the next transaction in the mailbox would lock the entity again. */
static void run_reports(struct entities *es, struct entity *e)
{
    struct list *reports = &e->extra->planning->reports;
    while (!list_is_empty(reports) && !e->table_backed && entity__stops(es, e, INPUT_TASK) == 0) {
        struct message *m = LIST_ENTRY(reports->next, struct message, link);
        message_unlink(es->calls, m);
        handler__run_traced(es, e, m, INPUT_TASK);
    }
    mailbox__reroute(es, reports);
}

bool tasks__hold_report(struct entities *es, struct entity *e, struct message *m)
{
    if (m->type != MESSAGE_REQUEST || entity__plans(e) == NULL ||
        entity__stops(es, e, INPUT_TASK) != WAIT_LOCK)
        return false;
    (void)message_wait(es->calls, m, &e->extra->planning->reports); /* or refuses it */
    return true;
}

void tasks__unlocked(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    struct list blocked;
    if (p == NULL)
        return;
    run_reports(es, e);
    list_init(&blocked);
    list_splice(&blocked, &p->blocked);
    for (struct list *l; (l = list_pop(&blocked)) != NULL;)
        tasks__wake(LIST_ENTRY(l, struct plan_task, block));
    if (p->counts[PLANS_TASKS] > 0)
        tasks__grant(es);
}

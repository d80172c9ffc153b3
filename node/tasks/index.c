/* Finds the tasks of one entity without looking at the others: see record.h. */
#include "common/base/name.h"
#include "node/tasks/record.h"

/* ---- keeping the indexes ---- */

static void set_member(struct treap *tree, struct treap_node *node, bool is_member, uint64_t key,
                       const struct plan_task *t)
{
    if (is_member)
        treap_set(tree, node, key, t->reminder->plan.serial);
    else
        treap_remove(tree, node);
}

void task_index(struct plans *p, struct plan_task *t)
{
    bool waits_for_slot = t->phase == TASK_QUEUED && t->group_max == 0;
    set_member(&p->tags, &t->by_tag, true, t->reminder->tag, t);
    set_member(&p->tokens, &t->by_token, task_decided_phase(t) == TASK_RUNNING, t->token, t);
    set_member(&p->needs, &t->by_need, !t->deliverable && !waits_for_slot,
               t->phase == TASK_BACKOFF ? t->reminder->due_ms : PLAN_WAKE_NOW, t);
    set_member(&p->emitting, &t->by_emit, t->emitted, t->reminder->plan.serial, t);
    if (!t->awaits_commit)
        list_remove(&t->commit);
    else if (list_is_empty(&t->commit))
        list_push(&p->uncommitted, &t->commit);
}

/* The token stays, since the attempt runs on until the removal is committed. */
void task_unindex(struct plans *p, struct plan_task *t)
{
    treap_remove(&p->tags, &t->by_tag);
    treap_remove(&p->needs, &t->by_need);
    treap_remove(&p->emitting, &t->by_emit);
    list_remove(&t->commit);
    list_remove(&t->cancel);
}

void task_leave(struct plans *p, struct plan_task *t)
{
    treap_remove(&p->tokens, &t->by_token);
}

void task_forget_cancels(struct plans *p)
{
    while (list_pop(&p->cancelling) != NULL)
        continue;
}

/* ---- finding ---- */

struct plan_task *task_after(const struct plans *p, uint64_t serial)
{
    const struct plan_reminder *r =
        p == NULL || p->counts[PLANS_TASKS] == 0 ? NULL : plans_reminder_after(p, serial);
    while (r != NULL && r->task == NULL)
        r = plans_reminder_after(p, r->plan.serial);
    return r == NULL ? NULL : r->task;
}

struct plan_task *task_next_emitting(const struct plans *p, const struct plan_task *t)
{
    if (p == NULL)
        return NULL;
    return TREAP_ENTRY(t == NULL ? treap_first(&p->emitting)
                                 : treap_next(&p->emitting, &t->by_emit),
                       struct plan_task, by_emit);
}

struct plan_task *task_with_tag(const struct plans *p, uint64_t tag)
{
    return p == NULL ? NULL : TREAP_ENTRY(treap_find(&p->tags, tag, 0), struct plan_task, by_tag);
}

struct plan_task *task_with_token(const struct plans *p, uint64_t token)
{
    return p == NULL ? NULL
                     : TREAP_ENTRY(treap_find(&p->tokens, token, 0), struct plan_task, by_token);
}

uint64_t task_hash(const char *name, struct troupe_bytes label)
{
    return name_text_hash(label) * 31 + name_text_hash(troupe_bytes_of(name));
}

struct plan_task *task_with_name(const struct plans *p, const char *name, struct troupe_bytes label)
{
    uint64_t hash = task_hash(name, label);
    for (const struct treap_node *n = p == NULL ? NULL : treap_find(&p->names, hash, 0); n != NULL;
         n = treap_find(&p->names, hash, n->tie)) {
        struct plan_task *t = TREAP_ENTRY(n, struct plan_reminder, by_name)->task;
        if (t != NULL && !t->released && !task_is_cancelling(t) && !t->outlives_entity &&
            strcmp(t->name, name) == 0 && troupe_bytes_equal(t->label, label))
            return t;
    }
    return NULL;
}

uint64_t task_next_ms(const struct plans *p)
{
    return p == NULL ? UINT64_MAX : treap_min(&p->needs);
}

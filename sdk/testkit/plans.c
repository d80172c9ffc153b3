/* Looking at what entities have planned: reminders, and messages that are not executed yet. */
#include <stdlib.h>

#include "node/plans/entity/planning.h"
#include "node/plans/entity/schedule.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

const struct plans *look__plans(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    if (at.e == NULL || at.e->phase != ENTITY_ACTIVE) {
        (void)world_state_bytes(w, entity);
        at = look__find(w, entity);
    }
    return at.e == NULL ? NULL : entity__plans(at.e);
}

/* Identifies a plan without pointing to it, since a callback can look while plans change. */
struct listed_plan {
    uint64_t key, serial; /* the key is a reminder's time, or a send's key in plans.sends */
};

void look__forget_plans(struct world *w)
{
    for (size_t i = 0; i < LISTED_TYPES_N; i++) {
        free(w->p->listed[i].all);
        w->p->listed[i] = (struct listed_plans){0};
    }
}

static int compare(const void *left, const void *right)
{
    const struct listed_plan *a = left, *b = right;
    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    return (a->serial > b->serial) - (a->serial < b->serial);
}

static void list(const struct plans *p, enum listed_type type, struct listed_plans *to)
{
    free(to->all);
    *to = (struct listed_plans){p, calloc(p->reminders_n + p->sends_n + 1, sizeof *to->all), 0};
    if (to->all == NULL)
        world__misuse("out of memory");
    if (type == LISTED_SENDS) {
        for (const struct plan_send *s = NULL; (s = plans_send_after(p, s)) != NULL;)
            to->all[to->n++] = (struct listed_plan){s->by_sequence.key, s->plan.serial};
        return;
    }
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        uint64_t next_ms = r->due_ms > r->not_before_ms ? r->due_ms : r->not_before_ms;
        if ((r->task != NULL) == (type == LISTED_TASKS))
            to->all[to->n++] = (struct listed_plan){r->task != NULL ? 0 : next_ms, r->plan.serial};
    }
    qsort(to->all, to->n, sizeof *to->all, compare);
}

static const void *find(const struct plans *p, enum listed_type type, struct listed_plan at)
{
    if (type == LISTED_SENDS) {
        const struct plan_send *s = TREAP_ENTRY(treap_find(&p->sends, at.key, at.serial - 1),
                                                struct plan_send, by_sequence);
        return s != NULL && s->plan.serial == at.serial ? s : NULL;
    }
    const struct plan_reminder *r = plans_reminder_after(p, at.serial - 1);
    return r != NULL && r->plan.serial == at.serial && (r->task != NULL) == (type == LISTED_TASKS)
               ? r
               : NULL;
}

const void *look__plan(struct world *w, const char *entity, enum listed_type type, size_t i)
{
    const struct plans *p = look__plans(w, entity);
    struct listed_plans *listed = &w->p->listed[type];
    if (p == NULL)
        return NULL;
    const void *found =
        listed->of == p && i > 0 && i < listed->n ? find(p, type, listed->all[i]) : NULL;
    if (found != NULL)
        return found;
    list(p, type, listed);
    return i < listed->n ? find(p, type, listed->all[i]) : NULL;
}

static void *show(struct world *w, size_t size)
{
    void *shown = arena_calloc(&w->p->shown, 1, size);
    if (shown == NULL)
        world__misuse("out of memory");
    return shown;
}

const struct world_reminder *world_reminder(struct world *w, const char *entity, size_t i)
{
    const struct plan_reminder *r = look__plan(w, entity, LISTED_REMINDERS, i);
    if (r == NULL)
        return NULL;
    struct world_reminder *shown = show(w, sizeof *shown);
    *shown = (struct world_reminder){
        .name = world__print(&w->p->shown, "%s", r->name),
        .due_ms = r->due_ms,
        .period_ms = r->period_ms,
        .payload = arena_copy(&w->p->shown, r->payload),
        .attempts = r->attempts,
        .is_parked = r->parked,
        .on_behalf_of = world__print(&w->p->shown, "%s", behalf_read(r->behalf).name),
        .cron = r->schedule == NULL ? "" : world__print(&w->p->shown, "%s", r->schedule->cron),
        .zone = r->schedule == NULL ? "" : world__print(&w->p->shown, "%s", r->schedule->zone),
    };
    return shown;
}

/* The payload as the method's request; NULL: it is none. */
static const void *message_of(struct world *w, const struct plan_send *s)
{
    const struct troupe_kind *kind = look__kind(w, s->kind);
    for (size_t i = 0; kind != NULL && i < kind->methods_n; i++) {
        const struct troupe_method *method = &kind->methods[i];
        if (!troupe_bytes_equal(troupe_bytes_of(method->name), s->method))
            continue;
        return look__message(&w->p->shown, method->request, s->payload);
    }
    return NULL;
}

const struct world_unsent *world_unsent(struct world *w, const char *entity, size_t i)
{
    const struct plan_send *s = look__plan(w, entity, LISTED_SENDS, i);
    if (s == NULL)
        return NULL;
    struct world_unsent *shown = show(w, sizeof *shown);
    *shown = (struct world_unsent){
        .to = world__print(&w->p->shown, "%.*s/%.*s", (int)s->kind.len, (const char *)s->kind.data,
                           (int)s->id.len, (const char *)s->id.data),
        .method =
            world__print(&w->p->shown, "%.*s", (int)s->method.len, (const char *)s->method.data),
        .payload = arena_copy(&w->p->shown, s->payload),
        .message = message_of(w, s),
        .attempts = s->attempts,
        .status = (enum troupe_status)s->status,
        .is_parked = s->parked,
        .on_behalf_of = world__print(&w->p->shown, "%s", behalf_read(s->behalf).name),
    };
    return shown;
}

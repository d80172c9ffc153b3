/* Looking at what entities have planned: reminders, and messages that are not executed yet. */
#include <stdlib.h>

#include "node/entities/plans/planning.h"
#include "node/entities/plans/schedule.h"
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

static uint64_t next_ms(const struct plan_reminder *r)
{
    return r->due_ms > r->not_before_ms ? r->due_ms : r->not_before_ms;
}

static int compare(const void *left, const void *right)
{
    const struct plan_reminder *a = *(const struct plan_reminder *const *)left;
    const struct plan_reminder *b = *(const struct plan_reminder *const *)right;
    if (next_ms(a) != next_ms(b))
        return next_ms(a) < next_ms(b) ? -1 : 1;
    return (a->plan.serial > b->plan.serial) - (a->plan.serial < b->plan.serial);
}

/* Returns reminder i in the order of time, and of creation among those that are due together. */
static const struct plan_reminder *nth_reminder(const struct plans *p, size_t i)
{
    const struct plan_reminder **all = calloc(p->reminders_n + 1, sizeof *all);
    size_t n = 0;
    if (all == NULL)
        world__misuse("out of memory");
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        if (r->task == NULL)
            all[n++] = r;
    }
    qsort(all, n, sizeof *all, compare);
    const struct plan_reminder *found = i < n ? all[i] : NULL;
    free(all);
    return found;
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
    const struct plans *p = look__plans(w, entity);
    const struct plan_reminder *r = p == NULL ? NULL : nth_reminder(p, i);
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
    const struct plans *p = look__plans(w, entity);
    if (p == NULL || i >= p->sends_n)
        return NULL;
    const struct plan_send *s = plans_send_after(p, NULL);
    while (i-- > 0)
        s = plans_send_after(p, s);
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

/* See slowed.h. */
#include "node/ops/entity/slowed.h"

#include "node/plans/entity/planning.h"

static uint32_t waiting(const struct planning *g)
{
    return g->plans->counts[PLANS_DELIVERABLE] + g->plans->counts[PLANS_QUEUED_TASKS];
}

bool entities_most_slowed(struct entities *es, struct arena *arena, struct slowed_entity *out)
{
    const struct list *all = &es->planner->backlog.slowed;
    INVARIANT(!list_is_empty(all));
    const struct planning *most = LIST_ENTRY(all->next, struct planning, slowed);
    for (struct list *l = all->next; l != all; l = l->next) {
        const struct planning *g = LIST_ENTRY(l, struct planning, slowed);
        most = waiting(g) > waiting(most) ? g : most;
    }
    *out = (struct slowed_entity){.name = arena_printf(arena, "%s", entity__name(es, most->e)),
                                  .sends_n = most->plans->counts[PLANS_DELIVERABLE],
                                  .tasks_n = most->plans->counts[PLANS_QUEUED_TASKS]};
    const struct plan_send *s = plans_most_delayed(most->plans);
    if (s == NULL)
        return out->name != NULL;
    char id[4 * NAME_ID_BYTES_MAX + 1];
    name_escape(s->id, id, sizeof id);
    out->recipient =
        arena_printf(arena, "%.*s/%s", (int)s->kind.len, (const char *)s->kind.data, id);
    out->recipient_sends_n = s->recipient->queue_n;
    return out->name != NULL && out->recipient != NULL;
}

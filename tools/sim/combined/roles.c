/* The checks of the members' policy.
 *
 * The model does not know which state an entity has in memory. So a step's state counts as
 * *possible* from the step's run until the store has a later step. An admission needs a role in
 * some possible state, and a denial needs some possible state without one. */
#include "node/access/access.h"
#include "tools/sim/combined/model.h"

static void mark_replaced(uint64_t *replaced_ns, uint64_t now_ns)
{
    if (*replaced_ns == 0 || now_ns == 0)
        *replaced_ns = now_ns;
}

/* A failover can bring back any earlier state, and an old owner may not know of it yet. */
void combined__note_head(struct world *w, struct member *m, bool failed_over)
{
    uint64_t now_ns = failed_over ? 0 : w->now_ns;
    if (!failed_over && (m->stored == NULL || failover_is_shaking(w)))
        return;
    mark_replaced(&m->empty_until_ns, now_ns);
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (struct step *s = o->steps; s != NULL; s = s->earlier) {
            if (failed_over || s->number < m->stored->number)
                mark_replaced(&s->replaced_ns, now_ns);
        }
    }
}

/* Asks whether the user's verdict can have been `has_role` at some time since since_ns. */
struct search {
    const struct combined *all;
    uint64_t since_ns;
    uint32_t user;
    bool has_role;
};

static bool is_possible(const struct search *q, const struct member *m, unsigned visited);

/* `visited` has a bit for the slot of each member in the chain so far. */
static bool follows_from(const struct search *q, struct member_roles roles, unsigned visited)
{
    if (roles_include(roles, q->user))
        return q->has_role;
    if (roles.parent == 0 || (visited >> (roles.parent - 1) & 1) != 0 ||
        __builtin_popcount(visited) > ACCESS_PARENTS_MAX)
        return !q->has_role;
    return is_possible(q, q->all->active[roles.parent - 1], visited);
}

static bool is_possible(const struct search *q, const struct member *m, unsigned visited)
{
    uint64_t tried = 0;
    if (!q->has_role && (m->empty_until_ns == 0 || m->empty_until_ns >= q->since_ns))
        return true;
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (const struct step *s = o->steps; s != NULL; s = s->earlier) {
            uint64_t bit = UINT64_C(1)
                           << (s->state.roles.parent * 2 + roles_include(s->state.roles, q->user));
            if ((s->replaced_ns != 0 && s->replaced_ns < q->since_ns) || (tried & bit) != 0)
                continue;
            tried |= bit;
            if (follows_from(q, s->state.roles, visited | 1U << m->slot))
                return true;
        }
    }
    return false;
}

static struct search recent_role(const struct world *w, uint32_t user, uint64_t at_ns)
{
    return (struct search){w->combined, at_ns - REVOCATION_MS * WORLD_MS, user, true};
}

static bool may_lack_role(struct world *w, const struct member *m, uint32_t user, uint64_t since_ns)
{
    return w->combined->ban_begun_ns != 0 ||
           is_possible(&(struct search){w->combined, since_ns, user, false}, m, 0) ||
           excuse_if(w, EXCUSE_CLONE, w->lease_stolen);
}

/* ---- calls ---- */

static bool is_undeclared_write(const struct order *o)
{
    return o->parent == NULL && o->transaction != NULL && o->transaction->is_listed &&
           o->method != MEMBER_READ && o->method != MEMBER_TRANSACTION;
}

void combined__check_admitted(struct world *w, const struct order *o, struct member_roles roles)
{
    if (!order_is_checked(o))
        return;
    const struct search q = recent_role(w, o->user, o->drawn_ns);
    struct combined_stats *stats = &w->stats.combined;
    ++*(roles_include(roles, o->user) ? &stats->own_roles : &stats->inherited_roles);
    stats->relayed_calls += o->parent != NULL;
    if (is_undeclared_write(o))
        combined__fail(w, o, "a guest's transaction writes through an undeclared method");
    else if (!follows_from(&q, roles, 1U << o->member->slot) &&
             !excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
        combined__fail(w, o, "it runs for user %u, who has no own role and no recent inherited one",
                       o->user);
}

void combined__check_denied(struct world *w, struct order *o)
{
    o->was_denied = true;
    w->stats.combined.denied_calls++;
    w->stats.combined.denied_relayed += o->parent != NULL;
    for (const struct order *part = o; part != NULL; part = part->next_part) {
        if (order_is_checked(part) &&
            (is_undeclared_write(part) || may_lack_role(w, part->member, o->user, o->drawn_ns)))
            return;
    }
    combined__fail(w, o, "it is denied, although user %u has had access throughout", o->user);
}

/* ---- views and watches ---- */

void combined__check_delivery(const struct guest_watcher *g, uint64_t at_ns)
{
    struct world *w = g->w;
    const struct search q = recent_role(w, g->user, at_ns);
    bool is_banned = w->combined->banned_ns != 0 && w->combined->banned_ns < q.since_ns;
    w->stats.combined.deliveries++;
    if (is_banned ||
        (!is_possible(&q, g->member, 0) && !excuse_if(w, EXCUSE_CLONE, w->lease_stolen)))
        world_fail(w, "member/%s: user %u gets %s, and has had no role for %d ms", g->member->id,
                   g->user, g->polls ? "news" : "the view", REVOCATION_MS);
}

void combined__check_denied_watch(const struct guest_watcher *g)
{
    g->w->stats.combined.denied_watches++;
    if (!may_lack_role(g->w, g->member, g->user, g->asked_ns))
        world_fail(g->w, "member/%s: user %u is denied %s, and has had a role throughout",
                   g->member->id, g->user, g->polls ? "news" : "the view");
}

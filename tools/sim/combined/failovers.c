/* Prepares a failover so that it loses steps. Clients commit transactions while the standby
 * lags. Around the failover, the owner of one participant stops, crashes or loses its machine. Its
 * rows then come back from a handoff or a trail, or not at all.
 *
 * stored.c checks that transactions stay whole. This file checks that lost steps stay lost. */
#include "tools/sim/combined/model.h"
#include "tools/sim/workers/processes.h"

enum { BURSTS = 3, AROUND_MS = 600, RECENT_MS = 200 };

static void burst(struct world *w, void *unused)
{
    (void)unused;
    if (!w->combined->rest)
        combined__burst(w);
}

static void end_owner(struct world *w, void *unused)
{
    const struct member *m = w->combined->active[dice_below(&w->dice, MEMBERS_ACTIVE)];
    struct node *n = &w->nodes[w->owners[m->key.partition_id].node];
    uint64_t how = dice_below(&w->dice, 3);
    (void)unused;
    if (w->quiet || n->run == NULL || node_is_paused(n))
        return;
    world_trace(w, "%s, the owner of member/%s, ends around a failover", n->client, m->id);
    if (how == 0)
        node_stop(n);
    else if (how == 1)
        node_kill(n);
    else
        node_lose(n);
}

bool combined_is_busy(const struct world *w)
{
    uint32_t idle_n = 0;
    for (uint32_t i = 0; i < MEMBER_CLIENTS; i++)
        idle_n += w->combined->clients[i].order == NULL;
    return idle_n == MEMBER_CLIENTS && w->now_ns < w->combined->served_ns + RECENT_MS * WORLD_MS;
}

void combined_before_failover(struct world *w, uint64_t lag_ns)
{
    if (w->combined == NULL)
        return;
    for (int i = 0; i < BURSTS; i++)
        world_at(w, w->now_ns + dice_below(&w->dice, lag_ns + 1), burst, NULL);
    if (world_chance(w, 700))
        world_at(w,
                 w->now_ns + lag_ns / 2 + dice_below(&w->dice, lag_ns / 2 + AROUND_MS * WORLD_MS),
                 end_owner, NULL);
}

/* ---- lost steps ---- */

static struct member *find_member(const struct world *w, const struct store_key *key)
{
    return w->combined == NULL ? NULL : combined__find(w, key);
}

void combined_heard(const struct run *owner, const struct store_row *row)
{
    struct world *w = owner->node->w;
    struct member *m = find_member(w, &row->key);
    if (m == NULL)
        return;
    m->heard = combined__step(w, member_unpack(processes_decode(w, m->key.kind, row->state)).head);
    m->heard_by = owner;
}

/* Until then, the owner's trail may still have an earlier step as an unsaved change. */
void combined_confirmed(const struct run *owner, const struct store_key *key)
{
    struct world *w = owner->node->w;
    struct member *m = find_member(w, key);
    if (m == NULL || m->heard_by != owner)
        return;
    for (struct step *s = m->heard; s != NULL && s->confirmed_ns == 0; s = s->parent)
        s->confirmed_ns = w->now_ns;
    m->heard_by = NULL;
    if (owner->timeline < w->timeline)
        combined__mark_lost(w, m);
}

void combined__mark_lost(struct world *w, struct member *m)
{
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (struct step *s = o->steps; s != NULL; s = s->earlier) {
            bool is_lost = s->confirmed_ns != 0 && !s->may_be_stored && !s->is_lost;
            w->stats.combined.lost_steps += is_lost;
            s->is_lost |= is_lost;
        }
    }
}

/* An earlier attempt of a save can reach the new server after the old one has confirmed a retry. */
void combined__check_stays_lost(struct world *w, struct member *m, uint64_t sent_ns)
{
    for (struct step *s = w->timeline == 0 ? NULL : m->stored; s != NULL; s = s->parent) {
        if (s->is_lost && sent_ns >= s->confirmed_ns)
            combined__fail(w, s->order, "step %u was confirmed and lost, and is written again",
                           s->number);
        s->is_lost = false;
    }
}

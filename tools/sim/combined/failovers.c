/* Prepares a failover so that it can split transactions. Clients commit some while the standby
 * lags. Around the failover, the owner of one participant stops, crashes or loses its machine. Its
 * rows then come back from a handoff or a trail, or not at all.
 *
 * stored.c checks that transactions stay whole. This file checks that their loss is reported. */
#include "common/base/name.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/peek.h"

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
    struct node *n = &w->nodes[w->owners[m->key.pid].node];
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

/* ---- reports ---- */

static bool changes_others(const struct order *part)
{
    const struct order *other = part->transaction;
    while (other != NULL && (other == part || !order_has(other, EFFECT_STATE)))
        other = other->next_part;
    return other != NULL;
}

/* An owner that still waits for the verdict of a commit only rolls it back. */
void combined__expect_report(struct world *w, const struct order *part)
{
    struct member *m = part->member;
    w->stats.combined.lost_parts++;
    for (const struct node *n = w->nodes; n < w->nodes + w->nodes_n && changes_others(part); n++) {
        if (n->run == NULL || !peek_owns(n->run->rt, m->key.pid) || m->reporter != NULL ||
            peek_version(n->run->rt, &m->key) < m->version || peek_is_locked(n->run->rt, &m->key))
            continue;
        m->reporter = n->run;
        m->lost_version = m->version;
        m->lost_timeline = w->timeline;
    }
}

void combined_loss_settled(uint64_t run_number, uint32_t pid, uint64_t hash)
{
    struct world *w = combined__world();
    for (struct member *m = w == NULL ? NULL : w->combined->members; m != NULL; m = m->next) {
        if (m->reporter == NULL || m->reporter->number != run_number || m->key.pid != pid ||
            (hash != 0 && hash != name_hash(m->key.kind, m->key.id)))
            continue;
        w->stats.combined.reported_losses += hash != 0;
        m->reporter = NULL;
    }
}

/* A node cannot report what it has unloaded before it learned of the failover. */
void combined_collected(const struct run *run)
{
    struct world *w = run->node->w;
    for (struct member *m = w->combined == NULL ? NULL : w->combined->members; m; m = m->next) {
        if (m->reporter != NULL && m->reporter->dead)
            m->reporter = NULL;
        if (m->reporter != run || peek_version(run->rt, &m->key) >= m->lost_version)
            continue;
        m->reporter = NULL;
        if (!excuse_if(w, EXCUSE_COMMITS, run->timeline < m->lost_timeline))
            world_fail(w, "member/%s: %s has discarded a lost transaction without a report", m->id,
                       run->node->client);
    }
}

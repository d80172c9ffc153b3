/* Prepares a failover so that it can split transactions. Clients commit some while the standby
 * lags. Around the failover, the owner of one participant stops, crashes or loses its machine. Its
 * rows then come back from a handoff, a trail or a backup, or not at all. */
#include "tools/sim/combined/model.h"

enum { BURSTS = 3, AROUND_MS = 600 };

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

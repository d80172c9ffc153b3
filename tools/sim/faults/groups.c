/* See groups.h. */
#include "tools/sim/faults/groups.h"

#include "tools/sim/world.h"

const struct group_info group_infos[GROUPS] = {
    [GROUP_SLOW_LOADS] = {"slow-loads", "loads and map reads that take seconds"},
    [GROUP_STORE_DOUBTS] = {"store-doubts", "unknown outcomes for one type of request"},
    [GROUP_LINK_BREAKS] = {"link-breaks", "links that break under forwarded calls"},
    [GROUP_LASTING_CUTS] = {"lasting-cuts", "network cuts during which calls must succeed"},
    [GROUP_EVICTIONS] = {"entities-max", "nodes that keep a few entities in memory"},
    [GROUP_LETTERS] = {"letters", "entities that write to each other"},
    [GROUP_BATCHES] = {"batches", "requests with many calls, some of them twice"},
    [GROUP_KINDS] = {"kinds-differ", "nodes that lack a kind"},
    [GROUP_STOPS] = {"stops", "entities that stop after a call"},
    [GROUP_WIPES] = {"wipes", "entities that are deleted, and handlers that crash"},
    [GROUP_TRAPS] = {"traps", "entities whose callbacks crash the process"},
    [GROUP_PLANS] = {"plans", "entities with reminders and durable messages"},
    [GROUP_TOPICS] = {"topics", "entities that are watched, and views that are read"},
    [GROUP_KEEPERS] = {"keepers", "entities that a legacy application also writes"},
    [GROUP_TRAIL] = {"trail", "nodes that recover from their trail after a crash"},
    [GROUP_WORKERS] = {"workers", "kinds in scripted workers that also fail"},
    [GROUP_RELEASES] = {"releases", "rolling releases and rollbacks of the workers' code"},
    [GROUP_TASKS] = {"tasks", "tasks, calendar schedules and presence"},
    [GROUP_COLLECTIONS] = {"collections", "entities with tables and logs"},
    [GROUP_TRANSACTIONS] = {"transactions", "money that moves in transactions"},
    [GROUP_COMBINED] = {"combined", "entities that use every feature together"},
    [GROUP_DEPOSED] = {"deposed-servers", "old primaries that keep running after a store failover"},
    [GROUP_UNTOLD] = {"untold-nodes", "nodes that stay connected to such a primary"},
};

/* Three in four, so that many scenarios have several together, and many lack each. */
void groups_draw(struct world *w, uint64_t on, uint64_t off)
{
    uint64_t drawn = dice_throw(&w->dice);
    drawn |= dice_throw(&w->dice) & ~GROUPS_IN_HALF;
    if ((on & GROUP_BIT(GROUP_RELEASES)) != 0)
        on |= GROUP_BIT(GROUP_WORKERS);
    w->groups = ((drawn & ~GROUPS_ON_REQUEST) | GROUPS_IN_ALL | on) & ~off;
    if (!group_is_on(w, GROUP_WORKERS))
        w->groups &= ~GROUP_BIT(GROUP_RELEASES);
    /* Both take long, so a run has both only on request. */
    if (group_is_on(w, GROUP_RELEASES))
        w->groups &= on | ~GROUP_BIT(GROUP_LASTING_CUTS);
    if (group_is_on(w, GROUP_LASTING_CUTS))
        w->groups &= on | ~GROUP_BIT(GROUP_RELEASES);
}

bool group_is_on(const struct world *w, enum group group)
{
    return (w->groups & GROUP_BIT(group)) != 0;
}

/* See excuses.h. */
#include "tools/sim/excuses.h"

#include "tools/sim/world.h"

const struct excuse_info excuse_infos[EXCUSES] = {
    [EXCUSE_MACHINE] = {"no trail", "The machine fails"},
    [EXCUSE_EVICTED] = {"evicted alive", "paused or cut off"},
    [EXCUSE_OVERTAKEN] = {"recovery late", "after a takeover"},
    [EXCUSE_BLAMED] = {"blamed", "own C handler crashes"},
    [EXCUSE_COMMITS] = {"commits lost", "Lost with the commit that it follows"},
    [EXCUSE_MESSAGES] = {"messages rolled back", "[loses commits](#database-failover)"},
    [EXCUSE_TRANSACTIONS] = {"transactions lost whole", "The transaction is [whole or gone]"},
    [EXCUSE_OLD_OWNER] = {"owner rolled back", "ownership is rolled back"},
    [EXCUSE_CLONE] = {"cloned machine", "Cloned machines share"},
    [EXCUSE_TAKEOVER] = {"takeover in a history", "The machine fails"},
    [EXCUSE_HANDOVER] = {"move interrupted", "interrupts the move"},
    [EXCUSE_CAST_ORDER] = {"cast reordered", "`cast` is in transit"},
    [EXCUSE_REJECTION] = {"rejection unsaved", "before a rejection is saved"},
    [EXCUSE_CUT_CRASH] = {"crash during a cut", "A node's process crashes"},
    [EXCUSE_DEAD_HOLD] = {"wait for a dead guardian", "the wait for a dead guardian"},
    [EXCUSE_STORE_CLOCK] = {"database clock", "or its clock steps"},
    [EXCUSE_UNREADABLE] = {"rows unreadable", "rows cannot be read"},
    [EXCUSE_OWNER_CLOCK] = {"owner's clock ahead", "the previous owner's clock"},
};

bool excuse_if(struct world *w, enum excuse excuse, bool applies)
{
    w->stats.excused[excuse] += applies;
    return applies;
}

bool excuse_too_many_undecided(uint64_t undecided, uint64_t histories)
{
    return undecided * 100 > histories * 2;
}

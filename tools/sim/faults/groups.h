/* Groups of faults and of work that a scenario may have or not, beside what faults.c always draws
 * from. Each can be switched off for all scenarios: troupe-sim --NAME off. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_GROUPS_H
#define TROUPE_TOOLS_SIM_FAULTS_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

enum group {
    GROUP_SLOW_LOADS,   /* reads of the store are answered after seconds */
    GROUP_STORE_DOUBTS, /* some kinds of the store's requests end as unknown, or come to nothing */
    GROUP_LINK_BREAKS,  /* links between nodes break under requests, which may arrive later */
    GROUP_EVICTIONS,    /* nodes keep few entities in memory */
    GROUP_LETTERS,      /* entities write to each other */
    GROUP_BATCHES,      /* requests with many calls, some of them twice */
    GROUP_STOPS,        /* entities that stop after a call */
    GROUP_KINDS,        /* nodes that lack a kind */
    GROUP_DEPOSED,      /* a store that has failed over lives on where it was … */
    GROUP_UNTOLD,       /* … and to some nodes nothing tells it but other nodes */
    GROUP_WIPES,        /* entities that are deleted, and handlers that crash */
    GROUP_TRAPS,        /* entities whose callbacks end the process */
    GROUP_PLANS,        /* entities with reminders, and durable messages to each other */
    GROUP_TOPICS,       /* entities that are watched, and views */
    GROUP_KEEPERS,      /* entities with a map, which are taken and given back */
    GROUP_TRAIL,        /* nodes have a trail, and a crash recovery follows each death */
    GROUP_WORKERS,      /* most kinds run in workers: see workers/processes.h */
    GROUP_LASTING_CUTS, /* a cut during which calls must succeed: see lasting_cuts.h */
    GROUP_RELEASES,     /* the workers' code changes: see workers/releases.h */
    GROUP_TASKS,        /* entities start tasks: see tasks/README.md */
    GROUP_COLLECTIONS,  /* entities with tables and logs: see journals/README.md */
    GROUP_TRANSACTIONS, /* money moves in transactions: see wallets/README.md */
    GROUP_COMBINED,     /* the same entities use every feature: see combined/README.md */
    GROUPS,
};

struct group_info {
    const char *name, *what;
};

#define GROUP_BIT(group) (UINT64_C(1) << (group))

/* Those that need the simulator's own kinds. */
#define GROUPS_OF_OWN_KINDS                                                                        \
    (GROUP_BIT(GROUP_LASTING_CUTS) | GROUP_BIT(GROUP_LETTERS) | GROUP_BIT(GROUP_BATCHES) |         \
     GROUP_BIT(GROUP_KINDS) | GROUP_BIT(GROUP_STOPS) | GROUP_BIT(GROUP_WIPES) |                    \
     GROUP_BIT(GROUP_TRAPS) | GROUP_BIT(GROUP_PLANS) | GROUP_BIT(GROUP_TOPICS) |                   \
     GROUP_BIT(GROUP_KEEPERS) | GROUP_BIT(GROUP_WORKERS) | GROUP_BIT(GROUP_TASKS) |                \
     GROUP_BIT(GROUP_COLLECTIONS) | GROUP_BIT(GROUP_TRANSACTIONS) | GROUP_BIT(GROUP_COMBINED))

/* Groups that a scenario has only if they are asked for. A map has every node look for changes ten
 * times a second, which makes scenarios slower. */
#define GROUPS_ON_REQUEST GROUP_BIT(GROUP_KEEPERS)

/* Groups that half of the scenarios have, not three in four: kinds in C need their share, too. */
#define GROUPS_IN_HALF                                                                             \
    (GROUP_BIT(GROUP_WORKERS) | GROUP_BIT(GROUP_LASTING_CUTS) | GROUP_BIT(GROUP_RELEASES) |        \
     GROUP_BIT(GROUP_TASKS) | GROUP_BIT(GROUP_COLLECTIONS) | GROUP_BIT(GROUP_TRANSACTIONS))

/* Groups that make calls fail even in the quiet phase. A run without faults lacks them. */
#define GROUPS_NEVER_QUIET (GROUP_BIT(GROUP_EVICTIONS) | GROUP_BIT(GROUP_LASTING_CUTS))

/* Groups that every run has unless they are turned off. */
#define GROUPS_IN_ALL GROUP_BIT(GROUP_TOPICS)

extern const struct group_info group_infos[GROUPS];

struct world;
/* Which of them this scenario has. Bits of those that every scenario has, and that none has. */
void groups_draw(struct world *w, uint64_t on, uint64_t off);
bool group_is_on(const struct world *w, enum group group);

#endif

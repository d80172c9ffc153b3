/* The reasons for which the judge waives a check. Each needs a row in docs/guarantees.md. */
#ifndef TROUPE_TOOLS_SIM_EXCUSES_H
#define TROUPE_TOOLS_SIM_EXCUSES_H

#include <stdbool.h>
#include <stdint.h>

enum excuse {
    EXCUSE_MACHINE,
    EXCUSE_EVICTED,
    EXCUSE_OVERTAKEN,
    EXCUSE_BLAMED,
    EXCUSE_COMMITS,
    EXCUSE_MESSAGES,
    EXCUSE_TRANSACTIONS,
    EXCUSE_OLD_OWNER,
    EXCUSE_CLONE,
    EXCUSE_TAKEOVER,
    EXCUSE_HANDOVER,
    EXCUSE_CAST_ORDER,
    EXCUSE_REJECTION,
    EXCUSE_CUT_CRASH,
    EXCUSE_DEAD_HOLD,
    EXCUSE_STORE_CLOCK,
    EXCUSE_UNREADABLE,
    EXCUSE_OWNER_CLOCK,
    EXCUSES,
};

struct excuse_info {
    const char *name;
    const char *row; /* text of a table row in docs/guarantees.md */
};

extern const struct excuse_info excuse_infos[EXCUSES];

struct world;
/* Counts the excuse if it applies. Returns `applies`. */
bool excuse_if(struct world *w, enum excuse excuse, bool applies);
/* Returns whether more than 2 % of the histories have no verdict. */
bool excuse_too_many_undecided(uint64_t undecided, uint64_t histories);

#endif

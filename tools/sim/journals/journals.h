/* The workload and the checks of GROUP_COLLECTIONS: see README.md. Without that group, the
 * functions do nothing. */
#ifndef TROUPE_TOOLS_SIM_JOURNALS_JOURNALS_H
#define TROUPE_TOOLS_SIM_JOURNALS_JOURNALS_H

#include "tools/sim/workers/script.h"
#include "tools/sim/world.h"

extern const struct troupe_kind journal_kind;
enum script_outcome journal_script(struct script_call *c);

void journals_open(struct world *w);
void journals_close(struct world *w);
/* Adds the kind to a node's configuration. */
void journals_configure(struct world *w, struct runtime_config *config);
/* Returns whether half of the clients have just been served. Requires the group. */
bool journals_are_busy(const struct world *w);
/* Notes a lossy failover, and may strike an owner. */
void journals_fail_over(struct world *w);

/* Notes what the store has before a save. */
void journals_saving(struct world *w, const struct store_save *save);
/* Checks the store after a request has taken effect. */
void journals_committed(struct world *w, const struct store_request *request);
/* Checks a reply that leaves the entity's owner. */
void journals_answered(const struct run *run, const struct store_key *key);
/* Waits until all clients are served, all changes are applied and all garbage is gone. */
void journals_settle(struct world *w);

#endif

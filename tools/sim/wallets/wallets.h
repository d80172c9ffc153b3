/* The workload and the checks of GROUP_TRANSACTIONS: see README.md. Without that group, the
 * functions do nothing. */
#ifndef TROUPE_TOOLS_SIM_WALLETS_WALLETS_H
#define TROUPE_TOOLS_SIM_WALLETS_WALLETS_H

#include "tools/sim/workers/script.h"
#include "tools/sim/world.h"

extern const struct troupe_kind wallet_kind, wallet_script_kind;
enum script_outcome wallet_script(struct script_call *c);

void wallets_open(struct world *w);
void wallets_close(struct world *w);
/* Adds the kind to a node's configuration. */
void wallets_configure(struct world *w, struct runtime_config *config);
/* Returns the ID and the partition of a wallet for a fault to aim at. Requires the group. */
const char *wallets_draw_target(struct world *w, uint32_t *partition_id);
/* Returns the ID of a wallet that the mapped tables are to refuse for a while, or NULL. */
const char *wallets_draw_refused(struct world *w);

/* Checks the store after a request has taken effect. */
void wallets_committed(struct world *w, const struct store_request *request);
/* Checks the store after a failover that has lost commits. */
void wallets_fail_over(struct world *w);
/* Checks a state that goes to a trail. */
void wallets_recorded(struct world *w, const struct store_key *key, struct troupe_bytes state);
/* Runs the workload in the calm, lets it come to rest, and checks what is left. */
void wallets_settle(struct world *w);

#endif

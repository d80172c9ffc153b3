/* The workload and the checks of GROUP_COMBINED: see README.md. Without that group, the functions
 * do nothing. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_COMBINED_H
#define TROUPE_TOOLS_SIM_COMBINED_COMBINED_H

#include "tools/sim/workers/script.h"
#include "tools/sim/world.h"

/* All methods run the order that their request names. They differ only in their declarations. */
enum member_method {
    MEMBER_READ,
    MEMBER_SOON,
    MEMBER_DURABLE,
    MEMBER_TRANSACTION,
    MEMBER_ASK, /* durable; it may wait for an answer, so a worker gets it in no batch */
    MEMBER_METHODS,
};

extern const struct troupe_kind member_kind;
/* Runs a call of member_kind in a scripted worker. */
enum script_outcome member_script(struct script_call *c);
/* Returns the roles of a caller, given as JSON, in the call's state. */
struct script_roles member_script_roles(const struct script_call *c, struct troupe_bytes caller);

void combined_open(struct world *w);
void combined_close(struct world *w);
/* Adds the kind and a task-grace to the configuration of a starting node. */
void combined_configure(struct world *w, uint32_t node, struct runtime_config *config);
/* Prints the workload's line of a run's summary. */
void combined_print(const struct world *w);

/* Acts as an ACL that exempts all clients but the guests from the members' policy. */
void combined_authorize(struct runtime_request *r);
/* Returns the extra time that the answer to a node's request takes. */
uint64_t combined_answer_delay_ns(struct world *w, const struct rpc_request *rpc);

/* Checks the store after a request has taken effect. */
void combined_committed(struct world *w, const struct run *run,
                        const struct store_request *request);
/* Returns whether the clients are being served, so that a failover would lose commits. Requires the
 * group. */
bool combined_is_busy(const struct world *w);
/* Adds transactions and a fault to a failover that will come in lag_ns. */
void combined_before_failover(struct world *w, uint64_t lag_ns);
/* Checks the store after a failover that has lost commits. */
void combined_fail_over(struct world *w);
/* Notes the steps of a row whose commit the store is about to report. */
void combined_heard(const struct run *owner, const struct store_row *row);
/* Notes that this commit is confirmed (../commits.h). */
void combined_confirmed(const struct run *owner, const struct store_key *key);
/* Runs a transaction from each entity to all others. Returns why one did not commit, or NULL. */
const char *combined_probe_cut(struct world *w);
/* Stops the clients, and waits until everything that must take effect has done so. */
void combined_settle(struct world *w);
/* Starts long tasks, injects one more fault, and checks their leases. */
void combined_test_leases(struct world *w);
/* Grants and revokes an inherited role while the members are otherwise idle. */
void combined_test_revocation(struct world *w);

/* ---- the code of a task process ---- */

struct process;

/* Sends the process's `hello`. The result lives until the end of the run. */
struct member_tasks *member_tasks_start(struct run *run, struct process *process);
/* Handles a frame from the node. Returns false if it is not about attempts. */
bool member_tasks_read(struct member_tasks *tasks, struct troupe_bytes frame);

#endif

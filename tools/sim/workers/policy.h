/* A scripted worker's part in the members' policy (docs/reference/worker-protocol.md). */
#ifndef TROUPE_TOOLS_SIM_WORKERS_POLICY_H
#define TROUPE_TOOLS_SIM_WORKERS_POLICY_H

#include "tools/sim/workers/script.h"

/* Writes a comma and the member `policy` of a kind's declaration. */
void script_declare_policy(struct json_text *t, const struct troupe_kind *def);
/* Runs a call of a kind that has a policy. */
enum script_outcome script_run_with_policy(const struct script_kind *k, struct script_call *c);

#endif

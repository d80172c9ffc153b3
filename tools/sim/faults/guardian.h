/* A guardian for the simulator, as a node has one (node/shell/guardian/guardian.h): an author's
 * kinds are C, and may end the process that runs them, or never return. The scenarios are told in a
 * process of their own, and this one says in which entity's callback that happened. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_GUARDIAN_H
#define TROUPE_TOOLS_SIM_FAULTS_GUARDIAN_H

#include "tools/sim/workloads/plugin.h"

enum { GUARDIAN_CALLBACK_S = 10 }; /* a callback that takes longer never returns */

/* What `tell` returns; or 1, when it did not come to its end, and that is printed, too. argv: of
 * the program. */
int guardian_run(const struct plugin *plugin, int (*tell)(void *data), void *data, char **argv);

#endif

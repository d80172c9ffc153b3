/* The two processes of a burial (crash_recovery.h). Each opens the store, and ends the process. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_CRASH_RECOVERY_PROCESS_H
#define TROUPE_NODE_SHELL_GUARDIAN_CRASH_RECOVERY_PROCESS_H

#include "node/shell/guardian/crash_recovery.h"

/* Exit codes of burial__write_trail are this, plus the enum estate_outcome. */
enum { BURIAL_EXIT_FIRST = 100 };

/* Writes the dead trail, for as long as that takes, and logs what is written and what is lost. */
_Noreturn void burial__write_trail(const struct burial *b);
/* Exits with 0 if the lease is marked as dead. */
_Noreturn void burial__mark_dead(const struct config *config, uint64_t generation,
                                 const struct store_death *death);

#endif

/* The mutants of collections. The one of the worker is in journals/script.c. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_ENTRIES_H
#define TROUPE_TOOLS_SIM_MUTANTS_ENTRIES_H

#include "tools/sim/world.h"

void mutant_entries_open(enum mutant mutant);
/* Executes the request, and mistreats a row with a section if the store skips it. */
void mutant_entries_execute(struct world *w, struct store_request *request);

#endif

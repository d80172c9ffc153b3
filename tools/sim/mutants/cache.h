/* The mutants of the cache of entries. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_CACHE_H
#define TROUPE_TOOLS_SIM_MUTANTS_CACHE_H

#include "tools/sim/world.h"

void mutant_cache_open(enum mutant mutant);

#endif

/* A counter as a typed kind, whose state is a message, and the same written by hand: what comfort
 * costs. */
#ifndef TROUPE_TOOLS_BENCH_CASES_TALLY_H
#define TROUPE_TOOLS_BENCH_CASES_TALLY_H

#include "troupe/entity.h"

/* Method `incr`, with a Counter__IncrRequest. They have the same name, for runtimes of their own:
 * so the same entities lie in the same places. */
extern const struct troupe_kind tally_typed, tally_by_hand;

#endif

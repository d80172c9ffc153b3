/* tests/sim/fixtures/clerk.h as a plug-in. */
#include "tests/sim/fixtures/clerk.h"

TROUPE_PLUGIN("clerk", "1", &clerk_kind)

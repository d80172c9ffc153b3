/* Gives a world the limits that apply with `backlog-max = 0`, and beside nodes before 0.5. */
#ifndef TROUPE_TESTS_UNIT_SDK_TESTKIT_ROW_LIMITS_H
#define TROUPE_TESTS_UNIT_SDK_TESTKIT_ROW_LIMITS_H

#include "troupe/test.h"

/* Affects only the nodes that run now. */
void use_row_limits(struct world *w);

#endif

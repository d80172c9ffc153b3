#include "common/base/sm.h"

#include <stdio.h>

#include "common/base/invariant.h"

void sm_refuse(const struct sm_state *from, const struct sm_state *to)
{
    char text[128];
    snprintf(text, sizeof text, "a move from '%s' to '%s' is allowed", from->name, to->name);
    invariant_failed(__FILE__, __LINE__, __func__, text);
}

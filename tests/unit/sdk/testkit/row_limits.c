/* See row_limits.h. */
#include "row_limits.h"

#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

void use_row_limits(struct world *w)
{
    for (size_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        if (w->p->t.nodes[n].rt != NULL)
            w->p->t.nodes[n].rt->self.config.backlog.is_off = true;
    }
}

/* See traces.h. */
#include "tools/sim/mutants/traces.h"

#include "node/workers/entity/invocation.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_traces_open(enum mutant mutant)
{
    is = mutant;
}

WRAP(void, invocations__answered,
     (void *entities, struct invocation *r, struct invocation_result *results, uint32_t n))
{
    for (uint32_t i = 1; is == MUTANT_FIRST_TRACE && i < n && results[0].span.len > 0; i++)
        results[i].span = results[0].span;
    __real_invocations__answered(entities, r, results, n);
}

/* Only a send that is being loaded is not staged. */
WRAP(struct plan_send *, plans__new_send,
     (struct plans * p, const struct plan_message *m, bool staged))
{
    struct plan_send *s = __real_plans__new_send(p, m, staged);
    if (is == MUTANT_TRACE_NOT_LOADED && s != NULL && !staged)
        s->trace.relation = TRACE_NONE;
    return s;
}

/* Checks that work carries the trace of its own cause.
 *
 * An order's number decides whether its client sends a trace, and whether its worker and its task
 * make spans. So the tree of orders gives the exact context of every run, whatever the faults. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_TRACES_H
#define TROUPE_TOOLS_SIM_COMBINED_TRACES_H

#include "tools/sim/combined/model.h"

/* Gives the client's request, or its only call, the order's trace. */
void traces__sign(struct rpc_request *rpc, const struct order *o, struct arena *arena);
/* Returns the context that the order's effects inherit. */
struct trace_context traces__passed_on(const struct world *w, const struct order *o);

/* Checks the trace, `via` and sender that a worker gets, and sets c->span. */
void traces__run_in_worker(struct script_call *c, const struct order *o);
/* Checks the trace of a run of the order, or of the report of its refusal. */
void traces__check_in_worker(const struct script_call *c, const struct order *o);
/* Does the same in C, where it also applies to the handler of the order's reply. */
void traces__check_in_c(struct troupe_ctx *ctx, const struct order *o);

/* Checks the JSON of an attempt of the task that causes the order. */
void traces__check_task(struct world *w, const struct order *o, struct troupe_bytes task);
/* Writes that attempt's span, or "". */
void traces__task_span(const struct world *w, const struct order *o, char text[TRACE_BYTES]);

#endif

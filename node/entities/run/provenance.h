/* Says what has caused a callback, and what the work that it starts inherits.
 *
 * The node makes no spans. While a callback runs, effects.trace has the context of its cause, or
 * the span that its worker has returned. Letters, participants, plans and timers copy that context.
 */
#ifndef TROUPE_NODE_ENTITIES_RUN_PROVENANCE_H
#define TROUPE_NODE_ENTITIES_RUN_PROVENANCE_H

#include "node/entities/entities_impl.h"

enum {
    SENDER_BYTES_MAX = NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX,
    TRACE_WAIT_MS_MAX = 3600000,
};

struct provenance {
    const char *via, *method;   /* never NULL; "" if the callback has no message and no `info` */
    struct troupe_bytes sender; /* "kind/id", or empty */
    struct troupe_bytes trace;  /* a valid traceparent, or empty; the worker's span if any */
};

/* Describes the running callback. The bytes are valid until its message is answered or its context
 * is closed. */
struct provenance provenance__of(struct troupe_ctx *ctx);
const char *provenance__via_name(enum rpc_via via);

/* Writes "kind/id" into `room`, and returns it. */
struct troupe_bytes provenance__name(struct troupe_bytes kind, struct troupe_bytes id,
                                     uint8_t room[SENDER_BYTES_MAX]);
/* Returns the entity's name for a call to the kind `to`, or no bytes for a kind in C, which cannot
 * read it. A kind's own policy needs the name, because it admits an entity's calls to itself. */
static inline struct troupe_bytes provenance__sender(const struct entities *es,
                                                     const struct entity *e, const struct kind *to,
                                                     uint8_t room[SENDER_BYTES_MAX])
{
    if (to->worker == NULL && !(to->is_protected && to == &es->kinds->all[e->kind]))
        return troupe_bytes(NULL, 0);
    return provenance__name(es->kinds->all[e->kind].name, troupe_bytes(e->id, e->id_len), room);
}

/* Returns the context for a send, task or call that the callback starts. */
static inline struct trace_context provenance__trace(const struct troupe_ctx *ctx)
{
    struct troupe_bytes current = trace_current(ctx->es->fx);
    return current.len == 0 ? (struct trace_context){0} : trace_parse(current);
}
/* Returns the context for a reminder or timer. It is a link if the trace might otherwise not end.
 */
struct trace_context provenance__trace_after(const struct troupe_ctx *ctx, uint64_t wait_ms,
                                             bool repeats);

#endif

/* See traces.h. */
#include "tools/sim/combined/traces.h"

#include "node/entities/run/provenance.h"
#include "tools/sim/json.h"

enum span_maker { BY_CLIENT = 1, BY_METHOD, BY_TASK };

static const struct trace_context none;

/* ---- the model ---- */

static struct trace_context new_span(struct trace_context parent, const struct order *o,
                                     enum span_maker maker)
{
    struct trace_context span = parent;
    const uint32_t id[] = {o->number, maker};
    if (parent.relation != TRACE_PARENT) {
        span = (struct trace_context){.relation = TRACE_PARENT, .flags = o->number % 5 != 0};
        memcpy(span.trace_id, id, sizeof id);
    }
    memcpy(span.span_id, id, sizeof id);
    return span;
}

static struct trace_context of_client(const struct order *o)
{
    const struct order *first = o->transaction != NULL ? o->transaction : o;
    return first->number % 4 == 0 ? none : new_span(none, first, BY_CLIENT);
}

static bool method_makes_span(const struct world *w, const struct order *o)
{
    return group_is_on(w, GROUP_WORKERS) && o->number % 7 < 4;
}

static bool task_makes_span(const struct order *o)
{
    return order_is_via(o, EFFECT_TASK) && o->number % 2 == 0;
}

static struct trace_context incoming(const struct world *w, const struct order *o)
{
    if (o->parent == NULL)
        return of_client(o);
    struct trace_context trace = traces__passed_on(w, o->parent);
    if (trace.relation != TRACE_NONE && o->via == EFFECT_REMINDER &&
        order_is_via(o->parent, EFFECT_REMINDER))
        trace.relation = TRACE_LINK;
    return task_makes_span(o) ? new_span(trace, o, BY_TASK) : trace;
}

struct trace_context traces__passed_on(const struct world *w, const struct order *o)
{
    struct trace_context trace = incoming(w, o);
    if (method_makes_span(w, o))
        return new_span(trace, o, BY_METHOD);
    return trace.relation == TRACE_PARENT ? trace : none;
}

/* Returns "" if no entity has made a call. */
static const char *via_of(const struct order *o)
{
    static const char *const names[EFFECTS] = {[EFFECT_ALSO] = "also",
                                               [EFFECT_ASK] = "ask",
                                               [EFFECT_CAST] = "cast",
                                               [EFFECT_NUDGE] = "cast"};
    if (order_is(o, CHILD_SENT))
        return "send";
    return o->parent == NULL || names[o->via] == NULL ? "" : names[o->via];
}

/* ---- the checks ---- */

static void compare(struct world *w, const struct order *o, const char *what,
                    struct troupe_bytes seen, const char *expected)
{
    if (!troupe_bytes_equal(seen, troupe_bytes_of(expected)))
        combined__fail(w, o, "its %s is \"%.*s\", expected \"%s\"", what, (int)seen.len,
                       seen.len == 0 ? "" : (const char *)seen.data, expected);
}

static struct troupe_bytes optional_string(struct troupe_bytes json, const char *name)
{
    return sim_json_member(json, name).len == 0 ? troupe_bytes(NULL, 0)
                                                : sim_json_string(json, name);
}

static void check_json(struct world *w, const struct order *o, struct troupe_bytes json,
                       struct trace_context expected)
{
    char text[TRACE_BYTES];
    trace_format(&expected, text);
    compare(w, o, "trace", optional_string(json, "trace"),
            expected.relation == TRACE_PARENT ? text : "");
    compare(w, o, "link", optional_string(json, "link"),
            expected.relation == TRACE_LINK ? text : "");
}

void traces__sign(struct rpc_request *rpc, const struct order *o, struct arena *arena)
{
    char text[TRACE_BYTES];
    const struct trace_context trace = of_client(o);
    *(o->number % 2 == 0 ? &rpc->traceparent : &rpc->calls[0].trace) =
        arena_copy(arena, trace_format(&trace, text));
    rpc->calls[0].via = RPC_VIA_TASK; /* the nodes must ignore both */
    rpc->calls[0].sender_name = troupe_bytes_of("member/forged");
}

void traces__check_in_worker(const struct script_call *c, const struct order *o)
{
    check_json(c->w, o, c->extra, incoming(c->w, o));
}

void traces__run_in_worker(struct script_call *c, const struct order *o)
{
    const char *via = via_of(o);
    traces__check_in_worker(c, o);
    compare(c->w, o, "via", optional_string(c->extra, "via"), via);
    compare(c->w, o, "sender", optional_string(c->extra, "sender"),
            o->parent == NULL || via[0] == '\0'
                ? ""
                : arena_printf(c->arena, "member/%s", o->parent->member->id));
    const struct trace_context span =
        method_makes_span(c->w, o) ? traces__passed_on(c->w, o) : none;
    trace_format(&span, c->span);
}

void traces__check_in_c(struct troupe_ctx *ctx, const struct order *o)
{
    struct world *w = combined__world();
    const struct trace_context expected = traces__passed_on(w, o);
    char text[TRACE_BYTES];
    trace_format(&expected, text);
    compare(w, o, "trace", provenance__of(ctx).trace, text);
}

void traces__check_task(struct world *w, const struct order *o, struct troupe_bytes task)
{
    check_json(w, o, task, traces__passed_on(w, o->parent));
}

void traces__task_span(const struct world *w, const struct order *o, char text[TRACE_BYTES])
{
    const struct trace_context span = task_makes_span(o) ? incoming(w, o) : none;
    trace_format(&span, text);
}

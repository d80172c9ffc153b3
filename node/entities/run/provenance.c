/* See provenance.h. */
#include "node/entities/run/provenance.h"

const char *provenance__via_name(enum rpc_via via)
{
    static const char *const names[] = {
        [RPC_VIA_CALL] = "call", [RPC_VIA_ASK] = "ask",   [RPC_VIA_CAST] = "cast",
        [RPC_VIA_SEND] = "send", [RPC_VIA_ALSO] = "also", [RPC_VIA_TASK] = "task"};
    return names[via];
}

/* A worker gets a task's outcome as a reminder that names the task. */
static bool is_outcome(const struct troupe_info *info)
{
    return info->type == TROUPE_INFO_TASK ||
           (info->type == TROUPE_INFO_REMINDER && info->method[0] != '\0');
}

static const char *via_of_info(const struct troupe_info *info)
{
    switch (info->type) {
    case TROUPE_INFO_TIMER:
        return "timer";
    case TROUPE_INFO_REMINDER:
    case TROUPE_INFO_TASK:
        return is_outcome(info) ? "done" : "reminder";
    case TROUPE_INFO_SENT:
        return "sent";
    case TROUPE_INFO_EVENT:
        return "event";
    case TROUPE_INFO_WATCHERS:
        return "watchers";
    case TROUPE_INFO_ENTRIES:
        return "entries";
    case TROUPE_INFO_TAKEN:
        return "taken";
    case TROUPE_INFO_REREAD:
        return "reread";
    case TROUPE_INFO_REPLY:
        break;
    }
    return "reply";
}

/* A callback without a method is named after their type. */
static const char *method_of_info(struct troupe_ctx *ctx)
{
    const struct troupe_info *info = ctx->info;
    if (ctx->kind->worker == NULL || !info__is_timed(info) || info->name[0] == '\0')
        return via_of_info(info);
    struct troupe_bytes method = arena_copy(&ctx->es->scratch, info__timed_method(info));
    return method.data == NULL ? "" : (const char *)method.data;
}

struct provenance provenance__of(struct troupe_ctx *ctx)
{
    struct provenance p = {.via = "", .method = "", .trace = trace_current(ctx->es->fx)};
    if (ctx->m != NULL) {
        p.via = provenance__via_name(message_via(ctx->m));
        p.method = kind_method_name(ctx->kind, ctx->m->method);
        p.sender = message_sender(ctx->m);
    } else if (ctx->info != NULL) {
        const char *todo = invocations__todo_name(ctx->es, ctx->e);
        p.via = todo != NULL ? todo : via_of_info(ctx->info);
        p.method = todo != NULL ? todo : method_of_info(ctx);
    }
    return p;
}

struct troupe_bytes provenance__name(struct troupe_bytes kind, struct troupe_bytes id,
                                     uint8_t room[SENDER_BYTES_MAX])
{
    INVARIANT(kind.len + 1 + id.len <= SENDER_BYTES_MAX);
    memcpy(room, kind.data, kind.len);
    room[kind.len] = '/';
    memcpy(room + kind.len + 1, id.data, id.len);
    return troupe_bytes(room, kind.len + 1 + id.len);
}

struct trace_context provenance__trace_after(const struct troupe_ctx *ctx, uint64_t wait_ms,
                                             bool repeats)
{
    struct trace_context trace = provenance__trace(ctx);
    bool is_chained = ctx->info != NULL && info__is_timed(ctx->info) && !is_outcome(ctx->info);
    if (trace.relation != TRACE_NONE && (repeats || is_chained || wait_ms > TRACE_WAIT_MS_MAX))
        trace.relation = TRACE_LINK;
    return trace;
}

/* troupe_also: a callback adds a call to its transaction. See locks.h. */
#include "common/base/query_name.h"
#include "node/entities/run/provenance.h"
#include "node/transactions/entity/locks_impl.h"

enum { ADDED_MAX = RPC_TRANSACTION_CALLS_MAX - 1 };

/* A callback that ignores the error must not commit a part of what it meant to do. */
static int refuse(struct troupe_ctx *ctx, int rc, const char *why)
{
    if (ctx->participant != NULL)
        locks__spoil(ctx, rc == TROUPE_EINVAL ? TROUPE_INTERNAL : TROUPE_RESOURCE_EXHAUSTED, why);
    return api__refuse(ctx, rc, "troupe_also", why);
}

static bool may_add(const struct troupe_ctx *ctx)
{
    const struct message *m = ctx->m;
    if (ctx->participant == NULL || !ctx->callable || ctx->barred != 0)
        return false;
    if (m == NULL)
        return ctx->kind->worker != NULL || ctx->kind->def->reminders_are_transactions;
    unsigned flags = ctx->kind->def->methods[m->method].flags;
    return (flags & TROUPE_METHOD_READ) == 0 &&
           (ctx->kind->worker != NULL || (flags & TROUPE_METHOD_TRANSACTION) != 0);
}

static bool add(struct participant *p, struct rpc_call call)
{
    if (p->added == NULL)
        p->added = arena_alloc(p->arena, ADDED_MAX * sizeof *p->added);
    if (p->added == NULL || !rpc_call_copy(p->arena, &call))
        return false;
    p->added[p->added_n++] = call;
    return true;
}

int troupe_also(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                const char *method, struct troupe_bytes payload)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = id,
                            .method = troupe_bytes_of(method),
                            .payload = payload};
    const struct kind *k = kinds_named(ctx->es->kinds, call.kind);
    int number = k == NULL ? -1 : kind_method(k, call.method);
    const char *why;
    const struct entities_watch *watch = ctx->es->watch;
    int rc = watch == NULL ? 0 : watch->sends(watch->data, call.kind, id, call.method, number >= 0);
    if (rc != 0) {
        if (ctx->participant != NULL)
            locks__spoil(ctx, TROUPE_RESOURCE_EXHAUSTED, "the test has made troupe_also fail");
        return rc;
    }
    if (!may_add(ctx))
        return refuse(ctx, TROUPE_EINVAL,
                      ctx->kind->worker != NULL
                          ? "`also` works only in methods that write, and in reminders"
                          : "the method needs TROUPE_METHOD_TRANSACTION; for a reminder, the kind "
                            "needs reminders_are_transactions");
    if (number == METHOD_QUERY)
        return refuse(ctx, TROUPE_EINVAL, QUERY_FROM_ENTITY);
    if (number < 0 || method_is_built_in(number))
        return refuse(ctx, TROUPE_EINVAL, API_NO_METHOD);
    if (name_check_id(id, &why) != 0) { /* the handler may have the id from its caller */
        locks__spoil(ctx, TROUPE_INVALID_ARGUMENT, why);
        return refuse(ctx, TROUPE_EINVAL, why);
    }
    if (ctx->participant->added_n == ADDED_MAX)
        return refuse(ctx, TROUPE_ELIMIT, TRANSACTION_TOO_LARGE);
    uint8_t sender[SENDER_BYTES_MAX];
    call.behalf = context__behalf_with_roles(ctx);
    call.trace = trace_current(ctx->es->fx);
    call.sender_name = provenance__sender(ctx->es, ctx->e, k, sender);
    return add(ctx->participant, call) ? 0
                                       : refuse(ctx, TROUPE_ENOMEM, "the node is out of memory");
}

int troupe_also_message(struct troupe_ctx *ctx, const char *kind, const char *id,
                        const char *method, const ProtobufCMessage *message)
{
    struct troupe_bytes payload = troupe_bytes("", 0);
    if (message != NULL)
        payload = pack_message(&ctx->es->scratch, message);
    if (payload.data == NULL)
        return refuse(ctx, TROUPE_ENOMEM, "the node is out of memory");
    return troupe_also(ctx, kind, troupe_bytes_of(id), method, payload);
}

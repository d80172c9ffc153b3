/* A function of troupe/entity.h refuses a callback. Its result is all that the callback is told,
 * and may be ignored; so the log says why, and a test of kinds hears of it. */
#include "node/entities/entities_impl.h"

enum { TOLD_S = 60 }; /* of each kind, that long at least between two lines in the log */

int api__refuse(struct troupe_ctx *ctx, int rc, const char *function, const char *why)
{
    struct entities *es = ctx->es;
    struct kind *k = ctx->kind;
    uint64_t now_ns = es->fx->now.mono_ns;
    if (k->worker !=
        NULL) /* workers/entity/limits.c tells the worker, in the words of its language */
        return rc;
    if (k->refusal_told_ns == 0 || now_ns - k->refusal_told_ns >= TOLD_S * NS_PER_S) {
        k->refusal_told_ns = now_ns;
        log_add(es->fx, RUNTIME_WARN, "an entity API call failed", "entity",
                entity__name(es, ctx->e), "function", function, "why", why, NULL);
    }
    return es->watch == NULL ? rc : es->watch->refuses(es->watch->data, rc, function, why);
}

const char *api__why_barred(uint8_t barred)
{
    if ((barred & BAR_PUBLISH) != 0)
        return "while an entity is being taken, it can set reminders but neither send nor publish";
    if ((barred & BAR_CAST) != 0)
        return "while an entity is being reloaded, it can publish but cannot set reminders or send";
    return "start cannot schedule reminders or durable sends: use a handler";
}

int api__refuse_here(struct troupe_ctx *ctx, const char *function)
{
    if (ctx->starts) /* an entity that moves brings along what its first start has done */
        return TROUPE_EINVAL;
    return api__refuse(ctx, TROUPE_EINVAL, function,
                       ctx->callable ? api__why_barred(ctx->barred)
                                     : "not allowed in save or stop");
}

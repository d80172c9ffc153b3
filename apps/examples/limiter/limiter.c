/* A rate limiter. What it keeps may be lost: then a bucket is full again. */
#include "limiter.pb-c.h"
#include "troupe/entity.h"

static enum troupe_outcome take(struct troupe_ctx *ctx, void *state, const void *request)
{
    Limiter__Bucket *bucket = state;
    const Limiter__TakeRequest *r = request;
    if (!(r->per_second > 0) || r->burst == 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "per_second and burst must be above 0");
    uint64_t now_ms = troupe_now_ms(ctx);
    if (now_ms > bucket->at_ms)
        bucket->tokens += (double)(now_ms - bucket->at_ms) / 1000 * r->per_second;
    if (bucket->tokens > r->burst)
        bucket->tokens = r->burst;
    bucket->at_ms = now_ms;
    Limiter__Answer answer = LIMITER__ANSWER__INIT;
    answer.allowed = bucket->tokens >= 1;
    if (answer.allowed)
        bucket->tokens--;
    else
        answer.wait_ms = (1 - bucket->tokens) / r->per_second * 1000;
    troupe_reply_message(ctx, &answer.base);
    return TROUPE_TRANSIENT;
}

static const struct troupe_method methods[] = {
    {"take", &limiter__take_request__descriptor, &limiter__answer__descriptor,
     TROUPE_METHOD_NO_IDS | TROUPE_METHOD_CHECKS_FIRST, take},
};

static const struct troupe_kind limiter = {.name = "limiter",
                                           .methods = methods,
                                           .methods_n = 1,
                                           .state = &limiter__bucket__descriptor,
                                           .state_is_message = true};
TROUPE_PLUGIN("limiter", "1", &limiter)

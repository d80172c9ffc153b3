/* A C kind that sends each request on to the hop with its own id. */
#include "troupe/entity.h"

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    static char nothing;
    (void)ctx, (void)saved, (void)is_new;
    *state = &nothing;
    return 0;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    (void)state, (void)method;
    int error = troupe_send(ctx, "hop", troupe_self_id(ctx), "go", payload, 0);
    return error == 0 ? TROUPE_DURABLE : TROUPE_CRASH;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method methods[] = {{.name = "go"}};
static const struct troupe_kind relay = {.name = "relay",
                                         .methods = methods,
                                         .methods_n = 1,
                                         .start = start,
                                         .call = call,
                                         .save = save,
                                         .stop = stop};

TROUPE_PLUGIN("relay", "1", &relay)

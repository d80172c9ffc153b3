/* A kind that keeps no secret: it has one in its state, logs one, and names one when it crashes.
 * Two crashes have it held back. */
#include <string.h>

#include "troupe/entity.h"

enum { SAY, CRASH, METHODS };

static char secret[] = "planted-state";

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = secret;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof secret);
    if (room != NULL)
        memcpy(room, state, sizeof secret);
    return room == NULL ? -1 : 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    (void)state, (void)payload;
    if (method == CRASH)
        return troupe_crash(ctx, "planted-reason");
    troupe_log(ctx, TROUPE_LOG_DEBUG, "planted-whisper");
    troupe_log(ctx, TROUPE_LOG_INFO, "planted-words");
    return TROUPE_DURABLE;
}

static const struct troupe_method methods[METHODS] = {
    [SAY] = {.name = "say"}, [CRASH] = {.name = "crash"}};

static const struct troupe_kind blab = {.name = "blab",
                                        .methods = methods,
                                        .methods_n = METHODS,
                                        .breaker_entities = 2,
                                        .start = start,
                                        .call = call,
                                        .save = save,
                                        .stop = stop};

static const struct troupe_kind *const kinds[] = {&blab};
static const struct troupe_plugin plugin = {
    .abi = TROUPE_ENTITY_ABI, .name = "blab", .version = "1.0", .kinds = kinds, .kinds_n = 1};

const struct troupe_plugin *troupe_plugin(void)
{
    return &plugin;
}

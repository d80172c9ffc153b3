/* See post.h. */
#include "tools/sim/workloads/post.h"

#include <stdlib.h>
#include <string.h>

static int post_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)is_new;
    uint64_t *n = calloc(1, sizeof *n);
    if (n == NULL || (saved.len != 0 && saved.len != sizeof *n)) {
        free(n);
        return -1;
    }
    if (saved.len > 0)
        memcpy(n, saved.data, sizeof *n);
    *state = n;
    return troupe_view_set(ctx, troupe_bytes(n, sizeof *n));
}

static enum troupe_outcome post_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    (void)method;
    (void)payload;
    uint64_t *n = state;
    struct troupe_bytes number = troupe_bytes(n, sizeof *n);
    ++*n;
    TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, number) == 0 && troupe_view_set(ctx, number) == 0);
    troupe_reply(ctx, number);
    return TROUPE_DURABLE;
}

static int post_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(uint64_t));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(uint64_t));
    return 0;
}

static void post_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[] = {{.name = "put", .flags = TROUPE_METHOD_DURABLE}};

const struct troupe_kind post_kind = {
    .name = "post",
    .methods = methods,
    .methods_n = 1,
    .options = {.idle_timeout_ms = 10000},
    .start = post_start,
    .call = post_call,
    .save = post_save,
    .stop = post_stop,
};

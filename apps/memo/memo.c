/* A kind for the benchmark `remember`: a number that grows durably, by calls, reminders and
 * messages of others. Each request is a number, too: 8 bytes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "troupe/entity.h"

enum { KEEP, REMIND, TELL, LOOK };

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    uint64_t *number = state, value = 0;
    char id[24];
    if (payload.len == sizeof value)
        memcpy(&value, payload.data, sizeof value);
    if (method == LOOK) {
        troupe_reply(ctx, troupe_bytes(number, sizeof *number));
        return TROUPE_UNCHANGED;
    }
    ++*number;
    if (method == REMIND &&
        troupe_remind(ctx, "r", value, 0, TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)) != 0)
        return troupe_crash(ctx, "cannot remind");
    if (method != TELL)
        return TROUPE_DURABLE;
    int len = snprintf(id, sizeof id, "%llu", (unsigned long long)value);
    if (troupe_send(ctx, "memo", troupe_bytes(id, (size_t)len), "keep", troupe_bytes(NULL, 0), 0) ==
        0)
        return TROUPE_DURABLE;
    --*number;
    return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "too many messages are in flight");
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    uint64_t *number = state;
    (void)ctx;
    *number += info->type == TROUPE_INFO_REMINDER;
    return TROUPE_DURABLE;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx;
    uint64_t *number = calloc(1, sizeof *number);
    if (number == NULL || (!is_new && saved.len != sizeof *number)) {
        free(number);
        return -1;
    }
    if (!is_new)
        memcpy(number, saved.data, sizeof *number);
    *state = number;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *to = troupe_buffer_add(out, sizeof(uint64_t));
    if (to == NULL)
        return -1;
    memcpy(to, state, sizeof(uint64_t));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[] = {
    [KEEP] = {.name = "keep"},
    [REMIND] = {.name = "remind"},
    [TELL] = {.name = "tell"},
    [LOOK] = {.name = "look", .flags = TROUPE_METHOD_READ},
};

static const struct troupe_kind memo = {.name = "memo",
                                        .methods = methods,
                                        .methods_n = 4,
                                        .start = start,
                                        .call = call,
                                        .info = info,
                                        .save = save,
                                        .stop = stop};

TROUPE_PLUGIN("memo", "1", &memo)

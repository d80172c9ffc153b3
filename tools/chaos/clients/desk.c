/* See desk.h. */
#include "tools/chaos/clients/desk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct desk {
    size_t n;
    struct desk_entry entries[DESK_ENTRIES_MAX];
};

static int show(struct troupe_ctx *ctx, const struct desk *d)
{
    const struct desk_news news = {.n = d->n};
    return troupe_view_set(ctx, troupe_bytes(&news, sizeof news));
}

static int desk_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)is_new;
    struct desk *d = calloc(1, sizeof *d);
    if (d == NULL || saved.len > sizeof d->entries || saved.len % sizeof d->entries[0] != 0) {
        free(d);
        troupe_crash(ctx, "a saved desk has a length of %zu", saved.len);
        return -1;
    }
    d->n = saved.len / sizeof d->entries[0];
    if (saved.len > 0)
        memcpy(d->entries, saved.data, saved.len);
    *state = d;
    return show(ctx, d);
}

static enum troupe_outcome write_down(struct troupe_ctx *ctx, struct desk *d, uint64_t token,
                                      bool reminded)
{
    if (d->n == DESK_ENTRIES_MAX)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "the desk is full");
    d->entries[d->n++] = (struct desk_entry){.token = token, .reminded = reminded};
    const struct desk_news news = {.n = d->n};
    TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, troupe_bytes(&news, sizeof news)) == 0);
    TROUPE_ENSURE(ctx, show(ctx, d) == 0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome plan(struct troupe_ctx *ctx, size_t method, const struct desk_order *o)
{
    for (uint64_t i = 0; i < o->count; i++) {
        uint64_t token = o->first + i;
        char name[24];
        snprintf(name, sizeof name, "%llu", (unsigned long long)token);
        int rc = method == DESK_MAIL
                     ? troupe_send(ctx, "desk", troupe_bytes_of(o->to), "take",
                                   troupe_bytes(&token, sizeof token), o->after_ms)
                     : troupe_remind(ctx, name, troupe_now_ms(ctx) + o->after_ms, 0,
                                     TROUPE_CATCH_UP_ONCE, troupe_bytes(&token, sizeof token));
        if (rc != 0) /* takes back what it has planned so far */
            return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "cannot be planned (%d)", rc);
    }
    return TROUPE_DURABLE;
}

static enum troupe_outcome desk_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    struct desk *d = state;
    struct desk_order order;
    uint64_t token;
    if (method == DESK_READ) {
        troupe_reply(ctx, troupe_bytes(d->entries, d->n * sizeof d->entries[0]));
        return TROUPE_UNCHANGED;
    }
    if (payload.len != (method == DESK_TAKE ? sizeof token : sizeof order))
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "the payload has %zu bytes", payload.len);
    if (method == DESK_TAKE) {
        memcpy(&token, payload.data, sizeof token);
        return write_down(ctx, d, token, false);
    }
    memcpy(&order, payload.data, sizeof order);
    order.to[sizeof order.to - 1] = '\0';
    if (order.count > DESK_TOKENS_MAX)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "so many tokens cannot be planned");
    return plan(ctx, method, &order);
}

static enum troupe_outcome desk_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    uint64_t token = 0;
    if (info->type != TROUPE_INFO_REMINDER || info->payload.len != sizeof token)
        return TROUPE_UNCHANGED; /* a send was given up: its token is missed in the end */
    memcpy(&token, info->payload.data, sizeof token);
    return write_down(ctx, state, token, true);
}

static int desk_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    const struct desk *d = state;
    size_t len = d->n * sizeof d->entries[0];
    uint8_t *to = troupe_buffer_add(out, len);
    if (to == NULL)
        return -1;
    if (len > 0)
        memcpy(to, d->entries, len);
    return 0;
}

static void desk_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[DESK_METHODS] = {
    [DESK_MAIL] = {.name = "mail", .flags = TROUPE_METHOD_DURABLE},
    [DESK_SCHEDULE] = {.name = "schedule", .flags = TROUPE_METHOD_DURABLE},
    [DESK_TAKE] = {.name = "take", .flags = TROUPE_METHOD_DURABLE},
    [DESK_READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
};

const struct troupe_kind desk_kind = {
    .name = "desk",
    .methods = methods,
    .methods_n = DESK_METHODS,
    .options = {.idle_timeout_ms = 20000},
    .start = desk_start,
    .call = desk_call,
    .info = desk_info,
    .save = desk_save,
    .stop = desk_stop,
};

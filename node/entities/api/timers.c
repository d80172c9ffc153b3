/* Timers of entities, as include/troupe/entity.h offers them: few per entity, so an array will do.
 * They run out in wake.c. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"
#include "node/entities/run/provenance.h"

static const char TOO_MANY[] = "an entity is limited to 1,000 timers: use reminders for more";

static uint32_t find_tag(const struct entity_extra *x, uint64_t tag)
{
    uint32_t i = 0;
    while (i < x->timers_n && (x->timers[i].label != NULL || x->timers[i].tag != tag))
        i++;
    return i;
}

static uint32_t find_name(const struct entity_extra *x, const char *name)
{
    uint32_t i = 0;
    while (i < x->timers_n &&
           (x->timers[i].label == NULL || strcmp(x->timers[i].label->name, name) != 0))
        i++;
    return i;
}

struct entity_timer *timers__named(const struct entity_extra *x, const char *name)
{
    return &x->timers[find_name(x, name)];
}

/* Room for one more. */
static int reserve(struct entity_extra *x)
{
    if (x->timers_n == TIMERS_MAX)
        return TROUPE_ELIMIT;
    if (x->timers_n < x->timers_cap)
        return 0;
    uint32_t cap = x->timers_cap == 0 ? 2 : x->timers_cap * 2;
    struct entity_timer *grown = realloc(x->timers, cap * sizeof *grown);
    if (grown == NULL)
        return TROUPE_ENOMEM;
    x->timers = grown;
    x->timers_cap = cap;
    return 0;
}

/* Sets the timer at i, which may be the place behind the last one. */
static int set(struct troupe_ctx *ctx, uint32_t i, struct entity_timer timer, uint64_t delay_ms)
{
    struct entity_extra *x = ctx->e->extra;
    const uint64_t most_ms = UINT64_C(1) << 40;
    int rc = i < x->timers_n ? 0 : reserve(x);
    if (rc != 0)
        return rc;
    if (i < x->timers_n)
        free(x->timers[i].label);
    else
        x->timers_n++;
    timer.due_ns = ctx->es->fx->now.mono_ns + (delay_ms < most_ms ? delay_ms : most_ms) * NS_PER_MS;
    timer.trace = provenance__trace_after(ctx, delay_ms, false);
    x->timers[i] = timer;
    timers__rearm(ctx->es, ctx->e);
    return 0;
}

static void cancel(struct troupe_ctx *ctx, uint32_t i)
{
    if (i == ctx->e->extra->timers_n)
        return;
    free(timers__take(ctx->e->extra, i).label);
    timers__rearm(ctx->es, ctx->e);
}

int troupe_timer_set(struct troupe_ctx *ctx, uint64_t tag, uint64_t delay_ms)
{
    if (!ctx->callable)
        return api__refuse_here(ctx, __func__);
    struct entity_extra *x = entity__extra(ctx->e);
    if (x == NULL)
        return TROUPE_ENOMEM;
    int rc = set(ctx, find_tag(x, tag), (struct entity_timer){.tag = tag}, delay_ms);
    return rc == TROUPE_ELIMIT ? api__refuse(ctx, rc, __func__, TOO_MANY) : rc;
}

int troupe_timer_set_named(struct troupe_ctx *ctx, const char *name, uint64_t delay_ms,
                           struct troupe_bytes payload)
{
    size_t name_len = strlen(name);
    if (!ctx->callable)
        return api__refuse_here(ctx, __func__);
    if (name_len == 0 || name_len > TIMER_NAME_BYTES_MAX)
        return api__refuse(ctx, TROUPE_EINVAL, __func__, "a timer's name must be 1 to 320 bytes");
    if (payload.len > TIMER_PAYLOAD_BYTES_MAX)
        return api__refuse(ctx, TROUPE_ELIMIT, __func__, "a timer's payload is limited to 4 KiB");
    struct entity_extra *x = entity__extra(ctx->e);
    struct timer_label *label =
        x == NULL ? NULL : timers__new_label(troupe_bytes(name, name_len), payload);
    if (label == NULL)
        return TROUPE_ENOMEM;
    int rc = set(ctx, find_name(x, name), (struct entity_timer){.label = label}, delay_ms);
    if (rc != 0)
        free(label);
    return rc == TROUPE_ELIMIT ? api__refuse(ctx, rc, __func__, TOO_MANY) : rc;
}

void troupe_timer_cancel(struct troupe_ctx *ctx, uint64_t tag)
{
    if (ctx->e->extra != NULL)
        cancel(ctx, find_tag(ctx->e->extra, tag));
}

void troupe_timer_cancel_named(struct troupe_ctx *ctx, const char *name)
{
    if (ctx->e->extra != NULL)
        cancel(ctx, find_name(ctx->e->extra, name));
}

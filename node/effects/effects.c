/* What leaves the node, gathered until the driver takes it: requests to the store, gossip, log
 * lines. And what every part needs of the world: the time, chance, timers. */
#include <stdio.h>
#include <stdlib.h>

#include "node/effects/effects.h"

enum { FRAMES_MAX = 4096 }; /* waiting for the driver; beyond that they are dropped */

enum {
    CLOCK_STEP_MS = 1000, /* a smaller difference between the clocks is jitter */
    PAUSE_MS = 250,       /* a step that is this late follows a pause */
    CATCH_UP_MS = 500,    /* time allowed for reading the input that arrived during a pause */
};

/* SplitMix64 (Steele et al., OOPSLA 2014). */
uint64_t effects_random(struct effects *fx)
{
    uint64_t z = (fx->random += UINT64_C(0x9E3779B97F4A7C15));
    z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
    return z ^ (z >> 31);
}

void effects_seed(struct effects *fx, uint64_t seed)
{
    fx->random = seed;
}

void effects_submit(struct effects *fx, struct store_request *request,
                    struct store_callback *callback)
{
    request->data = callback;
    request->next = NULL;
    *fx->store_tail = request;
    fx->store_tail = &request->next;
    fx->store_out++;
}

uint64_t effects_backoff(struct effects *fx, uint32_t failures)
{
    uint64_t ms = STORE_RETRY_MS_MAX;
    if (failures < 6)
        ms = (uint64_t)STORE_RETRY_MS_MIN << failures;
    ms = ms < STORE_RETRY_MS_MAX ? ms : STORE_RETRY_MS_MAX;
    return (ms + effects_random(fx) % (ms / 2 + 1)) * NS_PER_MS;
}

static void detect_clock_step(struct effects *fx, struct runtime_time now)
{
    int64_t offset_ms = (int64_t)(now.wall_ms - now.mono_ns / NS_PER_MS);
    if (fx->opened_ns == 0)
        fx->clock_steps.offset_ms = offset_ms;
    int64_t step_ms = offset_ms - fx->clock_steps.offset_ms;
    if (step_ms > -CLOCK_STEP_MS && step_ms < CLOCK_STEP_MS)
        return;
    fx->clock_steps.offset_ms = offset_ms;
    fx->clock_steps.sum_ms += step_ms;
    fx->clock_steps.forward_ms += step_ms > 0 ? step_ms : 0;
    fx->clock_steps.last_ms = now.wall_ms;
}

static void detect_pause(struct effects *fx, uint64_t now_ns)
{
    uint64_t due_ns = fx->wake_ns > fx->now.mono_ns ? fx->wake_ns : fx->now.mono_ns;
    if (fx->opened_ns == 0 || now_ns < fx->caught_up_ns || now_ns < due_ns ||
        now_ns - due_ns < PAUSE_MS * NS_PER_MS)
        return;
    fx->paused_ns = fx->now.mono_ns;
    fx->caught_up_ns = now_ns + CATCH_UP_MS * NS_PER_MS;
}

void effects_expect_step(struct effects *fx, uint64_t wake_ns)
{
    fx->wake_ns = wake_ns;
}

uint64_t effects_arrival_ns(const struct effects *fx)
{
    return fx->now.mono_ns < fx->caught_up_ns ? fx->paused_ns : fx->now.mono_ns;
}

void effects_set_time(struct effects *fx, struct runtime_time now)
{
    detect_clock_step(fx, now);
    detect_pause(fx, now.mono_ns);
    /* Two threads may read the clock in one order and step in the other. */
    if (now.mono_ns < fx->now.mono_ns)
        now.mono_ns = fx->now.mono_ns;
    if (fx->opened_ns == 0) {
        fx->opened_ns = now.mono_ns;
        wheel_init(&fx->wheel, now.mono_ns);
    }
    fx->now = now;
    fx->turn.now_ns = now.mono_ns;
}

void frames_push(struct effects *fx, const char *address, const char *node,
                 struct troupe_bytes bytes, uint64_t expires_ns, bool redial)
{
    struct runtime_frame *f = NULL;
    if (address[0] != '\0' && fx->frames_n < FRAMES_MAX)
        f = malloc(sizeof *f + bytes.len);
    if (f == NULL)
        return;
    f->next = NULL;
    f->expires_ns = expires_ns;
    f->redial = redial;
    f->len = (uint32_t)bytes.len;
    snprintf(f->address, sizeof f->address, "%s", address);
    snprintf(f->node, sizeof f->node, "%s", node);
    if (bytes.len > 0)
        memcpy(f->bytes, bytes.data, bytes.len);
    *fx->frames_tail = f;
    fx->frames_tail = &f->next;
    fx->frames_n++;
}

struct runtime_frame *frames_take(struct effects *fx)
{
    struct runtime_frame *all = fx->frames;
    fx->frames = NULL;
    fx->frames_tail = &fx->frames;
    fx->frames_n = 0;
    return all;
}

void effects_init(struct effects *fx)
{
    arena_init(&fx->log.arena, 0, 0);
    fx->frames_tail = &fx->frames;
    fx->store_tail = &fx->store;
    fx->turn.config = &fx->self->config;
}

void effects_close(struct effects *fx)
{
    for (struct runtime_frame *f = fx->frames, *next; f != NULL; f = next) {
        next = f->next;
        free(f);
    }
    arena_close(&fx->log.arena);
    free(fx->log.grown);
    fx->log.grown = NULL;
}

struct store_request *effects_take_store(struct effects *fx)
{
    struct store_request *all = fx->store;
    fx->store = NULL;
    fx->store_tail = &fx->store;
    return all;
}

void effects_answered(struct effects *fx, struct store_request *request)
{
    INVARIANT(fx->store_out > 0);
    fx->store_out--;
    const struct store_callback *callback = request->data;
    callback->done(callback->owner, request);
}

bool effects_store_is_out(const struct effects *fx)
{
    return fx->store_out > 0;
}

/* A kind with durable messages and reminders, for old_data.py, which compiles it with the headers
 * of each release since 0.2. They stay pending while the file `closed` exists. The state is a text
 * with one letter for each message and reminder that has arrived. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "troupe/entity.h"
#include "troupe/error.h"

enum { FILL, TAKE, READ };
enum { LETTERS = 26, AGAIN_MS = 1000 };

struct relay {
    uint8_t letters[4 * LETTERS];
    size_t len;
};

static bool is_closed(void)
{
    return access("closed", F_OK) == 0;
}

static enum troupe_outcome add(struct troupe_ctx *ctx, struct relay *relay,
                               struct troupe_bytes letters)
{
    if (letters.len > sizeof relay->letters - relay->len)
        return troupe_fail(ctx, TROUPE_OUT_OF_RANGE, "the relay is full");
    memcpy(relay->letters + relay->len, letters.data, letters.len);
    relay->len += letters.len;
    return TROUPE_DURABLE;
}

static int remind(struct troupe_ctx *ctx, const char *name, struct troupe_bytes letter)
{
    return troupe_remind(ctx, name, troupe_now_ms(ctx) + AGAIN_MS, 0, TROUPE_CATCH_UP_ONCE, letter);
}

static enum troupe_outcome fill(struct troupe_ctx *ctx)
{
    struct troupe_bytes waiting = troupe_bytes_of("waiting");
    for (int i = 0; i < LETTERS; i++) {
        const char letter[] = {(char)('a' + i), '\0'};
        if (troupe_send(ctx, "relay", waiting, "take", troupe_bytes_of(letter), 0) != 0 ||
            remind(ctx, letter, troupe_bytes_of(letter)) != 0)
            return TROUPE_CRASH;
    }
    return TROUPE_DURABLE;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct relay *relay = state;
    if (method == FILL)
        return fill(ctx);
    if (method == READ) {
        troupe_reply(ctx, (struct troupe_bytes){.data = relay->letters, .len = relay->len});
        return TROUPE_UNCHANGED;
    }
    if (is_closed())
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "closed");
    return add(ctx, relay, payload);
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    if (info->type != TROUPE_INFO_REMINDER)
        return TROUPE_UNCHANGED;
    if (is_closed())
        return remind(ctx, info->name, info->payload) == 0 ? TROUPE_DURABLE : TROUPE_CRASH;
    return add(ctx, state, info->payload);
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)is_new;
    *state = calloc(1, sizeof(struct relay));
    return *state != NULL && add(ctx, *state, saved) == TROUPE_DURABLE ? 0 : TROUPE_ENOMEM;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    const struct relay *relay = state;
    if (relay->len == 0)
        return 0;
    uint8_t *to = troupe_buffer_add(out, relay->len);
    if (to == NULL)
        return TROUPE_ELIMIT;
    memcpy(to, relay->letters, relay->len);
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[] = {
    [FILL] = {.name = "fill"},
    [TAKE] = {.name = "take"},
    [READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
};

static const struct troupe_kind kind = {.name = "relay",
                                        .methods = methods,
                                        .methods_n = sizeof methods / sizeof methods[0],
                                        .start = start,
                                        .call = call,
                                        .info = info,
                                        .save = save,
                                        .stop = stop};

TROUPE_PLUGIN("relay", "1", &kind)

/* A kind whose methods end the process in the ways that C knows, or never come to an end, each
 * named after what it does. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "troupe/entity.h"

enum { GOOD, WILD, LOOP, EXIT, ABORT, DEEP, EAT, TWICE, SPIN, FORK, METHODS };

/* A mailbox full of them is more than all messages to one kind may take. */
enum { FORK_BYTES = 256 << 10 };

/* The compiler must not know what comes of it. */
static volatile int never;

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)is_new;
    uint64_t *calls = calloc(1, sizeof *calls);
    if (calls == NULL)
        return -1;
    if (saved.len == sizeof *calls)
        memcpy(calls, saved.data, sizeof *calls);
    *state = calls;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(uint64_t));
    if (room != NULL)
        memcpy(room, state, sizeof(uint64_t));
    return room == NULL ? -1 : 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)reason;
    free(state);
}

static int go_deeper(int n)
{
    volatile char room[1000];
    room[0] = (char)n;
    return never != 0 ? 0 : go_deeper(n + 1) + room[0];
}

/* Writes to all it gets: up to the limit, where there is no more, or the kernel ends the process.
 */
static void eat(void)
{
    enum { BITE_BYTES = 1 << 20 };
    while (never == 0)
        memset(malloc(BITE_BYTES), 1, BITE_BYTES);
}

static void tell_itself(struct troupe_ctx *ctx, const char *method, size_t bytes)
{
    static const uint8_t payload[FORK_BYTES];
    (void)troupe_cast(ctx, "faulty", troupe_self_id(ctx), method, troupe_bytes(payload, bytes));
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    (void)payload;
    switch (method) {
    case SPIN:
        tell_itself(ctx, "spin", 0);
        return TROUPE_UNCHANGED;
    case FORK:
        tell_itself(ctx, "fork", FORK_BYTES);
        tell_itself(ctx, "fork", FORK_BYTES);
        return TROUPE_UNCHANGED;
    case WILD:
        *(volatile int *)(uintptr_t)(never + 16) = 1;
        break;
    case LOOP:
        while (never == 0)
            continue;
        break;
    case EXIT:
        exit(3);
    case ABORT:
        abort();
    case DEEP:
        go_deeper(0);
        break;
    case EAT:
        eat();
        break;
    case TWICE: {
        void *volatile room = malloc(sizeof(uint64_t));
        free(room);
        free(room);
        break;
    }
    default:
        break;
    }
    ++*(uint64_t *)state;
    return TROUPE_DIRTY;
}

static const struct troupe_method methods[METHODS] = {
    [GOOD] = {.name = "good"}, [WILD] = {.name = "wild"},   [LOOP] = {.name = "loop"},
    [EXIT] = {.name = "exit"}, [ABORT] = {.name = "abort"}, [DEEP] = {.name = "deep"},
    [EAT] = {.name = "eat"},   [TWICE] = {.name = "twice"}, [SPIN] = {.name = "spin"},
    [FORK] = {.name = "fork"},
};

static const struct troupe_kind faulty = {.name = "faulty",
                                          .methods = methods,
                                          .methods_n = METHODS,
                                          .start = start,
                                          .call = call,
                                          .save = save,
                                          .stop = stop};

static const struct troupe_kind *const kinds[] = {&faulty};
static const struct troupe_plugin plugin = {
    .abi = TROUPE_ENTITY_ABI, .name = "faulty", .version = "1.0", .kinds = kinds, .kinds_n = 1};

const struct troupe_plugin *troupe_plugin(void)
{
    return &plugin;
}

/* A kind whose methods have the mistakes that troupe-sim is to find, each named after its own;
 * `add`, `add_later`, `add_far`, `wipe` and `hint` have none. Its entities are sums; a request is a
 * number as text. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "troupe/check.h"

enum {
    ADD,
    ADD_LATER,
    ADD_FAR,
    ADD_FROM,
    WIPE,
    HINT,
    ADD_UNSAID,
    ADD_HASTY,
    ADD_TWICE,
    ADD_BRITTLE,
    ADD_MOODY,
    ADD_WILD,
    ADD_LOOP,
    ADD_ENDLESS,
    METHODS_N,
    TEXT_BYTES = 24
};

enum { BRITTLE_FROM = 50, MOODY_CALLS = 300 };

#define FAR "far"

static uint64_t number(struct troupe_bytes text)
{
    char copy[TEXT_BYTES] = "";
    if (text.len > 0)
        memcpy(copy, text.data, text.len < sizeof copy ? text.len : sizeof copy - 1);
    return strtoull(copy, NULL, 10);
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    uint64_t *sum = malloc(sizeof *sum);
    if (sum == NULL)
        return troupe_crash(ctx, "out of memory");
    *sum = is_new ? 0 : number(saved);
    *state = sum;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    char text[TEXT_BYTES];
    int len = snprintf(text, sizeof text, "%llu", (unsigned long long)*(const uint64_t *)state);
    uint8_t *room = troupe_buffer_add(out, (size_t)len);
    if (room != NULL)
        memcpy(room, text, (size_t)len);
    return room == NULL ? -1 : 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

/* The request is in how many ms. */
static enum troupe_outcome add_later(struct troupe_ctx *ctx, struct troupe_bytes payload)
{
    (void)troupe_remind(ctx, "add", troupe_now_ms(ctx) + number(payload), 0, TROUPE_CATCH_UP_ONCE,
                        troupe_bytes_of("1"));
    return TROUPE_DURABLE;
}

/* Another entity adds 1, and refuses to do so for as many ms as the request says. */
static enum troupe_outcome add_far(struct troupe_ctx *ctx, struct troupe_bytes payload)
{
    char from[TEXT_BYTES];
    snprintf(from, sizeof from, "%llu", (unsigned long long)(troupe_now_ms(ctx) + number(payload)));
    return troupe_send(ctx, "faulty", troupe_bytes_of(FAR), "add_from", troupe_bytes_of(from), 0) ==
                   0
               ? TROUPE_DURABLE
               : troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "too many are under way");
}

static enum troupe_outcome add_from(struct troupe_ctx *ctx, uint64_t *sum,
                                    struct troupe_bytes payload)
{
    if (troupe_now_ms(ctx) < number(payload))
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "not yet");
    ++*sum;
    return TROUPE_DURABLE;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    uint64_t *sum = state;
    if (info->type != TROUPE_INFO_REMINDER)
        return TROUPE_UNCHANGED;
    *sum += number(info->payload);
    return TROUPE_DURABLE;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    static unsigned calls_n; /* outside of the entity: no scenario can be told again */
    uint64_t *sum = state;
    if (method == ADD_LATER)
        return add_later(ctx, payload);
    if (method == ADD_FAR)
        return add_far(ctx, payload);
    if (method == ADD_FROM)
        return add_from(ctx, sum, payload);
    *sum += number(payload);
    switch (method) {
    case WIPE:
        return TROUPE_DELETE;
    case HINT:
        return TROUPE_TRANSIENT;
    case ADD_UNSAID: /* has changed, and says that it has not */
        return TROUPE_UNCHANGED;
    case ADD_HASTY: /* is acknowledged before it is kept */
        return TROUPE_DIRTY;
    case ADD_TWICE: /* does more than it was asked for */
        *sum += 1;
        return TROUPE_DURABLE;
    case ADD_BRITTLE: /* crashes because of a request */
        TROUPE_ENSURE(ctx, *sum < BRITTLE_FROM);
        return TROUPE_DURABLE;
    case ADD_MOODY:
        return ++calls_n == MOODY_CALLS ? troupe_crash(ctx, "a bad mood") : TROUPE_DURABLE;
    case ADD_WILD:
        abort();
    case ADD_LOOP:
        while (calls_n == 0)
            pause();
        return TROUPE_DURABLE;
    case ADD_ENDLESS: /* causes itself */
        (void)troupe_cast(ctx, "faulty", troupe_self_id(ctx), "add_endless", payload);
        return TROUPE_UNCHANGED;
    default:
        return TROUPE_DURABLE;
    }
}

/* How much the call is to add to that entity. */
static uint64_t amount(const struct troupe_check_call *c, const struct troupe_check_entity *e)
{
    if (strcmp(c->method, "add_far") == 0)
        return troupe_bytes_equal(e->id, troupe_bytes_of(FAR)) ? 1 : 0;
    return c->entity == e ? number(c->request_bytes) : 0;
}

/* All that was acknowledged has to be there, however. */
int troupe_check(struct troupe_check *check)
{
    for (size_t i = 0; i < check->entities_n; i++) {
        const struct troupe_check_entity *e = &check->entities[i];
        uint64_t least = 0, most = 0, sum = number(e->saved);
        for (size_t k = 0; k < check->calls_n; k++) {
            const struct troupe_check_call *c = &check->calls[k];
            if (strcmp(c->method, "wipe") == 0 || strcmp(c->method, "hint") == 0 ||
                strcmp(c->method, "add_later") == 0)
                return 0; /* nobody knows how much is left */
            least += c->answered && c->status == TROUPE_OK ? amount(c, e) : 0;
            most += troupe_check_may_have_run(c) ? amount(c, e) : 0;
        }
        if (sum < least || sum > most)
            return troupe_check_fail(check, e, "the sum is %llu, not from %llu to %llu",
                                     (unsigned long long)sum, (unsigned long long)least,
                                     (unsigned long long)most);
    }
    return 0;
}

static const struct troupe_method methods[METHODS_N] = {
    [ADD] = {.name = "add"},
    [ADD_LATER] = {.name = "add_later"},
    [ADD_FAR] = {.name = "add_far"},
    [ADD_FROM] = {.name = "add_from"},
    [WIPE] = {.name = "wipe"},
    [HINT] = {.name = "hint"},
    [ADD_UNSAID] = {.name = "add_unsaid"},
    [ADD_HASTY] = {.name = "add_hasty"},
    [ADD_TWICE] = {.name = "add_twice"},
    [ADD_BRITTLE] = {.name = "add_brittle"},
    [ADD_MOODY] = {.name = "add_moody"},
    [ADD_WILD] = {.name = "add_wild"},
    [ADD_LOOP] = {.name = "add_loop"},
    [ADD_ENDLESS] = {.name = "add_endless"},
};

static const struct troupe_kind kind = {
    .name = "faulty",
    .methods = methods,
    .methods_n = METHODS_N,
    .start = start,
    .call = call,
    .info = info,
    .save = save,
    .stop = stop,
};

static const struct troupe_kind *const kinds[] = {&kind};

static const struct troupe_plugin plugin = {
    .abi = TROUPE_ENTITY_ABI, .name = "faulty", .version = "1", .kinds = kinds, .kinds_n = 1};

const struct troupe_plugin *troupe_plugin(void)
{
    return &plugin;
}

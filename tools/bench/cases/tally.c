/* See tally.h. Both kinds do the same, and have the same state and messages: the counter's. */
#include "tools/bench/cases/tally.h"

#include <stdlib.h>

#include "counter.pb-c.h"

static void reply_value(struct troupe_ctx *ctx, uint64_t value)
{
    Counter__Value reply = COUNTER__VALUE__INIT;
    reply.value = value;
    troupe_reply_message(ctx, &reply.base);
}

/* ---- typed ---- */

static enum troupe_outcome incr(struct troupe_ctx *ctx, void *state, const void *request)
{
    Counter__State *tally = state;
    const Counter__IncrRequest *r = request;
    tally->value += r->by;
    reply_value(ctx, tally->value);
    return TROUPE_DIRTY;
}

static const struct troupe_method typed_methods[] = {{.name = "incr",
                                                      .request = &counter__incr_request__descriptor,
                                                      .flags = TROUPE_METHOD_CHECKS_FIRST,
                                                      .handle = incr}};

const struct troupe_kind tally_typed = {
    .name = "tally",
    .methods = typed_methods,
    .methods_n = 1,
    .state = &counter__state__descriptor,
    .state_is_message = true,
};

/* ---- by hand ---- */

struct tally {
    uint64_t value;
    ProtobufCBinaryData note;
};

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Counter__State *from = troupe_parse(ctx, &counter__state__descriptor, saved);
    struct tally *t = from == NULL ? NULL : calloc(1, sizeof *t);
    if (t == NULL)
        return troupe_crash(ctx, "no state");
    *state = t;
    t->value = from->value;
    return troupe_set_bytes(&t->note, troupe_bytes(from->note.data, from->note.len));
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct tally *t = state;
    const Counter__IncrRequest *r = troupe_parse(ctx, &counter__incr_request__descriptor, payload);
    if (r == NULL)
        return TROUPE_UNCHANGED;
    t->value += r->by;
    reply_value(ctx, t->value);
    return TROUPE_DIRTY;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const struct tally *t = state;
    Counter__State to = COUNTER__STATE__INIT;
    to.value = t->value;
    to.note = t->note;
    return troupe_buffer_add_message(out, &to.base);
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    struct tally *t = state;
    free(t->note.data);
    free(t);
}

static const struct troupe_method by_hand_methods[] = {
    {.name = "incr", .flags = TROUPE_METHOD_CHECKS_FIRST}};

const struct troupe_kind tally_by_hand = {
    .name = "tally",
    .methods = by_hand_methods,
    .methods_n = 1,
    .start = start,
    .call = call,
    .save = save,
    .stop = stop,
};

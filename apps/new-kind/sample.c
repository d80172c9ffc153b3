/* The kind `sample`: each entity stores a string and counts its changes. */
#include <troupe/entity.h>

#include "sample.pb-c.h"

static enum troupe_outcome write_text(struct troupe_ctx *ctx, void *state, const void *request)
{
    Sample__State *s = state;
    const Sample__WriteRequest *r = request;
    if (r->text[0] == '\0')
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "text: must not be empty");
    if (troupe_set_text(&s->text, r->text) != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "out of memory");
    s->changes++;
    troupe_reply_message(ctx, &s->base);
    return TROUPE_DURABLE; /* replies after the change is committed */
}

static enum troupe_outcome read_text(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Sample__State *s = state;
    troupe_reply_message(ctx, &s->base);
    return TROUPE_UNCHANGED;
}

static const struct troupe_method methods[] = {
    {"write", &sample__write_request__descriptor, &sample__state__descriptor, TROUPE_METHOD_DURABLE,
     write_text},
    {"read", &sample__read_request__descriptor, &sample__state__descriptor, TROUPE_METHOD_READ,
     read_text},
};

static const struct troupe_kind sample_kind = {
    .name = "sample",
    .methods = methods,
    .methods_n = sizeof methods / sizeof methods[0],
    .state = &sample__state__descriptor,
    .state_is_message = true,
};

TROUPE_PLUGIN("sample", "1", &sample_kind)

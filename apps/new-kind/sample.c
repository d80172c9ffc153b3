/* The kind `sample`: each entity stores a string and counts its changes. */
#include <string.h>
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
    if (troupe_set_text(&s->author, troupe_caller(ctx)->name) != 0)
        return TROUPE_CRASH; /* discards the new text too */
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

static enum troupe_outcome erase(struct troupe_ctx *ctx, void *state, const void *request)
{
    return TROUPE_DELETE; /* @user and @anybody then admit no calls to this ID */
}

static const struct troupe_method methods[] = {
    {"write", &sample__write_request__descriptor, &sample__state__descriptor, TROUPE_METHOD_DURABLE,
     write_text},
    {"read", &sample__read_request__descriptor, &sample__state__descriptor, TROUPE_METHOD_READ,
     read_text},
    {"erase", &sample__erase_request__descriptor, NULL, TROUPE_METHOD_DURABLE, erase},
};

static int roles(struct troupe_ctx *ctx, const void *state)
{
    const Sample__State *s = state;
    if (strcmp(s->author, troupe_caller(ctx)->name) == 0)
        troupe_role_add(ctx, "author");
    return 0;
}

/* Clients may call only these methods. @user needs a login, and @anybody does not. */
static const struct troupe_rule rules[] = {
    {"write", "@user"},
    {"read", "@anybody"},
    {"erase", "author"},
};

static const struct troupe_policy policy = {
    .roles = roles,
    .calls = rules,
    .calls_n = sizeof rules / sizeof rules[0],
};

static const struct troupe_kind sample_kind = {
    .name = "sample",
    .methods = methods,
    .methods_n = sizeof methods / sizeof methods[0],
    .state = &sample__state__descriptor,
    .state_is_message = true,
    .policy = &policy,
};

TROUPE_PLUGIN("sample", "1", &sample_kind)

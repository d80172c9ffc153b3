/* A small plug-in that is both C11 and C++17: authors' compilers take the public headers in either
 * language, with all warnings. */
#include <troupe/client.h>
#include <troupe/entity.h>
#include <troupe/error.h>
#include <troupe/test.h>

static enum troupe_outcome greet(struct troupe_ctx *ctx, void *state, size_t method,
                                 struct troupe_bytes payload)
{
    (void)state;
    TROUPE_ENSURE(ctx, method == 0);
    if (payload.len == 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "%s", troupe_error_text(TROUPE_EINVAL));
    troupe_reply(ctx, troupe_bytes_of("hello"));
    return TROUPE_UNCHANGED;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    static char nothing;
    (void)ctx;
    (void)saved;
    (void)is_new;
    *state = &nothing;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    (void)state;
    (void)out;
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)state;
    (void)reason;
}

static const struct troupe_method methods[] = {{"greet", NULL, NULL, TROUPE_METHOD_READ, NULL}};

#ifdef __cplusplus
static const struct troupe_kind greeter = [] {
    struct troupe_kind kind = {};
    kind.name = "greeter";
    kind.methods = methods;
    kind.methods_n = 1;
    kind.start = start;
    kind.call = greet;
    kind.save = save;
    kind.stop = stop;
    return kind;
}();
#else
static const struct troupe_kind greeter = {
    .name = "greeter",
    .methods = methods,
    .methods_n = 1,
    .start = start,
    .call = greet,
    .save = save,
    .stop = stop,
};
#endif

TROUPE_PLUGIN("greeter", "1", &greeter)

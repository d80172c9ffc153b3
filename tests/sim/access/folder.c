/* See folder.h. */
#include "tests/sim/access/folder.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SET, LEND, ADD, BOOK, READ, SIGN, HIDE, RELAY, METHODS };

struct folder {
    char owner[16], parent[16];
    uint8_t count;
};

unsigned folder_roles_n;

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = calloc(1, sizeof(struct folder));
    if (!is_new)
        memcpy(*state, saved.data, saved.len);
    return troupe_view_set(ctx, troupe_bytes_of("view"));
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct folder *f = state;
    if (method == SET || method == LEND) {
        const char *text = (const char *)payload.data;
        int len = (int)((const char *)memchr(text, '/', payload.len) - text);
        snprintf(f->owner, sizeof f->owner, "%.*s", len, text);
        snprintf(f->parent, sizeof f->parent, "%.*s", (int)payload.len - len - 1, text + len + 1);
        return method == SET ? TROUPE_DURABLE : TROUPE_TRANSIENT;
    }
    if (method == RELAY)
        return troupe_cast(ctx, "folder", troupe_self_id(ctx), "hide", payload) == 0
                   ? TROUPE_UNCHANGED
                   : TROUPE_CRASH;
    f->count += method != READ;
    troupe_reply(ctx, troupe_bytes(&f->count, 1));
    return method == READ ? TROUPE_UNCHANGED : TROUPE_DURABLE;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, sizeof(struct folder)), state, sizeof(struct folder));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static int roles(struct troupe_ctx *ctx, const void *state)
{
    const struct folder *f = state;
    const char *team = troupe_claim(ctx, "team");
    bool fails = f->owner[0] == '!';
    folder_roles_n++;
    troupe_role_add(ctx, "@self"); /* both are invalid, and must not count */
    troupe_role_add(ctx, "no owner");
    if (fails || strcmp(f->owner, team != NULL ? team : troupe_caller(ctx)->name) == 0)
        troupe_role_add(ctx, "owner");
    troupe_parent_set(ctx, "folder", troupe_bytes_of(f->parent));
    if (f->owner[0] == '?')
        troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "no roles");
    return fails;
}

static const struct troupe_method methods[METHODS] = {
    [SET] = {.name = "set"},
    [LEND] = {.name = "lend"},
    [ADD] = {.name = "add"},
    [BOOK] = {.name = "book", .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE},
    [READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
    [SIGN] = {.name = "sign"},
    [HIDE] = {.name = "hide"},
    [RELAY] = {.name = "relay"},
};

static const struct troupe_rule rules[] = {
    {"set", "@anybody"},     {"lend", "@anybody"}, {"add", "owner"},      {"book", "owner"},
    {"read", "owner @self"}, {"sign", "@user"},    {"relay", "@anybody"},
};

static const struct troupe_policy policy = {
    .roles = roles, .calls = rules, .calls_n = sizeof rules / sizeof rules[0], .view = "owner"};

const struct troupe_kind folder_kind = {
    .name = "folder",
    .methods = methods,
    .methods_n = METHODS,
    .start = start,
    .call = call,
    .save = save,
    .stop = stop,
    .policy = &policy,
};

/* See clubs.h. A club's state is the string of its members. */
#include "tests/sim/topics/clubs.h"

#include <stdlib.h>
#include <string.h>

enum { ADMIT, SAY, SHOW, BOTH, CLOSE, METHODS_N, MEMBERS_BYTES = 16 };

struct clubs clubs;

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    bool is_parent = strcmp(troupe_self_id_text(ctx), "parent") == 0;
    if (is_parent && clubs.is_parent_broken)
        return -1;
    if (is_parent)
        saved = troupe_bytes_of("p");
    *state = calloc(1, MEMBERS_BYTES);
    if (saved.len > 0)
        memcpy(*state, saved.data, saved.len);
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, MEMBERS_BYTES), state, MEMBERS_BYTES);
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes text)
{
    if (method == ADMIT)
        memcpy(memset(state, 0, MEMBERS_BYTES), text.data, text.len);
    if (method == SAY || method == BOTH)
        TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, text) == 0);
    if (method == SHOW || method == BOTH)
        TROUPE_ENSURE(ctx, troupe_view_set(ctx, text) == 0);
    return method == CLOSE ? TROUPE_DELETE : method == ADMIT ? TROUPE_DURABLE : TROUPE_DIRTY;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    memset(clubs.present, 0, sizeof clubs.present);
    for (size_t k = 0; k < i->watchers_n; k++) {
        clubs.present[k] = i->watchers[k][0];
        clubs.was_present[(int)clubs.present[k]] = true;
    }
    return TROUPE_UNCHANGED;
}

static int roles(struct troupe_ctx *ctx, const void *state)
{
    const char *name = troupe_caller(ctx)->name;
    clubs.roles_n++;
    if (name[0] == 'p')
        troupe_parent_set(ctx, "club", troupe_bytes_of("parent"));
    if (strstr(state, name) != NULL)
        troupe_role_add(ctx, name[0] == 'b' ? "boss" : "member");
    return 0;
}

static const struct troupe_method methods[METHODS_N] = {
    {.name = "admit"}, {.name = "say"}, {.name = "show"}, {.name = "both"}, {.name = "close"}};
static const struct troupe_rule rules[METHODS_N] = {{"admit", "@anybody @self"},
                                                    {"say", "@anybody"},
                                                    {"show", "@anybody"},
                                                    {"both", "@anybody"},
                                                    {"close", "@anybody"}};
static const struct troupe_policy policy = {
    .roles = roles, .calls = rules, .calls_n = METHODS_N, .view = "member boss", .output = "boss"};

const struct troupe_kind club_kind = {
    .name = "club",
    .methods = methods,
    .methods_n = METHODS_N,
    .start = start,
    .call = call,
    .info = info,
    .save = save,
    .stop = stop,
    .wants_watchers = true,
    .policy = &policy,
};

/* Kinds for tests of queries. The state of a `show` is "GROUP ORDER SIZE", where SIZE pads its
 * value. A `sale` is a show with a policy. The state of a `team` is its only member. */
#ifndef TROUPE_TESTS_SIM_INDEXES_SHOWS_H
#define TROUPE_TESTS_SIM_INDEXES_SHOWS_H

#include <stdio.h>
#include <stdlib.h>

#include "troupe/entity.h"
#include "troupe/error.h"

enum { SHOW_PUT, SHOW_ERASE, SHOW_PEEK, SHOW_BYTES = 300 };

static int show_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = calloc(1, SHOW_BYTES);
    if (saved.len > 0)
        memcpy(*state, saved.data, saved.len);
    return 0;
}

static enum troupe_outcome show_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes text)
{
    if (method == SHOW_PEEK) {
        int rc = troupe_cast(ctx, "show", troupe_bytes_of("all"), "$query", text);
        return rc == TROUPE_EINVAL ? TROUPE_UNCHANGED : TROUPE_CRASH;
    }
    snprintf(state, SHOW_BYTES, "%.*s", (int)text.len, (const char *)text.data);
    return method == SHOW_PUT ? TROUPE_DURABLE : TROUPE_DELETE;
}

static int show_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    if (strlen(state) > 0)
        memcpy(troupe_buffer_add(out, strlen(state)), state, strlen(state));
    return 0;
}

static void show_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static int show_rows(struct troupe_ctx *ctx, const void *state)
{
    char value[4096], *rest;
    struct troupe_bytes group = troupe_bytes(state, strcspn(state, " "));
    struct troupe_order order = {.type = TROUPE_ORDER_NUMBER,
                                 .number = strtod((const char *)state + group.len, &rest)};
    snprintf(value, sizeof value, "{\"pad\":\"%*s\"}", (int)strtol(rest, NULL, 10), "");
    troupe_index_add(ctx, group, &order, 1, value);
    return 0;
}

static int team_roles(struct troupe_ctx *ctx, const void *state)
{
    if (strcmp(troupe_caller(ctx)->name, state) == 0)
        troupe_role_add(ctx, "member");
    return 0;
}

#define SHOW_INDEX(...)                                                                            \
    {                                                                                              \
        .order = "starts", .rows = show_rows, .name = __VA_ARGS__                                  \
    }
#define SHOW_KIND(...)                                                                             \
    {                                                                                              \
        .methods = show_methods, .methods_n = 3, .start = show_start, .call = show_call,           \
        .save = show_save, .stop = show_stop, .name = __VA_ARGS__                                  \
    }

static const struct troupe_method show_methods[] = {
    {.name = "put"}, {.name = "erase"}, {.name = "peek"}};
static const struct troupe_index show_indexes[] = {SHOW_INDEX("by_city", .by = "city"),
                                                   SHOW_INDEX("all")};
static const struct troupe_index sale_indexes[] = {
    SHOW_INDEX("mine", .by = "group", .roles = "@self"),
    SHOW_INDEX("by_team", .by = "group", .roles = "member", .roles_of = "team"),
    SHOW_INDEX("public", .roles = "@anybody"),
    SHOW_INDEX("hidden"),
};
static const struct troupe_rule open_rules[] = {{"put", "@anybody"}};
static const struct troupe_policy sale_policy = {.calls = open_rules, .calls_n = 1};
static const struct troupe_policy team_policy = {
    .roles = team_roles, .calls = open_rules, .calls_n = 1};

static const struct troupe_kind show_kind =
    SHOW_KIND("show", .indexes = show_indexes, .indexes_n = 2);
static const struct troupe_kind sale_kind =
    SHOW_KIND("sale", .indexes = sale_indexes, .indexes_n = 4, .policy = &sale_policy);
static const struct troupe_kind team_kind = SHOW_KIND("team", .policy = &team_policy);

#endif

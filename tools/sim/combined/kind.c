/* The member as a kind in C. C handlers have no key, and get answers and entries in `info`. */
#include <stdlib.h>
#include <string.h>

#include "tools/sim/combined/model.h"
#include "tools/sim/combined/traces.h"

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)is_new;
    struct member_state *s = *state = malloc(sizeof *s);
    INVARIANT(s != NULL);
    *s = member_unpack(saved);
    if (member_listens(combined__world(), troupe_self_id_text(ctx)))
        (void)troupe_subscribe(ctx, MEMBER_TOPIC); /* a rollback keeps the subscription */
    return 0;
}

/* Applies the effects that add to the backlog, or else the others. */
static int apply_effects(struct troupe_ctx *ctx, const struct step *step, bool to_backlog)
{
    const struct order *o = step->order;
    int rc = 0;
    for (int i = 0; rc == 0 && i < EFFECTS; i++) {
        if (order_has(o, (enum effect_id)i) && member_effects[i].in_c != NULL &&
            ((member_effects[i].flags & CHILD_ARRIVES) != 0) == to_backlog)
            rc = member_effects[i].in_c(ctx, step, o->children[i]);
    }
    return rc;
}

static enum troupe_outcome refuse(struct troupe_ctx *ctx, const struct step *step)
{
    char data[16];
    snprintf(data, sizeof data, "%u", step->number);
    const struct troupe_cause cause = {.code = troupe_bytes_of(MEMBER_CODE),
                                       .data = troupe_bytes_of(data)};
    return troupe_fail_with(ctx, TROUPE_ALREADY_EXISTS, &cause, MEMBER_REFUSAL "%s", data);
}

/* A handler that refuses applies its effects first, and the node must undo them. */
static enum troupe_outcome run(struct troupe_ctx *ctx, struct member_state *kept,
                               struct member_request request, bool new_subscription)
{
    struct world *w = combined__world();
    struct member_state s = *kept;
    s.subscriptions += new_subscription;
    const struct step *step = combined__run(w, troupe_self_id_text(ctx), s, request);
    const struct order *o = step->order;
    combined__check_caller(w, o, troupe_caller(ctx), "the handler");
    traces__check_in_c(ctx, o);
    *kept = step->state;
    int rc = apply_effects(ctx, step, true);
    if (rc == TROUPE_ELIMIT && w->combined->has_relays)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "`backlog-max` is reached");
    if (rc != 0 || (rc = apply_effects(ctx, step, false)) != 0)
        combined__fail(w, o, "an effect fails: %s", troupe_error_text(rc));
    if (step->refuses)
        return refuse(ctx, step);
    troupe_reply(ctx, troupe_bytes(&step->number, sizeof step->number));
    if (order_has(o, EFFECT_DELETE))
        return TROUPE_DELETE;
    if (!order_has(o, EFFECT_STATE))
        return TROUPE_UNCHANGED;
    return o->method == MEMBER_SOON ? TROUPE_DIRTY : TROUPE_DURABLE;
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    (void)method;
    return run(ctx, state, member_request_of(payload), false);
}

static void take_answer(struct troupe_ctx *ctx, const struct troupe_info *info)
{
    struct world *w = combined__world();
    struct order *asked = combined__order(w, (uint32_t)info->tag);
    combined__check_caller(w, asked, troupe_caller(ctx), "the handler of the reply");
    traces__check_in_c(ctx, asked);
    if (info->status == TROUPE_OK)
        combined__check_reply(w, asked, info->payload);
    else if (info->status == TROUPE_PERMISSION_DENIED)
        combined__check_denied(w, asked);
    else
        (void)combined__find_refusal(w, info->payload, &info->cause);
}

static enum troupe_outcome take_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    struct world *w = combined__world();
    const struct member_state *s = state;
    if (info->type == TROUPE_INFO_REMINDER || info->type == TROUPE_INFO_EVENT)
        return run(ctx, state, member_request_of(info->payload),
                   info->type == TROUPE_INFO_EVENT && info->missed == TROUPE_MISSED_SOME);
    if (info->type == TROUPE_INFO_TASK) {
        struct member_request request = member_request_of_label(troupe_bytes_of(info->label));
        combined__check_outcome(w, request, info->status == TROUPE_OK);
        return run(ctx, state, request, false);
    }
    if (info->type == TROUPE_INFO_REPLY)
        take_answer(ctx, info);
    const struct step *refusal = info->type == TROUPE_INFO_SENT
                                     ? combined__find_refusal(w, info->payload, &info->cause)
                                     : NULL;
    if (info->type == TROUPE_INFO_SENT) {
        combined__check_report(w, info->request, refusal != NULL,
                               info->status == TROUPE_PERMISSION_DENIED);
        traces__check_in_c(ctx, combined__order(w, member_request_of(info->request).order));
    }
    if (refusal != NULL)
        combined__check_caller(w, refusal->order, troupe_caller(ctx), "the sender");
    if (info->type == TROUPE_INFO_ENTRIES && info->status == TROUPE_OK)
        combined__check_entry(w, troupe_self_id_text(ctx), s->entries[info->tag],
                              info->entries_n > 0 ? info->entries[0].value : troupe_bytes(NULL, 0));
    return TROUPE_UNCHANGED;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(struct member_state));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(struct member_state));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static int give_roles(struct troupe_ctx *ctx, const void *state)
{
    const struct member_roles roles = ((const struct member_state *)state)->roles;
    const struct troupe_caller *caller = troupe_caller(ctx);
    if (roles_include(roles, combined__find_user(troupe_bytes_of(caller->name),
                                                 troupe_bytes_of(caller->claims))))
        troupe_role_add(ctx, MEMBER_ROLE);
    if (roles.parent != 0)
        troupe_parent_set(ctx, "member",
                          combined__world()->combined->active[roles.parent - 1]->key.id);
    return 0;
}

static const struct troupe_rule rules[MEMBER_METHODS] = {
    {"read", MEMBER_ROLE},        {"soon", MEMBER_ROLE}, {"durable", MEMBER_ROLE},
    {"transaction", MEMBER_ROLE}, {"ask", MEMBER_ROLE},
};

static const struct troupe_policy policy = {
    .roles = give_roles, .calls = rules, .calls_n = MEMBER_METHODS, .view = MEMBER_ROLE};

static const struct troupe_method methods[MEMBER_METHODS] = {
    [MEMBER_READ] = {.name = "read", .flags = TROUPE_METHOD_READ},
    [MEMBER_SOON] = {.name = "soon"},
    [MEMBER_DURABLE] = {.name = "durable", .flags = TROUPE_METHOD_DURABLE},
    [MEMBER_TRANSACTION] = {.name = "transaction",
                            .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE},
    [MEMBER_ASK] = {.name = "ask", .flags = TROUPE_METHOD_DURABLE},
};

static const struct troupe_collection table = {.name = MEMBER_TABLE};

const struct troupe_kind member_kind = {
    .name = "member",
    .methods = methods,
    .methods_n = MEMBER_METHODS,
    .options = {.idle_timeout_ms = 2000, .persist_interval_ms = 2000},
    .start = start,
    .call = call,
    .info = take_info,
    .save = save,
    .stop = stop,
    .collections = &table,
    .collections_n = 1,
    .reminders_are_transactions = true,
    .policy = &policy,
};

/* Runs troupe_policy.roles, and implements the functions that it calls. */
#include "node/access/entity/guard.h"

void troupe_role_add(struct troupe_ctx *ctx, const char *role)
{
    if (ctx->roles == NULL)
        api__refuse(ctx, TROUPE_EINVAL, __func__, "only a policy's `roles` can call it");
    else if (!role_list_add(ctx->roles->list, troupe_bytes_of(role)))
        ctx->roles->error = "a caller can have 32 roles at most";
}

void troupe_parent_set(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id)
{
    struct own_roles *roles = ctx->roles;
    const char *why;
    if (roles == NULL) {
        api__refuse(ctx, TROUPE_EINVAL, __func__, "only a policy's `roles` can call it");
    } else if (name_check_kind(troupe_bytes_of(kind), &why) != 0) {
        roles->error = "the parent's kind is not a valid name";
    } else if (name_check_id(id, &why) != 0) {
        roles->parent_id_len = 0;
    } else {
        memcpy(roles->parent_kind, kind, strlen(kind) + 1);
        memcpy(roles->parent_id, id.data, id.len);
        roles->parent_id_len = (uint8_t)id.len;
    }
}

static void clear(struct own_roles *roles)
{
    roles->list[0] = roles->parent_kind[0] = '\0';
    roles->parent_id_len = 0;
    roles->error = NULL;
}

void roles__evaluate(struct entities *es, struct entity *e, struct troupe_bytes caller,
                     struct own_roles *roles)
{
    const struct troupe_policy *policy = es->kinds->all[e->kind].def->policy;
    struct troupe_ctx ctx;
    clear(roles);
    if (policy->roles == NULL)
        return;
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    ctx.behalf = caller;
    ctx.roles = roles;
    callback_begin(es, e, BLACK_BOX_ROLES);
    int rc = policy->roles(&ctx, e->state);
    callback_end(es);
    const char *why = ctx.crash[0] != '\0'                 ? ctx.crash
                      : rc != 0 || ctx.status != TROUPE_OK ? "it returned an error"
                                                           : roles->error;
    if (why != NULL) {
        log_add(es->fx, RUNTIME_ERROR, "a policy's roles callback failed, so the caller is denied",
                "entity", entity__name(es, e), "why", why, NULL);
        clear(roles);
    }
    context__close(&ctx);
}

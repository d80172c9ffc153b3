/* Authenticates a request: finds its caller, and the caller's roles under the active rules. */
#include <stdlib.h>
#include <string.h>

#include "node/shell/auth/check.h"

static void know(struct auth_caller *c, const struct acl *acl, struct troupe_bytes name,
                 enum troupe_proof proof, struct troupe_bytes roles)
{
    INVARIANT(name.len < sizeof c->name);
    if (name.len > 0)
        memcpy(c->name, name.data, name.len);
    c->name[name.len] = '\0';
    c->name_len = (uint8_t)name.len;
    c->proof = (uint8_t)proof;
    c->has = acl_standing(acl, c->name,
                          proof == TROUPE_PROOF_JWT            ? ACL_SIGNED
                          : proof == TROUPE_PROOF_IMPERSONATED ? ACL_IMPERSONATED
                                                               : ACL_HIMSELF,
                          roles);
}

static struct troupe_bytes name_of(const struct auth_caller *c)
{
    return troupe_bytes(c->name, c->name_len);
}

bool auth_knows(struct auth *g, const struct auth_session *session)
{
    if (session == NULL)
        return true;
    struct auth_session now = *session;
    auth__ref(g, &now);
    bool known = auth__cached_tokens_hold(g, &now);
    auth__unref(g, now.rules);
    return known;
}

/* NULL: no memory. */
static struct auth_session *sit_down(struct auth *g, struct auth_session **session,
                                     const char *name)
{
    struct auth_session *s = *session;
    if (s != NULL && s->version == atomic_load_explicit(&g->version, memory_order_acquire))
        return s;
    if (s == NULL)
        s = *session = calloc(1, sizeof *s);
    if (s == NULL)
        return NULL;
    auth__unref(g, s->rules);
    auth__ref(g, s);
    s->kinds = g->kinds;
    s->other = (struct auth_caller){0};
    know(&s->own, s->rules->acl, troupe_bytes_of(name), auth__proof_of(name),
         troupe_bytes(NULL, 0));
    return s;
}

void auth_session_close(struct auth *g, struct auth_session *session)
{
    if (session == NULL)
        return;
    auth__drop_cached_tokens(session);
    auth__unref(g, session->rules);
    free(session);
}

/* Trusts a node, or a client that impersonates. Under one name signed tokens can have
 * different roles, so theirs are found again each time. */
static const struct auth_caller *by_word(struct auth_session *s, struct troupe_bytes name,
                                         enum troupe_proof proof, struct troupe_bytes roles)
{
    if (proof == TROUPE_PROOF_JWT || proof != s->other.proof ||
        !troupe_bytes_equal(name, name_of(&s->other)))
        know(&s->other, s->rules->acl, name, proof, roles);
    return &s->other;
}

int64_t auth_token_ends_ms(const struct auth_session *s)
{
    return s == NULL || s->cached == NULL ? 0 : s->cached->ends_ms;
}

/* Leaves the name in rpc. Returns false if there is no memory. */
static bool tell_name(struct arena *arena, const struct auth_caller *c, struct rpc_request *rpc)
{
    rpc->caller = arena_copy(arena, name_of(c));
    return rpc->caller.data != NULL;
}

/* Leaves name, claims and roles in rpc. Returns false if there is no memory. */
static bool tell_cached(struct arena *arena, const struct cached_token *p, struct rpc_request *rpc)
{
    uint8_t *told = arena_alloc(arena, p->told_len);
    if (told == NULL)
        return false;
    memcpy(told, p->texts, p->told_len);
    rpc->caller = troupe_bytes(told, p->caller.name_len);
    rpc->claims = troupe_bytes(told + rpc->caller.len + 1, p->claims_len);
    rpc->roles = troupe_bytes(rpc->claims.data + p->claims_len + 1, p->roles_len);
    return true;
}

/* Returns the user in whose name the caller calls, or NULL: the calls are refused. */
static const struct auth_caller *impersonate(struct auth_session *s, struct runtime_request *r,
                                             struct rpc_request *rpc,
                                             const struct auth_caller *server)
{
    if (!auth__is_developer(s, server) && !acl_may_impersonate(s->rules->acl, server->has.roles)) {
        auth__refuse_all(
            r, auth__is_unknown(server) ? TROUPE_UNAUTHENTICATED : TROUPE_PERMISSION_DENIED,
            arena_printf(r->arena,
                         "not executed: %s may not impersonate users: bind the built-in "
                         "role impersonate in the ACL",
                         server->name));
        return NULL;
    }
    if (!acl_user_is_valid(rpc->user)) {
        auth__refuse_all(r, TROUPE_PERMISSION_DENIED,
                         "not executed: only users can be impersonated: " ACL_USER_RULE);
        return NULL;
    }
    const struct auth_caller *user =
        by_word(s, rpc->user, TROUPE_PROOF_IMPERSONATED, troupe_bytes(NULL, 0));
    rpc->through = auth__is_developer(s, server) ? troupe_bytes_of(DEV_LOGIN_THROUGH) : rpc->caller;
    rpc->user = rpc->claims = rpc->roles = troupe_bytes(NULL, 0);
    rpc->proof = TROUPE_PROOF_IMPERSONATED;
    if (tell_name(r->arena, user, rpc))
        return user;
    auth__refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
    return NULL;
}

/* Finds who the client is, and leaves that in rpc. NULL: the calls are refused. */
static const struct auth_caller *by_proof(struct auth *g, struct auth_session *s,
                                          struct runtime_request *r, struct rpc_request *rpc)
{
    struct auth_refusal refusal;
    bool has_token = rpc->token.len > 0;
    /* Before the cache, which has the tokens that other requests were allowed to use. */
    if (!s->has_dev_login && dev_login_is_withheld(rpc->token)) {
        auth__refuse_all(r, TROUPE_UNAUTHENTICATED, DEV_LOGIN_WITHHELD);
        return NULL;
    }
    if (has_token && !auth__show(g, s, rpc->token, &refusal)) {
        auth__refuse_all(r, refusal.temporary ? TROUPE_UNAVAILABLE : TROUPE_UNAUTHENTICATED,
                         arena_printf(r->arena, "not executed: %s", refusal.text));
        return NULL;
    }
    const struct auth_caller *c = has_token ? &s->cached->caller : &s->own;
    if (!(has_token ? tell_cached(r->arena, s->cached, rpc) : tell_name(r->arena, c, rpc))) {
        auth__refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
        return NULL;
    }
    rpc->proof = c->proof;
    return rpc->user.len == 0 ? c : impersonate(s, r, rpc, c);
}

bool auth__authenticate(struct auth *g, struct auth_session **session, const char *name,
                        bool has_dev_login, struct runtime_request *r, struct rpc_request *rpc)
{
    struct auth_session *s = sit_down(g, session, name);
    if (s == NULL) {
        auth__refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
        return false;
    }
    s->has_dev_login = has_dev_login;
    s->caller =
        r->from_peer ? by_word(s, rpc->caller, rpc->proof, rpc->roles) : by_proof(g, s, r, rpc);
    return s->caller != NULL;
}

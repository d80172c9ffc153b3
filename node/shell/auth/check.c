/* Checks a request: authorizes each call, and marks what is left to the kind's policy. */
#include "node/shell/auth/check.h"

#include "common/acl/queries.h"
#include "common/base/built_in.h"
#include "common/base/query_name.h"
#include "node/shell/config/development.h"
#include "proto/transaction.h"

/* ---- decisions ---- */

/* Leaves to the owner what depends on a kind that this node does not have. */
enum acl_verdict auth__decide(const struct auth_session *s, const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    if (auth__is_exempt(s, call))
        return ACL_ALLOWED;
    enum acl_verdict verdict = acl_decide(s->rules->acl, c->name, &c->has, call);
    if (verdict == ACL_BY_POLICY && auth__lacks_policy(s, call->kind))
        return ACL_DENIED;
    return verdict;
}

/* `@policy` counts only if the call gets its mark. */
struct auth_grant auth__grant(const struct auth_session *s, const struct acl_call *call,
                              enum acl_verdict verdict)
{
    const struct auth_caller *c = s->caller;
    if (auth__is_exempt(s, call))
        return (struct auth_grant){.if_read = true, .if_write = true};
    enum acl_verdict read = acl_decide_if(s->rules->acl, c->name, &c->has, call, true);
    enum acl_verdict write = acl_decide_if(s->rules->acl, c->name, &c->has, call, false);
    bool needs_policy =
        verdict == ACL_BY_POLICY ||
        (verdict == ACL_DEPENDS && (read == ACL_BY_POLICY || write == ACL_BY_POLICY) &&
         !auth__lacks_policy(s, call->kind));
    return (struct auth_grant){.if_read = needs_policy ? read != ACL_DENIED : read == ACL_ALLOWED,
                               .if_write =
                                   needs_policy ? write != ACL_DENIED : write == ACL_ALLOWED,
                               .needs_policy = needs_policy};
}

/* ---- marks ---- */

/* A topic belongs to the entity that it names. */
static bool has_bypass_rule(const struct auth_session *s, const struct acl_call *call)
{
    struct acl_call bypass = {call->kind, call->id, troupe_bytes_of(ACL_BYPASS)};
    if (name_is_query_method(call->method))
        return acl_bypasses_kind(s->rules->acl, &s->caller->has, call->kind);
    if (troupe_bytes_equal(call->kind, troupe_bytes_of("$topic")) &&
        !name_split_topic(call->id, &bypass.kind, &bypass.id))
        return false;
    return acl_decide(s->rules->acl, s->caller->name, &s->caller->has, &bypass) == ACL_ALLOWED;
}

uint8_t auth__marks(const struct auth_session *s, const struct acl_call *call, bool needs_policy)
{
    bool bypasses =
        s->bypass == ACL_BYPASS_ALL || (s->bypass == ACL_BYPASS_SOME && has_bypass_rule(s, call));
    /* Otherwise `@policy` would open indexes that no rule names. */
    if (bypasses && needs_policy && name_is_query_method(call->method))
        bypasses = !acl_hides_entities(s->rules->acl, &s->caller->has, call->kind);
    return (uint8_t)((bypasses ? ACCESS_BYPASS : 0) | (needs_policy ? ACCESS_NEEDS_POLICY : 0));
}

/* Returns runtime_request.bypassed_kinds. A kind that does not fit is not bypassed. */
static const char *list_bypassed_kinds(const struct auth_session *s, struct arena *arena)
{
    const struct catalog *catalog = catalog_current(s->kinds);
    char *list = arena_alloc(arena, BEHALF_KINDS_BYTES_MAX + 1);
    size_t len = 0;
    for (size_t i = 0; list != NULL && i < catalog->n; i++) {
        const char *name = catalog->kinds[i]->name;
        struct troupe_bytes kind = troupe_bytes(name, strlen(name));
        if (catalog->kinds[i]->policy == NULL || len + kind.len > BEHALF_KINDS_BYTES_MAX ||
            !acl_bypasses_kind(s->rules->acl, &s->caller->has, kind))
            continue;
        memcpy(list + len, kind.data, kind.len);
        len += kind.len;
        list[len++] = ' ';
    }
    if (len == 0)
        return "";
    list[len - 1] = '\0';
    return list;
}

bool auth__mark_inner(struct runtime_request *r, size_t i, size_t k, size_t n, uint8_t marks)
{
    uint8_t *all = (uint8_t *)(uintptr_t)r->calls[i].inner_access;
    if (marks == 0)
        return true;
    if (all == NULL && (all = arena_calloc(r->arena, n, 1)) == NULL) {
        runtime_request_refuse(r, i, TROUPE_RESOURCE_EXHAUSTED, AUTH_NO_MEMORY);
        return false;
    }
    all[k] = marks;
    r->calls[i].inner_access = all;
    return true;
}

/* ---- requests ---- */

/* Authorizes call i. If the rules may not know the method as it will run, because workers can add
 * or change it, the call carries the verdict for both cases. outdated: they have just done so. */
static void authorize(const struct auth_session *s, struct runtime_request *r, size_t i,
                      const struct acl_call *call, bool outdated)
{
    enum acl_verdict verdict = auth__decide(s, call);
    if (verdict == ACL_DENIED) {
        auth__refuse(s, r, i, call);
        return;
    }
    bool needs_policy = verdict == ACL_BY_POLICY;
    if (verdict == ACL_DEPENDS || outdated) {
        struct auth_grant grant = auth__grant(s, call, verdict);
        r->calls[i].denied_if_read = !grant.if_read;
        r->calls[i].denied_if_write = !grant.if_write;
        needs_policy = grant.needs_policy;
    }
    if (needs_policy || s->bypass != ACL_BYPASS_NONE)
        r->calls[i].access =
            auth__marks(s, call, needs_policy) & (ACCESS_BYPASS | ACCESS_NEEDS_POLICY);
}

/* The call was allowed and has been executed; this only fetches the answer. */
static bool is_answer(const struct runtime_request *r, const struct rpc_call *call)
{
    return r->from_peer && method_has(built_in_named(call->method), BUILT_IN_CONTINUES);
}

/* Returns whether dev_login_exempt_tools has marked the call, and its kind has a policy. */
static bool is_from_tool(const struct auth_session *s, const struct message *m,
                         const struct rpc_call *call)
{
    if (!s->has_dev_login || m->access != ACCESS_BYPASS)
        return false;
    const struct troupe_kind *kind = catalog_kind(s->kinds, call->kind);
    return kind != NULL && kind->policy != NULL;
}

/* A backend that impersonates a user gets the reply itself, and decides what the user sees. */
static bool is_end_user(const struct auth_session *s, const struct runtime_request *r)
{
    const struct auth_caller *c = s->caller;
    if (r->from_peer || development_is_on())
        return false;
    if (c->proof == TROUPE_PROOF_JWT)
        return acl_is_signed_end_user(s->rules->acl, &c->has);
    return c->proof == TROUPE_PROOF_NONE &&
           acl_is_anonymous_end_user(s->rules->acl, &c->has, r->from_web);
}

void auth_check(struct auth *g, struct auth_session **session, const char *name, bool has_dev_login,
                struct runtime_request *r, struct rpc_request *rpc)
{
    /* A request without calls has no refusal that would slow down who sends bad signatures. */
    bool is_free = rpc->calls_n == 0 || (r->from_peer && rpc->caller.len == 0);
    if (is_free || !auth__authenticate(g, session, name, has_dev_login, r, rpc))
        return;
    struct auth_session *s = *session;
    s->bypass = acl_bypass(s->rules->acl, &s->caller->has);
    if (s->bypass == ACL_BYPASS_SOME)
        r->bypassed_kinds = list_bypassed_kinds(s, r->arena);
    r->from_end_user = is_end_user(s, r);
    bool polls = false, outdated = s->rules->catalog != catalog_current(g->kinds);
    for (size_t i = 0; i < rpc->calls_n; i++) {
        const struct rpc_call *c = &rpc->calls[i];
        struct acl_call call = {c->kind, c->id, c->method};
        if (auth__is_poll(c))
            polls = true;
        else if (rpc_call_is_transaction(c))
            auth__authorize_transaction(s, r, i, outdated);
        else if (!is_answer(r, c) && !is_from_tool(s, &r->calls[i], c))
            authorize(s, r, i, &call, outdated);
    }
    if (!polls || r->from_peer)
        return;
    r->acl_version = &g->version;
    r->admitting_version = s->version;
    if (rpc->token.len > 0)
        auth__note_poll(s, rpc);
}

static bool is_access_inquiry(const struct rpc_call *call)
{
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$node")) &&
           troupe_bytes_equal(call->method, troupe_bytes_of("access"));
}

void auth_check_topics(const struct auth_session *s, struct runtime_request *r,
                       const struct rpc_request *rpc)
{
    for (size_t i = 0; i < rpc->calls_n && s != NULL && s->caller != NULL; i++) {
        if (auth__is_poll(&rpc->calls[i]) && !r->calls[i].finished)
            auth__authorize_poll(s, r, i, rpc->calls[i].payload);
        else if (is_access_inquiry(&rpc->calls[i]) && !r->calls[i].finished)
            auth__explain(s, r, i);
    }
}

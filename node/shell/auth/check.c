/* Checks a request: authenticates the caller and authorizes each call. */
#include <stdlib.h>
#include <string.h>

#include "common/base/built_in.h"
#include "common/base/name.h"
#include "node/shell/auth/auth_impl.h"
#include "node/shell/auth/dev_login.h"
#include "node/shell/config/development.h"
#include "proto/transaction.h"
#include "proto/unpack.h"
#include "topic.pb-c.h"

enum { ID_SHOWN_BYTES = 100, ROLES_SHOWN_BYTES = 100, ADVICE_BYTES = ACL_ERRMSG_BYTES + 160 };

/* ---- who ---- */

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

/* Takes the word of a node, or of who impersonates. Under one name signed tokens can have
 * different roles, so theirs are found anew each time. */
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

/* ---- whether he may ---- */

/* why: NULL if there was no memory for it. */
static void refuse_all(struct runtime_request *r, enum troupe_status status, const char *why)
{
    if (why == NULL)
        why = "not executed: the node has no memory left for the request";
    for (size_t i = 0; i < r->reply.results_n; i++)
        runtime_request_refuse(r, i, status, why);
}

/* A token or a certificate could help. Who knows the cluster's secret has said something, but no
 * name: he is asked only if that is no role's. */
static bool is_unknown(const struct auth_caller *c)
{
    return strcmp(c->name, ACL_ANYBODY) == 0 ||
           (strcmp(c->name, ACL_SECRET) == 0 && c->has.roles == 0);
}

/* Returns whether the caller has the development login and no credentials. Such a client may
 * impersonate users and use the tools; the ACL decides everything else. */
static bool is_developer(const struct auth_session *s, const struct auth_caller *c)
{
    return c->proof == TROUPE_PROOF_NONE && s->has_dev_login;
}

static bool is_exempt(const struct auth_session *s, const struct acl_call *call)
{
    return is_developer(s, s->caller) && dev_login_is_tooling(call);
}

/* advice: appended to the message; may be empty. */
static void refuse_with(const struct auth_session *s, struct runtime_request *r, size_t i,
                        const struct acl_call *call, const char *advice)
{
    char id[ID_SHOWN_BYTES], roles[ROLES_SHOWN_BYTES];
    if (advice[0] == '\0' && is_developer(s, s->caller)) {
        runtime_request_refuse(r, i, TROUPE_UNAUTHENTICATED,
                               "not executed: authentication required. Under `troupe dev`, use "
                               "--user NAME or the token dev:NAME");
        return;
    }
    if (advice[0] == '\0' && is_unknown(s->caller)) {
        runtime_request_refuse(r, i, TROUPE_UNAUTHENTICATED,
                               r->from_web
                                   ? "not executed: authentication required. Send `Authorization: "
                                     "Bearer TOKEN`, or present a user certificate"
                                   : "not executed: authentication required. Provide a token "
                                     "(troupe --token-file) or a user certificate (--tls-cert)");
        return;
    }
    name_escape(call->id, id, sizeof id);
    acl_roles_text(s->rules->acl, s->caller->has.roles, roles, sizeof roles);
    const char *text = arena_printf(
        r->arena, "not executed: %s may not call %.*s of %.*s/%s (%s%s%s)%s", s->caller->name,
        (int)(call->method.len < 64 ? call->method.len : 64), (const char *)call->method.data,
        (int)(call->kind.len < 64 ? call->kind.len : 64), (const char *)call->kind.data, id,
        roles[0] == '\0' ? "no role" : "roles: ", roles,
        s->caller->has.withheld == 0 ? ""
                                     : "; other roles of that name are withheld from JWTs and "
                                       "impersonation: see troupe acl check",
        advice);
    runtime_request_refuse(
        r, i, is_unknown(s->caller) ? TROUPE_UNAUTHENTICATED : TROUPE_PERMISSION_DENIED,
        text != NULL ? text : "not executed: the ACL does not allow it");
}

static void refuse(const struct auth_session *s, struct runtime_request *r, size_t i,
                   const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    char rule[ACL_ERRMSG_BYTES], advice[ADVICE_BYTES] = "";
    if (acl_suggest_rule(s->rules->acl, c->name, &c->has, call, built_in_named(call->method), rule))
        snprintf(advice, sizeof advice, ". Wildcards do not grant it; the ACL needs the rule: %s",
                 rule);
    refuse_with(s, r, i, call, advice);
}

/* Leaves to the owner what depends on a kind that this node does not have. But an owner of an
 * earlier version would withhold no roles. */
static enum acl_verdict decide(const struct auth_session *s, const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    if (is_exempt(s, call))
        return ACL_ALLOWED;
    enum acl_verdict verdict = acl_decide(s->rules->acl, c->name, &c->has, call);
    return verdict == ACL_DEPENDS && c->has.withheld != 0 ? ACL_DENIED : verdict;
}

/* Returns whether the rules allow the call, given whether its method only reads. */
static bool allows_if(const struct auth_session *s, const struct acl_call *call, bool reads)
{
    return acl_allows_if(s->rules->acl, s->caller->name, &s->caller->has, call, reads);
}

static bool may(const struct auth_session *s, const struct acl_call *call)
{
    return decide(s, call) != ACL_DENIED;
}

/* Authorizes call i. If the rules may not know the method as it will run, because workers can add
 * or change it, the call carries the verdict for both cases. outdated: they have just done so. */
static void authorize(const struct auth_session *s, struct runtime_request *r, size_t i,
                      const struct acl_call *call, bool outdated)
{
    enum acl_verdict verdict = decide(s, call);
    if (verdict == ACL_DENIED) {
        refuse(s, r, i, call);
    } else if (verdict == ACL_DEPENDS || (outdated && !is_exempt(s, call))) {
        r->calls[i].denied_if_read = !allows_if(s, call, true);
        r->calls[i].denied_if_write = !allows_if(s, call, false);
    }
}

/* ---- transactions ---- */

/* Returns NULL for a built-in method, and for one that this node does not have. */
static const struct troupe_method *find_method(const struct auth *g, const struct acl_call *call)
{
    const struct troupe_kind *kind = catalog_kind(g->kinds, call->kind);
    for (size_t i = 0; kind != NULL && i < kind->methods_n; i++)
        if (troupe_bytes_equal(call->method, troupe_bytes_of(kind->methods[i].name)))
            return &kind->methods[i];
    return NULL;
}

/* Decides about a call inside a transaction. A method that this node does not know must be allowed
 * whether or not it reads. */
static bool may_participate(const struct auth *g, const struct auth_session *s,
                            const struct acl_call *call, bool outdated)
{
    enum acl_verdict verdict = decide(s, call);
    if (verdict == ACL_DENIED)
        return false;
    if (verdict == ACL_ALLOWED &&
        (!outdated || is_exempt(s, call) || built_in_named(call->method) >= 0))
        return true;
    const struct troupe_method *method = find_method(g, call);
    if (method != NULL)
        return allows_if(s, call, (method->flags & TROUPE_METHOD_READ) != 0);
    return allows_if(s, call, true) && allows_if(s, call, false);
}

static void refuse_undoable(const struct auth_session *s, struct runtime_request *r, size_t i,
                            const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    char rule[ACL_ERRMSG_BYTES], advice[ADVICE_BYTES];
    if (!acl_suggest_rule(s->rules->acl, c->name, &c->has, call, METHOD_TRANSACTION, rule))
        snprintf(rule, sizeof rule, "allow ROLE KIND $transaction");
    snprintf(advice, sizeof advice,
             " in a transaction, which could undo the call. If that is harmless, declare the "
             "method as \"transaction\", or add the ACL rule: %s",
             rule);
    refuse_with(s, r, i, call, advice);
}

/* Authorizes call k inside the transaction i. Returns false after refusing the transaction.
 *
 * A client can undo each call of its transaction, by adding one that refuses or by letting the
 * transaction time out. So the decision is made here, before anything runs. */
static bool authorize_part(const struct auth *g, const struct auth_session *s,
                           struct runtime_request *r, size_t i, size_t k,
                           const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    if (is_exempt(s, call))
        return true;
    enum acl_verdict verdict = acl_decide_transaction(s->rules->acl, c->name, &c->has, call);
    if (verdict == ACL_DENIED) {
        refuse(s, r, i, &(struct acl_call){call->kind, call->id, r->rpc->calls[i].method});
        return false;
    }
    if (built_in_named(call->method) >= 0) /* the runtime accepts only $get */
        return true;
    const struct troupe_method *method = verdict == ACL_DEPENDS ? find_method(g, call) : NULL;
    unsigned flags = method == NULL ? 0 : method->flags;
    bool may_write = verdict == ACL_ALLOWED || (flags & TROUPE_METHOD_TRANSACTION) != 0;
    if (!may_write && method != NULL && (flags & TROUPE_METHOD_READ) == 0) {
        refuse_undoable(s, r, i, call);
        return false;
    }
    /* The participant's node enforces this, because its code may differ. */
    if (!may_write || !allows_if(s, call, false))
        r->calls[i].must_read |= (uint16_t)(1u << k);
    r->calls[i].owner_must_check |= !may_write && method == NULL;
    return true;
}

/* Authorizes each call inside call i. The first denied call refuses the whole transaction. */
static void authorize_transaction(const struct auth *g, const struct auth_session *s,
                                  struct runtime_request *r, size_t i, bool outdated)
{
    struct rpc_transaction transaction;
    const char *why = rpc_transaction_open(&r->rpc->calls[i], &transaction);
    if (why != NULL) {
        runtime_request_refuse(r, i, TROUPE_INVALID_ARGUMENT, why);
        return;
    }
    for (size_t k = 0; k < transaction.calls_n; k++) {
        const struct rpc_call *c = &transaction.calls[k];
        struct acl_call call = {c->kind, c->id, c->method};
        if (!may_participate(g, s, &call, outdated)) {
            refuse(s, r, i, &call);
            return;
        }
        if (!authorize_part(g, s, r, i, k, &call))
            return;
    }
}

/* ---- requests ---- */

static bool is_poll(const struct rpc_call *call)
{
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$topic")) &&
           troupe_bytes_equal(call->method, troupe_bytes_of("poll"));
}

/* The call was allowed and has been executed; this only fetches the answer. */
static bool is_answer(const struct runtime_request *r, const struct rpc_call *call)
{
    return r->from_peer && method_has(built_in_named(call->method), BUILT_IN_CONTINUES);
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
    if (!is_developer(s, server) && !acl_may_impersonate(s->rules->acl, server->has.roles)) {
        refuse_all(r, is_unknown(server) ? TROUPE_UNAUTHENTICATED : TROUPE_PERMISSION_DENIED,
                   arena_printf(r->arena,
                                "not executed: %s may not impersonate users: bind the built-in "
                                "role impersonate in the ACL",
                                server->name));
        return NULL;
    }
    if (!acl_user_is_valid(rpc->user)) {
        refuse_all(r, TROUPE_PERMISSION_DENIED,
                   "not executed: only users can be impersonated: " ACL_USER_RULE);
        return NULL;
    }
    const struct auth_caller *user =
        by_word(s, rpc->user, TROUPE_PROOF_IMPERSONATED, troupe_bytes(NULL, 0));
    rpc->through = is_developer(s, server) ? troupe_bytes_of(DEV_LOGIN_THROUGH) : rpc->caller;
    rpc->user = rpc->claims = rpc->roles = troupe_bytes(NULL, 0);
    rpc->proof = TROUPE_PROOF_IMPERSONATED;
    if (tell_name(r->arena, user, rpc))
        return user;
    refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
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
        refuse_all(r, TROUPE_UNAUTHENTICATED, DEV_LOGIN_WITHHELD);
        return NULL;
    }
    if (has_token && !auth__show(g, s, rpc->token, &refusal)) {
        refuse_all(r, refusal.temporary ? TROUPE_UNAVAILABLE : TROUPE_UNAUTHENTICATED,
                   arena_printf(r->arena, "not executed: %s", refusal.text));
        return NULL;
    }
    const struct auth_caller *c = has_token ? &s->cached->caller : &s->own;
    if (!(has_token ? tell_cached(r->arena, s->cached, rpc) : tell_name(r->arena, c, rpc))) {
        refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
        return NULL;
    }
    rpc->proof = c->proof;
    return rpc->user.len == 0 ? c : impersonate(s, r, rpc, c);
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
    struct auth_session *s = is_free ? NULL : sit_down(g, session, name);
    if (s == NULL && !is_free)
        refuse_all(r, TROUPE_RESOURCE_EXHAUSTED, NULL);
    if (s == NULL)
        return;
    s->has_dev_login = has_dev_login;
    s->caller =
        r->from_peer ? by_word(s, rpc->caller, rpc->proof, rpc->roles) : by_proof(g, s, r, rpc);
    if (s->caller == NULL)
        return;
    r->from_end_user = is_end_user(s, r);
    bool polls = false, outdated = s->rules->catalog != catalog_current(g->kinds);
    for (size_t i = 0; i < rpc->calls_n; i++) {
        const struct rpc_call *c = &rpc->calls[i];
        struct acl_call call = {c->kind, c->id, c->method};
        if (is_poll(c))
            polls = true;
        else if (rpc_call_is_transaction(c))
            authorize_transaction(g, s, r, i, outdated);
        else if (!is_answer(r, c))
            authorize(s, r, i, &call, outdated);
    }
    if (polls && !r->from_peer && rpc->token.len > 0)
        auth__note_poll(s, rpc);
}

/* ---- topics ---- */

/* The topic of an entity tells what the entity shows of itself, too. */
static bool may_watch(const struct auth_session *s, struct troupe_bytes topic,
                      struct acl_call *call)
{
    struct troupe_bytes kind, id;
    *call = (struct acl_call){troupe_bytes_of("$topic"), topic, troupe_bytes_of("poll")};
    if (!may(s, call))
        return false;
    if (!name_split_topic(topic, &kind, &id))
        return true;
    *call = (struct acl_call){kind, id, troupe_bytes_of("$view")};
    return may(s, call);
}

static void look_at_poll(const struct auth_session *s, struct runtime_request *r, size_t i,
                         struct troupe_bytes payload)
{
    ProtobufCMessage *message;
    if (unpack_message(r->arena, &troupe__rpc__poll_request__descriptor, payload, &message) != 0) {
        runtime_request_refuse(r, i, TROUPE_INVALID_ARGUMENT,
                               "the payload is not a valid PollRequest");
        return;
    }
    const Troupe__Rpc__PollRequest *poll = (const Troupe__Rpc__PollRequest *)(const void *)message;
    for (size_t k = 0; k < poll->n_watches; k++) {
        struct acl_call call;
        if (!may_watch(s, troupe_bytes_of(poll->watches[k]->topic), &call)) {
            refuse(s, r, i, &call);
            return;
        }
    }
}

void auth_check_topics(const struct auth_session *s, struct runtime_request *r,
                       const struct rpc_request *rpc)
{
    for (size_t i = 0; i < rpc->calls_n && s != NULL && s->caller != NULL; i++)
        if (is_poll(&rpc->calls[i]) && !r->calls[i].finished)
            look_at_poll(s, r, i, rpc->calls[i].payload);
}

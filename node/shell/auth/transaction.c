/* Authorizes the calls inside a client's transaction. */
#include <stdio.h>

#include "common/base/built_in.h"
#include "node/shell/auth/check.h"
#include "proto/transaction.h"

/* Returns NULL for a built-in method, and for one that this node does not have. */
static const struct troupe_method *find_method(const struct auth_session *s,
                                               const struct acl_call *call)
{
    const struct troupe_kind *kind = catalog_kind(s->kinds, call->kind);
    for (size_t i = 0; kind != NULL && i < kind->methods_n; i++)
        if (troupe_bytes_equal(call->method, troupe_bytes_of(kind->methods[i].name)))
            return &kind->methods[i];
    return NULL;
}

/* Decides about a call inside a transaction. A method that this node does not know must be allowed
 * whether or not it reads. */
static bool may_participate(const struct auth_session *s, const struct acl_call *call,
                            bool outdated, struct auth_grant *grant)
{
    enum acl_verdict verdict = auth__decide(s, call);
    if (verdict == ACL_DENIED)
        return false;
    *grant = auth__grant(s, call, verdict);
    if (verdict != ACL_DEPENDS && (!outdated || built_in_named(call->method) >= 0))
        return true;
    const struct troupe_method *method = find_method(s, call);
    if (method != NULL)
        return (method->flags & TROUPE_METHOD_READ) != 0 ? grant->if_read : grant->if_write;
    return grant->if_read && grant->if_write;
}

static void refuse_undoable(const struct auth_session *s, struct runtime_request *r, size_t i,
                            const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    char rule[ACL_ERRMSG_BYTES], advice[ADVICE_BYTES];
    bool rule_helps =
        auth__lacks_policy(s, call->kind) || auth__marks(s, call, false) == ACCESS_BYPASS;
    if (!acl_suggest_rule(s->rules->acl, c->name, &c->has, call, METHOD_TRANSACTION, rule))
        snprintf(rule, sizeof rule, "allow ROLE KIND $transaction");
    snprintf(advice, sizeof advice,
             " in a transaction, which could undo the call. If that is harmless, declare the "
             "method as \"transaction\"%s%s",
             rule_helps ? ", or add the ACL rule: " : "", rule_helps ? rule : "");
    auth__refuse_with(s, r, i, call, advice);
}

/* Authorizes call k inside the transaction i. Returns false after refusing the transaction.
 *
 * A client can undo each call of its transaction, by adding one that refuses or by letting the
 * transaction time out. So the decision is made here, before anything runs. */
static bool authorize_part(const struct auth_session *s, struct runtime_request *r, size_t i,
                           size_t k, const struct acl_call *call, struct auth_grant grant)
{
    const struct auth_caller *c = s->caller;
    if (auth__is_exempt(s, call))
        return true;
    enum acl_verdict verdict = acl_decide_transaction(s->rules->acl, c->name, &c->has, call);
    if (verdict == ACL_DENIED) {
        auth__refuse(s, r, i, &(struct acl_call){call->kind, call->id, r->rpc->calls[i].method});
        return false;
    }
    if (built_in_named(call->method) >= 0) /* the runtime accepts only $get */
        return true;
    const struct troupe_method *method = verdict == ACL_DEPENDS ? find_method(s, call) : NULL;
    unsigned flags = method == NULL ? 0 : method->flags;
    bool may_write = verdict == ACL_ALLOWED || (flags & TROUPE_METHOD_TRANSACTION) != 0;
    if (!may_write && method != NULL && (flags & TROUPE_METHOD_READ) == 0) {
        refuse_undoable(s, r, i, call);
        return false;
    }
    /* The participant's node enforces this, because its code may differ. */
    if (!may_write || !grant.if_write)
        r->calls[i].must_read |= (uint16_t)(1u << k);
    return true;
}

void auth__authorize_transaction(const struct auth_session *s, struct runtime_request *r, size_t i,
                                 bool outdated)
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
        struct auth_grant grant;
        if (!may_participate(s, &call, outdated, &grant)) {
            auth__refuse(s, r, i, &call);
            return;
        }
        if (!authorize_part(s, r, i, k, &call, grant) ||
            !auth__mark_inner(r, i, k, transaction.calls_n,
                              auth__marks(s, &call, grant.needs_policy)))
            return;
    }
}

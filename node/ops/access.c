/* $node access: explains a policy's decisions for one user and entity, from freshly fetched roles.
 * The driver has added the ACL's part to the request. */
#include "node/access/access.h"

#include <stdio.h>

#include "access.pb-c.h"
#include "common/base/utf8.h"
#include "node/ops/ops_impl.h"
#include "proto/json/scan.h"

enum { CHAIN_MAX = 1 + ACCESS_PARENTS_MAX };

/* Lives in the request's arena. */
struct inquiry {
    struct access_waiter waiter; /* first: `wake` gets it */
    struct ops *ops;
    struct message *m;
    const struct kind *kind;
    const Troupe__Rpc__AccessRequest *in;
    struct access_query query;
    uint8_t caller[BEHALF_BYTES_MAX];
    struct {
        char name[NAME_KIND_BYTES_MAX + 4 * NAME_ID_BYTES_MAX + 2], roles[ROLE_LIST_BYTES];
    } chain[CHAIN_MAX];
    size_t chain_n;
};

/* ---- verdicts ---- */

static bool is_denied_by_acl(const Troupe__Rpc__AccessAcl *acl, const char *method)
{
    for (size_t i = 0; acl != NULL && i < acl->n_denied; i++)
        if (strcmp(acl->denied[i], method) == 0)
            return true;
    return false;
}

/* Sets v->allowed. Returns the explanation, or NULL if out of memory. */
static const char *judge(const struct inquiry *q, unsigned flags, Troupe__Rpc__AccessVerdict *v)
{
    if ((flags & TROUPE_METHOD_INTERNAL) != 0)
        return "the method is internal";
    if (is_denied_by_acl(q->in->acl, v->method))
        return q->kind->is_protected && q->kind->def->policy == NULL
                   ? "the policy was removed, and the ACL denies it"
                   : "the ACL denies it";
    v->allowed = true;
    if (!q->kind->is_protected)
        return "the kind has no policy";
    if (q->in->acl != NULL && q->in->acl->bypass)
        return "the ACL grants $bypass";
    if (rule_decide(v->rule, troupe_bytes_of(q->in->user), q->query.id) == RULE_ALLOWS)
        return "a built-in role matches";
    for (size_t i = 0; i < q->chain_n; i++)
        if (rule_lists_any(v->rule, q->chain[i].roles))
            return arena_printf(q->m->request->arena, "a role in %s matches", q->chain[i].name);
    v->allowed = false;
    if (q->kind->def->policy == NULL)
        return "the policy was removed";
    return v->rule[0] == '\0' ? "the policy has no rule for it" : "no role matches";
}

/* Returns false if out of memory. */
static bool add_verdict(const struct inquiry *q, Troupe__Rpc__Access *out, const char *method,
                        unsigned flags, const char *rule)
{
    if (q->in->method[0] != '\0' && strcmp(q->in->method, method) != 0)
        return true;
    Troupe__Rpc__AccessVerdict *v = arena_alloc(q->m->request->arena, sizeof *v);
    if (v == NULL)
        return false;
    troupe__rpc__access_verdict__init(v);
    v->method = pack_text(method);
    v->rule = pack_text(rule == NULL ? "" : rule);
    const char *why = judge(q, flags, v);
    if (why == NULL)
        return false;
    v->why = pack_text(why);
    out->methods[out->n_methods++] = v;
    return true;
}

static bool add_verdicts(const struct inquiry *q, Troupe__Rpc__Access *out)
{
    static const struct troupe_policy no_rules = {0};
    const struct troupe_kind *def = kind_declared(q->kind);
    const struct troupe_policy *policy = def->policy != NULL ? def->policy : &no_rules;
    out->methods = arena_calloc(q->m->request->arena, def->methods_n + 2,
                                sizeof(Troupe__Rpc__AccessVerdict *));
    bool ok = out->methods != NULL;
    for (size_t i = 0; ok && i < def->methods_n; i++) {
        const struct troupe_method *method = &def->methods[i];
        ok = add_verdict(q, out, method->name, method->flags, policy_rule(policy, method->name));
    }
    return ok && add_verdict(q, out, "$view", 0, policy->view) &&
           add_verdict(q, out, "$output", 0, policy->output);
}

static void answer(struct inquiry *q)
{
    struct calls *calls = q->ops->calls;
    Troupe__Rpc__AccessRoles entities[CHAIN_MAX], *listed[CHAIN_MAX];
    Troupe__Rpc__Access out = TROUPE__RPC__ACCESS__INIT;
    out.protection = pack_text(q->kind->def->policy != NULL ? "policy"
                               : q->kind->is_protected      ? "closed"
                                                            : "none");
    out.entities = listed;
    for (size_t i = 0; i < q->chain_n; i++) {
        troupe__rpc__access_roles__init(&entities[i]);
        entities[i].entity = q->chain[i].name;
        entities[i].roles = q->chain[i].roles;
        listed[out.n_entities++] = &entities[i];
    }
    if (!add_verdicts(q, &out))
        request_finish_packed(calls, q->m, troupe_bytes(NULL, 0));
    else if (out.n_methods == 0)
        request_fail(calls, q->m, TROUPE_NOT_FOUND,
                     "'%.64s' is not a method of %s, $view or $output. For other built-in methods, "
                     "use `troupe acl check`",
                     q->in->method, q->in->kind);
    else
        request_finish_packed(calls, q->m, pack_message(q->m->request->arena, &out.base));
}

/* ---- roles ---- */

static void visit(void *data, struct troupe_bytes kind, struct troupe_bytes id, const char *roles)
{
    struct inquiry *q = data;
    char shown[4 * NAME_ID_BYTES_MAX + 1];
    INVARIANT(q->chain_n < CHAIN_MAX);
    name_escape(id, shown, sizeof shown);
    snprintf(q->chain[q->chain_n].name, sizeof q->chain[0].name, "%.*s/%s", (int)kind.len,
             (const char *)kind.data, shown);
    snprintf(q->chain[q->chain_n++].roles, sizeof q->chain[0].roles, "%s", roles);
}

static void let_go(struct message *m)
{
    struct inquiry *q = m->kept_in;
    list_remove(&q->waiter.link);
    m->waiter = NULL;
}

static const struct waiter message_waiter = {.let_go = let_go, .what = KEPT_FOR_ROLES};

/* No role satisfies the empty rule, so the check visits the whole chain. */
static void wake(struct access_waiter *waiter)
{
    struct inquiry *q = (struct inquiry *)waiter;
    q->chain_n = 0;
    enum access_verdict verdict = access_check_roles(q->ops->entities->access, &q->query, "");
    if (verdict == ACCESS_PENDING)
        return;
    let_go(q->m);
    if (verdict == ACCESS_FAILED)
        message_decline(q->ops->calls, q->m, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES);
    else
        answer(q);
}

static void fetch_roles(struct inquiry *q)
{
    q->query.since_ns = access_now(q->ops->entities->access);
    q->query.waiter = &q->waiter;
    q->query.visit = visit;
    q->query.data = q;
    q->waiter.wake = wake;
    list_init(&q->waiter.link);
    q->m->waiter = &message_waiter;
    q->m->kept_in = q;
    wake(&q->waiter);
}

/* ---- the request ---- */

/* Workers receive the claims as they are. */
static bool is_json_object(struct troupe_bytes text)
{
    struct json_scan scan = json_scan(text);
    struct troupe_bytes value;
    scan.depth = JSON_SCAN_DEPTH_MAX - JSON_CALLER_DEPTH_MAX;
    return text.data[0] == '{' && utf8_is_valid(text) && json_scan_value(&scan, &value) &&
           value.len == text.len;
}

/* Fills in the query's entity and caller. Returns NULL, or what is wrong. */
static const char *read_query(struct inquiry *q)
{
    const char *why = NULL;
    const struct rpc_request as = {.caller = troupe_bytes_of(q->in->user),
                                   .claims = troupe_bytes_of(q->in->claims),
                                   .proof = TROUPE_PROOF_JWT};
    q->query.kind = troupe_bytes_of(q->in->kind);
    q->query.id = troupe_bytes(q->in->id.data, q->in->id.len);
    q->query.caller = behalf_write(&as, q->caller);
    if (name_check_kind(q->query.kind, &why) != 0 || name_check_id(q->query.id, &why) != 0)
        return why;
    if (as.caller.len > RPC_CALLER_BYTES_MAX || !utf8_is_valid(as.caller))
        return "user must be at most 255 bytes of UTF-8";
    if (as.claims.len > RPC_CLAIMS_BYTES_MAX || (as.claims.len > 0 && !is_json_object(as.claims)))
        return "claims must be a JSON object of at most 1,024 bytes";
    return NULL;
}

void ops__access(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__AccessRequest *in =
        ops__read(ops, m, &troupe__rpc__access_request__descriptor,
                  "{\"user\": \"ann\", \"kind\": \"venue\", \"id\": \"NDI=\"}, the id as base64");
    if (in == NULL)
        return;
    struct inquiry *q = arena_calloc(m->request->arena, 1, sizeof *q);
    if (q == NULL) {
        request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
        return;
    }
    q->ops = ops;
    q->m = m;
    q->in = in;
    q->kind = kinds_named(ops->kinds, troupe_bytes_of(in->kind));
    const char *why = read_query(q);
    if (why != NULL)
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT, "%s", why);
    else if (q->kind == NULL || q->kind->removed)
        request_fail(ops->calls, m, TROUPE_NOT_FOUND,
                     "this node has no kind '%s': see `troupe kinds`", in->kind);
    else if (q->kind->def->policy == NULL || q->query.caller.len == 0)
        answer(q);
    else
        fetch_roles(q);
}

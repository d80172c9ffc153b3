/* The errors for calls that the ACL denies. */
#include <stdio.h>

#include "common/acl/queries.h"
#include "common/base/built_in.h"
#include "common/base/query_name.h"
#include "node/shell/auth/check.h"

enum { ID_SHOWN_BYTES = 100, ROLES_SHOWN_BYTES = 100 };

/* The flags tell denials.c that the ACL, and no policy, has denied the call. */
static void deny(struct runtime_request *r, size_t i, enum troupe_status status, const char *why)
{
    r->calls[i].denied_if_read = r->calls[i].denied_if_write = true;
    runtime_request_refuse(r, i, status, why);
}

void auth__refuse_all(struct runtime_request *r, enum troupe_status status, const char *why)
{
    if (why == NULL)
        why = AUTH_NO_MEMORY;
    for (size_t i = 0; i < r->reply.results_n; i++)
        deny(r, i, status, why);
}

void auth__refuse_with(const struct auth_session *s, struct runtime_request *r, size_t i,
                       const struct acl_call *call, const char *advice)
{
    char id[ID_SHOWN_BYTES], roles[ROLES_SHOWN_BYTES];
    if (advice[0] == '\0' && auth__is_developer(s, s->caller)) {
        deny(r, i, TROUPE_UNAUTHENTICATED,
             "not executed: authentication required. Under `troupe dev`, use "
             "--user NAME or the token dev:NAME");
        return;
    }
    if (advice[0] == '\0' && auth__is_unknown(s->caller)) {
        deny(r, i, TROUPE_UNAUTHENTICATED,
             r->from_web ? "not executed: authentication required. Send `Authorization: "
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
    deny(r, i, auth__is_unknown(s->caller) ? TROUPE_UNAUTHENTICATED : TROUPE_PERMISSION_DENIED,
         text != NULL ? text : "not executed: the ACL does not allow it");
}

static const char *why_not_granted(const struct auth_session *s, const struct acl_call *call)
{
    bool could_reveal = name_is_query_method(call->method) &&
                        acl_hides_entities(s->rules->acl, &s->caller->has, call->kind);
    return could_reveal ? "A `deny` hides some entities. If the index may show them,"
                        : "Wildcards do not grant it;";
}

void auth__refuse(const struct auth_session *s, struct runtime_request *r, size_t i,
                  const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    char rule[ACL_ERRMSG_BYTES], advice[ADVICE_BYTES] = "";
    if (acl_suggest_rule(s->rules->acl, c->name, &c->has, call, built_in_named(call->method), rule))
        snprintf(advice, sizeof advice, ". %s the ACL needs the rule: %s", why_not_granted(s, call),
                 rule);
    else if (!auth__is_unknown(c) && auth__lacks_policy(s, call->kind) &&
             acl_decide(s->rules->acl, c->name, &c->has, call) == ACL_BY_POLICY)
        snprintf(advice, sizeof advice,
                 ". The kind has no policy: add or restore one, or add an ACL rule");
    auth__refuse_with(s, r, i, call, advice);
}

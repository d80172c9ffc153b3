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
    if (s->caller->has.is_reserved) {
        const char *name = s->caller->name;
        const char *text = arena_printf(r->arena, "not executed: " ACL_RESERVED_NAME, name, name);
        deny(r, i, TROUPE_PERMISSION_DENIED, text != NULL ? text : AUTH_NO_MEMORY);
        return;
    }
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
                                     : "; other roles are withheld from JWTs and impersonation: "
                                       "see troupe acl check",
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

/* An anonymous caller is told to log in instead, if that could help. */
static bool is_for_lack_of_policy(const struct auth_session *s, const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    return auth__lacks_policy(s, call->kind) &&
           acl_decide(s->rules->acl, c->name, &c->has, call) == ACL_BY_POLICY &&
           !(auth__is_unknown(c) && acl_admits_users(s->rules->acl, call->kind, false));
}

/* Only for a kind with a policy, or a user with a login: the file may be meant for servers. */
static bool is_closed_by_acl(const struct auth_session *s, const struct acl_call *call)
{
    const struct troupe_kind *def = catalog_kind(s->kinds, call->kind);
    return def != NULL && !acl_admits_users(s->rules->acl, call->kind, true) &&
           (s->caller->proof == TROUPE_PROOF_JWT ||
            (auth__is_unknown(s->caller) && def->policy != NULL));
}

void auth__refuse(const struct auth_session *s, struct runtime_request *r, size_t i,
                  const struct acl_call *call)
{
    const struct auth_caller *c = s->caller;
    char rule[ACL_ERRMSG_BYTES], advice[ADVICE_BYTES] = "";
    if (acl_suggest_rule(s->rules->acl, c->name, &c->has, call, built_in_named(call->method), rule))
        snprintf(advice, sizeof advice, ". %s the ACL needs the rule: %s", why_not_granted(s, call),
                 rule);
    else if (is_for_lack_of_policy(s, call))
        snprintf(advice, sizeof advice,
                 ". The kind has no policy: add or restore one, or add an ACL rule%s",
                 auth__is_unknown(c) && !r->from_web ? ". An operator needs the secret or a token"
                                                     : "");
    else if (r->from_web && is_closed_by_acl(s, call))
        snprintf(advice, sizeof advice,
                 ". No ACL rule opens the kind to users: add `bind app @anybody` and `allow app * "
                 "@policy`%s",
                 auth__lacks_policy(s, call->kind) ? ", and give the kind a policy" : "");
    auth__refuse_with(s, r, i, call, advice);
}

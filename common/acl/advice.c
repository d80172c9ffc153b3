/* Finds the rule that a caller lacks when a wildcard does not allow a built-in method. */
#include <stdio.h>

#include "common/acl/acl_impl.h"
#include "common/base/built_in.h"
#include "common/base/name.h"

enum { ID_SHOWN_BYTES = 80, KIND_SHOWN_BYTES = 64 };

/* Returns whether the rule's patterns match, regardless of what wildcards leave out. */
static bool patterns_match(const struct acl_rule *r, const struct acl_call *call)
{
    int built_in = built_in_named(call->method);
    return !r->denies && acl__glob_kind(r->kind, call->kind) &&
           (r->reads ? method_has(built_in, BUILT_IN_READS)
                     : acl__glob(r->method, NULL, call->method));
}

static void write_rule(const struct acl_group *g, const char *role, const char *caller,
                       const struct acl_call *call, const char *method, char text[ACL_ERRMSG_BYTES])
{
    char kind[KIND_SHOWN_BYTES], id[ID_SHOWN_BYTES] = "";
    name_escape(call->kind, kind, sizeof kind);
    bool is_query = built_in_named(call->method) == METHOD_QUERY;
    bool may_use_pattern = g->first.names_ids && !is_query;
    if (may_use_pattern && acl__glob(g->first.id, caller, call->id))
        snprintf(id, sizeof id, "%s", g->first.id);
    else if (may_use_pattern && acl__glob(ACL_SUB, caller, call->id))
        snprintf(id, sizeof id, "%s", ACL_SUB);
    else if (g->first.names_ids || is_query)
        name_escape(call->id, id, sizeof id);
    snprintf(text, ACL_ERRMSG_BYTES, "allow %s %s %s%s%s", role, kind, id, id[0] == '\0' ? "" : " ",
             method);
}

bool acl_suggest_rule(const struct acl *acl, const char *caller, const struct acl_standing *has,
                      const struct acl_call *call, int built_in, char text[ACL_ERRMSG_BYTES])
{
    if (built_in != METHOD_GET && built_in != METHOD_QUERY &&
        !method_has(built_in, BUILT_IN_NOT_FOR_END_USERS))
        return false;
    const char *method = method_built_in(built_in)->name;
    if (acl__denies(acl, caller, has,
                    &(struct acl_call){call->kind, call->id, troupe_bytes_of(method)}))
        return false;
    struct acl_search search = acl__search(call->kind, call->method);
    for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;) {
        uint64_t roles = has->roles & acl__group_roles(g, caller, call->id);
        if (roles != 0 && patterns_match(&g->first, call)) {
            write_rule(g, acl->roles[__builtin_ctzll(roles)], caller, call, method, text);
            return true;
        }
    }
    return false;
}

/* Where the ACL meets the policies of kinds: the default rules, watches, and `$bypass`. */
#include <stdio.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/acl/default.h"
#include "common/acl/queries.h"
#include "common/base/name.h"

#define DEFAULT_RULES ACL_POLICY_RULES("app") "bind operate %s uid:%u\n"

static int open_default(struct acl **acl, bool secret_operates, unsigned uid,
                        char errmsg[ACL_ERRMSG_BYTES])
{
    char text[sizeof DEFAULT_RULES + sizeof ACL_SECRET + sizeof "4294967295"];
    snprintf(text, sizeof text, DEFAULT_RULES, secret_operates ? ACL_SECRET : "", uid);
    int rc = acl_open(acl, troupe_bytes_of(text), errmsg);
    if (rc == 0)
        acl_expect_logins(*acl);
    return rc;
}

int acl_open_default(struct acl **acl, unsigned uid, char errmsg[ACL_ERRMSG_BYTES])
{
    return open_default(acl, true, uid, errmsg);
}

int acl_open_default_without_secret(struct acl **acl, unsigned uid, char errmsg[ACL_ERRMSG_BYTES])
{
    return open_default(acl, false, uid, errmsg);
}

/* ---- watches ---- */

static bool has_policy_rule(const struct acl *acl, const char *caller,
                            const struct acl_standing *has, const struct acl_call *call)
{
    struct acl_search search = acl__search(call->kind, call->method);
    for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;)
        if (g->first.by_policy && acl__is_for(&g->first, call->kind, call->method) &&
            (acl__group_roles(g, caller, call->id) & has->roles) != 0)
            return true;
    return false;
}

enum acl_verdict acl_decide_watch(const struct acl *acl, const char *caller,
                                  const struct acl_standing *has, struct troupe_bytes topic,
                                  struct acl_call *call)
{
    struct acl_call view = {.method = troupe_bytes_of("$view")};
    *call = (struct acl_call){troupe_bytes_of("$topic"), topic, troupe_bytes_of("poll")};
    enum acl_verdict poll = acl_decide(acl, caller, has, call);
    if (!name_split_topic(topic, &view.kind, &view.id))
        return poll;
    if (poll == ACL_DENIED &&
        (!has_policy_rule(acl, caller, has, &view) || acl__denies(acl, caller, has, call)))
        return ACL_DENIED;
    *call = view;
    enum acl_verdict verdict = acl_decide(acl, caller, has, &view);
    return verdict == ACL_ALLOWED && poll == ACL_DENIED ? ACL_BY_POLICY : verdict;
}

/* ---- $bypass ---- */

void acl__find_bypasses(struct acl *acl)
{
    for (const struct acl_rule *r = acl->rules; r < acl->rules + acl->rules_n; r++) {
        if (strcmp(r->method, ACL_BYPASS) != 0)
            continue;
        *(r->denies ? &acl->bypass_denied : &acl->bypass_some) |= r->roles;
        if (!r->denies && !r->names_ids && strcmp(r->kind, "*") == 0)
            acl->bypass_all |= r->roles;
    }
}

enum acl_bypass acl_bypass(const struct acl *acl, const struct acl_standing *has)
{
    if ((has->roles & acl->bypass_some) == 0)
        return ACL_BYPASS_NONE;
    bool has_denial = ((has->roles | has->withheld) & acl->bypass_denied) != 0;
    return (has->roles & acl->bypass_all) != 0 && !has_denial ? ACL_BYPASS_ALL : ACL_BYPASS_SOME;
}

bool acl_bypasses_kind(const struct acl *acl, const struct acl_standing *has,
                       struct troupe_bytes kind)
{
    struct acl_search search = acl__search(kind, troupe_bytes_of(ACL_BYPASS));
    bool allowed = false;
    for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;) {
        if (!acl__is_for(&g->first, kind, troupe_bytes_of(ACL_BYPASS)))
            continue;
        if (g->first.denies && (g->roles & (has->roles | has->withheld)) != 0)
            return false;
        allowed |= !g->first.names_ids && (g->roles & has->roles) != 0;
    }
    return allowed;
}

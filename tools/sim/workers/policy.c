/* See policy.h. */
#include "tools/sim/workers/policy.h"

#include "node/kinds/policy.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/json.h"

void script_declare_policy(struct json_text *t, const struct troupe_kind *def)
{
    const struct troupe_policy *p = def->policy;
    json_text_put_literal(
        t, arena_printf(t->arena, ",\"policy\":{\"parent\":\"%s\",\"view\":\"%s\",\"calls\":{",
                        def->name, p->view));
    for (size_t i = 0; i < p->calls_n; i++)
        json_text_put_literal(t, arena_printf(t->arena, "%s\"%s\":\"%s\"", i == 0 ? "" : ",",
                                              p->calls[i].method, p->calls[i].roles));
    json_text_put_literal(t, "}}");
}

static enum script_outcome list_roles(struct script_call *c)
{
    struct script_roles roles = {"", ""};
    struct troupe_bytes caller;
    const char *lists = "";
    for (size_t i = 0; (caller = sim_json_element(c->json, i)).len > 0; i++) {
        roles = member_script_roles(c, caller);
        lists = arena_printf(c->arena, "%s,[\"%s\"]", lists, roles.role);
    }
    c->text = arena_printf(c->arena, "[\"%s\"%s]", roles.parent, lists);
    return SCRIPT_ROLES;
}

enum script_outcome script_run_with_policy(const struct script_kind *k, struct script_call *c)
{
    struct troupe_bytes access = sim_json_member(c->extra, "access");
    if (c->asks_roles)
        return list_roles(c);
    bool passes_roles = sim_json_member(c->extra, "pass_roles").len > 0;
    if (access.len == 0 && !passes_roles)
        return k->run(c);
    struct script_roles roles = member_script_roles(c, c->caller);
    if (passes_roles)
        c->passed_roles = arena_printf(c->arena, "[\"%s\",[\"%s\"]]", roles.parent, roles.role);
    if (access.len == 0)
        return k->run(c);
    const char *parent = arena_printf(c->arena, "\"%s\"", roles.parent);
    bool is_checked = access.data[0] == '[' &&
                      (troupe_bytes_equal(sim_json_element(access, 0), troupe_bytes_of(parent)) ||
                       c->w->mutant == MUTANT_PARENT_UNNOTICED);
    if (rule_lists_any(policy_rule(k->def->policy, c->name), roles.role) ||
        (is_checked && troupe_bytes_equal(sim_json_element(access, 1), troupe_bytes_of("true"))))
        return k->run(c);
    c->text = is_checked ? "" : roles.parent;
    return SCRIPT_DENIED;
}

/* An entity that waits for an `ask`, or holds a transaction's lock, cannot answer $roles. If the
 * entity that it has called inherits from it, each would wait for the other. So the worker of a
 * possible parent computes the caller's roles before the method runs, and they travel with the
 * caller's identity (proto/behalf.h) along the whole chain of calls. */
#include "node/access/entity/guard.h"
#include "node/kinds/policy_record.h"

bool guard__wants_roles(const struct entities *es, const struct kind *k, struct troupe_bytes behalf)
{
    return k->def->policy != NULL && policy_may_be_parent(es->kinds, k) &&
           behalf_read(behalf).name[0] != '\0' && behalf_identity(behalf).len < behalf.len;
}

struct troupe_bytes guard__pass_roles(const struct worker_entity *a, struct troupe_bytes json,
                                      struct troupe_bytes behalf, struct arena *arena)
{
    struct json_scan s = json_scan(json);
    struct passed_roles passed = {.kind = a->es->kinds->all[a->e->kind].name,
                                  .id = troupe_bytes(a->e->id, a->e->id_len),
                                  .parent_kind = troupe_bytes_of(a->declared->parent)};
    char list[ROLE_LIST_BYTES];
    if (!json_scan_enter(&s, '[') || !json_scan_next(&s, ']') ||
        !json_scan_string(&s, arena, &passed.parent_id) || !json_scan_next(&s, ']') ||
        !roles__read_list(&s, arena, list))
        return behalf;
    passed.roles = troupe_bytes_of(list);
    return behalf_add_roles(arena, behalf, &passed);
}

/* The stamp of an entity's roles: a hash of everything on which they depend, except the caller. A
 * table-backed entity has none, because its rows change without a new version. */
#include "node/access/entity/guard.h"
#include "node/transactions/entity/locks.h"

uint64_t roles__stamp(struct entities *es, struct entity *e)
{
    if (e->phase != ENTITY_ACTIVE || e->table_backed || entity__extra(e) == NULL)
        return 0;
    const struct worker_entity *a = invocations__worker_entity(es, e);
    const uint64_t parts[] = {name_text_hash(troupe_bytes_of(es->self->config.name)),
                              es->self->generation,
                              es->fx->opened_ns,
                              entity__stamp(es, e),
                              e->version,
                              e->extra->volatile_n,
                              es->kinds->all[e->kind].revision,
                              a == NULL ? 0 : a->todo};
    return name_text_hash(troupe_bytes(parts, sizeof parts)) | 1;
}

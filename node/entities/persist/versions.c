/* No two states of an entity bear the same epoch and version, once one of them has left the memory:
 * in a reply, a record or a row. So each partition remembers the highest version that was lost
 * unsaved, and an entity that starts below it skips the numbers up to it with its first change.
 *
 * The entity does not skip when it starts. Until it changes it has the version of its row, which
 * replies call durable, and by which the store and the mark of a provisional entity know that row.
 * Plans that wait for `version + 1` to be saved leave with the first save all the same. */
#include "node/entities/entities_impl.h"

void versions__lose(struct entities *es, uint32_t partition_id, uint64_t epoch, uint64_t version)
{
    struct lost_versions *lost = &es->lost[partition_id];
    if (epoch > lost->epoch)
        *lost = (struct lost_versions){epoch, version};
    else if (epoch == lost->epoch && version > lost->version)
        lost->version = version;
}

/* A failover of the store can bring an earlier epoch back. */
uint64_t versions__lost(const struct entities *es, uint32_t partition_id)
{
    const struct lost_versions *lost = &es->lost[partition_id];
    return lost->epoch >= es->ownership->entries[partition_id].kept ? lost->version : 0;
}

void versions__start(struct entities *es, struct entity *e, uint64_t purged)
{
    uint32_t partition_id = entity__partition_id(es, e);
    struct entity_extra *x = purged > e->version ? entity__extra(e) : e->extra;
    if (x != NULL)
        x->purged_version = purged;
    else if (purged > e->version) /* out of memory: the neighbours skip, too */
        versions__lose(es, partition_id, es->ownership->entries[partition_id].kept, purged);
    e->skips = purged > e->version || versions__lost(es, partition_id) > e->version;
}

uint64_t versions__last(const struct entities *es, const struct entity *e)
{
    if (!e->skips)
        return e->version;
    uint64_t last = versions__lost(es, entity__partition_id(es, e));
    if (e->extra != NULL && e->extra->purged_version > last)
        last = e->extra->purged_version;
    return last > e->version ? last : e->version;
}

void versions__skip(struct entities *es, struct entity *e)
{
    e->version = versions__last(es, e);
    e->skips = false;
}

void versions__skip_lost(struct entities *es, struct entity *e)
{
    e->skips |= versions__lost(es, entity__partition_id(es, e)) > e->version;
}

/* See joint.h. */
#include "node/entities/dedup/joint.h"

#include "node/entities/dedup/dedup_impl.h"
#include "storage/conflicts.h"

struct store_joint joint__of(const struct entity *e)
{
    return window_unpack_joint(e->dedup == NULL ? 0 : e->dedup->joint);
}

bool joint__set(struct entities *es, struct entity *e, struct store_joint joint)
{
    if (e->dedup == NULL) {
        if (dedup__reserve(&e->dedup, 0) != 0)
            return false;
        dedup_call__account(es, e, 0);
    }
    e->dedup->joint = window_pack_joint(joint);
    return true;
}

/* A table-backed entity starts at version 0, with the window of its tombstone. */
void joint__stored(struct entity *e, const struct store_row *row)
{
    if (e->dedup == NULL) /* save__capture_joint makes one */
        return;
    struct store_joint joint = window_joint(row->dedup);
    if (joint.version == 0)
        return;
    joint.may_be_swept = row->version == 0 || store_may_sweep(row);
    e->dedup->joint = window_pack_joint(joint);
}

/* Writes system collections: see system.h. */
#include "node/collections/entity/system.h"

#include "node/collections/entity/overflow.h"
#include "node/history/history.h"
#include "node/plans/entity/planning.h"

const struct system_owner *const system__owners[] = {&planning__owner, &overflow__owner, NULL};

_Static_assert(sizeof system__owners / sizeof system__owners[0] <= SYSTEM_COLLECTIONS_MAX + 1,
               "a section has room for each owner's collection");

/* ---- an owner's writes ---- */

static struct collection *find(const struct entity *e, const struct system_owner *owner)
{
    return collections_find(entity__collections(e), troupe_bytes_of(owner->name), true);
}

static int write_change(struct entities *es, struct entity *e, const struct system_owner *owner,
                        const struct section_change *change)
{
    struct collection *c = find(e, owner);
    struct entity_entries *own = entries__ensure(es, e);
    if (own == NULL)
        return TROUPE_ENOMEM;
    int rc = c != NULL ? 0
                       : collections_add(&own->set, troupe_bytes_of(owner->name), true, false,
                                         effects_random(es->fx), &c);
    own->system_wrote = true;
    return rc != 0 ? rc : collections_write(&own->set, c, change);
}

int system__put(struct entities *es, struct entity *e, const struct system_owner *owner,
                struct troupe_bytes key, struct troupe_bytes value)
{
    return write_change(es, e, owner, &(struct section_change){.key = key, .value = value});
}

int system__remove(struct entities *es, struct entity *e, const struct system_owner *owner,
                   struct troupe_bytes key)
{
    return write_change(es, e, owner, &(struct section_change){.key = key, .removed = true});
}

void system__clear(struct entity *e, const struct system_owner *owner)
{
    struct collection *c = find(e, owner);
    if (c == NULL)
        return;
    collections_drop(entity__collections(e), c);
    entity__entries(e)->system_wrote = true;
}

/* ---- all owners ---- */

int system__write(struct entities *es, struct entity *e)
{
    int rc = 0;
    if (e->extra == NULL || e->table_backed)
        return 0;
    history__record_volatile(es, e);
    for (const struct system_owner *const *o = system__owners; *o != NULL && rc == 0; o++)
        rc = (*o)->is_unread(e) ? 0 : (*o)->write(es, e);
    struct entity_entries *own = entity__entries(e);
    if (own != NULL && own->system_wrote) {
        own->system_wrote = false;
        entries__keep(es, e);
        kinds_set_mark(es->kinds, MARK_BACKLOG);
    }
    return rc;
}

size_t system__unsaved_bytes(const struct entity *e)
{
    if (e->extra == NULL)
        return 0;
    size_t bytes = entries__pending_bytes(e);
    for (const struct system_owner *const *o = system__owners; *o != NULL; o++)
        bytes += (*o)->changed_bytes(e);
    return bytes;
}

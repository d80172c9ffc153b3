/* A purged name stays away, whatever other entities send to it: see purge.h. */
#include "node/entities/admin/purge.h"

/* Built-in methods make no entity, and replies and receipts run no handler of one that is new. */
static bool would_bring_back(const struct message *m)
{
    return !method_is_built_in(m->method) && message_is_of_entity(m);
}

static void refuse(struct entities *es, const struct entity *e, struct message *m)
{
    message_refuse(es->calls, m, TROUPE_NOT_FOUND,
                   "not executed: %s has been purged. For %d days only a client can make it anew",
                   entity__name(es, e), STORE_MARK_DAYS);
}

bool purge__keeps_away(struct entities *es, struct entity *e, const struct store_row *row,
                       bool marked)
{
    e->purged = marked && (row == NULL || row->deleted);
    if (!e->purged)
        return false;
    for (struct list *l = e->mailbox.next, *next; l != &e->mailbox; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (would_bring_back(m)) {
            message_unlink(es->calls, m);
            refuse(es, e, m);
        }
    }
    return entity__abandon(es, e);
}

bool purge__refuses(struct entities *es, const struct entity *e, struct message *m)
{
    if (e->phase != ENTITY_ACTIVE || !would_bring_back(m))
        return false;
    /* Rows may outlive a purge. They can be read, but a message must not take them. */
    bool takes = e->tabled &&
                 (es->kinds->all[e->kind].def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
    if (!takes && (!e->absent || e->transient))
        return false;
    refuse(es, e, m);
    return true;
}

uint64_t purge__mark_secret(const struct entities *es)
{
    return name_text_hash(troupe_bytes_of(es->self->cluster_uid));
}

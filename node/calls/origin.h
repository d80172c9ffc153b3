/* Tells the calls of clients from those of entities, tasks and nodes. */
#ifndef TROUPE_NODE_CALLS_ORIGIN_H
#define TROUPE_NODE_CALLS_ORIGIN_H

#include "node/calls/calls.h"

/* Also true for a forwarded call, and for a call inside a client's transaction. */
static inline bool message_is_from_client(const struct message *m)
{
    if (m->type != MESSAGE_REQUEST)
        return (m->transaction & MESSAGE_DIRECT) != 0;
    return !m->sent && !m->request->from_entity;
}

/* Returns whether an entity or a task has made the call for a caller to whom the rules of this kind
 * apply. */
static inline bool message_has_bound_caller(const struct message *m, struct troupe_bytes kind)
{
    return !message_is_from_client(m) && behalf_is_bound(message_relayed_behalf(m), kind);
}

#endif

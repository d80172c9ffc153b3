/* Tells the calls of clients from those of entities, tasks and nodes, which are trusted. */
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

#endif

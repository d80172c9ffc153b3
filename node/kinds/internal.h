/* Keeps clients away from internal methods. Each node on a call's route checks its own declaration,
 * and the owner checks again before a worker gets the call, because a reload can change the flag.
 */
#ifndef TROUPE_NODE_KINDS_INTERNAL_H
#define TROUPE_NODE_KINDS_INTERNAL_H

#include "node/calls/origin.h"
#include "node/kinds/kinds.h"

/* The format of the refusal; takes the names of the method and the kind. */
#define INTERNAL_METHOD_REFUSAL "%s of %s is internal: only entities and tasks can call it"

/* Returns whether a client made the call and its method, one of the kind's own, is internal. */
static inline bool internal_method_refuses(const struct kind *k, const struct message *m)
{
    return (k->def->methods[m->method].flags & TROUPE_METHOD_INTERNAL) != 0 &&
           m->type == MESSAGE_REQUEST && message_is_from_client(m);
}

#endif

/* Reads the cluster's record of the kinds that have a policy. protection.c writes it. */
#ifndef TROUPE_NODE_KINDS_POLICY_RECORD_H
#define TROUPE_NODE_KINDS_POLICY_RECORD_H

#include "node/kinds/kinds.h"

#define POLICY_RECORD_PREFIX "$access."

enum { POLICY_RECORD_BYTES = sizeof POLICY_RECORD_PREFIX + NAME_KIND_BYTES_MAX };

/* Returns whether the name is "$access.KIND" or "$keys.KIND". */
bool protection_is_entry(struct troupe_bytes name);

/* Returns the kind's entry in lists of kinds, or no bytes for an invalid name. */
static inline struct troupe_bytes policy_record_name(struct troupe_bytes kind,
                                                     char room[POLICY_RECORD_BYTES])
{
    size_t prefix = sizeof POLICY_RECORD_PREFIX - 1;
    if (kind.len == 0 || kind.len > NAME_KIND_BYTES_MAX)
        return troupe_bytes("", 0);
    memcpy(room, POLICY_RECORD_PREFIX, sizeof POLICY_RECORD_PREFIX);
    memcpy(room + prefix, kind.data, kind.len);
    return troupe_bytes(room, prefix + kind.len);
}

/* Returns whether every node that can own the kind's entities protects them. */
static inline bool policy_is_recorded(const struct kinds *kinds, struct troupe_bytes kind)
{
    char room[POLICY_RECORD_BYTES];
    return kinds_have_opened(kinds, policy_record_name(kind, room));
}

/* Returns whether this or another active node has a policy for the kind. */
static inline bool policy_is_declared(const struct kinds *kinds, struct troupe_bytes kind)
{
    char room[POLICY_RECORD_BYTES];
    const struct kind *k = kinds_named(kinds, kind);
    return (k != NULL && k->served && k->def->policy != NULL) ||
           kinds_has_somebody(kinds, policy_record_name(kind, room));
}

/* Returns whether the kind's code lacks its recorded policy, as after a rollback. The functions
 * below then treat it as claimable, and as a child of every kind. */
static inline bool policy_is_lost(const struct kind *k)
{
    return k->is_protected && k->def->policy == NULL && !k->removed;
}

/* Returns whether other entities may inherit roles from those of this kind, which has a policy. */
bool policy_may_be_parent(const struct kinds *kinds, const struct kind *k);
/* Returns whether entities of the kind `child` may have a parent of that kind. */
bool policy_may_inherit(const struct kind *child, const struct kind *parent);
/* Returns whether a stranger may create an entity with a free id of this kind, and get roles in
 * its children. */
bool policy_is_claimable(const struct kinds *kinds, const struct kind *k);

#endif

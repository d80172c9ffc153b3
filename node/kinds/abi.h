/* How much of struct troupe_kind each version of the plugin interface has. */
#ifndef TROUPE_NODE_KINDS_ABI_H
#define TROUPE_NODE_KINDS_ABI_H

#include "troupe/entity.h"

/* Returns how many bytes of a kind may be read. The interface must be 4 or later. */
static inline size_t kind_abi_bytes(uint32_t abi)
{
    if (abi < 7)
        return offsetof(struct troupe_kind, wants_watchers);
    if (abi < 8)
        return offsetof(struct troupe_kind, collections);
    if (abi < 9)
        return offsetof(struct troupe_kind, reminders_are_transactions);
    if (abi < 11)
        return offsetof(struct troupe_kind, policy);
    return abi < 12 ? offsetof(struct troupe_kind, indexes) : sizeof(struct troupe_kind);
}

#endif

/* Two nodes that announce the same address, as containers do that all listen on their own loopback.
 * Each reaches itself when it dials the other, so neither can forward a call.
 *
 * A row with this node's address may also be that of a dead predecessor with another name. Only a
 * row that is renewed proves the fault. */
#include <string.h>

#include "node/ownership/ownership_impl.h"

enum { RENEWALS_MIN = 2 }; /* the last one of a dead run can reach the store late */

enum shared_address shared_address_find(const struct ownership_part *st, const char **name)
{
    const struct members *m = st->members;
    enum shared_address found = SHARED_ADDRESS_NO;
    for (uint32_t i = 0; members_is_on(m) && i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i == m->me || !n->row_active || n->row_expired || n->row_fate == STORE_FATE_BURIED ||
            strcmp(n->gossip, st->self->config.gossip_address) != 0 ||
            failover_seen_for_ns(st, n->row_quiet_ns) >= failover_quiet_ms(st) * NS_PER_MS)
            continue;
        *name = n->name;
        if (n->row_renews >= RENEWALS_MIN)
            return SHARED_ADDRESS_YES;
        found = SHARED_ADDRESS_MAYBE;
    }
    return found;
}

/* What the node can ask the shell about the world: struct outside, by the process's own means. */
#ifndef TROUPE_NODE_SHELL_CORE_FIGURES_H
#define TROUPE_NODE_SHELL_CORE_FIGURES_H

#include <stdatomic.h>

#include "node/effects/outside.h"

/* Of a port; its server counts here, on any thread. */
struct port_counts {
    atomic_ullong open, accepted, refused, tls_failures;
    atomic_ullong no_memory; /* how often rpc-memory-max was used up */
};

struct figures {
    struct outside outside; /* for runtime_config */
    struct port_counts ports[PORTS_N];
    atomic_ullong web_requests, web_streams;
    atomic_ullong tokens_refused, tokens_checked, beyond_share;
    atomic_ullong loop_lag_us;             /* the longest since it was last read */
    atomic_ullong certificate_ends_s;      /* since 1970; 0: there is none */
    atomic_uint store_allowed, store_used; /* see struct store_room */
    atomic_bool store_is_low, store_shares_lease, store_has_async_standbys_only;
    uint64_t started_ms;
};

void figures_init(struct figures *f);
/* Notes how late the loop's timer was. */
void figures_note_lag(struct figures *f, uint64_t us);

#endif

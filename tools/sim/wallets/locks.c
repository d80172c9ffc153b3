/* Checks that locks end: none gets old while its node runs and the store answers that node. */
#include <inttypes.h>

#include "tools/sim/faults/disk.h"
#include "tools/sim/wallets/wallets_impl.h"

enum {
    LOCK_MS_MAX = 2000,
    REQUESTS_MS = 100, /* for the store requests that end a lock */
    LOOK_MS = 200,
};

static struct transaction_figures figures_of(const struct run *run)
{
    struct runtime_stats stats;
    runtime_stats(run->rt, node_time(run->node), &stats);
    return stats.transactions;
}

void wallets__watch_locks(struct world *w, void *unused)
{
    world_at(w, w->now_ns + LOOK_MS * WORLD_MS, wallets__watch_locks, unused);
    for (const struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        if (n->run == NULL || n->run->doomed || node_is_paused(n))
            continue;
        uint64_t lock_ms = figures_of(n->run).lock_ms;
        if (lock_ms <= LOCK_MS_MAX + REQUESTS_MS)
            continue;
        uint64_t since_ns = disk_prompt_since(n->run);
        since_ns = n->paused_until_ns > since_ns ? n->paused_until_ns : since_ns;
        /* Only the partition's owner can resolve a doubt. */
        since_ns = n->run->reclaimed_ns > since_ns ? n->run->reclaimed_ns : since_ns;
        if (w->now_ns - since_ns > (LOCK_MS_MAX + REQUESTS_MS) * WORLD_MS)
            world_fail(w,
                       "%s has had a lock for %" PRIu64
                       " ms, although the store has answered it for %" PRIu64 " ms",
                       n->client, lock_ms, (w->now_ns - since_ns) / WORLD_MS);
    }
}

bool wallets__has_locks(const struct world *w)
{
    for (const struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        struct transaction_figures f = {0};
        if (n->run != NULL)
            f = figures_of(n->run);
        if (f.locked + f.waiting + f.in_doubt > 0)
            return true;
    }
    return false;
}

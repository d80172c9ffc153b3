/* See replicas.h. */
#include "node/replicas/replicas.h"

void replicas_close(struct replicas *r)
{
    r->pairs = NULL;
}

void replicas_tick(struct replicas *r)
{
    (void)r;
}

uint64_t replicas_next_ns(const struct replicas *r)
{
    (void)r;
    return UINT64_MAX;
}

bool replicas_are_busy(const struct replicas *r)
{
    return r->pairs != NULL;
}

uint32_t replicas_backup(const struct replicas *r, uint32_t pid)
{
    (void)r;
    (void)pid;
    return NODE_NONE;
}

void replicas_stats(const struct replicas *r, struct runtime_stats *stats)
{
    (void)r;
    (void)stats;
}

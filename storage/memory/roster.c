/* See roster.h. */
#include "storage/memory/roster.h"

#include <string.h>

static bool copy_out(struct arena *a, const char *text, const char **out)
{
    *out = (const char *)arena_copy(a, troupe_bytes_of(text)).data;
    return *out != NULL;
}

static bool is_further_than(const struct cluster_node *n, uint64_t now_ms, uint64_t ms)
{
    return now_ms > n->renewed_at_ms + ms || n->renewed_at_ms > now_ms + ms;
}

bool roster_is_expired(const struct cluster_node *n, uint64_t now_ms)
{
    return is_further_than(n, now_ms, n->ttl_ms);
}

bool roster_show(const struct cluster_node *n, uint64_t now_ms, struct arena *a,
                 struct store_node *out)
{
    *out = (struct store_node){
        .generation = n->generation,
        .incarnation = n->incarnation,
        .renew_seq = n->renew_seq,
        .ttl_ms = n->ttl_ms,
        .outage_ms = n->outage_ms,
        .draining = n->draining,
        .state = n->state,
        .expired = roster_is_expired(n, now_ms),
        .age_ms = now_ms > n->renewed_at_ms ? now_ms - n->renewed_at_ms : 0,
        .joined = n->joined,
        .seen = n->seen,
        .stamp = n->stamp,
    };
    return copy_out(a, n->name, &out->name) && copy_out(a, n->addr, &out->addr) &&
           copy_out(a, n->gossip, &out->gossip) && copy_out(a, n->proof, &out->proof) &&
           copy_out(a, n->kinds == NULL ? "" : n->kinds, &out->kinds);
}

static uint64_t highest_stamp(const struct cluster *c)
{
    uint64_t stamp = 0;
    for (uint32_t i = 0; i < c->nodes_n; i++)
        stamp = c->nodes[i].stamp > stamp ? c->nodes[i].stamp : stamp;
    return stamp;
}

/* The step is a hash, so that a simulation can be repeated. */
void roster_stamp(struct cluster *c, struct cluster_node *n, uint64_t now_ms)
{
    uint64_t highest = highest_stamp(c);
    uint64_t hash = (highest ^ now_ms << 16 ^ c->timeline) * UINT64_C(0x9E3779B97F4A7C15);
    n->stamp = highest + 1 + (hash >> 32);
}

static bool is_wanted(const struct cluster_node *n, const struct store_renew *renew,
                      uint64_t now_ms)
{
    if (!renew->partial)
        return n->state == STORE_NODE_ACTIVE;
    if (n->stamp > renew->known)
        return true;
    if (n->state != STORE_NODE_ACTIVE)
        return false;
    for (size_t i = 0; i < renew->watched_n; i++) {
        if (strcmp(renew->watched[i], n->name) == 0)
            return true;
    }
    return roster_is_expired(n, now_ms) || is_further_than(n, now_ms, renew->overdue_ms);
}

bool roster_list(const struct cluster *c, const struct cluster_node *own, uint64_t now_ms,
                 struct store_request *r)
{
    struct store_renew *renew = &r->u.renew;
    renew->others = arena_calloc(r->arena, c->nodes_n, sizeof *renew->others);
    if (renew->others == NULL)
        return false;
    renew->others_n = 0;
    renew->partial = renew->known != 0;
    renew->roster = highest_stamp(c);
    renew->digest = 0;
    for (uint32_t i = 0; i < c->nodes_n; i++) {
        const struct cluster_node *n = &c->nodes[i];
        if (n == own)
            continue;
        if (n->state == STORE_NODE_ACTIVE)
            renew->digest += store_stamp_digest(n->stamp);
        if (is_wanted(n, renew, now_ms) &&
            !roster_show(n, now_ms, r->arena, &renew->others[renew->others_n++]))
            return false;
    }
    return true;
}

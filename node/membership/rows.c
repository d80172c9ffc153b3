/* What the store's rows say of the nodes: where they are, and how they take part. A run writes that
 * into its row when it registers, behind the proof by which others may know that it has ended:
 *
 *   PROOF peer=HOST:PORT weight=N [isolated] zone=TEXT
 *
 * Only nodes read it; the zone is last, as it may contain anything. A node without gossip writes
 * only the proof. */
#include <stdio.h>
#include <stdlib.h>

#include "cluster/protocol.h"
#include "node/membership/links.h"
#include "node/membership/membership_impl.h"
#include "storage/migration.h"

_Static_assert(CLUSTER_PROTOCOL == MIGRATION_PROTOCOL,
               "a new protocol needs a migration on both stores: see storage/README.md");

static const char PEER[] = " peer=", WEIGHT[] = " weight=", ZONE[] = " zone=";
static const char ISOLATED[] = " isolated";

static const char *describe(const struct members *m, const char *proof, struct arena *arena)
{
    const struct runtime_config *c = &m->self->config;
    if (c->gossip_address[0] == '\0')
        return arena_printf(arena, "%s", proof);
    return arena_printf(arena, "%s%s%s%s%u%s%s%s", proof, PEER, c->peer_address, WEIGHT, c->weight,
                        m->isolated ? ISOLATED : "", ZONE, c->zone);
}

const char *members_about(const struct members *m, struct arena *arena)
{
    const char *text = describe(m, m->self->config.proof, arena);
    if (text == NULL || strlen(text) <= STORE_PROOF_BYTES_MAX)
        return text;
    /* A proof that long is none of ours; without it others wait until the lease has run out. */
    return describe(m, "", arena);
}

static void take_part(char *to, size_t size, const char *from, size_t len)
{
    len = len < size - 1 ? len : size - 1;
    memcpy(to, from, len);
    to[len] = '\0';
}

static void read_about(struct node_info *n, const char *text)
{
    const char *peer = strstr(text, PEER);
    const char *weight = peer == NULL ? NULL : strstr(peer, WEIGHT);
    const char *zone = weight == NULL ? NULL : strstr(weight, ZONE);
    const char *isolated = zone == NULL ? NULL : strstr(weight, ISOLATED);
    n->row_isolated = isolated != NULL && isolated < zone;
    if (zone == NULL) /* a node without gossip */
        return;
    peer += strlen(PEER);
    zone += strlen(ZONE);
    take_part(n->peer, sizeof n->peer, peer, (size_t)(weight - peer));
    take_part(n->zone, sizeof n->zone, zone, strlen(zone));
    unsigned long w = strtoul(weight + strlen(WEIGHT), NULL, 10);
    n->weight = w < 1 ? 1 : w > RING_WEIGHT_MAX ? RING_WEIGHT_MAX : (uint32_t)w;
}

/* ---- how old a run is ----
 *
 * By how often it has renewed, which all nodes read in the same row. So all of them believe a
 * member to be about equally old, whenever they have joined. */

enum { AGE_RENEWS_MAX = 1 << 30 };

uint64_t node__age_ms(const struct members *m, const struct node_info *n)
{
    return n->age_ms + (m->fx->now.mono_ns - n->age_ns) / NS_PER_MS;
}

static void note_age(const struct members *m, struct node_info *n, uint64_t renew_seq, bool other)
{
    uint64_t ms =
        m->self->config.lease_renew_ms * (renew_seq < AGE_RENEWS_MAX ? renew_seq : AGE_RENEWS_MAX);
    if (!other && ms <= node__age_ms(m, n))
        return;
    n->age_ms = ms;
    n->age_ns = m->fx->now.mono_ns;
}

void members_note_renewed(struct members *m, uint64_t renew_seq)
{
    note_age(m, members_node(m, m->me), renew_seq, false);
}

/* ---- rows ---- */

void members_note_row(struct members *m, uint32_t node, const struct store_node *row, bool other)
{
    struct node_info *n = members_node(m, node);
    struct node_info was = {.weight = n->weight, .row_isolated = n->row_isolated};
    memcpy(was.zone, n->zone, sizeof was.zone);
    snprintf(n->address, sizeof n->address, "%s", row->addr);
    snprintf(n->gossip, sizeof n->gossip, "%s", row->gossip);
    read_about(n, row->proof == NULL ? "" : row->proof);
    if (other)
        n->contact_ns = 0;
    note_age(m, n, row->renew_seq, other);
    links_note_row(m, n, row, other);
    if (other && n->row_isolated) { /* gossip may still list the previous run as alive */
        n->gone_generation = row->generation - 1;
        m->ring_stale = true;
    }
    n->drains = (n->drains || row->draining) && n->state == GOSSIP_DRAINING;
    if (row->draining != n->row_draining || was.weight != n->weight ||
        was.row_isolated != n->row_isolated || strcmp(was.zone, n->zone) != 0)
        m->ring_stale = true;
    n->row_draining = row->draining;
}

void members_note_gone(struct members *m, uint32_t node)
{
    const struct node_info *n = members_node(m, node);
    if (!members_is_on(m) || n->left_generation != n->gone_generation || n->left_generation == 0)
        return;
    swim_hear(m->swim, m->fx->now.mono_ns,
              &(struct gossip_record){.name = troupe_bytes_of(n->name),
                                      .generation = n->left_generation,
                                      .incarnation = n->left_incarnation,
                                      .state = GOSSIP_LEFT});
    members__learn(m);
}

/* The table of nodes: every name that membership or the store has told of, and what is known about
 * it. Names come and go over the years; places that nothing refers to any more are used again. */
#include <stdio.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "gossip.pb-c.h"
#include "node/membership/membership_impl.h"
#include "proto/unpack.h"

int nodes__init(struct nodes *nodes, uint32_t max)
{
    *nodes = (struct nodes){.max = max};
    nodes->all = calloc(max, sizeof(struct node_info *));
    nodes->hashes = calloc(max, sizeof *nodes->hashes);
    return nodes->all == NULL || nodes->hashes == NULL ? TROUPE_ENOMEM : 0;
}

void nodes__close(struct nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->n; i++)
        free(nodes->all[i]);
    free(nodes->all);
    free(nodes->hashes);
    *nodes = (struct nodes){0};
}

static uint32_t hash_of(struct troupe_bytes name)
{
    return (uint32_t)XXH3_64bits(name.data, name.len);
}

uint32_t nodes_find(const struct nodes *nodes, struct troupe_bytes name)
{
    uint32_t hash = name.len == 0 ? 0 : hash_of(name);
    for (uint32_t i = 0; i < nodes->n; i++) {
        if (nodes->hashes[i] == hash && nodes->all[i] != NULL &&
            troupe_bytes_equal(troupe_bytes_of(nodes->all[i]->name), name))
            return i;
    }
    return NODE_NONE;
}

struct node_info *members_node(const struct members *m, uint32_t index)
{
    const struct nodes *nodes = &m->nodes;
    return index < nodes->n ? nodes->all[index] : NULL;
}

uint32_t nodes_next_active(const struct members *m, uint32_t node)
{
    const struct nodes *nodes = &m->nodes;
    uint64_t after = ((uint64_t)nodes->hashes[node] << 32 | node) + 1, least = UINT64_MAX;
    uint32_t next = NODE_NONE;
    for (uint32_t i = 0; i < nodes->n; i++) {
        uint64_t distance = ((uint64_t)nodes->hashes[i] << 32 | i) - after;
        if (distance <= least && i != m->me && nodes->all[i]->row_active) {
            least = distance;
            next = i;
        }
    }
    return next;
}

/* The place of a node that nothing refers to any more. */
static uint32_t recycle(struct members *m)
{
    struct nodes *nodes = &m->nodes;
    uint32_t found = NODE_NONE;
    for (uint32_t i = 0; i < nodes->n && found == NODE_NONE; i++) {
        const struct node_info *n = nodes->all[i];
        if (i != m->me && n->member == SWIM_NOBODY && !n->row_active &&
            !ownership_mentions(m->ownership, i))
            found = i;
    }
    return found;
}

uint32_t nodes_take(struct members *m, struct troupe_bytes name)
{
    struct nodes *nodes = &m->nodes;
    uint32_t at = nodes_find(nodes, name);
    if (at != NODE_NONE || name.len == 0 || name.len > STORE_NAME_BYTES_MAX ||
        memchr(name.data, '\0', name.len) != NULL)
        return at;
    at = nodes->n < nodes->max ? nodes->n : recycle(m);
    if (at == NODE_NONE)
        return at;
    if (nodes->all[at] == NULL)
        nodes->all[at] = malloc(sizeof **nodes->all);
    if (nodes->all[at] == NULL)
        return NODE_NONE;
    struct node_info *n = nodes->all[at];
    *n = (struct node_info){.weight = 1, .member = SWIM_NOBODY, .link.via = NODE_NONE};
    memcpy(n->name, name.data, name.len);
    nodes->hashes[at] = hash_of(name);
    nodes->n += at == nodes->n;
    return at;
}

/* ---- what members say of themselves ---- */

static void take_text(char *to, size_t size, const char *from)
{
    snprintf(to, size, "%s", from == NULL ? "" : from);
}

static const Troupe__Gossip__MemberMeta *unpack_meta(struct members *m, struct troupe_bytes meta)
{
    ProtobufCMessage *message;
    arena_reset(&m->arena);
    int rc = unpack_message(&m->arena, &troupe__gossip__member_meta__descriptor, meta, &message);
    return rc == 0 ? (const Troupe__Gossip__MemberMeta *)(void *)message : NULL;
}

bool node__read_meta(struct members *m, struct node_info *n, struct troupe_bytes meta)
{
    const Troupe__Gossip__MemberMeta *said = unpack_meta(m, meta);
    if (said == NULL)
        return false;
    take_text(n->version, sizeof n->version, said->version);
    take_text(n->revision, sizeof n->revision, said->revision);
    n->timeline = said->timeline;
    n->without_lease = said->without_lease;
    return true;
}

uint64_t node__timeline_of(struct members *m, struct troupe_bytes meta)
{
    const Troupe__Gossip__MemberMeta *said = meta.len == 0 ? NULL : unpack_meta(m, meta);
    return said == NULL ? 0 : said->timeline;
}

static bool is_same(const char *said, const char *row)
{
    return strcmp(said == NULL ? "" : said, row) == 0;
}

bool node__has_addresses(struct members *m, const struct node_info *n, struct troupe_bytes meta)
{
    const Troupe__Gossip__MemberMeta *said = unpack_meta(m, meta);
    return said != NULL && is_same(said->address, n->address) &&
           is_same(said->gossip_address, n->gossip) && is_same(said->peer_address, n->peer);
}

size_t node__write_meta(const struct members *m, uint8_t out[SWIM_META_BYTES_MAX])
{
    const struct runtime_config *c = &m->self->config;
    Troupe__Gossip__MemberMeta own = TROUPE__GOSSIP__MEMBER_META__INIT;
    own.address = pack_text(c->address);
    own.gossip_address = pack_text(c->gossip_address);
    own.peer_address = pack_text(c->peer_address);
    own.version = pack_text(c->version);
    own.revision = pack_text(c->revision);
    own.timeline = m->self->timeline;
    own.without_lease = members_node(m, m->me)->without_lease;
    if (troupe__gossip__member_meta__get_packed_size(&own) > SWIM_META_BYTES_MAX)
        own.timeline = own.without_lease = 0; /* the other fields are needed more */
    size_t len = troupe__gossip__member_meta__get_packed_size(&own);
    return len > SWIM_META_BYTES_MAX ? 0 : troupe__gossip__member_meta__pack(&own, out);
}

void node__set_meta(struct members *m)
{
    uint8_t meta[SWIM_META_BYTES_MAX];
    size_t len = node__write_meta(m, meta);
    swim_set_meta(m->swim, m->fx->now.mono_ns, troupe_bytes(meta, len));
}

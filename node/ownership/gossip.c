/* The map of owners among the nodes: what this node claims, gives away or reads from the store is
 * told to others as news, with gossip, for as long as news are told; and whoever is seen to have
 * another map (its hash is in every frame) compares with us, chunk by chunk, and both learn what
 * they lack. The map says where calls are likely to be answered; the store says whose they are. */
#include "node/ownership/ownership_impl.h"

enum {
    NEWS_MS = 100,     /* between two frames of news */
    COMPARE_MS = 1000, /* between two comparisons that we begin */
    PAYLOAD_BYTES = OWNER_MAP_PAYLOAD_BYTES_MAX,
    DOUBT_MS = 5000,        /* between two looks at the store because of what others tell */
    NEWS_MULT = 4,          /* a piece of news is sent so many times log10 of the members */
    PAYLOADS_MAX = 4,       /* frames of news at once */
    EPOCHS_AHEAD = 1 << 20, /* an epoch is not so far above all that the store has told */
    ANSWERS_MAX = 32,       /* answers to one frame: enough for a whole map of 65,536 partitions */
};

/* The highest epoch that the store can have given out by now, give or take. After a failover of the
 * store all epochs begin above those of before, whoever is the first to claim something: a timeline
 * higher, and perhaps as far within it as before, for `troupe-node recover` has them begin anywhere
 * in a timeline. */
static uint64_t epoch_limit(const struct ownership_part *st)
{
    uint64_t top = st->epoch_top >> OWNERSHIP_EPOCH_BITS, now = st->self->timeline;
    uint64_t later = now > top ? (now - top) << OWNERSHIP_EPOCH_BITS : 0;
    return st->epoch_top + later + EPOCHS_AHEAD;
}

/* The name, and the epoch, could be from the store (docs/internals/ownership.md). A timeline that
 * this node does not know yet may be that of a server to which the store has failed over: then the
 * map is read again once that is certain. */
static bool believes(void *data, struct troupe_bytes owner, uint64_t epoch)
{
    struct ownership_part *st = data;
    stale_primary_hear_epoch(st->view, epoch);
    if (epoch >> OWNERSHIP_EPOCH_BITS > st->self->timeline)
        return false;
    bool named = owner.len == 0 || nodes_find(&st->members->nodes, owner) != NODE_NONE;
    if (named && (!st->members->map_known || epoch <= epoch_limit(st)))
        return true;
    members_refuse(st->members, REFUSED_OWNER, owner, 1);
    return false;
}

int owner_gossip_init(struct ownership_part *st)
{
    int rc = owner_map_init(&st->owner_map, st->self->config.partitions,
                            2 * st->self->config.members_max);
    if (rc == 0)
        owner_map_set_believes(&st->owner_map, believes, st);
    return rc;
}

void owner_gossip_close(struct ownership_part *st)
{
    owner_map_close(&st->owner_map);
}

uint64_t owner_gossip_hash(const struct ownership_part *st)
{
    return owner_map_hash(&st->owner_map);
}

static uint32_t ticks(uint64_t ns)
{
    return (uint32_t)(ns / (OWNER_MAP_TICK_MS * NS_PER_MS));
}

/* Must precede each change of the map, which keeps no news while it has no audience. A node's first
 * read of the store's map is not news: the other nodes have it already. */
static void prepare_change(struct ownership_part *st)
{
    const struct members *m = st->members;
    owner_map_set_time(&st->owner_map, ticks(st->fx->now.mono_ns));
    owner_map_set_audience(&st->owner_map, m->map_known ? members_live(m) : 1, NEWS_MULT);
}

bool owner_gossip__is_settled(const struct ownership_part *st, uint32_t partition_id,
                              uint64_t asked_ns)
{
    return owner_map_heard(&st->owner_map, partition_id) < ticks(asked_ns);
}

void owner_gossip__correct(struct ownership_part *st, uint32_t partition_id, const char *name,
                           uint64_t epoch, uint64_t asked_ns)
{
    prepare_change(st);
    if (members_is_on(st->members))
        owner_map_correct(&st->owner_map, partition_id, troupe_bytes_of(name), epoch,
                          ticks(asked_ns));
}

void owner_gossip_doubt(struct ownership_part *st)
{
    st->owner_map.doubts++;
}

uint32_t owner_gossip_successor(const struct ownership_part *st, uint32_t partition_id)
{
    struct owner owner = owner_map_get(&st->owner_map, partition_id);
    bool later = owner.epoch > st->ownership->entries[partition_id].epoch;
    return later && owner.name.len > 0 ? nodes_find(&st->members->nodes, owner.name) : NODE_NONE;
}

void owner_gossip_tell(struct ownership_part *st, uint32_t partition_id)
{
    prepare_change(st);
    owner_map_hear(&st->owner_map, partition_id);
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    bool ours = ownership_is_held(st->ownership, partition_id);
    const struct node_info *n = members_node(st->members, ours ? st->members->me : e->node);
    if (members_is_on(st->members) && n != NULL && e->epoch > 0)
        owner_map_set(&st->owner_map, partition_id, troupe_bytes_of(n->name), e->epoch);
}

/* ---- in ---- */

/* Another node says that this one owns the partition: a claim or a transfer may have taken effect
 * long after it was given up. The store tells whether that is true. */
static bool is_news_to_us(const struct ownership_part *st, uint32_t partition_id,
                          const struct owner *owner, uint32_t node)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    return node == st->members->me && !ownership_is_held(st->ownership, partition_id) &&
           !e->coming && owner->epoch > e->epoch;
}

/* The partition is being handed to us, and another node is said to own it already. What has come is
 * not dropped because of hearsay: the store is asked. */
static bool is_unsure(struct ownership_part *st, uint32_t partition_id, const struct owner *owner)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    bool unsure = e->coming && owner->epoch > e->epoch;
    if (unsure)
        owner_gossip_doubt(st);
    return unsure;
}

static void learn(struct ownership_part *st)
{
    for (uint32_t partition_id;
         (partition_id = owner_map_next_change(&st->owner_map)) != OWNER_MAP_NONE;) {
        struct owner owner = owner_map_get(&st->owner_map, partition_id);
        /* This node holds the partition: another one has taken it, or the news is wrong. Calls that
         * wait here may go there. */
        if (ownership_is_held(st->ownership, partition_id)) {
            owner_gossip_doubt(st);
            calls_retry_now(st->calls);
        }
        uint32_t node = nodes_find(&st->members->nodes, owner.name);
        /* The epoch is from before a failover of the store, which may have lost it: only the store
         * knows. */
        bool old = owner.epoch >> OWNERSHIP_EPOCH_BITS < st->self->timeline;
        if (!old && is_news_to_us(st, partition_id, &owner, node))
            claims_want_map(st);
        if (old || node == NODE_NONE || node == st->members->me ||
            is_unsure(st, partition_id, &owner) ||
            !claims_learn(st, partition_id, owner.epoch, node, true))
            continue;
        calls_retry_now(st->calls);
    }
}

static void send(struct ownership_part *st, swim_id to, const uint8_t *payload, size_t len,
                 bool reply)
{
    members_send_owners(st->members, to, troupe_bytes(payload, len), reply);
}

void owner_gossip_frame(struct ownership_part *st, struct troupe_bytes bytes)
{
    struct troupe_bytes owners;
    struct owner_map_diff diff;
    uint32_t at = 0;
    uint8_t payload[PAYLOAD_BYTES];
    const char *why;
    swim_id from = members_read_owners(st->members, bytes, &owners);
    if (from == SWIM_NOBODY)
        return;
    prepare_change(st);
    int rc = owner_map_apply(&st->owner_map, owners, &diff, &why);
    if (rc != 0)
        members_note_malformed(st->members);
    learn(st);
    for (size_t i = 0, len;
         diff.any && i < ANSWERS_MAX &&
         (len = owner_map_put_answer(&st->owner_map, &diff, &at, payload, sizeof payload)) > 0;
         i++)
        send(st, from, payload, len, diff.ask);
}

/* ---- out ---- */

static void tell_news(struct ownership_part *st)
{
    uint8_t payload[PAYLOAD_BYTES];
    size_t len;
    st->gossip_news_ns = st->fx->now.mono_ns + NEWS_MS * NS_PER_MS;
    owner_map_set_audience(&st->owner_map, members_live(st->members), NEWS_MULT);
    for (size_t i = 0; i < PAYLOADS_MAX &&
                       (len = owner_map_put_news(&st->owner_map, payload, sizeof payload)) > 0;
         i++)
        send(st, SWIM_NOBODY, payload, len, false);
}

static void compare(struct ownership_part *st, swim_id with)
{
    uint8_t payload[PAYLOAD_BYTES];
    st->gossip_compare_ns = st->fx->now.mono_ns + COMPARE_MS * NS_PER_MS;
    size_t len = owner_map_put_digest(&st->owner_map, payload, sizeof payload);
    if (len > 0)
        send(st, with, payload, len, true);
}

static bool is_in_doubt(const struct ownership_part *st)
{
    return owner_map_doubts(&st->owner_map) != st->gossip_doubts_n;
}

/* The map settles a contradiction between what we know and what we hear; what it says then spreads
 * to the other nodes. */
static void look_into_doubts(struct ownership_part *st)
{
    if (!is_in_doubt(st) || st->fx->now.mono_ns < st->gossip_doubt_ns)
        return;
    st->gossip_doubts_n = owner_map_doubts(&st->owner_map);
    st->gossip_doubt_ns = st->fx->now.mono_ns + DOUBT_MS * NS_PER_MS;
    claims_want_map(st);
}

void owner_gossip_tick(struct ownership_part *st)
{
    look_into_doubts(st);
    uint64_t now = st->fx->now.mono_ns, hash = owner_map_hash(&st->owner_map);
    if (hash != st->gossip_hash_told) {
        st->gossip_hash_told = hash;
        members_set_owners_hash(st->members, hash);
    }
    if (owner_map_has_news(&st->owner_map)) {
        if (now >= st->gossip_news_ns)
            tell_news(st);
        return;
    }
    if (now < st->gossip_compare_ns)
        return;
    swim_id with = members_take_owners_differ(st->members);
    if (with != SWIM_NOBODY)
        compare(st, with);
}

uint64_t owner_gossip_next_ns(const struct ownership_part *st)
{
    uint64_t news_ns = owner_map_has_news(&st->owner_map) ? st->gossip_news_ns : UINT64_MAX;
    uint64_t doubt_ns = is_in_doubt(st) ? st->gossip_doubt_ns : UINT64_MAX;
    return news_ns < doubt_ns ? news_ns : doubt_ns;
}

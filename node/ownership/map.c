/* The store's map of owners: read when it is not known who has what, and before anything is served
 * again after the lease was in doubt. What it says counts against what was heard before it was
 * asked. */
#include <stdio.h>
#include <string.h>

#include "node/ownership/ownership_impl.h"

/* Drops what is kept of a partition that was ours, once another node has owned it. Only the store
 * can say so: what other nodes tell may be wrong, and what is dropped cannot be had back. */
static void let_go_of_kept(struct ownership_part *st, uint32_t partition_id, bool hearsay)
{
    if (hearsay) {
        st->want_map |= st->ownership->entries[partition_id].kept != 0;
        partition_drop_stateless(st->entities, partition_id);
        return;
    }
    partition_drop(st->entities, partition_id, false);
    ownership_forget(st->ownership, partition_id);
}

static bool is_stale(const struct ownership_part *st, uint32_t partition_id, uint64_t epoch,
                     uint32_t node)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    return e->kept < epoch && e->state <= OWNERSHIP_WANTED && !e->coming && node != st->members->me;
}

bool claims_learn(struct ownership_part *st, uint32_t partition_id, uint64_t epoch, uint32_t node,
                  bool hearsay)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    if (!ownership_learn(st->ownership, partition_id, epoch, node)) {
        if (!hearsay && e->kept != 0 &&
            is_stale(st, partition_id, epoch, node)) /* the hearsay was true */
            let_go_of_kept(st, partition_id, false);
        return false;
    }
    if (e->coming && node != st->members->me)
        UPCALL(st->fx->upcalls, owner_heard, partition_id, node);
    if (is_stale(st, partition_id, epoch, node))
        let_go_of_kept(st, partition_id, hearsay);
    if (review__is_ours_unheld(st, partition_id) && !ownership_is_held(st->ownership, partition_id))
        ownership_want(st->ownership, partition_id);
    return true;
}

/* Only the map can correct a higher epoch, or give the address of a node that is not in the roster.
 */
bool map__learn_missed(struct ownership_part *st, const struct store_missed *missed,
                       uint64_t asked_ns)
{
    uint32_t partition_id = missed->partition_id;
    uint32_t node = nodes_find(&st->members->nodes, troupe_bytes_of(missed->owner));
    const struct node_info *n = members_node(st->members, node);
    if (n == NULL || !n->row_active || missed->epoch < st->ownership->entries[partition_id].epoch)
        return false;
    ownership_sure(st->ownership, partition_id, missed->epoch);
    st->epoch_top = missed->epoch > st->epoch_top ? missed->epoch : st->epoch_top;
    if (claims_learn(st, partition_id, missed->epoch, node, false))
        owner_gossip_tell(st, partition_id);
    owner_gossip__correct(st, partition_id, missed->owner, missed->epoch, asked_ns);
    review__confirm(st, partition_id, asked_ns);
    return true;
}

static void send_owners(struct ownership_part *st)
{
    arena_reset(&st->map.arena);
    slot_submit(st->fx, &st->map, STORE_OWNERS);
}

/* Returns the table indexes of the rows, in the arena of the answer; NULL: no memory. Departed
 * nodes without partitions get none, because they would crowd the table. */
static uint32_t *learn_nodes(struct ownership_part *st, const struct store_owners *map)
{
    uint32_t *numbers = arena_calloc(&st->map.arena, map->nodes_n, sizeof *numbers);
    bool *owns = arena_calloc(&st->map.arena, map->nodes_n, sizeof *owns);
    if (numbers == NULL || owns == NULL)
        return NULL;
    for (size_t partition_id = 0; partition_id < map->owners_n; partition_id++) {
        if (map->owners[partition_id].node < map->nodes_n)
            owns[map->owners[partition_id].node] = true;
    }
    for (size_t i = 0; i < map->nodes_n; i++) {
        if (map->nodes[i].state != STORE_NODE_ACTIVE && !owns[i])
            continue;
        numbers[i] = nodes_take(st->members, troupe_bytes_of(map->nodes[i].name));
        struct node_info *n = members_node(st->members, numbers[i]);
        if (n != NULL && n->address[0] == '\0')
            snprintf(n->address, sizeof n->address, "%s", map->nodes[i].addr);
    }
    return numbers;
}

/* The partition's owner, if its lease stands. */
static uint32_t owner_of(const struct store_owners *map, const uint32_t *numbers,
                         uint32_t partition_id)
{
    const struct store_owner *o = &map->owners[partition_id];
    if (o->node >= map->nodes_n || numbers == NULL)
        return OWNERSHIP_NOBODY;
    const struct store_node *row = &map->nodes[o->node];
    bool stands = row->state == STORE_NODE_ACTIVE && row->generation == o->generation;
    return stands ? numbers[o->node] : OWNERSHIP_NOBODY;
}

static bool is_confirmed(const struct ownership_part *st, const struct store_owners *map,
                         uint32_t partition_id)
{
    const struct store_owner *owner = &map->owners[partition_id];
    return owner->node < map->nodes_n &&
           strcmp(map->nodes[owner->node].name, st->self->config.name) == 0 &&
           owner->generation == st->self->generation &&
           owner->epoch == st->ownership->entries[partition_id].epoch;
}

/* A failover of the store has lost the change of owner that we know of. The map was read after we
 * heard of the failover, and what we know is from before it. */
static bool is_older(const struct ownership_part *st, uint32_t partition_id, uint64_t epoch)
{
    uint64_t known = st->ownership->entries[partition_id].epoch;
    return epoch < known && known >> OWNERSHIP_EPOCH_BITS < st->self->timeline &&
           st->map.sent_ns > st->self->timeline_ns;
}

/* Returns whether other nodes were wrong about the partition: the store was asked after they told
 * it, and has a lower epoch. */
static bool is_wrong(const struct ownership_part *st, uint32_t partition_id, uint64_t epoch)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    return members_is_on(st->members) && !e->coming && e->state <= OWNERSHIP_WANTED &&
           epoch < e->epoch && owner_gossip__is_settled(st, partition_id, st->map.sent_ns);
}

/* By the older copy another node owns the partition, or owned it: that node may have written since
 * the failover, at its old epoch. An earlier run of this node has not. */
static bool was_anothers(const struct ownership_part *st, const struct store_owners *map,
                         uint32_t partition_id)
{
    uint32_t node = map->owners[partition_id].node;
    return node < map->nodes_n && strcmp(map->nodes[node].name, st->self->config.name) != 0;
}

/* The store's older word counts. If another node owned the partition by it, what we have of the
 * partition may be old, and is dropped. */
static void take_older_owner(struct ownership_part *st, const struct store_owners *map,
                             uint32_t partition_id, uint32_t node)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    ownership_go_back(st->ownership, partition_id, map->owners[partition_id].epoch, node);
    if (!was_anothers(st, map, partition_id) || e->state > OWNERSHIP_WANTED || e->coming)
        return;
    partition_drop(st->entities, partition_id, false);
    ownership_forget(st->ownership, partition_id);
}

static void apply_map(struct ownership_part *st, const struct store_owners *map, bool recheck)
{
    const uint32_t *numbers = learn_nodes(st, map);
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        uint64_t epoch = map->owners[partition_id].epoch;
        uint32_t owner = owner_of(map, numbers, partition_id);
        ownership_sure(st->ownership, partition_id, epoch);
        if (owner != OWNERSHIP_NOBODY) /* late gossip can make a free partition seem owned */
            review__confirm(st, partition_id, st->map.sent_ns);
        st->epoch_top = epoch > st->epoch_top ? epoch : st->epoch_top;
        if (!ownership_is_held(st->ownership, partition_id)) {
            if (claims_learn(st, partition_id, epoch, owner, false))
                owner_gossip_tell(st, partition_id);
            else if (is_older(st, partition_id, epoch) || is_wrong(st, partition_id, epoch))
                take_older_owner(st, map, partition_id, owner);
            else if (epoch < st->ownership->entries[partition_id].epoch)
                owner_gossip_doubt(st); /* it cannot be told yet who is right */
        } else if (recheck && epoch < st->ownership->entries[partition_id].epoch &&
                   st->self->phase != RUNTIME_STOPPING) {
            claims__lost(st, partition_id);
            take_older_owner(st, map, partition_id, owner);
        } else if (recheck && !is_confirmed(st, map, partition_id)) {
            claims_fenced(st, partition_id, false);
            /* Gossip does not tell again what it has told while the partition was held here. */
            if (claims_learn(st, partition_id, epoch, owner, false))
                owner_gossip_tell(st, partition_id);
        } else if (recheck) {
            UPCALL(st->fx->upcalls, confirmed, partition_id);
        }
        uint32_t node = map->owners[partition_id].node;
        owner_gossip__correct(st, partition_id, node < map->nodes_n ? map->nodes[node].name : "",
                              epoch, st->map.sent_ns);
    }
    st->want_map = false;
    st->members->map_known = true;
    if (st->claims_begun && members_is_on(st->members))
        review__all(st, false);
}

/* Whether this run's lease stood when the map was read. A run that has been evicted has its
 * partitions until they are claimed: who owns them confirms nothing. */
static bool lease_stood(const struct ownership_part *st, const struct store_owners *map)
{
    for (size_t i = 0; i < map->nodes_n; i++) {
        const struct store_node *row = &map->nodes[i];
        if (strcmp(row->name, st->self->config.name) == 0)
            return row->state == STORE_NODE_ACTIVE && row->generation == st->self->generation;
    }
    return false;
}

/* The map will be read once more, and all that we hold compared with it. Until then the store may
 * refuse a save because a failover has lost that the partition is ours. */
static bool is_to_recheck(const struct ownership_part *st)
{
    return st->recheck || st->self->phase == RUNTIME_SUSPENDED;
}

void claims__map_done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    const struct store_owners *map = &request->u.owners;
    if (request->error != 0) {
        st->members->map_failed = true;
        slot_failed(st->fx, slot);
        return;
    }
    slot_worked(slot);
    if (!st->lease->held || map->owners_n != st->self->config.partitions)
        return;
    /* A claim that was under way when the map was read may be ahead of it: those are not judged. */
    bool recheck =
        st->recheck && slot->sent_ns >= st->confirmed_ns && slot->sent_ns > st->recheck_ns;
    if (recheck && !lease_stood(st, map)) {
        UPCALL(st->fx->upcalls, evicted);
        return;
    }
    /* The map tells what a failover has lost, and what others own. */
    if (recheck || (slot->sent_ns > st->self->timeline_ns && !is_to_recheck(st)))
        st->failed_over = false;
    apply_map(st, map, recheck);
    if (recheck)
        UPCALL(st->fx->upcalls, rechecked);
    calls_retry_now(st->calls);
}

bool map__is_wanted(const struct ownership_part *st)
{
    return st->recheck || st->want_map || (st->failed_over && !is_to_recheck(st));
}

/* When the map may be read. */
static uint64_t pause_ends_ns(const struct ownership_part *st)
{
    return st->recheck ? 0 : pace__next_ns(st->maps_ns);
}

void claims_tick_map(struct ownership_part *st, bool wanted)
{
    if (!wanted || !st->lease->held || !slot_is_free(st->fx, &st->map) ||
        st->fx->now.mono_ns < pause_ends_ns(st))
        return;
    pace__count(st, &st->maps_ns);
    send_owners(st);
}

uint64_t claims_next_map_ns(const struct ownership_part *st, bool wanted)
{
    uint64_t next = slot_next_ns(st->fx, &st->map, wanted), pause = pause_ends_ns(st);
    return next > pause ? next : pause;
}

void claims_want_map(struct ownership_part *st)
{
    st->want_map = true;
}

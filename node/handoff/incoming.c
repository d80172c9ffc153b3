/* The batches on their way in: from the first part until the partitions are ours, or the batch is
 * over. in.c reads what the giver says; here is what happens when the giver falls silent or dies.
 */
#include <stdlib.h>

#include "node/handoff/handoff_impl.h"

enum {
    INCOMING_S = 30, /* for all parts to come: longer than a giver waits for answers */
    GIVEN_S = 10,    /* for the giver to tell the outcome */
};

static const struct sm_state phases[] = {
    [INCOMING_FREE] = {"free", SM_TO(INCOMING_COMING)},
    [INCOMING_COMING] = {"coming", SM_TO(INCOMING_WHOLE) | SM_TO(INCOMING_FREE)},
    [INCOMING_WHOLE] = {"whole", SM_TO(INCOMING_ORPHAN) | SM_TO(INCOMING_FREE)},
    [INCOMING_ORPHAN] = {"orphan", SM_TO(INCOMING_FREE)},
};

void incoming__move(struct incoming *in, enum incoming_phase phase)
{
    in->phase = sm_move(phases, in->phase, phase);
    INVARIANT((in->phase == INCOMING_FREE) == (in->node == NODE_NONE));
    INVARIANT(in->phase < INCOMING_WHOLE || in->parts_got == in->parts_n);
}

struct troupe_bytes transfer_bytes(ProtobufCBinaryData data)
{
    return troupe_bytes(data.data, data.len);
}

bool incoming__is_valid(const Troupe__Peer__Transfer *t)
{
    return t != NULL && t->from.len > 0 && t->from.len <= STORE_NAME_BYTES_MAX;
}

struct incoming *incoming__of(struct handoffs *hs, uint32_t node, uint64_t from_generation,
                              uint64_t number)
{
    for (uint32_t i = 0; i < INCOMING_MAX && node != NODE_NONE; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node == node && in->from_generation == from_generation && in->number == number)
            return in;
    }
    return NULL;
}

struct incoming *incoming__find(struct handoffs *hs, const Troupe__Peer__Transfer *t)
{
    return incoming__of(hs, nodes_find(&hs->members->nodes, transfer_bytes(t->from)),
                        t->from_generation, t->number);
}

bool incoming__has(const struct incoming *in, uint32_t partition_id)
{
    for (uint32_t i = 0; i < in->partition_ids_n; i++) {
        if (in->partition_ids[i] == partition_id)
            return true;
    }
    return false;
}

/* Which partitions are orphans is written down in the ownership, for whoever asks the store for
 * them. */
static void note_orphans(struct handoffs *hs, const store_partition_id *partition_ids, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        uint8_t *orphan = &hs->ownership->entries[partition_ids[i]].orphan;
        *orphan = ORPHAN_NONE;
        for (uint32_t k = 0; k < INCOMING_MAX; k++) {
            const struct incoming *in = &hs->in[k];
            if (in->node == NODE_NONE || in->phase != INCOMING_ORPHAN ||
                !incoming__has(in, partition_ids[i]))
                continue;
            if (!in->unsure)
                *orphan = ORPHAN_SURE;
            else if (*orphan == ORPHAN_NONE)
                *orphan = ORPHAN_UNSURE;
        }
    }
}

static void release(struct handoffs *hs, struct incoming *in)
{
    struct incoming was = *in;
    *in = (struct incoming){.node = NODE_NONE, .phase = was.phase};
    incoming__move(in, INCOMING_FREE);
    if (was.phase == INCOMING_ORPHAN)
        note_orphans(hs, was.partition_ids, was.partition_ids_n);
    free(was.partition_ids);
}

void incoming__forget(struct handoffs *hs, struct incoming *in)
{
    for (uint32_t i = 0; i < in->partition_ids_n; i++) {
        struct ownership_entry *e = &hs->ownership->entries[in->partition_ids[i]];
        if (!e->coming)
            continue;
        e->coming = false;
        partition_drop(hs->entities, in->partition_ids[i], false);
        /* Gossip that names this node as the owner was ignored while the batch was coming. */
        if (owner_gossip_successor(hs->ownership_part, in->partition_ids[i]) == hs->members->me)
            claims_want_map(hs->ownership_part);
    }
    release(hs, in);
    calls_retry_now(hs->calls);
}

void incoming_forget_all(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        if (hs->in[i].node != NODE_NONE)
            incoming__forget(hs, &hs->in[i]);
    }
}

bool incoming__is_whole(const struct incoming *in)
{
    return in->phase >= INCOMING_WHOLE;
}

/* If all parts have come, the giver may have moved the batch to us, and died before it could say
 * so: the store is asked, and what has come is kept until it answers. */
void incoming__orphan(struct handoffs *hs, struct incoming *in)
{
    bool whole = incoming__is_whole(in);
    /* A claim whose answer was lost may still be executed. */
    in->unsure |= !in->moved && claims_are_in_doubt(hs->ownership_part);
    if (whole)
        incoming__move(in, INCOMING_ORPHAN);
    hs->ownership->orphans |= whole;
    hs->totals.dropped += !whole;
    for (uint32_t k = 0; whole && k < in->partition_ids_n; k++) {
        hs->ownership->entries[in->partition_ids[k]].coming = false;
        ownership_want(hs->ownership, in->partition_ids[k]);
    }
    if (whole)
        note_orphans(hs, in->partition_ids, in->partition_ids_n);
    else
        incoming__forget(hs, in);
}

void incoming_lost_giver(struct handoffs *hs, uint32_t node, uint64_t generation)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node == node && in->phase != INCOMING_ORPHAN && in->from_generation < generation)
            incoming__orphan(hs, in);
    }
}

/* begin_batch has noted the giver's epoch. A higher one, of another node, says that the giver has
 * lost the partition. */
void incoming_owner_heard(struct handoffs *hs, uint32_t partition_id, uint32_t node)
{
    for (uint32_t i = 0; i < INCOMING_MAX && hs->ownership->entries[partition_id].coming; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node == NODE_NONE || in->node == node || !incoming__has(in, partition_id))
            continue;
        if (incoming__is_whole(in))
            claims_want_map(hs->ownership_part);
        incoming__forget(hs, in);
    }
}

/* The giver has given the batch up, and could not say so. With parts missing it cannot become ours.
 */
static void forget_stale(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node != NODE_NONE && !incoming__is_whole(in) &&
            hs->fx->now.mono_ns - in->begun_ns > INCOMING_S * NS_PER_S)
            incoming__forget(hs, in);
    }
}

static bool has_moved(const struct handoffs *hs, const struct incoming *in)
{
    for (uint32_t i = 0; i < in->partition_ids_n; i++) {
        if (hs->ownership->entries[in->partition_ids[i]].node == hs->members->me)
            return true;
    }
    return false;
}

/* A giver that took us for dead has stopped telling us. The store's map says whether the batch is
 * ours. */
static void look_for_late(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node == NODE_NONE || in->phase == INCOMING_ORPHAN || !incoming__is_whole(in) ||
            (hs->fx->now.mono_ns - in->begun_ns <= GIVEN_S * NS_PER_S &&
             !members_node(hs->members, in->node)->link.cut))
            continue;
        if (has_moved(hs, in)) {
            in->moved = !claims_are_in_doubt(hs->ownership_part);
            incoming__orphan(hs, in);
        } else if (hs->fx->now.mono_ns >= in->look_ns) {
            in->look_ns = hs->fx->now.mono_ns + GIVEN_S * NS_PER_S;
            claims_want_map(hs->ownership_part);
        }
    }
}

void incoming_ask_store(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node != NODE_NONE && in->phase != INCOMING_ORPHAN)
            incoming__orphan(hs, in);
    }
}

void incoming_forget_partial(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        if (hs->in[i].node != NODE_NONE && !incoming__is_whole(&hs->in[i]))
            incoming__forget(hs, &hs->in[i]);
    }
}

bool incoming_has_whole(const struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        if (hs->in[i].node != NODE_NONE && incoming__is_whole(&hs->in[i]))
            return true;
    }
    return false;
}

void incoming_claim_unsure(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        struct incoming *in = &hs->in[i];
        if (in->phase != INCOMING_ORPHAN || in->moved || in->unsure)
            continue;
        in->unsure = true;
        note_orphans(hs, in->partition_ids, in->partition_ids_n);
    }
}

void incoming__tick(struct handoffs *hs)
{
    forget_stale(hs);
    look_for_late(hs);
    bool orphans = hs->ownership->orphans;
    hs->ownership->orphans = false;
    for (uint32_t i = 0; i < INCOMING_MAX && orphans; i++) {
        const struct incoming *in = &hs->in[i];
        bool open = in->node == NODE_NONE || in->phase != INCOMING_ORPHAN;
        for (uint32_t k = 0; !open && k < in->partition_ids_n; k++) {
            uint8_t state = hs->ownership->entries[in->partition_ids[k]].state;
            open = state == OWNERSHIP_WANTED || state == OWNERSHIP_CLAIMING;
        }
        if (open) {
            hs->ownership->orphans |= in->node != NODE_NONE && in->phase == INCOMING_ORPHAN;
            continue;
        }
        for (uint32_t k = 0; k < in->partition_ids_n; k++) {
            const struct ownership_entry *e = &hs->ownership->entries[in->partition_ids[k]];
            if (e->state == OWNERSHIP_FOREIGN && !e->coming) /* and it is not on its way again */
                partition_drop(hs->entities, in->partition_ids[k], false);
        }
        release(hs, &hs->in[i]);
    }
}

struct incoming *incoming__bringing(struct handoffs *hs, uint32_t partition_id)
{
    for (uint32_t i = 0; i < INCOMING_MAX && hs->ownership->entries[partition_id].coming; i++) {
        struct incoming *in = &hs->in[i];
        if (in->node != NODE_NONE && in->phase != INCOMING_ORPHAN &&
            incoming__has(in, partition_id))
            return in;
    }
    return NULL;
}

struct incoming *incoming__place(struct handoffs *hs)
{
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        if (hs->in[i].node == NODE_NONE)
            return &hs->in[i];
    }
    return NULL;
}

const struct incoming *incoming_at(const struct handoffs *hs, uint32_t i)
{
    return &hs->in[i];
}

/* Taking partitions: see handoff.h. What a batch brings is built up in its partitions' tables at
 * once, as entities that run nothing. With Given the partitions are ours; with Keep, or when the
 * batch turns out to be over, the entities are dropped.
 *
 * Whoever reaches the peer port can say these things in the name of any node. So only a run that
 * the store lists can give, and it is asked whether it does (vouch.c). The epochs that Given tells
 * are those of the store, and a giver that lies about them is fenced by the store, as we would be
 * with our first save. */
#include <stdlib.h>

#include "node/handoff/handoff_impl.h"

#define ANSWER(status, text) ((struct peer_answer){status, text})

/* ---- batches ---- */

static bool can_come(const struct handoffs *hs, const Troupe__Peer__Take *take)
{
    for (size_t i = 0; i < take->n_partitions; i++) {
        uint32_t partition_id = take->partitions[i]->pid;
        if (partition_id >= hs->self->config.partitions ||
            take->partitions[i]->epoch > OWNER_MAP_EPOCH_MAX ||
            hs->ownership->entries[partition_id].state > OWNERSHIP_WANTED)
            return false;
    }
    return take->n_partitions > 0 && take->n_partitions <= HANDOFF_PARTITION_IDS_MAX;
}

/* A message may come long after it was sent, over a connection that had been given up; its batch is
 * over then, and what it brings is old. */
static bool is_over(const struct node_info *giver, const Troupe__Peer__Transfer *t)
{
    bool same = t->from_generation == giver->taken_generation;
    return t->from_generation < giver->taken_generation ||
           (same && t->number <= giver->taken_number);
}

/* Another batch is to bring one of the partitions. Its giver may have given it up, and not been
 * able to say so; then it is over when that node has been asked. */
static bool is_blocked(struct handoffs *hs, const Troupe__Peer__Take *take)
{
    bool blocked = false;
    for (size_t i = 0; i < take->n_partitions; i++) {
        struct incoming *in = incoming__bringing(hs, take->partitions[i]->pid);
        if (in == NULL)
            continue;
        blocked = in->in_the_way = true;
        vouch__ask(hs, in);
    }
    return blocked;
}

/* Part 0 of a batch has come. */
static struct peer_answer begin_batch(struct handoffs *hs, const Troupe__Peer__Take *take,
                                      struct incoming **out)
{
    if (!can_come(hs, take))
        return ANSWER(TROUPE_FAILED_PRECONDITION,
                      "a partition is invalid or already owned by this node");
    uint32_t node = nodes_find(&hs->members->nodes, transfer_bytes(take->transfer->from));
    if (!members_is_listed(hs->members, node, take->transfer->from_generation))
        return ANSWER(TROUPE_UNAVAILABLE,
                      "this node has not seen the sender in the store yet: retry later");
    if (is_over(members_node(hs->members, node), take->transfer))
        return ANSWER(TROUPE_FAILED_PRECONDITION, "this batch has already finished");
    if (is_blocked(hs, take))
        return ANSWER(
            TROUPE_UNAVAILABLE,
            "an earlier batch with these partitions may still be in progress: retry later");
    struct incoming *in = incoming__place(hs);
    store_partition_id *partition_ids = calloc(HANDOFF_PARTITION_IDS_MAX, sizeof *partition_ids);
    if (in == NULL || partition_ids == NULL) {
        free(partition_ids);
        return ANSWER(TROUPE_RESOURCE_EXHAUSTED, "too many incoming batches: retry later");
    }
    *in = (struct incoming){.node = node,
                            .from_generation = take->transfer->from_generation,
                            .number = take->transfer->number,
                            .partition_ids = partition_ids,
                            .begun_ns = hs->fx->now.mono_ns};
    incoming__move(in, INCOMING_COMING);
    for (size_t i = 0; i < take->n_partitions; i++) {
        uint32_t partition_id = partition_ids[in->partition_ids_n++] = take->partitions[i]->pid;
        ownership_unwant(hs->ownership, partition_id);
        partition_drop(hs->entities, partition_id, false);
        ownership_forget(hs->ownership, partition_id);
        ownership_learn(hs->ownership, partition_id, take->partitions[i]->epoch, node);
        hs->ownership->entries[partition_id].coming = true;
    }
    vouch__ask(hs, in);
    topics_expect(hs->topics, take);
    *out = in;
    return ANSWER(TROUPE_OK, "");
}

/* ---- entities ---- */

/* False: the entity is not built up, and will be read from the store when it is used. A
 * giver that has not noticed a failover may send entities that build on lost commits. */
static bool build(struct handoffs *hs, const struct incoming *in, const Troupe__Peer__Take *take,
                  const Troupe__Peer__Entity *from)
{
    uint32_t partition_id;
    return image_find_partition(hs->entities, from, &partition_id) &&
           incoming__has(in, partition_id) && hs->ownership->entries[partition_id].coming &&
           take->timeline >= hs->self->timeline && image_build(hs->entities, from);
}

/* False: a change that is not persisted yet would be lost. The giver keeps the batch, and persists
 * it. */
static bool build_all(struct handoffs *hs, struct incoming *in, const Troupe__Peer__Take *take)
{
    for (size_t i = 0; i < take->n_entities; i++) {
        const Troupe__Peer__Entity *from = take->entities[i];
        if (build(hs, in, take, from))
            in->entities++;
        else if (from->saved != from->version)
            return false;
    }
    return true;
}

/* ---- what the giver says ---- */

static struct peer_answer may_take(const struct handoffs *hs, const Troupe__Peer__Transfer *t)
{
    if (!incoming__is_valid(t) || !members_is_on(hs->members))
        return ANSWER(TROUPE_INVALID_ARGUMENT, "invalid transfer");
    if (t->to_generation != hs->self->generation)
        return ANSWER(TROUPE_NOT_FOUND, "the request is for a different run of this node");
    return ANSWER(TROUPE_OK, "");
}

struct peer_answer incoming_take(struct handoffs *hs, const Troupe__Peer__Take *take)
{
    struct peer_answer answer = may_take(hs, take->transfer);
    if (answer.status != TROUPE_OK)
        return answer;
    if (hs->self->phase != RUNTIME_SERVING || hs->members->isolated || hs->self->draining ||
        hs->self->drain_asked || kinds_lacks(hs->kinds) || !hs->self->timeline_known)
        return ANSWER(TROUPE_UNAVAILABLE, "the node is not accepting partitions");
    /* A receiver on the former primary could load old states, and save them over newer ones. */
    if (stale_primary_is_behind(hs->view, take->timeline))
        return ANSWER(TROUPE_UNAVAILABLE, "the node has not reached the new database server yet");
    struct incoming *in = incoming__find(hs, take->transfer);
    if (in == NULL && take->part == 0)
        answer = begin_batch(hs, take, &in);
    if (answer.status != TROUPE_OK)
        return answer;
    if (in == NULL || in->phase != INCOMING_COMING || take->part != in->parts_got)
        return ANSWER(TROUPE_FAILED_PRECONDITION, "an earlier part is missing");
    if (!build_all(hs, in, take))
        return ANSWER(
            TROUPE_RESOURCE_EXHAUSTED,
            "an entity with unsaved changes cannot be started here: the node is full, does "
            "not have its kind, or cannot read its state");
    in->parts_got++;
    if (take->parts != 0)
        in->parts_n = take->parts;
    if (in->parts_n != 0 && in->parts_got == in->parts_n)
        incoming__move(in, INCOMING_WHOLE);
    return answer;
}

static void become_owner(struct handoffs *hs, uint32_t partition_id, uint64_t epoch)
{
    hs->ownership->entries[partition_id].coming = false;
    claims_won_one(hs->ownership_part);
    ownership_take(hs->ownership, partition_id, epoch);
    topics_arrive(hs->topics, partition_id);
    owner_gossip_tell(hs->ownership_part, partition_id);
    partition_resume(hs->entities, partition_id);
    hs->totals.partitions_in++;
}

/* The commit was made by a server of the store that has been succeeded since: each epoch bears the
 * timeline of its server. The new server may not have the commit, and the giver need not know. */
static bool is_of_deposed(const struct handoffs *hs, const Troupe__Peer__Given *given)
{
    for (size_t i = 0; i < given->n_partitions; i++) {
        if (given->partitions[i]->epoch >> OWNERSHIP_EPOCH_BITS < hs->self->timeline)
            return true;
    }
    return false;
}

/* Takes word of a batch that is not known: it may be the second time that this is said, or the
 * batch was forgotten. If there is anything that is not ours yet, the store is asked. */
static void hear_of_unknown(struct handoffs *hs, const Troupe__Peer__Given *given)
{
    for (size_t i = 0; i < given->n_partitions; i++) {
        uint32_t partition_id = given->partitions[i]->pid;
        if (partition_id >= hs->self->config.partitions ||
            ownership_is_held(hs->ownership, partition_id))
            continue;
        members_refuse(hs->members, REFUSED_GIVEN, transfer_bytes(given->transfer->from), 1);
        claims_want_map(hs->ownership_part);
        return;
    }
}

struct peer_answer incoming_given(struct handoffs *hs, const Troupe__Peer__Given *given)
{
    struct peer_answer answer = may_take(hs, given->transfer);
    if (answer.status != TROUPE_OK)
        return answer;
    struct incoming *in = incoming__find(hs, given->transfer);
    if (in == NULL) {
        hear_of_unknown(hs, given);
        return answer;
    }
    if (!vouch__is_true(hs, in, given->token))
        return ANSWER(TROUPE_UNAVAILABLE,
                      "this node is verifying the handoff with the sender: retry later");
    bool whole = incoming__is_whole(in);
    if (whole && is_of_deposed(hs, given)) {
        if (in->phase != INCOMING_ORPHAN)
            incoming__orphan(hs, in); /* the store is asked */
        return answer;
    }
    for (size_t i = 0; i < given->n_partitions; i++) {
        uint32_t partition_id = given->partitions[i]->pid;
        if (partition_id >= hs->self->config.partitions ||
            given->partitions[i]->epoch > OWNER_MAP_EPOCH_MAX ||
            ownership_is_held(hs->ownership, partition_id))
            continue;
        const struct ownership_entry *e = &hs->ownership->entries[partition_id];
        /* An epoch that other nodes tell may be wrong; one that the store has told may not. */
        if (whole && incoming__has(in, partition_id) && e->coming &&
            given->partitions[i]->epoch >= e->sure)
            become_owner(hs, partition_id, given->partitions[i]->epoch);
        else /* the store gave us the partition, and we have nothing of it */
            ownership_want(hs->ownership, partition_id);
    }
    hs->totals.batches_in++;
    hs->totals.entities_in += in->entities;
    incoming__forget(hs, in);
    calls_retry_now(hs->calls);
    return answer;
}

struct peer_answer incoming_keep(struct handoffs *hs, const Troupe__Peer__Keep *keep)
{
    struct peer_answer answer = may_take(hs, keep->transfer);
    if (answer.status != TROUPE_OK)
        return answer;
    struct incoming *in = incoming__find(hs, keep->transfer);
    if (in == NULL)
        return answer;
    if (!vouch__is_true(hs, in, keep->token))
        return ANSWER(TROUPE_UNAVAILABLE,
                      "this node is verifying the handoff with the sender: retry later");
    incoming__forget(hs, in);
    return answer;
}

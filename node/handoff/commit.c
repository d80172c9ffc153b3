/* The moment at which a batch of partitions changes its owner: one statement of the store. Before
 * it is sent all can be undone, after it nothing, until its outcome is known; then the other node
 * is told. */
#include "node/handoff/handoff_impl.h"

enum {
    REST_TIMES = 2, /* the rest after a batch is so many times as long as the batch took */
    REST_MS_MAX = 100,
};

void handoff__send_commit(struct handoffs *hs, struct handoff *h)
{
    struct store_slot *slot = &hs->commits[h - hs->out];
    arena_reset(&slot->arena);
    slot->request.u.transfer = (struct store_transfer){
        .name = hs->self->config.name,
        .generation = hs->self->generation,
        .to = members_node(hs->members, h->node)->name,
        .to_generation = h->to_generation,
        .cause = hs->self->draining || hs->self->drain_asked ? STORE_CAUSE_DRAIN : STORE_CAUSE_JOIN,
        .moves = h->moves,
        .moves_n = h->moves_n,
    };
    handoff__move(h, HANDOFF_COMMITTING);
    slot_submit(hs->fx, slot, STORE_TRANSFER);
}

void handoff__send_given(struct handoffs *hs, struct handoff *h)
{
    Troupe__Peer__Transfer transfer;
    Troupe__Peer__Given given = TROUPE__PEER__GIVEN__INIT;
    Troupe__Peer__Partition all[HANDOFF_PARTITION_IDS_MAX], *pointers[HANDOFF_PARTITION_IDS_MAX];
    handoff__name(hs, h, &transfer);
    given.transfer = &transfer;
    given.token = h->token;
    given.partitions = pointers;
    for (uint32_t i = 0; i < h->moves_n; i++) {
        troupe__peer__partition__init(&all[i]);
        all[i].pid = h->moves[i].partition_id;
        all[i].epoch = h->moves[i].epoch;
        pointers[given.n_partitions++] = &all[i];
    }
    h->retry_ns = UINT64_MAX; /* until the answer comes */
    if (!handoff__tell(hs, h, PEER_METHOD_GIVEN, &given.base))
        h->retry_ns = hs->fx->now.mono_ns + HANDOFF_TELL_AGAIN_MS * NS_PER_MS;
}

/* Keeps in the batch the moves that were made, with their new epochs. The other partitions may be
 * anybody's: an earlier try may have moved them, and the new owner may have passed them on. They
 * stay frozen until the map has been read again. */
static void settle_moves(struct handoffs *hs, struct handoff *h, const struct store_transfer *done)
{
    size_t at = 0;
    uint32_t moved = 0;
    for (uint32_t i = 0; i < h->moves_n; i++) {
        uint32_t partition_id = h->moves[i].partition_id;
        const struct ownership_entry *e = &hs->ownership->entries[partition_id];
        bool ours = e->state == OWNERSHIP_FROZEN && e->epoch == h->moves[i].epoch;
        while (at < done->moved_n && done->moved[at].partition_id < partition_id)
            at++;
        if (at == done->moved_n || done->moved[at].partition_id != partition_id)
            continue;
        if (ours) {
            ownership_give(hs->ownership, partition_id, done->moved[at].epoch, h->node);
            partition_drop_moved(hs->entities, partition_id);
            owner_gossip_tell(hs->ownership_part, partition_id);
        }
        h->moves[moved++] = done->moved[at];
    }
    if (moved < h->moves_n)
        ownership_part_recheck(hs->ownership_part);
    h->moves_n = moved;
}

/* Moves are in no hurry, and calls go first: the next batch is begun after a rest. Not when the
 * node stops: it has only so long. */
static void rest(struct handoffs *hs, uint64_t took_ns)
{
    uint64_t ns = REST_TIMES * took_ns, most_ns = REST_MS_MAX * NS_PER_MS;
    uint64_t until_ns = hs->fx->now.mono_ns + (ns < most_ns ? ns : most_ns);
    if (!hs->self->draining && until_ns > hs->paced_ns)
        hs->paced_ns = until_ns;
}

static void committed(struct handoffs *hs, struct handoff *h, const struct store_transfer *done)
{
    uint64_t froze_us = (hs->fx->now.mono_ns - h->begun_ns) / 1000;
    settle_moves(hs, h, done);
    if (h->moves_n == 0) {
        struct node_info *n = members_node(hs->members, h->node);
        n->handoff_retry_ns = hs->fx->now.mono_ns + HANDOFF_RETRY_NODE_MS * NS_PER_MS;
        handoff__move(h, HANDOFF_IDLE);
        hs->totals.aborted++;
        return;
    }
    rest(hs, hs->fx->now.mono_ns - h->begun_ns);
    struct handoff_totals *t = &hs->totals;
    t->freeze_max_us = froze_us > t->freeze_max_us ? froze_us : t->freeze_max_us;
    t->partitions_out += h->moves_n;
    t->entities_out += h->entities;
    t->bytes_out += h->bytes;
    t->batches_out++;
    handoff__move(h, HANDOFF_TELLING);
    /* Before the calls that wait, which are forwarded over the same connection. */
    handoff__send_given(hs, h);
    calls_retry_now(hs->calls);
}

void handoff__commit_done(void *owner, struct store_slot *slot)
{
    struct handoffs *hs = owner;
    const struct store_request *request = &slot->request;
    struct handoff *h = &hs->out[slot - hs->commits];
    INVARIANT(h->phase == HANDOFF_COMMITTING);
    if (request->error == 0) {
        committed(hs, h, &request->u.transfer);
    } else if (request->error == TROUPE_EFENCED) { /* this node was evicted and owns nothing */
        handoff__move(h, HANDOFF_IDLE);
        if (hs->lease->held && request->u.transfer.generation == hs->self->generation)
            UPCALL(hs->fx->upcalls, evicted);
    } else {
        h->uncertain |= request->error == TROUPE_EOUTCOME;
        if (!h->uncertain) { /* nothing has changed */
            handoff__abort(hs, h, "the store cannot be reached");
            return;
        }
        h->retry_ns = hs->fx->now.mono_ns + effects_backoff(hs->fx, h->commit_failures++);
    }
}

static bool is_in_batch(const struct handoffs *hs, uint32_t partition_id)
{
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++) {
        const struct handoff *h = &hs->out[i];
        bool moves = h->phase != HANDOFF_IDLE && h->phase != HANDOFF_KEEPING;
        for (uint32_t k = 0; moves && k < h->moves_n; k++) {
            if (h->moves[k].partition_id == partition_id)
                return true;
        }
    }
    return false;
}

void handoff_confirmed(struct handoffs *hs, uint32_t partition_id)
{
    if (hs->ownership->entries[partition_id].state != OWNERSHIP_FROZEN ||
        is_in_batch(hs, partition_id))
        return;
    ownership_thaw(hs->ownership, partition_id);
    partition_resume(hs->entities, partition_id);
    calls_retry_now(hs->calls);
    hs->wanted = true;
}

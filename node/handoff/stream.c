/* What a batch of partitions holds, on its way to the other node: resident entities with their
 * states, unsaved changes, request ids and timers, captured at once while the batch is frozen, and
 * cut into parts that are small enough to pass between other frames. */
#include "node/entities/dedup/dedup.h"
#include "node/handoff/handoff_impl.h"

enum {
    TIMERS_BYTES = 5 << 20,  /* of one entity, at most: 1,000 with payloads of 4 KiB */
    PLANS_BYTES = 2 << 20,   /* one entity's reminders, sends and receipts */
    TOPICS_TOLD_MAX = 10000, /* with one batch */
    TOPICS_BYTES = 3 << 20,  /* … which have names of up to 255 bytes */
    REST_BYTES = 1 << 20,    /* the list of partitions, and what wraps it all */
};

/* The part is sent when it has reached its size, so that the last entity may be of any. */
_Static_assert(HANDOFF_PART_BYTES + (int)STORE_STATE_BYTES_MAX + (int)DEDUP_BLOCK_BYTES_MAX +
                       TIMERS_BYTES + PLANS_BYTES + TOPICS_BYTES + REST_BYTES <
                   (int)RPC_FRAME_BYTES_MAX,
               "a part of a batch fits a frame");

/* The part that is being filled. */
struct part {
    Troupe__Peer__Take take;
    Troupe__Peer__Transfer transfer;
    Troupe__Peer__Entity **entities;
    size_t bytes;
    bool failed;
};

static void part_send(struct handoffs *hs, struct handoff *h, struct part *p)
{
    p->take.part = h->parts_n++;
    h->parts_out++;
    if (!handoff__tell(hs, h, PEER_METHOD_TAKE, &p->take.base)) {
        h->parts_out--;
        p->failed = true;
    }
    p->take.n_entities = p->take.n_partitions = p->take.n_topics = 0;
    p->bytes = 0;
}

static void add(struct handoffs *hs, struct handoff *h, struct part *p, struct arena *a,
                struct entity *e)
{
    Troupe__Peer__Entity *out = image_capture(hs->entities, a, e);
    if (out == NULL) {
        p->failed |= !image_may_be_left(e);
        return; /* the other node reads the entity from the store */
    }
    p->entities[p->take.n_entities++] = out;
    p->bytes += troupe__peer__entity__get_packed_size(out);
    h->entities++;
    if (p->bytes >= HANDOFF_PART_BYTES || p->take.n_entities == HANDOFF_ENTITIES)
        part_send(hs, h, p);
}

static bool list_partitions(struct arena *a, const struct handoff *h, struct part *p)
{
    p->take.partitions = arena_alloc(a, h->moves_n * sizeof(Troupe__Peer__Partition *));
    Troupe__Peer__Partition *all = arena_alloc(a, h->moves_n * sizeof *all);
    if (p->take.partitions == NULL || all == NULL)
        return false;
    for (uint32_t i = 0; i < h->moves_n; i++) {
        troupe__peer__partition__init(&all[i]);
        all[i].pid = h->moves[i].partition_id;
        all[i].epoch = h->moves[i].epoch;
        p->take.partitions[p->take.n_partitions++] = &all[i];
    }
    return true;
}

/* From here on nothing runs in the partitions. Where their topics stand goes with them, so that who
 * watches one misses nothing; but not if events are still on their way to them. */
static void list_topics(struct handoffs *hs, const struct handoff *h, struct part *p,
                        struct arena *a)
{
    bool complete = calls_are_delivered(hs->calls);
    p->take.topics = arena_alloc(a, TOPICS_TOLD_MAX * sizeof(Troupe__Peer__Position *));
    for (uint32_t i = 0; i < h->moves_n; i++) {
        hs->ownership->entries[h->moves[i].partition_id].going = true;
        topics_leave(hs->topics, h->moves[i].partition_id, a, p->take.topics, &p->take.n_topics,
                     p->take.topics == NULL || !complete ? 0 : TOPICS_TOLD_MAX);
    }
}

/* The next batch begins when this one has had its time at the rate that is allowed. What freezes is
 * small enough to be sent in one go; the pauses are between the batches, when nothing waits. */
static void pace(struct handoffs *hs, uint64_t bytes)
{
    uint64_t rate = hs->self->config.handoff_bytes_per_s, now = hs->fx->now.mono_ns;
    if (rate == 0)
        return;
    hs->paced_ns = hs->paced_ns > now ? hs->paced_ns : now;
    hs->paced_ns += bytes * NS_PER_S / rate;
}

/* All of it, at once: the batch is small. The last part tells how many there were. */
void handoff__stream(struct handoffs *hs, struct handoff *h)
{
    struct arena a;
    struct part p = {.take = TROUPE__PEER__TAKE__INIT};
    arena_init(&a, 256 << 10, 0);
    handoff__move(h, HANDOFF_STREAMING);
    h->number = ++hs->number;
    h->check_ns = hs->fx->now.mono_ns;
    handoff__name(hs, h, &p.transfer);
    p.take.transfer = &p.transfer;
    p.take.timeline = hs->self->timeline;
    p.entities = p.take.entities =
        arena_alloc(&a, HANDOFF_ENTITIES * sizeof(Troupe__Peer__Entity *));
    p.failed = p.entities == NULL || !list_partitions(&a, h, &p);
    list_topics(hs, h, &p, &a);
    for (uint32_t i = 0; i < h->moves_n && !p.failed; i++) {
        const struct table *t = entities_table(hs->entities, h->moves[i].partition_id);
        for (uint32_t s = 0; s < table_slots(t) && !p.failed; s++) {
            if (t->slots[s] != NULL)
                add(hs, h, &p, &a, t->slots[s]);
        }
    }
    if (!p.failed) {
        p.take.parts = h->parts_n + 1;
        part_send(hs, h, &p);
    }
    arena_close(&a);
    pace(hs, h->bytes);
    if (p.failed)
        handoff__abort(hs, h, "cannot capture all entities: out of memory, or an invalid state");
}

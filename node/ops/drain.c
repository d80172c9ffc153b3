/* What operators want of a node: that it give its partitions away and stay (drain), and that it
 * tell what moves (transfers).
 *
 * A drain by an operator is the first half of a stop: the node tells the others that it takes no
 * partitions, the ring that follows is without it, and the handoff does the rest. The node goes on
 * to answer, by forwarding. The others might be drained at the same moment: so it is written into
 * the store's row first, which refuses it to the last one. A restart ends it. Should the last
 * active node die, drained nodes do not step in; that is for the operator to decide. */
#include "node/ops/ops_impl.h"

/* ---- drain ---- */

static const char nobody[] = "there is no other active node to take the partitions: start one, or "
                             "run `troupe drain --cancel` for a drained node";

static struct troupe_bytes pack_state(const struct ops *ops, struct arena *arena)
{
    Troupe__Rpc__Drain drain = TROUPE__RPC__DRAIN__INIT;
    drain.partitions = ownership_held(ops->ownership);
    drain.entities = entities_resident(ops->entities);
    bool done = drain.partitions == 0 && !handoff_is_out(ops->handoffs);
    drain.state = pack_text(!ops->self->drain_asked ? "active" : done ? "drained" : "draining");
    return pack_message(arena, &drain.base);
}

/* False after the call has been answered, because it is so already or cannot be. */
static bool begin(struct ops *ops, struct message *m, struct store_request *request, bool drain)
{
    bool heir = !drain || members_has_heir(ops->members);
    if (ops->self->draining) {
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION, "%s",
                     drain ? "the node is stopping and is already handing off its partitions"
                           : "the node is stopping, which cannot be cancelled: start it again");
        return false;
    }
    if (drain && ops->self->drain_asked) {
        request_finish_packed(ops->calls, m, pack_state(ops, m->request->arena));
        return false;
    }
    if (!heir) {
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION, "%s", nobody);
        return false;
    }
    if (!ops->lease->held) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "the node currently has no lease, so it has no partitions to hand off: retry");
        return false;
    }
    request->u.drain = (struct store_drain){
        .name = ops->self->config.name, .generation = ops->self->generation, .drain = drain};
    return true;
}

static bool begin_drain(struct ops *ops, struct message *m, struct store_request *request)
{
    return begin(ops, m, request, true);
}

static bool begin_undrain(struct ops *ops, struct message *m, struct store_request *request)
{
    return begin(ops, m, request, false);
}

static void drain_is(struct ops *ops, bool drain)
{
    if (ops->self->drain_asked != drain)
        log_add(ops->fx, RUNTIME_INFO,
                drain ? "drained: partitions move to the other nodes"
                      : "no longer drained: partitions may come back",
                NULL);
    ops->self->drain_asked = drain;
    ops__changed(ops);
}

/* Whoever asked may be gone: what the store has is what holds. */
static void drain_done(struct ops *ops, struct message *m, const struct store_request *request)
{
    const struct store_drain *d = &request->u.drain;
    bool ours = d->generation == ops->self->generation; /* not that of a run before */
    bool done = request->error == 0 && !d->refused && ours;
    if (done)
        drain_is(ops, d->drain);
    if (m == NULL)
        return;
    if (done)
        request_finish_packed(ops->calls, m, pack_state(ops, m->request->arena));
    else if (request->error == 0 && d->refused)
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION, "%s", nobody);
    else
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "the store did not record the change: %s. Try again",
                     ours ? request->errmsg : "the node has registered again");
}

const struct node_answer ops__drain = {.op = STORE_DRAIN, .begin = begin_drain, .done = drain_done};
const struct node_answer ops__undrain = {
    .op = STORE_DRAIN, .begin = begin_undrain, .done = drain_done};

/* ---- transfers ---- */

static void fill_out(const struct ops *ops, const struct handoff *h,
                     Troupe__Rpc__TransferBatch *out)
{
    const struct node_info *n = members_node(ops->members, h->node);
    out->out = true;
    out->node = pack_text(n == NULL ? "" : n->name);
    out->phase = pack_text(handoff_phase_name(h->phase));
    out->partitions = h->moves_n;
    out->entities = h->entities;
    out->bytes = h->bytes;
    out->age_ms = (ops->fx->now.mono_ns - h->begun_ns) / NS_PER_MS;
}

static void fill_in(const struct ops *ops, const struct incoming *in,
                    Troupe__Rpc__TransferBatch *out)
{
    static const char *const names[] = {"", "receiving", "received", "orphaned"};
    const struct node_info *n = members_node(ops->members, in->node);
    out->node = pack_text(n == NULL ? "" : n->name);
    out->phase = pack_text(names[in->phase]);
    out->partitions = in->partition_ids_n;
    out->entities = in->entities;
    out->age_ms = (ops->fx->now.mono_ns - in->begun_ns) / NS_PER_MS;
}

static Troupe__Rpc__TransferBatch *next_batch(Troupe__Rpc__Transfers *t,
                                              Troupe__Rpc__TransferBatch *all)
{
    Troupe__Rpc__TransferBatch *batch = t->batches[t->n_batches] = &all[t->n_batches];
    t->n_batches++;
    troupe__rpc__transfer_batch__init(batch);
    return batch;
}

static bool list_batches(const struct ops *ops, struct arena *arena, Troupe__Rpc__Transfers *t)
{
    enum { MAX = (int)HANDOFFS_MAX + (int)INCOMING_MAX };
    Troupe__Rpc__TransferBatch *all = arena_calloc(arena, MAX, sizeof *all);
    t->batches = arena_calloc(arena, MAX, sizeof(Troupe__Rpc__TransferBatch *));
    if (all == NULL || t->batches == NULL)
        return false;
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++) {
        const struct handoff *h = handoff_at(ops->handoffs, i);
        if (h->phase != HANDOFF_IDLE)
            fill_out(ops, h, next_batch(t, all));
    }
    for (uint32_t i = 0; i < INCOMING_MAX; i++) {
        const struct incoming *in = incoming_at(ops->handoffs, i);
        if (in->node != NODE_NONE)
            fill_in(ops, in, next_batch(t, all));
    }
    return true;
}

static bool list_pending(const struct ops *ops, struct arena *arena, Troupe__Rpc__Transfers *t)
{
    const struct nodes *nodes = &ops->members->nodes;
    Troupe__Rpc__TransferPending *all = arena_calloc(arena, nodes->n, sizeof *all);
    t->pending = arena_calloc(arena, nodes->n, sizeof(Troupe__Rpc__TransferPending *));
    if (all == NULL || t->pending == NULL)
        return false;
    for (uint32_t partition_id = 0;
         members_is_on(ops->members) && partition_id < ops->self->config.partitions;
         partition_id++) {
        uint32_t to = members_owner(ops->members, partition_id);
        if (to == NODE_NONE || to == ops->members->me ||
            !ownership_is_held(ops->ownership, partition_id))
            continue;
        all[to].partitions++;
        all[to].entities += partition_entities(ops->entities, partition_id);
    }
    for (uint32_t i = 0; i < nodes->n; i++) {
        uint32_t partitions = all[i].partitions;
        uint64_t entities = all[i].entities;
        troupe__rpc__transfer_pending__init(&all[i]);
        all[i].node = pack_text(nodes->all[i]->name);
        all[i].partitions = partitions;
        all[i].entities = entities;
        all[i].bytes = entities * entities_bytes_each(ops->entities);
        if (partitions > 0)
            t->pending[t->n_pending++] = &all[i];
    }
    return true;
}

struct troupe_bytes ops__transfers(struct ops *ops, struct arena *arena)
{
    const struct handoff_totals *totals = handoff_totals(ops->handoffs);
    Troupe__Rpc__Transfers t = TROUPE__RPC__TRANSFERS__INIT;
    if (!list_batches(ops, arena, &t) || !list_pending(ops, arena, &t))
        return troupe_bytes(NULL, 0);
    t.node = pack_text(ops->self->config.name);
    t.partitions_out = totals->partitions_out;
    t.partitions_in = totals->partitions_in;
    t.entities_out = totals->entities_out;
    t.entities_in = totals->entities_in;
    t.bytes_out = totals->bytes_out;
    t.batches_out = totals->batches_out;
    t.batches_in = totals->batches_in;
    t.aborted = totals->aborted;
    t.freeze_max_us = totals->freeze_max_us;
    return pack_message(arena, &t.base);
}

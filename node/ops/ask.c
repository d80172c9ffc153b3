/* What only the store knows: how a partition came to its owner (history), and the map of owners
 * that counts (owners). The call waits for the store's answer, or for its deadline: then the answer
 * finds nobody and is thrown away. A few such questions go at once, so that operators do not slow
 * the node's own requests down. */
#include "node/ops/ops_impl.h"
#include "proto/unpack.h"

void ops__close_asks(struct ops *ops)
{
    for (uint32_t i = 0; i < NODE_ASKS_MAX; i++)
        arena_close(&ops->asks[i].slot.arena);
}

bool ops_are_asking(const struct ops *ops)
{
    for (uint32_t i = 0; i < NODE_ASKS_MAX; i++) {
        if (ops->asks[i].slot.out)
            return true;
    }
    return ops->reap.out;
}

static void forget(struct message *m)
{
    struct node_ask *ask = m->kept_in;
    INVARIANT(ask->m == m);
    ask->m = NULL;
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = forget, .what = KEPT_FOR_STORE};

/* ---- history ---- */

static bool begin_history(struct ops *ops, struct message *m, struct store_request *request)
{
    ProtobufCMessage *message;
    if (unpack_message(m->request->arena, &troupe__rpc__history_request__descriptor,
                       message_payload(m), &message) != 0) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "the payload is not a valid HistoryRequest: {\"partition\": 7}");
        return false;
    }
    uint32_t partition_id = ((const Troupe__Rpc__HistoryRequest *)(const void *)message)->partition;
    if (partition_id >= ops->self->config.partitions) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "there is no partition %u: expected 0 to %u", partition_id,
                     ops->self->config.partitions - 1);
        return false;
    }
    request->u.history = (struct store_history){.partition_id = partition_id};
    return true;
}

static const char *cause_name(enum store_cause cause)
{
    switch (cause) {
    case STORE_CAUSE_FIRST:
        return "first";
    case STORE_CAUSE_LEFT:
        return "left";
    case STORE_CAUSE_DEAD:
        return "dead";
    case STORE_CAUSE_RESTART:
        return "restart";
    case STORE_CAUSE_JOIN:
        return "join";
    case STORE_CAUSE_DRAIN:
        return "drain";
    }
    return "unknown";
}

static struct troupe_bytes pack_history(struct ops *ops, const struct store_request *request,
                                        struct arena *arena)
{
    (void)ops;
    const struct store_history *h = &request->u.history;
    Troupe__Rpc__History out = TROUPE__RPC__HISTORY__INIT;
    Troupe__Rpc__OwnerChange *all = arena_calloc(arena, h->changes_n + 1, sizeof *all);
    out.changes = arena_calloc(arena, h->changes_n + 1, sizeof(Troupe__Rpc__OwnerChange *));
    if (all == NULL || out.changes == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < h->changes_n; i++) {
        const struct store_change *c = &h->changes[i];
        troupe__rpc__owner_change__init(&all[i]);
        all[i].epoch = c->epoch;
        all[i].owner = pack_text(c->owner);
        all[i].previous = pack_text(c->previous == NULL ? "" : c->previous);
        all[i].cause = pack_text(cause_name(c->cause));
        all[i].at_ms = c->at_ms;
        out.changes[out.n_changes++] = &all[i];
    }
    out.partition = h->partition_id;
    return pack_message(arena, &out.base);
}

const struct node_answer ops__history = {
    .op = STORE_HISTORY, .begin = begin_history, .pack = pack_history};

/* ---- owners ---- */

static bool begin_owners(struct ops *ops, struct message *m, struct store_request *request)
{
    (void)ops, (void)m;
    request->u.owners = (struct store_owners){0};
    return true;
}

static bool list_nodes(const struct store_owners *map, struct arena *arena,
                       Troupe__Rpc__Owners *out)
{
    static const char *const states[] = {
        [STORE_NODE_ACTIVE] = "active", [STORE_NODE_LEFT] = "left", [STORE_NODE_DEAD] = "dead"};
    Troupe__Rpc__OwnerNode *all = arena_calloc(arena, map->nodes_n + 1, sizeof *all);
    out->nodes = arena_calloc(arena, map->nodes_n + 1, sizeof(Troupe__Rpc__OwnerNode *));
    if (all == NULL || out->nodes == NULL)
        return false;
    for (size_t i = 0; i < map->nodes_n; i++) {
        const struct store_node *n = &map->nodes[i];
        troupe__rpc__owner_node__init(&all[i]);
        all[i].name = pack_text(n->name);
        all[i].state = pack_text(states[n->state]);
        all[i].generation = n->generation;
        all[i].expired = n->expired;
        all[i].death = pack_text(n->death == NULL ? "" : n->death);
        all[i].death_age_ms = n->death_age_ms;
        out->nodes[out->n_nodes++] = &all[i];
    }
    return true;
}

static struct troupe_bytes pack_owners(struct ops *ops, const struct store_request *request,
                                       struct arena *arena)
{
    (void)ops;
    const struct store_owners *map = &request->u.owners;
    size_t n = map->owners_n;
    Troupe__Rpc__Owners out = TROUPE__RPC__OWNERS__INIT;
    out.owner = arena_calloc(arena, n + 1, sizeof *out.owner);
    out.epoch = arena_calloc(arena, n + 1, sizeof *out.epoch);
    out.generation = arena_calloc(arena, n + 1, sizeof *out.generation);
    if (!list_nodes(map, arena, &out) || out.owner == NULL || out.epoch == NULL ||
        out.generation == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t partition_id = 0; partition_id < n; partition_id++) {
        const struct store_owner *o = &map->owners[partition_id];
        out.owner[partition_id] = o->node < map->nodes_n ? o->node + 1 : 0;
        out.epoch[partition_id] = o->epoch;
        out.generation[partition_id] = o->generation;
    }
    out.n_owner = out.n_epoch = out.n_generation = n;
    return pack_message(arena, &out.base);
}

const struct node_answer ops__owners = {
    .op = STORE_OWNERS, .begin = begin_owners, .pack = pack_owners};

/* ---- asking ---- */

static struct node_ask *free_ask(struct ops *ops)
{
    for (uint32_t i = 0; i < NODE_ASKS_MAX; i++) {
        if (!ops->asks[i].slot.out)
            return &ops->asks[i];
    }
    return NULL;
}

/* Submits the query or answers the call. `ask` is NULL if none is free. */
static void submit(struct ops *ops, struct node_ask *ask, struct message *m,
                   const struct node_answer *answer)
{
    if (ops->self->phase >= RUNTIME_STOPPING) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "the node is stopping: use another node");
        return;
    }
    if (health_is_away(ops->view)) { /* it would wait for its deadline */
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "the store cannot be reached: %s",
                     health_error(ops->view));
        return;
    }
    if (ask == NULL) {
        request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                     "%d such queries are already waiting for the store: retry later",
                     NODE_ASKS_MAX);
        return;
    }
    if (!answer->begin(ops, m, &ask->slot.request)) {
        arena_reset(&ask->slot.arena); /* what it has read of the request */
        return;
    }
    ask->m = m;
    ask->answer = answer;
    m->waiter = &waiter;
    m->kept_in = ask;
    slot_submit(ops->fx, &ask->slot, answer->op);
}

void ops__ask(struct ops *ops, struct message *m, const struct node_answer *answer)
{
    submit(ops, free_ask(ops), m, answer);
}

/* ---- what commits wait for: nobody's question ---- */

static void why_done(struct ops *ops, struct message *m, const struct store_request *request)
{
    (void)m;
    if (request->error == 0)
        health_told_why(ops->view, request->u.waits.why);
}

static const struct node_answer why = {.op = STORE_WAITS, .done = why_done};

static bool is_asking_why(const struct ops *ops)
{
    for (uint32_t i = 0; i < NODE_ASKS_MAX; i++) {
        if (ops->asks[i].slot.out && ops->asks[i].answer == &why)
            return true;
    }
    return false;
}

uint64_t ops__why_next_ns(const struct ops *ops)
{
    if (health_is_calm(ops->view))
        return UINT64_MAX;
    uint64_t due = health_why_due_ns(ops->view, save_sent_ns(ops->entities));
    bool asks = due != UINT64_MAX && ops->self->phase < RUNTIME_STOPPING && !is_asking_why(ops);
    return asks ? due : UINT64_MAX;
}

void ops__ask_why(struct ops *ops)
{
    if (ops__why_next_ns(ops) > ops->fx->now.mono_ns)
        return;
    health_asks_why(ops->view); /* without a slot: later */
    struct node_ask *ask = free_ask(ops);
    if (ask == NULL)
        return;
    ask->m = NULL;
    ask->answer = &why;
    slot_submit(ops->fx, &ask->slot, why.op);
}

static void finish(struct ops *ops, struct node_ask *ask, struct message *m)
{
    const struct store_request *request = &ask->slot.request;
    if (request->error != 0)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "the store query failed: %s",
                     request->errmsg);
    else if (ask->answer->next != NULL)
        submit(ops, ask, m, ask->answer->next);
    else
        request_finish_packed(ops->calls, m, ask->answer->pack(ops, request, m->request->arena));
}

static void done(void *owner, struct store_slot *slot)
{
    struct ops *ops = owner;
    struct node_ask *ask = LIST_ENTRY(slot, struct node_ask, slot);
    struct message *m = ask->m;
    ask->m = NULL;
    if (m != NULL)
        m->waiter = NULL;
    if (ask->answer->done != NULL)
        ask->answer->done(ops, m, &slot->request);
    else if (m != NULL)
        finish(ops, ask, m);
    if (slot->out)
        return;
    arena_close(&slot->arena); /* a map is large, and asked for rarely */
    arena_init(&slot->arena, 0, 0);
}

void ops__init_asks(struct ops *ops)
{
    for (uint32_t i = 0; i < NODE_ASKS_MAX; i++)
        slot_init(&ops->asks[i].slot, done, ops);
}

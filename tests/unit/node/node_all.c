/* See node_all.h. */
#include "tests/unit/node/node_all.h"

#include "node/runtime/wire.h"
#include "tests/sim/fixtures/note.h"

void node_all_open(struct node_all *h, bool gossip)
{
    struct node_parts *ps = &h->parts;
    memset(h, 0, sizeof *h);
    node_parts_open(ps, "n1", gossip, &note_kind_0);
    h->workers.self = &ps->self;
    h->workers.fx = &ps->fx;
    h->entities.self = &ps->self;
    h->entities.fx = &ps->fx;
    h->entities.calls = &ps->calls;
    h->entities.kinds = &ps->kinds;
    h->entities.workers = &h->workers;
    h->entities.ownership = &ps->ownership;
    h->entities.features = node_features;
    h->ownership_part.self = &ps->self;
    h->ownership_part.fx = &ps->fx;
    h->ownership_part.view = &ps->view;
    h->ownership_part.calls = &ps->calls;
    h->ownership_part.kinds = &ps->kinds;
    h->ownership_part.peers = &ps->peers;
    h->ownership_part.members = &ps->members;
    h->ownership_part.entities = &h->entities;
    h->ownership_part.ownership = &ps->ownership;
    h->ownership_part.lease = &ps->lease;
    h->topics.self = &ps->self;
    h->topics.fx = &ps->fx;
    h->topics.calls = &ps->calls;
    h->topics.kinds = &ps->kinds;
    h->topics.peers = &ps->peers;
    h->topics.members = &ps->members;
    h->topics.ownership = &ps->ownership;
    h->topics.indexes = &h->indexes;
    h->indexes = (struct indexes){
        .self = &ps->self, .fx = &ps->fx, .calls = &ps->calls, .kinds = &ps->kinds};
    assert_int_equal(indexes_init(&h->indexes), 0);
    topics_init(&h->topics);
    ownership_part_init(&h->ownership_part);
    assert_int_equal(owner_gossip_init(&h->ownership_part), 0);
    assert_int_equal(entities_init(&h->entities), 0);
}

void node_all_open_serving(struct node_all *h, bool gossip)
{
    struct node_parts *ps = &h->parts;
    const struct store_wants wants = {.lease = true};
    node_all_open(h, gossip);
    ps->self.generation = 1;
    ps->self.timeline_known = true;
    snprintf(ps->self.cluster_uid, sizeof ps->self.cluster_uid, "a-cluster");
    node_parts_renew(ps, gossip);
    health_answered(&ps->view, &(struct store_request){.op = STORE_RENEW}, &wants);
    kinds_renewed(&ps->kinds, &(struct store_renew){.kinds_open = "note:0"});
    assert_int_equal(members_begin(&ps->members), 0);
    ps->members.joined = true;
    ps->self.phase = RUNTIME_SERVING;
    if (gossip)
        members_tick(&ps->members, 0); /* the node sees itself as a member */
}

void node_all_close(struct node_all *h)
{
    topics_close(&h->topics);
    indexes_close(&h->indexes);
    entities_close(&h->entities);
    workers_close(&h->workers);
    ownership_part_close(&h->ownership_part);
    owner_gossip_close(&h->ownership_part);
    node_parts_close(&h->parts);
    for (size_t i = 0; i < h->calls_n; i++) /* last: some of them may have waited in the parts */
        arena_close(&h->calls[i].arena);
}

void node_all_own(struct node_all *h, uint32_t partition_id)
{
    struct ownership *ownership = &h->parts.ownership;
    store_partition_id asked;
    ownership_want(ownership, partition_id);
    assert_int_equal(ownership_ask(ownership, &asked, 1), 1);
    assert_int_equal(asked, partition_id);
    ownership_win(ownership, partition_id, 1);
}

uint32_t node_all_partition(const struct node_all *h, const char *id)
{
    return name_partition(name_hash(troupe_bytes_of("note"), troupe_bytes_of(id)),
                          h->parts.self.partition_bits);
}

struct node_all_call *node_all_call(struct node_all *h, const char *kind, const char *id,
                                    const char *method, struct troupe_bytes payload)
{
    assert_true(h->calls_n < NODE_ALL_CALLS_MAX);
    struct node_all_call *c = &h->calls[h->calls_n++];
    arena_init(&c->arena, 0, 0);
    c->call = (struct rpc_call){.kind = troupe_bytes_of(kind),
                                .id = troupe_bytes_of(id),
                                .method = troupe_bytes_of(method),
                                .payload = payload};
    c->rpc = (struct rpc_request){.timeout_ms = 2000, .calls = &c->call, .calls_n = 1};
    assert_int_equal(runtime_request_init(&c->request, &c->arena, &c->rpc), 0);
    return c;
}

const struct rpc_result *node_all_result(struct node_all *h, const struct node_all_call *call)
{
    for (struct runtime_request *r = request_take_replies(&h->parts.calls, false); r != NULL;
         r = r->next)
        r->data = r; /* it has left */
    return call->request.data == NULL ? NULL : &call->request.reply.results[0];
}

void node_all_deliver(struct node_all *h, struct node_all_call *call, uint8_t method)
{
    struct message *m = &call->request.calls[0];
    m->kind = 0;
    m->method = method;
    m->hash = name_hash(call->call.kind, call->call.id);
    m->partition_id = name_partition(m->hash, h->parts.self.partition_bits);
    assert_true(ownership_is_owned(&h->parts.ownership, m->partition_id));
    entities_deliver(&h->entities, m);
}

void node_all_load_new(struct node_all *h)
{
    struct node_parts *ps = &h->parts;
    entities_collect(&h->entities);
    struct store_request *load = node_parts_asked(ps, STORE_LOAD);
    assert_non_null(load);
    size_t n = load->u.load.keys_n;
    load->u.load.rows = arena_calloc(load->arena, n, sizeof(struct store_row));
    load->u.load.found = arena_calloc(load->arena, n, sizeof(bool));
    node_parts_answer(ps, load, 0);
}

void node_all_save_all(struct node_all *h)
{
    entities_collect(&h->entities);
    struct store_request *save = node_parts_asked(&h->parts, STORE_SAVE);
    assert_non_null(save);
    save->u.save.applied = save->u.save.rows_n;
    node_parts_answer(&h->parts, save, 0);
}

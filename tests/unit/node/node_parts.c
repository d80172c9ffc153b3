/* See node_parts.h. */
#include "tests/unit/node/node_parts.h"

/* ---- the way up ---- */

static void fenced(void *node, uint32_t partition_id, bool uncertain)
{
    struct heard *heard = node;
    heard->fenced++;
    heard->uncertain = uncertain;
    heard->partition_id = partition_id;
}

static void evicted(void *node)
{
    ((struct heard *)node)->evicted++;
}

static void failed(void *node, int code, const char *text)
{
    struct heard *heard = node;
    heard->failure = code;
    snprintf(heard->why, sizeof heard->why, "%s", text);
}

static void failed_over(void *node)
{
    ((struct heard *)node)->failed_over++;
}

static void rechecked(void *node)
{
    ((struct heard *)node)->rechecked++;
}

static void member_gone(void *node, uint32_t who)
{
    struct heard *heard = node;
    heard->member_gone++;
    heard->node = who;
}

static void run_gone(void *node, uint32_t who, uint64_t generation)
{
    struct heard *heard = node;
    (void)generation;
    heard->run_gone++;
    heard->node = who;
}

static void owner_heard(void *node, uint32_t partition_id, uint32_t who)
{
    struct heard *heard = node;
    heard->owner_heard++;
    heard->partition_id = partition_id;
    heard->node = who;
}

static void confirmed(void *node, uint32_t partition_id)
{
    struct heard *heard = node;
    heard->confirmed++;
    heard->partition_id = partition_id;
}

static void claim_unsure(void *node)
{
    ((struct heard *)node)->claim_unsure++;
}

static void kinds_changed(void *node)
{
    ((struct heard *)node)->kinds_changed++;
}

/* ---- opening ---- */

static void configure(struct node_parts *ps, const char *name, bool gossip)
{
    ps->self = (struct self){.arena = &ps->arena, .phase = RUNTIME_STARTING};
    ps->self.config = (struct runtime_config){
        .name = name,
        .cluster = "troupe",
        .address = arena_printf(&ps->arena, "%s:client", name),
        .gossip_address = gossip ? arena_printf(&ps->arena, "%s:gossip", name) : "",
        .peer_address = gossip ? arena_printf(&ps->arena, "%s:peer", name) : "",
        .zone = "",
        .weight = 1,
        .members_max = 4,
        .proof = "",
        .version = "",
        .revision = "",
        .store_url = "test:",
        .incarnation = 1,
        .partitions = TEST_PARTITIONS,
        .kinds = &ps->kind,
        .kinds_n = ps->kind != NULL,
        .lease_ttl_ms = 5000,
        .lease_renew_ms = 1000,
        .outage_grace_ms = 600000,
        .calls_waiting_max = 1000,
        .polls_max = 8,
        .calls_gated_max = 1000,
        .save_rows_max = 100,
        .save_bytes_max = 1 << 20,
        .saves_in_flight_max = 3,
        .load_keys_max = 100,
        .loads_in_flight_max = 4,
        .state_bytes_max = 1 << 20,
        .backlog = {.bytes_max = 1 << 20,
                    .row_bytes = 4096,
                    .window = 256,
                    .flights_max = 1024,
                    .flight_bytes_max = 1 << 20,
                    .slowed_above = 1000,
                    .unsaved_bytes = 1 << 20},
        .handoff_concurrency = 1,
        .drain_ms = 30000,
        .warm_off = true,
    };
    ps->self.partition_bits = (unsigned)name_partition_bits(TEST_PARTITIONS);
}

static void wire_parts(struct node_parts *ps)
{
    ps->upcalls = (struct upcalls){
        .fenced = fenced,
        .evicted = evicted,
        .failed = failed,
        .failed_over = failed_over,
        .rechecked = rechecked,
        .member_gone = member_gone,
        .run_gone = run_gone,
        .owner_heard = owner_heard,
        .confirmed = confirmed,
        .claim_unsure = claim_unsure,
        .kinds_changed = kinds_changed,
        .node = &ps->heard,
    };
    ps->fx.self = &ps->self;
    ps->fx.upcalls = &ps->upcalls;
    ps->view.self = &ps->self;
    ps->view.fx = &ps->fx;
    ps->calls.self = &ps->self;
    ps->calls.fx = &ps->fx;
    ps->calls.ownership = &ps->ownership;
    ps->kinds.self = &ps->self;
    ps->kinds.fx = &ps->fx;
    ps->kinds.calls = &ps->calls;
    ps->kinds.lease = &ps->lease;
    ps->peers.self = &ps->self;
    ps->members.self = &ps->self;
    ps->members.fx = &ps->fx;
    ps->members.view = &ps->view;
    ps->members.peers = &ps->peers;
    ps->members.calls = &ps->calls;
    ps->members.kinds = &ps->kinds;
    ps->members.lease = &ps->lease;
    ps->members.ownership = &ps->ownership;
}

static void open_lower(struct node_parts *ps, const char *name, bool gossip,
                       const struct troupe_kind *kind)
{
    memset(ps, 0, sizeof *ps);
    ps->kind = kind;
    arena_init(&ps->arena, 0, 0);
    configure(ps, name, gossip);
    wire_parts(ps);
    effects_init(&ps->fx);
    effects_seed(&ps->fx, (uint64_t)name[strlen(name) - 1]);
    effects_set_time(&ps->fx, (struct runtime_time){1000 * NS_PER_S, 1000000});
    calls_init(&ps->calls);
    peers_init(&ps->peers);
    health_init(&ps->view);
    const struct runtime_config *c = &ps->self.config;
    lease_init(&ps->lease,
               &(struct lease_config){.ttl_ns = c->lease_ttl_ms * NS_PER_MS,
                                      .renew_ns = c->lease_renew_ms * NS_PER_MS,
                                      .outage_grace_ns = c->outage_grace_ms * NS_PER_MS});
    assert_int_equal(ownership_init(&ps->ownership, TEST_PARTITIONS), 0);
}

void node_parts_open_lower(struct node_parts *ps)
{
    open_lower(ps, "node-1", false, NULL);
    ps->self.phase = RUNTIME_SERVING;
    ps->self.generation = 1;
}

void node_parts_open(struct node_parts *ps, const char *name, bool gossip,
                     const struct troupe_kind *kind)
{
    char errmsg[STORE_ERRMSG_BYTES] = "";
    open_lower(ps, name, gossip, kind);
    assert_int_equal(kinds_init(&ps->kinds, &ps->self.config, errmsg), 0);
    assert_int_equal(members_init(&ps->members), 0);
}

void node_parts_close(struct node_parts *ps)
{
    for (struct runtime_peer_request *p = ps->peer, *next; p != NULL; p = next) {
        next = p->next;
        p->drop(p);
    }
    peers_drop_all(&ps->peers);
    members_close(&ps->members);
    kinds_close(&ps->kinds);
    calls_close(&ps->calls);
    ownership_close(&ps->ownership);
    effects_close(&ps->fx);
    arena_close(&ps->arena);
}

/* ---- the world ---- */

void node_parts_pass(struct node_parts *ps, uint64_t ms)
{
    struct runtime_time now = ps->fx.now;
    now.mono_ns += ms * NS_PER_MS;
    now.wall_ms += ms;
    effects_set_time(&ps->fx, now);
}

void node_parts_renew(struct node_parts *ps, uint32_t others)
{
    struct runtime_time now = ps->fx.now;
    if (!ps->lease.held) {
        lease_ask(&ps->lease, now.mono_ns, now.wall_ms);
        lease_grant(&ps->lease, now.mono_ns, now.wall_ms);
    }
    lease_send(&ps->lease, now.mono_ns, now.wall_ms);
    assert_true(lease_renewed(&ps->lease, now.mono_ns, now.wall_ms, others));
}

struct store_request *node_parts_asked(struct node_parts *ps, enum store_op op)
{
    for (struct store_request *r = effects_take_store(&ps->fx); r != NULL; r = r->next) {
        assert_true(ps->asked_n < NODE_PARTS_ASKED_MAX);
        ps->asked[ps->asked_n++] = r;
    }
    for (size_t i = 0; i < ps->asked_n; i++) {
        if (ps->asked[i]->op == op)
            return ps->asked[i];
    }
    return NULL;
}

struct store_request *node_parts_asked_once(struct node_parts *ps, enum store_op op)
{
    struct store_request *request = node_parts_asked(ps, op);
    assert_non_null(request);
    assert_int_equal(ps->asked_n, 1);
    return request;
}

void node_parts_answer(struct node_parts *ps, struct store_request *request, int error)
{
    size_t at = 0;
    while (at < ps->asked_n && ps->asked[at] != request)
        at++;
    assert_true(at < ps->asked_n);
    memmove(&ps->asked[at], &ps->asked[at + 1], (--ps->asked_n - at) * sizeof ps->asked[0]);
    request->error = error;
    snprintf(request->errmsg, sizeof request->errmsg, "%s", error == 0 ? "" : "the test says so");
    effects_answered(&ps->fx, request);
}

struct runtime_peer_request *node_parts_peer(struct node_parts *ps)
{
    struct runtime_peer_request **tail = &ps->peer;
    while (*tail != NULL)
        tail = &(*tail)->next;
    *tail = peers_take(&ps->peers);
    struct runtime_peer_request *first = ps->peer;
    if (first != NULL)
        ps->peer = first->next;
    return first;
}

void node_parts_peer_answer(struct node_parts *ps, struct runtime_peer_request *peer,
                            enum troupe_status status, struct troupe_bytes payload)
{
    size_t n = peer->rpc.calls_n;
    struct rpc_result *results = arena_calloc(peer->arena, n, sizeof *results);
    for (size_t i = 0; i < n; i++) {
        results[i].status = (uint8_t)status;
        results[i].payload = payload;
    }
    peer->error = 0;
    peer->reply = (struct rpc_reply){.results = results, .results_n = n};
    peers_answered(&ps->peers, peer);
}

void node_parts_peer_fail(struct node_parts *ps, struct runtime_peer_request *peer, int error)
{
    peer->error = error;
    peers_answered(&ps->peers, peer);
}

uint32_t node_parts_neighbour(struct node_parts *ps, const char *name)
{
    uint32_t at = nodes_take(&ps->members, troupe_bytes_of(name));
    struct node_info *n = members_node(&ps->members, at);
    assert_non_null(n);
    n->state = GOSSIP_ACTIVE;
    n->generation = 1;
    snprintf(n->address, sizeof n->address, "%s:client", name);
    snprintf(n->peer, sizeof n->peer, "%s:peer", name);
    return at;
}

void node_parts_build_ring(struct node_parts *ps)
{
    members_outdate_ring(&ps->members);
    while (!members_build_ring(&ps->members)) {
    }
}

bool node_parts_logged(const struct node_parts *ps, const char *text)
{
    for (uint32_t i = 0; i < ps->fx.log.n; i++) {
        if (strstr(ps->fx.log.entries[i].message, text) != NULL)
            return true;
    }
    return false;
}

size_t node_parts_take_logged(struct node_parts *ps, const char *text)
{
    size_t lines_n, n = 0;
    const struct runtime_log *lines = log_take(&ps->fx, &lines_n);
    for (size_t i = 0; i < lines_n; i++)
        n += strncmp(lines[i].message, text, strlen(text)) == 0;
    return n;
}

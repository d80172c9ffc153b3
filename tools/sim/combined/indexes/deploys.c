/* Rolls random editions out node by node during the faults, so that indexes are added, revised,
 * rolled back and dropped under load. */
#include "indexes.pb-c.h"
#include "proto/pack.h"
#include "tools/sim/combined/indexes/model.h"
#include "tools/sim/workers/processes.h"

enum { STEP_MS_MAX = 800, REST_MS_MAX = 8000, DROP_TIMEOUT_MS = 1000 };

uint32_t member_edition(const struct world *w, uint32_t node)
{
    return w->combined == NULL ? EDITION_NONE : w->combined->indexes->disks[node];
}

const struct troupe_kind *combined__kind_for(struct world *w, uint32_t node)
{
    struct member_indexes *x = w->combined->indexes;
    x->started[node] = x->disks[node];
    return &x->kinds[x->started[node]];
}

void deploys__give(struct world *w, struct node *n, enum edition edition)
{
    struct member_indexes *x = w->combined->indexes;
    bool is_new = x->disks[n->index] != edition;
    x->disks[n->index] = edition;
    if (is_new)
        world_trace(w, "%s gets edition %d of the indexes", n->client, edition);
    if (n->run == NULL)
        return;
    if (group_is_on(w, GROUP_WORKERS)) {
        if (is_new)
            processes_reload(n->run);
    } else if (x->started[n->index] != edition && !n->run->stopping && !node_is_paused(n)) {
        node_stop(n);
    }
}

/* Acts as `troupe indexes drop`, which a node refuses while any node declares the index. */
static void drop(struct world *w, enum member_index index)
{
    Troupe__Rpc__DropIndex request = TROUPE__RPC__DROP_INDEX__INIT;
    request.kind = pack_text(member_kind.name);
    request.name = pack_text(editions__index_name(index));
    struct rpc_call call = {.kind = troupe_bytes_of("$node"),
                            .id = troupe_bytes_of("self"),
                            .method = troupe_bytes_of("drop_index"),
                            .payload = pack_message(&w->combined->scratch, &request.base)};
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = DROP_TIMEOUT_MS};
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n - 1), &rpc, ports_ignore, NULL, 0);
}

static void step(struct world *w, void *unused)
{
    struct member_indexes *x = w->combined->indexes;
    if (w->quiet)
        return;
    if (x->next_node == w->nodes_n || world_chance(w, 50)) { /* or the deploy is abandoned */
        for (enum member_index i = 0; i < MEMBER_INDEXES; i++) {
            if (world_chance(w, 500))
                drop(w, i);
        }
        x->target = (uint32_t)dice_below(&w->dice, EDITIONS);
        x->next_node = 0;
    }
    if (!group_is_on(w, GROUP_WORKERS))
        faults_restart(w);
    deploys__give(w, &w->nodes[x->next_node++], x->target);
    uint64_t ms = x->next_node == w->nodes_n ? REST_MS_MAX : STEP_MS_MAX;
    world_at(w, w->now_ns + 1 + dice_below(&w->dice, ms * WORLD_MS), step, unused);
}

void combined__open_indexes(struct world *w)
{
    struct member_indexes *x = w->combined->indexes = combined__alloc(w, sizeof *x);
    for (enum edition edition = 0; edition < EDITIONS; edition++)
        x->kinds[edition] = editions__kind(edition);
    x->has_deploys = !w->no_faults && world_chance(w, 500);
    x->target = x->has_deploys ? (uint32_t)dice_below(&w->dice, EDITIONS) : EDITION_REVISED;
    while (x->next_node < w->nodes_n)
        x->disks[x->next_node++] = x->target;
    for (enum member_index i = 0; i < MEMBER_INDEXES; i++) {
        x->current[i] = combined__alloc(w, sizeof(struct snapshot));
        *x->current[i] = (struct snapshot){.until_ns = UINT64_MAX, .incomplete = true};
    }
    if (x->has_deploys)
        world_at(w, w->now_ns + 4 * WORLD_S, step, NULL);
    queriers__start(w);
}

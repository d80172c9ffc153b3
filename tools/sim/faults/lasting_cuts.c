/* See lasting_cuts.h. */
#include "tools/sim/faults/lasting_cuts.h"

#include <string.h>

#include "tools/sim/combined/combined.h"
#include "tools/sim/peek.h"
#include "tools/sim/workers/processes.h"
#include "tools/sim/world.h"

enum { SETTLE_S = 3, SETTLE_ROUNDS = 20, RECOVER_S = 5, CALLS = 16, TIMEOUT_MS = 1000 };

/* Marks the nodes on one side of a split in `apart`, or none if only one link is cut. */
static void cut(struct world *w, const uint32_t *nodes, uint32_t n, bool apart[NODES_MAX])
{
    uint32_t first = (uint32_t)dice_below(&w->dice, n);
    bool one_link = n > 2 && dice_below(&w->dice, 2) == 0, both_ways = dice_below(&w->dice, 2) == 0;
    uint32_t side = one_link ? 1 : 1 + (uint32_t)dice_below(&w->dice, n - 1);
    for (uint32_t i = 0; i < side; i++) {
        apart[nodes[(first + i) % n]] = !one_link;
        for (uint32_t k = side; k < (one_link ? 2 : n); k++) {
            uint32_t from = nodes[(first + i) % n], to = nodes[(first + k) % n];
            w->cut[from][to] = true;
            w->cut[to][from] = both_ways;
            world_trace(w, "lasting cut from n%u to n%u%s", from, to, both_ways ? " and back" : "");
        }
    }
    w->network_is_bad = true;
}

/* Returns the size of the side that has to serve: the larger one, unless none of its nodes can run
 * the kinds. */
static uint32_t count_serving(const struct world *w, const uint32_t *nodes, uint32_t n,
                              const bool apart[NODES_MAX])
{
    uint32_t sizes[2] = {0};
    bool takes[2] = {false};
    for (uint32_t i = 0; i < n; i++) {
        const struct run *run = w->nodes[nodes[i]].run;
        sizes[apart[nodes[i]]]++;
        takes[apart[nodes[i]]] |= run == NULL || !peek_lacks_kind(run->rt);
    }
    return takes[0] != takes[1] ? sizes[takes[1]] : sizes[sizes[1] > sizes[0]];
}

/* Returns a number that changes when a process dies. A fatal callback can kill one during the cut,
 * and the 5 s bound does not cover crash recovery. */
static uint64_t sum_of_runs(const struct world *w)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        sum += w->nodes[i].run == NULL ? 0 : w->nodes[i].run->number;
    return sum;
}

/* The ticket is sum_of_runs at the time of the cut. */
static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply, uint64_t sent_ns)
{
    (void)sent_ns;
    struct world *w = data;
    for (size_t i = 0; i < reply->results_n; i++) {
        const struct rpc_result *r = &reply->results[i];
        char text[256];
        snprintf(text, sizeof text, "%.*s", (int)r->message.len,
                 r->message.len == 0 ? "" : (const char *)r->message.data);
        if (r->status == TROUPE_OK || r->status == TROUPE_NOT_FOUND)
            w->served_during_cut++;
        else if (strstr(text, "cut off") == NULL &&
                 !excuse_if(w, EXCUSE_CUT_CRASH, ticket != sum_of_runs(w)))
            world_fail(w, "%d s after a cut, a call fails: %s", RECOVER_S, text);
    }
}

static void call_through(struct world *w, uint32_t node, uint64_t runs)
{
    for (uint32_t i = 0; i < CALLS; i++) {
        char id[16];
        snprintf(id, sizeof id, "cut%u", i);
        struct rpc_call call = {.kind = troupe_bytes_of("ledger"),
                                .id = troupe_bytes_of(id),
                                .method = troupe_bytes_of("$get")};
        struct rpc_request rpc = {.timeout_ms = TIMEOUT_MS, .calls = &call, .calls_n = 1};
        ports_ask(w, node, &rpc, answered, w, runs);
    }
}

/* Returns whether a node is still stopping, or waiting for the store or a worker, after an earlier
 * fault. */
static bool is_recovering(const struct world *w)
{
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        const struct run *run = w->nodes[i].run;
        if (run != NULL && peek_is_unsettled(run->rt))
            return true;
    }
    return w->now_ns < w->late_until_ns || processes_withhold_an_answer(w);
}

void lasting_cuts_run(struct world *w)
{
    uint32_t nodes[NODES_MAX], n = 0;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        if (!w->nodes[i].is_twin)
            nodes[n++] = i;
    }
    if (n < 2)
        return;
    for (int i = 0; i == 0 || (i < SETTLE_ROUNDS && is_recovering(w)); i++) {
        world_run(w, w->now_ns + SETTLE_S * WORLD_S);
        scenario_wait_for_calm(w);
    }
    uint64_t runs = sum_of_runs(w);
    bool apart[NODES_MAX] = {false};
    cut(w, nodes, n, apart);
    world_run(w, w->now_ns + RECOVER_S * WORLD_S);
    uint32_t serving = count_serving(w, nodes, n, apart);
    for (uint32_t i = 0; i < n; i++)
        call_through(w, nodes[i], runs);
    world_run(w, w->now_ns + 2 * TIMEOUT_MS * WORLD_MS);
    if (!w->failed && w->served_during_cut < serving * CALLS &&
        !excuse_if(w, EXCUSE_CUT_CRASH, runs != sum_of_runs(w)))
        world_fail(w, "%d s after a cut, %u calls succeed instead of %u", RECOVER_S,
                   w->served_during_cut, serving * CALLS);
    const char *stuck = combined_probe_cut(w);
    if (stuck != NULL && !excuse_if(w, EXCUSE_CUT_CRASH, runs != sum_of_runs(w)))
        world_fail(w, "during a lasting cut, %s", stuck);
    faults_end(w);
}

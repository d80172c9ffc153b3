/* See listeners.h. The listeners' handler is in workers/kinds.c. */
#include "tools/sim/workloads/listeners.h"

#include "tools/sim/world.h"

enum { LISTENERS_N = 6, THINK_MS_MAX = 400, TIMEOUT_MS = 2000 };

static void call(struct world *w, const char *kind, const char *id, const char *method)
{
    struct rpc_call one = {.kind = troupe_bytes_of(kind),
                           .id = troupe_bytes_of(id),
                           .method = troupe_bytes_of(method)};
    struct rpc_request rpc = {.calls = &one, .calls_n = 1, .timeout_ms = TIMEOUT_MS};
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n), &rpc, ports_ignore, NULL, 0);
}

static void go_on(struct world *w, void *data)
{
    struct era_id id = era_id("", dice_below(&w->dice, LISTENERS_N), w->era);
    struct era_id post = era_id(LISTENERS_POST, 0, w->era);
    if (w->ledgers_rest)
        return;
    call(w, "post", post.text, "put");
    call(w, "listener", id.text, "ping");
    world_at(w, w->now_ns + 1 + world_while(w, THINK_MS_MAX * WORLD_MS), go_on, data);
}

void listeners_open(struct world *w)
{
    if (group_is_on(w, GROUP_WORKERS) && group_is_on(w, GROUP_TOPICS))
        world_at(w, w->now_ns + WORLD_S, go_on, NULL);
}

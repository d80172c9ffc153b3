/* See fatal_callbacks.h. A trap is a slate that is told to end the process, again and again, as by
 * a client that does not give up. The first time it does; its node's next run tells the store with
 * its registration. From then on nobody may run the trap for 10 s, whoever has it: it would cost
 * one node after the other.
 *
 * That holds for whoever has loaded it since. So it is not asked of a trap whose partition had
 * another owner already when the store was told: the node was silent for too long, or gave it away
 * just then. Nor after a failover of the store, which may have lost what was told, or when its
 * clock was set. */
#include "tools/sim/faults/fatal_callbacks.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workloads/slate.h"
#include "tools/sim/world.h"

enum {
    TRAPS_N = 2,
    THINK_MS_MAX = 1000,
    TIMEOUT_MS = 1000,
    RESTART_MS_MAX = 200,
    LATE_MS = 2000,
    HELD_MS = 9900, /* and some for the way to the store's clock */
};

struct trap {
    struct world *w;
    char id[8];
    uint32_t partition_id, jots;
    uint64_t
        told_ns;  /* the store knows since then, and nobody had it; 0: there is no such moment */
    bool is_held; /* … by the registration that takes effect just now */
};

/* How a run has died. */
struct corpse {
    struct corpse *next;
    struct trap *trap;
    const struct node *node;
    uint64_t run;
    struct store_death death;
    bool told; /* the store counts from the first time, also if its answer is lost */
};

struct traps {
    struct trap all[TRAPS_N];
    struct corpse *corpses;
    const struct corpse *untold[NODES_MAX]; /* by the node's place */
};

/* ---- dying ---- */

static void start_again(struct world *w, void *data)
{
    struct node *n = data;
    (void)w;
    if (n->run == NULL)
        node_start(n);
}

static void check(struct world *w, const struct trap *t, const struct run *run)
{
    if (t->told_ns != 0 && w->now_ns < t->told_ns + HELD_MS * WORLD_MS &&
        !excuse_if(w, EXCUSE_STORE_CLOCK, w->store_doubt_ns >= t->told_ns) &&
        !excuse_if(w, EXCUSE_COMMITS, w->deposed != NULL) &&
        !excuse_if(w, EXCUSE_CLONE, w->wrong_proofs))
        world_fail(w,
                   "slate/%s has ended a node, as the store knows, and %" PRIu64
                   " ms later run %" PRIu64 " has run it",
                   t->id, (w->now_ns - t->told_ns) / WORLD_MS, run->number);
}

bool traps_spring(struct run *run)
{
    struct world *w = run->node->w;
    if (slate_sprung == 0)
        return false;
    struct trap *t = &w->traps->all[slate_sprung - 1];
    slate_sprung = 0;
    check(w, t, run);
    struct corpse *c = calloc(1, sizeof *c);
    INVARIANT(c != NULL);
    *c = (struct corpse){
        .next = w->traps->corpses,
        .trap = t,
        .node = run->node,
        .run = run->number,
        /* As its guardian has heard it, also if a failover has lost it since. */
        .death = {.generation = run->generation != 0 ? run->generation : run->there,
                  .why = "it was told to",
                  .blamed = {.partition_id = t->partition_id,
                             .kind = troupe_bytes_of("slate"),
                             .id = troupe_bytes_of(t->id)},
                  .version = ""},
    };
    w->traps->corpses = c;
    w->traps->untold[run->node->index] = c;
    w->stats.sprung++;
    run->blamed = c->death.blamed;
    run_doom(run);
    world_trace(w, "%s dies in a callback of slate/%s", run->node->client, t->id);
    world_at(w, w->now_ns + (1 + dice_below(&w->dice, RESTART_MS_MAX)) * WORLD_MS, start_again,
             run->node);
    return true;
}

/* ---- telling ---- */

void traps_tell(struct run *run, struct store_request *request)
{
    const struct corpse *c = run->node->w->traps->untold[run->node->index];
    if (request->op == STORE_REGISTER && c != NULL)
        request->u.reg.former = &c->death;
}

void traps_told(struct run *run, const struct store_request *request)
{
    if (request->op == STORE_REGISTER && request->error == 0)
        run->node->w->traps->untold[run->node->index] = NULL;
}

static struct corpse *find_corpse(const struct world *w, const struct store_request *request)
{
    const struct store_death *death = request->op == STORE_REGISTER ? request->u.reg.former : NULL;
    struct corpse *c = death == NULL ? NULL : w->traps->corpses;
    while (c != NULL && (c->death.generation != death->generation ||
                         !troupe_bytes_equal(c->death.blamed.id, death->blamed.id)))
        c = c->next;
    return c;
}

void traps_before(struct world *w, const struct store_request *request)
{
    const struct corpse *c = find_corpse(w, request);
    if (c != NULL)
        c->trap->is_held = w->owners[c->trap->partition_id].run_number == c->run;
}

void traps_after(struct world *w, const struct store_request *request)
{
    struct corpse *c = find_corpse(w, request);
    if (c == NULL || request->error != 0 || c->told || c->trap->told_ns > w->now_ns)
        return;
    c->told = true;
    c->trap->told_ns = c->trap->is_held ? w->now_ns : 0;
}

static void tell(struct world *w, void *data)
{
    const struct corpse *c = data;
    struct arena arena;
    arena_init(&arena, 0, 0);
    struct store_request leave = {.op = STORE_LEAVE, .arena = &arena};
    leave.u.leave = (struct store_leave){
        .name = c->node->name, .generation = c->death.generation, .dead = true, .death = &c->death};
    disk_run(w, &leave);
    arena_close(&arena);
}

void traps_tell_late(struct world *w, const struct store_request *request)
{
    struct corpse *c = find_corpse(w, request);
    if (c != NULL)
        world_at(w, w->now_ns + LATE_MS * WORLD_MS, tell, c);
}

/* ---- trying ---- */

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct trap *t = data;
    (void)ticket;
    (void)let_out_ns;
    t->w->stats.withheld += reply->results[0].status == TROUPE_FAILED_PRECONDITION;
}

static void try(struct world *w, void *data)
{
    struct trap *t = data;
    if (w->quiet || w->clients_rest)
        return;
    uint64_t token = (uint64_t)(t - w->traps->all) + 1;
    struct rpc_call call = {.kind = troupe_bytes_of("slate"),
                            .id = troupe_bytes_of(t->id),
                            .method = troupe_bytes_of(slate_methods[SLATE_SPRING]),
                            .payload = troupe_bytes(&token, sizeof token)};
    if (w->promises != NULL && t->jots < SLATE_TOKENS_MAX && dice_below(&w->dice, 2) == 0) {
        t->jots++; /* so that the entity which is blamed has a record */
        call.method = troupe_bytes_of(slate_methods[SLATE_JOT]);
        call.ack = clients_draw_ack(w);
    }
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = TIMEOUT_MS};
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n), &rpc, answered, t, 0);
    world_at(w, w->now_ns + 1 + world_while(w, THINK_MS_MAX * WORLD_MS), try, t);
}

void traps_open(struct world *w)
{
    w->traps = calloc(1, sizeof *w->traps);
    INVARIANT(w->traps != NULL);
    slate_sprung = 0;
    for (uint32_t i = 0; i < TRAPS_N && group_is_on(w, GROUP_TRAPS); i++) {
        struct trap *t = &w->traps->all[i];
        t->w = w;
        snprintf(t->id, sizeof t->id, "trap%u", i);
        t->partition_id = name_partition(
            name_hash(troupe_bytes_of("slate"), troupe_bytes_of(t->id)), PARTITION_BITS);
        world_at(w, w->now_ns + dice_below(&w->dice, 20 * WORLD_S), try, t);
    }
}

void traps_close(struct world *w)
{
    for (struct corpse *c = w->traps->corpses, *next; c != NULL; c = next) {
        next = c->next;
        free(c);
    }
    free(w->traps);
}

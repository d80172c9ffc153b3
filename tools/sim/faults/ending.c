/* See ending.h. The states are those that `$get` tells, which loads what is not in memory: the
 * cluster's own way to them. */
#include "tools/sim/faults/ending.h"

#include <stdlib.h>
#include <string.h>

#include "node/plans/entity/plans.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"
#include "tools/sim/verdict.h"
#include "tools/sim/workloads/callers.h"
#include "tools/sim/world.h"

enum {
    REST_S = 60,     /* for calls under way to end */
    STILL_S = 10,    /* without a change: the entities are done with each other */
    CHANGES_S = 120, /* then some of them never are */
    LOAD_S = 60,     /* for all entities to be loaded */
    STOP_S = 120,    /* for all nodes to stop */
    ASK_MS = 2000,   /* a look at one entity */
    /* The longest pause between two attempts, which may have begun with the last fault. */
    ATTEMPTS_S = PLAN_PAUSE_MS_MAX / 1000 + 30,
    STEP_MS = 100,
    SLACK_MS = 500,
};

/* ---- looking at all entities ---- */

static void seen(struct world *w, struct known *e, const struct rpc_result *result)
{
    const struct run *run = w->nodes[w->owners[e->partition_id].node].run;
    const struct store_key key = {
        .partition_id = e->partition_id, .kind = troupe_bytes_of(e->kind->name), .id = e->id};
    switch ((enum troupe_status)result->status) {
    case TROUPE_OK:
    case TROUPE_NOT_FOUND:
        e->is_seen = true;
        e->is_transient |= run != NULL && peek_is_transient(run->rt, &key);
        e->now = (struct known_state){
            .exists = result->status == TROUPE_OK,
            .version = result->version,
            .saved = arena_copy(&w->callers->known.arena, result->payload),
        };
        break;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
        break; /* it is asked again */
    default:
        callers_fail(w, e, "all is calm, and it cannot be loaded: %s: %.*s",
                     troupe_status_name(result->status), (int)result->message.len,
                     (const char *)result->message.data);
    }
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct known *e = data;
    (void)ticket;
    (void)let_out_ns;
    if (reply->results_n == 1 && !e->is_seen)
        seen(e->w, e, &reply->results[0]);
}

/* Asks for those that have not been seen; how many. */
static size_t ask(struct world *w)
{
    size_t n = 0;
    for (struct known *e = w->callers->known.first; e != NULL; e = e->next) {
        if (e->is_seen)
            continue;
        struct rpc_call call = {
            .kind = troupe_bytes_of(e->kind->name), .id = e->id, .method = troupe_bytes_of("$get")};
        struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = ASK_MS};
        ports_ask(w, w->owners[e->partition_id].node, &rpc, answered, e, 0);
        n++;
    }
    return n;
}

/* The state of every entity; fails if one does not load. */
static void look(struct world *w)
{
    uint64_t end_ns = w->now_ns + LOAD_S * WORLD_S;
    for (struct known *e = w->callers->known.first; e != NULL; e = e->next)
        e->is_seen = false;
    while (!w->failed && ask(w) > 0) {
        if (w->now_ns >= end_ns) {
            const struct known *e = w->callers->known.first;
            while (e->is_seen)
                e = e->next;
            callers_fail(w, e, "%d s after all was calm it is not loaded", LOAD_S);
        }
        world_run(w, w->now_ns + (ASK_MS + SLACK_MS) * WORLD_MS);
    }
}

static bool is_same(const struct known_state *a, const struct known_state *b)
{
    return a->exists == b->exists && troupe_bytes_equal(a->saved, b->saved);
}

static void remember(struct world *w)
{
    for (struct known *e = w->callers->known.first; e != NULL; e = e->next)
        e->before = e->now;
}

/* A message has not arrived yet, or a reminder has failed; both are tried again. */
static bool is_due(struct plans *p)
{
    if (p->counts[PLANS_DELIVERABLE] > 0)
        return true;
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        if (r->attempts > 0 && !r->parked)
            return true;
    }
    return false;
}

/* Something that was due before now is still to be done, by what is saved. */
static bool is_anything_due(struct world *w)
{
    bool due = false;
    struct arena arena;
    arena_init(&arena, 0, 0);
    for (const struct known *e = w->callers->known.first; e != NULL && !due; e = e->next) {
        const struct store_key key = {
            .partition_id = e->partition_id, .kind = troupe_bytes_of(e->kind->name), .id = e->id};
        struct store_row row;
        struct plans *plans = NULL;
        if (disk_load(w, &key, &arena, &row) &&
            disk_read_plans(w, key.partition_id, &row, &plans) == 0 && plans != NULL)
            due = is_due(plans);
        plans_free(plans);
        arena_reset(&arena);
    }
    arena_close(&arena);
    return due;
}

/* Whether no entity has changed for a while. */
static bool look_again(struct world *w)
{
    size_t n = w->callers->known.n;
    bool still = true;
    remember(w);
    world_run(w, w->now_ns + STILL_S * WORLD_S);
    look(w);
    for (const struct known *e = w->callers->known.first; e != NULL; e = e->next)
        still &= is_same(&e->before, &e->now);
    return still && n == w->callers->known.n;
}

/* Until no entity changes any more, and all messages have arrived; or some go on for ever. */
static void wait_until_still(struct world *w)
{
    uint64_t begun_ns = w->now_ns;
    look(w);
    while (!w->failed) {
        bool still = look_again(w), due = is_anything_due(w);
        if (still && !due)
            return;
        if (w->now_ns >= begun_ns + (due ? ATTEMPTS_S : CHANGES_S) * WORLD_S)
            return;
    }
}

/* ---- starting again ---- */

/* Whether all are down; those that can be told to stop now are. */
static bool stop_all(struct world *w)
{
    bool down = true;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        struct node *n = &w->nodes[i];
        if (n->run != NULL && !n->run->stopping && !node_is_paused(n) && !n->run->uncollected &&
            !n->run->unperformed)
            node_stop(n);
        down &= n->run == NULL;
    }
    return down;
}

static void restart_all(struct world *w)
{
    uint64_t end_ns = w->now_ns + STOP_S * WORLD_S;
    world_trace(w, "all is calm: the nodes are told to stop, and started again");
    w->callers->rest_ns = w->now_ns;
    world_run(w, w->now_ns + STEP_MS * WORLD_MS);
    while (!w->failed && !stop_all(w)) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s after they were told to stop, some nodes still run", STOP_S);
        world_run(w, w->now_ns + STEP_MS * WORLD_MS);
    }
    scenario_wait_for_calm(w);
}

/* A later version is one that a reminder or a message has made meanwhile. */
static void compare(struct world *w)
{
    for (const struct known *e = w->callers->known.first; e != NULL && !w->failed; e = e->next) {
        if (!e->is_transient && e->now.version <= e->before.version &&
            !is_same(&e->before, &e->now))
            callers_fail(w, e,
                         "it is not what it was before all nodes were stopped in order and started "
                         "again. Either a handler has changed it and returned TROUPE_UNCHANGED, or "
                         "`start` does not make of a saved state what `save` has written");
    }
}

/* ---- */

static void wait_for_callers(struct world *w)
{
    uint64_t end_ns = w->now_ns + REST_S * WORLD_S;
    while (!w->failed && !callers_are_resting(w)) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s after the faults ended, calls are still in flight", REST_S);
        world_run(w, w->now_ns + STEP_MS * WORLD_MS);
    }
}

void ending_tell(struct world *w)
{
    wait_for_callers(w);
    if (!w->failed)
        wait_until_still(w);
    remember(w);
    if (!w->failed)
        restart_all(w);
    if (!w->failed)
        look(w);
    if (!w->failed)
        compare(w);
    if (!w->failed)
        wait_until_still(w);
    if (!w->failed)
        verdict_find(w);
}

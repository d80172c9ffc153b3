/* Checks the leases of tasks while transactions lock and roll back their entities. Both limits are
 * longer than the pauses between random faults, so this check has its own fault at the end of the
 * run: the store goes down, or a machine fails. */
#include "tools/sim/combined/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"

enum {
    OUTAGE_MS = 9500,   /* longer than the 8 s after which a runner aborts an attempt */
    ATTEMPT_MS = 12000, /* longer than the outage, and than the owner's lease of 10 s */
    RETRY_MS = 14000,   /* the owner's lease, the backoff, and the time to load the entity */
    START_MS = 30000,
    END_MS = 60000,
    LOOK_MS = 100,
};

struct followed {
    const struct order *outcome;
    const struct member_attempt *attempt; /* NULL: the check has ended */
    uint64_t owner, owned_ns;             /* the run that serves the member, and since when */
};

static uint64_t later(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns > b_ns ? a_ns : b_ns;
}

static const struct run *owner_of(const struct world *w, const struct member *m)
{
    return w->nodes[w->owners[m->key.partition_id].node].run;
}

/* Returns the number of the run that serves the member, or 0. */
static uint64_t serving_run(const struct world *w, const struct member *m)
{
    const struct owner *owner = &w->owners[m->key.partition_id];
    const struct run *run = owner_of(w, m);
    bool serves = run != NULL && run->number == owner->run_number && !run->ended &&
                  run->fx.phase == RUNTIME_SERVING && peek_owns(run->rt, m->key.partition_id);
    return serves ? run->number : 0;
}

static void follow_dead(struct world *w, struct followed *f)
{
    uint64_t owner = serving_run(w, f->outcome->member);
    if (owner == 0 || owner != f->owner)
        f->owned_ns = w->now_ns;
    else /* a slow request from an earlier fault can delay the load */
        f->owned_ns = later(f->owned_ns, disk_prompt_since(owner_of(w, f->outcome->member)));
    f->owner = owner;
    if (f->outcome->attempts != f->attempt) {
        w->stats.combined.dead_tasks++;
        f->attempt = NULL;
    } else if (w->now_ns > f->owned_ns + RETRY_MS * WORLD_MS) {
        combined__fail(w, f->outcome,
                       "its task is dead, and the new owner does not retry it in %d ms", RETRY_MS);
    }
}

/* The guarantee holds while the attempt's node serves the entity. */
static void follow_healthy(struct world *w, struct followed *f)
{
    if (serving_run(w, f->outcome->member) != f->attempt->run->number) {
        f->attempt = NULL;
    } else if (f->attempt->aborted || f->outcome->attempts != f->attempt) {
        combined__fail(w, f->outcome, "its task is aborted, although its node serves the entity");
    } else if (f->outcome->is_stored) {
        w->stats.combined.healthy_tasks++;
        f->attempt = NULL;
    }
}

/* Returns whether any attempt is still followed. */
static bool follow(struct world *w, struct followed all[MEMBERS_PERMANENT])
{
    bool any = false;
    for (struct followed *f = all; f < all + MEMBERS_PERMANENT; f++) {
        if (f->attempt != NULL)
            (f->attempt->run->dead ? follow_dead : follow_healthy)(w, f);
        any |= f->attempt != NULL;
    }
    return any;
}

static void start_task(struct world *w, struct member *m, struct followed *f)
{
    struct order *o = combined__make_task(w, m, ATTEMPT_MS);
    uint64_t end_ns = w->now_ns + START_MS * WORLD_MS;
    const char *error = combined__complete(w, o, NODES_MAX, START_MS);
    *f = (struct followed){.outcome = o->children[EFFECT_TASK]};
    if (error != NULL)
        combined__fail(w, o, "it fails in a calm cluster: %s", error);
    while (!w->failed && (f->attempt = f->outcome->attempts) == NULL) {
        if (w->now_ns >= end_ns)
            combined__fail(w, o, "its task does not start in a calm cluster");
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    }
}

static void inject_fault(struct world *w, struct node *runner)
{
    if (w->nodes_n > 2 && world_chance(w, 500)) { /* nodes_n counts the twin */
        world_trace(w, "the machine of %s fails under its tasks", runner->client);
        node_lose(runner);
        return;
    }
    combined__burst(w);
    disk_crash(w, OUTAGE_MS * WORLD_MS);
}

void combined_test_leases(struct world *w)
{
    struct followed all[MEMBERS_PERMANENT];
    if (w->combined == NULL || w->failed || w->no_faults || !world_chance(w, 400))
        return;
    scenario_wait_for_calm(w);
    for (uint32_t slot = 0; !w->failed && slot < MEMBERS_PERMANENT; slot++)
        start_task(w, w->combined->active[slot], &all[slot]);
    if (w->failed)
        return;
    w->combined->rest = false;
    inject_fault(w, all[0].attempt->run->node);
    for (uint64_t end_ns = w->now_ns + END_MS * WORLD_MS; !w->failed && follow(w, all);) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d ms after a single fault, a task of a member has not ended", END_MS);
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    }
    combined_settle(w);
}

/* The checks at the end of a run: all builds end, and live queries follow the last change. During
 * the run, the next change would hide a lost notification. */
#include "tools/sim/combined/indexes/model.h"

enum {
    BUILD_S = 150, /* two of the backfill's longest pauses */
    LIMIT_MS = 30000,
    LOOK_MS = 250,
    NEWCOMERS_MAX = 12,
    PAGE_DELAY_MS = 150, /* so that changes arrive during reads */
    USER = 1,
};

uint64_t combined_query_delay_ns(const struct world *w, enum store_op op)
{
    bool delays = op == STORE_QUERY && w->combined != NULL && w->combined->indexes->delays_pages;
    return delays ? PAGE_DELAY_MS * WORLD_MS : 0;
}

static void pass(struct world *w, uint64_t ms)
{
    world_run(w, w->now_ns + ms * WORLD_MS);
    faults_restart(w);
}

static void set_guests(struct world *w, struct member *m, uint32_t guests,
                       enum member_method method)
{
    struct order *o = combined__make_roles(w, m, (struct member_roles){.guests = guests});
    o->method = method;
    const char *error = w->failed ? NULL : combined__complete(w, o, NODES_MAX, LIMIT_MS);
    if (error != NULL)
        combined__fail(w, o, "it fails in a calm cluster: %s", error);
}

/* Creates a member that no other order refers to. */
static struct member *add_newcomer(struct world *w, enum member_method method)
{
    struct member **slot = &w->combined->active[MEMBERS_ACTIVE - 1], *former = *slot;
    combined__add_member(w, former->slot);
    struct member *m = *slot;
    *slot = former;
    set_guests(w, m, 0, method);
    return m;
}

static bool is_built(const struct world *w)
{
    const struct member_indexes *x = w->combined->indexes;
    bool built = true;
    for (enum member_index i = 0; i < MEMBER_INDEXES; i++)
        built &= !x->current[i]->incomplete && !x->current[i]->stale;
    for (const struct member *m = w->combined->members; m != NULL; m = m->next)
        built &= m->parts == NULL || !m->parts->exists || m->parts->of[RANKED].agrees[true];
    return built;
}

/* The newcomers are not saved at once, so a build can find them only in memory. */
static void build(struct world *w)
{
    uint64_t end_ns = w->now_ns + BUILD_S * WORLD_S;
    for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        deploys__give(w, n, EDITION_REVISED);
        while (!w->failed && n->run != NULL && n->run->stopping && w->now_ns < end_ns)
            pass(w, LOOK_MS);
    }
    scenario_wait_for_calm(w);
    for (uint32_t n = 0; !w->failed && !is_built(w); n++) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s after the last deploy, the members' indexes are not built",
                       BUILD_S);
        if (n < NEWCOMERS_MAX)
            add_newcomer(w, MEMBER_SOON);
        pass(w, LOOK_MS);
    }
}

/* Runs until the querier has the current page. Its polls check that this takes at most LIVE_MS. */
static void await_current(struct world *w, struct querier *q)
{
    uint64_t end_ns = w->now_ns + LIMIT_MS * WORLD_MS;
    while (!w->failed && w->now_ns < end_ns &&
           pages__find(w, &q->query, q->page, w->now_ns, NULL) == NULL)
        pass(w, LOOK_MS);
    queriers__check_current(q, w->now_ns);
}

static void purge(struct world *w, const struct member *m)
{
    struct rpc_call call = {
        .kind = m->key.kind, .id = m->key.id, .method = troupe_bytes_of("$purge")};
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = LIMIT_MS};
    for (uint64_t end_ns = w->now_ns + LIMIT_MS * WORLD_MS; !w->failed && m->parts->exists;) {
        if (w->now_ns >= end_ns)
            world_fail(w, "member/%s: its purge fails in a calm cluster", m->id);
        ports_ask(w, w->owners[m->key.partition_id].node, &rpc, ports_ignore, NULL, 0);
        pass(w, LOOK_MS);
    }
}

void combined_test_indexes(struct world *w)
{
    if (w->combined == NULL || w->failed)
        return;
    struct member_indexes *x = w->combined->indexes;
    struct querier *q = x->queriers;
    build(w);
    /* The newcomer has rank 0 in group 0, and the highest id. */
    queriers__watch(q, (struct model_query){.to = 1, .limit = 2, .reverse = true}, USER);
    struct member *m = add_newcomer(w, MEMBER_DURABLE);
    await_current(w, q);
    x->delays_pages = true;
    for (uint32_t guests = 1; guests <= 2; guests++) {
        set_guests(w, m, guests, MEMBER_DURABLE);
        pass(w, dice_below(&w->dice, PAGE_DELAY_MS));
    }
    x->delays_pages = false;
    await_current(w, q);
    purge(w, m);
    await_current(w, q);
    q->g.leaves_ns = 0;
}

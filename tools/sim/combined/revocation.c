/* Checks that a role works, and that its revocation ends the watches, in a calm cluster. The random
 * clients change the members all the time, which would hide a stamp that misses a reload. */
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/combined/model.h"

enum { GUEST = MEMBER_USERS, LIMIT_MS = 30000, LOOK_MS = 100 };

static void complete(struct world *w, struct order *o)
{
    const char *error = w->failed ? NULL : combined__complete(w, o, NODES_MAX, LIMIT_MS);
    if (error != NULL)
        combined__fail(w, o, "it fails in a calm cluster: %s", error);
}

/* Runs until each watcher has been served, or denied, from now on. */
static void await_watchers(struct world *w, const struct guest_watcher *of_query, bool denied)
{
    uint64_t since_ns = w->now_ns;
    for (uint32_t i = 0; i <= GUEST_WATCHERS; i++) {
        const struct guest_watcher *g = i < GUEST_WATCHERS ? &w->combined->watchers[i] : of_query;
        while (!w->failed && (denied ? g->denied_ns : g->served_ns) < since_ns) {
            if (w->now_ns > since_ns + LIMIT_MS * WORLD_MS)
                world_fail(w, "member/%s: in a calm cluster, a guest is not %s", g->member->id,
                           denied ? "denied" : "served");
            world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
            faults_restart(w);
        }
    }
}

/* The first denied call shows that the member's owner has the new code. */
static void revoke_by_release(struct world *w, struct member *m)
{
    struct combined *all = w->combined;
    all->ban_begun_ns = w->now_ns;
    releases_withdraw_roles(w);
    while (!w->failed && all->banned_ns == 0) {
        struct order *o = combined__make_visit(w, m, NULL, GUEST);
        combined__complete(w, o, NODES_MAX, LIMIT_MS);
        if (o->was_denied)
            all->banned_ns = w->now_ns;
        else if (w->now_ns > all->ban_begun_ns + LIMIT_MS * WORLD_MS)
            combined__fail(w, o, "a release has revoked its role, but it is not denied");
    }
}

static void watch(struct world *w, struct member *m, uint32_t user)
{
    for (uint32_t i = 0; i < GUEST_WATCHERS; i++)
        combined__watch(&w->combined->watchers[i], m, user, UINT32_MAX);
}

/* Revokes a role while the answers that grant it are still on their way. */
static void revoke_during_fetch(struct world *w, struct member *m)
{
    complete(w, combined__make_roles(w, m, (struct member_roles){.guests = 1U << 1}));
    w->combined->delays_fetches = true;
    watch(w, m, GUEST + 1);
    world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    complete(w, combined__make_roles(w, m, (struct member_roles){0}));
    world_run(w, w->now_ns + 2 * WORLD_MS * REVOCATION_MS);
    w->combined->delays_fetches = false;
}

void combined_test_revocation(struct world *w)
{
    if (w->combined == NULL || w->failed || !world_chance(w, 300))
        return;
    struct member *parent = w->combined->active[2], *child = w->combined->active[3];
    scenario_wait_for_calm(w);
    if (w->combined->has_slow_roles)
        revoke_during_fetch(w, parent);
    complete(w, combined__make_roles(w, parent, (struct member_roles){.guests = 1}));
    complete(w, combined__make_roles(w, child, (struct member_roles){.parent = 1 + parent->slot}));
    /* The transaction could not commit if the child waited for roles while the parent is locked. */
    complete(w, combined__make_visit(w, parent, child, GUEST));
    watch(w, child, GUEST);
    const struct guest_watcher *of_query = combined__watch_group(w, child, GUEST);
    await_watchers(w, of_query, false);
    if (group_is_on(w, GROUP_RELEASES))
        revoke_by_release(w, parent);
    else
        complete(w, combined__make_roles(w, parent, (struct member_roles){0}));
    await_watchers(w, of_query, true);
    w->stats.combined.revocations++;
}

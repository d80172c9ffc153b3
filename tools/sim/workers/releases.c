/* See releases.h. */
#include "tools/sim/workers/releases.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/kinds/kinds.h"
#include "storage/memory/database.h"
#include "tools/sim/combined/history.h"
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/workers/processes.h"
#include "tools/sim/workloads/meters.h"
#include "tools/sim/world.h"

enum {
    STEP_MS_MIN = 150,
    ROLL_MS_MAX = 4000, /* for all nodes, in addition to STEP_MS_MIN for each */
    ANNOUNCE_MS = 100,  /* for the first node to write its new code into its lease row */
    ALL_FEATURES = (1 << FEATURES) - 1,
};

struct releases {
    struct release disks[NODES_MAX], current, previous;
    uint32_t made_n, next_node;
    bool rolls_back, ended;
    uint64_t offered_ns[FEATURES];
};

static void set_current(struct world *w, struct release r)
{
    struct releases *rs = w->releases;
    for (enum release_feature f = 0; f < FEATURES; f++) {
        if (!release_has(&rs->current, f))
            rs->offered_ns[f] = w->now_ns + ANNOUNCE_MS * WORLD_MS;
    }
    rs->previous = rs->current;
    rs->current = r;
    rs->next_node = 0;
}

/* The changes take turns, so that a few releases have all of them. */
static struct release make_next(struct releases *rs)
{
    struct release r = rs->current;
    r.number = ++rs->made_n;
    if (r.number % FEATURES == FEATURE_BASE)
        r.version++;
    else
        r.features ^= 1U << r.number % FEATURES;
    return r;
}

static void deploy_to_next_node(struct world *w)
{
    struct releases *rs = w->releases;
    do {
        struct node *n = &w->nodes[rs->next_node++];
        if (rs->disks[n->index].number == rs->current.number)
            continue;
        rs->disks[n->index] = rs->current;
        world_trace(w, "%s gets release %u: features %#x, state version %u", n->client,
                    rs->current.number, rs->current.features, rs->current.version);
        if (n->run != NULL)
            processes_reload(n->run);
    } while (rs->next_node < w->nodes_n && w->nodes[rs->next_node].is_twin);
}

/* A state version is final once all live nodes have it, and a fault may have killed the others. */
static bool can_roll_back(const struct world *w)
{
    const struct releases *rs = w->releases;
    return !rs->rolls_back && (rs->previous.version == rs->current.version ||
                               (w->no_faults && rs->next_node < w->nodes_n));
}

static void step(struct world *w, void *data)
{
    struct releases *rs = w->releases;
    if (rs->ended)
        return;
    bool back = can_roll_back(w) && dice_below(&w->dice, UINT64_C(2) * w->nodes_n) == 0;
    if (back || rs->next_node == w->nodes_n) {
        rs->rolls_back = back;
        w->stats.rollbacks += back;
        set_current(w, back ? rs->previous : make_next(rs));
    }
    deploy_to_next_node(w);
    w->stats.releases += rs->next_node == w->nodes_n;
    uint64_t ms = STEP_MS_MIN + dice_below(&w->dice, ROLL_MS_MAX / w->nodes_n);
    world_at(w, w->now_ns + ms * WORLD_MS, step, data);
}

void releases_open(struct world *w)
{
    if (!group_is_on(w, GROUP_RELEASES))
        return;
    struct releases *rs = w->releases = calloc(1, sizeof *rs);
    INVARIANT(rs != NULL);
    rs->current.number = rs->made_n = 1 + (uint32_t)dice_below(&w->dice, FEATURES);
    rs->current.features = (unsigned)(dice_throw(&w->dice) & ALL_FEATURES) | 1U << FEATURE_BASE;
    rs->rolls_back = true; /* there is no earlier release */
    while (rs->next_node < w->nodes_n)
        rs->disks[rs->next_node++] = rs->current;
}

uint32_t releases_made_n(const struct world *w)
{
    return w->releases == NULL ? 0 : w->releases->made_n;
}

void releases_close(struct world *w)
{
    free(w->releases);
}

void releases_begin(struct world *w)
{
    if (w->releases == NULL)
        return;
    meters_open(w);
    world_at(w, w->now_ns + 2 * WORLD_S, step, NULL);
}

static void deploy_everywhere(struct world *w, bool gives_no_roles)
{
    struct releases *rs = w->releases;
    set_current(w, (struct release){.number = ++rs->made_n,
                                    .version = rs->current.version,
                                    .features = ALL_FEATURES,
                                    .gives_no_roles = gives_no_roles});
    while (rs->next_node < w->nodes_n)
        deploy_to_next_node(w);
}

void releases_end(struct world *w)
{
    struct releases *rs = w->releases;
    if (rs == NULL)
        return;
    rs->ended = true;
    meters_rest(w);
    deploy_everywhere(w, false);
}

void releases_withdraw_roles(struct world *w)
{
    deploy_everywhere(w, true);
}

struct release releases_on_disk(const struct world *w, uint32_t node)
{
    struct release r = w->releases == NULL ? (struct release){0} : w->releases->disks[node];
    r.edition = member_edition(w, node);
    if (w->combined != NULL) {
        r.history_changes = w->combined->history_changes;
        r.member_version = w->combined->member_version;
    }
    return r;
}

static bool has_newer_states(const char *open, const char *kind, uint32_t version)
{
    uint32_t final;
    return kinds_find(open, troupe_bytes_of(kind), &final) && final > version;
}

bool releases_is_outdated(const struct world *w, const struct release *r)
{
    struct entered in = store_memory__enter(w->store);
    bool outdated = has_newer_states(cluster_kinds(in.cluster), "meter", r->version) ||
                    has_newer_states(cluster_kinds(in.cluster), "member", r->member_version);
    database_leave(in);
    return outdated;
}

bool releases_are_recorded(const struct world *w, const struct release *r)
{
    struct entered in = store_memory__enter(w->store);
    bool is_recorded = false;
    for (size_t i = 0; i < in.cluster->layouts_n; i++) {
        const struct store_layout *l = &in.cluster->layouts[i].layout;
        is_recorded |= l->saved && l->version == r->version && strcmp(l->kind, "meter") == 0;
    }
    database_leave(in);
    return is_recorded;
}

bool releases_offer(const struct world *w, enum release_feature feature, uint64_t since_ns)
{
    return release_has(&w->releases->current, feature) &&
           w->releases->offered_ns[feature] <= since_ns;
}

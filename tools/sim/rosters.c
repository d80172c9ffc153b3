/* See rosters.h. */
#include "tools/sim/rosters.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/effects/effects.h"
#include "node/membership/membership.h"
#include "node/ownership/roster.h"
#include "storage/memory/roster.h"
#include "tools/sim/peek.h"
#include "tools/sim/world.h"
#include "tools/sim/wrap.h"

struct ownership_part;

/* Sums of hashes over a set of lease rows. */
struct summary {
    uint64_t runs;    /* of names and generations */
    uint64_t details; /* of the other fields whose changes must raise the roster number */
};

struct run_roster {
    struct summary stored;                     /* when the last renewal was executed */
    uint64_t stored_timeline, merged_timeline; /* of that renewal, and of the last merged one */
    uint64_t accepted_n;                       /* renewals */
    struct sighting {
        uint64_t generation, renew_seq, first_ns, last_ns; /* by the run's clock */
        uint64_t accepted_n;                               /* of the last answer with the row */
        uint32_t ttl_ms;
    } rows[]; /* by the node's place */
};

/* The wrapped functions are not given the world. */
static struct world *world;
static struct summary listed; /* by the last call of roster_list */
/* The last call of roster_merge. If the node accepts the answer, failover__rows follows at once. */
static struct {
    const struct run *run;
    struct roster *roster;
    const struct store_renew *answer;
} merge;

struct run_roster *rosters_start(const struct run *run)
{
    world = run->node->w;
    struct run_roster *r = calloc(1, sizeof *r + world->nodes_n * sizeof r->rows[0]);
    INVARIANT(r != NULL);
    return r;
}

static uint64_t hash_of(const char *a, const char *b, uint64_t number)
{
    return XXH3_64bits_withSeed(b, strlen(b), XXH3_64bits_withSeed(a, strlen(a), number));
}

static void summarize(struct summary *s, const struct store_node *row)
{
    s->runs += hash_of(row->name, "", row->generation);
    s->details += hash_of(row->name, row->kinds,
                          (uint64_t)row->outage_ms << 32 | row->ttl_ms << 1 | row->draining);
}

static struct sighting *sighting_of(const struct run *run, const char *name)
{
    unsigned long place = strtoul(name + 1, NULL, 10);
    INVARIANT(place < world->nodes_n);
    return &run->roster->rows[place];
}

/* ---- the store ---- */

WRAP(bool, roster_list,
     (const struct cluster *c, const struct cluster_node *own, uint64_t now_ms,
      struct store_request *r))
{
    listed = (struct summary){0};
    for (const struct cluster_node *n = c->nodes; n < c->nodes + c->nodes_n; n++) {
        if (n != own && n->state == STORE_NODE_ACTIVE)
            summarize(&listed, &(struct store_node){.name = n->name,
                                                    .generation = n->generation,
                                                    .kinds = n->kinds == NULL ? "" : n->kinds,
                                                    .ttl_ms = n->ttl_ms,
                                                    .outage_ms = n->outage_ms,
                                                    .draining = n->draining});
    }
    return __real_roster_list(c, own, now_ms, r);
}

WRAP(void, roster_stamp, (struct cluster * c, struct cluster_node *n, uint64_t now_ms))
{
    if (n->state != STORE_NODE_DEAD || world->mutant != MUTANT_EVICTION_UNSTAMPED)
        __real_roster_stamp(c, n, now_ms);
}

void rosters_executed(struct run *run, const struct store_request *r)
{
    if (r->op != STORE_RENEW || r->error != 0)
        return;
    run->roster->stored = listed;
    run->roster->stored_timeline = r->timeline;
}

/* ---- the node ---- */

/* Returns the digest that the roster will have after the merge. */
static uint64_t digest_after(const struct roster *roster, const struct store_renew *answer)
{
    uint64_t digest = 0;
    for (const struct store_node *row = roster->rows; row < roster->rows + roster->rows_n; row++) {
        bool replaced = false;
        for (size_t i = 0; i < answer->others_n; i++)
            replaced |= strcmp(answer->others[i].name, row->name) == 0;
        digest += replaced ? 0 : store_stamp_digest(row->stamp);
    }
    for (size_t i = 0; i < answer->others_n; i++) {
        if (answer->others[i].state == STORE_NODE_ACTIVE)
            digest += store_stamp_digest(answer->others[i].stamp);
    }
    return digest;
}

WRAP(int, roster_merge, (struct roster * roster, const struct store_renew *answer))
{
    const struct run *run = node_by_address(world, peek_address_of(roster))->run;
    merge.run = run;
    merge.roster = roster;
    merge.answer = answer;
    struct run_roster *r = run->roster;
    struct store_renew taken = *answer;
    if (world->mutant == MUTANT_DIGEST_IGNORED)
        taken.digest = digest_after(roster, answer);
    int rc = __real_roster_merge(roster, &taken);
    if (rc == TROUPE_EVERSION && r->stored_timeline == r->merged_timeline)
        world_fail(world, "the roster of %s differs from the store's digest without a failover",
                   run->node->client);
    r->merged_timeline = r->stored_timeline;
    world->stats.partial_renewals += answer->partial && answer->others_n < roster->rows_n;
    world->stats.roster_resets += rc == TROUPE_EVERSION;
    return rc;
}

static void note_sightings(const struct run *run, const struct store_renew *answer)
{
    uint64_t now_ns = node_time(run->node).mono_ns;
    run->roster->accepted_n++;
    for (const struct store_node *row = answer->others; row < answer->others + answer->others_n;
         row++) {
        struct sighting *s = sighting_of(run, row->name);
        if (s->generation != row->generation || s->renew_seq != row->renew_seq)
            *s = (struct sighting){
                .generation = row->generation, .renew_seq = row->renew_seq, .first_ns = now_ns};
        s->last_ns = now_ns;
        s->ttl_ms = row->ttl_ms;
        s->accepted_n = run->roster->accepted_n;
    }
}

static void check_active_runs(const struct run *run, const struct members *m,
                              const struct store_node *rows, size_t rows_n)
{
    struct summary merged = {0};
    uint64_t believed = 0;
    for (size_t i = 0; i < rows_n; i++)
        summarize(&merged, &rows[i]);
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        believed += i != m->me && n->row_active ? hash_of(n->name, "", n->row_generation) : 0;
    }
    const struct summary *stored = &run->roster->stored;
    if (merged.runs != stored->runs || believed != stored->runs)
        world_fail(world, "after a renewal, %s has other active runs than the store had",
                   run->node->client);
    else if (merged.details != stored->details)
        world_fail(world, "after a renewal, %s has an outdated lease row", run->node->client);
}

/* Makes each omitted row look expired, and unchanged since the run last read it. */
static void count_omitted_as_silent(const struct run *run, const struct store_node *rows, size_t n)
{
    const struct members *m = peek_members(run->rt);
    for (const struct store_node *row = rows; row < rows + n; row++) {
        struct node_info *info = members_node(m, nodes_find(&m->nodes, troupe_bytes_of(row->name)));
        if (!row->omitted || info == NULL)
            continue;
        info->row_since_ns = sighting_of(run, row->name)->last_ns;
        info->row_expired = true;
    }
}

WRAP(void, failover__rows,
     (struct ownership_part * st, const struct store_node *others, size_t n, uint64_t joins))
{
    INVARIANT(others == merge.roster->rows);
    note_sightings(merge.run, merge.answer);
    __real_failover__rows(st, others, n, joins);
    if (world->mutant == MUTANT_OMITTED_IS_SILENT)
        count_omitted_as_silent(merge.run, others, n);
    check_active_runs(merge.run, peek_members(merge.run->rt), others, n);
}

static void check_eviction(const struct run *run, const struct store_evict *e)
{
    const struct sighting *s = sighting_of(run, e->target);
    uint64_t seen_ms = (s->last_ns - s->first_ns) / WORLD_MS;
    if (s->accepted_n != run->roster->accepted_n || s->generation != e->target_generation ||
        s->renew_seq != e->target_renew_seq)
        world_fail(world, "%s evicts %s, whose row its last renewal has omitted", run->node->client,
                   e->target);
    else if (e->why == STORE_EVICT_SILENT && seen_ms < s->ttl_ms)
        world_fail(world, "%s evicts %s, whose row it has read unchanged for only %" PRIu64 " ms",
                   run->node->client, e->target, seen_ms);
}

/* Checks an eviction when a live run decides on it. Another renewal can arrive before it is sent.
 */
WRAP(void, slot_submit, (struct effects * fx, struct store_slot *slot, enum store_op op))
{
    for (uint32_t i = 0; op == STORE_EVICT && i < world->nodes_n; i++) {
        const struct run *run = world->nodes[i].run;
        if (run != NULL && peek_is_eviction_slot(run->rt, slot))
            check_eviction(run, &slot->request.u.evict);
    }
    __real_slot_submit(fx, slot, op);
}

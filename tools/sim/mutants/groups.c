/* See groups.h. */
#include "tools/sim/mutants/groups.h"

#include "storage/memory/database.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_groups_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- commits ---- */

WRAP(bool, cluster_may_write,
     (const struct cluster *c, const struct cluster_node *n, uint64_t generation,
      const struct store_row *row))
{
    return (is == MUTANT_OWN_FENCE && row->run != 0) ||
           __real_cluster_may_write(c, n, generation, row);
}

/* Writes the row as a group of its own, and returns the outcome. */
static enum store_group_outcome write_alone(struct world *w, const struct store_request *r,
                                            struct store_row row)
{
    struct store_group group = {0};
    struct store_request alone = {.op = STORE_TRANSACT, .arena = r->arena};
    row.group = 0;
    alone.u.transact = r->u.transact;
    alone.u.transact.rows = &row;
    alone.u.transact.groups = &group;
    alone.u.transact.rows_n = alone.u.transact.groups_n = 1;
    disk_run(w, &alone);
    return (enum store_group_outcome)group.outcome;
}

/* Writes the other rows of each group that has this outcome, as SAVE would. */
static void write_rest(struct world *w, struct store_request *r, enum store_group_outcome outcome)
{
    const struct store_transact *t = &r->u.transact;
    disk_run(w, r);
    for (size_t i = 0; r->error == 0 && i < t->rows_n; i++) {
        if (t->groups[t->rows[i].group].outcome == outcome)
            write_alone(w, r, t->rows[i]);
    }
}

/* ---- doubts ---- */

/* Reports FOUND, or else LOCKED, which mutant_groups_believes turns into WRITTEN. */
static void look(struct world *w, struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    struct store_request nothing = {.op = STORE_OWNERS, .arena = r->arena};
    disk_run(w, &nothing);
    r->error = 0;
    r->server = nothing.server;
    r->timeline = nothing.timeline;
    for (const struct store_row *row = t->rows; row < t->rows + t->rows_n; row++) {
        struct store_group *g = &t->groups[row->group];
        struct store_row stored;
        bool found = disk_load(w, &row->key, r->arena, &stored) &&
                     stored.epoch == g->unless_epoch && stored.version == g->unless_version;
        g->outcome = found ? STORE_GROUP_FOUND : STORE_GROUP_LOCKED;
    }
}

static void distort_question(struct world *w, const struct store_request *r,
                             const struct store_row *row)
{
    struct store_group *g = &r->u.transact.groups[row->group];
    struct store_row stored;
    if (is == MUTANT_RESOLVE_OVERWRITES)
        g->unless_version = INT64_MAX;
    if (is == MUTANT_RESOLVE_FINDS_OWN && disk_load(w, &row->key, r->arena, &stored) &&
        stored.version > g->unless_version)
        g->unless_version = stored.version;
}

bool mutant_groups_executes(struct world *w, struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    if (t->resolves) {
        for (size_t i = 0; i < t->rows_n; i++)
            distort_question(w, r, &t->rows[i]);
        if (is == MUTANT_RESOLVE_LOOKS)
            look(w, r);
        return is == MUTANT_RESOLVE_LOOKS;
    }
    if (is == MUTANT_OUTDATED_ALONE)
        write_rest(w, r, STORE_GROUP_OUTDATED);
    else if (is == MUTANT_FENCED_ALONE)
        write_rest(w, r, STORE_GROUP_FENCED);
    else if (is == MUTANT_GROUP_CUT)
        write_rest(w, r, STORE_GROUP_LOCKED);
    else
        return false;
    return true;
}

void mutant_groups_believes(struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    for (size_t i = 0; r->op == STORE_TRANSACT && t->resolves && i < t->groups_n; i++) {
        if (is == MUTANT_RESOLVE_LOOKS && t->groups[i].outcome == STORE_GROUP_LOCKED)
            t->groups[i].outcome = STORE_GROUP_WRITTEN;
    }
}

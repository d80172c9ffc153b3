/* See pairs.h. */
#include "tools/sim/mutants/pairs.h"

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"

static bool is_pair(const struct store_request *r)
{
    return r->op == STORE_BACKUP && r->u.backup.what == STORE_BACKUP_PAIR;
}

bool mutant_pairs_is_early(const struct world *w, const struct store_request *r)
{
    return w->mutant == MUTANT_PAIR_EARLY && is_pair(r);
}

void mutant_pairs_believes(const struct run *run, struct store_request *r, bool early)
{
    const struct world *w = run->node->w;
    if (!early && !(w->mutant == MUTANT_PAIR_UNKNOWN && is_pair(r) && r->error == TROUPE_EOUTCOME))
        return;
    r->error = 0;
    r->server = peek_server(run->rt);
    r->timeline = run->timeline;
    r->u.backup.done = arena_alloc(r->arena, r->u.backup.partitions_n * sizeof(bool));
    INVARIANT(r->u.backup.done != NULL);
    for (size_t i = 0; i < r->u.backup.partitions_n; i++)
        r->u.backup.done[i] = true;
}

static void claim_at_once(struct world *w, struct store_request *r)
{
    bool impatient = r->u.claim.impatient;
    r->u.claim.impatient = true;
    disk_run(w, r);
    r->u.claim.impatient = impatient;
    for (size_t i = 0; r->error == 0 && i < r->u.claim.claimed_n; i++)
        r->u.claim.claimed[i].lost = false;
}

bool mutant_pairs_executes(struct world *w, struct store_request *r)
{
    if (w->mutant == MUTANT_CLAIM_UNWAITED && r->op == STORE_CLAIM) {
        claim_at_once(w, r);
        return true;
    }
    if (w->mutant == MUTANT_MARK_UNREAD && r->op == STORE_SAVE && r->u.save.rescue)
        r->u.save.mark_secret = 1; /* by which no mark is found */
    return false;
}

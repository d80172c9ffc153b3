/* Stores that lack a safety check. See mutants.h; what each check is for,
 * docs/internals/ownership.md. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/faults/fatal_callbacks.h"
#include "tools/sim/mutants/access.h"
#include "tools/sim/mutants/backlogs.h"
#include "tools/sim/mutants/bases.h"
#include "tools/sim/mutants/cache.h"
#include "tools/sim/mutants/combined.h"
#include "tools/sim/mutants/entries.h"
#include "tools/sim/mutants/groups.h"
#include "tools/sim/mutants/history.h"
#include "tools/sim/mutants/indexes.h"
#include "tools/sim/mutants/keeper.h"
#include "tools/sim/mutants/product.h"
#include "tools/sim/mutants/traces.h"
#include "tools/sim/mutants/trail.h"
#include "tools/sim/mutants/transactions.h"
#include "tools/sim/peek.h"

enum {
    PASSED_MAX = 64,
    JOURNAL_MAX = 4096,
    LOCK_MS_MAX = 1500, /* statements take their time: that is when checks and effects come apart */
    LOADS_MS = 3000,    /* a claim's snapshot is what is loaded for so long after it */
    TTL_MS = 5000,
    LATE_S = 20, /* an answer of a load may come so late */
};

/* What a row was before a save, or what a run has loaded. */
struct before {
    uint64_t at_ns, run_number, epoch; /* the latter two: of a load */
    bool found;
    char id[16];
    struct store_row row;
    struct arena arena;
};

struct mutant_state {
    const struct store_request
        *passed[PASSED_MAX]; /* saves whose fence was fine at their arrival */
    struct before journal[JOURNAL_MAX];
    size_t journal_n;
    struct {
        uint64_t run_number, from_ns, until_ns; /* the claim arrived, and was executed */
    } claims[PARTITIONS];
};

void mutant_open(struct world *w)
{
    mutant_product_open(w->mutant);
    mutant_trail_open(w->mutant);
    mutant_entries_open(w->mutant);
    mutant_cache_open(w->mutant);
    mutant_groups_open(w->mutant);
    mutant_transactions_open(w->mutant);
    mutant_combined_open(w->mutant);
    mutant_access_open(w->mutant);
    mutant_indexes_open(w->mutant);
    mutant_history_open(w->mutant);
    mutant_traces_open(w->mutant);
    mutant_backlogs_open(w->mutant);
    mutant_bases_open(w->mutant);
    if (w->mutant == MUTANT_NONE)
        return;
    if (w->mutant == MUTANT_EPOCH)
        store_memory_forget_timeline(w->store);
    w->mutant_state = calloc(1, sizeof *w->mutant_state);
    INVARIANT(w->mutant_state != NULL);
}

void mutant_close(struct world *w)
{
    struct mutant_state *m = w->mutant_state;
    for (size_t i = 0; m != NULL && i < m->journal_n; i++)
        arena_close(&m->journal[i].arena);
    free(m);
}

uint64_t mutant_delay_ns(struct world *w, const struct store_request *request)
{
    bool slow = (w->mutant == MUTANT_KEY_SHARE && request->op == STORE_SAVE) ||
                (w->mutant == MUTANT_ONE_SNAPSHOT && request->op == STORE_CLAIM);
    return slow ? 1 + dice_below(&w->dice, LOCK_MS_MAX * WORLD_MS) : 0;
}

/* ---- saves ---- */

static bool fence_holds(const struct world *w, const struct run *run, const struct store_save *save)
{
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct owner *owner = &w->owners[save->rows[i].key.partition_id];
        if (owner->run_number != run->number || owner->epoch != save->rows[i].epoch)
            return false;
    }
    return true;
}

/* Writes one row as its partition's owner would, unless a newer one is there. */
static bool save_row(struct world *w, const struct store_row *row)
{
    const struct owner *owner = &w->owners[row->key.partition_id];
    struct arena a;
    struct store_row stored, mine = *row;
    arena_init(&a, 0, 0);
    bool newer =
        disk_load(w, &row->key, &a, &stored) &&
        (stored.epoch != row->epoch ? stored.epoch > row->epoch : stored.version > row->version);
    if (!newer && owner->run_number != 0) {
        mine.epoch = owner->epoch;
        struct store_request save = {.op = STORE_SAVE, .arena = &a};
        save.u.save.name = w->nodes[owner->node].name;
        save.u.save.generation = owner->generation;
        save.u.save.rows = &mine;
        save.u.save.rows_n = 1;
        disk_run(w, &save);
    }
    arena_close(&a);
    return !newer;
}

static void save_unfenced(struct world *w, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    save->applied = save->skipped = save->fenced_n = 0;
    r->error = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        if (save_row(w, &save->rows[i]))
            save->applied++;
        else
            save->skipped++;
    }
}

static bool take_passed(struct mutant_state *m, const struct store_request *r)
{
    for (size_t i = 0; i < PASSED_MAX; i++) {
        if (m->passed[i] == r) {
            m->passed[i] = NULL;
            return true;
        }
    }
    return false;
}

/* Executes an owner's save with wrong bases. Returns false for any other request. */
static bool save_with_wrong_bases(struct world *w, struct store_request *r)
{
    if (r->op != STORE_SAVE || r->u.save.rescue)
        return false;
    struct store_save *save = &r->u.save;
    uint64_t *bases = arena_calloc(r->arena, save->rows_n + 1, sizeof *bases);
    INVARIANT(bases != NULL);
    for (size_t i = 0; i < save->rows_n; i++) {
        bases[i] = save->rows[i].base.version;
        save->rows[i].base.version =
            w->mutant == MUTANT_BASE_TOO_LOW && bases[i] > 0 ? bases[i] - 1 : 0;
    }
    disk_run(w, r);
    for (size_t i = 0; i < save->rows_n; i++)
        save->rows[i].base.version = bases[i];
    return true;
}

/* ---- claims and loads in one snapshot ---- */

static void write_down(struct world *w, const struct store_save *save)
{
    struct mutant_state *m = w->mutant_state;
    for (size_t i = 0; i < save->rows_n && m->journal_n < JOURNAL_MAX; i++) {
        const struct store_key *key = &save->rows[i].key;
        if (key->id.len >= sizeof m->journal[0].id)
            continue;
        struct before *b = &m->journal[m->journal_n++];
        arena_init(&b->arena, 512, 0);
        b->at_ns = w->now_ns;
        memcpy(b->id, key->id.data, key->id.len);
        b->found = disk_load(w, key, &b->arena, &b->row);
        b->row.key.partition_id = key->partition_id;
    }
}

static void load_old(struct world *w, const struct run *run, struct store_request *r)
{
    struct mutant_state *m = w->mutant_state;
    disk_run(w, r);
    for (size_t i = 0; r->error == 0 && i < r->u.load.keys_n; i++) {
        const struct store_key *key = &r->u.load.keys[i];
        uint64_t from = m->claims[key->partition_id].from_ns,
                 until = m->claims[key->partition_id].until_ns;
        if (m->claims[key->partition_id].run_number != run->number ||
            w->now_ns > until + LOADS_MS * WORLD_MS)
            continue;
        for (size_t k = 0; k < m->journal_n; k++) {
            const struct before *b = &m->journal[k];
            if (b->row.key.partition_id != key->partition_id || b->at_ns <= from ||
                b->at_ns > until || !troupe_bytes_equal(key->id, troupe_bytes_of(b->id)))
                continue;
            r->u.load.found[i] = b->found;
            r->u.load.rows[i] = b->row;
            r->u.load.rows[i].state = arena_copy(r->arena, b->row.state);
            r->u.load.rows[i].envelope = arena_copy(r->arena, b->row.envelope);
            r->u.load.rows[i].plans = arena_copy(r->arena, b->row.plans);
            break;
        }
    }
}

static struct before *loaded_before(struct world *w, const struct run *run,
                                    const struct store_key *key)
{
    struct mutant_state *m = w->mutant_state;
    for (size_t k = m->journal_n; k-- > 0;) {
        struct before *b = &m->journal[k];
        if (b->run_number == run->number && b->row.key.partition_id == key->partition_id &&
            troupe_bytes_equal(key->id, troupe_bytes_of(b->id)))
            return b;
    }
    return NULL;
}

static void note_load(struct world *w, const struct run *run, const struct store_key *key)
{
    struct mutant_state *m = w->mutant_state;
    if (m->journal_n == JOURNAL_MAX || key->id.len >= sizeof m->journal[0].id)
        return;
    struct before *b = &m->journal[m->journal_n++];
    arena_init(&b->arena, 512, 0);
    b->at_ns = w->now_ns;
    b->run_number = run->number;
    b->epoch = w->owners[key->partition_id].epoch;
    memcpy(b->id, key->id.data, key->id.len);
    b->found = disk_load(w, key, &b->arena, &b->row);
    b->row.key.partition_id = key->partition_id;
}

/* A run that asks again for what it has asked for under an earlier epoch of the partition gets that
 * answer, as if it had come only now and been believed. */
static void load_late(struct world *w, const struct run *run, struct store_request *r)
{
    disk_run(w, r);
    for (size_t i = 0; r->error == 0 && i < r->u.load.keys_n; i++) {
        const struct store_key *key = &r->u.load.keys[i];
        const struct before *b = loaded_before(w, run, key);
        bool late = b != NULL && b->epoch != w->owners[key->partition_id].epoch &&
                    w->now_ns - b->at_ns < LATE_S * WORLD_S;
        if (late) {
            r->u.load.found[i] = b->found;
            r->u.load.rows[i] = b->row;
            r->u.load.rows[i].state = arena_copy(r->arena, b->row.state);
            r->u.load.rows[i].envelope = arena_copy(r->arena, b->row.envelope);
            r->u.load.rows[i].plans = arena_copy(r->arena, b->row.plans);
        }
        note_load(w, run, key);
    }
}

static void claim_begins(struct world *w, const struct run *run, const struct store_claim *claim)
{
    struct mutant_state *m = w->mutant_state;
    for (size_t i = 0; i < claim->partition_ids_n; i++) {
        m->claims[claim->partition_ids[i]].run_number = run->number;
        m->claims[claim->partition_ids[i]].from_ns = w->now_ns;
        m->claims[claim->partition_ids[i]].until_ns = w->now_ns;
    }
}

static void claim_ends(struct world *w, const struct run *run, const struct store_claim *claim)
{
    struct mutant_state *m = w->mutant_state;
    for (size_t i = 0; i < claim->partition_ids_n; i++) {
        if (m->claims[claim->partition_ids[i]].run_number == run->number)
            m->claims[claim->partition_ids[i]].until_ns = w->now_ns;
    }
}

/* ---- evictions ---- */

/* Whether it has been watched for a TTL, the short one, whatever it was granted. */
static bool is_silent(const struct world *w, const struct store_node *node)
{
    const struct run *run = judge_find_run(w, node->name, node->generation);
    return run != NULL && node->ttl_ms > TTL_MS &&
           w->now_ns - run->renewed_ns > (uint64_t)TTL_MS * WORLD_MS;
}

/* Whoever renews also evicts whom the store's clock calls expired; or, who promises nothing, one
 * whose long lease is none to him. */
static void renew_and_evict(struct world *w, struct store_request *r)
{
    disk_run(w, r);
    for (size_t i = 0; r->error == 0 && i < r->u.renew.others_n; i++) {
        const struct store_node *other = &r->u.renew.others[i];
        bool over = w->mutant == MUTANT_PROMISE ? is_silent(w, other) : other->expired;
        if (over && store_memory_evict(w->store, other->name)) {
            world_trace(w, "the mutant evicts %s", other->name);
            judge_ended(w, other->name, other->generation);
        }
    }
}

/* ---- answers ---- */

void mutant_believes(const struct run *run, struct store_request *r)
{
    if (r->op == STORE_RENEW)
        peek_forget_jump(run->rt, node_time(run->node));
    for (size_t i = 0; r->op == STORE_OWNERS && i < r->u.owners.nodes_n; i++) {
        struct store_node *row = &r->u.owners.nodes[i];
        if (row->generation == run->generation && strcmp(row->name, run->node->name) == 0)
            row->state = STORE_NODE_ACTIVE;
    }
}

/* ---- */

void mutant_arrives(struct world *w, struct run *run, struct store_request *r)
{
    struct mutant_state *m = w->mutant_state;
    if (w->mutant == MUTANT_KEY_SHARE && r->op == STORE_SAVE && fence_holds(w, run, &r->u.save)) {
        for (size_t i = 0; i < PASSED_MAX; i++) {
            if (m->passed[i] == NULL) {
                m->passed[i] = r;
                return;
            }
        }
    }
    if (w->mutant == MUTANT_ONE_SNAPSHOT && r->op == STORE_CLAIM)
        claim_begins(w, run, &r->u.claim);
}

/* Without a word of how the run before has died, or with that a while later. Whether it was done.
 */
static bool register_quietly(struct world *w, struct store_request *r)
{
    if (r->op != STORE_REGISTER || r->u.reg.former == NULL)
        return false;
    const struct store_death *former = r->u.reg.former;
    r->u.reg.former = NULL;
    disk_run(w, r);
    r->u.reg.former = former; /* as far as anybody knows */
    if (w->mutant == MUTANT_BLAME_LATE && r->error == 0)
        traps_tell_late(w, r);
    return true;
}

/* Of half of the rows the plans stay as they were. */
static void save_apart(struct world *w, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    struct arena a;
    arena_init(&a, 0, 0);
    struct troupe_bytes *own = arena_calloc(&a, save->rows_n + 1, sizeof *own);
    void **data = arena_calloc(&a, save->rows_n + 1, sizeof *data); /* the store may sort them */
    INVARIANT(own != NULL && data != NULL);
    for (size_t i = 0; i < save->rows_n; i++) {
        struct store_row stored, *row = &save->rows[i];
        own[i] = row->plans;
        data[i] = row->data;
        if (dice_below(&w->dice, 2) == 0 && disk_load(w, &row->key, &a, &stored))
            row->plans = stored.plans;
    }
    disk_run(w, r);
    for (size_t i = 0; i < save->rows_n; i++) {
        for (size_t k = 0; k < save->rows_n; k++) {
            if (save->rows[k].data == data[i])
                save->rows[k].plans = own[i];
        }
    }
    arena_close(&a);
}

/* The judge still sees the claim as it was asked for. */
static void claim_at_once(struct world *w, struct store_request *r)
{
    bool impatient = r->u.claim.impatient;
    r->u.claim.impatient = true;
    disk_run(w, r);
    r->u.claim.impatient = impatient;
}

bool mutant_executes(struct world *w, struct run *run, struct store_request *r)
{
    if (mutant_indexes_executes(w, r))
        return true;
    if (r->op == STORE_TRANSACT)
        return mutant_groups_executes(w, r);
    switch (w->mutant) {
    case MUTANT_WIPED_WINDOW:
        for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++) {
            if (r->u.save.rows[i].deleted)
                r->u.save.rows[i].envelope = troupe_bytes(NULL, 0);
        }
        return false;
    case MUTANT_BLAME_UNTOLD:
    case MUTANT_BLAME_LATE:
        return register_quietly(w, r);
    case MUTANT_BLAME_UNREAD:
        if (r->op != STORE_LOAD)
            return false;
        disk_run(w, r);
        r->u.load.blames = NULL;
        return true;
    case MUTANT_PLANS_APART:
        if (r->op == STORE_SAVE)
            save_apart(w, r);
        return r->op == STORE_SAVE;
    case MUTANT_NO_FENCE:
        if (r->op == STORE_SAVE)
            save_unfenced(w, r);
        return r->op == STORE_SAVE;
    case MUTANT_SAVE_NO_BASE:
    case MUTANT_BASE_TOO_LOW:
        return save_with_wrong_bases(w, r);
    case MUTANT_KEY_SHARE:
        if (r->op != STORE_SAVE || !take_passed(w->mutant_state, r))
            return false;
        save_unfenced(w, r);
        return true;
    case MUTANT_ONE_SNAPSHOT:
        if (r->op == STORE_CLAIM)
            claim_ends(w, run, &r->u.claim);
        if (r->op == STORE_SAVE)
            write_down(w, &r->u.save);
        if (r->op == STORE_LOAD)
            load_old(w, run, r);
        return r->op == STORE_LOAD;
    case MUTANT_LATE_LOAD:
        if (r->op == STORE_LOAD)
            load_late(w, run, r);
        return r->op == STORE_LOAD;
    case MUTANT_STORE_CLOCK:
    case MUTANT_PROMISE:
        if (r->op == STORE_RENEW)
            renew_and_evict(w, r);
        return r->op == STORE_RENEW;
    case MUTANT_SKIPPED_APPLIES:
        mutant_entries_execute(w, r);
        return true;
    case MUTANT_TAKE_UNCHECKED:
    case MUTANT_TAKE_UNFENCED:
    case MUTANT_BACK_UNSAVED:
    case MUTANT_BACK_BEHIND:
        return mutant_keeper_executes(w, r);
    case MUTANT_HOLD_IGNORED:
        if (r->op == STORE_CLAIM)
            claim_at_once(w, r);
        return r->op == STORE_CLAIM;
    default:
        return false;
    }
}

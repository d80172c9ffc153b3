/* What must be true at every step. The judge sees each request take effect in the store, and each
 * answer leave a node, at the very instant. */
#include "tools/sim/judge.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/commits.h"
#include "tools/sim/faults/deposed.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/faults/trails.h"
#include "tools/sim/journals/journals.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"
#include "tools/sim/tasks/tasks.h"
#include "tools/sim/wallets/wallets.h"
#include "tools/sim/workers/processes.h"
#include "tools/sim/workers/script.h"
#include "tools/sim/workloads/callers.h"

enum {
    HANDOVER_MS_MAX = 12000,
    QUIET_MS = 1500, /* without a renewal: then a proof may be believed */
    DOUBT_MS = 3000,
    LACKS_MS = 100, /* what is on its way to a node when it says that it takes none */
};

/* ---- runs ---- */

struct run *judge_find_run(const struct world *w, const char *name, uint64_t generation)
{
    for (struct run *run = w->runs; run != NULL; run = run->next) {
        if (run->generation == generation && strcmp(run->node->name, name) == 0)
            return run;
    }
    return NULL;
}

void judge_ended(struct world *w, const char *name, uint64_t generation)
{
    struct run *run = judge_find_run(w, name, generation);
    if (run != NULL)
        run->ended = true;
}

/* Whatever the proofs say: who renews keeps its name, and its lease. */
static void judge_theft(struct world *w, const struct run *thief, struct run *victim)
{
    bool doubt = w->store_doubt_ns != 0 && w->now_ns - w->store_doubt_ns < DOUBT_MS * WORLD_MS;
    if (victim == NULL || victim == thief || victim->dead || victim->ended)
        return;
    if (doubt || w->now_ns - victim->renewed_ns >= QUIET_MS * WORLD_MS) {
        w->lease_stolen |= w->wrong_proofs;
        victim->robbed = w->wrong_proofs; /* the node may answer until its lease ends
                                                     (docs/internals/ownership.md) */
        return;
    }
    world_fail(w,
               "%s takes the name or the lease of %s (run %" PRIu64 "), which renewed %" PRIu64
               " ms ago",
               thief->node->client, victim->node->client, victim->number,
               (w->now_ns - victim->renewed_ns) / WORLD_MS);
}

static void registered(struct world *w, struct run *run, const struct store_register *reg)
{
    uint32_t name = node_name(run->node);
    uint64_t *latest = &w->generations[name], *max = &w->generations_max[name];
    if (run->generation == reg->generation)
        return;
    if (reg->generation <= *max)
        world_fail(w, "%s registers as generation %" PRIu64 " after %" PRIu64, run->node->client,
                   reg->generation, *max);
    struct run *last = judge_find_run(w, run->node->name, *latest);
    judge_theft(w, run, last);
    if (*latest != 0 && last != NULL && !last->ended)
        last->succeeded = last->node == run->node;
    run->generations_n++;
    judge_ended(w, run->node->name, *latest);
    *latest = *max = reg->generation;
    run->generation = reg->generation;
    run->ended = false;
    world_trace(w, "%s is %s, generation %" PRIu64, run->node->client, run->node->name,
                reg->generation);
}

/* ---- owners ---- */

static void may_lose(struct world *w, struct owner *owner)
{
    owner->claims_ns[owner->claims_n++ % CLAIMS_KEPT] = w->now_ns;
}

/* It was handed over, and its owner may not have it: something was wrong with one of the two, or
 * with what is between them, from when the handover may have begun. Then the owner may have let go
 * of what it was sent, before the store moved it; or it lost its lease before it was told. */
static bool may_not_have_come(const struct world *w, const struct owner *owner)
{
    if (owner->given_by == 0 || group_is_on(w, GROUP_TRAIL)) /* with a trail, it was saved first */
        return false;
    const struct node *from = &w->nodes[owner->giver], *to = &w->nodes[owner->node];
    uint64_t begun_ns = owner->since_ns - HANDOVER_MS_MAX * WORLD_MS;
    return from->run == NULL || from->run->number != owner->given_by ||
           from->paused_until_ns >= begun_ns || to->paused_until_ns >= begun_ns ||
           w->network_bad_ns >= begun_ns || w->network_is_bad || w->break_per_mille > 0;
}

/* A node asks for what the store says is its own already: it does not know, or it tries again. That
 * it was handed over, its giver should have told, with everything in it. */
static void claimed_again(struct world *w, const struct run *run, const struct store_claimed *c)
{
    struct owner *owner = &w->owners[c->partition_id];
    if (owner->run_number != run->number)
        world_fail(w, "partition %u is said to be %s's already", c->partition_id,
                   run->node->client);
    if (excuse_if(w, EXCUSE_HANDOVER, may_not_have_come(w, owner)))
        may_lose(w, owner);
    failover_claimed_again(w, run, c->partition_id);
}

static struct run *find_owner(const struct world *w, const struct owner *owner)
{
    struct run *run = w->runs;
    while (run != NULL && run->number != owner->run_number)
        run = run->next;
    return run;
}

/* Returns whether the run agreed to the handover before it lacked a kind. The giver repeats a
 * handover whose commit a failover has lost. */
static bool has_accepted(struct world *w, const struct run *run, uint32_t partition_id)
{
    uint64_t on = run->accepted_on[partition_id];
    return run->accepted[partition_id] ||
           excuse_if(w, EXCUSE_OLD_OWNER, on != 0 && on <= w->timeline);
}

/* claim: NULL if it is a transfer. */
static void change_owner(struct world *w, const struct store_claimed *c, struct run *run,
                         const struct store_claim *claim)
{
    uint32_t partition_id = c->partition_id;
    uint64_t epoch = c->epoch;
    bool anew = claim != NULL;
    struct owner *owner = &w->owners[partition_id];
    if (epoch <= owner->epoch_max)
        world_fail(w, "partition %u gets epoch %" PRIu64 ", and had %" PRIu64 " before",
                   partition_id, epoch, owner->epoch_max);
    /* A node gives away again the partitions that an earlier run of it has left, and those whose
     * giver has died during the handover: only a claim tells it whether these are its own. A
     * handover that it has agreed to cannot be called off, however late the store commits it; nor
     * can a claim that it has sent. */
    bool agreed = anew ? run->asked_ns <= run->lacks_ns : has_accepted(w, run, partition_id);
    run->accepted[partition_id] = false;
    run->accepted_on[partition_id] = agreed && !anew ? w->timeline + 1 : 0;
    if (run->lacks_ns != 0 && !agreed && owner->node != run->node->index &&
        !peek_is_orphan(run->rt, partition_id) && w->now_ns - run->lacks_ns > LACKS_MS * WORLD_MS)
        world_fail(w,
                   "%s takes partition %u, and has said %" PRIu64
                   " ms ago that it takes none, for want of a kind",
                   run->node->client, partition_id, (w->now_ns - run->lacks_ns) / WORLD_MS);
    if (w->trace_all)
        world_trace(w, "partition %u: from n%u (run %" PRIu64 ") to n%u (run %" PRIu64 ") %s",
                    partition_id, owner->node, owner->run_number, run->node->index, run->number,
                    anew ? "by a claim" : "by a transfer");
    /* What it had itself, it has kept. */
    bool had = (owner->undone ? owner->waiter : owner->run_number) == run->number &&
               !excuse_if(w, EXCUSE_HANDOVER, may_not_have_come(w, owner));
    bool loses =
        anew && promises_claimed(w, find_owner(w, owner), claim, c, had) && owner->epoch > 0;
    if (!anew)
        promises_moved(w, partition_id);
    if (loses)
        may_lose(w, owner);
    if (w->callers != NULL)
        callers_moved(w, partition_id, run->node->index, anew, loses);
    if (anew)
        failover_claimed(w, run, partition_id);
    owner->before[owner->before_n % OWNERS_BEFORE].run_number = owner->run_number;
    owner->before[owner->before_n++ % OWNERS_BEFORE].until_ns = w->now_ns;
    if (owner->run_number == run->number)
        run->reclaimed_ns = w->now_ns;
    owner->waiter = 0;
    owner->undone = false;
    owner->unheard = 0;
    if (owner->displaced == run->number)
        owner->displaced = 0;
    owner->epoch_max = epoch;
    owner->given_by = anew ? 0 : owner->run_number;
    owner->giver = owner->node;
    owner->since_ns = w->now_ns;
    owner->since_wall_ms = node_time(run->node).wall_ms;
    owner->epoch = epoch;
    owner->node = run->node->index;
    owner->run_number = run->number;
    owner->generation = run->generation;
}

static void claimed(struct world *w, struct run *run, const struct store_claim *claim)
{
    uint64_t n = 0;
    for (size_t i = 0; i < claim->claimed_n; i++) {
        const struct store_claimed *c = &claim->claimed[i];
        if (c->epoch != c->epoch_prev) {
            change_owner(w, c, run, claim);
            n++;
        } else {
            claimed_again(w, run, c);
        }
    }
    w->stats.claims += n;
    if (n > 0)
        world_trace(w, "%s claims %" PRIu64 " partitions", run->node->client, n);
}

static void transferred(struct world *w, const struct store_transfer *t)
{
    struct run *to = judge_find_run(w, t->to, t->to_generation);
    uint64_t n = 0;
    for (size_t i = 0; i < t->moved_n; i++) {
        if (t->moved[i].epoch == w->owners[t->moved[i].partition_id].epoch)
            continue;
        INVARIANT(to != NULL);
        const struct store_claimed moved = {.partition_id = t->moved[i].partition_id,
                                            .epoch = t->moved[i].epoch};
        change_owner(w, &moved, to, NULL);
        n++;
    }
    w->stats.transfers += n;
    w->handed_off_ns = n > 0 ? w->now_ns : w->handed_off_ns;
    if (n > 0)
        world_trace(w, "%s gives %" PRIu64 " partitions to %s", t->name, n, t->to);
}

/* ---- rows ---- */

/* Reads what the store has in place of the request's rows. */
static void load_rows(struct world *w, const struct store_request *r, struct judge_rows *rows)
{
    size_t n;
    const struct store_row *sent = disk_rows(r, &n);
    arena_reset(&rows->arena);
    struct store_key *keys = arena_alloc(&rows->arena, n * sizeof *keys);
    INVARIANT(keys != NULL);
    for (size_t i = 0; i < n; i++)
        keys[i] = sent[i].key;
    rows->load = (struct store_request){.op = STORE_LOAD, .arena = &rows->arena};
    rows->load.u.load.keys = keys;
    rows->load.u.load.keys_n = n;
    disk_run(w, &rows->load);
    INVARIANT(rows->load.error == 0);
}

static bool continues(struct troupe_bytes old, struct troupe_bytes new)
{
    return old.len <= new.len && (old.len == 0 || memcmp(old.data, new.data, old.len) == 0);
}

static void judge_row(struct world *w, const struct run *run, const struct store_key *key,
                      const struct store_row *old, const struct store_row *new)
{
    bool down = new->epoch < old->epoch || (new->epoch == old->epoch &&new->version < old->version);
    if (down)
        world_fail(w,
                   "%.*s/%.*s: version %" PRIu64 " of epoch %" PRIu64 " by %s comes after %" PRIu64
                   " of %" PRIu64,
                   (int)key->kind.len, (const char *)key->kind.data, (int)key->id.len,
                   (const char *)key->id.data, new->version, new->epoch, run->node->client,
                   old->version, old->epoch);
    else if (w->callers == NULL && troupe_bytes_equal(key->kind, troupe_bytes_of("ledger")) &&
             !continues(processes_decode(w, key->kind, old->state),
                        processes_decode(w, key->kind, new->state)))
        world_fail(w,
                   "ledger/%.*s (partition %u): what %s (run %" PRIu64
                   ") saves forgets what was committed before",
                   (int)key->id.len, (const char *)key->id.data, key->partition_id,
                   run->node->client, run->number);
}

/* Fails the scenario if a scripted handler has seen a broken promise. */
static void judge_complaint(struct world *w, const struct store_key *key,
                            const struct store_row *row)
{
    struct troupe_bytes text = script_complaint(row->state);
    if (w->processes != NULL && text.len > 0)
        world_fail(w, "%.*s/%.*s: %.*s", (int)key->kind.len, (const char *)key->kind.data,
                   (int)key->id.len, (const char *)key->id.data, (int)text.len,
                   (const char *)text.data);
}

static uint64_t last_token(struct troupe_bytes state)
{
    uint64_t token = 0;
    if (state.len >= sizeof token)
        memcpy(&token, state.data + state.len - sizeof token, sizeof token);
    return token;
}

static void saved(struct world *w, const struct run *run, const struct store_save *save)
{
    struct judge_rows *before = &w->judge->before, *after = &w->judge->after;
    for (size_t i = 0; w->trace_all && i < save->rows_n; i++) {
        const struct store_row *row = &after->load.u.load.rows[i];
        world_trace(w,
                    "%s saves partition %u %.*s version %" PRIu64 ", %zu bytes ending %" PRIu64
                    ": now %" PRIu64 " of %" PRIu64 ", %zu bytes",
                    run->node->client, save->rows[i].key.partition_id,
                    (int)save->rows[i].key.id.len, (const char *)save->rows[i].key.id.data,
                    save->rows[i].version, save->rows[i].state.len, last_token(save->rows[i].state),
                    row->version, row->epoch, row->state.len);
    }
    /* The store may have sorted the rows: they are found again by their place in memory. */
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i], *now = &after->load.u.load.rows[i];
        for (size_t k = 0; k < before->load.u.load.keys_n; k++) {
            const struct store_key *key = &before->load.u.load.keys[k];
            if (key->id.data == row->key.id.data && before->load.u.load.found[k])
                judge_row(w, run, key, &before->load.u.load.rows[k], now);
        }
        judge_complaint(w, &row->key, now);
        struct owner *owner = &w->owners[row->key.partition_id];
        if (row->epoch == owner->epoch) /* it knows that it has been given it */
            owner->given_by = 0;
        if (w->callers != NULL)
            known_saved(w, &row->key, now);
        failover_saved(w, run, &row->key, now,
                       now->epoch == row->epoch && now->version == row->version, save->rescue);
    }
    for (size_t i = 0; i < save->fenced_n && !save->rescue; i++)
        failover_fenced(w, run, save->fenced[i]);
}

/* ---- groups of rows ---- */

static bool has_numbers_of(const struct store_load *load, size_t i, const struct store_row *row)
{
    return load->found[i] && load->rows[i].epoch == row->epoch &&
           load->rows[i].version == row->version;
}

/* A row may be in another run's name, which must own the partition. No failover excuses this. */
static void judge_grouped_row(struct world *w, const struct run *run,
                              const struct store_transact *t, size_t i)
{
    const struct store_load *before = &w->judge->before.load.u.load;
    const struct store_load *after = &w->judge->after.load.u.load;
    const struct store_row *row = &t->rows[i];
    const struct store_run *named = &t->runs[row->run];
    const struct owner *owner = &w->owners[row->key.partition_id];
    bool written = t->groups[row->group].outcome == STORE_GROUP_WRITTEN;
    bool is_there = has_numbers_of(after, i, row);
    const char *flaw = NULL;
    if (w->trace_all)
        world_trace(
            w, "%s %s %.*s version %" PRIu64 " of epoch %" PRIu64 " for %s in group %u: outcome %u",
            run->node->client, t->resolves ? "resolves" : "commits", (int)row->key.id.len,
            (const char *)row->key.id.data, row->version, row->epoch, named->name, row->group,
            t->groups[row->group].outcome);
    if (written ? !is_there : is_there && !has_numbers_of(before, i, row))
        flaw = "does not share the outcome of its group";
    else if (written && (owner->epoch != row->epoch || owner->generation != named->generation ||
                         strcmp(w->nodes[owner->node].name, named->name) != 0))
        flaw = "is written in the name of a run that does not own it";
    if (flaw != NULL)
        world_fail(w, "%.*s/%.*s %s", (int)row->key.kind.len, (const char *)row->key.kind.data,
                   (int)row->key.id.len, (const char *)row->key.id.data, flaw);
    if (before->found[i])
        judge_row(w, run, &row->key, &before->rows[i], &after->rows[i]);
}

const struct store_row *judge_own_fenced_row(const struct store_transact *t, size_t group)
{
    const struct store_group *g = &t->groups[group];
    bool own = g->outcome == STORE_GROUP_FENCED && t->rows[g->culprit].run == 0;
    return own ? &t->rows[g->culprit] : NULL;
}

static void transacted(struct world *w, const struct run *run, const struct store_transact *t)
{
    for (size_t i = 0; i < t->rows_n; i++) {
        judge_grouped_row(w, run, t, i);
        if (w->callers != NULL)
            known_saved(w, &t->rows[i].key, &w->judge->after.load.u.load.rows[i]);
    }
    for (size_t i = 0; i < t->groups_n; i++) {
        const struct store_row *fenced = judge_own_fenced_row(t, i);
        if (fenced != NULL)
            failover_fenced(w, run, fenced->key.partition_id);
        w->stats.resolved += t->resolves;
        w->stats.found += t->groups[i].outcome == STORE_GROUP_FOUND;
    }
}

/* ---- */

void judge_open(struct world *w)
{
    w->judge = calloc(1, sizeof *w->judge);
    INVARIANT(w->judge != NULL);
    arena_init(&w->judge->before.arena, 16 << 10, 0);
    arena_init(&w->judge->after.arena, 16 << 10, 0);
}

void judge_close(struct world *w)
{
    arena_close(&w->judge->before.arena);
    arena_close(&w->judge->after.arena);
    free(w->judge);
}

void judge_before(struct world *w, struct run *run, const struct store_request *r)
{
    (void)run;
    if (r->op == STORE_SAVE || r->op == STORE_TRANSACT)
        load_rows(w, r, &w->judge->before);
    if (r->op == STORE_SAVE)
        journals_saving(w, &r->u.save);
}

void judge_after(struct world *w, struct run *run, const struct store_request *r)
{
    if (r->error != 0)
        return;
    if (r->op == STORE_REGISTER || r->op == STORE_RENEW)
        run->renewed_ns = w->now_ns;
    switch (r->op) {
    case STORE_REGISTER:
        registered(w, run, &r->u.reg);
        break;
    case STORE_RENEW:
        failover_acted(w, run, r->u.renew.generation);
        break;
    case STORE_LOAD:
        failover_loaded(w, run, &r->u.load);
        break;
    case STORE_LEAVE:
        run->left = true;
        judge_ended(w, r->u.leave.name, r->u.leave.generation);
        break;
    case STORE_CLAIM:
        failover_acted(w, run, r->u.claim.generation);
        claimed(w, run, &r->u.claim);
        break;
    case STORE_SAVE:
        load_rows(w, r, &w->judge->after);
        saved(w, run, &r->u.save);
        break;
    case STORE_TRANSACT:
        load_rows(w, r, &w->judge->after);
        transacted(w, run, &r->u.transact);
        break;
    case STORE_EVICT:
        failover_acted(w, run, r->u.evict.generation);
        if (!r->u.evict.evicted)
            break;
        world_trace(w, "%s evicts %s", run->node->client, r->u.evict.target);
        w->stats.evictions++;
        if (r->u.evict.why == STORE_EVICT_GONE)
            judge_theft(w, run, judge_find_run(w, r->u.evict.target, r->u.evict.target_generation));
        judge_ended(w, r->u.evict.target, r->u.evict.target_generation);
        break;
    case STORE_TRANSFER:
        failover_acted(w, run, r->u.transfer.generation);
        transferred(w, &r->u.transfer);
        break;
    default:
        break;
    }
    commits_executed(run, r);
    records_committed(w, r);
    promises_committed(w, r);
    projects_committed(w, r);
    journals_committed(w, r);
    wallets_committed(w, r);
    combined_committed(w, run, r);
    trails_committed(run, r);
}

/* ---- answers ---- */

static bool is_an_entity(const struct rpc_call *call)
{
    return call->kind.len > 0 && call->kind.data[0] != '$';
}

static bool had_since(const struct owner *owner, const struct run *run, uint64_t since_ns)
{
    if (owner->run_number == run->number)
        return true;
    for (uint32_t i = 0; i < OWNERS_BEFORE; i++) {
        if (owner->before[i].run_number == run->number && owner->before[i].until_ns >= since_ns)
            return true;
    }
    return false;
}

void judge_executed(struct run *run, const struct runtime_request *request, uint64_t since_ns)
{
    struct world *w = run->node->w;
    size_t n = request->executed ? request->reply.results_n : 0;
    for (size_t i = 0; i < n; i++) {
        const struct rpc_call *call = &request->rpc->calls[i];
        const struct rpc_result *result = &request->reply.results[i];
        if (!is_an_entity(call) || result->status != TROUPE_OK || !peek_executed(request, i))
            continue;
        uint32_t partition_id = name_partition(name_hash(call->kind, call->id), PARTITION_BITS);
        const struct owner *owner = &w->owners[partition_id];
        const struct store_key key = {
            .partition_id = partition_id, .kind = call->kind, .id = call->id};
        bool owns = owner->run_number == run->number && !run->ended;
        promises_made(run, &key, result, owns && (n == 1 || owner->since_ns < since_ns));
        if (owns) {
            clients_told(w, request->rpc->client, &key, run->number);
            commits_answered(run, &key);
            journals_answered(run, &key);
            continue;
        }
        if (excuse_if(w, EXCUSE_CLONE, run->robbed) ||
            excuse_if(w, EXCUSE_OLD_OWNER,
                      failover_admits(w, run, partition_id, request->rpc->client)))
            continue;
        /* The answers of a batch leave together, with the last of them. A transaction does not keep
         * an entity locked that it only reads, so that entity can move before the answer. */
        bool may_be_late = n > 1 || peek_is_read_by_transaction(run->rt, call);
        if (may_be_late && (!run->ended || run->left) && had_since(owner, run, since_ns)) {
            /* The old primary alone may have committed the batch. */
            if (excuse_if(w, EXCUSE_OLD_OWNER, run->timeline < w->timeline && deposed_lives(w)))
                clients_overlap(w, request->rpc->client);
            continue;
        }
        world_fail(w,
                   "%s (run %" PRIu64 ") answers for %.*s/%.*s, but the store has partition %u as "
                   "that of %s (run %" PRIu64 ")%s",
                   run->node->client, run->number, (int)call->kind.len,
                   (const char *)call->kind.data, (int)call->id.len, (const char *)call->id.data,
                   partition_id, w->nodes[owner->node].client, owner->run_number,
                   run->ended ? ", and its lease has ended" : "");
    }
}

/* ---- histories ---- */

/* In their order, with those that are there already; false: there is no room for all. */
static bool add_loss(struct history *h, uint64_t at_ns)
{
    uint32_t at = h->losses_n;
    if (at == HISTORY_LOSSES_MAX)
        return false;
    for (; at > 0 && h->losses[at - 1].at_ns > at_ns; at--)
        h->losses[at] = h->losses[at - 1];
    h->losses[at] = (struct history_loss){.at_ns = at_ns};
    h->losses_n++;
    return true;
}

void judge_key(struct world *w, struct key *key)
{
    const struct owner *owner = &w->owners[key->partition_id];
    struct history *h = &key->history;
    uint64_t kept = owner->claims_n < CLAIMS_KEPT ? owner->claims_n : CLAIMS_KEPT;
    for (uint64_t i = owner->claims_n - kept; i < owner->claims_n; i++) {
        uint64_t at = owner->claims_ns[i % CLAIMS_KEPT];
        if (excuse_if(w, EXCUSE_TAKEOVER, at > key->born_ns) && !add_loss(h, at))
            break;
    }
    w->stats.keys++;
    w->stats.losses += h->losses_n;
    if (h->losses_n == HISTORY_LOSSES_MAX) { /* some are not known: no verdict */
        w->stats.undecided++;
        return;
    }
    switch (history_judge(h)) {
    case HISTORY_EXPLAINED:
        break;
    case HISTORY_UNDECIDED:
        w->stats.undecided++;
        break;
    case HISTORY_IMPOSSIBLE:
        if (!w->failed)
            w->failed_history = *h;
        world_fail(w, "ledger/%s (partition %u): no order of its calls explains their answers",
                   key->id, key->partition_id);
    }
}

/* Accounts for the losses of a database failover (docs/internals/ownership.md, "Database
 * failover"). The standby is an older copy: commits, claims, moves, evictions and registrations
 * since then are gone, and the judge's books go back with them.
 *
 * A ledger or venue whose row goes back is *behind*. Its history gets a loss (history.h) whenever a
 * run loads that row, or saves another state over it. commits.h checks what the nodes do.
 *
 * Who owned a partition until the failover does not know that it does no longer, until it has heard
 * of the failover: it may go on answering for so long, for a lease at most from when the store is
 * back. If the
 * copy has the partition as another's, who may be active, these answers count for nothing. Nor do
 * those that it gave before, if the other has not heard that it was deposed: that one goes on from
 * what it has in memory. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "gigbook.pb-c.h"
#include "tools/sim/faults/deposed.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"
#include "tools/sim/workers/processes.h"

enum { WATCHES_MAX = KEYS_N + VENUES_N, LEASE_MS = 5000 };

/* A row on both sides of the failover. */
struct side {
    struct store_key key;
    struct watch *watch;
    char id[16];
    bool found;
    struct store_row row;
};

struct standby {
    uint64_t kept_ns;
    uint64_t runs_made; /* those that started later are not known to it */
    uint64_t generations[NODES_MAX];
    struct owner owners[PARTITIONS];
    bool had_lease[PARTITIONS]; /* their owners, until the failover */
    struct arena arena;         /* of the rows before */
    struct side sides[WATCHES_MAX];
    size_t sides_n;
};

void failover_open(struct world *w)
{
    w->standby = calloc(1, sizeof *w->standby);
    INVARIANT(w->standby != NULL);
    arena_init(&w->standby->arena, 4 << 10, 0);
    for (uint32_t i = 0; i < VENUES_N; i++) {
        char id[2] = {(char)('0' + i), '\0'};
        w->venues[i].partition_id = name_partition(
            name_hash(troupe_bytes_of("venue"), troupe_bytes_of(id)), PARTITION_BITS);
    }
}

void failover_forget(struct watch *watch)
{
    free(watch->lost);
    watch->lost = NULL;
    watch->behind = false;
}

void failover_close(struct world *w)
{
    for (size_t i = 0; i < VENUES_N; i++)
        failover_forget(&w->venues[i]);
    arena_close(&w->standby->arena);
    free(w->standby);
}

/* ---- runs ---- */

static struct run *find_run(const struct world *w, uint64_t number)
{
    struct run *run = w->runs;
    while (run != NULL && run->number != number)
        run = run->next;
    return run;
}

/* By the store's word: it may own something. */
static bool is_active(const struct world *w, uint64_t number)
{
    const struct run *run = find_run(w, number);
    return run != NULL && run->generation != 0 && !run->ended;
}

/* The run that has lost a partition can claim it again, and keep what it has in memory: the copy
 * has it as nobody's, or as that of an earlier run of the node, which is gone. */
static bool can_repeat(const struct world *w, const struct run *run, uint64_t kept_number)
{
    const struct run *kept = find_run(w, kept_number);
    return kept == NULL ||
           (!is_active(w, kept_number) && strcmp(kept->node->name, run->node->name) == 0);
}

void failover_acted(struct world *w, const struct run *run, uint64_t generation)
{
    if (generation != run->generation)
        world_fail(
            w, "%s (run %" PRIu64 ") acts as generation %" PRIu64 ", which is not it but %" PRIu64,
            run->node->client, run->number, generation, run->generation);
}

/* ---- rows ---- */

struct watch *failover_watch(struct world *w, const struct store_key *key)
{
    if (w->callers != NULL) /* an author's kinds may have the same names */
        return NULL;
    if (troupe_bytes_equal(key->kind, troupe_bytes_of("ledger"))) {
        for (uint32_t i = 0; i < KEYS_N; i++) {
            if (troupe_bytes_equal(key->id, troupe_bytes_of(w->keys[i]->id)))
                return &w->keys[i]->watch;
        }
    } else if (troupe_bytes_equal(key->kind, troupe_bytes_of("venue")) && key->id.len == 1 &&
               key->id.data[0] < '0' + VENUES_N) {
        return &w->venues[key->id.data[0] - '0'];
    }
    return NULL;
}

static struct key *key_of(struct world *w, const struct watch *watch)
{
    for (uint32_t i = 0; i < KEYS_N; i++) {
        if (&w->keys[i]->watch == watch)
            return w->keys[i];
    }
    return NULL;
}

static void put_side(struct standby *s, const char *kind, const char *id, struct watch *watch)
{
    struct side *side = &s->sides[s->sides_n++];
    snprintf(side->id, sizeof side->id, "%s", id);
    side->key.kind = troupe_bytes_of(kind);
    side->key.id = troupe_bytes_of(side->id);
    side->key.partition_id = watch->partition_id;
    side->watch = watch;
}

/* ---- losses ---- */

/* Bookings that the venue does not have any more. */
static void lose_bookings(struct world *w, uint32_t venue, bool found, struct troupe_bytes state)
{
    Gigbook__VenueState *v =
        found ? gigbook__venue_state__unpack(NULL, state.len, state.data) : NULL;
    if (!found)
        w->created_ns[venue] = 0;
    w->venues[venue].lost_ns = w->now_ns;
    for (uint32_t slot = 0; slot < SLOTS_N; slot++) {
        struct booking *b = &w->bookings[venue][slot];
        char reference[16];
        bool kept = b->reference == 0;
        snprintf(reference, sizeof reference, "r%u", b->reference);
        for (size_t i = 0; v != NULL && i < v->n_slots && !kept; i++)
            kept = v->slots[i]->booking != NULL &&
                   strcmp(v->slots[i]->booking->reference, reference) == 0;
        if (!kept)
            *b = (struct booking){0};
    }
    if (v != NULL)
        gigbook__venue_state__free_unpacked(v, NULL);
}

/* Returns the tokens of a ledger's row. */
static struct troupe_bytes tokens_of(const struct world *w, struct troupe_bytes state)
{
    return processes_decode(w, troupe_bytes_of("ledger"), state);
}

static void lose_commits(struct world *w, struct watch *watch, bool found,
                         const struct store_row *row)
{
    INVARIANT(watch != NULL);
    struct key *key = key_of(w, watch);
    w->stats.commits_lost++;
    excuse_if(w, EXCUSE_COMMITS, true);
    if (key == NULL) {
        lose_bookings(w, (uint32_t)(watch - w->venues), found, row->state);
        return;
    }
    struct history *h = &key->history;
    if (h->losses_n == HISTORY_LOSSES_MAX)
        return; /* judge_key sees that there were too many */
    h->losses[h->losses_n++] = (struct history_loss){
        .at_ns = w->now_ns,
        .of_commits = true,
        .kept = found ? (uint32_t)(tokens_of(w, row->state).len / sizeof(uint64_t)) : 0};
}

/* ---- going back ---- */

void failover_keep(struct world *w)
{
    struct standby *s = w->standby;
    s->kept_ns = w->now_ns;
    s->runs_made = w->runs_made;
    memcpy(s->generations, w->generations, sizeof s->generations);
    memcpy(s->owners, w->owners, sizeof s->owners);
    for (struct run *run = w->runs; run != NULL; run = run->next) {
        run->kept.generation = run->generation;
        run->kept.ended = run->ended;
    }
}

uint64_t failover_kept_ns(const struct world *w)
{
    return w->standby->kept_ns;
}

void failover_begins(struct world *w)
{
    struct standby *s = w->standby;
    char id[16];
    arena_reset(&s->arena);
    s->sides_n = 0;
    for (uint32_t i = 0; i < KEYS_N; i++)
        put_side(s, "ledger", w->keys[i]->id, &w->keys[i]->watch);
    for (uint32_t i = 0; i < VENUES_N; i++) {
        snprintf(id, sizeof id, "%u", i);
        put_side(s, "venue", id, &w->venues[i]);
    }
    for (size_t i = 0; i < s->sides_n; i++)
        s->sides[i].found = disk_load(w, &s->sides[i].key, &s->arena, &s->sides[i].row);
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        const struct run *run = find_run(w, w->owners[partition_id].run_number);
        s->had_lease[partition_id] = run != NULL && !run->dead && !run->ended;
    }
}

/* Who owns it by the copy. The run that did until now may know nothing of that. */
static void owner_goes_back(struct world *w, uint32_t partition_id)
{
    struct owner *o = &w->owners[partition_id];
    const struct owner *kept = &w->standby->owners[partition_id];
    bool other = o->run_number != kept->run_number;
    if ((other || o->generation != kept->generation) && w->standby->had_lease[partition_id]) {
        o->displaced = o->run_number;
        o->displaced_until_ns = w->outage_until_ns + LEASE_MS * WORLD_MS;
        o->undone = !other || !is_active(w, kept->run_number);
        o->waiter = o->undone && can_repeat(w, find_run(w, o->run_number), kept->run_number)
                        ? o->run_number
                        : 0;
        if (!o->undone) /* what the last owner had in memory alone is lost */
            o->claims_ns[o->claims_n++ % CLAIMS_KEPT] = w->now_ns;
    }
    if (o->epoch != kept->epoch) {
        o->restored.epoch = kept->epoch;
        o->restored.run_number = kept->run_number;
        o->restored.since_ns = w->standby->kept_ns;
    }
    o->node = kept->node;
    o->giver = kept->giver;
    o->since_ns = kept->since_ns;
    o->since_wall_ms = kept->since_wall_ms;
    o->given_by = kept->given_by;
    o->run_number = kept->run_number;
    o->generation = kept->generation;
    o->epoch = kept->epoch;
}

/* Stops checking what other runs than this one have answered since that time. */
static void forget_others(struct key *key, uint64_t run_number, uint64_t since_ns)
{
    for (uint32_t i = 0; key != NULL && i < key->history.ops_n; i++) {
        struct history_op *op = &key->history.ops[i];
        if (op->outcome != HISTORY_DONE || op->run == run_number || op->end_ns < since_ns)
            continue;
        op->outcome = HISTORY_OPEN;
        op->end_ns = UINT64_MAX;
    }
}

static bool has_in_memory(const struct run *run, const struct store_key *name)
{
    return !run->dead && peek_version(run->rt, name) != 0;
}

/* A restored owner continues from its state in memory, so the answers of other runs in between are
 * on a lost branch. */
static void forget_branch(struct world *w, const struct store_key *name, const struct run *run)
{
    if (has_in_memory(run, name))
        forget_others(key_of(w, failover_watch(w, name)), run->number, w->standby->kept_ns);
}

static void fall_behind(struct watch *watch, const struct store_row *lost)
{
    failover_forget(watch);
    watch->behind = true;
    watch->lost_version = lost->version;
    watch->lost_len = lost->state.len;
    watch->lost = malloc(watch->lost_len + 1);
    INVARIANT(watch->lost != NULL);
    if (watch->lost_len > 0)
        memcpy(watch->lost, lost->state.data, watch->lost_len);
}

static void row_goes_back(struct world *w, const struct side *side, const struct store_row *now,
                          bool found)
{
    struct watch *watch = side->watch;
    if (!side->found ||
        (found && now->epoch == side->row.epoch && now->version == side->row.version))
        return;
    w->stats.behind++;
    if (watch->behind) /* since another failover */
        return;
    fall_behind(watch, &side->row);
    world_trace(w, "%.*s/%s goes back to version %" PRIu64 " from %" PRIu64,
                (int)side->key.kind.len, (const char *)side->key.kind.data, side->id,
                found ? now->version : 0, side->row.version);
}

/* Another one has it again, who may have the entity in memory, and need not load it. */
static void owner_comes_back(struct world *w, const struct side *side, bool found,
                             const struct store_row *now)
{
    const struct owner *last = &w->owners[side->key.partition_id];
    const struct owner *kept = &w->standby->owners[side->key.partition_id];
    const struct run *run = find_run(w, kept->run_number);
    if (run == NULL || kept->run_number == last->run_number || !is_active(w, kept->run_number))
        return;
    forget_branch(w, &side->key, run);
    lose_commits(w, side->watch, found, now);
}

void failover_ends(struct world *w)
{
    struct standby *s = w->standby;
    struct arena a;
    struct store_row now;
    arena_init(&a, 4 << 10, 0);
    memcpy(w->generations, s->generations, sizeof s->generations);
    for (struct run *run = w->runs; run != NULL; run = run->next) {
        bool known = run->number <= s->runs_made;
        run->there = run->generation;
        run->generation = known ? run->kept.generation : 0;
        run->ended = known && run->kept.ended;
    }
    for (size_t i = 0; i < s->sides_n; i++) {
        bool found = disk_load(w, &s->sides[i].key, &a, &now);
        row_goes_back(w, &s->sides[i], &now, found);
        owner_comes_back(w, &s->sides[i], found, &now);
    }
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++)
        owner_goes_back(w, partition_id);
    arena_close(&a);
    w->timeline = 2 + w->stats.failovers + w->stats.synchronous_failovers;
    w->strays_until_ns = w->outage_until_ns + LEASE_MS * WORLD_MS;
    w->failover_runs = w->runs_made;
    w->stats.failovers++;
    era_await_next(w, NULL);
}

/* ---- what a deposed server commits ---- */

/* The same commit was made before the failover, too: this is a late copy of it. */
static bool is_there(struct world *w, const struct store_row *row)
{
    struct store_row now;
    struct arena a;
    arena_init(&a, 1 << 10, 0);
    bool found = disk_load(w, &row->key, &a, &now);
    arena_close(&a);
    return found && now.epoch == row->epoch && now.version >= row->version;
}

/* The row is lost, like those that were committed just before the failover. */
static void stray_saved(struct world *w, const struct store_row *row)
{
    struct watch *watch = failover_watch(w, &row->key);
    struct store_request load = {.op = STORE_LOAD};
    struct arena a;
    if (watch == NULL || is_there(w, row))
        return;
    arena_init(&a, 1 << 10, 0);
    load.arena = &a;
    load.u.load = (struct store_load){.keys = &row->key, .keys_n = 1};
    deposed_run(w, &load);
    const struct store_row *now = &load.u.load.rows[0];
    if (load.u.load.found[0] && now->epoch == row->epoch && now->version == row->version) {
        w->stats.strays++;
        fall_behind(watch, now);
    }
    arena_close(&a);
}

/* Somebody has claimed it there, or evicted its owner: who is told so before it hears of the
 * failover lets go of what it has in memory. */
static void stray_fenced(struct world *w, const struct run *run, uint32_t partition_id)
{
    struct owner *o = &w->owners[partition_id];
    o->claims_ns[o->claims_n++ % CLAIMS_KEPT] = w->now_ns;
    failover_fenced(w, run, partition_id);
}

/* What its last owner had in memory alone, the one who claims it there does not have. */
static void stray_claimed(struct world *w, const struct run *run, const struct store_claim *claim)
{
    for (size_t i = 0; i < claim->claimed_n; i++) {
        struct owner *o = &w->owners[claim->claimed[i].partition_id];
        o->stray = run->number;
        if (claim->claimed[i].epoch != claim->claimed[i].epoch_prev)
            o->claims_ns[o->claims_n++ % CLAIMS_KEPT] = w->now_ns;
    }
}

static void stray_moved(struct world *w, const struct run *from, const struct store_transfer *t)
{
    const struct run *to = w->runs;
    while (to != NULL && (to->there != t->to_generation || strcmp(to->node->name, t->to) != 0))
        to = to->next;
    for (size_t i = 0; i < t->moved_n; i++) {
        uint32_t partition_id = t->moved[i].partition_id;
        struct owner *o = &w->owners[partition_id];
        o->stray = to == NULL ? 0 : to->number;
        /* A batch of the giver may still hold answers from the partition. */
        o->before[o->before_n % OWNERS_BEFORE].run_number = from->number;
        o->before[o->before_n++ % OWNERS_BEFORE].until_ns = w->now_ns;
    }
}

/* Nobody who knows of the failover is told by it that anything has been done. */
void failover_stray(struct world *w, struct run *run, const struct store_request *r)
{
    if (r->error != 0 || run->dead || run->timeline >= w->timeline)
        return;
    switch (r->op) {
    case STORE_SAVE:
        for (size_t i = 0; i < r->u.save.rows_n; i++)
            stray_saved(w, &r->u.save.rows[i]);
        for (size_t i = 0; i < r->u.save.fenced_n; i++)
            stray_fenced(w, run, r->u.save.fenced[i]);
        break;
    case STORE_TRANSACT:
        for (size_t i = 0; i < r->u.transact.groups_n; i++) {
            const struct store_row *row = judge_own_fenced_row(&r->u.transact, i);
            if (row != NULL)
                stray_fenced(w, run, row->key.partition_id);
        }
        break;
    case STORE_LOAD:
        failover_loaded(w, run, &r->u.load);
        break;
    case STORE_CLAIM:
        stray_claimed(w, run, &r->u.claim);
        break;
    case STORE_TRANSFER:
        stray_moved(w, run, &r->u.transfer);
        break;
    default:
        break;
    }
}

/* ---- what comes after ---- */

static bool is_whole(const struct world *w, const struct watch *watch, const struct store_key *key,
                     const struct store_row *now)
{
    if (!troupe_bytes_equal(key->kind, troupe_bytes_of("ledger")))
        return now->version >= watch->lost_version;
    struct troupe_bytes lost = tokens_of(w, troupe_bytes(watch->lost, watch->lost_len));
    struct troupe_bytes saved = tokens_of(w, now->state);
    return saved.len >= lost.len && (lost.len == 0 || memcmp(saved.data, lost.data, lost.len) == 0);
}

void failover_saved(struct world *w, const struct run *run, const struct store_key *key,
                    const struct store_row *now, bool applied, bool rescue)
{
    struct watch *watch = failover_watch(w, key);
    if (watch == NULL || !applied)
        return;
    /* A late save or a recovered record also continues the branch of a restored owner. Once the
     * partition has moved on, such a row is only a fenced duplicate. */
    const struct owner *o = &w->owners[key->partition_id];
    if (now->epoch == o->restored.epoch && o->epoch == o->restored.epoch &&
        (rescue || !has_in_memory(run, key)))
        forget_others(key_of(w, watch), o->restored.run_number, o->restored.since_ns);
    if (!watch->behind)
        return;
    /* A save that its owner never heard of may be repeated. A venue's version does not show that.
     */
    if (!is_whole(w, watch, key, now) || key_of(w, watch) == NULL) {
        forget_branch(w, key, run);
        lose_commits(w, watch, true, now);
    }
    failover_forget(watch);
}

void failover_fenced(struct world *w, const struct run *run, uint32_t partition_id)
{
    struct owner *o = &w->owners[partition_id];
    if (run->timeline >= w->timeline)
        return;
    o->waiter = o->waiter == run->number ? 0 : o->waiter;
}

void failover_loaded(struct world *w, const struct run *run, const struct store_load *load)
{
    for (size_t i = 0; i < load->keys_n && !load->bare && !run->dead; i++) {
        struct watch *watch = failover_watch(w, &load->keys[i]);
        if (watch != NULL && watch->behind)
            lose_commits(w, watch, load->found[i], &load->rows[i]);
    }
}

void failover_unheard(struct world *w, const struct run *run, const struct store_claim *claim)
{
    for (size_t i = 0; i < claim->claimed_n; i++) {
        const struct store_claimed *c = &claim->claimed[i];
        if (c->epoch != c->epoch_prev)
            w->owners[c->partition_id].unheard = run->number;
    }
}

void failover_claimed_again(struct world *w, const struct run *run, uint32_t partition_id)
{
    struct owner *o = &w->owners[partition_id];
    if (o->unheard != run->number && o->stray == 0)
        return;
    o->claims_ns[o->claims_n++ % CLAIMS_KEPT] = w->now_ns;
}

/* Somebody else has been quicker than the waiter. It may have the entities in memory, from before
 * the waiter had them, and need not load them. */
static void taken_from_waiter(struct world *w, uint32_t partition_id, const struct run *by)
{
    struct arena a;
    struct store_row row;
    arena_init(&a, 1 << 10, 0);
    for (size_t i = 0; i < w->standby->sides_n; i++) {
        const struct side *side = &w->standby->sides[i];
        if (side->key.partition_id != partition_id || failover_watch(w, &side->key) != side->watch)
            continue; /* … or it is another entity by now */
        forget_branch(w, &side->key, by);
        bool found = disk_load(w, &side->key, &a, &row);
        lose_commits(w, side->watch, found, &row);
    }
    arena_close(&a);
}

void failover_claimed(struct world *w, const struct run *run, uint32_t partition_id)
{
    const struct owner *o = &w->owners[partition_id];
    if (o->undone && o->waiter != run->number)
        taken_from_waiter(w, partition_id, run);
}

bool failover_admits(struct world *w, const struct run *run, uint32_t partition_id, uint64_t client)
{
    const struct owner *o = &w->owners[partition_id];
    bool may = w->now_ns <= run->misled_until_ns;
    /* Without the store, a node cannot learn of the failover, and serves on its peers' promises. */
    bool is_cut = run->node->cut_to_store || run->node->cut_from_store;
    bool displaced =
        o->displaced == run->number && (may || is_cut || w->now_ns <= o->displaced_until_ns);
    bool astray = o->stray == run->number && (may || w->now_ns <= w->strays_until_ns);
    bool is_alone = w->now_ns <= run->alone_until_ns;
    if (run->timeline >= w->timeline || !(displaced || astray || is_alone))
        return false;
    if (o->run_number != run->number && is_active(w, o->run_number)) {
        w->stats.overlaps++;
        clients_overlap(w, client);
    }
    return true;
}

bool failover_is_shaking(const struct world *w)
{
    if (w->timeline == 0)
        return false;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        const struct run *run = w->nodes[i].run;
        if (run != NULL && run->number <= w->failover_runs && run->timeline < w->timeline)
            return true;
    }
    return deposed_lives(w) || w->now_ns <= w->strays_until_ns;
}

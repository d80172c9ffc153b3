/* See copies.h: what replies have promised, and whether somebody still has it. A promise is a
 * version. The store is asked for it only when nobody else has it, which is seldom. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/copies.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/faults/trails.h"
#include "tools/sim/peek.h"

const char *const loss_names[LOSSES] = {
    [LOSS_NONE] = "none",
    [LOSS_MACHINE] = "no trail",
    [LOSS_EVICTED] = "evicted alive",
    [LOSS_OVERTAKEN] = "recovery late",
    [LOSS_BLAMED] = "blamed",
    [LOSS_FAILOVER] = "failover",
    [LOSS_BOTH] = "backup gone",
};

void promises_open(struct world *w)
{
    if (!group_is_on(w, GROUP_TRAIL) && !group_is_on(w, GROUP_REPLICAS))
        return;
    w->copies = calloc(1, sizeof *w->copies);
    INVARIANT(w->copies != NULL);
    list_init(&w->copies->backed);
}

void promises_close(struct world *w)
{
    for (uint32_t pid = 0; w->copies != NULL && pid < PARTITIONS; pid++) {
        for (struct noted *e = w->copies->partitions[pid], *next; e != NULL; e = next) {
            next = e->next;
            free(e);
        }
    }
    free(w->copies);
}

static bool is_kind(const struct store_key *key, const char *kind)
{
    return troupe_bytes_equal(key->kind, troupe_bytes_of(kind));
}

struct noted *promises_note(struct world *w, const struct store_key *key)
{
    if (w->copies == NULL || w->callers != NULL ||
        !(is_kind(key, "ledger") || is_kind(key, "slate") || is_kind(key, "journal") ||
          is_kind(key, "wallet")))
        return NULL;
    struct noted **first = &w->copies->partitions[key->pid], *e = *first;
    while (e != NULL && !troupe_bytes_equal(e->key.id, key->id)) /* the kinds' ids differ */
        e = e->next;
    if (e != NULL)
        return e;
    e = calloc(1, sizeof *e);
    INVARIANT(e != NULL && key->id.len < sizeof e->id);
    memcpy(e->kind, key->kind.data, key->kind.len);
    memcpy(e->id, key->id.data, key->id.len);
    e->key = (struct store_key){
        .pid = key->pid, .kind = troupe_bytes_of(e->kind), .id = troupe_bytes_of(e->id)};
    list_init(&e->backed);
    e->next = *first;
    *first = e;
    return e;
}

void promises_void(struct noted *e)
{
    e->memory = e->replica = 0;
    list_remove(&e->backed);
}

static bool is_stored(struct world *w, const struct noted *e, uint64_t version)
{
    struct arena arena;
    struct store_row row;
    if (version == 0)
        return true;
    arena_init(&arena, 1 << 10, 0);
    bool stored = disk_load(w, &e->key, &arena, &row) && row.version >= version;
    arena_close(&arena);
    return stored;
}

/* ---- backups ---- */

static bool is_same(struct run_name a, struct run_name b)
{
    return a.name == b.name && a.generation == b.generation;
}

/* Returns the run, if it lives and has its lease. */
static const struct run *find_active(const struct world *w, struct run_name who)
{
    const struct run *run =
        who.generation == 0 ? NULL : judge_find_run(w, w->nodes[who.name].name, who.generation);
    return run == NULL || run->dead || run->doomed || run->ended ? NULL : run;
}

static bool has_arrived(const struct noted *e, struct run_name at)
{
    for (const struct arrival *a = e->arrivals; a < e->arrivals + ARRIVALS_KEPT; a++) {
        if (is_same(a->at, at) && a->version >= e->replica)
            return true;
    }
    return false;
}

/* Returns whether the backup that the row names has the change, or had it until its end. */
static bool is_backed(const struct world *w, const struct noted *e)
{
    struct run_name named = w->copies->backups[e->key.pid];
    const struct run *backup = find_active(w, named);
    if (backup != NULL)
        return peek_held(backup->rt, &e->key, w->owners[e->key.pid].epoch) >= e->replica;
    return named.generation != 0 && (is_same(named, e->backup) || has_arrived(e, named));
}

static void check_backed(struct world *w, struct noted *e, const char *when)
{
    struct run_name named = w->copies->backups[e->key.pid];
    if (is_backed(w, e)) {
        e->backup = named;
        return;
    }
    if (!is_stored(w, e, e->replica))
        world_fail(w,
                   "%s/%s (partition %u): version %" PRIu64 " is acknowledged as replica, and %s "
                   "neither the store has it nor the row's backup (%s)",
                   e->kind, e->id, e->key.pid, e->replica, when,
                   named.generation == 0 ? "none" : w->nodes[named.name].name);
    e->replica = 0;
    list_remove(&e->backed);
}

/* Checks the promises that rest on that run; NULL: all. */
static void check_all(struct world *w, const struct run *run, const char *when)
{
    struct list *all = &w->copies->backed;
    for (struct list *l = all->next, *next; l != all; l = next) {
        struct noted *e = LIST_ENTRY(l, struct noted, backed);
        next = l->next;
        if (run == NULL ||
            is_same(e->backup, (struct run_name){node_name(run->node), run->generation}))
            check_backed(w, e, when);
    }
}

void promises_held(const struct run *run)
{
    if (run->node->w->copies != NULL)
        check_all(run->node->w, run, "after a step of the backup");
}

static void read_backups(struct world *w)
{
    struct arena arena;
    arena_init(&arena, 16 << 10, 0);
    struct store_request read = {.op = STORE_OWNERS, .arena = &arena};
    disk_run(w, &read);
    const struct store_owners *map = &read.u.owners;
    for (uint32_t pid = 0; read.error == 0 && pid < map->owners_n; pid++) {
        const struct store_owner *row = &map->owners[pid];
        struct run_name *named = &w->copies->backups[pid];
        *named = (struct run_name){.generation = row->backup_generation};
        if (row->backup < map->nodes_n)
            named->name = (uint32_t)strtoul(map->nodes[row->backup].name + 1, NULL, 10);
    }
    arena_close(&arena);
}

void promises_committed(struct world *w, const struct store_request *r)
{
    if (!group_is_on(w, GROUP_REPLICAS))
        return;
    for (size_t i = 0; r->op == STORE_CLAIM && i < r->u.claim.awaited_n; i++) {
        uint64_t *since_ns = &w->copies->awaited_ns[r->u.claim.awaited[i].pid];
        w->stats.awaited += *since_ns == 0;
        *since_ns = *since_ns == 0 ? w->now_ns : *since_ns;
    }
    if (r->op != STORE_BACKUP)
        return;
    read_backups(w);
    check_all(w, NULL, "after a change of the row's backup");
}

/* ---- replies ---- */

void promises_made(struct run *run, const struct store_key *key, const struct rpc_call *call,
                   const struct rpc_result *result, bool as_owner)
{
    struct world *w = run->node->w;
    struct noted *e = promises_note(w, key);
    if (e == NULL)
        return;
    bool robbed = run->robbed && (run->ended || w->owners[key->pid].run_number != run->number);
    if (excuse_if(w, EXCUSE_CLONE, robbed) ||
        excuse_if(w, EXCUSE_OLD_OWNER, failover_is_shaking(w))) {
        w->owners[key->pid].uncopied_ns = w->now_ns;
        w->owners[key->pid].unsure_ns = w->now_ns;
        return;
    }
    if (!as_owner || result->ack == TROUPE_ACK_DURABLE || result->version == 0)
        return;
    if (w->trace_all)
        world_trace(w, "%s acknowledges %s/%s version %" PRIu64 " at level %u", run->node->client,
                    e->kind, e->id, result->version, result->ack);
    bool may_crash = e->id[0] == 's'; /* such slates, journals and wallets restart from less */
    if (!may_crash && result->version > e->memory)
        e->memory = result->version;
    if (result->ack != TROUPE_ACK_REPLICA || result->version <= e->replica)
        return;
    w->stats.replicated += call->ack == TROUPE_ACK_REPLICA;
    e->replica = result->version;
    e->backup = (struct run_name){0};
    list_remove(&e->backed);
    list_push(&w->copies->backed, &e->backed);
    check_backed(w, e, "as the reply leaves");
}

/* ---- changes of owner ---- */

/* Returns why the claim may go without what the backup has confirmed. */
static enum loss copies_loss(const struct world *w, const struct store_claimed *c)
{
    struct run_name named = w->copies->backups[c->pid];
    if (!c->lost || named.generation == 0)
        return LOSS_NONE;
    return find_active(w, named) == NULL ? LOSS_BOTH : LOSS_NONE;
}

static bool is_blamed(const struct run *run, const struct noted *e)
{
    return troupe_bytes_equal(run->blamed.kind, e->key.kind) &&
           troupe_bytes_equal(run->blamed.id, e->key.id);
}

static void check_lost(struct world *w, const struct noted *e, const char *level, uint64_t version,
                       enum loss why)
{
    if (is_stored(w, e, version))
        return;
    static const enum excuse excuses[LOSSES] = {
        [LOSS_MACHINE] = EXCUSE_MACHINE,     [LOSS_EVICTED] = EXCUSE_EVICTED,
        [LOSS_OVERTAKEN] = EXCUSE_OVERTAKEN, [LOSS_BLAMED] = EXCUSE_BLAMED,
        [LOSS_BOTH] = EXCUSE_BOTH,           [LOSS_FAILOVER] = EXCUSE_COMMITS,
    };
    w->stats.lost[why]++;
    if (!excuse_if(w, excuses[why], why != LOSS_NONE))
        world_fail(w,
                   "%s/%s (partition %u): version %" PRIu64
                   " was acknowledged as %s by run %" PRIu64
                   ", and the partition gets another owner without it",
                   e->kind, e->id, e->key.pid, version, level, w->owners[e->key.pid].run_number);
}

bool promises_claimed(struct world *w, const struct run *from, const struct store_claim *claim,
                      const struct store_claimed *c, bool kept)
{
    struct owner *owner = &w->owners[c->pid];
    if (w->copies == NULL || from == NULL)
        return !kept;
    enum loss memory = trails_loss(from, c->pid, claim->impatient), replica = copies_loss(w, c);
    /* Replies about which a failover has left doubt are no promises; the histories have them. */
    bool unsure = failover_is_shaking(w) || owner->unsure_ns >= owner->since_ns;
    if (replica != LOSS_NONE)
        owner->uncopied_ns = w->now_ns;
    for (struct noted *e = w->copies->partitions[c->pid]; e != NULL; e = e->next) {
        uint64_t in_memory = e->memory;
        check_lost(w, e, "replica", kept && replica != LOSS_NONE ? 0 : e->replica, replica);
        check_lost(w, e, "memory", kept ? 0 : in_memory,
                   memory == LOSS_NONE && is_blamed(from, e) ? LOSS_BLAMED : memory);
        promises_void(e);
        e->memory = kept ? in_memory : 0;
    }
    w->copies->backups[c->pid] = (struct run_name){0};
    w->copies->awaited_ns[c->pid] = 0;
    w->copies->epochs_before[c->pid] = c->epoch_prev;
    return !kept && (memory != LOSS_NONE || excuse_if(w, EXCUSE_OLD_OWNER, unsure));
}

void promises_moved(struct world *w, uint32_t pid)
{
    if (w->copies == NULL)
        return;
    for (struct noted *e = w->copies->partitions[pid]; e != NULL; e = e->next) {
        check_lost(w, e, "replica", e->replica, LOSS_NONE);
        /* No trail has the change on the way: the giver's is fenced, the taker's not written. */
        check_lost(w, e, "memory", group_is_on(w, GROUP_TRAIL) ? e->memory : 0, LOSS_NONE);
        promises_void(e);
    }
    w->copies->backups[pid] = (struct run_name){0};
    w->copies->awaited_ns[pid] = 0;
}

void promises_fail_over(struct world *w)
{
    if (w->copies == NULL)
        return;
    read_backups(w);
    for (uint32_t pid = 0; pid < PARTITIONS; pid++) {
        w->owners[pid].uncopied_ns = w->owners[pid].unsure_ns = w->now_ns;
        for (struct noted *e = w->copies->partitions[pid]; e != NULL; e = e->next) {
            uint64_t version = e->memory > e->replica ? e->memory : e->replica;
            w->stats.lost[LOSS_FAILOVER] += excuse_if(w, EXCUSE_COMMITS, !is_stored(w, e, version));
            promises_void(e);
            e->shaken = true;
        }
    }
}

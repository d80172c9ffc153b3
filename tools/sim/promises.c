/* See promises.h: what replies have promised, and whether it still exists. A promise is a version.
 * The store is asked for it only when no node has it, which is rare. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/faults/trails.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"

const char *const loss_names[LOSSES] = {
    [LOSS_NONE] = "none",
    [LOSS_MACHINE] = "no trail",
    [LOSS_EVICTED] = "evicted alive",
    [LOSS_OVERTAKEN] = "recovery late",
    [LOSS_BLAMED] = "blamed",
    [LOSS_FAILOVER] = "failover",
};

void promises_open(struct world *w)
{
    if (!group_is_on(w, GROUP_TRAIL))
        return;
    w->promises = calloc(1, sizeof *w->promises);
    INVARIANT(w->promises != NULL);
}

void promises_close(struct world *w)
{
    for (uint32_t partition_id = 0; w->promises != NULL && partition_id < PARTITIONS;
         partition_id++) {
        for (struct noted *e = w->promises->partitions[partition_id], *next; e != NULL; e = next) {
            next = e->next;
            free(e);
        }
    }
    free(w->promises);
}

static bool is_kind(const struct store_key *key, const char *kind)
{
    return troupe_bytes_equal(key->kind, troupe_bytes_of(kind));
}

struct noted *promises_note(struct world *w, const struct store_key *key)
{
    if (w->promises == NULL || w->callers != NULL ||
        !(is_kind(key, "ledger") || is_kind(key, "slate") || is_kind(key, "journal") ||
          is_kind(key, "wallet")))
        return NULL;
    struct noted **first = &w->promises->partitions[key->partition_id], *e = *first;
    while (e != NULL && !troupe_bytes_equal(e->key.id, key->id)) /* the kinds' ids differ */
        e = e->next;
    if (e != NULL)
        return e;
    e = calloc(1, sizeof *e);
    INVARIANT(e != NULL && key->id.len < sizeof e->id);
    memcpy(e->kind, key->kind.data, key->kind.len);
    memcpy(e->id, key->id.data, key->id.len);
    e->key = (struct store_key){.partition_id = key->partition_id,
                                .kind = troupe_bytes_of(e->kind),
                                .id = troupe_bytes_of(e->id)};
    e->next = *first;
    *first = e;
    return e;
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

void promises_committed(struct world *w, const struct store_request *r)
{
    for (size_t i = 0; w->promises != NULL && r->op == STORE_CLAIM && i < r->u.claim.awaited_n;
         i++) {
        bool *awaited = &w->promises->awaited[r->u.claim.awaited[i].partition_id];
        w->stats.awaited += !*awaited;
        *awaited = true;
    }
}

/* ---- replies ---- */

void promises_made(struct run *run, const struct store_key *key, const struct rpc_result *result,
                   bool as_owner)
{
    struct world *w = run->node->w;
    struct noted *e = promises_note(w, key);
    if (e == NULL)
        return;
    bool robbed =
        run->robbed && (run->ended || w->owners[key->partition_id].run_number != run->number);
    if (excuse_if(w, EXCUSE_CLONE, robbed) ||
        excuse_if(w, EXCUSE_OLD_OWNER, failover_is_shaking(w))) {
        w->owners[key->partition_id].unsure_ns = w->now_ns;
        return;
    }
    if (!as_owner || result->ack == TROUPE_ACK_DURABLE || result->version == 0)
        return;
    if (w->trace_all)
        world_trace(w, "%s acknowledges %s/%s version %" PRIu64 " from memory", run->node->client,
                    e->kind, e->id, result->version);
    bool may_crash = e->id[0] == 's'; /* such slates, journals and wallets restart from less */
    if (!may_crash && result->version > e->memory)
        e->memory = result->version;
}

/* ---- changes of owner ---- */

static bool is_blamed(const struct run *run, const struct noted *e)
{
    return troupe_bytes_equal(run->blamed.kind, e->key.kind) &&
           troupe_bytes_equal(run->blamed.id, e->key.id);
}

static void check_lost(struct world *w, const struct noted *e, enum loss why)
{
    if (is_stored(w, e, e->memory))
        return;
    static const enum excuse excuses[LOSSES] = {
        [LOSS_MACHINE] = EXCUSE_MACHINE,     [LOSS_EVICTED] = EXCUSE_EVICTED,
        [LOSS_OVERTAKEN] = EXCUSE_OVERTAKEN, [LOSS_BLAMED] = EXCUSE_BLAMED,
        [LOSS_FAILOVER] = EXCUSE_COMMITS,
    };
    w->stats.lost[why]++;
    if (!excuse_if(w, excuses[why], why != LOSS_NONE))
        world_fail(w,
                   "%s/%s (partition %u): version %" PRIu64
                   " was acknowledged from memory by run %" PRIu64
                   ", and the partition gets another owner without it",
                   e->kind, e->id, e->key.partition_id, e->memory,
                   w->owners[e->key.partition_id].run_number);
}

bool promises_claimed(struct world *w, const struct run *from, const struct store_claim *claim,
                      const struct store_claimed *c, bool kept)
{
    struct owner *owner = &w->owners[c->partition_id];
    if (w->promises == NULL || from == NULL)
        return !kept;
    enum loss memory = trails_loss(from, c->partition_id, claim->impatient);
    /* Replies about which a failover has left doubt are no promises; the histories have them. */
    bool unsure = failover_is_shaking(w) || owner->unsure_ns >= owner->since_ns;
    for (struct noted *e = w->promises->partitions[c->partition_id]; !kept && e != NULL;
         e = e->next) {
        check_lost(w, e, memory == LOSS_NONE && is_blamed(from, e) ? LOSS_BLAMED : memory);
        e->memory = 0;
    }
    w->promises->awaited[c->partition_id] = false;
    w->promises->epochs_before[c->partition_id] = c->epoch_prev;
    return !kept && (memory != LOSS_NONE || excuse_if(w, EXCUSE_OLD_OWNER, unsure));
}

void promises_moved(struct world *w, uint32_t partition_id)
{
    if (w->promises == NULL)
        return;
    for (struct noted *e = w->promises->partitions[partition_id]; e != NULL; e = e->next) {
        /* No trail has the change on the way: the giver's is fenced, the taker's not written. */
        check_lost(w, e, LOSS_NONE);
        e->memory = 0;
    }
    w->promises->awaited[partition_id] = false;
}

void promises_fail_over(struct world *w)
{
    if (w->promises == NULL)
        return;
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        w->owners[partition_id].unsure_ns = w->now_ns;
        for (struct noted *e = w->promises->partitions[partition_id]; e != NULL; e = e->next) {
            w->stats.lost[LOSS_FAILOVER] +=
                excuse_if(w, EXCUSE_COMMITS, !is_stored(w, e, e->memory));
            e->memory = 0;
            e->shaken = true;
        }
    }
}

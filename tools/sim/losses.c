/* See losses.h. */
#include "tools/sim/losses.h"

#include <inttypes.h>

#include "node/entities/dedup/joint.h"
#include "node/entities/entities_impl.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"

enum { ACKS_MAX = 64 }; /* entities that are watched per run at a time */

/* By node. The table is static because the wrapped functions are not given the world. */
static struct watched {
    uint64_t run_number; /* also the incarnation in its configuration */
    uint32_t n;
    struct ack {
        const struct noted *entity;
        uint64_t hash, version;
        uint32_t pid;
    } acks[ACKS_MAX];
} watched[NODES_MAX];

static enum mutant mutant;
static uint32_t nodes_n;

void losses_start(const struct run *run)
{
    mutant = run->node->w->mutant;
    nodes_n = run->node->w->nodes_n;
    watched[run->node->index] = (struct watched){.run_number = run->number};
}

/* Stops watching the entity, or the whole partition if e is NULL. */
static void settle(const struct entities *es, uint32_t pid, const struct entity *e)
{
    combined_loss_settled(es->self->config.incarnation, pid, e == NULL ? 0 : e->hash);
    for (struct watched *of = watched; of < watched + nodes_n; of++) {
        for (uint32_t i = of->n; of->run_number == es->self->config.incarnation && i-- > 0;) {
            if (of->acks[i].pid == pid && (e == NULL || of->acks[i].hash == e->hash))
                of->acks[i] = of->acks[--of->n];
        }
    }
}

void __real_losses__add(struct entities *es, const struct entity *e, enum troupe_stop_reason why);
void __wrap_losses__add(struct entities *es, const struct entity *e, enum troupe_stop_reason why);
void __real_partition_drop_moved(struct entities *es, uint32_t pid);
void __wrap_partition_drop_moved(struct entities *es, uint32_t pid);

void __wrap_losses__add(struct entities *es, const struct entity *e, enum troupe_stop_reason why)
{
    if (mutant == MUTANT_REVERT_UNREPORTED && joint__of(e).version != 0)
        return;
    settle(es, entity__pid(es, e), e);
    __real_losses__add(es, e, why);
}

void __wrap_partition_drop_moved(struct entities *es, uint32_t pid)
{
    settle(es, pid, NULL);
    __real_partition_drop_moved(es, pid);
}

static void note_ack(const struct run *run, const struct rpc_call *call, uint64_t version)
{
    struct watched *of = &watched[run->node->index];
    uint64_t hash = name_hash(call->kind, call->id);
    struct store_key key = {
        .pid = name_partition(hash, PARTITION_BITS), .kind = call->kind, .id = call->id};
    const struct noted *e = promises_note(run->node->w, &key);
    uint32_t i = 0;
    while (i < of->n && of->acks[i].entity != e)
        i++;
    if (e == NULL || i == ACKS_MAX || !peek_owns(run->rt, key.pid) ||
        peek_version(run->rt, &key) < version)
        return;
    of->acks[i] = (struct ack){e, hash, version, key.pid};
    of->n += i == of->n;
}

/* After a failover, the store may lack a version that the run has seen committed. */
static void check_saved(const struct run *run, const struct ack *ack)
{
    struct world *w = run->node->w;
    const struct noted *e = ack->entity;
    struct arena arena;
    struct store_row row;
    arena_init(&arena, 1 << 10, 0);
    if (!(disk_load(w, &e->key, &arena, &row) && row.version >= ack->version) &&
        !excuse_if(w, EXCUSE_COMMITS, e->shaken))
        world_fail(w,
                   "%s/%s: run %" PRIu64 " has acknowledged version %" PRIu64
                   " and discarded it without a report",
                   e->kind, e->id, run->number, ack->version);
    arena_close(&arena);
}

void losses_collected(const struct run *run)
{
    struct watched *of = &watched[run->node->index];
    combined_collected(run);
    for (uint32_t i = of->n; i-- > 0;) {
        if (peek_version(run->rt, &of->acks[i].entity->key) >= of->acks[i].version)
            continue;
        check_saved(run, &of->acks[i]);
        of->acks[i] = of->acks[--of->n];
    }
    for (const struct runtime_request *r = run->fx.replies; r != NULL; r = r->next) {
        for (size_t i = 0; i < r->reply.results_n; i++) {
            const struct rpc_result *result = &r->reply.results[i];
            if (result->status == TROUPE_OK && result->ack == TROUPE_ACK_MEMORY &&
                peek_executed(r, i) &&
                troupe_bytes_equal(r->rpc->calls[i].kind, troupe_bytes_of("ledger")))
                note_ack(run, &r->rpc->calls[i], result->version);
        }
    }
}

/* See losses.h. */
#include "tools/sim/losses.h"

#include <inttypes.h>

#include "node/entities/entities_impl.h"
#include "tools/sim/commits.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"
#include "tools/sim/wrap.h"

enum { ACKS_MAX = 64 }; /* entities that are watched per run at a time */

/* By node. The table is static because the wrapped functions are not given the world. */
static struct watched {
    uint64_t run_number; /* also the incarnation in its configuration */
    uint32_t n;
    struct ack {
        const struct noted *entity;
        uint64_t hash, version;
        uint32_t partition_id;
    } acks[ACKS_MAX];
} watched[NODES_MAX];

static struct world *world;

void losses_start(const struct run *run)
{
    world = run->node->w;
    watched[run->node->index] = (struct watched){.run_number = run->number};
}

/* Stops watching the entity with this hash, or the whole partition if the hash is 0. */
static void settle(const struct entities *es, uint32_t partition_id, uint64_t hash)
{
    for (struct watched *of = watched; of < watched + world->nodes_n; of++) {
        for (uint32_t i = of->n; of->run_number == es->self->config.incarnation && i-- > 0;) {
            if (of->acks[i].partition_id == partition_id && (hash == 0 || of->acks[i].hash == hash))
                of->acks[i] = of->acks[--of->n];
        }
    }
}

WRAP(void, losses__add, (struct entities * es, const struct entity *e, enum troupe_stop_reason why))
{
    settle(es, entity__partition_id(es, e), e->hash);
    __real_losses__add(es, e, why);
}

WRAP(void, losses__reverted, (struct entities * es, const struct store_key *key))
{
    if (world->mutant == MUTANT_REVERT_UNREPORTED)
        return;
    settle(es, key->partition_id, name_hash(key->kind, key->id));
    commits_reported(world, es->self->config.incarnation, key);
    __real_losses__reverted(es, key);
}

WRAP(void, partition_drop_moved, (struct entities * es, uint32_t partition_id))
{
    settle(es, partition_id, 0);
    __real_partition_drop_moved(es, partition_id);
}

static void note_ack(const struct run *run, const struct rpc_call *call, uint64_t version)
{
    struct watched *of = &watched[run->node->index];
    uint64_t hash = name_hash(call->kind, call->id);
    struct store_key key = {
        .partition_id = name_partition(hash, PARTITION_BITS), .kind = call->kind, .id = call->id};
    const struct noted *e = promises_note(run->node->w, &key);
    uint32_t i = 0;
    while (i < of->n && of->acks[i].entity != e)
        i++;
    if (e == NULL || i == ACKS_MAX || !peek_owns(run->rt, key.partition_id) ||
        peek_version(run->rt, &key) < version)
        return;
    of->acks[i] = (struct ack){e, hash, version, key.partition_id};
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

/* See peek.h. */
#include "tools/sim/peek.h"

#include <string.h>

#include "common/base/name.h"
#include "node/collections/entity/entries.h"
#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks.h"
#include "proto/gossip.h"
#include "proto/transaction.h"

struct entity *peek_entity(const struct runtime *rt, const struct store_key *key)
{
    for (size_t i = 0; rt != NULL && i < rt->kinds.n; i++) {
        if (!troupe_bytes_equal(rt->kinds.all[i].name, key->kind))
            continue;
        struct entity *e = table_find(&rt->entities.partitions[key->partition_id],
                                      name_hash(key->kind, key->id), (uint8_t)i, key->id);
        return e == NULL || e->state == NULL ? NULL : e;
    }
    return NULL;
}

uint64_t peek_version(const struct runtime *rt, const struct store_key *key)
{
    const struct entity *e = peek_entity(rt, key);
    return e == NULL ? 0 : e->version;
}

bool peek_is_transient(const struct runtime *rt, const struct store_key *key)
{
    const struct entity *e = peek_entity(rt, key);
    return e != NULL && e->transient;
}

bool peek_is_unsettled(const struct runtime *rt)
{
    return rt->self.draining || !health_is_well(&rt->view);
}

bool peek_lacks_kind(const struct runtime *rt)
{
    return kinds_lacks(rt->members.kinds);
}

bool peek_is_locked(const struct runtime *rt, const struct store_key *key)
{
    const struct entity *e = peek_entity(rt, key);
    return e != NULL && e->in_transaction;
}

bool peek_is_read_by_transaction(const struct runtime *rt, const struct rpc_call *call)
{
    struct rpc_transaction inner;
    return rpc_call_is_transaction(call) && rpc_transaction_open(call, &inner) == NULL &&
           kinds_is_read(&rt->kinds, call->kind, inner.calls[inner.addressed].method);
}

const struct members *peek_members(const struct runtime *rt)
{
    return &rt->members;
}

const char *peek_address_of(struct roster *roster)
{
    return LIST_ENTRY(roster, struct ownership_part, roster)->self->config.address;
}

bool peek_is_eviction_slot(const struct runtime *rt, const struct store_slot *slot)
{
    return slot == &rt->ownership_part.evict;
}

uint32_t peek_ring_size(const struct runtime *rt)
{
    return members_ring_is_settled(&rt->members) ? ring_members(&rt->members.ring) : 0;
}

bool peek_should_own(const struct runtime *rt, uint32_t partition_id)
{
    return members_is_mine(&rt->members, partition_id);
}

bool peek_owns(const struct runtime *rt, uint32_t partition_id)
{
    return rt != NULL && ownership_is_owned(&rt->ownership, partition_id);
}

bool peek_executed(const struct runtime_request *request, size_t call)
{
    return request->calls[call].executed;
}

void peek_forget_jump(struct runtime *rt, struct runtime_time now)
{
    struct lease *l = &rt->lease;
    l->sent_clocks_ms = l->clocks_ms = (int64_t)now.wall_ms - (int64_t)(now.mono_ns / NS_PER_MS);
    l->jumped = l->void_in_flight = false;
}

size_t peek_wrong_owners(const struct runtime *rt, const char *from, const char *owner,
                         const uint64_t *epochs, uint8_t *out, size_t size)
{
    static uint8_t payload[OWNER_MAP_PAYLOAD_BYTES_MAX];
    struct owner_map wrong;
    if (!members_is_on(&rt->members))
        return 0;
    int rc = owner_map_init(&wrong, rt->self.config.partitions, 1);
    INVARIANT(rc == 0);
    owner_map_set_audience(&wrong, 3, 1);
    for (uint32_t partition_id = 0; partition_id < rt->self.config.partitions; partition_id++) {
        if (epochs[partition_id] > 0)
            owner_map_set(&wrong, partition_id, troupe_bytes_of(owner), epochs[partition_id]);
    }
    size_t len = owner_map_put_news(&wrong, payload, sizeof payload);
    owner_map_close(&wrong);
    struct gossip_frame frame = {.type = GOSSIP_OWNERS,
                                 .from = troupe_bytes_of(from),
                                 .from_generation = 1,
                                 .owners = troupe_bytes(payload, len)};
    memcpy(frame.uid, rt->members.uid, sizeof frame.uid);
    return gossip_encode_header(&frame, out, size);
}

uint64_t peek_epoch(const struct runtime *rt, uint32_t partition_id)
{
    uint64_t map = members_is_on(&rt->members)
                       ? owner_map_get(&rt->ownership_part.owner_map, partition_id).epoch
                       : 0;
    uint64_t known = rt->ownership.entries[partition_id].epoch;
    return map > known ? map : known;
}

bool peek_has_tasks(const struct runtime *rt)
{
    struct task_stats stats;
    uint32_t n = tasks_attempts(&rt->entities);
    for (size_t i = 0; tasks_stats(&rt->entities, i, &stats); i++)
        n += stats.running_n + stats.queued_n;
    return n > 0;
}

bool peek_has_messages(const struct runtime *rt)
{
    return !calls_are_delivered(&rt->calls);
}

bool peek_is_orphan(const struct runtime *rt, uint32_t partition_id)
{
    return rt != NULL && rt->ownership.entries[partition_id].orphan != ORPHAN_NONE;
}

bool peek_stops_without_lease(const struct runtime *rt)
{
    return rt->self.phase == RUNTIME_STOPPING && !rt->lease.held;
}

bool peek_is_coming(const struct runtime *rt, uint32_t partition_id)
{
    return rt->ownership.entries[partition_id].coming;
}

bool peek_is_giving(const struct runtime *giver, uint32_t partition_id, const struct runtime *taker)
{
    for (uint32_t i = 0; giver != NULL && i < HANDOFFS_MAX; i++) {
        const struct handoff *h = handoff_at(&giver->handoffs, i);
        if (h->phase != HANDOFF_COMMITTING || h->to_generation != taker->self.generation ||
            strcmp(members_node(&giver->members, h->node)->name, taker->self.config.name) != 0)
            continue;
        for (uint32_t k = 0; k < h->moves_n; k++) {
            if (h->moves[k].partition_id == partition_id)
                return true;
        }
    }
    return false;
}

uint64_t peek_own_epoch(const struct runtime *rt, uint32_t partition_id)
{
    const struct ownership_entry *entry = &rt->ownership.entries[partition_id];
    return ownership_is_held(&rt->ownership, partition_id) ? entry->epoch : entry->kept;
}

void peek_age_changes(struct runtime *rt, uint32_t seconds)
{
    if (rt->entities.entries != NULL)
        rt->entities.entries->clock_s += seconds;
}

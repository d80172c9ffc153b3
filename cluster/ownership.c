/* See ownership.h. */
#include "cluster/ownership.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "troupe/error.h"

int ownership_init(struct ownership *o, uint32_t partitions)
{
    *o = (struct ownership){.partitions = partitions};
    o->in[OWNERSHIP_FOREIGN] = partitions;
    o->entries = calloc(partitions, sizeof *o->entries);
    if (o->entries == NULL)
        return TROUPE_ENOMEM;
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++)
        o->entries[partition_id].node = OWNERSHIP_NOBODY;
    return 0;
}

void ownership_close(struct ownership *o)
{
    free(o->entries);
    *o = (struct ownership){0};
}

static struct ownership_entry *enter(struct ownership *o, uint32_t partition_id,
                                     enum ownership_state to)
{
    INVARIANT(partition_id < o->partitions);
    struct ownership_entry *e = &o->entries[partition_id];
    INVARIANT(o->in[e->state] > 0);
    o->changes_n++;
    o->in[e->state]--;
    e->state = (uint8_t)to;
    e->going = false;
    e->coming &= to <= OWNERSHIP_WANTED;
    o->in[e->state]++;
    return e;
}

static enum ownership_state state_of(const struct ownership *o, uint32_t partition_id)
{
    return (enum ownership_state)o->entries[partition_id].state;
}

void ownership_want(struct ownership *o, uint32_t partition_id)
{
    if (state_of(o, partition_id) == OWNERSHIP_FOREIGN)
        enter(o, partition_id, OWNERSHIP_WANTED);
}

void ownership_unwant(struct ownership *o, uint32_t partition_id)
{
    if (state_of(o, partition_id) == OWNERSHIP_WANTED)
        enter(o, partition_id, OWNERSHIP_FOREIGN);
}

static size_t ask_from(struct ownership *o, uint32_t partition_id, uint32_t *partition_ids,
                       size_t max)
{
    size_t n = 0;
    for (; partition_id < o->partitions && n < max && o->in[OWNERSHIP_WANTED] > 0; partition_id++) {
        if (state_of(o, partition_id) != OWNERSHIP_WANTED)
            continue;
        enter(o, partition_id, OWNERSHIP_CLAIMING);
        partition_ids[n++] = partition_id;
    }
    o->ask_from = n == max && o->in[OWNERSHIP_WANTED] > 0 ? partition_id : 0;
    return n;
}

size_t ownership_ask(struct ownership *o, uint32_t *partition_ids, size_t max)
{
    size_t n = ask_from(o, o->ask_from, partition_ids, max);
    return n > 0 ? n : ask_from(o, 0, partition_ids, max);
}

void ownership_ask_from(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(partition_id <= o->partitions);
    o->ask_from = partition_id;
}

static void own(struct ownership *o, uint32_t partition_id, uint64_t epoch)
{
    struct ownership_entry *e = enter(o, partition_id, OWNERSHIP_OWNED);
    e->epoch = e->sure = e->kept = epoch;
    e->node = OWNERSHIP_NOBODY;
}

void ownership_win(struct ownership *o, uint32_t partition_id, uint64_t epoch)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_CLAIMING);
    own(o, partition_id, epoch);
}

void ownership_miss(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_CLAIMING);
    enter(o, partition_id, OWNERSHIP_FOREIGN);
}

void ownership_retry(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_CLAIMING);
    enter(o, partition_id, OWNERSHIP_WANTED);
}

bool ownership_learn(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node)
{
    struct ownership_entry *e = &o->entries[partition_id];
    bool news = epoch > e->epoch || (epoch == e->epoch && e->node != node);
    if (ownership_is_held(o, partition_id) || !news)
        return false;
    o->changes_n++;
    e->epoch = epoch;
    e->node = node;
    return true;
}

void ownership_sure(struct ownership *o, uint32_t partition_id, uint64_t epoch)
{
    struct ownership_entry *e = &o->entries[partition_id];
    e->sure = epoch > e->sure ? epoch : e->sure;
}

void ownership_go_back(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node)
{
    struct ownership_entry *e = &o->entries[partition_id];
    INVARIANT(!ownership_is_held(o, partition_id) && epoch < e->epoch);
    o->changes_n++;
    e->epoch = epoch;
    e->sure = epoch < e->sure ? epoch : e->sure;
    e->node = node;
}

void ownership_lose(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(ownership_is_held(o, partition_id));
    enter(o, partition_id, OWNERSHIP_FOREIGN);
}

void ownership_forget(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(!ownership_is_held(o, partition_id));
    o->entries[partition_id].kept = 0;
}

void ownership_freeze(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_OWNED);
    enter(o, partition_id, OWNERSHIP_FROZEN);
}

void ownership_thaw(struct ownership *o, uint32_t partition_id)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_FROZEN);
    enter(o, partition_id, OWNERSHIP_OWNED);
}

void ownership_give(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node)
{
    INVARIANT(state_of(o, partition_id) == OWNERSHIP_FROZEN);
    struct ownership_entry *e = enter(o, partition_id, OWNERSHIP_FOREIGN);
    INVARIANT(epoch > e->epoch);
    e->epoch = e->sure = epoch;
    e->kept = 0;
    e->node = node;
}

void ownership_take(struct ownership *o, uint32_t partition_id, uint64_t epoch)
{
    INVARIANT(state_of(o, partition_id) <= OWNERSHIP_WANTED);
    own(o, partition_id, epoch);
}

void ownership_note_loss(struct ownership *o, uint32_t partition_id)
{
    o->entries[partition_id].lost = ++o->losses_n;
}

bool ownership_mentions(const struct ownership *o, uint32_t node)
{
    for (uint32_t partition_id = 0; partition_id < o->partitions; partition_id++) {
        if (o->entries[partition_id].node == node)
            return true;
    }
    return false;
}

/* The life of an entity: made on first use, loaded, active, stopped when idle or asked to, started
 * again when it crashes, quarantined when it crashes too often, dropped when its partition is lost.
 */
/* clang-format off */
/*
 *                 row                  idle and clean
 *   LOADING ──────────────▶ ACTIVE ──────────────────▶ (gone)
 *      ▲ ▲                   │  │                         ▲
 *      │ │                   │  └── STOP, DELETE ──▶ STOPPING ── persisted ──┘
 *      │ └── messages wait ──┼──────────────────────────┘
 *      │                     │ crash
 *      └──── CRASHED ◀───────┘
 *      ▲        └── too often ──▶ QUARANTINED ── time over, next call ──┐
 *      ├── has ended a node ────────▲                                   │
 *      └────────────────────────────────────────────────────────────────┘
 */
/* clang-format on */
/* An entity is freed only when nothing refers to it: not in a load, not in a save.
 *
 * Handlers run only while the entity's partition belongs to this node (run/admit.h).
 * `start` runs for a row that was read under the epoch at which it is ours now, or for a partition
 * that is being handed to us, where it may send nothing and nothing follows until it is ours.
 * `save` runs while the store has the partition as ours, whatever the lease says: the store checks
 * the epoch. `stop` may run at any time: it ends what is in memory. */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/deferred/deferred.h"
#include "node/entities/entities_impl.h"

/* ---- making and freeing ---- */

struct entity *entity__new(struct entities *es, uint8_t kind, uint64_t hash, struct troupe_bytes id)
{
    INVARIANT(id.len > 0 && id.len <= NAME_ID_BYTES_MAX);
    struct entity *e = malloc(sizeof *e + id.len);
    if (e == NULL)
        return NULL;
    memset(e, 0, sizeof *e);
    e->hash = hash;
    e->wake.type = TIMER_ENTITY;
    list_init(&e->mailbox);
    list_init(&e->gate);
    list_init(&e->ready);
    e->used_ns = es->fx->now.mono_ns;
    e->phase = ENTITY_NEW;
    e->kind = kind;
    e->id_len = (uint8_t)id.len;
    memcpy(e->id, id.data, id.len);
    if (table_insert(&es->partitions[name_partition(hash, es->self->partition_bits)], e) != 0) {
        free(e);
        return NULL;
    }
    es->entities_n++;
    es->kinds->all[kind].entities_n++;
    es->entity_bytes += sizeof *e + id.len;
    entity__load(es, e);
    return e;
}

void entity__set_bytes(struct entities *es, struct entity *e, size_t bytes)
{
    uint32_t capped = bytes > UINT32_MAX ? UINT32_MAX : (uint32_t)bytes;
    INVARIANT(es->entity_bytes >= e->bytes);
    es->entity_bytes += capped - (uint64_t)e->bytes;
    e->bytes = capped;
}

/* Drops what the entity has in memory, as if it had never been loaded. */
void entity__forget_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason)
{
    if (e->in_transaction)
        lock__lose(es, e);
    /* The other reasons are deliberate, as a purge is, or leave the changes in the trail. */
    if (e->acked && !entity__is_clean(e) &&
        (reason == TROUPE_STOP_MOVED || reason == TROUPE_STOP_CRASH))
        losses__add(es, e, reason);
    e->acked = e->acked_late = false;
    trail__forget(es, e);
    entity__end_state(es, e, reason);
    if (!entity__is_clean(e)) {
        INVARIANT(es->dirty_n > 0);
        es->dirty_n--;
    }
    if (!entity__is_clean(e) && reason != TROUPE_STOP_SHUTDOWN) {
        uint32_t partition_id = entity__partition_id(es, e);
        versions__lose(es, partition_id, es->ownership->entries[partition_id].kept, e->version);
    }
    locked__over(es, e);
    entity__mark_unwritten(es, e, false);
    publish__forget(es, e, reason != TROUPE_STOP_CRASH && !e->tombstone);
    e->version = e->saved = e->durable = 0;
    e->given = 0;
    e->dirty_ns = 0;
    e->skips = e->unchecked = e->rechecks = e->may_be_swept = false;
    if (e->extra != NULL)
        e->extra->stamp = 0;
    e->slowed = e->tombstone = e->stop_idle = e->unsure = e->transient = e->moving = false;
    dedup_free(e->dedup);
    e->dedup = NULL;
    entity__set_bytes(es, e, 0);
    timers__forget(es, e);
    deferred__forget(es, e);
    if (e->extra != NULL) {
        EACH_FEATURE (es, f, forget)
            f->forget(es, e);
    }
    e->partial = false;
    wheel_cancel(&es->fx->wheel, &e->wake);
    entity__dequeue(e);
}

static const struct sm_state phases[] = {
    [ENTITY_NEW] = {"new", SM_TO(ENTITY_LOADING) | SM_TO(ENTITY_DROPPED)},
    [ENTITY_LOADING] = {"loading", SM_TO(ENTITY_LOADING) | SM_TO(ENTITY_ACTIVE) |
                                       SM_TO(ENTITY_CRASHED) | SM_TO(ENTITY_QUARANTINED) |
                                       SM_TO(ENTITY_DROPPED)},
    [ENTITY_ACTIVE] = {"active", SM_TO(ENTITY_STOPPING) | SM_TO(ENTITY_LOADING) |
                                     SM_TO(ENTITY_CRASHED) | SM_TO(ENTITY_DROPPED)},
    [ENTITY_STOPPING] = {"stopping", SM_TO(ENTITY_LOADING) | SM_TO(ENTITY_CRASHED) |
                                         SM_TO(ENTITY_DROPPED) |
                                         SM_TO(ENTITY_ACTIVE) /* stays: see maps/keeper.h */},
    [ENTITY_CRASHED] = {"crashed",
                        SM_TO(ENTITY_LOADING) | SM_TO(ENTITY_QUARANTINED) | SM_TO(ENTITY_DROPPED)},
    [ENTITY_QUARANTINED] = {"quarantined", SM_TO(ENTITY_LOADING) | SM_TO(ENTITY_DROPPED)},
    [ENTITY_DROPPED] = {"dropped", 0},
};

const char *entity__phase_name(const struct entity *e)
{
    return phases[e->phase].name;
}

static bool has_state(const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING;
}

void entity__move(struct entities *es, struct entity *e, enum entity_phase phase)
{
    es->loading_n -= e->phase == ENTITY_LOADING;
    es->quarantined_n -= e->phase == ENTITY_QUARANTINED;
    e->phase = sm_move(phases, e->phase, phase);
    es->loading_n += e->phase == ENTITY_LOADING;
    es->quarantined_n += e->phase == ENTITY_QUARANTINED;
    es->quarantines_n += e->phase == ENTITY_QUARANTINED;
    if (phase == ENTITY_QUARANTINED)
        entity__set_woken(es, e, false);
    INVARIANT(has_state(e) || e->state == NULL); /* a kind without a state has NULL, always */
}

void entity__forget_blame(struct entity *e)
{
    if (e->extra == NULL)
        return;
    free(e->extra->blame);
    e->extra->blame = NULL;
}

void entity__free(struct entities *es, struct entity *e)
{
    INVARIANT(list_is_empty(&e->mailbox) && list_is_empty(&e->gate));
    entity__forget_state(es, e, TROUPE_STOP_SHUTDOWN);
    entity__forget_blame(e);
    runqueue__forget(es, e);
    entity__set_woken(es, e, false);
    if (e->extra != NULL) {
        free(e->extra->timers);
        EACH_FEATURE (es, f, free)
            f->free(e);
    }
    free(e->extra);
    es->entity_bytes -= sizeof *e + e->id_len;
    es->entities_n--;
    es->kinds->all[e->kind].entities_n--;
    free(e);
}

void entity__remove(struct entities *es, struct entity *e)
{
    INVARIANT(e->io == IO_NONE && e->saving == 0);
    table_remove(&es->partitions[name_partition(e->hash, es->self->partition_bits)], e);
    entity__move(es, e, ENTITY_DROPPED);
    entity__free(es, e);
}

void entity__load(struct entities *es, struct entity *e)
{
    INVARIANT(e->saving == 0 && e->io == IO_NONE);
    entity__move(es, e, ENTITY_LOADING);
    e->table_backed = e->reading = false;
    if (e->extra != NULL)
        tables_in__forget_error(e);
    entity__enqueue(e, QUEUE_LOAD, &es->load_queue, false);
    if (es->self->phase == RUNTIME_STOPPING) /* nothing is loaded any more */
        mailbox__return(es, e);
}

void entity__drop(struct entities *es, struct entity *e, bool uncertain)
{
    uncertain |= e->saving != 0 || e->unsure; /* that save may be applied yet, or have been */
    save__abort_gate(
        es, e, 0, uncertain ? TROUPE_UNKNOWN : TROUPE_ABORTED, MAY_HAVE_RUN(RETRY_SAME_ID),
        uncertain ? "this node lost the entity while the commit's outcome was unknown: retry with "
                    "the same request id"
                  : "this node lost the entity before this was persisted: retry with the same "
                    "request id");
    table_remove(&es->partitions[name_partition(e->hash, es->self->partition_bits)], e);
    mailbox__return(es, e);
    entity__forget_state(es, e, TROUPE_STOP_MOVED);
    entity__move(es, e, ENTITY_DROPPED);
    if (e->io == IO_NONE && e->saving == 0)
        entity__free(es, e);
}

const char *entity__name(struct entities *es, const struct entity *e)
{
    snprintf(es->name, sizeof es->name, "%s/%.*s", es->kinds->all[e->kind].def->name,
             (int)e->id_len, (const char *)e->id);
    return es->name;
}

struct entity_extra *entity__extra(struct entity *e)
{
    if (e->extra == NULL) {
        e->extra = calloc(1, sizeof *e->extra);
        if (e->extra != NULL) {
            list_init(&e->extra->outcalls);
            list_init(&e->extra->deferred_replies);
        }
    }
    return e->extra;
}

/* See trail.h. */
#include "node/trail/entity/trail.h"

#include <stdlib.h>

#include "node/collections/entity/entries.h"
#include "node/collections/entity/system.h"
#include "node/entities/dedup/log.h"

enum {
    CHANGED_FIRST = 256,
    CHANGED_MAX = 1 << 28,
    RECORD_BYTES_BESIDES = 256, /* head, names, a new request id, a few plans */
    ROOM_AHEAD_BYTES = 64 << 10,
    BOOKED_MS_MAX = 100, /* of one turn, for records */
    TOLD_S = 60,
};

int trail__init(struct entities *es)
{
    const struct runtime_config *config = &es->self->config;
    if (config->trail == NULL)
        return 0;
    struct trailing *t = es->trailing = calloc(1, sizeof *t);
    if (t == NULL)
        return TROUPE_ENOMEM;
    arena_init(&t->arena, 64 << 10, 0);
    int rc = trail_init(&t->trail, config->trail, config->trail_bytes);
    t->trail.reserve = config->trail_reserve;
    t->trail.release = config->trail_release;
    t->trail.reserve_data = config->trail_data;
    return rc;
}

void trail__close(struct entities *es)
{
    if (es->trailing == NULL)
        return;
    trail_close(&es->trailing->trail);
    arena_close(&es->trailing->arena);
    free(es->trailing->changed);
    free(es->trailing);
    es->trailing = NULL;
}

void trail__end(struct entities *es)
{
    const struct trailing *t = es->trailing;
    if (t == NULL || trail_records(&t->trail) > 0 || t->missing_n > 0)
        return;
    if (t->generation != 0)
        trail_erase(t->trail.memory, t->trail.reach);
    trail__close(es);
}

void trail__stats(const struct entities *es, struct runtime_stats *stats)
{
    const struct trailing *t = es->trailing;
    if (t != NULL)
        stats->trail = (struct trail_figures){.records = trail_records(&t->trail),
                                              .bytes = trail_bytes_used(&t->trail),
                                              .bytes_max = t->trail.bytes,
                                              .full = t->full_n,
                                              .missing = t->missing_n};
}

/* Has the trail bear the run's generation. False: it cannot be written. */
static bool begin_trail(const struct entities *es, struct trailing *t)
{
    if (t->generation != es->self->generation && es->self->generation != 0 &&
        trail_begin(&t->trail, es->self->cluster_uid, es->self->generation)) {
        t->generation = es->self->generation;
        trail_set_missing(&t->trail, t->missing_n > 0);
    }
    return t->generation != 0;
}

/* Notes whether the entity has an acknowledged change that is in neither trail nor store. */
static void set_missing(struct trailing *t, struct entity *e, bool missing)
{
    e->trail.missing_late = missing && e->saving != 0;
    if (e->trail.missing == missing)
        return;
    e->trail.missing = missing;
    t->missing_n = missing ? t->missing_n + 1 : t->missing_n - 1;
    if (t->generation != 0)
        trail_set_missing(&t->trail, t->missing_n > 0);
}

/* Counts a change that gets no record. slow: for want of time, not of room. */
static void note_full(struct entities *es, const struct entity *e, bool slow)
{
    struct trailing *t = es->trailing;
    uint64_t now_ns = es->fx->now.mono_ns;
    t->full_n++;
    if (t->told_ns != 0 && now_ns - t->told_ns < TOLD_S * NS_PER_S)
        return;
    t->told_ns = now_ns;
    log_add(es->fx, RUNTIME_WARN,
            "the trail cannot record all changes: their replies wait for the store", "entity",
            entity__name(es, e), "why",
            slow ? "the kind is slow to save a state: reduce the state size or speed up save"
                 : "the trail is full: raise trail-max, or free space on its file system",
            NULL);
}

/* ---- booking ---- */

/* False: out of memory. */
static bool push(struct trailing *t, struct entity *e)
{
    if (t->changed_n == t->changed_cap) {
        uint32_t cap = t->changed_cap == 0 ? CHANGED_FIRST : t->changed_cap * 2;
        struct entity **all =
            cap > CHANGED_MAX ? NULL : realloc(t->changed, cap * sizeof(struct entity *));
        if (all == NULL)
            return false;
        t->changed = all;
        t->changed_cap = cap;
    }
    t->changed[t->changed_n++] = e;
    e->trail.changed_at = t->changed_n & (2U * CHANGED_MAX - 1);
    return true;
}

static bool has_room(const struct entities *es, struct trailing *t, uint64_t bytes)
{
    if (bytes <= t->room_bytes)
        return true;
    if (!begin_trail(es, t))
        return false;
    if (!trail_has_room(&t->trail, bytes + ROOM_AHEAD_BYTES))
        return trail_has_room(&t->trail, bytes);
    t->room_bytes = bytes + ROOM_AHEAD_BYTES;
    return true;
}

bool trail__changed(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    if (e->trail.changed_at != 0)
        return true;
    uint64_t bytes = t->booked_bytes + RECORD_BYTES_BESIDES + e->state_bytes;
    bool slow = t->booked_ns >= BOOKED_MS_MAX * NS_PER_MS && t->costs[e->kind].ns > TRAIL_QUICK_NS;
    bytes += dedup_record_room(e->dedup) + system__unsaved_bytes(e);
    if (slow || !has_room(es, t, bytes) || !push(t, e)) {
        note_full(es, e, slow);
        return false;
    }
    t->booked_bytes = bytes;
    t->booked_ns += t->costs[e->kind].ns;
    return true;
}

void trail__renew(struct entities *es, struct entity *e)
{
    if (es->trailing == NULL || (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_STOPPING) ||
        entity__postpones(e, AFTER_LOCK_RECORD))
        return;
    if (!trail__changed(es, e))
        set_missing(es->trailing, e, true);
}

/* ---- replacing and freeing ---- */

/* A durable change makes no record, so one that an entity has may be older than a commit whose
 * answer has not come. These few are written at once: a booking might be refused. */
void trail_renew_partition(struct entities *es, uint32_t partition_id)
{
    const struct table *t = &es->partitions[partition_id];
    for (uint32_t i = 0; es->trailing != NULL && i < table_slots(t); i++) {
        struct entity *e = t->slots[i];
        struct record record;
        if (e == NULL || (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_STOPPING) ||
            trail_get(&es->trailing->trail, e->trail.slot, &record).len == 0 ||
            (record.version == e->version &&
             record.epoch == es->ownership->entries[partition_id].epoch))
            continue;
        bool kept = !entity__postpones(e, AFTER_LOCK_RECORD) && trail__make(es, e, &record) == 0 &&
                    trail_put(&es->trailing->trail, &e->trail.slot, &record);
        if (!kept) { /* the old record may be of a version that is lost */
            dedup_restart_log(e->dedup);
            trail_drop(&es->trailing->trail, &e->trail.slot);
        }
        set_missing(es->trailing, e, !kept);
    }
}

void trail__forget(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    if (t == NULL)
        return;
    if (e->trail.changed_at != 0)
        t->changed[e->trail.changed_at - 1] = NULL;
    e->trail.changed_at = 0;
    trail_drop(&t->trail, &e->trail.slot);
    set_missing(t, e, false);
}

void trail__saved(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    struct record record;
    if (t == NULL)
        return;
    if (entity__is_clean(e)) {
        trail__forget(es, e);
        return;
    }
    if (e->trail.missing_late)
        e->trail.missing_late = false;
    else
        set_missing(t, e, false);
    if (trail_get(&t->trail, e->trail.slot, &record).len == 0)
        return;
    /* With its old base, a record that stays could write this commit again. */
    if (record.version <= e->saved)
        trail_drop(&t->trail, &e->trail.slot);
    else if (!entity__postpones(e, AFTER_LOCK_RECORD) && !trail__changed(es, e))
        save__want_durable(es, e);
}

/* ---- writing the records, at the end of a turn ---- */

enum {
    /* A kind may turn slow without warning, and the lease has to be renewed. */
    SLOW_MS_MAX = 1000,
    SHRINK_MS = 250,
    UNTIMED_N = 15, /* records that follow a quick one */
};

/* Has an entity saved whose record cannot be written. */
static void save_instead(struct entities *es, struct entity *e)
{
    dedup_restart_log(e->dedup);
    set_missing(es->trailing, e, true);
    save__want_durable(es, e);
    save__hurry(es);
}

/* Takes back the replies that counted on the record, with the others of its partition. */
static void give_up(struct entities *es, struct entity *e, bool slow)
{
    note_full(es, e, slow);
    save_instead(es, e);
    ownership_note_loss(es->ownership, entity__partition_id(es, e));
}

static inline void write_record(struct entities *es, struct trailing *t, struct entity *e)
{
    struct record record;
    if (trail__make(es, e, &record) != 0) {
        save_instead(es, e); /* which crashes the entity, as it would have later */
        return;
    }
    entity__note_state_bytes(e, record.state.len);
    if (t->generation == 0 || !trail_put(&t->trail, &e->trail.slot, &record))
        give_up(es, e, false);
    else if (e->trail.missing)
        set_missing(t, e, false);
}

void trail__write_now(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    t->changed[e->trail.changed_at - 1] = NULL;
    e->trail.changed_at = 0;
    begin_trail(es, t);
    write_record(es, t, e);
}

/* Returns how long the record took, if its kind is slow; else 0. The lesser of two counts, since
 * the process may have been paused. */
static uint64_t write_timed(struct entities *es, struct trailing *t, struct entity *e)
{
    struct trail_cost *cost = &t->costs[e->kind];
    uint64_t began_ns = turn_clock_ns(&es->fx->turn);
    write_record(es, t, e);
    uint64_t ns = turn_clock_ns(&es->fx->turn) - began_ns;
    cost->ns = ns < cost->last_ns ? ns : cost->last_ns;
    cost->last_ns = ns;
    cost->untimed_n = ns <= TRAIL_QUICK_NS ? UNTIMED_N : 0;
    return cost->ns > TRAIL_QUICK_NS ? cost->ns : 0;
}

/* Has the processor fetch what the records of a group need, as entities_prefetch does for calls: a
 * turn touches more pages than the TLB holds, so its first entities are cold by its end. */
static void prefetch(const struct trailing *t, uint32_t first)
{
    uint32_t end = first + PREFETCH_GROUP < t->changed_n ? first + PREFETCH_GROUP : t->changed_n;
    for (uint32_t i = end; i < end + PREFETCH_GROUP && i < t->changed_n; i++) {
        const struct entity *e = t->changed[i];
        if (e == NULL)
            continue;
        prefetch_line(e);
        prefetch_line(&e->extra);
        prefetch_line(e->id);
    }
    for (uint32_t i = first; i < end; i++) {
        const struct entity *e = t->changed[i];
        if (e == NULL)
            continue;
        trail_prefetch(&t->trail, e->trail.slot);
        prefetch_bytes(e->state, PREFETCH_SMALL_BYTES);
        dedup_prefetch(e->dedup);
    }
    for (uint32_t i = first; i < end; i++) {
        if (t->changed[i] != NULL)
            trail_prefetch_place(&t->trail, t->changed[i]->trail.slot);
    }
}

/* Only with nothing booked: a booking has counted on room that is reserved. A node has a turn each
 * second at least, for its lease. */
static void shrink(const struct entities *es, struct trailing *t)
{
    if (es->fx->now.mono_ns < t->shrink_ns)
        return;
    t->shrink_ns = es->fx->now.mono_ns + SHRINK_MS * NS_PER_MS;
    t->room_bytes = 0;
    trail_shrink(&t->trail);
}

void trail__flush(struct entities *es)
{
    struct trailing *t = es->trailing;
    uint64_t slow_ns = 0;
    begin_trail(es, t);
    if (t->changed_n == 0) {
        shrink(es, t);
        return;
    }
    for (uint32_t i = 0; i < t->changed_n; i++) {
        struct entity *e = t->changed[i];
        if (i % PREFETCH_GROUP == 0)
            prefetch(t, i);
        if (e == NULL)
            continue;
        struct trail_cost *cost = &t->costs[e->kind];
        e->trail.changed_at = 0;
        if (cost->untimed_n > 0) {
            cost->untimed_n--;
            write_record(es, t, e);
        } else if (slow_ns < SLOW_MS_MAX * NS_PER_MS || cost->ns <= TRAIL_QUICK_NS) {
            slow_ns += write_timed(es, t, e);
        } else {
            give_up(es, e, true);
        }
    }
    t->changed_n = 0;
    t->booked_bytes = t->booked_ns = t->room_bytes = 0;
    if (trail_bytes_used(&t->trail) > t->trail.bytes / 2) /* before anybody has to wait */
        entities_persist_all(es);
}

/* See trail.h. */
#include "node/entities/copies/trail.h"

#include <stdlib.h>

enum {
    CHANGED_FIRST = 256,
    CHANGED_MAX = 1 << 29,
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

void trail__stats(const struct entities *es, struct trail_figures *figures)
{
    const struct trailing *t = es->trailing;
    if (t != NULL)
        *figures = (struct trail_figures){.records = trail_records(&t->trail),
                                          .bytes = trail_bytes_used(&t->trail),
                                          .bytes_max = t->trail.bytes,
                                          .full = t->full_n,
                                          .missing = t->missing_n};
}

bool trail__begin(const struct entities *es, struct trailing *t)
{
    if (t->generation != es->self->generation && es->self->generation != 0 &&
        trail_begin(&t->trail, es->self->cluster_uid, es->self->generation)) {
        t->generation = es->self->generation;
        trail_set_missing(&t->trail, t->missing_n > 0);
    }
    return t->generation != 0;
}

void trail__set_missing(struct trailing *t, struct entity *e, bool missing)
{
    e->missing_late = missing && e->saving != 0;
    if (e->missing == missing)
        return;
    e->missing = missing;
    t->missing_n = missing ? t->missing_n + 1 : t->missing_n - 1;
    if (t->generation != 0)
        trail_set_missing(&t->trail, t->missing_n > 0);
}

void trail__note_full(struct entities *es, const struct entity *e, bool slow)
{
    struct trailing *t = es->trailing;
    uint64_t now_ns = es->fx->now.mono_ns;
    t->full_n++;
    if (t->told_ns != 0 && now_ns - t->told_ns < TOLD_S * NS_PER_S)
        return;
    t->told_ns = now_ns;
    log_add(es->fx, RUNTIME_WARN,
            "the trail cannot take all changes: their replies wait for the store", "entity",
            entity__name(es, e), "why",
            slow ? "its kind takes long to save a state: make states smaller, or save quicker"
                 : "the trail is full: raise trail-max, or make room where it lies",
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
    e->changed_at = t->changed_n & (2U * CHANGED_MAX - 1);
    trail_prefetch(&t->trail, e->slot);
    return true;
}

static bool has_room(const struct entities *es, struct trailing *t, uint64_t bytes)
{
    if (bytes <= t->room_bytes)
        return true;
    if (!trail__begin(es, t))
        return false;
    if (!trail_has_room(&t->trail, bytes + ROOM_AHEAD_BYTES))
        return trail_has_room(&t->trail, bytes);
    t->room_bytes = bytes + ROOM_AHEAD_BYTES;
    return true;
}

bool trail__changed(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    if (e->changed_at != 0)
        return true;
    uint64_t bytes = t->booked_bytes + RECORD_BYTES_BESIDES + e->state_bytes;
    bool slow = t->booked_ns >= BOOKED_MS_MAX * NS_PER_MS && t->costs[e->kind].ns > TRAIL_QUICK_NS;
    bytes += dedup_memory(e->dedup);
    if (slow || !has_room(es, t, bytes) || !push(t, e)) {
        trail__note_full(es, e, slow);
        return false;
    }
    t->booked_bytes = bytes;
    t->booked_ns += t->costs[e->kind].ns;
    return true;
}

void trail__renew(struct entities *es, struct entity *e)
{
    if (es->trailing == NULL || (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_STOPPING))
        return;
    if (!trail__changed(es, e))
        trail__set_missing(es->trailing, e, true);
}

/* ---- replacing and freeing ---- */

void trail__keep(struct entities *es, struct entity *e, struct troupe_bytes record)
{
    struct trailing *t = es->trailing;
    struct record parts;
    if (t == NULL)
        return;
    bool kept = t->generation != 0 && record_read(record, &parts) > 0 &&
                trail_put(&t->trail, &e->slot, &parts);
    if (!kept) /* the record before may be of a version that is lost */
        trail_drop(&t->trail, &e->slot);
    trail__set_missing(t, e, !kept);
}

void trail__forget(struct entities *es, struct entity *e, bool keeps_record)
{
    struct trailing *t = es->trailing;
    if (t == NULL)
        return;
    if (e->changed_at != 0)
        t->changed[e->changed_at - 1] = NULL;
    e->changed_at = 0;
    if (keeps_record)
        return;
    trail_drop(&t->trail, &e->slot);
    trail__set_missing(t, e, false);
}

void trail__saved(struct entities *es, struct entity *e)
{
    struct trailing *t = es->trailing;
    struct record record;
    if (t == NULL)
        return;
    if (entity__is_clean(e)) {
        trail__forget(es, e, false);
        return;
    }
    if (e->missing_late)
        e->missing_late = false;
    else
        trail__set_missing(t, e, false);
    if (trail_get(&t->trail, e->slot, &record).len > 0 && record.version <= e->saved)
        trail_drop(&t->trail, &e->slot);
}

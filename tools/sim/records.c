/* See promises.h: records and rows as they are written. The linker leads the
 * product's calls of record_write and trail_put through here, so that a run can also die in the
 * middle of them. */
#include "tools/sim/records.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/trail.h"
#include "node/collections/entity/entries.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"
#include "node/indexes/entity/indexing.h"
#include "node/trail/rescue.h"
#include "proto/window.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/faults/trails.h"
#include "tools/sim/promises.h"
#include "tools/sim/wallets/wallets.h"

static struct run *the_run; /* inside a step or a collect */
static bool is_putting;

void records_enter(struct run *run)
{
    the_run = run;
}

/* ---- numbers ---- */

static bool is_above(uint64_t epoch, uint64_t version, const struct sighting *s)
{
    return epoch != s->epoch ? epoch > s->epoch : version > s->version;
}

static void sight(struct world *w, const struct store_key *key, uint64_t epoch, uint64_t version,
                  struct troupe_bytes state)
{
    struct noted *e = promises_note(w, key);
    if (e == NULL)
        return;
    const struct sighting now = {epoch, version, name_text_hash(state)};
    e->shaken |= failover_is_shaking(w);
    for (const struct sighting *s = e->sightings; s < e->sightings + SIGHTINGS_KEPT; s++) {
        if (s->epoch != epoch || s->version != version)
            continue;
        if (s->hash != now.hash)
            world_fail(w, "%s/%s: two states are version %" PRIu64 " of epoch %" PRIu64, e->kind,
                       e->id, version, epoch);
        return;
    }
    e->sightings[e->sightings_n++ % SIGHTINGS_KEPT] = now;
    if (is_above(epoch, version, &e->top))
        e->top = now;
}

/* The kinds that are watched need no context to save, so the run notices nothing of this. The
 * output of an undecided change does not leave before its row does. */
void records_told(const struct entities *es, const struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    const struct store_key key = {entity__partition_id(es, e), k->name,
                                  troupe_bytes(e->id, e->id_len)};
    struct world *w = the_run == NULL ? NULL : the_run->node->w;
    if (w == NULL || e->state == NULL || e->undecided || e->version == 0 ||
        promises_note(w, &key) == NULL)
        return;
    struct arena arena;
    arena_init(&arena, 1 << 10, 0);
    struct troupe_buffer state = {.arena = &arena, .max = STORE_STATE_BYTES_MAX};
    int rc = e->tombstone || e->absent ? 0 : k->def->save(NULL, e->state, &state);
    INVARIANT(rc == 0);
    sight(w, &key, es->ownership->entries[key.partition_id].epoch, e->version,
          troupe_bytes(state.data, state.len));
    arena_close(&arena);
}

static struct store_key key_of(const struct record *r)
{
    return (struct store_key){.partition_id = r->partition_id, .kind = r->kind, .id = r->id};
}

/* ---- windows of request ids ---- */

static size_t window_bit(struct troupe_bytes id, uint64_t version, struct troupe_bytes window)
{
    return (name_text_hash(id) + version + (window.len > 0 ? name_text_hash(window) : 0)) %
           WINDOW_BITS;
}

void records_made(const struct entities *es, const struct entity *e, const struct record *record)
{
    struct promises *judge = the_run == NULL ? NULL : the_run->node->w->promises;
    if (judge == NULL)
        return;
    struct arena arena;
    arena_init(&arena, 1 << 10, 0);
    struct envelope parts = {.version =
                                 record->deleted ? deletion__mark(e) : format_version_of(es, e),
                             .window = dedup_write(e->dedup, &arena)};
    if (entity__entries(e) != NULL)
        parts.section = collections_section(entity__collections(e), &arena);
    if (!e->absent)
        parts.index_set = indexing__set(e);
    size_t bit = window_bit(record->id, e->version, envelope_write(&parts, &arena));
    judge->windows[bit / 8] |= (uint8_t)(1U << bit % 8);
    arena_close(&arena);
}

static void check_window(struct world *w, const struct store_row *row)
{
    size_t bit = window_bit(row->key.id, row->version, row->envelope);
    if (w->promises != NULL && (w->promises->windows[bit / 8] >> bit % 8 & 1) == 0)
        world_fail(w,
                   "%.*s/%.*s: the recorded request ids of version %" PRIu64 " are not the owner's",
                   (int)row->key.kind.len, (const char *)row->key.kind.data, (int)row->key.id.len,
                   (const char *)row->key.id.data, row->version);
}

/* Checks the window that a rescue would write now. Few logs are ever rescued. */
static void check_log(struct record record)
{
    struct arena arena;
    if (the_run == NULL)
        return;
    arena_init(&arena, 1 << 10, 0);
    size_t len = record_read(window_fold(&record, &arena), &record);
    INVARIANT(len > 0);
    struct store_row row = rescue_row(&record);
    check_window(the_run->node->w, &row);
    arena_close(&arena);
}

/* ---- the trail ---- */

void __real_record_write(const struct record *r, uint8_t *to);
void __wrap_record_write(const struct record *r, uint8_t *to);

/* Writes some bytes of the record, at its front or its back, and ends the run there. */
static void die_writing(struct run *run, const struct record *r, uint8_t *to)
{
    struct world *w = run->node->w;
    size_t len = record_bytes(r), part = dice_below(&w->dice, len + 1);
    size_t from = dice_below(&w->dice, 2) == 0 ? 0 : len - part;
    uint8_t *whole = malloc(len);
    INVARIANT(whole != NULL);
    __real_record_write(r, whole);
    memcpy(to + from, whole + from, part);
    free(whole);
    world_trace(w, "%s dies after %zu of a record's %zu bytes", run->node->client, part, len);
    w->stats.torn++;
    run_doom(run);
}

void __wrap_record_write(const struct record *r, uint8_t *to)
{
    struct run *run = the_run;
    if (is_putting && run != NULL && run->dies_writing && !run->doomed && !run->node->w->quiet)
        die_writing(run, r, to);
    __real_record_write(r, to);
}

bool __real_trail_put(struct trail *t, trail_slot *slot, const struct record *record);
bool __wrap_trail_put(struct trail *t, trail_slot *slot, const struct record *record);

bool __wrap_trail_put(struct trail *t, trail_slot *slot, const struct record *record)
{
    if (the_run != NULL && the_run->node->w->mutant == MUTANT_FREED_FIRST &&
        (!record->logged || record->earlier.len == 0))
        trail_drop(t, slot);
    if (the_run != NULL) {
        struct store_key key = key_of(record);
        wallets_recorded(the_run->node->w, &key, record->state);
    }
    is_putting = true;
    bool put = __real_trail_put(t, slot, record);
    is_putting = false;
    struct record kept;
    if (put && record->logged && trail_get(t, *slot, &kept).len > 0) {
        kept.earlier_data = t->memory + (size_t)kept.earlier_place * PLACE_ALIGN;
        check_log(kept);
    }
    return put;
}

/* ---- the store ---- */

static void asked(struct run *run, const struct store_request *r)
{
    struct world *w = run->node->w;
    size_t rows_n;
    const struct store_row *rows = disk_rows(r, &rows_n);
    for (size_t i = 0; i < rows_n; i++)
        sight(w, &rows[i].key, rows[i].epoch, rows[i].version, rows[i].state);
    struct noted *e = r->op == STORE_PURGE ? promises_note(w, &r->u.purge.key) : NULL;
    if (e != NULL) {
        e->memory = 0;
        e->purging = e->top;
    }
}

void records_collected(struct run *run)
{
    if (run->node->w->promises == NULL)
        return;
    for (const struct store_request *r = run->fx.store; r != NULL; r = r->next)
        asked(run, r);
}

static void check_stays_away(struct world *w, const struct store_row *row)
{
    struct noted *e = promises_note(w, &row->key);
    struct store_row now;
    struct arena arena;
    if (e == NULL || is_above(row->epoch, row->version, &e->purged))
        return;
    arena_init(&arena, 1 << 10, 0);
    if (disk_load(w, &e->key, &arena, &now) && !is_above(now.epoch, now.version, &e->purged) &&
        !excuse_if(w, EXCUSE_COMMITS, e->shaken))
        world_fail(w, "%s/%s was purged, and a record has brought version %" PRIu64 " back",
                   e->kind, e->id, now.version);
    arena_close(&arena);
}

void records_committed(struct world *w, const struct store_request *r)
{
    if (r->op == STORE_SAVE && r->u.save.rescue) {
        w->stats.rescued += r->u.save.applied;
        for (size_t i = 0; i < r->u.save.rows_n; i++) {
            check_stays_away(w, &r->u.save.rows[i]);
            check_window(w, &r->u.save.rows[i]);
        }
    }
    bool purges = r->op == STORE_PURGE && !r->u.purge.fenced;
    struct noted *e = purges ? promises_note(w, &r->u.purge.key) : NULL;
    if (e != NULL) {
        e->purged = e->purging;
        w->stats.purged++;
    }
}

/* The store's answer to a save. A batch is one commit; what the store could not take, or of which
 * nobody knows whether it did, is sent again, same rows, same versions, until it is applied or
 * fenced (docs/internals/ownership.md). A fenced partition is dropped. Rows that somebody has
 * locked are left out by the store, and wait by themselves (locked.c).
 *
 * Where one row may be to blame, the batch is sent by halves (batch_size.c) until that row stands
 * alone; to write a row twice does no harm. What comes of it then:
 *
 *   its data are refused             its entity crashes
 *   the store has a newer version    what is in memory is not what is stored, and goes
 *   it cannot be written             it waits behind the others, and is tried again for as long as
 *                                    it takes (a damaged page, a trigger)
 *
 * A batch that fails after a while may be more than the store can do in the time that it gives a
 * statement. It is sent by halves, too, and later ones are as small until they succeed; then they
 * double again. */
#include <stdio.h>
#include <string.h>

#include "common/base/section.h"
#include "node/entities/persist/check.h"
#include "node/entities/run/results.h"
#include "storage/conflicts.h"

/* The entity's row is no longer on its way: what is next for it. */
static void settle(struct entities *es, struct entity *e)
{
    e->saving = 0;
    e->acked_late = false;
    switch ((enum entity_phase)e->phase) {
    case ENTITY_DROPPED:
        entity__free(es, e);
        return;
    case ENTITY_CRASHED:
        save__abort_crashed(es, e);
        e->unsure = false;
        entity__crash_settle(es, e);
        return;
    case ENTITY_ACTIVE:
    case ENTITY_STOPPING:
        if (!entity__is_clean(e)) {
            save__enqueue(es, e);
            planning__hurry_sends(es, e);
        } else if (e->phase == ENTITY_STOPPING) {
            entity__try_stop(es, e,
                             es->self->phase == RUNTIME_STOPPING ? TROUPE_STOP_SHUTDOWN
                                                                 : TROUPE_STOP_REQUEST);
        } else if (e->stop_idle) {
            entity__try_stop(es, e, TROUPE_STOP_IDLE);
        }
        return;
    case ENTITY_NEW:
    case ENTITY_LOADING:
    case ENTITY_QUARANTINED:
        break;
    }
    INVARIANT(!"an entity that is saved is active, stopping, crashed or dropped");
}

static void row_written(struct entities *es, struct store_row *row)
{
    struct entity *e = row->data;
    INVARIANT(e->saving == row->version);
    if (row->version > row->base.version)
        check__confirmed(es, e->kind, row, false);
    e->stale_wake &= !row->wake.changed;
    EACH_FEATURE (es, f, written)
        f->written(es, e, row);
    entity__mark_unwritten(es, e, false);
    bool alive = e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING;
    if (alive) {
        INVARIANT(e->version >= row->version && e->saved < row->version);
        e->saved = row->version;
        e->rechecks = false;
        e->may_be_swept = store_may_sweep(row);
        e->acked = e->acked_late;
        if (entity__is_clean(e)) {
            INVARIANT(es->dirty_n > 0);
            es->dirty_n--;
            e->dirty_ns = es->fx->now.mono_ns;
        }
        trail__saved(es, e);
        locked__saved(es, e);
        e->unsure = false;
        gate__open(es, e);
        EACH_FEATURE (es, f, saved)
            f->saved(es, e, row);
    } else if (e->phase == ENTITY_CRASHED) { /* this much of it survived the crash */
        e->saved = row->version;
        gate__open(es, e);
        e->saved = 0;
    }
    settle(es, e);
}

void save__committed(struct entities *es, struct entity *e, const struct store_row *committed)
{
    struct store_row row = *committed;
    INVARIANT(e->saving == 0 && e->version == row.version && !e->stop_idle);
    entity__dequeue(e);
    e->saving = row.version;
    row.data = e;
    if (row.tables != STORE_TABLES_NOTHING)
        rows_warning__update(e, NULL);
    es->rows_saved_n++;
    row_written(es, &row);
}

/* Discards the entity's memory, which cannot be saved. The next call loads the stored version. */
static void row_lost(struct entities *es, struct store_row *row)
{
    struct entity *e = row->data;
    ownership_note_loss(es->ownership, row->key.partition_id);
    e->unsure = true;
    if (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_STOPPING) {
        settle(es, e);
        return;
    }
    e->saving = 0;
    entity__drop(es, e, true);
}

/* The store has a newer version than this one, though we own the entity: what we have in memory is
 * not what comes after that. Whether this change is part of it, nobody knows. */
static void row_superseded(struct entities *es, struct store_row *row)
{
    struct entity *e = row->data;
    if (e->phase != ENTITY_DROPPED) /* else the row may be that of its successor on this node */
        log_add(es->fx, RUNTIME_ERROR,
                "the store has a newer version of an entity than its owner; reloading", "entity",
                entity__name(es, e), NULL);
    row_lost(es, row);
}

/* The store lacks something that the row builds on: its base, or changes of a collection
 * (node/collections/README.md). */
static void row_has_gap(struct entities *es, const struct save_batch *b, struct store_row *row)
{
    struct entity *e = row->data;
    e->unsure |= b->uncertain_n > b->done_n;
    if (e->phase != ENTITY_ACTIVE && e->phase != ENTITY_STOPPING) {
        if (e->phase == ENTITY_CRASHED)
            losses__reverted(es, &row->key);
        row_lost(es, row);
        return;
    }
    switch (envelope_has_section(row->envelope) ? entries__gap(es, e, row) : GAP_RELOAD) {
    case GAP_RESEND:
        e->durable = e->version;
        trail__renew(es, e);
        settle(es, e);
        break;
    case GAP_RELOAD:
        e->saving = 0;
        check__revert(es, e);
        break;
    case GAP_DAMAGED:
        e->saving = 0;
        entity__damaged(es, e, "its stored entries do not match its row");
        break;
    }
}

static bool is_fenced(const struct store_save *save, uint32_t partition_id)
{
    for (size_t i = 0; i < save->fenced_n; i++) {
        if (save->fenced[i] == partition_id)
            return true;
    }
    return false;
}

/* The rows of fenced partitions are taken out of flight; then the partitions are dropped, unless
 * the fence is one that we have moved past ourselves by winning the partition again with its state
 * untouched. */
static void rows_fenced(struct entities *es, struct save_batch *b, struct store_row *rows,
                        uint32_t n)
{
    const struct store_save *save = &b->request.u.save;
    bool uncertain = b->uncertain_n > b->done_n;
    for (uint32_t i = 0; i < n; i++) {
        struct entity *e = rows[i].data;
        if (!is_fenced(save, rows[i].key.partition_id))
            continue;
        e->unsure |= uncertain;
        settle(es, e);
    }
    for (size_t i = 0; i < save->fenced_n; i++) {
        uint32_t partition_id = save->fenced[i];
        uint64_t epoch = 0;
        for (uint32_t r = 0; r < n; r++)
            epoch = rows[r].key.partition_id == partition_id ? rows[r].epoch : epoch;
        if (ownership_is_held(es->ownership, partition_id) &&
            es->ownership->entries[partition_id].epoch == epoch)
            UPCALL(es->fx->upcalls, fenced, partition_id, uncertain);
    }
}

static void finish_batch(struct entities *es, struct save_batch *b)
{
    b->used = false;
    INVARIANT(es->saves_used > 0);
    es->saves_used--;
    arena_reset(&b->arena);
    arena_reset(&b->outputs);
}

void entities_count_commit(struct entities *es, uint64_t sent_ns, bool worked)
{
    if (!worked) {
        es->commit_failures_n++;
        return;
    }
    es->committed_ns = sent_ns;
    es->commit_us = (es->fx->now.mono_ns - sent_ns + 1) / 1000;
    histogram_add(&es->commits, es->commit_us);
}

static void note_speed(struct entities *es, const struct save_batch *b, uint32_t rows)
{
    uint64_t took_ns = es->fx->now.mono_ns - b->sent_ns + 1;
    entities_count_commit(es, b->sent_ns, true);
    overlap_note(&es->save_overlap, b->sent_ns, es->fx->now.mono_ns, b->rows + b->done_n,
                 b->part_n);
    es->rows_saved_n += rows;
    if (rows >= OVERLAP_ROWS) {
        uint64_t rate = rows * NS_PER_S / took_ns;
        es->rows_per_s = es->rows_per_s == 0 ? rate : (es->rows_per_s * 7 + rate) / 8;
    }
}

/* Nobody knows whether it was applied. */
static void part_uncertain(struct save_batch *b)
{
    if (b->uncertain_n < b->done_n + b->part_n)
        b->uncertain_n = b->done_n + b->part_n;
}

/* Sets the size of the next part: the unsettled rows, up to the save batch size. */
void save__next_part(const struct entities *es, struct save_batch *b)
{
    uint32_t left = b->rows_n - b->done_n;
    b->part_n = left < es->save_batch_size ? left : es->save_batch_size;
}

/* Somebody has locked the row, and nothing of it has changed. If an earlier attempt may have been
 * applied, or be yet, the very same row has to be repeated: then it keeps its mark, and its place
 * in the batch. */
static void row_locked(struct entities *es, const struct save_batch *b, struct store_row *row)
{
    struct entity *e = row->data;
    if (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING)
        locked__found(es, e, row->locked_by);
    if (b->uncertain_n > b->done_n)
        return;
    row->locked_by = NULL;
    settle(es, e);
}

/* Settles the part, except for locked rows that have to be repeated. Moves those rows to the end of
 * the part, where the next part begins. */
static void part_settled(struct entities *es, struct save_batch *b)
{
    struct store_row *rows = b->rows + b->done_n;
    uint32_t settled = b->part_n;
    for (uint32_t i = b->part_n; i-- > 0;) {
        if (rows[i].locked_by != NULL)
            rows[--settled] = rows[i];
    }
    if (settled < b->part_n) {
        part_uncertain(b);
        b->around = true;
        if (b->done_n + b->part_n == b->rows_n)
            b->retry_ns = es->fx->now.mono_ns + LOCKED_RETRY_MS * NS_PER_MS;
    }
    b->done_n += settled;
}

static void rows_applied(struct entities *es, struct save_batch *b)
{
    const struct store_save *save = &b->request.u.save;
    struct store_row *rows = b->rows + b->done_n;
    for (uint32_t i = 0; i < b->part_n; i++) {
        if (save->fenced_n > 0 && is_fenced(save, rows[i].key.partition_id))
            continue;
        if (rows[i].tables != STORE_TABLES_NOTHING && rows[i].locked_by == NULL && !rows[i].gap)
            rows_warning__update(rows[i].data, rows[i].behind);
        if (rows[i].locked_by != NULL) {
            row_locked(es, b, &rows[i]);
        } else if (rows[i].gap) {
            row_has_gap(es, b, &rows[i]);
        } else if (save->skipped > 0) {
            row_superseded(es, &rows[i]);
        } else {
            if (rows[i].version > rows[i].base.version)
                check__committed_after(es, b->oldest_ns);
            row_written(es, &rows[i]);
        }
    }
    if (save->fenced_n > 0)
        rows_fenced(es, b, rows, b->part_n);
}

/* Halves the part after a failure that a single row may have caused. Returns false if the part has
 * only one row. */
static bool part_cut(struct entities *es, struct save_batch *b)
{
    return batch_size__cut(es, &b->part_n, b->sent_ns, &es->save_batch_size);
}

static void part_applied(struct entities *es, struct save_batch *b)
{
    const struct store_save *save = &b->request.u.save;
    b->failures = 0;
    b->retry_ns = 0;
    b->moved_ns = es->fx->now.mono_ns;
    if (save->skipped > 0 && b->part_n > 1) { /* which of them, smaller ones will tell */
        part_uncertain(b);                    /* till then nobody knows which ones it has written */
        part_cut(es, b);
        return;
    }
    note_speed(es, b, (uint32_t)save->applied);
    batch_size__grow(es, b->sent_ns, &es->save_batch_size, es->self->config.save_rows_max);
    rows_applied(es, b);
    if (save->locked_n == 0)
        b->done_n += b->part_n;
    else
        part_settled(es, b);
    save__next_part(es, b);
    if (b->part_n == 0)
        finish_batch(es, b);
}

/* Goes on behind the first row, which is settled, or another batch's. */
static void row_leaves(struct entities *es, struct save_batch *b)
{
    b->done_n++;
    save__next_part(es, b);
    if (b->part_n == 0)
        finish_batch(es, b);
}

/* Returns another batch that has a row which cannot be written; NULL: there is none with room. */
static struct save_batch *other_failing(struct entities *es, const struct save_batch *b)
{
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        struct save_batch *other = &es->saves[i];
        if (other != b && other->used && !other->out && other->failures > 0 &&
            other->rows_n < es->self->config.save_rows_max)
            return other;
    }
    return NULL;
}

static bool copy_bytes(struct arena *arena, struct troupe_bytes *bytes)
{
    if (bytes->len > 0)
        *bytes = arena_copy(arena, *bytes);
    return bytes->len == 0 || bytes->data != NULL;
}

/* Puts the first row of b behind those of another batch. False: out of memory. */
static bool row_moves(struct save_batch *b, struct save_batch *to)
{
    struct store_row row = b->rows[b->done_n];
    if (!copy_bytes(&to->arena, &row.state) || !copy_bytes(&to->arena, &row.envelope) ||
        !copy_bytes(&to->arena, &row.plans) || !copy_bytes(&to->arena, &row.json))
        return false;
    to->rows[to->rows_n++] = row;
    if (b->uncertain_n > b->done_n)
        to->uncertain_n = to->rows_n;
    to->oldest_ns = b->oldest_ns < to->oldest_ns ? b->oldest_ns : to->oldest_ns;
    to->risk_ns = b->risk_ns < to->risk_ns ? b->risk_ns : to->risk_ns;
    return true;
}

/* Puts the first row behind the others, as it cannot be written for now. All such rows gather in
 * one batch, so that the other flights are free. */
static void row_gives_way(struct entities *es, struct save_batch *b)
{
    entity__mark_unwritten(es, b->rows[b->done_n].data, true);
    struct save_batch *to = other_failing(es, b);
    if (to != NULL && row_moves(b, to)) {
        row_leaves(es, b);
        return;
    }
    struct store_row *first = &b->rows[b->done_n], row = *first;
    uint32_t others = b->rows_n - b->done_n - 1;
    memmove(first, first + 1, others * sizeof *first);
    first[others] = row;
    if (b->uncertain_n > b->done_n)
        b->uncertain_n = b->rows_n;
}

/* Tries again later: the store could not do it just now, or not say what it did. */
static void part_failed(struct entities *es, struct save_batch *b)
{
    bool slow = batch_size__was_slow(es, b->sent_ns);
    es->commit_failures_n++;
    if (b->request.error == TROUPE_EOUTCOME) {
        part_uncertain(b);
        es->doubt_ns = es->fx->now.mono_ns;
    }
    b->retry_ns = es->fx->now.mono_ns + effects_backoff(es->fx, b->failures++);
    bool again = b->failures > PART_FAILURES_MAX;
    if ((slow || again) && !part_cut(es, b) && again)
        row_gives_way(es, b);
}

static void row_rejected(struct entities *es, struct save_batch *b)
{
    struct entity *e = b->rows[b->done_n].data;
    char why[160];
    snprintf(why, sizeof why, "the store rejected its state: %.120s", b->request.errmsg);
    results__note_crash(es, e, "save", why);
    b->moved_ns = es->fx->now.mono_ns;
    e->saving = 0;
    if (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING)
        entity__crash(es, e, why);
    else
        settle(es, e);
    row_leaves(es, b);
}

/* Looks for the row that the store refuses; nothing has changed. If it refuses one after the other,
 * that is no row's fault, and there is no hurry. */
static void part_refused(struct entities *es, struct save_batch *b)
{
    b->retry_ns = 0;
    if (part_cut(es, b))
        return;
    if (!b->request.refused || b->request.error == TROUPE_EREJECTED) {
        row_rejected(es, b);
        return;
    }
    es->commit_failures_n++;
    if (b->failures++ >= PART_REFUSED_MAX)
        b->retry_ns = es->fx->now.mono_ns + effects_backoff(es->fx, b->failures - PART_REFUSED_MAX);
    row_gives_way(es, b);
}

void save__done(void *owner, struct store_request *request)
{
    struct entities *es = owner;
    struct save_batch *b = LIST_ENTRY(request, struct save_batch, request);
    INVARIANT(b->used && b->out);
    b->out = false;
    bool gone = es->self->timeline_ns != 0 && b->sent_ns <= es->self->timeline_ns;
    if (request->error == 0 && (gone || tables_out__was_early(es, b))) {
        part_uncertain(b); /* the copy that took it may be gone, or a map is new: once more */
        b->retry_ns = es->fx->now.mono_ns;
    } else if (request->error == 0) {
        part_applied(es, b);
    } else if (batch_size__is_refused(request)) {
        part_refused(es, b);
    } else {
        part_failed(es, b);
    }
}

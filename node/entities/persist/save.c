/* Persistence. What handlers change is gathered into batches; a batch is one commit of the store.
 *
 * Two queues feed the batches: durable_queue, entities whose changes somebody waits for, and
 * due_queue, entities whose changes are old enough, that are to stop, or that are flushed. A change
 * that nobody waits for first rests in its kind's dirty list (oldest first) and becomes due early
 * enough that the whole backlog is persisted within the kind's persist_interval (dirty.c). An
 * entity is in one batch at a time. What the store answers is commit.c's. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/index_set.h"
#include "node/entities/run/results.h"
#include "node/entities/snapshot.h"

enum {
    SAVE_FILL_MS = 20, /* for one commit */
    /* The other flights only hide distance: more large commits would just queue at the store. They
     * carry only changes that a caller waits for, up to a share of save_bytes_max. */
    GATHERED_FLIGHTS_MAX = 3,
    SMALL_FLIGHT_DIVISOR = 16,
};

static bool gathers(const struct entities *es, const struct save_batch *b)
{
    return b - es->saves < GATHERED_FLIGHTS_MAX;
}

/* Entities that were dropped meanwhile are in no table: nobody else knows them. */
static void save_free_dropped(struct entities *es, const struct save_batch *b)
{
    for (uint32_t i = b->done_n; b->used && i < b->rows_n; i++) {
        struct entity *e = b->rows[i].data;
        if (e->phase == ENTITY_DROPPED)
            entity__free(es, e);
    }
}

void save__close(struct entities *es)
{
    for (uint32_t i = 0; es->saves != NULL && i < es->self->config.saves_in_flight_max; i++) {
        save_free_dropped(es, &es->saves[i]);
        arena_close(&es->saves[i].arena);
        arena_close(&es->saves[i].outputs);
        free(es->saves[i].rows);
    }
    free(es->saves);
}

/* ---- capturing ---- */

int save__capture(struct entities *es, struct entity *e, struct arena *arena, struct store_row *row,
                  char *why, size_t why_bytes)
{
    struct snapshot s;
    /* The key also names a row that fails. */
    row->key = (struct store_key){entity__partition_id(es, e), es->kinds->all[e->kind].name,
                                  troupe_bytes(e->id, e->id_len)};
    int rc = snapshot_take(es, e, SNAPSHOT_SAVE, arena, &s, why, why_bytes);
    if (rc != 0)
        return rc;
    if (!snapshot_write_row(es, e, &s, arena, row)) {
        snprintf(why, why_bytes, "out of memory while saving the state");
        return TROUPE_ENOMEM;
    }
    row->index_changed = es->kinds->all[e->kind].is_indexed && indexing__must_write(e);
    row->wake.changed |= e->stale_wake;
    if (!row->deleted) {
        e->transient = false; /* that is in the row, too */
        entity__measure(es, e, row->state.len);
        limit__saved(es, e, row->state.len);
    }
    return 0;
}

/* The next entity to persist, taken out of its queue; NULL when there is none. */
static struct entity *next_entity(struct entities *es, const struct save_batch *b)
{
    struct entity *e = entity__pop(b->around ? &es->locked.queue : &es->durable_queue);
    return e != NULL || b->around || !gathers(es, b) ? e : entity__pop(&es->due_queue);
}

/* States whose kind takes long to write them leave with several commits, so that the node has time
 * for others in between. */
static bool takes_long(const struct entities *es, const struct save_batch *b, uint64_t began_ns)
{
    const struct turn *turn = &es->fx->turn;
    return b->rows_n > 0 && b->rows_n % turn_group(turn) == 0 &&
           turn_clock_ns(turn) - began_ns >= SAVE_FILL_MS * NS_PER_MS;
}

static void save_fill(struct entities *es, struct save_batch *b)
{
    size_t bytes = 0, bytes_max = es->self->config.save_bytes_max;
    if (!gathers(es, b))
        bytes_max = bytes_max / SMALL_FLIGHT_DIVISOR + 1;
    struct entity *e;
    uint64_t began_ns = turn_clock_ns(&es->fx->turn);
    while (b->rows_n < es->self->config.save_rows_max && bytes < bytes_max &&
           !takes_long(es, b, began_ns) && (e = next_entity(es, b)) != NULL) {
        INVARIANT(e->saving == 0 && !entity__is_clean(e));
        uint32_t partition_id = entity__partition_id(es, e);
        if (e->undecided)
            continue; /* the transaction writes the row, or queues the entity again */
        if (!ownership_is_held(es->ownership, partition_id) ||
            es->ownership->entries[partition_id].going)
            continue; /* waits, in no queue, for its partition to be won again or dropped */
        char why[160];
        struct store_row *row = &b->rows[b->rows_n];
        int rc = save__capture(es, e, &b->arena, row, why, sizeof why);
        if (rc != 0) {
            results__note_crash(es, e, "save", why);
            if (rc == TROUPE_ELIMIT)
                entity__outgrown(es, e);
            else
                entity__crash(es, e, why);
            continue;
        }
        if (save__is_at_risk(e) && e->dirty_ns < b->risk_ns)
            b->risk_ns = e->dirty_ns;
        e->saving = e->version;
        b->oldest_ns = e->dirty_ns < b->oldest_ns ? e->dirty_ns : b->oldest_ns;
        b->rows_n++;
        bytes += row->state.len + row->envelope.len + row->plans.len;
        if (row->index_changed)
            bytes += envelope_index_bytes(row->envelope);
    }
}

/* ---- sending ---- */

/* `again`: the rows were made for an earlier request. */
static void send(struct entities *es, struct save_batch *b, bool again)
{
    INVARIANT(b->used && !b->out && b->part_n > 0 && b->done_n + b->part_n <= b->rows_n);
    tables_out__fill(es, b, again);
    store_sort_rows(b->rows + b->done_n, b->part_n);
    arena_reset(&b->outputs);
    b->request = (struct store_request){.op = STORE_SAVE, .arena = &b->outputs};
    b->request.u.save = (struct store_save){
        .name = es->self->config.name,
        .generation = es->self->generation,
        .rows = b->rows + b->done_n,
        .rows_n = b->part_n,
        .around = b->around,
    };
    b->out = true;
    b->sent_ns = es->fx->now.mono_ns;
    effects_submit(es->fx, &b->request, &b->callback);
}

static struct save_batch *free_batch(struct entities *es)
{
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        if (!es->saves[i].used)
            return &es->saves[i];
    }
    return NULL;
}

/* How many batches were sent a moment ago, and when there will be one fewer: UINT64_MAX if none. */
static uint64_t away_ns(const struct entities *es, uint32_t *fresh_n)
{
    uint64_t until_ns = UINT64_MAX;
    *fresh_n = 0;
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        uint64_t away = b->sent_ns + OVERLAP_AWAY_MS * NS_PER_MS;
        if (!b->used || away <= es->fx->now.mono_ns)
            continue;
        ++*fresh_n;
        until_ns = away < until_ns ? away : until_ns;
    }
    return until_ns;
}

/* Returns whether enough waits to justify one more commit in flight. */
static bool is_worth_a_flight(const struct entities *es, const struct save_batch *b)
{
    uint32_t fresh_n, n = 0;
    bool awaited = !list_is_empty(&es->durable_queue);
    if (!gathers(es, b) && !(awaited && overlap_pays(&es->save_overlap)))
        return false;
    away_ns(es, &fresh_n);
    size_t needed = overlap_rows_needed(&es->save_overlap, fresh_n, awaited);
    const struct list *queues[] = {&es->durable_queue, &es->due_queue};
    for (size_t q = 0; q < 2; q++) {
        for (const struct list *l = queues[q]->next; l != queues[q] && n < needed; l = l->next)
            n++;
    }
    return n >= needed;
}

static void begin_flight(struct entities *es, struct save_batch *b, bool around)
{
    b->rows_n = b->done_n = b->failures = 0;
    b->uncertain_n = 0;
    b->oldest_ns = b->risk_ns = UINT64_MAX;
    b->moved_ns = es->fx->now.mono_ns;
    b->around = around;
    save_fill(es, b);
    if (b->rows_n == 0) {
        arena_reset(&b->arena);
        return;
    }
    b->used = true;
    save__next_part(es, b);
    es->saves_used++;
    send(es, b, false);
}

static bool is_paused(const struct entities *es)
{
    return map_fit__is_awaited(es) || entities_are_checking(es);
}

void save__flush(struct entities *es)
{
    map_fit__tick(es);
    if (is_paused(es))
        return;
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        struct save_batch *b = &es->saves[i];
        if (b->used && !b->out && es->fx->now.mono_ns >= b->retry_ns)
            send(es, b, true);
    }
    struct save_batch *b;
    if (locked__is_due(es) && (b = free_batch(es)) != NULL) {
        es->locked.retry_ns = es->fx->now.mono_ns + LOCKED_RETRY_MS * NS_PER_MS;
        begin_flight(es, b, true);
    }
    while ((b = free_batch(es)) != NULL && is_worth_a_flight(es, b))
        begin_flight(es, b, false);
}

/* When what waits in a queue may go, if nothing comes back before. */
static uint64_t next_flight_ns(const struct entities *es)
{
    uint64_t next = UINT64_MAX;
    uint32_t fresh_n;
    if (es->saves_used == es->self->config.saves_in_flight_max)
        return next;
    if (!list_is_empty(&es->durable_queue) || !list_is_empty(&es->due_queue))
        next = away_ns(es, &fresh_n);
    if (!list_is_empty(&es->locked.queue) && es->locked.retry_ns < next)
        next = es->locked.retry_ns;
    return next;
}

uint64_t save__next_ns(const struct entities *es)
{
    if (is_paused(es))
        return UINT64_MAX;
    uint64_t next = next_flight_ns(es);
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && !b->out && b->retry_ns < next)
            next = b->retry_ns;
    }
    for (size_t i = 0; i < es->kinds->n; i++) {
        const struct kind *k = &es->kinds->all[i];
        if (list_is_empty(&k->dirty))
            continue;
        uint64_t due = dirty__due_ns(es, k, LIST_ENTRY(k->dirty.next, struct entity, ready));
        next = due < next ? due : next;
    }
    return next;
}

int save__init(struct entities *es)
{
    uint32_t n = es->self->config.saves_in_flight_max;
    es->save_batch_size = es->self->config.save_rows_max;
    es->save_overlap.single_writer = es->self->config.single_writer;
    es->saves = calloc(n, sizeof *es->saves);
    if (es->saves == NULL)
        return TROUPE_ENOMEM;
    for (uint32_t i = 0; i < n; i++) {
        struct save_batch *b = &es->saves[i];
        arena_init(&b->arena, 256 << 10, 0);
        b->callback = (struct store_callback){.done = save__done, .owner = es};
        arena_init(&b->outputs, 0, 0);
        b->rows = calloc(es->self->config.save_rows_max, sizeof *b->rows);
        if (b->rows == NULL)
            return TROUPE_ENOMEM;
    }
    return 0;
}

bool save_is_out(const struct entities *es)
{
    return es->saves_used > 0;
}

uint64_t save_sent_ns(const struct entities *es)
{
    uint64_t oldest = 0;
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->out && (oldest == 0 || b->sent_ns < oldest))
            oldest = b->sent_ns;
    }
    return oldest;
}

bool save_waits_for_partitions(const struct entities *es)
{
    return es->dirty_n > 0 && es->saves_used == 0;
}

/* Somebody waits for these: they were due as they came. */
static uint64_t durable_due_ns(const struct entities *es)
{
    if (list_is_empty(&es->durable_queue))
        return UINT64_MAX;
    const struct entity *e = LIST_ENTRY(es->durable_queue.next, struct entity, ready);
    return es->fx->now.mono_ns - (uint32_t)(dirty__low_ms(es) - e->waiting_ms) * NS_PER_MS;
}

uint64_t save__durable_wait_ms(const struct entities *es)
{
    uint64_t now_ns = es->fx->now.mono_ns, since = durable_due_ns(es);
    if (!list_is_empty(&es->locked.queue)) {
        const struct entity *e = LIST_ENTRY(es->locked.queue.next, struct entity, ready);
        since = e->dirty_ns < since ? e->dirty_ns : since;
    }
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && b->moved_ns < since)
            since = b->moved_ns;
    }
    return since < now_ns ? (now_ns - since) / NS_PER_MS : 0;
}

bool save_fails_besides(const struct entities *es, const struct store_request *request)
{
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && b->failures > 0 && &b->request != request)
            return true;
    }
    return false;
}

/* The first of a queue, which is about the oldest. */
static uint64_t queue_due_ns(const struct entities *es, const struct list *l)
{
    if (list_is_empty(l))
        return UINT64_MAX;
    const struct entity *e = LIST_ENTRY(l->next, struct entity, ready);
    return e->dirty_ns + es->kinds->all[e->kind].options.persist_interval_ms * NS_PER_MS;
}

uint64_t save_due_ns(const struct entities *es)
{
    uint64_t due = durable_due_ns(es), other = queue_due_ns(es, &es->due_queue);
    due = other < due ? other : due;
    for (size_t i = 0; i < es->kinds->n; i++) {
        other = queue_due_ns(es, &es->kinds->all[i].dirty);
        due = other < due ? other : due;
    }
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && b->moved_ns < due)
            due = b->moved_ns;
    }
    return due == UINT64_MAX ? 0 : due;
}

/* Lists the entities of a job, and reports finished partitions: see backfill_impl.h.
 *
 * A build visits the loaded entities first. Any entity without the index is then in the store, so
 * the scan that follows cannot miss it. */
#include <stdio.h>

#include "node/indexes/entity/backfill_impl.h"

enum {
    REPORT_MS = 500,   /* between reports of finished partitions */
    SLOTS_MAX = 50000, /* of the tables of loaded entities, per step */
};

static void include(const struct entities *es, struct backfill_job *job, uint32_t partition_id)
{
    if (partition_id < es->self->config.partitions &&
        ownership_is_owned(es->ownership, partition_id))
        job->epochs[partition_id] = es->ownership->entries[partition_id].epoch;
}

void job__begin(struct entities *es, const char *kind, unsigned what,
                const struct store_index_state *const *targets, size_t targets_n)
{
    struct backfill_job *job = &es->backfill->job;
    uint32_t partitions = es->self->config.partitions;
    *job = (struct backfill_job){.partition_ids = job->partition_ids,
                                 .epochs = job->epochs,
                                 .reported_ns = es->fx->now.mono_ns};
    snprintf(job->kind, sizeof job->kind, "%s", kind);
    job->scan = (struct store_index_scan){.what = what,
                                          .kind = troupe_bytes_of(job->kind),
                                          .number = targets[0]->number,
                                          .rows_max = BACKFILL_PAGE};
    memset(job->epochs, 0, partitions * sizeof *job->epochs);
    if (what != STORE_SCAN_KIND) {
        job->phase = JOB_PLACEHOLDERS;
        return;
    }
    for (; job->targets_n < targets_n; job->targets_n++) {
        const struct store_index_state *state = job->targets[job->targets_n] =
            targets[job->targets_n];
        for (size_t i = 0; i < state->pending_n; i++)
            include(es, job, state->pending[i]);
    }
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++) {
        if (job->epochs[partition_id] != 0)
            job->partition_ids[job->partition_ids_n++] = partition_id;
    }
    job->phase = job->partition_ids_n > 0 ? JOB_LOADED : JOB_DONE;
    es->backfill->has_found_work |= job->partition_ids_n > 0;
}

void job__begin_barrier(struct entities *es, const char *kind,
                        const struct store_index_state *barrier)
{
    struct backfill_job *job = &es->backfill->job;
    job__begin(es, kind, STORE_SCAN_KIND, &barrier, 1);
    job->phase = JOB_DONE;
    if (job->partition_ids_n == 0 || unsaved__delays_rule(es))
        return;
    job->listed_n = job->partition_ids_n;
    es->backfill->repeats_n = 0; /* the next round can register the rule */
}

/* ---- loaded entities ---- */

static bool is_unsaved(const struct entities *es, const struct entity *e)
{
    return entity__pending(e, PENDING_CHANGE | PENDING_SAVE | PENDING_CRASH | PENDING_LOCK) != 0 &&
           !visits__can_skip(es, e);
}

/* Appends the partition's unsaved entities to `keys`. Returns false if out of memory. */
static bool list_partition(struct entities *es, uint32_t partition_id, struct store_key *keys)
{
    struct backfill_job *job = &es->backfill->job;
    const struct table *t = &es->partitions[partition_id];
    for (uint32_t i = 0; i < table_slots(t); i++) {
        const struct entity *e = t->slots[i];
        if (e == NULL || !troupe_bytes_equal(es->kinds->all[e->kind].name, job->scan.kind) ||
            !is_unsaved(es, e))
            continue;
        struct troupe_bytes id =
            arena_copy(&es->backfill->slot.arena, troupe_bytes(e->id, e->id_len));
        if (id.data == NULL)
            return false;
        keys[job->keys_n++] =
            (struct store_key){.partition_id = partition_id, .kind = job->scan.kind, .id = id};
    }
    return true;
}

static void list_loaded(struct entities *es, struct backfill_job *job)
{
    size_t end = job->listed_n, slots_n = 0;
    while (end < job->partition_ids_n && slots_n < SLOTS_MAX)
        slots_n += table_slots(&es->partitions[job->partition_ids[end++]]);
    struct store_key *keys = arena_alloc(&es->backfill->slot.arena, (slots_n + 1) * sizeof *keys);
    job->keys = keys;
    for (; job->listed_n < end; job->listed_n++) {
        if (keys == NULL || !list_partition(es, job->partition_ids[job->listed_n], keys))
            job->epochs[job->partition_ids[job->listed_n]] = 0;
    }
    if (job->listed_n == job->partition_ids_n) {
        job->listed_n = 0;
        job->phase = JOB_STORED;
    }
}

/* ---- stored entities ---- */

static void scan(struct entities *es, struct backfill_job *job)
{
    if (job->phase == JOB_STORED) {
        size_t left_n = job->partition_ids_n - job->listed_n;
        job->scan.partition_ids = job->partition_ids + job->listed_n;
        job->scan.partition_ids_n = left_n < STORE_RECENT_MAX ? left_n : STORE_RECENT_MAX;
    }
    es->backfill->slot.request.u.index_scan = job->scan;
    slot_submit(es->fx, &es->backfill->slot, STORE_INDEX_SCAN);
}

void job__scanned(struct backfill_job *job, const struct store_index_scan *scan)
{
    job->keys = scan->keys;
    job->keys_n = scan->keys_n;
    job->scan.after = (struct store_key){0};
    if (!scan->more) {
        job->listed_n += scan->partition_ids_n;
        if (job->listed_n == job->partition_ids_n)
            job->phase = JOB_DONE;
        return;
    }
    size_t len =
        scan->last.id.len < sizeof job->after_id ? scan->last.id.len : sizeof job->after_id;
    if (len > 0)
        memcpy(job->after_id, scan->last.id.data, len);
    job->scan.after = (struct store_key){.partition_id = scan->last.partition_id,
                                         .kind = job->scan.kind,
                                         .id = {job->after_id, len}};
    while (job->listed_n + 1 < job->partition_ids_n &&
           job->partition_ids[job->listed_n] < scan->last.partition_id)
        job->listed_n++;
}

/* ---- finished partitions ---- */

static bool is_report_due(const struct entities *es, const struct backfill_job *job)
{
    return job->targets_n > 0 && job->phase != JOB_LOADED && job->reported_n < job->listed_n &&
           (job->phase == JOB_DONE ||
            es->fx->now.mono_ns - job->reported_ns >= REPORT_MS * NS_PER_MS);
}

static void report(struct entities *es, struct backfill_job *job)
{
    struct store_slot *slot = &es->backfill->slot;
    size_t max = job->listed_n - job->reported_n, n = 0;
    store_partition_id *partition_ids = arena_alloc(&slot->arena, max * sizeof *partition_ids);
    uint64_t *epochs = arena_alloc(&slot->arena, max * sizeof *epochs);
    for (size_t i = job->reported_n; partition_ids != NULL && epochs != NULL && i < job->listed_n;
         i++) {
        partition_ids[n] = job->partition_ids[i];
        epochs[n] = job->epochs[job->partition_ids[i]];
        n += epochs[n] != 0;
    }
    job->reported_ns = es->fx->now.mono_ns;
    if (n == 0) {
        job->reports_left = 0;
        job->reported_n = job->listed_n;
        return;
    }
    const struct store_index_state *target = job->targets[job->reports_left - 1];
    slot->request.u.index_built = (struct store_index_built){
        .name = es->self->config.name,
        .generation = es->self->generation,
        .number = target->number,
        .build = target->build,
        .partition_ids = partition_ids,
        .epochs = epochs,
        .partition_ids_n = n,
        .server_limit = es->self->server + 1,
    };
    slot_submit(es->fx, slot, STORE_INDEX_BUILT);
}

bool job__step(struct entities *es)
{
    struct backfill_job *job = &es->backfill->job;
    if (job->keys_n > 0) {
        visits__send(es);
        return true;
    }
    arena_reset(&es->backfill->slot.arena);
    if (job->reports_left == 0 && is_report_due(es, job))
        job->reports_left = job->targets_n;
    if (job->reports_left > 0)
        report(es, job);
    else if (job->phase == JOB_LOADED)
        list_loaded(es, job);
    else if (job->phase != JOB_DONE)
        scan(es, job);
    else
        return false;
    return true;
}

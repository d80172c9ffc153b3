/* Connects collections to the core: see node/entities/features.h. */
#include <stdlib.h>

#include "node/collections/entity/entries_read.h"
#include "node/collections/entity/system.h"
#include "node/entities/snapshot.h"

/* ---- the node: es->entries is NULL until the first use ---- */

static void close_node(struct entities *es)
{
    if (es->entries != NULL)
        entries__close_reads(es);
    free(es->entries);
}

static void run_reads(struct entities *es)
{
    if (es->entries != NULL)
        entries__run_reads(es);
}

static void tick(struct entities *es)
{
    if (es->entries != NULL)
        entries__tick(es);
}

static uint64_t next_ns(const struct entities *es)
{
    return es->entries != NULL ? entries__reads_next_ns(es) : UINT64_MAX;
}

static bool is_busy(const struct entities *es)
{
    return es->entries != NULL && entries__reads_are_out(es);
}

static void add_stats(const struct entities *es, struct runtime_stats *stats)
{
    if (es->entries != NULL)
        stats->entries = es->entries->figures;
}

/* ---- an entity ---- */

static int prepare(struct entities *es, struct entity *e, enum snapshot_use use)
{
    return system__write(es, e);
}

static int take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                struct snapshot *s)
{
    if (entity__entries(e) != NULL)
        s->collections = collections_section(entity__collections(e), arena);
    return snapshot_part_is_lost(s->collections) ? TROUPE_ENOMEM : 0;
}

static int load(struct entities *es, struct entity *e, const struct snapshot *s,
                enum snapshot_use use)
{
    int rc = 0;
    if (s->collections.len > 0)
        rc = entity__extra(e) == NULL ? TROUPE_ENOMEM
                                      : entries__load(es, e, s->collections, use == SNAPSHOT_SAVE);
    return rc != 0 || e->extra == NULL ? rc : system__read(es, e);
}

static int set_mark(struct entity *e, struct arena *arena, void **mark)
{
    *mark = entity__collections(e);
    if (*mark != NULL)
        collections_mark(*mark);
    return 0;
}

static int roll_back(struct entities *es, struct entity *e, const struct snapshot *s, void *mark)
{
    entries__roll_back(es, e, mark != NULL);
    return 0;
}

static void unmark(void *mark)
{
    collections_unmark(mark);
}

/* Each trail record repeats the pending changes. */
static bool is_urgent(const struct entity *e)
{
    return system__unsaved_bytes(e) > ENTRIES_EARLY_BYTES;
}

const struct feature collections_feature = {
    .close = close_node,
    .resume_work = run_reads,
    .before_saves = tick,
    .next_ns = next_ns,
    .is_busy = is_busy,
    .stats = add_stats,
    .part = "collections",
    .prepare = prepare,
    .take = take,
    .load = load,
    .mark = set_mark,
    .roll_back = roll_back,
    .unmark = unmark,
    .is_urgent = is_urgent,
    .written = entries__applied,
    .forget = entries__forget,
};

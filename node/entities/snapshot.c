/* See snapshot.h. */
#include "node/entities/snapshot.h"

#include <stdio.h>

#include "node/collections/entity/system.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"
#include "node/indexes/entity/indexing.h"
#include "node/maps/keeper.h"
#include "node/plans/entity/planning.h"

/* ---- taking ---- */

static bool is_lost(struct troupe_bytes bytes)
{
    return bytes.data == NULL && bytes.len > 0;
}

static bool is_for_store(enum snapshot_use use)
{
    return use == SNAPSHOT_SAVE || use == SNAPSHOT_TRAIL;
}

/* Takes the parts that need e->extra. The plans may move to the collections, so they come first.
 * Returns false if out of memory. */
static bool take_extras(struct entities *es, struct entity *e, enum snapshot_use use,
                        struct arena *arena, struct snapshot *s)
{
    bool is_mapped = is_for_store(use) && es->kinds->all[e->kind].map != 0;
    if (is_mapped)
        keeper__update_mark(es, e);
    if (system__write(es, e) != 0)
        return false;
    if (entity__plans(e) != NULL) {
        s->plans = plans_write(entity__plans(e), arena);
        s->wake = plans_wake(entity__plans(e));
        bool is_hurried = is_mapped && keeper__limit_wake(es, e, &s->wake);
        if (use == SNAPSHOT_SAVE)
            s->wake.changed = planning__begin_save(e, &s->wake) || is_hurried;
    }
    if (entity__entries(e) != NULL)
        s->collections = collections_section(entity__collections(e), arena);
    if (!e->absent || !is_for_store(use))
        s->index_rows = indexing__set(e);
    if (use == SNAPSHOT_SAVEPOINT && entity__index(e) != NULL &&
        (s->index_rows = arena_copy(arena, s->index_rows)).data == NULL)
        return false;
    return !is_lost(s->plans) && !is_lost(s->collections);
}

int snapshot_take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                  struct snapshot *s, char *why, size_t why_bytes)
{
    INVARIANT(e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
    *s = (struct snapshot){
        .version = e->version, .base = entity__base(e), .deleted = e->tombstone || e->absent};
    if (use == SNAPSHOT_HANDOFF || (is_for_store(use) && !s->deleted)) {
        int rc = context__capture(es, e, arena, &s->state, why, why_bytes);
        if (rc != 0)
            return rc;
        s->state_version = format_version_of(es, e);
    } else {
        s->state_version = deletion__mark(e);
    }
    bool has_extras = e->extra != NULL || es->kinds->all[e->kind].map != 0;
    bool is_whole = !has_extras || take_extras(es, e, use, arena, s);
    if (is_whole && (use == SNAPSHOT_SAVE || use == SNAPSHOT_HANDOFF))
        s->request_ids = dedup_write(e->dedup, arena);
    if (is_whole && !is_lost(s->request_ids))
        return 0;
    snprintf(why, why_bytes, "out of memory while saving the state");
    return TROUPE_ENOMEM;
}

/* ---- loading ---- */

static int load_collections(struct entities *es, struct entity *e, struct troupe_bytes section,
                            bool from_store)
{
    int rc = 0;
    if (section.len > 0)
        rc = entity__extra(e) == NULL ? TROUPE_ENOMEM : entries__load(es, e, section, from_store);
    return rc != 0 || e->extra == NULL ? rc : system__read(es, e);
}

static int load_parts(struct troupe_ctx *ctx, const struct snapshot *s, bool from_store,
                      const struct dedup_time *time)
{
    struct entity *e = ctx->e;
    const char *part = "request IDs";
    int rc = dedup_parse(&e->dedup, s->request_ids, time);
    if (rc == 0) {
        part = "reminders and sends";
        rc = planning__read(ctx->es, e, s->plans);
    }
    if (rc == 0) {
        part = "collections";
        rc = load_collections(ctx->es, e, s->collections, from_store);
    }
    if (rc == 0) {
        part = "index rows";
        rc = indexing__load(ctx->es, e, s->index_rows, from_store);
    }
    if (rc != 0)
        snprintf(ctx->crash, sizeof ctx->crash, "its stored %s cannot be read: %s", part,
                 troupe_error_text(rc));
    return rc;
}

int snapshot_load(struct troupe_ctx *ctx, struct snapshot *s, enum snapshot_use use,
                  const struct dedup_time *time)
{
    struct entity *e = ctx->e;
    bool from_store = use == SNAPSHOT_SAVE, is_new = from_store && s->deleted;
    INVARIANT(from_store || use == SNAPSHOT_HANDOFF);
    int rc = load_parts(ctx, s, from_store, time);
    if (rc == 0 && from_store && e->purged && e->extra != NULL)
        rc = dedup_forget_before(&e->dedup, e->extra->purged_ms, time);
    if (rc == 0 && !is_new)
        rc = state_version__upgrade(ctx, s->state_version, &s->state);
    if (rc != 0)
        return rc;
    rc = entity__run_start(ctx, s->state, is_new);
    if (rc == 0)
        indexing__started(ctx);
    else if (ctx->crash[0] == '\0')
        snprintf(ctx->crash, sizeof ctx->crash, "start rejected its saved state (%d)", rc);
    return rc;
}

/* ---- encodings ---- */

bool snapshot_write_envelope(const struct snapshot *s, struct arena *arena,
                             struct troupe_bytes *envelope)
{
    *envelope = envelope_write(&(struct envelope){.version = s->state_version,
                                                  .section = s->collections,
                                                  .index_set = s->index_rows,
                                                  .window = s->request_ids},
                               arena);
    return !is_lost(*envelope);
}

bool snapshot_read_envelope(struct snapshot *s, struct troupe_bytes envelope)
{
    struct envelope parts;
    if (!envelope_read(envelope, &parts))
        return false;
    s->state_version = parts.version;
    s->collections = parts.section;
    s->index_rows = parts.index_set;
    s->request_ids = parts.window;
    return true;
}

bool snapshot_write_row(const struct entities *es, struct entity *e, const struct snapshot *s,
                        struct arena *arena, struct store_row *row)
{
    const struct kind *k = &es->kinds->all[e->kind];
    uint32_t pid = entity__pid(es, e);
    *row = (struct store_row){
        .data = e,
        .key = {.pid = pid, .kind = k->name, .id = {e->id, e->id_len}},
        .epoch = es->ownership->entries[pid].epoch,
        .version = s->version,
        .base = s->base,
        .deleted = s->deleted,
        .stored = e->saved > 0,
        .state = s->state,
        .plans = s->plans,
        .wake = s->wake,
    };
    return snapshot_write_envelope(s, arena, &row->envelope);
}

/* See snapshot.h. */
#include "node/entities/snapshot.h"

#include <stdio.h>

#include "common/base/section.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"

/* ---- taking ---- */

static bool take_features(struct entities *es, struct entity *e, enum snapshot_use use,
                          struct arena *arena, struct snapshot *s)
{
    EACH_FEATURE (es, f, prepare) {
        if (f->prepare(es, e, use) != 0)
            return false;
    }
    EACH_FEATURE (es, f, take) {
        if (f->take(es, e, use, arena, s) != 0)
            return false;
    }
    return true;
}

int snapshot_take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                  struct snapshot *s, char *why, size_t why_bytes)
{
    INVARIANT(e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
    *s = (struct snapshot){
        .version = e->version, .base = entity__base(e), .deleted = e->tombstone || e->absent};
    if (use == SNAPSHOT_HANDOFF || (snapshot_is_for_store(use) && !s->deleted)) {
        int rc = context__capture(es, e, arena, &s->state, why, why_bytes);
        if (rc != 0)
            return rc;
        s->state_version = format_version_of(es, e);
    } else {
        s->state_version = deletion__mark(e);
    }
    bool has_extras = e->extra != NULL || es->kinds->all[e->kind].map != 0;
    bool is_whole = !has_extras || take_features(es, e, use, arena, s);
    if (is_whole && (use == SNAPSHOT_SAVE || use == SNAPSHOT_HANDOFF))
        s->request_ids = dedup_write(e->dedup, arena);
    if (is_whole && !snapshot_part_is_lost(s->request_ids))
        return 0;
    snprintf(why, why_bytes, "out of memory while saving the state");
    return TROUPE_ENOMEM;
}

/* ---- loading ---- */

static int load_parts(struct troupe_ctx *ctx, const struct snapshot *s, enum snapshot_use use,
                      const struct dedup_time *time)
{
    struct entity *e = ctx->e;
    const char *part = "request IDs";
    int rc = dedup_parse(&e->dedup, s->request_ids, time);
    EACH_FEATURE (ctx->es, f, load) {
        if (rc != 0)
            break;
        part = f->part;
        rc = f->load(ctx->es, e, s, use);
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
    int rc = load_parts(ctx, s, use, time);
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
    return !snapshot_part_is_lost(*envelope);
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
    uint32_t partition_id = entity__partition_id(es, e);
    *row = (struct store_row){
        .data = e,
        .key = {.partition_id = partition_id, .kind = k->name, .id = {e->id, e->id_len}},
        .epoch = es->ownership->entries[partition_id].epoch,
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

/* See entry_keys.h. */
#include "node/maps/entry_keys.h"

#include <stdlib.h>

#include "node/entities/format/format.h"
#include "node/indexes/entity/indexing.h"
#include "node/ops/entity/replace.h"
#include "node/workers/entity/invocation.h"

/* Keys that wait for the end of an invocation. */
struct entry_keys {
    size_t saved_len;
    char text[]; /* the saved state, then store_row.entry_keys */
};

static void keep_pending(struct worker_entity *a, const struct store_row *row)
{
    size_t keys_size = strlen(row->entry_keys) + 1;
    free(a->keys);
    a->keys = malloc(sizeof *a->keys + row->state.len + keys_size);
    if (a->keys == NULL)
        return;
    a->keys->saved_len = row->state.len;
    memcpy(a->keys->text, row->state.data, row->state.len);
    memcpy(a->keys->text + row->state.len, row->entry_keys, keys_size);
    invocations__want(a->es, a->e);
}

void entry_keys__apply_pending(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL);
    struct offer o = {.told = entry_keys__insert(&es->scratch, a->keys->text + a->keys->saved_len,
                                                 troupe_bytes(a->keys->text, a->keys->saved_len),
                                                 a->state)};
    free(a->keys);
    a->keys = NULL;
    bool changed = o.told.len > 0 && o.told.len <= es->self->config.state_bytes_max &&
                   invocations__keep_offer(&ctx, &o);
    int outcome = changed ? TROUPE_DURABLE : TROUPE_UNCHANGED;
    if (changed && ctx.kind->is_indexed)
        ctx.index_update = indexing__prepare_json(&ctx, troupe_bytes(NULL, 0), OLD_ROWS_STALE);
    handler__conclude(&ctx, ctx.crash[0] == '\0' ? outcome : TROUPE_CRASH);
}

/* Sets o->given to the state of a C entity with the keys. Returns false if no entry gets a key. */
static bool make_offer(struct troupe_ctx *ctx, const struct store_row *row, struct offer *o)
{
    char why[JSON_WHY_BYTES];
    struct arena *arena = &ctx->es->scratch;
    struct troupe_bytes state, json;
    if (context__capture(ctx->es, ctx->e, arena, &state, why, sizeof why) != 0 ||
        format_to_json(ctx->kind, o->version, state, arena, &json, why) != 0)
        return false;
    json = entry_keys__insert(arena, row->entry_keys, row->json, json);
    return json.len > 0 &&
           ctx->kind->format->from_json(ctx->kind, o->version, json, arena, &o->given, why) == 0;
}

/* Restarts a C entity with the keys, unless it may hold data that its saved state lacks. */
static void restart_with_keys(struct entities *es, struct entity *e, const struct store_row *row)
{
    bool awaits_reply = e->extra != NULL && !list_is_empty(&e->extra->outcalls);
    if (e->owes || awaits_reply || !entity__admits(es, e, INPUT_ROWS))
        return;
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL);
    struct offer o = {.version = ctx.kind->write_version,
                      .first = true,
                      .news = TROUPE_INFO_REREAD,
                      .keeps = true};
    enum offer_end end = make_offer(&ctx, row, &o) ? replace__offer(&ctx, &o) : OFFER_REFUSED;
    handler__conclude(&ctx, end == OFFER_TAKEN     ? TROUPE_DURABLE
                            : end == OFFER_CRASHED ? TROUPE_CRASH
                                                   : TROUPE_UNCHANGED);
}

void entry_keys__assigned(struct entities *es, struct entity *e, const struct store_row *row)
{
    if (row->entry_keys == NULL || row->state.len == 0 || e->phase != ENTITY_ACTIVE ||
        e->table_backed || e->absent)
        return;
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (a != NULL)
        keep_pending(a, row);
    else
        restart_with_keys(es, e, row);
}

/* See indexing.h. */
#include "node/indexes/entity/indexing.h"

#include "common/base/section.h"
#include "node/indexes/entity/backfill.h"
#include "node/workers/entity/invocation.h"

/* ---- memory ---- */

/* Makes room for a set. Returns false if out of memory. */
static bool reserve(struct entities *es, struct entity *e, size_t len)
{
    struct entity_index *old = entity__index(e);
    bool is_first = old == NULL;
    size_t capacity = is_first ? 0 : old->capacity;
    if (len <= capacity)
        return true;
    struct entity_index *index = entity__extra(e) == NULL ? NULL : realloc(old, sizeof *old + len);
    if (index == NULL)
        return false;
    if (is_first)
        *index = (struct entity_index){.since = e->version + 1};
    index->capacity = (uint32_t)len;
    e->extra->index = index;
    entities__account(es, capacity, len);
    return true;
}

void indexing__distrust(struct entity *e)
{
    struct entity_index *index = entity__index(e);
    if (index != NULL && index->since <= e->version)
        index->since = e->version + 1;
}

void indexing__restore(struct entity *e, struct troupe_bytes set)
{
    struct entity_index *index = entity__index(e);
    INVARIANT(set.len <= (index == NULL ? 0 : index->capacity));
    if (index == NULL)
        return;
    if (set.len > 0)
        memcpy(index->set, set.data, set.len);
    index->len = (uint32_t)set.len;
}

int indexing__load(struct entities *es, struct entity *e, struct troupe_bytes set, bool from_store)
{
    if (set.len == 0)
        return 0;
    if (!index_set_is_valid(set))
        return TROUPE_EMALFORMED;
    if (!reserve(es, e, set.len))
        return TROUPE_ENOMEM;
    indexing__restore(e, set);
    es->kinds->all[e->kind].is_indexed = true;
    if (from_store && !e->skips) /* else a rescue may still write a lost version */
        entity__index(e)->since = 0;
    return 0;
}

void indexing__forget(struct entities *es, struct entity *e)
{
    if (entity__index(e) == NULL)
        return;
    entities__account(es, e->extra->index->capacity, 0);
    free(e->extra->index);
    e->extra->index = NULL;
}

/* ---- a callback ---- */

struct index_update *indexing__prepare(struct troupe_ctx *ctx, const struct index_builder *rows,
                                       enum old_rows old)
{
    struct index_update *update = arena_alloc(&ctx->es->scratch, sizeof *update);
    struct troupe_bytes set = indexing__compose(rows, ctx->kind, indexing__set(ctx->e), old);
    if (update == NULL || set.data == NULL || !reserve(ctx->es, ctx->e, set.len)) {
        troupe_crash(ctx, "the node has no memory for its index rows");
        return NULL;
    }
    *update = (struct index_update){.set = set, .why = rows->why};
    return update;
}

struct index_update *indexing__prepare_json(struct troupe_ctx *ctx, struct troupe_bytes rows,
                                            enum old_rows old)
{
    const struct worker_entity *a = ctx->e->state;
    struct index_builder b;
    index_builder_init(&b, &a->declared->kind, a->declared->code, &ctx->es->scratch);
    index_builder_read_json(&b, rows);
    return indexing__prepare(ctx, &b, old);
}

bool indexing__is_needed(const struct troupe_ctx *ctx, int outcome)
{
    int what = outcome & ~TROUPE_STOP;
    if (!outcome_is_valid(outcome) || what == TROUPE_DELETE || ctx->e->table_backed)
        return false;
    return what != TROUPE_UNCHANGED || (ctx->e->absent && (ctx->wrote || ctx->planned));
}

int indexing__complete(struct troupe_ctx *ctx, int outcome)
{
    if (ctx->index_update != NULL || !indexing__is_needed(ctx, outcome))
        return outcome;
    if (ctx->kind->worker == NULL)
        ctx->index_update = indexing__compute(ctx, OLD_ROWS_WRONG);
    else if (ctx->e->absent)
        ctx->index_update = indexing__prepare_json(ctx, troupe_bytes(NULL, 0), OLD_ROWS_VALID);
    else
        return outcome; /* a worker's state changes only together with its set */
    return ctx->index_update == NULL ? TROUPE_CRASH : outcome;
}

int indexing__record(struct troupe_ctx *ctx, int what)
{
    struct entity *e = ctx->e;
    if (e->table_backed || (ctx->index_update == NULL && what != TROUPE_DELETE))
        return what;
    struct troupe_bytes set =
        what == TROUPE_DELETE ? troupe_bytes(NULL, 0) : ctx->index_update->set;
    bool exists = !e->absent || what == TROUPE_DIRTY || what == TROUPE_DURABLE;
    if (what != TROUPE_DELETE && exists && ctx->index_update->why != NULL)
        backfill__note_failure(ctx->es, e, ctx->index_update->why);
    if (!e->absent && troupe_bytes_equal(set, indexing__set(e)))
        return what;
    indexing__restore(e, set);
    indexing__distrust(e);
    if (e->queue == QUEUE_DIRTY)
        save__want_soon(ctx->es, e);
    return !e->absent && (what == TROUPE_UNCHANGED || what == TROUPE_TRANSIENT) ? TROUPE_DIRTY
                                                                                : what;
}

bool indexing__take_offer(struct troupe_ctx *ctx, struct index_update *update)
{
    if (update == NULL) {
        ctx->crash[0] = '\0';
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory: retry later");
        return false;
    }
    ctx->index_update = update;
    return true;
}

/* A failover may bring back the rows of an entity without a set. */
bool indexing__must_write(const struct entity *e)
{
    return entity__index(e) == NULL || indexing__is_unsaved(e);
}

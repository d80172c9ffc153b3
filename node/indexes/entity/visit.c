/* The built-in method $index, with which a backfill visits an entity. See indexing.h. */
#include "node/entities/run/watchers.h"
#include "node/indexes/entity/indexing.h"
#include "node/workers/entity/invocation.h"

bool visit__can_compute(const struct kind *k, const struct registered_index *index)
{
    const struct troupe_index *own =
        k == NULL || !k->served ? NULL : index_named(k->def, troupe_bytes_of(index->name));
    return own != NULL && index_number(k->def, own) == index->number &&
           index_revision(k->def, own, k->code) == index->revision;
}

static bool is_up_to_date(struct index_part part, const struct registered_index *index)
{
    return part.revision == index->revision && index_part_placeholder(part).data == NULL;
}

/* Returns whether the kind's code should compute rows for this set. */
static bool needs_rows(const struct kind *k, struct troupe_bytes set)
{
    struct index_part part;
    for (size_t i = 0; i < k->registered_n; i++) {
        const struct registered_index *index = &k->registered[i];
        if (!(index_set_find(set, index->number, &part) && is_up_to_date(part, index)) &&
            visit__can_compute(k, index))
            return true;
    }
    return false;
}

static bool has_dropped_part(const struct kind *k, struct troupe_bytes set)
{
    struct index_part part;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (registry_is_dropping(&k->registered[i]) &&
            index_set_find(set, k->registered[i].number, &part))
            return true;
    }
    return false;
}

bool visit__is_current(const struct kind *k, const struct entity *e)
{
    return e->absent || e->table_backed ||
           (!has_dropped_part(k, indexing__set(e)) && !needs_rows(k, indexing__set(e)));
}

bool visit__can_repair(const struct kind *k, const struct entity *e, bool *has_failed)
{
    bool can_repair = has_dropped_part(k, indexing__set(e));
    *has_failed = false;
    for (size_t i = 0; i < k->registered_n; i++) {
        struct index_part part;
        struct troupe_bytes placeholder = INDEX_KEY_MISSING;
        if (index_set_find(indexing__set(e), k->registered[i].number, &part))
            placeholder = index_part_placeholder(part);
        if (troupe_bytes_equal(placeholder, INDEX_KEY_FAILED))
            *has_failed = true;
        else if (placeholder.data != NULL)
            can_repair |= visit__can_compute(k, &k->registered[i]);
    }
    return can_repair && !e->absent && !e->table_backed;
}

/* Prepares a set in which all indexes have failed, because the worker has given no rows. */
static struct index_update *prepare_failure(struct troupe_ctx *ctx,
                                            const struct invocation_result *result)
{
    struct index_builder b;
    index_builder_init(&b, ctx->kind->def, ctx->kind->code, &ctx->es->scratch);
    while (index_builder_next(&b) != NULL)
        index_builder_fail(&b, result->what == INVOCATION_WORKED
                                   ? troupe_bytes_of("the worker returned no rows")
                                   : result->text);
    return indexing__prepare(ctx, &b, OLD_ROWS_KEPT);
}

/* If the rows are right, the set keeps its old revisions, so that nothing has to be saved. */
static int compute(struct troupe_ctx *ctx, const struct worker_entity *a,
                   const struct invocation_result *result)
{
    struct index_update *update;
    if (a == NULL)
        update = indexing__compute(ctx, OLD_ROWS_KEPT);
    else if (!needs_rows(ctx->kind, indexing__set(ctx->e)))
        update = indexing__prepare_json(ctx, troupe_bytes(NULL, 0), OLD_ROWS_KEPT);
    else if (result == NULL || a->revision != ctx->kind->revision)
        return OUTCOME_NEEDS_WORKER;
    else if (result->what != INVOCATION_WORKED || result->index_rows.len == 0)
        update = prepare_failure(ctx, result);
    else
        update = indexing__prepare_json(ctx, result->index_rows, OLD_ROWS_KEPT);
    if (update == NULL)
        return TROUPE_CRASH;
    if (update->why != NULL)
        troupe_reply(ctx, troupe_bytes_of(update->why));
    if (index_sets_have_same_rows(update->set, indexing__set(ctx->e)))
        return TROUPE_UNCHANGED;
    ctx->index_update = update;
    return TROUPE_DURABLE;
}

/* Returns whether the store may have this version with another set, as after a failover. */
static bool needs_new_version(const struct entity *e)
{
    return !e->absent && !e->table_backed && entity__index(e) != NULL &&
           entity__index(e)->since > e->version;
}

bool visit__is_next(const struct entity *e)
{
    return !list_is_empty(&e->mailbox) &&
           LIST_ENTRY(e->mailbox.next, struct message, link)->method == METHOD_INDEX;
}

void visit__run(struct troupe_ctx *ctx)
{
    struct entity *e = ctx->e;
    struct worker_entity *a = invocations__worker_entity(ctx->es, e);
    const struct invocation_result *result = a == NULL ? NULL : a->result;
    if (a != NULL)
        a->result = NULL;
    breaker__not_tried(ctx->es, e);
    if (ctx->m->type != MESSAGE_REQUEST || ctx->m->sent || !ctx->m->request->from_entity) {
        handler__conclude(
            ctx, context__decline(ctx, TROUPE_PERMISSION_DENIED, "only nodes can call $index"));
        return;
    }
    int outcome = visit__is_current(ctx->kind, e) ? TROUPE_UNCHANGED : compute(ctx, a, result);
    if (outcome == TROUPE_UNCHANGED && needs_new_version(e))
        save__changed(ctx->es, e, true);
    if (outcome == TROUPE_UNCHANGED && !entity__is_clean(e))
        save__want_durable(ctx->es, e);
    if (outcome_is_valid(outcome) && e->stop_idle) {
        watchers__drop_first_list(ctx->es, e);
        if (list_is_empty(&e->mailbox))
            outcome |= TROUPE_STOP;
        else /* the commit would stop the entity while a worker runs its next call */
            entity__use(ctx->es, e);
    }
    handler__conclude(ctx, outcome);
}

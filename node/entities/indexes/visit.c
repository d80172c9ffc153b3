/* The built-in method $index, with which a backfill visits an entity. See indexing.h. */
#include "node/entities/errands/errand.h"
#include "node/entities/indexes/indexing.h"
#include "node/entities/run/watchers.h"

bool visit__can_compute(const struct kind *k, const struct registered_index *index)
{
    const struct troupe_index *own =
        k == NULL || !k->served ? NULL : index_named(k->def, troupe_bytes_of(index->name));
    return own != NULL && index_number(k->def, own) == index->number &&
           index_revision(k->def, own) == index->revision;
}

static bool is_up_to_date(struct index_part part, const struct registered_index *index)
{
    return part.revision == index->revision &&
           !(index_part_next(&part) && index_key_is_placeholder(part.row.key));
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

bool visit__is_current(const struct kind *k, const struct entity *e)
{
    struct index_part part;
    if (e->absent || e->tabled)
        return true;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (registry_is_dropping(&k->registered[i]) &&
            index_set_find(indexing__set(e), k->registered[i].number, &part))
            return false;
    }
    return !needs_rows(k, indexing__set(e));
}

static int compute(struct troupe_ctx *ctx, const struct worker_entity *a,
                   const struct errand_result *result)
{
    struct troupe_bytes rows = {0}, why = troupe_bytes_of("the worker returned no index rows");
    if (a != NULL && needs_rows(ctx->kind, indexing__set(ctx->e))) {
        if (result == NULL || a->revision != ctx->kind->revision)
            return ERRAND_ASKED;
        rows = result->index_rows;
        why = result->what == ERRAND_WORKED ? why : result->text;
    }
    struct index_update *update = a == NULL ? indexing__compute(ctx, OLD_ROWS_VALID)
                                            : indexing__prepare_json(ctx, rows, OLD_ROWS_VALID);
    if (update == NULL)
        return TROUPE_CRASH;
    if (needs_rows(ctx->kind, update->set))
        troupe_reply(ctx, update->why == NULL ? why : troupe_bytes_of(update->why));
    ctx->index_update = update;
    return troupe_bytes_equal(update->set, indexing__set(ctx->e)) ? TROUPE_UNCHANGED
                                                                  : TROUPE_DURABLE;
}

/* Returns whether the store may have this version with another set, as after a failover. */
static bool needs_new_version(const struct entity *e)
{
    return !e->absent && !e->tabled && entity__index(e) != NULL &&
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
    struct worker_entity *a = errands__worker_entity(ctx->es, e);
    const struct errand_result *result = a == NULL ? NULL : a->result;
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

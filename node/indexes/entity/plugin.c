/* Runs troupe_index.rows, and implements the function that it calls. */
#include "common/base/utf8.h"
#include "node/indexes/entity/indexing.h"
#include "proto/json/scan.h"

static void add_order(struct index_key *key, const struct troupe_order *value)
{
    switch (value->type) {
    case TROUPE_ORDER_NULL:
        index_key_add_null(key);
        return;
    case TROUPE_ORDER_FALSE:
    case TROUPE_ORDER_TRUE:
        index_key_add_bool(key, value->type == TROUPE_ORDER_TRUE);
        return;
    case TROUPE_ORDER_NUMBER:
        index_key_add_number(key, value->number);
        return;
    case TROUPE_ORDER_TEXT:
        index_key_add_text(key, value->text);
        return;
    }
    key->wrong = "an order value has an unknown type";
}

void troupe_index_add(struct troupe_ctx *ctx, struct troupe_bytes group,
                      const struct troupe_order *order, size_t order_n, const char *json)
{
    struct index_builder *b = ctx->index_builder;
    struct index_key key;
    if (b == NULL) {
        api__refuse(ctx, TROUPE_EINVAL, __func__, "only an index's `rows` can call it");
        return;
    }
    if (!index_builder_begin_key(b, group, &key))
        return;
    size_t n = 0;
    while (order != NULL && n < order_n)
        add_order(&key, &order[n++]);
    struct troupe_bytes value = arena_copy(b->arena, troupe_bytes_of(json == NULL ? "{}" : json));
    if (value.data == NULL || !utf8_is_valid(value) || !json_is_value(value, &value))
        value.len = 0;
    index_builder_add(b, &key, n, index_builder_fit(b, value));
}

static void call_rows(struct entities *es, struct entity *e, const struct troupe_index *index,
                      struct index_builder *b)
{
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    ctx.index_builder = b;
    callback_begin(es, e, BLACK_BOX_INDEX);
    int rc = index->rows(&ctx, e->state);
    callback_end(es);
    if (ctx.crash[0] != '\0')
        index_builder_fail(b, troupe_bytes_of(ctx.crash));
    else if (rc != 0 || ctx.status != TROUPE_OK)
        index_builder_fail(b, troupe_bytes_of("`rows` returned an error"));
    context__close(&ctx);
}

struct index_update *indexing__compute(struct troupe_ctx *ctx, enum old_rows old)
{
    struct index_builder b;
    index_builder_init(&b, ctx->kind->def, ctx->kind->code, &ctx->es->scratch);
    for (const struct troupe_index *index; (index = index_builder_next(&b)) != NULL;)
        call_rows(ctx->es, ctx->e, index, &b);
    return indexing__prepare(ctx, &b, old);
}

void indexing__started(struct troupe_ctx *ctx)
{
    struct entity *e = ctx->e;
    if (!indexing__has_callbacks(ctx->kind) || indexing__set(e).len == 0 ||
        ctx->kind->registered_n == 0 || ctx->es->kinds->registry->is_unread)
        return;
    const struct index_update *update = indexing__compute(ctx, OLD_ROWS_KEPT);
    if (update == NULL || index_sets_have_same_rows(update->set, indexing__set(e)))
        return;
    indexing__restore(e, update->set);
    indexing__distrust(e);
}

bool indexing__compute_offer(struct troupe_ctx *ctx)
{
    return indexing__take_offer(ctx, indexing__compute(ctx, OLD_ROWS_WRONG));
}

/* The format of a worker's kind: see format.h. The node holds the state as JSON text, and saves the
 * text as it is. Each entity's state has its own version, which is below the kind's until a worker
 * has run `upgrade`. */
#include <jansson.h>
#include <stdio.h>

#include "node/entities/format/format.h"
#include "node/entities/rollback/savepoint.h"
#include "node/ops/entity/replace.h"
#include "node/workers/entity/invocation.h"
#include "proto/json/hash.h"
#include "proto/json/scan.h"
#include "proto/json/type.h"

/* ---- conversion ---- */

static int from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                     struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    int rc = format__from_json(k, version, json, arena, saved, why);
    if (rc != 0 || (saved->len > 0 && saved->data[0] == '{'))
        return rc;
    snprintf(why, JSON_WHY_BYTES, "the state must be a JSON object, such as {\"name\": 1}");
    return TROUPE_EMALFORMED;
}

/* An entity that has only sent messages has no saved bytes. Maps need an object. */
static int to_map_json(struct entities *es, const struct kind *k, struct entity *e,
                       uint32_t version, struct arena *arena, struct store_row *row,
                       char why[JSON_WHY_BYTES])
{
    (void)es, (void)e;
    struct troupe_bytes saved = row->state.len == 0 ? troupe_bytes_of("{}") : row->state;
    return format_to_json(k, version, saved, arena, &row->json, why);
}

static const ProtobufCMessageDescriptor *entry_type(const struct kind *k, struct troupe_bytes name)
{
    (void)k, (void)name;
    return &json_type_any.type;
}

/* ---- comparison ---- */

static bool is_same(struct troupe_bytes a, struct troupe_bytes b)
{
    if (troupe_bytes_equal(a, b))
        return true;
    if (a.len == 0 || b.len == 0)
        return false;
    json_t *x = json_loadb((const char *)a.data, a.len, JSON_ALLOW_NUL, NULL);
    json_t *y = json_loadb((const char *)b.data, b.len, JSON_ALLOW_NUL, NULL);
    bool same = json_equal(x, y) != 0;
    json_decref(x);
    json_decref(y);
    return same;
}

static uint64_t hash_saved(struct troupe_bytes saved)
{
    struct troupe_bytes json;
    return json_is_value(saved, &json) ? json_hash(json) : name_text_hash(saved);
}

/* ---- versions ---- */

/* The kind is paused unless its workers' version is the cluster's (node/kinds/opening.c). */
static uint32_t version_max(const struct kind *k)
{
    return k->def->state_version;
}

static uint32_t version_of(const struct kind *k, const struct entity *e)
{
    const struct worker_entity *a = e->state;
    return a == NULL ? k->write_version : a->version;
}

static bool is_upgraded(const struct kind *k, const struct entity *e)
{
    return version_of(k, e) == k->def->state_version;
}

static bool awaits_upgrade(const struct kind *k, uint32_t version)
{
    return (k->worker->handles & (1U << WORKER_UPGRADE)) != 0 && version < k->def->state_version;
}

/* ---- the state in memory ---- */

static bool peek(const struct entity *e, struct troupe_bytes *saved)
{
    const struct worker_entity *a = e->state;
    *saved = a->state;
    return true;
}

static uint32_t saved_bytes(const struct entity *e)
{
    return e->state_bytes;
}

static int restore(const struct savepoint *s, struct troupe_ctx *ctx)
{
    return invocations__restore(ctx->es, ctx->e, s->state, s->state_version);
}

static bool run_offer(struct troupe_ctx *ctx, struct offer *o)
{
    if (!invocations__run_offer(ctx, o))
        return false;
    if (!o->keeps || invocations__keep_offer(ctx, o))
        return true;
    context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory for the state");
    return false;
}

const struct state_format format_worker = {
    .saves_json = true,
    .from_json = from_json,
    .to_map_json = to_map_json,
    .entry_type = entry_type,
    .is_same = is_same,
    .hash = hash_saved,
    .version_max = version_max,
    .version_of = version_of,
    .is_upgraded = is_upgraded,
    .awaits_upgrade = awaits_upgrade,
    .peek = peek,
    .saved_bytes = saved_bytes,
    .restore = restore,
    .knows_offer = invocations__know_offer,
    .run_offer = run_offer,
};

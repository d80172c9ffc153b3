/* See tables_out.h. */
#include "node/maps/tables_out.h"

#include <stdio.h>

#include "node/entities/format/format.h"
#include "node/maps/entry_keys.h"
#include "node/maps/map_fit.h"
#include "node/maps/rows_warning.h"
#include "proto/json/type.h"
#include "proto/json/zone_names.h"

/* Returns the hash of what the row means for the tables, never 0. */
static uint64_t hash_at_version(const struct entities *es, const struct entity *e,
                                const struct store_row *row, uint32_t version)
{
    uint64_t parts[] = {name_text_hash(row->state), row->deleted, version,
                        es->kinds->all[e->kind].map, es->kinds->maps_changes_n};
    uint64_t hash = name_text_hash(troupe_bytes(parts, sizeof parts)) >> (64 - GIVEN_BITS);
    return hash + (hash == 0);
}

static uint64_t hash_of(const struct entities *es, const struct entity *e,
                        const struct store_row *row)
{
    uint32_t version = 0;
    struct troupe_bytes window;
    state_version__unseal(row->envelope, &version, &window);
    return hash_at_version(es, e, row, version);
}

static int drop_zone_names(const struct kind *k, struct arena *arena, struct store_row *row,
                           char why[JSON_WHY_BYTES])
{
    const struct json_type *type = json_type_of(k->def->state);
    if (type == NULL || row->json.len == 0)
        return 0;
    row->json = json_drop_zone_names(arena, type->schema, row->json);
    if (row->json.data != NULL)
        return 0;
    snprintf(why, JSON_WHY_BYTES, "its owner is out of memory");
    return TROUPE_ENOMEM;
}

static int to_json(struct entities *es, const struct kind *k, struct entity *e, struct arena *arena,
                   struct store_row *row, char why[JSON_WHY_BYTES])
{
    uint32_t version;
    struct troupe_bytes window;
    int rc = state_version__unseal(row->envelope, &version, &window);
    if (rc == 0 && k->format->awaits_upgrade(k, version)) {
        snprintf(why, JSON_WHY_BYTES, "the state has version %u, and no worker has upgraded it",
                 version);
        return TROUPE_EVERSION;
    }
    if (rc == 0)
        rc = k->format->to_map_json(es, k, e, version, arena, row, why);
    return rc == 0 ? drop_zone_names(k, arena, row, why) : rc;
}

int tables_out__to_json(struct entities *es, struct entity *e, struct troupe_bytes saved,
                        struct troupe_bytes *json)
{
    const struct kind *k = &es->kinds->all[e->kind];
    uint32_t version = format_version_of(es, e);
    struct store_row row = {.state = saved};
    char why[JSON_WHY_BYTES];
    int rc = k->format->to_map_json(es, k, e, version, &es->scratch, &row, why);
    *json = row.json;
    return rc;
}

static void hold(struct arena *arena, struct store_row *row, const char *why)
{
    row->tables = STORE_TABLES_BEHIND;
    row->json = arena_copy(arena, troupe_bytes_of(why));
    if (row->json.data == NULL)
        row->json = troupe_bytes_of("its owner is out of memory");
}

int tables_out__convert(struct entities *es, const struct kind *k, struct entity *e,
                        struct arena *arena, struct store_row *row)
{
    char why[JSON_WHY_BYTES] = "the entity's row in the store is damaged";
    int rc = row->deleted ? 0 : k == NULL ? TROUPE_EINVAL : to_json(es, k, e, arena, row, why);
    row->tables = STORE_TABLES_STATE;
    if (rc != 0)
        hold(arena, row, k == NULL ? "its owner does not have the kind" : why);
    return rc;
}

int tables_out__say(struct entities *es, const struct kind *k, struct entity *e,
                    struct arena *arena, struct store_row *row)
{
    char why[JSON_WHY_BYTES];
    int rc = tables_out__convert(es, k, e, arena, row);
    if (rc != 0 || row->deleted)
        return rc;
    rc = map_fit__check(es, k, row->json, why);
    if (rc != 0)
        hold(arena, row, why);
    return rc;
}

void tables_out__fill(struct entities *es, struct save_batch *b, bool again)
{
    b->maps_changes_n = es->kinds->maps_changes_n;
    for (uint32_t i = b->done_n; es->kinds->maps_n > 0 && i < b->done_n + b->part_n; i++) {
        struct store_row *row = &b->rows[i];
        struct entity *e = row->data;
        const struct kind *k = &es->kinds->all[e->kind];
        if (k->map == 0 || row->tables != STORE_TABLES_NOTHING)
            continue;
        /* A retry may be due to a new map. */
        if (!again && rows_warning__of(e) == NULL && e->given == hash_of(es, e, row))
            continue;
        entity__note_given(e, 0);
        tables_out__say(es, k, e->phase == ENTITY_ACTIVE || e->moving ? e : NULL, &b->arena, row);
        es->maps->given_n++;
    }
}

bool tables_out__was_early(const struct entities *es, const struct save_batch *b)
{
    if (b->maps_changes_n == es->kinds->maps_changes_n)
        return false;
    for (uint32_t i = b->done_n; i < b->done_n + b->part_n; i++) {
        const struct entity *e = b->rows[i].data;
        if (es->kinds->all[e->kind].map != 0 && b->rows[i].tables == STORE_TABLES_NOTHING)
            return true;
    }
    return false;
}

void tables_out__spare(struct entities *es, struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    struct store_row row = {.deleted = e->absent};
    if (k->map != 0 && k->worker != NULL && entity__is_clean(e) && !e->transient &&
        (row.deleted || k->format->peek(e, &row.state)))
        entity__note_given(
            e, hash_at_version(es, e, &row, row.deleted ? 0 : format_version_of(es, e)));
}

void tables_out__given(struct entities *es, struct entity *e, const struct store_row *row)
{
    entity__note_given(e, hash_of(es, e, row));
    entry_keys__assigned(es, e, row);
}

int tables_out__give(struct entities *es, struct entity *e, struct arena *arena,
                     struct store_row *row)
{
    es->maps->given_n++;
    return tables_out__say(es, &es->kinds->all[e->kind], e, arena, row);
}

/* Reading an application's tables, and the notes of their changes: parameters and results. */
#include "storage/postgres/ops/tables.h"

static void read_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct store_tables_read *read = &r->u.tables_read;
    size_t n = read->keys_n, ids = 0;
    for (size_t i = 0; i < n; i++)
        ids += read->keys[i].id.len;
    pg_add_text(p, s->cluster);
    pg_add_bytes(p, PG_TEXT, read->kind);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    for (size_t i = 0; i < n; i++) {
        pg_put_int4(&partition_id, read->keys[i].partition_id);
        pg_put_bytes(&id, read->keys[i].id);
    }
}

static int fail_twice(struct store_request *r, struct troupe_bytes id)
{
    r->refused = true;
    return store__fail(r, TROUPE_EUNAVAILABLE,
                       "the map's `in` returns more than one row with the id '%.*s'", (int)id.len,
                       (const char *)id.data);
}

static int read_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_tables_read *read = &r->u.tables_read;
    read->revision = (uint32_t)pg_get_int(result, 0, 1);
    read->reads = pg_get_bool(result, 0, 2);
    read->writes = (pg_get_int(result, 0, 4) & 1) != 0;
    read->takes = (pg_get_int(result, 0, 4) & 2) != 0;
    read->states = arena_calloc(r->arena, read->keys_n, sizeof *read->states);
    if (read->states == NULL)
        return store__fail_memory(r);
    for (int row = 1; row < PQntuples(result); row++) {
        uint64_t at = pg_get_int(result, row, 0) - 1;
        if (at >= read->keys_n)
            return store__fail(r, TROUPE_EVERSION, "a map returned a row that was not requested");
        struct store_tables_state *state = &read->states[at];
        if (state->kept_by_tables)
            return fail_twice(r, read->keys[at].id);
        state->kept_by_tables = true;
        state->json = arena_copy(r->arena, pg_get_bytes(result, row, 3));
        if (state->json.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

static void changes_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_int8(p, r->u.changes.after);
    pg_add_int8(p, r->u.changes.rows_max + 1); /* the last one tells whether there are more */
}

static int changes_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_changes *changes = &r->u.changes;
    changes->more = (size_t)PQntuples(result) > changes->rows_max;
    changes->notes_n = changes->more ? changes->rows_max : (size_t)PQntuples(result);
    changes->notes = arena_calloc(r->arena, changes->notes_n, sizeof *changes->notes);
    if (changes->notes == NULL)
        return store__fail_memory(r);
    for (int row = 0; (size_t)row < changes->notes_n; row++) {
        struct store_note *note = &changes->notes[row];
        *note = (struct store_note){.number = pg_get_int(result, row, 0),
                                    .kind = arena_copy(r->arena, pg_get_bytes(result, row, 1)),
                                    .id = arena_copy(r->arena, pg_get_bytes(result, row, 2)),
                                    .age_ms = pg_get_int(result, row, 3)};
        if (note->kind.data == NULL || note->id.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

static void drop_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct store_changes_drop *drop = &r->u.changes_drop;
    pg_add_text(p, s->cluster);
    struct pg_array numbers =
        pg_add_array(p, PG_INT8_ARRAY, PG_INT8, drop->numbers_n, drop->numbers_n * 8);
    for (size_t i = 0; i < drop->numbers_n; i++)
        pg_put_int8(&numbers, drop->numbers[i]);
}

static void maps_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    (void)r;
    pg_add_text(p, s->cluster);
}

static int maps_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_maps *all = &r->u.maps;
    *all = (struct store_maps){.maps_n = (size_t)PQntuples(result)};
    all->maps = arena_calloc(r->arena, all->maps_n, sizeof *all->maps);
    if (all->maps == NULL)
        return store__fail_memory(r);
    for (int row = 0; (size_t)row < all->maps_n; row++) {
        struct store_map *map = &all->maps[row];
        *map = (struct store_map){.kind = arena_copy(r->arena, pg_get_bytes(result, row, 0)),
                                  .revision = (uint32_t)pg_get_int(result, row, 1),
                                  .source = arena_copy(r->arena, pg_get_bytes(result, row, 2))};
        if (map->kind.data == NULL || map->source.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

static const struct pg_op MAPS = {
    .name = "troupe_maps",
    .sql = "SELECT kind, revision, source FROM troupe.map"
           " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)",
    .params = maps_params,
    .result = maps_result};

static const struct pg_op READ = {
    .name = "troupe_tables_read",
    .sql = "SELECT r.*, CASE r.o_ord WHEN 0 THEN troupe.map_modes($1, $2) END"
           " FROM troupe.read_tables($1, $2, $3, $4) r",
    .params = read_params,
    .result = read_result};

static const struct pg_op CHANGES = {
    .name = "troupe_changes",
    .sql = "SELECT number, kind, id,"
           " greatest(0, extract(epoch FROM clock_timestamp() - at) * 1000)::int8"
           " FROM troupe.changed"
           " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = $1)"
           " AND number > $2 ORDER BY number LIMIT $3",
    .params = changes_params,
    .result = changes_result};

static const struct pg_op DROP = {.name = "troupe_changes_drop",
                                  .sql = "SELECT troupe.changes_drop($1, $2)",
                                  .params = drop_params};

const struct pg_op *pg_tables_op(unsigned statement)
{
    static const struct pg_op *const ops[PG_OPS] = {
        [STORE_TABLES_READ] = &READ,
        [STORE_CHANGES] = &CHANGES,
        [STORE_CHANGES_DROP] = &DROP,
        [STORE_TABLES_WRITE] = &PG_OP_TABLES_WRITE,
        [STORE_BEHIND] = &PG_OP_BEHIND,
        [STORE_MAPS] = &MAPS,
        [STORE_KEEPER] = &PG_OP_KEEPER,
        [PG_TABLES_OPEN] = &PG_OP_TABLES_OPEN,
        [PG_TABLES_LIMIT] = &PG_OP_TABLES_LIMIT,
        [PG_TABLES] = &PG_OP_TABLES,
        [PG_ENTRY_KEYS] = &PG_OP_ENTRY_KEYS,
        [PG_BEHIND_REASONS] = &PG_OP_BEHIND_REASONS,
        [PG_CONFLICTS] = &PG_OP_CONFLICTS,
    };
    return ops[statement];
}

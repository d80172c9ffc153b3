/* The cluster's record of its kinds: see storage/store_kinds.h. */
#include "storage/postgres/ops/indexes.h"
#include "storage/postgres/postgres.h"

/* ---- KINDS ---- */

static void replace_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    const struct store_kinds *k = &r->u.kinds;
    pg_add_text(p, s->cluster);
    pg_add_text(p, k->name);
    pg_add_int8(p, k->generation);
    pg_add_text(p, k->was);
    pg_add_text(p, k->is);
    pg_add_index_changes(k, p);
}

static int replace_result(const struct pg_store *, struct store_request *r, const PGresult *result)
{
    struct store_kinds *k = &r->u.kinds;
    if (PQntuples(result) != 1)
        return store__fail(r, TROUPE_EVERSION, "unexpected result for the list of kinds");
    k->done = !PQgetisnull(result, 0, 0) && pg_get_bool(result, 0, 0);
    if (PQgetisnull(result, 0, 0))
        return store__fail(r, TROUPE_EFENCED, "'%s' may not open kinds: its lease is gone",
                           k->name);
    return 0;
}

/* ---- LAYOUTS ---- */

static void read_params(const struct pg_store *s, const struct store_request *, struct pg_params *p)
{
    pg_add_text(p, s->cluster);
}

static const char *copy_text(struct arena *a, const PGresult *result, int row, int column)
{
    return (const char *)arena_copy(a, pg_get_bytes(result, row, column)).data;
}

/* The first row has the list in the place of a layout's text. */
static int read_result(const struct pg_store *, struct store_request *r, const PGresult *result)
{
    enum { KIND, HASH, VERSION, SAVED, TEXT };
    int rows = PQntuples(result);
    if (rows == 0)
        return store__fail(r, TROUPE_EVERSION, "unexpected result for the record of kinds");
    struct store_layouts *out = &r->u.layouts;
    *out = (struct store_layouts){.kinds_open = copy_text(r->arena, result, 0, TEXT),
                                  .all = arena_calloc(r->arena, (size_t)rows, sizeof *out->all)};
    bool has_memory = out->kinds_open != NULL && out->all != NULL;
    for (int i = 1; has_memory && i < rows; i++) {
        struct store_layout *l = &out->all[out->n++];
        *l = (struct store_layout){.kind = copy_text(r->arena, result, i, KIND),
                                   .hash = pg_get_int(result, i, HASH),
                                   .version = (uint32_t)pg_get_int(result, i, VERSION),
                                   .saved = pg_get_bool(result, i, SAVED),
                                   .text = copy_text(r->arena, result, i, TEXT)};
        has_memory = l->kind != NULL && l->text != NULL;
    }
    return has_memory ? 0 : store__fail_memory(r);
}

/* ---- LAYOUTS_ADD ---- */

static void add_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_layouts_add *add = &r->u.layouts_add;
    size_t n = add->n, kinds = 0, texts = 0;
    for (size_t i = 0; i < n; i++) {
        kinds += strlen(add->all[i].kind);
        texts += strlen(add->all[i].text);
    }
    pg_add_text(p, s->cluster);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array hash = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array saved = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array text = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, texts);
    for (const struct store_layout *l = add->all; l < add->all + n; l++) {
        pg_put_bytes(&kind, troupe_bytes_of(l->kind));
        pg_put_int8(&hash, l->hash);
        pg_put_int8(&version, l->version);
        pg_put_bool(&saved, l->saved);
        pg_put_bytes(&text, troupe_bytes_of(l->text));
    }
}

#define CLUSTER_ID "(SELECT id FROM troupe.cluster_meta WHERE name = $1)"

static const struct pg_op OPS[PG_OPS] = {
    [STORE_KINDS] = {.name = "troupe_kinds",
                     .sql = "SELECT troupe.kinds_replace($1, $2, $3, $4, $5, $6, $7, $8, $9)",
                     .params = replace_params,
                     .result = replace_result},
    [STORE_LAYOUTS] = {.name = "troupe_layouts",
                       .sql = "SELECT ''::text COLLATE \"C\", 0::int8, 0::int8, false,"
                              " troupe.kinds_list(" CLUSTER_ID ") "
                              "UNION ALL SELECT kind, hash, version, saved, layout"
                              " FROM troupe.kind_layout WHERE cluster_id = " CLUSTER_ID
                              " ORDER BY 1, 2",
                       .params = read_params,
                       .result = read_result},
    /* The order keeps two nodes from deadlocking. */
    [STORE_LAYOUTS_ADD] = {.name = "troupe_layouts_add",
                           .sql =
                               "INSERT INTO troupe.kind_layout AS l SELECT c.id, a.*"
                               " FROM troupe.cluster_meta c, unnest($2::text[], $3::int8[],"
                               " $4::int8[], $5::bool[], $6::text[]) a WHERE c.name = $1"
                               " ORDER BY 2, 3 ON CONFLICT (cluster_id, kind, hash)"
                               " DO UPDATE SET saved = true WHERE excluded.saved AND NOT l.saved",
                           .params = add_params},
};

const struct pg_op *pg_kinds_op(unsigned statement)
{
    return OPS[statement].sql == NULL ? NULL : &OPS[statement];
}

/* Fills in store_row.behind. The statement follows the others of its request in the same pipeline,
 * and is sent only for kinds with a map. */
#include "storage/behind.h"
#include "storage/postgres/ops/tables.h"

static void add_keys(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    size_t n = 0, kinds = 0, ids = 0;
    for (size_t i = 0; i < store__behind_count(r); i++) {
        const struct store_key *key = store__behind_key(r, i);
        if (key == NULL)
            continue;
        n++;
        kinds += key->kind.len;
        ids += key->id.len;
    }
    pg_add_text(p, s->cluster);
    struct pg_array number = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    for (size_t i = 0; i < store__behind_count(r); i++) {
        const struct store_key *key = store__behind_key(r, i);
        if (key == NULL)
            continue;
        pg_put_int4(&number, (uint32_t)i);
        pg_put_int4(&partition_id, key->partition_id);
        pg_put_bytes(&kind, key->kind);
        pg_put_bytes(&id, key->id);
    }
}

static int read_reasons(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    store__behind_clear(r);
    for (int i = 0; i < PQntuples(result); i++) {
        size_t number = (size_t)pg_get_int(result, i, 0);
        if (number < store__behind_count(r) && store__behind_key(r, number) != NULL)
            store__behind_set(r, number, pg_get_bytes(result, i, 1), pg_get_bytes(result, i, 2));
    }
    return 0;
}

const struct pg_op PG_OP_BEHIND_REASONS = {
    .name = "troupe_behind_reasons",
    .sql = "SELECT * FROM troupe.behind_reasons($1, $2, $3, $4, $5)",
    .params = add_keys,
    .result = read_reasons};

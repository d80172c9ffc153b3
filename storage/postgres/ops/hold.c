/* HOLD: parameters and result. The statement is in hold_sql.h. */
#include "storage/postgres/postgres.h"

_Static_assert(STORE_HOLD_BEGIN == 1 && STORE_HOLD_RENEW == 2 && STORE_HOLD_END == 3,
               "the SQL has these numbers");

void pg_hold_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_hold *h = &r->u.hold;
    size_t n = h->partitions_n;
    pg_add_text(p, s->cluster);
    pg_add_text(p, h->name);
    pg_add_int4(p, (uint32_t)h->what);
    struct pg_array partition_ids = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array epochs = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < n; i++) {
        pg_put_int4(&partition_ids, h->partitions[i].partition_id);
        pg_put_int8(&epochs, h->partitions[i].epoch);
    }
}

int pg_hold_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_hold *h = &r->u.hold;
    if ((size_t)PQntuples(result) != h->partitions_n)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a change of holds");
    for (size_t i = 0; i < h->partitions_n; i++)
        h->done[i] = pg_get_bool(result, (int)i, 0);
    return 0;
}

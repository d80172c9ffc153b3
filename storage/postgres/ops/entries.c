/* ENTRIES and REAP: parameters and results. */
#include "storage/postgres/ops/entries.h"

#include "common/base/section.h"

void pg_entries_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_range *ranges = r->u.entries.ranges;
    size_t n = r->u.entries.ranges_n, froms = 0, tos = 0;
    uint8_t end[ENTRY_KEY_BYTES_MAX + 1]; /* above every key */
    memset(end, 0xff, sizeof end);
    for (size_t i = 0; i < n; i++) {
        froms += ranges[i].from.len;
        tos += ranges[i].to.len > 0 ? ranges[i].to.len : sizeof end;
    }
    pg_add_text(p, s->cluster);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array number = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array from = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, froms);
    struct pg_array to = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, tos);
    struct pg_array reverse = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array limit = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array bytes = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < n; i++) {
        pg_put_int4(&partition_id, ranges[i].partition_id);
        pg_put_int8(&number, ranges[i].number);
        pg_put_bytes(&from, ranges[i].from);
        pg_put_bytes(&to, ranges[i].to.len > 0 ? ranges[i].to : troupe_bytes(end, sizeof end));
        pg_put_bool(&reverse, ranges[i].reverse);
        pg_put_int4(&limit, ranges[i].limit);
        pg_put_int8(&bytes, ranges[i].bytes_max);
    }
}

int pg_entries_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    enum { NUMBER, KEY, VALUE };
    int rows = PQntuples(result), at = 1;
    struct store_entry *entry = arena_calloc(r->arena, (size_t)rows, sizeof *entry);
    if (entry == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < r->u.entries.ranges_n; i++) {
        struct store_range *range = &r->u.entries.ranges[i];
        if (at >= rows)
            return store__fail(r, TROUPE_EVERSION, "unexpected result from a read of entries");
        range->applied = pg_get_int(result, at++, NUMBER);
        range->entries = entry;
        for (; at < rows && !PQgetisnull(result, at, KEY); at++, entry++) {
            entry->version = (uint32_t)pg_get_int(result, at, NUMBER);
            entry->key = arena_copy(r->arena, pg_get_bytes(result, at, KEY));
            entry->value = arena_copy(r->arena, pg_get_bytes(result, at, VALUE));
            if (entry->key.data == NULL || entry->value.data == NULL)
                return store__fail_memory(r);
        }
        range->entries_n = (size_t)(entry - range->entries);
    }
    return pg_restored_check(s, r, pg_get_int(result, 0, NUMBER));
}

void pg_reap_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_int4(p, r->u.reap.limit);
    pg_add_bool(p, r->u.reap.for_purge);
    pg_add_int4(p, r->u.reap.partition_id);
}

int pg_reap_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    r->u.reap.removed_n = (size_t)pg_get_int(result, 0, 0);
    r->u.reap.more = pg_get_bool(result, 0, 1);
    return 0;
}

/* See behind.h. */
#include "storage/behind.h"

static struct store_row *rows_of(const struct store_request *r)
{
    if (r->op == STORE_LOAD)
        return r->u.load.rows;
    if (r->op == STORE_TRANSACT)
        return r->u.transact.rows;
    return r->op == STORE_SAVE ? r->u.save.rows : r->u.tables_write.rows;
}

size_t store__behind_count(const struct store_request *r)
{
    if (r->op == STORE_LOAD)
        return r->u.load.mapped ? r->u.load.keys_n : 0;
    if (r->op == STORE_TRANSACT)
        return r->u.transact.rows_n;
    return r->op == STORE_SAVE ? r->u.save.rows_n : r->u.tables_write.rows_n;
}

const struct store_key *store__behind_key(const struct store_request *r, size_t i)
{
    if (r->op == STORE_LOAD)
        return &r->u.load.keys[i];
    const struct store_row *row = &rows_of(r)[i];
    if (r->op == STORE_TRANSACT && r->u.transact.groups[row->group].outcome != STORE_GROUP_WRITTEN)
        return NULL;
    return row->tables == STORE_TABLES_NOTHING ? NULL : &row->key;
}

void store__behind_clear(struct store_request *r)
{
    for (size_t i = 0; i < store__behind_count(r); i++)
        rows_of(r)[i].behind = NULL;
}

void store__behind_set(struct store_request *r, size_t i, struct troupe_bytes table,
                       struct troupe_bytes why)
{
    const char *text = NULL;
    if (why.len > 0 && table.len > 0)
        text = arena_printf(r->arena, "%.*s: %.*s", (int)table.len, (const char *)table.data,
                            (int)why.len, (const char *)why.data);
    else if (why.len > 0)
        text = (const char *)arena_copy(r->arena, why).data;
    rows_of(r)[i].behind = text == NULL ? "" : text;
}

/* The cluster's record of its kinds: see storage/store_kinds.h. */
#include <string.h>

#include "storage/request.h"
#include "storage/sqlite/ops/indexes.h"
#include "storage/sqlite/sqlite.h"

static const char *copy_text(struct arena *a, sqlite3_stmt *s, int column)
{
    return (const char *)arena_copy(a, sqlite__column_bytes(s, column)).data;
}

int sqlite__list_kinds(struct sqlite_connection *c, struct store_request *r, const char **list)
{
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_OPEN_KINDS, NULL, 0);
    if (s == NULL)
        return r->error;
    *list = sqlite3_step(s) == SQLITE_ROW ? copy_text(r->arena, s, 0) : NULL;
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return *list == NULL ? store__fail_memory(r) : 0;
}

static int replace_list(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_kinds *k = &r->u.kinds;
    int rc = sqlite__run(c, r, SQL_FORGET_LAYOUTS, SQLITE_VALUES(VALUE(k->is)), NULL);
    if (rc == 0)
        rc = sqlite__run(c, r, SQL_CLEAR_KINDS, NULL, 0, NULL);
    if (rc == 0)
        rc = sqlite__run(c, r, SQL_FILL_KINDS, SQLITE_VALUES(VALUE(k->is)), NULL);
    return rc == 0 && k->indexes_n > 0 ? sqlite__change_indexes(c, r) : rc;
}

int sqlite__kinds(struct sqlite_connection *c, struct store_request *r)
{
    struct store_kinds *k = &r->u.kinds;
    const char *list = "";
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = sqlite__check_active(c, r, k->name, k->generation);
    if (rc == 0)
        rc = sqlite__list_kinds(c, r, &list);
    k->done = rc == 0 && list != NULL && strcmp(list, k->was) == 0;
    return k->done ? replace_list(c, r) : rc;
}

/* Returns false if out of memory. */
static bool read_layout(struct arena *a, sqlite3_stmt *s, struct store_layouts *out)
{
    enum { KIND, HASH, VERSION, SAVED, TEXT, COUNT };
    if (out->all == NULL)
        out->all = arena_calloc(a, (size_t)sqlite3_column_int64(s, COUNT), sizeof *out->all);
    if (out->all == NULL)
        return false;
    struct store_layout *l = &out->all[out->n++];
    *l = (struct store_layout){.kind = copy_text(a, s, KIND),
                               .hash = (uint64_t)sqlite3_column_int64(s, HASH),
                               .version = (uint32_t)sqlite3_column_int64(s, VERSION),
                               .saved = sqlite3_column_int(s, SAVED) != 0,
                               .text = copy_text(a, s, TEXT)};
    return l->kind != NULL && l->text != NULL;
}

int sqlite__layouts(struct sqlite_connection *c, struct store_request *r)
{
    struct store_layouts *out = &r->u.layouts;
    *out = (struct store_layouts){0};
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = sqlite__list_kinds(c, r, &out->kinds_open);
    sqlite3_stmt *s = rc == 0 ? sqlite__bind(c, r, SQL_LAYOUTS, NULL, 0) : NULL;
    if (s == NULL)
        return r->error;
    bool has_memory = true;
    while (has_memory && sqlite3_step(s) == SQLITE_ROW)
        has_memory = read_layout(r->arena, s, out);
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return has_memory ? 0 : store__fail_memory(r);
}

int sqlite__add_layouts(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_layouts_add *add = &r->u.layouts_add;
    int rc = sqlite__find_cluster(c, r);
    for (size_t i = 0; rc == 0 && c->cluster != 0 && i < add->n; i++) {
        const struct store_layout *l = &add->all[i];
        rc = sqlite__run(c, r, SQL_ADD_LAYOUT,
                         SQLITE_VALUES(VALUE(l->kind), VALUE(l->hash), VALUE(l->version),
                                       VALUE(l->saved), VALUE(l->text)),
                         NULL);
    }
    return rc;
}

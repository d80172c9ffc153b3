/* See old_draft.h. The INSERT of each list reveals the draft's age. */
#include "tools/map/install/old_draft.h"

#include <string.h>

#include "proto/map/sqlmap.h"
#include "tools/map/common/partitions.h"
#include "tools/map/common/sql_words.h"

static bool inserts_list(const char *sql)
{
    return strstr(sql, "FROM state s, json") != NULL &&
           strstr(sql, ") n\n WHERE NOT EXISTS (SELECT 1 FROM ") != NULL;
}

/* Returns whether the statement looks up rows by all columns of the key. */
static bool looks_up(struct db *db, const char *sql, const struct key *key)
{
    for (size_t i = 0; i < key->n; i++)
        if (strstr(sql, db_printf(db, " t.%s ", key->columns[i]->sql)) == NULL)
            return false;
    return key->n > 0;
}

static bool is_quadratic(struct db *db, const char *sql, const struct table *table)
{
    if (db->dialect == SQL_POSTGRES)
        return strstr(sql, "OFFSET 0") == NULL;
    bool indexed = looks_up(db, sql, &table->primary);
    for (size_t i = 0; i < table->uniques_n; i++)
        indexed |= looks_up(db, sql, &table->uniques[i]);
    return !indexed;
}

/* Returns whether a serial column comes from a field of the entry, with no fallback. */
static bool lacks_keys(struct db *db, const char *sql, const struct table *table)
{
    for (size_t i = 0; i < table->columns_n && strstr(sql, "assigned_key(") == NULL; i++) {
        const struct column *c = &table->columns[i];
        const char *end = strstr(sql, db_printf(db, " AS %s,\n", c->sql));
        if (end == NULL)
            end = strstr(sql, db_printf(db, " AS %s\n", c->sql));
        for (const char *at = end; c->is_serial && at != NULL && at > sql && *at != '\n'; at--)
            if (strncmp(at, "e.value->", strlen("e.value->")) == 0)
                return true;
    }
    return false;
}

const char *old_draft_faults(struct db *db, const char *source)
{
    struct sqlmap map;
    struct sqlmap_mistake mistake;
    const char *faults = "";
    if (!sqlmap_parse_stored(&map, troupe_bytes_of(source), db->dialect, &db->arena, &mistake))
        return NULL;
    for (size_t i = 0; i < map.out_n; i++) {
        const char *sql = map.out[i].sql;
        struct words words = words_of(&db->arena, sql, db->dialect == SQL_SQLITE);
        struct words_change change;
        size_t at = 0;
        if (!inserts_list(sql) || !words_next_change(&db->arena, &words, &at, &change))
            continue;
        const struct table *table = catalog_table(&db->arena, db, change.table);
        if (table != NULL && lacks_keys(db, sql, table))
            faults = catalog_join(&db->arena, faults, "; ",
                                  db_printf(db, "new rows of %s get no stable key", table->sql));
        if (table != NULL && is_quadratic(db, sql, table))
            faults = catalog_join(&db->arena, faults, "; ",
                                  db_printf(db, "writing %s takes quadratic time", table->sql));
    }
    const char *partition = db_begin(db, false) ? partitions_named(db, &map) : NULL;
    db_rollback(db);
    if (partition != NULL && partition[0] != '\0')
        faults = catalog_join(&db->arena, faults, "; ", partition);
    return faults[0] == '\0' ? NULL : faults;
}

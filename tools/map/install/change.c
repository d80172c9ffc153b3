/* See change.h. */
#include "tools/map/install/change.h"

#include <stdio.h>
#include <string.h>

#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/map/common/rights.h"

enum { PAGE_PARTITIONS = 256, PAUSE_MS_MAX = 1000 };

const struct maps_ops *change_ops(const struct map_session *s)
{
    return s->db.dialect == SQL_POSTGRES ? &maps_postgres : &maps_sqlite;
}

bool change_open(struct map_session *s, bool changes)
{
    /* Without the schema this fails, and map_find_cluster says why. */
    const char *missing = s->db.dialect == SQL_POSTGRES ? rights_on_store(s, changes) : NULL;
    if (missing != NULL && missing[0] != '\0')
        return db_fail(&s->db, "missing privileges. As the owner of the store, run:%s", missing);
    return map_find_cluster(s);
}

bool change_refuse_collections(struct map_session *s, const char *kind)
{
    return db_fail(&s->db,
                   "kind %s has collections, but a map covers only the state. Remove the "
                   "map's `in`, or move the collections to another kind",
                   kind);
}

struct map_facts change_facts_of(const struct db_rows *rows, size_t row)
{
    return (struct map_facts){
        .kind = db_cell(rows, row, MAPS_KIND),
        .source = db_cell(rows, row, MAPS_SOURCE),
        .revision = (uint32_t)db_number(rows, row, MAPS_REVISION),
        .reads = db_number(rows, row, MAPS_READS) != 0,
        .writes = db_number(rows, row, MAPS_WRITES) != 0,
        .notes_n = db_number(rows, row, MAPS_NOTES),
        .notes_age_ms = db_number(rows, row, MAPS_NOTES_AGE_MS),
        .behind_n = db_number(rows, row, MAPS_BEHIND),
        .refused_n = db_number(rows, row, MAPS_REFUSED),
    };
}

bool change_facts(struct map_session *s, const char *kind, bool source, struct map_facts *facts)
{
    struct db_rows rows;
    if (!change_ops(s)->list(s, &rows))
        return false;
    *facts = (struct map_facts){.source = ""};
    for (size_t i = 0; i < rows.n; i++)
        if (strcmp(db_cell(&rows, i, MAPS_KIND), kind) == 0)
            *facts = change_facts_of(&rows, i);
    facts->kind = kind;
    facts->source = source ? db_printf(&s->db, "%s", facts->source) : NULL;
    db_rows_free(&rows);
    return true;
}

bool change_print_refusals(struct map_session *s, const char *kind)
{
    struct db_rows rows;
    if (!change_ops(s)->refusals(s, kind, &rows))
        return false;
    for (size_t i = 0; i < rows.n; i++) {
        char number[OUTPUT_NUMBER_BYTES];
        const char *table = db_cell(&rows, i, REFUSAL_TABLE);
        uint64_t n = db_number(&rows, i, REFUSAL_ENTITIES);
        printf("%s/%s", kind, db_cell(&rows, i, REFUSAL_ID));
        if (n > 1)
            printf(" and %s more", output_number(n - 1, number));
        printf(": %s%s%s\n", table, table[0] == '\0' ? "" : ": ", db_cell(&rows, i, REFUSAL_WHY));
    }
    db_rows_free(&rows);
    return true;
}

/* Runs `work` in a transaction until others' locks no longer hinder it. The pauses are longer than
 * the waits for locks, so that the application has the tables most of the time. */
static bool persist(struct map_session *s, const char *locked_kind, uint32_t timeout_ms,
                    bool (*work)(struct map_session *session, void *data), void *data)
{
    const struct maps_ops *ops = change_ops(s);
    struct db *db = &s->db;
    uint64_t until_ms = now_ms() + timeout_ms;
    for (uint64_t tries = 1;; tries++) {
        if (db_begin(db, true) &&
            (locked_kind == NULL || ops->lock == NULL || ops->lock(s, locked_kind)) &&
            work(s, data) && db_commit(db))
            return true;
        db_rollback(db);
        if (!db->busy)
            return false;
        if (now_ms() >= until_ms)
            break;
        if (tries == 3)
            fprintf(stderr, "troupe %s: other sessions hold locks; retrying\n", s->command);
        uint64_t pause = 2 * tries * MAPS_LOCK_MS;
        pause_ms(pause < PAUSE_MS_MAX ? pause : PAUSE_MS_MAX);
    }
    char time[DURATION_TEXT_BYTES];
    const char *why = db_printf(db, "%s", db->error);
    return db_fail(db, "nothing was changed: other sessions held locks for %s (--timeout): %s%s",
                   duration_text(timeout_ms, time), why,
                   ops->holders == NULL ? "" : ops->holders(s));
}

bool change_map(struct map_session *s, const char *kind, uint32_t timeout_ms,
                bool (*work)(struct map_session *session, void *data), void *data)
{
    return persist(s, kind, timeout_ms, work, data);
}

struct page {
    const char *kind;
    uint32_t from, to;
    uint64_t n;
};

static bool note_page(struct map_session *s, void *data)
{
    struct page *page = data;
    page->n = 0;
    return change_ops(s)->note_behind(s, page->kind, page->from, page->to, &page->n);
}

bool change_note_behind(struct map_session *s, const char *kind, uint32_t timeout_ms, uint64_t *n)
{
    struct db_rows rows;
    if (!db_query(
            &s->db,
            db_printf(&s->db, "SELECT partitions FROM %scluster_meta WHERE id = $1", s->schema),
            DB_PARAMS(s->cluster_id), &rows))
        return false;
    uint32_t partitions = rows.n == 0 ? 0 : (uint32_t)db_number(&rows, 0, 0);
    uint32_t step = change_ops(s)->notes_all_at_once ? partitions : PAGE_PARTITIONS;
    db_rows_free(&rows);
    *n = 0;
    for (uint32_t from = 0; from < partitions; from += step) {
        struct page page = {.kind = kind, .from = from, .to = from + step};
        if (!persist(s, NULL, timeout_ms, note_page, &page))
            return false;
        *n += page.n;
    }
    return true;
}

bool change_check_given_back(struct map_session *s, const struct sqlmap *map, const char *sql)
{
    if (map->in.sql != NULL)
        return true;
    const char *id = db_value(&s->db, sql, DB_PARAMS(s->cluster_id, map->kind));
    return id != NULL &&
           (id[0] == '\0' || db_fail(&s->db,
                                     "the tables own %s/%s, which would count as deleted without "
                                     "`-- in`. First run: troupe take %s",
                                     map->kind, id, map->kind));
}

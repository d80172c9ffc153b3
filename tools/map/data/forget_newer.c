/* Keeps `purge --again` from erasing a new entity that has the id of a purged one.
 *
 * A restore keeps the time of each save. So an entity that was last saved before its purge is the
 * purged one. Any other may be new, or may be the old one after an import or a later call. The
 * store has no creation times, so only the operator can decide that. */
#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/duration.h"
#include "tools/cli/data/fresh.h"
#include "tools/map/data/forget.h"

enum { SAVED_PLACE, SAVED_MS };

static void spare(struct db *db, struct forget_subject *s, uint64_t saved_ms)
{
    char saved[DURATION_TEXT_BYTES], purged[DURATION_TEXT_BYTES];
    forget__add_pending(
        s, db_printf(db, "%s/%s", s->entry->kind, s->entry->id), TROUPE_FAILED_PRECONDITION,
        db_printf(db,
                  "it was saved at %s, after its purge at %s, so its id may have been reused. If "
                  "so, delete its line from the record. Otherwise add --newer",
                  duration_date(saved_ms, saved), duration_date(s->entry->at_ms, purged)),
        false);
}

/* Looks up all subjects of a kind at once, because the entities are indexed by partition. */
static bool spare_in_kind(struct forget *f, const char *kind)
{
    static const char postgres[] =
        "SELECT i.n - 1, floor(extract(epoch FROM e.saved_at) * 1000)::int8"
        " FROM unnest($3::text[]) WITH ORDINALITY i (id, n) JOIN troupe.entity e"
        " ON e.id = convert_to(i.id, 'UTF8') WHERE e.cluster_id = $1 AND e.kind = $2"
        " AND NOT e.deleted AND isfinite(e.saved_at)";
    static const char sqlite[] =
        "WITH i AS MATERIALIZED (SELECT key, value FROM json_each($3))"
        " SELECT i.key, e.saved_at FROM entity e CROSS JOIN i ON i.value = +e.id"
        " WHERE e.cluster_id = $1 AND e.kind = $2 AND NOT e.deleted"
        " AND e.id IN (SELECT value FROM i)";
    struct db *db = &f->session.db;
    struct db_rows rows;
    const char **ids = db__must(calloc(f->n + 1, sizeof *ids));
    for (size_t i = 0; i < f->n; i++)
        ids[i] = strcmp(f->subjects[i].entry->kind, kind) == 0 ? f->subjects[i].entry->id : "";
    const char *list = db_kept_list(db, ids, f->n);
    free(ids);
    if (!db_query(db, db->dialect == SQL_SQLITE ? sqlite : postgres,
                  DB_PARAMS(f->session.cluster_id, kind, list), &rows))
        return false;
    for (size_t i = 0; i < rows.n; i++) {
        struct forget_subject *s = &f->subjects[db_number(&rows, i, SAVED_PLACE)];
        if (s->entry->at_ms != 0 && db_number(&rows, i, SAVED_MS) > s->entry->at_ms)
            spare(db, s, db_number(&rows, i, SAVED_MS));
    }
    db_rows_free(&rows);
    return true;
}

bool forget__spare_newer(struct forget *f)
{
    struct view why;
    if (!fresh_save(f->connection->client, f->order.common.timeout_ms, &why))
        return db_fail(&f->session.db, "%s", why.message);
    for (const struct forget_subject *s = f->subjects; s < f->subjects + f->n; s++) {
        const struct forget_subject *first = f->subjects;
        while (strcmp(first->entry->kind, s->entry->kind) != 0)
            first++;
        if (first == s && !spare_in_kind(f, s->entry->kind))
            return false;
    }
    return true;
}

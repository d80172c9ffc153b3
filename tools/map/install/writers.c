/* See writers.h. */
#include "tools/map/install/writers.h"

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/table.h"

enum { TABLE, APPLICATION, ROLE, AGE_MS, REFUSED };

static json_t *text_or_null(const char *text)
{
    return text == NULL || text[0] == '\0' ? json_null() : view_text_json(text);
}

json_t *writers_of(struct map_session *s, const char *kind)
{
    static const char postgres[] =
        "SELECT table_name, application, role, (extract(epoch FROM clock_timestamp() -"
        " max(last_at)) * 1000)::bigint, refused::int FROM troupe.writer WHERE cluster_id = $1 AND "
        "kind = $2"
        " GROUP BY 1, 2, 3, 5 ORDER BY 4, 1, 2, 3 LIMIT 100";
    static const char sqlite[] =
        "SELECT table_name, NULL, NULL, CAST((julianday() - 2440587.5) * 86400000 AS INTEGER) -"
        " max(last_at), 0 FROM troupe_writer WHERE cluster_id = $1 AND kind = $2"
        " GROUP BY 1 ORDER BY 4, 1";
    bool is_postgres = s->db.dialect == SQL_POSTGRES;
    struct db_rows rows;
    /* A store that no node of this version has opened lacks the table. */
    const char *has =
        db_value(&s->db,
                 is_postgres ? "SELECT to_regclass('troupe.writer')"
                             : "SELECT 1 FROM sqlite_schema WHERE name = 'troupe_writer'",
                 DB_NO_PARAMS);
    if (has != NULL && has[0] == '\0')
        return db__must(json_array());
    if (has == NULL ||
        !db_query(&s->db, is_postgres ? postgres : sqlite, DB_PARAMS(s->cluster_id, kind), &rows))
        return NULL;
    json_t *all = db__must(json_array());
    for (size_t i = 0; i < rows.n; i++)
        json_array_append_new(all,
                              json_pack("{s:s, s:o, s:o, s:o, s:I, s:b}", "kind", kind, "table",
                                        text_or_null(db_cell(&rows, i, TABLE)), "application",
                                        text_or_null(db_cell(&rows, i, APPLICATION)), "role",
                                        text_or_null(db_cell(&rows, i, ROLE)), "age_ms",
                                        (json_int_t)db_number(&rows, i, AGE_MS), "refused",
                                        db_number(&rows, i, REFUSED) != 0));
    db_rows_free(&rows);
    return all;
}

void writers_tell_if_unknown(struct map_session *s, const char *kind, FILE *file)
{
    const char *old =
        s->db.dialect != SQL_SQLITE
            ? NULL
            : db_value(&s->db,
                       "SELECT 1 FROM troupe_trigger t JOIN troupe_map m ON m.id = t.map JOIN"
                       " sqlite_schema s ON s.name = t.name WHERE m.cluster_id = $1 AND m.kind = $2"
                       " AND t.name LIKE '%after%' AND instr(s.sql, 'troupe_writer') = 0",
                       DB_PARAMS(s->cluster_id, kind));
    if (old != NULL && old[0] != '\0')
        fprintf(file,
                "The triggers of %s are too old to record writers: run `troupe map use` again.\n",
                kind);
}

void writers_print(const json_t *writers, FILE *file)
{
    static const struct table_column columns[] = {
        {"KIND", false}, {"TABLE", false},      {"APPLICATION", false},
        {"ROLE", false}, {"LAST WRITE", false},
    };
    static const char *const texts[] = {"kind", "table", "application", "role"};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < json_array_size(writers); i++) {
        const json_t *writer = json_array_get(writers, i);
        char age[DURATION_TEXT_BYTES];
        for (size_t k = 0; k < sizeof texts / sizeof texts[0]; k++) {
            const char *text = json_string_value(json_object_get(writer, texts[k]));
            table_cell(&table, "%s", text == NULL ? "-" : text);
        }
        json_int_t age_ms = json_integer_value(json_object_get(writer, "age_ms"));
        table_cell(&table, "%s ago%s", duration_short((uint64_t)age_ms, age),
                   json_is_true(json_object_get(writer, "refused")) ? ", refused" : "");
    }
    table_print(&table, file);
    table_close(&table);
}

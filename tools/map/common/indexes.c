/* See indexes.h. */
#include "tools/map/common/indexes.h"

#include "tools/map/common/sql_words.h"

const char *indexes_of_id(struct arena *arena, const char *id, bool sqlite)
{
    struct words all = words_of(arena, id, sqlite);
    const char *text = "", *from = id;
    for (size_t i = 0; i + 2 < all.n; i++) {
        if (words_is(&all, i, "select"))
            return NULL;
        if (!words_is(&all, i + 1, "."))
            continue;
        text = catalog_printf(arena, "%s%.*s", text, (int)(all.at[i].at - from), from);
        from = all.at[i + 2].at;
    }
    return catalog_printf(arena, all.n <= 3 ? "%s%s" : "(%s%s)", text, from);
}

/* With all other ways made dear, the planner reads a whole table only if it has to: directly, or by
 * an index of whose first column it knows nothing. */
bool indexes_plan_in_postgres(struct db *db, const char *sql, struct db_params params,
                              struct db_rows *read)
{
    static const char scans[] =
        "SELECT coalesce(pg_partition_root(t), t)::text, max(is_whole::int) FROM (SELECT"
        " to_regclass(format('%I.%I', n->>'Schema', n->>'Relation Name')) AS t,"
        " n->>'Node Type' = 'Seq Scan' OR EXISTS (SELECT FROM jsonb_path_query(CASE WHEN"
        " n ? 'Index Name' THEN n - 'Plans' ELSE jsonb_path_query_array(n,"
        " '$.Plans[*] ? (@.\"Node Type\" like_regex \"^Bitmap\")') END,"
        " 'strict $.** ? (exists (@.\"Index Name\"))') x JOIN pg_index i ON i.indexrelid ="
        " to_regclass(format('%I.%I', n->>'Schema', x->>'Index Name')) LEFT JOIN pg_attribute a ON"
        " a.attrelid = i.indrelid AND a.attnum = i.indkey[0] WHERE NOT x ? 'Index Cond' OR"
        " strpos(x->>'Index Cond', '.' || quote_ident(a.attname)) = 0) AS is_whole"
        " FROM jsonb_path_query($1::jsonb, 'strict $.** ? (exists (@.\"Relation Name\"))') n) s"
        " GROUP BY 1 ORDER BY 1";
    const char *plan = NULL;
    if (db_run(db,
               "SELECT set_config('enable_' || way, 'off', true) FROM "
               "unnest('{seqscan,hashjoin,mergejoin}'::text[]) way",
               DB_NO_PARAMS))
        plan = db_value(db, db_printf(db, "EXPLAIN (FORMAT JSON, VERBOSE) %s", sql), params);
    return plan != NULL && db_query(db, scans, DB_PARAMS(plan), read);
}

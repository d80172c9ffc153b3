/* See rights.h. Names are looked up in the catalog: a cast to regclass would itself need a right.
 */
#include "tools/map/common/rights.h"

#include <strings.h>

#include "tools/map/common/sql_words.h"

enum { RIGHT_TRIGGER = 16, RIGHT_NEXTVAL = 32 }; /* beside enum sqlmap_right */

/* $1 names, $2 rights and $3 columns of struct needs, as `need (oid, rights, columns)`. */
#define WITH_NEED                                                                                  \
    "WITH need AS MATERIALIZED (SELECT c.oid, u.rights, u.columns"                                 \
    " FROM unnest($1::text[], $2::int[], $3::text[]) u (name, rights, columns), "                  \
    "parse_ident(u.name) p,"                                                                       \
    " pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"                                    \
    " WHERE c.relname = p[cardinality(p)] AND c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND "    \
    "CASE"                                                                                         \
    " cardinality(p) WHEN 1 THEN pg_table_is_visible(c.oid) ELSE n.nspname = p[cardinality(p) - "  \
    "1] END)"

/* The GRANTs that the roles in $4 lack, and whether this transaction has made the object. */
static const char missing_sql[] = WITH_NEED
    ", role AS (SELECT unnest($4::name[]) AS name), lack (place, role, rights, object, made) AS ("
    " SELECT DISTINCT 1, role.name, 'USAGE', format('SCHEMA %I', n.nspname), n.xmin::text"
    " FROM role, need JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace"
    " WHERE NOT has_schema_privilege(role.name, n.oid, 'USAGE')"
    " UNION SELECT 2, role.name, (SELECT string_agg(r.name, ', ' ORDER BY r.bit) FROM (VALUES"
    "  (1, 'SELECT'), (2, 'INSERT'), (4, 'UPDATE'), (8, 'DELETE'), (16, 'TRIGGER')) r (bit, name)"
    "  WHERE t.rights & r.bit <> 0 AND NOT CASE WHEN r.bit < 8"
    "  THEN has_any_column_privilege(role.name, t.oid, r.name)"
    "  ELSE has_table_privilege(role.name, t.oid, r.name) END),"
    " (pg_identify_object('pg_class'::regclass, t.oid, 0)).identity, y.xmin::text"
    " FROM role, (SELECT oid, bit_or(rights) AS rights FROM need GROUP BY oid) t"
    " JOIN pg_class c USING (oid) JOIN pg_type y ON y.oid = c.reltype"
    " UNION SELECT 3, role.name, 'USAGE', 'SEQUENCE '"
    " || (pg_identify_object('pg_class'::regclass, q.seqrelid, 0)).identity, q.xmin::text"
    " FROM role, need JOIN pg_sequence q ON q.seqrelid = need.oid"
    " WHERE need.rights & 32 <> 0 AND NOT has_sequence_privilege(role.name, q.seqrelid, 'USAGE')"
    /* Sequences of the columns that an INSERT leaves to their defaults. */
    " UNION SELECT 3, role.name, 'USAGE',"
    " 'SEQUENCE ' || (pg_identify_object('pg_class'::regclass, q.seqrelid, 0)).identity, "
    "q.xmin::text"
    " FROM role, need JOIN pg_attrdef f ON f.adrelid = need.oid"
    " JOIN pg_attribute a ON (a.attrelid, a.attnum) = (f.adrelid, f.adnum)"
    " JOIN pg_depend d ON (d.classid, d.objid) = ('pg_attrdef'::regclass, f.oid)"
    " JOIN pg_sequence q ON q.seqrelid = d.refobjid"
    " WHERE need.rights & 2 <> 0 AND lower(a.attname) <> ALL (regexp_split_to_array("
    " lower(need.columns), '[[:space:],\"]+')) AND NOT has_sequence_privilege(role.name, "
    "q.seqrelid,"
    " 'USAGE, UPDATE'))"
    " SELECT format('GRANT %s ON %s TO %I', rights, object, role),"
    " (made = pg_current_xact_id_if_assigned()::xid::text)::int"
    " FROM lack WHERE rights IS NOT NULL ORDER BY role, place, object";

/* The roles of nodes that are connected. Else those that were granted what nodes need, or else the
 * owner of the store. */
static const char node_roles_sql[] =
    "SELECT coalesce((SELECT array_agg(DISTINCT usename) FROM pg_stat_activity"
    " WHERE datname = current_database() AND application_name ~ '^troupe($|[ :/])'"
    " AND has_table_privilege(usesysid, c.oid, 'UPDATE')),"
    " (SELECT array_agg(DISTINCT r.rolname) FROM aclexplode(c.relacl) a JOIN pg_roles r"
    " ON r.oid = a.grantee WHERE a.privilege_type = 'INSERT' AND r.oid <> c.relowner),"
    " ARRAY[pg_get_userbyid(c.relowner)])"
    " FROM pg_class c WHERE c.relname = 'node_lease' AND c.relnamespace = 'troupe'::regnamespace";

/* The statements that exempt the roles in $4 from row-level security. A view reads its tables as
 * its owner, unless it has security_invoker. */
static const char row_security_sql[] = WITH_NEED
    ", reached AS (WITH RECURSIVE t (oid, node, role) AS ("
    " SELECT need.oid, r.oid, r.oid FROM need, pg_roles r WHERE r.rolname = ANY ($4::name[])"
    " UNION SELECT d.refobjid, t.node, CASE WHEN (SELECT option_value::bool FROM"
    " pg_options_to_table(v.reloptions) WHERE option_name = 'security_invoker')"
    " THEN t.node ELSE v.relowner END"
    " FROM t JOIN pg_class v ON v.oid = t.oid AND v.relkind = 'v'"
    " JOIN pg_rewrite w ON w.ev_class = v.oid JOIN pg_depend d"
    " ON (d.classid, d.objid, d.refclassid) = (w.tableoid, w.oid, v.tableoid)) TABLE t)"
    " SELECT coalesce(string_agg(line, ''), '') FROM (SELECT format("
    "E'\\n  ALTER ROLE %I BYPASSRLS; -- as a superuser: row-level security is enabled on %s',"
    " r.rolname, string_agg(DISTINCT translate(c.oid::regclass::text, E'\\r\\n', '  '), ', '))"
    " FROM reached JOIN pg_class c USING (oid) JOIN pg_roles r ON r.oid = reached.role"
    " WHERE c.relrowsecurity AND NOT r.rolsuper AND NOT r.rolbypassrls"
    " AND (c.relforcerowsecurity OR NOT pg_has_role(r.oid, c.relowner, 'USAGE'))"
    " GROUP BY r.rolname) lines (line)";

enum { NEEDS_MAX = 1024 };

struct needs {
    struct db *db;
    bool of_out; /* where `state` and `gone` are no tables */
    size_t n;
    const char *names[NEEDS_MAX], *rights[NEEDS_MAX], *columns[NEEDS_MAX];
};

static void add_need(void *data, const struct sqlmap_need *need)
{
    struct needs *needs = data;
    struct db *db = needs->db;
    const char *name = db_printf(db, "%.*s", (int)need->table.len, (const char *)need->table.data);
    bool is_given = strcasecmp(name, "state") == 0 || strcasecmp(name, "gone") == 0;
    if (needs->n == NEEDS_MAX || (name[0] >= '0' && name[0] <= '9') || (needs->of_out && is_given))
        return;
    needs->names[needs->n] = name;
    needs->rights[needs->n] = db_printf(db, "%u", need->rights);
    needs->columns[needs->n++] =
        need->columns.len == 0
            ? ""
            : db_printf(db, "%.*s", (int)need->columns.len, (const char *)need->columns.data);
}

/* Adds what troupe.assign_keys uses: a table of the store, and the sequence in argument 4. */
static void add_key_needs(struct needs *needs, const char *sql)
{
    struct words all = words_of(&needs->db->arena, sql, false);
    for (size_t i = 0; i < all.n; i++) {
        if (!words_is(&all, i, "assign_keys"))
            continue;
        size_t at = i;
        for (int commas = 0; at < all.n && commas < 3; at++)
            commas += words_is(&all, at, ",") && all.at[at].depth == all.at[i].depth + 1;
        if (at < all.n && all.at[at].sort == WORD_STRING)
            add_need(needs, &(struct sqlmap_need){.table = troupe_bytes_of(all.at[at].text),
                                                  .rights = RIGHT_NEXTVAL});
        add_need(needs,
                 &(struct sqlmap_need){.table = troupe_bytes_of("troupe.entry_key"),
                                       .rights = SQLMAP_SELECT | SQLMAP_INSERT | SQLMAP_DELETE});
    }
}

static void find_needs(struct needs *needs, const struct sqlmap *map, bool triggers, bool out)
{
    for (size_t i = 0; triggers && i < map->rows_n; i++)
        add_need(needs, &(struct sqlmap_need){.table = troupe_bytes_of(map->rows[i].table),
                                              .rights = SQLMAP_SELECT | RIGHT_TRIGGER});
    if (map->in.sql != NULL)
        sqlmap_needs(&map->in, map->dialect, add_need, needs);
    needs->of_out = true;
    for (size_t i = 0; out && i < map->out_n; i++) {
        sqlmap_needs(&map->out[i], map->dialect, add_need, needs);
        add_key_needs(needs, map->out[i].sql);
    }
}

/* Runs a statement that begins with WITH_NEED; `more` is its $4. */
static bool ask(const struct needs *needs, const char *sql, const char *more, struct db_rows *rows)
{
    struct db *db = needs->db;
    return db_query(db, sql,
                    DB_PARAMS(db_kept_list(db, needs->names, needs->n),
                              db_kept_list(db, needs->rights, needs->n),
                              db_kept_list(db, needs->columns, needs->n), more),
                    rows);
}

static const char *find_missing(const struct needs *needs, const char *roles, bool of_user)
{
    struct db *db = needs->db;
    struct db_rows rows;
    if (roles == NULL || !ask(needs, missing_sql, roles, &rows))
        return NULL;
    const char *lines = "";
    for (size_t i = 0; i < rows.n && lines != NULL; i++) {
        if (of_user || db_number(&rows, i, 1) == 0)
            lines = db_printf(db, "%s\n  %s;", lines, db_cell(&rows, i, 0));
        else if (!db_run(db, db_cell(&rows, i, 0), DB_NO_PARAMS))
            lines = NULL;
    }
    db_rows_free(&rows);
    return lines;
}

static const char *find_own_missing(const struct needs *needs)
{
    return find_missing(needs, db_value(needs->db, "SELECT ARRAY[current_user]", DB_NO_PARAMS),
                        true);
}

const char *rights_of_user(struct map_session *s, const struct sqlmap *map)
{
    struct needs needs = {.db = &s->db};
    find_needs(&needs, map, true, true);
    return find_own_missing(&needs);
}

const char *rights_to_run(struct map_session *s, const struct sqlmap *map, bool out)
{
    struct needs needs = {.db = &s->db};
    for (size_t i = 0; i < map->rows_n; i++)
        add_need(&needs, &(struct sqlmap_need){.table = troupe_bytes_of(map->rows[i].table),
                                               .rights = SQLMAP_SELECT});
    find_needs(&needs, map, false, out);
    return find_own_missing(&needs);
}

const char *rights_to_read(struct db *db, const char *table)
{
    struct needs needs = {.db = db};
    add_need(&needs,
             &(struct sqlmap_need){.table = troupe_bytes_of(table), .rights = SQLMAP_SELECT});
    return find_own_missing(&needs);
}

const char *rights_to_draw(struct db *db, const char *table, const char *column)
{
    static const char sql[] =
        "SELECT seqrelid::regclass FROM pg_sequence WHERE seqrelid ="
        " pg_get_serial_sequence($1, (parse_ident($2))[1])::regclass OR seqrelid IN ("
        " SELECT d.refobjid FROM pg_attrdef f JOIN pg_attribute a"
        " ON (a.attrelid, a.attnum) = (f.adrelid, f.adnum) JOIN pg_depend d"
        " ON (d.classid, d.objid, d.refclassid) = (f.tableoid, f.oid, 'pg_class'::regclass)"
        " WHERE f.adrelid = $1::regclass AND a.attname = (parse_ident($2))[1])";
    struct needs needs = {.db = db};
    struct db_rows rows;
    if (!db_query(db, sql, DB_PARAMS(table, column), &rows))
        return NULL;
    add_need(&needs,
             &(struct sqlmap_need){.table = troupe_bytes_of(table), .rights = SQLMAP_SELECT});
    for (size_t i = 0; i < rows.n; i++)
        add_need(&needs, &(struct sqlmap_need){.table = troupe_bytes_of(db_cell(&rows, i, 0)),
                                               .rights = RIGHT_NEXTVAL});
    db_rows_free(&rows);
    return find_own_missing(&needs);
}

bool rights_fail(struct db *db, const char *error, const char *lines)
{
    if (lines == NULL || lines[0] == '\0')
        return db_fail(db, "%s", error);
    return db_fail(db, "%s. As the owner of the tables, run:%s", error, lines);
}

const char *rights_node_roles(struct map_session *s)
{
    return s->node_role != NULL ? db_kept_list(&s->db, &s->node_role, 1)
                                : db_value(&s->db, node_roles_sql, DB_NO_PARAMS);
}

const char *rights_tables(struct db *db, const struct sqlmap *map)
{
    struct needs needs = {.db = db};
    find_needs(&needs, map, true, true);
    return db_kept_list(db, needs.names, needs.n);
}

const char *rights_row_security(struct map_session *s, const struct sqlmap *map)
{
    struct needs needs = {.db = &s->db};
    struct db_rows rows;
    const char *roles = rights_node_roles(s);
    find_needs(&needs, map, false, true);
    if (roles == NULL || !ask(&needs, row_security_sql, roles, &rows))
        return NULL;
    const char *lines = db_printf(&s->db, "%s", db_cell(&rows, 0, 0));
    db_rows_free(&rows);
    return lines;
}

const char *rights_of_nodes(struct map_session *s, const struct sqlmap *map)
{
    struct needs needs = {.db = &s->db};
    find_needs(&needs, map, false, true);
    const char *grants = find_missing(&needs, rights_node_roles(s), false);
    const char *exemptions = grants == NULL ? NULL : rights_row_security(s, map);
    return exemptions == NULL ? NULL : db_printf(&s->db, "%s%s", grants, exemptions);
}

const char *rights_on_store(struct map_session *s, bool changes)
{
    return db_value(
        &s->db,
        "SELECT string_agg(format(E'\\n  GRANT %s ON %s TO %I;', rights, object, current_user), '')"
        " FROM (SELECT string_agg(r, ', '), 'SCHEMA troupe' FROM unnest('{USAGE,CREATE}'::text[]) r"
        "  WHERE (r = 'USAGE' OR $1::bool) AND NOT has_schema_privilege('troupe', r)"
        " UNION ALL SELECT w.rights, string_agg('troupe.' || w.name, ', ' ORDER BY w.name) FROM ("
        "  SELECT name, CASE WHEN $1::bool THEN rights ELSE 'SELECT' END AS rights FROM (VALUES"
        "  ('cluster_meta', 'SELECT, UPDATE'), ('kind_entry', 'SELECT, INSERT, UPDATE, DELETE'),"
        "  ('node_lease', 'SELECT'), ('partition', 'SELECT'),"
        "  ('entity', 'SELECT'), ('writer', 'SELECT')) v (name, rights) UNION ALL SELECT "
        "unnest('{map,keeper,changed,"
        "conflict,restored,entry_key,gate,wrote,behind}'::text[]), CASE WHEN $1::bool THEN "
        "'SELECT, INSERT, "
        "UPDATE, DELETE' "
        "ELSE 'SELECT' "
        "END) w"
        "  JOIN pg_class c ON c.relname = w.name AND c.relnamespace = 'troupe'::regnamespace"
        "  WHERE EXISTS (SELECT FROM unnest(string_to_array(w.rights, ', ')) r"
        "  WHERE NOT has_table_privilege(c.oid, r)) GROUP BY w.rights) g (rights, object)"
        " WHERE rights IS NOT NULL",
        DB_PARAMS(changes ? "true" : "false"));
}

const char *rights_unwatched(struct map_session *s, const struct sqlmap *map)
{
    struct needs needs = {.db = &s->db};
    struct db_rows rows;
    find_needs(&needs, map, true, false);
    if (!ask(&needs,
             WITH_NEED " SELECT coalesce(string_agg(t.oid::regclass::text, ', '), '') FROM ("
                       " SELECT oid FROM need GROUP BY oid HAVING bit_or(rights) & $4::int = 0) t"
                       " JOIN pg_class c USING (oid) WHERE c.relkind IN ('r', 'p')",
             db_printf(&s->db, "%d", RIGHT_TRIGGER), &rows))
        return NULL;
    const char *names = db_printf(&s->db, "%s", db_cell(&rows, 0, 0));
    db_rows_free(&rows);
    return names;
}

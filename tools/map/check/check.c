/* troupe map check: the dry run of a map. First the statements are tried without any entity, then
 * with all. Nothing is committed. */
#include "tools/map/check/check.h"
#include "proto/map/reads.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/now.h"
#include "tools/map/common/sql_words.h"
#include "tools/map/draft/node.h"
#include "tools/map/install/change.h"
#include "tools/map/install/schema.h"

enum { DEFAULT_TIMEOUT_MS = 30000 };

static const char about[] =
    "Tests a map on all rows without changing them. It converts rows to states, lets the kind\n"
    "validate them, and runs `out` in short transactions that are rolled back. It reports\n"
    "rejected rows, lost data and slow queries. A map without `in` is tested on saved states.\n\n"
    "Examples:\n"
    "  troupe map check venue.sql\n\n"
    "The tables' triggers still fire, and sequences are not rolled back.";

static const char epilogue[] =
    "Exit codes: 0 the map is ready; 1 SQL error or error reply; 2 usage error;\n"
    "3 no reply from the node or the database; 4 the map is not ready.";

/* Returns the last numbers of the sequences that the INSERTs of `out` draw from, by their names. */
static json_t *look_at_sequences(struct check *c)
{
    json_t *all = db__must(json_object());
    for (const struct check_table *t = c->tables; t != NULL; t = t->next) {
        for (size_t i = 0; t->inserts && i < t->table->columns_n; i++) {
            const char *name = t->table->columns[i].sequence;
            const char *last =
                name == NULL || t->inserted[i]
                    ? NULL
                    : db_value(c->db, "SELECT pg_sequence_last_value(to_regclass($1))",
                               DB_PARAMS(name));
            if (last != NULL)
                json_object_set_new_nocheck(all, name, json_integer(strtoll(last, NULL, 10)));
        }
    }
    return all;
}

static int try_all(struct check *c)
{
    json_t *before = look_at_sequences(c), *last;
    int code = check__try_all(c);
    json_t *after = look_at_sequences(c);
    const char *name;
    json_object_foreach(after, name, last)
    {
        long long used =
            json_integer_value(last) - json_integer_value(json_object_get(before, name));
        if (used > 0)
            check__note(
                c, (struct finding){.topic = TOPIC_SEQUENCE,
                                    .text = TEXT("%s advanced by %lld during the check: an INSERT "
                                                 "consumes a value even on rollback or conflict",
                                                 name, used)});
    }
    json_decref(before);
    json_decref(after);
    return code;
}

static bool try_statements(struct check *c)
{
    const char *none = c->sqlite ? "[]" : "{}";
    for (size_t i = 0; i < c->map.out_n; i++)
        c->out[i] = query_out(c->db, &c->map.out[i]);
    bool reads = c->map.in.sql != NULL;
    bool ok = check__begin(c) && (!reads || query_in(c->db, &c->map, &c->in)) &&
              check__write(c, none, none, none) && check__find_tables(c) && check__reach(c) &&
              schema_check_virtual(c->db, &c->map) && check__constraints(c);
    for (size_t i = 0; ok && i < c->map.rows_n; i++) {
        struct db_rows rows;
        ok = check__rows(c, i, none, &rows);
        if (ok)
            db_rows_free(&rows);
    }
    ok = ok && check__look(c) && (!reads || check__plan(c));
    db_rollback(c->db);
    return ok;
}

/* Notes the conversions to a column's former type, for which `map use` would refuse the file. */
static bool review_migrations(struct check *c, const char *former_source)
{
    struct db_rows changes;
    if (!schema_changes(&c->session, c->map.kind, &changes))
        return false;
    if (!stale_check(c->db, &c->map, former_source, &changes))
        check__note(c,
                    (struct finding){.topic = TOPIC_STALE,
                                     .text = TEXT("%s. Repeat `troupe map draft` or fix the "
                                                  "file. If the file is right, add --accept-types",
                                                  c->db->error)});
    db_rows_free(&changes);
    return true;
}

static bool find_saved(struct check *c)
{
    const char *sql = TEXT("SELECT 1 FROM %sentity WHERE cluster_id = $1 AND kind = $2"
                           " AND NOT deleted LIMIT 1",
                           c->session.schema);
    const char *found = db_value(c->db, sql, DB_PARAMS(c->session.cluster_id, c->map.kind));
    c->adopts = found != NULL && found[0] != '\0';
    return found != NULL;
}

/* Looks at what `map use` would find in the store: an installed map, or else saved states. */
static bool review_store(struct check *c)
{
    struct map_facts former;
    if (!change_open(&c->session, false)) {
        check__note_lines(
            c, TOPIC_BUSY,
            TEXT("%s: %s",
                 c->has_maps ? "migrations and saved states" : "other maps and privileges",
                 c->db->error));
        return true;
    }
    if (!change_facts(&c->session, c->map.kind, true, &former))
        return false;
    if (former.revision > 0 && !c->accept_types && !review_migrations(c, former.source))
        return false;
    if (!check__find_foreign(c, &former))
        return false;
    return former.writes || c->map.in.sql == NULL || c->map.out_n == 0 || find_saved(c);
}

/* Refuses a map that needs more than the state of a kind with these collections. */
static bool review_collections(struct check *c, const char *const *names)
{
    if (names[0] != NULL && c->map.in.sql != NULL)
        return change_refuse_collections(&c->session, c->map.kind);
    struct map_read *reads;
    if (!map_reads_find(&c->map, &c->arena, &reads))
        return db_fail(c->db, "out of memory");
    for (const struct map_read *read = reads; read != NULL; read = read->next) {
        for (size_t k = 0; names[k] != NULL; k++) {
            if (strcmp(read->steps[0].name, names[k]) == 0)
                return db_fail(c->db,
                               "`out` reads %s, which is a collection and would always be NULL in "
                               "the state. Remove it from the map",
                               names[k]);
        }
    }
    return true;
}

int check__try_adoption(struct check *c)
{
    c->has_maps = true;
    if (!map_find_cluster(&c->session) || !find_saved(c))
        return map_failed(&c->session, NULL);
    if (!c->adopts)
        return EXIT_OK;
    for (size_t i = 0; i < c->map.out_n; i++)
        c->out[i] = query_out(c->db, &c->map.out[i]);
    c->lacks_grants = true; /* without a privilege nothing is compared, so that must be an error */
    bool ok = (!c->sqlite || db_run(c->db, "PRAGMA foreign_keys = ON", DB_NO_PARAMS)) &&
              check__begin(c) && check__find_tables(c);
    db_rollback(c->db);
    progress_init(&c->progress, true, now_ms());
    int code = ok ? check__adopt_saved(c) : check__fail(c);
    progress_wipe(&c->progress);
    return code;
}

void check__close(struct check *c)
{
    for (size_t i = 0; i < TOPICS_N; i++)
        json_decref(c->findings[i]);
    arena_close(&c->page);
    arena_close(&c->arena);
}

static int errors_failed(const struct check *c)
{
    fprintf(stderr, "troupe map check: %s: %s\n", c->errors_path, strerror(errno));
    return EXIT_ANSWERED;
}

static int run(struct map_session *session, void *data)
{
    struct check *c = data;
    c->db = &session->db;
    c->sqlite = c->db->dialect == SQL_SQLITE;
    if (!map_read(session, c->path, &c->map))
        return EXIT_USAGE;
    const char **collections;
    int code = draft_ask_shape(c->connection, &c->arena, c->map.kind, &c->state, &collections);
    if (code != EXIT_OK)
        return code;
    if (!review_collections(c, collections))
        return map_failed(session, c->path);
    c->has_maps = map_find_cluster(session) &&
                  (c->sqlite || db_run(c->db, "SELECT FROM troupe.map LIMIT 0", DB_NO_PARAMS));
    if (c->has_maps && !nodes_review_indexes(session, &c->map, false))
        return map_failed(session, c->path);
    if ((c->sqlite && !db_run(c->db, "PRAGMA foreign_keys = ON", DB_NO_PARAMS)) ||
        !try_statements(c) || !review_store(c)) {
        db_fail(c->db, "%s", check__explain(c, true));
        return map_failed(session, c->path);
    }
    if (c->errors_path != NULL && (c->errors = fopen(c->errors_path, "we")) == NULL)
        return errors_failed(c);
    code = try_all(c);
    if (code == EXIT_OK)
        code = check__report(c);
    if (c->errors == NULL)
        return code;
    bool failed = ferror(c->errors) != 0;
    return fclose(c->errors) != 0 || failed ? errors_failed(c) : code;
}

static int connected(struct connection *connection, void *data)
{
    struct check *c = data;
    c->connection = connection;
    return map_connect(&c->session, run, c);
}

int map_check(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct check c = {.session.command = "map check"};
    char *arguments[1];
    int n;
    const struct option options[] = {
        TEXT_OPTION("errors", &c.errors_path, "FILE",
                    "write each failing entity and row, with the\n"
                    "reason, as JSON Lines"),
        MAP_OPTIONS(&c.session),
        TEXT_OPTION("node-role", &c.session.node_role, "NAME",
                    "PostgreSQL: the role whose privileges to check\n"
                    "(default: the nodes' role)"),
        FLAG_OPTION("accept-types", &c.accept_types,
                    "confirm that the file fits changed column types"),
        {0},
    };
    const struct usage usage = USAGE("map check", "FILE [OPTION]...", 1, 1, &common, options);
    int code = options_parse(&usage, argc, argv, arguments, &n);
    if (code != OPTIONS_GO_ON)
        return code;
    c.path = arguments[0];
    if (c.errors_path != NULL && strcmp(c.errors_path, c.path) == 0)
        return usage_error("map check", "--errors would overwrite the map: choose another file");
    arena_init(&c.arena, 0, 0);
    arena_init(&c.page, 0, 0);
    code = command_connect(&usage, connected, &c);
    check__close(&c);
    return code;
}

/* troupe map draft: asks a node for the shape of the state and the database for its tables, and
 * prints a map. Changes nothing. */
#include "tools/map/draft/draft.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/map/common/map.h"
#include "tools/map/common/partitions.h"
#include "tools/map/common/rights.h"
#include "tools/map/draft/node.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Prints a draft map, which converts between a kind's state and table rows. With --table,\n"
    "the map is inferred from keys, foreign keys, names and types; review the comments marked "
    "`?`.\n"
    "With --new, it defines new tables, which `troupe map use` creates. Requires a running node\n"
    "that has the kind. Changes nothing.\n\n"
    "Examples:\n"
    "  troupe map draft venue --table app.venues > venue.sql\n"
    "  troupe map draft guest --new reports > guest.sql";

static const char epilogue[] =
    "Exit codes: 0 success; 1 no such kind or table; 2 usage error; 3 no reply from the node\n"
    "or the database.";

struct wanted {
    struct map_session session;
    const char *table, *schema;
    struct draft draft;
    bool json;
};

static bool match(struct draft *d, struct db *db, const char *name)
{
    struct table *table = db_begin(db, false) ? partitions_root(d->arena, db, name) : NULL;
    struct table **children = table == NULL ? NULL : partitions_children(d->arena, db, table);
    db_rollback(db);
    if (children == NULL && db->denied && db->dialect == SQL_POSTGRES) {
        const char *error = db_printf(db, "%s", db->error);
        return rights_fail(db, error, rights_to_read(db, name));
    }
    if (children == NULL)
        return false;
    if (strcmp(catalog_harmless(d->arena, table->sql, SIZE_MAX), table->sql) != 0)
        return db_fail(db, "the table name contains control characters: rename it");
    for (size_t i = 0; table->primary.n == 0 && i < table->uniques_n; i++)
        if (table->uniques[i].where == NULL)
            table->primary = table->uniques[i];
    if (table->primary.n == 0)
        return db_fail(db, "%s has no primary key or unique index to derive ids from", table->sql);
    catalog_sample(d->arena, db, table);
    for (size_t i = 0; children[i] != NULL; i++)
        catalog_sample(d->arena, db, children[i]);
    draft_match(d, table, children);
    return true;
}

static int print(struct map_session *session, void *data)
{
    struct wanted *wanted = data;
    struct draft *d = &wanted->draft;
    d->sqlite = session->db.dialect == SQL_SQLITE;
    if (wanted->schema != NULL)
        draft_new(d, wanted->schema);
    else if (!match(d, &session->db, wanted->table))
        return map_failed(session, NULL);
    char *text = NULL;
    size_t len;
    FILE *out = db__must(open_memstream(&text, &len));
    draft_write(d, out);
    fclose(out);
    if (wanted->json)
        view_print_json(stdout, json_pack("{s:o}", "map", view_text_json(text)));
    else
        fputs(text, stdout);
    free(text);
    return EXIT_OK;
}

static int run(struct connection *connection, void *data)
{
    struct wanted *wanted = data;
    struct draft *d = &wanted->draft;
    const char **collections;
    int code = draft_ask_shape(connection, d->arena, d->kind, &d->state, &collections);
    if (code != EXIT_OK)
        return code;
    wanted->json = connection->common->json;
    if (d->state != NULL)
        return map_connect(&wanted->session, print, wanted);
    if (collections[0] != NULL)
        return view_refuse(TROUPE_FAILED_PRECONDITION,
                           SQL("the kind %s declares collections but no state fields, and a map "
                               "covers only the state",
                               d->kind),
                           wanted->json);
    return view_refuse(TROUPE_FAILED_PRECONDITION,
                       SQL("the kind %s declares no state fields; a C kind needs the "
                           "descriptor `state`",
                           d->kind),
                       wanted->json);
}

int map_draft(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct wanted wanted = {.session.command = "map draft"};
    char *arguments[1];
    int n;
    const struct option options[] = {
        TEXT_OPTION("table", &wanted.table, "TABLE", "the table that has a row for each entity"),
        TEXT_OPTION("new", &wanted.schema, "SCHEMA",
                    "define new tables in SCHEMA; in SQLite, SCHEMA\n"
                    "is a name prefix, unless it is `main`"),
        MAP_OPTIONS(&wanted.session),
        {0},
    };
    const struct usage usage = USAGE("map draft", "KIND [OPTION]...", 1, 1, &common, options);
    int code = options_parse(&usage, argc, argv, arguments, &n);
    if (code != OPTIONS_GO_ON)
        return code;
    if ((wanted.table == NULL) == (wanted.schema == NULL))
        return usage_error("map draft", "specify either --table TABLE or --new SCHEMA");
    if (wanted.schema != NULL && (wanted.schema[0] == '\0' || strcmp(wanted.schema, "troupe") == 0))
        return usage_error("map draft", "--new needs a schema name of your own, such as reports");
    struct arena arena;
    arena_init(&arena, 0, 0);
    wanted.draft = (struct draft){.arena = &arena, .kind = arguments[0]};
    code = command_connect(&usage, run, &wanted);
    arena_close(&arena);
    return code;
}

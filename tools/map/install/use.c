/* troupe map use: one transaction puts the map into the database and the cluster's kinds. Saves of
 * nodes that do not know of it yet bring no JSON, so only when all have confirmed it are Troupe's
 * entities noted as behind. Each step can be done again, so a command that was cut short is mended
 * by typing it once more. */
#include <stdio.h>
#include <string.h>

#include "tools/cli/common/output.h"
#include "tools/map/common/query.h"
#include "tools/map/install/change.h"
#include "tools/map/install/keepers.h"
#include "tools/map/install/schema.h"
#include "tools/map/install/use.h"

static const char about[] =
    "Installs a map, replacing the kind's previous one. With `in`, entities are loaded\n"
    "from their rows, so you can call, show and watch them; triggers track row changes.\n"
    "With `out`, each save also writes the rows of entities owned by Troupe. Troupe\n"
    "owns the entities that are already in the store, and the application's writes to\n"
    "their rows are rejected. Test the file with `troupe map check` first.\n\n"
    "The command asks a node, and exits with code 4 if the first map with `in` and `out`\n"
    "would overwrite rows with saved states, or if a changed map reads a field that the\n"
    "running code lacks. If it cannot compare a changed map with the code of every running\n"
    "node, it exits with code 1.";

static const char epilogue[] =
    "If privileges are missing, prints the GRANT statements to run. The command is safe\n"
    "to repeat, and restores missing triggers.";

struct use {
    use_check_fn *check;
    const char *path, *node;
    uint32_t timeout_ms, revision;
    bool is_same, accept_types, accept_fields, overwrite;
    bool may_be_ahead; /* of the code */
    const char *warnings;
    struct sqlmap map;
    struct maps_installed installed;
};

static bool refuse_stale(struct db *db)
{
    return db_extend_error(db, ", so values could be rounded. Repeat `troupe map draft` or fix the "
                               "file. If the file is right, add --accept-types");
}

/* Compares the new map with what has changed under the one that it replaces. */
static bool review_changes(struct map_session *s, struct use *use, const char *former_source)
{
    struct db *db = &s->db;
    struct db_rows changes;
    if (!schema_changes(s, use->map.kind, &changes))
        return false;
    bool migrated = changes.n > 0 && use->map.out_n > 0;
    bool compares = migrated && use->map.in.sql != NULL;
    use->warnings =
        !migrated ? ""
        : compares
            ? "The tables were migrated. The nodes now compare taken entities with their rows:\n"
              "see `troupe map conflicts`. Rows that were already behind are overwritten.\n"
            : "The tables were migrated. The states of entities that Troupe owns now replace any\n"
              "changes to their rows that bypassed the triggers.\n";
    bool ok = use->accept_types || stale_check(db, &use->map, former_source, &changes) ||
              refuse_stale(db);
    db_rows_free(&changes);
    return ok && (!compares || schema_request_comparison(s, use->map.kind));
}

/* An unusual cast may be intended, so it is refused only if a migration may explain it. */
static bool review_casts(struct map_session *s, struct use *use, bool upgraded)
{
    const char *cast = use->accept_types ? "" : stale_find_cast(s, &use->map);
    if (cast == NULL || cast[0] == '\0')
        return cast != NULL;
    if (upgraded || use->warnings[0] != '\0')
        return db_fail(&s->db, "%s", cast) || refuse_stale(&s->db);
    use->warnings = db_printf(&s->db, "Warning: %s, so values could be rounded.\n", cast);
    return true;
}

/* Refuses a kind's first map with `in` if a saved row lists a collection (common/base/section.h).
 * The user may lack rights on the table of collections. A map in use must stay repairable. */
static bool review_collections(struct map_session *s, const struct sqlmap *map)
{
    struct map_facts former;
    if (!change_facts(s, map->kind, false, &former))
        return false;
    if (map->in.sql == NULL || former.reads)
        return true;
    const char *lists = s->db.dialect == SQL_SQLITE
                            ? "substr(dedup, 1, 2) IN (x'c801', x'c803')"
                              " AND substr(dedup, 9, 4) <> x'01000000'"
                            : "encode(substr(dedup, 1, 2), 'hex') IN ('c801', 'c803')"
                              " AND substr(dedup, 9, 4) <> decode('01000000', 'hex')";
    const char *sql = db_printf(
        &s->db, "SELECT 1 FROM %sentity WHERE cluster_id = $1 AND kind = $2 AND %s LIMIT 1",
        s->schema, lists);
    const char *found = db_value(&s->db, sql, DB_PARAMS(s->cluster_id, map->kind));
    return found != NULL && (found[0] == '\0' || change_refuse_collections(s, map->kind));
}

/* Returns the exit code. */
static int protect_rows(struct map_session *s, struct use *use)
{
    struct before_use before = {.session = s,
                                .common = options_default_common(use->timeout_ms),
                                .path = use->path,
                                .map = &use->map,
                                .accepts_fields = use->accept_fields,
                                .overwrites = use->overwrite};
    if (use->node != NULL)
        before.common.node = use->node;
    if (!change_facts(s, use->map.kind, true, &before.former))
        return map_failed(s, NULL);
    int code = use->check(&before);
    use->may_be_ahead = before.is_unverified;
    return code;
}

static bool install(struct map_session *s, void *data)
{
    struct use *use = data;
    struct map_facts former;
    if (!change_facts(s, use->map.kind, true, &former))
        return false;
    use->is_same = strcmp(former.source, use->map.source) == 0;
    use->revision = former.revision + !use->is_same;
    use->installed = (struct maps_installed){0};
    bool upgraded = schema_is_upgraded(s, use->map.kind);
    return query_create(&s->db, &use->map) && schema_lock(s, &use->map) &&
           review_changes(s, use, former.source) &&
           change_ops(s)->install(s, &use->map, use->revision, &use->installed) &&
           schema_record(s, &use->map) && review_casts(s, use, upgraded) &&
           nodes_review_indexes(s, &use->map, true) &&
           nodes_announce(s, use->map.kind, use->revision) &&
           (!use->may_be_ahead || nodes_announce_change(s, use->map.kind));
}

static void tell_installed(struct map_session *s, const struct use *use)
{
    const char *kind = use->map.kind, *meant = NULL;
    printf("%s: revision %u is in use%s.\n", kind, use->revision, use->is_same ? " already" : "");
    if (use->map.in.sql != NULL)
        printf("%s/ID is read from its rows; triggers track %zu table%s.\n", kind,
               use->installed.tables_n, output_s(use->installed.tables_n));
    if (use->installed.advice != NULL)
        fputs(use->installed.advice, stdout);
    fputs(use->warnings, stdout);
    if (!nodes_have_kind(s, kind, &meant))
        printf("The cluster has no kind %s yet%s.\n", kind,
               meant == NULL
                   ? ""
                   : db_printf(&s->db, "; did you mean %s? Then: troupe map drop %s", meant, kind));
    fflush(stdout);
}

static void tell_confirmed(const struct use *use, size_t nodes_n, uint64_t kept_n)
{
    char number[OUTPUT_NUMBER_BYTES];
    if (nodes_n == 0)
        printf("No node is running.\n");
    else
        printf("%zu node%s confirmed it.\n", nodes_n, nodes_n == 1 ? " has" : "s have");
    if (kept_n > 0 && kept_n != KEEPERS_UNKNOWN)
        printf("Troupe owns the entities already in the store: %s entit%s%s.\n",
               output_number(kept_n, number), kept_n == 1 ? "y" : "ies",
               use->map.out_n > 0
                   ? ", whose rows are being written (`troupe map` shows the progress)"
                   : "");
}

static int run(struct map_session *s, void *data)
{
    struct use *use = data;
    const struct maps_ops *ops = change_ops(s);
    size_t nodes_n = 0;
    uint64_t behind_n = 0;
    if (!map_read(s, use->path, &use->map))
        return EXIT_USAGE;
    if (!change_open(s, true) || !review_collections(s, &use->map) ||
        !nodes_review_indexes(s, &use->map, false))
        return map_failed(s, use->path);
    int code = protect_rows(s, use);
    if (code != EXIT_OK)
        return code;
    if (!change_map(s, use->map.kind, use->timeout_ms, install, use))
        return map_failed(s, use->path);
    tell_installed(s, use);
    if (!nodes_wait(s, use->map.kind, use->revision, use->timeout_ms, &nodes_n)) {
        db_fail(&s->db, "%s; then run this command again", s->db.error);
        map_failed(s, NULL);
        return EXIT_UNREACHED;
    }
    if (!change_note_behind(s, use->map.kind, use->timeout_ms, &behind_n) ||
        (ops->settle != NULL && !ops->settle(s, &use->map)))
        return map_failed(s, NULL);
    /* The tombstones of entities that were given back are noted as behind, too. */
    tell_confirmed(use, nodes_n, behind_n > 0 ? keepers_count_troupe(s, &use->map) : 0);
    return EXIT_OK;
}

int use_run(int argc, char **argv, use_check_fn *check)
{
    struct map_session session = {.command = "map use"};
    struct use use = {.check = check, .timeout_ms = 60000};
    const struct option options[] = {
        MAP_OPTIONS(&session),
        TEXT_OPTION("node-role", &session.node_role, "NAME",
                    "PostgreSQL: the role whose privileges to check\n"
                    "(default: the nodes' role)"),
        FLAG_OPTION("accept-types", &use.accept_types,
                    "confirm that the file fits changed column types"),
        FLAG_OPTION("accept-fields", &use.accept_fields,
                    "confirm that the states have the fields that `out` reads"),
        FLAG_OPTION("overwrite", &use.overwrite, "let states replace rows that exist"),
        TEXT_OPTION("node", &use.node, "ADDRESS", "the node to ask (default: $TROUPE_NODE)"),
        DURATION_OPTION("timeout", &use.timeout_ms, "how long to wait for locks and nodes"),
        {0},
    };
    const struct usage usage = USAGE(session.command, "FILE", 1, 1, NULL, options);
    char *arguments[1];
    int n, code = options_parse(&usage, argc, argv, arguments, &n);
    if (code != OPTIONS_GO_ON)
        return code;
    use.path = arguments[0];
    return map_connect(&session, run, &use);
}

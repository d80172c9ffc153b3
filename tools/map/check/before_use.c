/* The parts of `troupe map check` that `troupe map use` repeats, because the application's data
 * depends on them. They need a node. Each returns an exit code, after saying what is wrong. */
#include "tools/map/install/use.h"

#include <string.h>

#include "proto/map/fit.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/data/fresh.h"
#include "tools/cli/data/inventory.h"
#include "tools/map/check/check.h"
#include "tools/map/install/keepers.h"

enum { REACH_MS = 3000 };

#define OVERWRITE_ADVICE "To replace the rows with the saved states, add --overwrite"

static int with_node(struct before_use *use, int (*run)(struct connection *connection, void *data))
{
    const struct usage usage = {.command = use->session->command, .common = &use->common};
    return command_connect(&usage, run, use);
}

/* Asks a node of the store's cluster for its kinds. False: see db.error. Call view_close in any
 * case. */
static bool reach(struct before_use *use, struct connection *connection, struct view *view)
{
    struct db *db = &use->session->db;
    view_ask(connection->client, VIEW_STATUS | VIEW_KINDS, REACH_MS, view);
    if (view->status == NULL || view->kinds == NULL)
        return db_fail(db, "cannot ask the node at %s: %s", use->common.node, view->message);
    return keepers_is_cluster(use->session, view->status->cluster_uid) ||
           db_fail(db, "the node at %s belongs to another cluster", use->common.node);
}

/* ---- rows ---- */

/* Returns the id of a saved entity for which `in` finds rows; "": there is none. */
static const char *find_saved_with_rows(struct before_use *use)
{
    struct map_session *s = use->session;
    struct db *db = &s->db;
    const char *saved = db_printf(
        db, "FROM %sentity WHERE cluster_id = $1 AND kind = $2 AND NOT deleted", s->schema);
    struct db_params params = DB_PARAMS(s->cluster_id, use->map->kind);
    const char *found = db_value(db, db_printf(db, "SELECT 1 %s LIMIT 1", saved), params);
    if (found == NULL || found[0] == '\0')
        return found;
    const char *sql = db_printf(
        db, "SELECT q.id FROM (%s) q WHERE %s IN (SELECT id %s) LIMIT 1", use->map->in.sql,
        db->dialect == SQL_POSTGRES ? "convert_to(q.id::text, 'UTF8')" : "CAST(q.id AS text)",
        saved);
    found = db_begin(db, use->map->create_n > 0) && query_create(db, use->map)
                ? db_value(db, sql, params)
                : NULL;
    db_rollback(db);
    return found;
}

/* Without a node the states cannot be read, so any entity that has rows counts. */
static int check_rows_without_node(struct before_use *use)
{
    struct db *db = &use->session->db;
    const char *why = db_printf(db, "%s", db->error), *id = find_saved_with_rows(use);
    if (id != NULL && id[0] == '\0')
        return EXIT_OK;
    if (id != NULL)
        db_fail(db,
                "nothing was changed: %s/%s has both a saved state and rows, and only a node can "
                "compare them: %s. Start a node or pass --node. " OVERWRITE_ADVICE,
                use->map->kind, catalog_harmless(&db->arena, id, SIZE_MAX), why);
    return map_failed(use->session, use->path);
}

static int try_saved(struct map_session *session, void *data)
{
    struct check *c = data;
    c->db = &session->db;
    c->sqlite = c->db->dialect == SQL_SQLITE;
    int code = check__try_adoption(c);
    if (code != EXIT_OK || c->counts[TOPIC_OVERWRITTEN] + c->locked_n == 0)
        return code;
    if (c->counts[TOPIC_OVERWRITTEN] == 0) {
        db_fail(c->db, "nothing was changed: some rows were locked, so they could not be compared "
                       "with the saved states. Run this command again");
        return map_failed(session, NULL);
    }
    check__print_topic(c, TOPIC_OVERWRITTEN);
    db_fail(c->db,
            "nothing was changed: saved states would overwrite these rows. To keep the rows, run "
            "`troupe purge %s/ID` for each entity; `troupe map check %s --errors FILE` lists them "
            "all. " OVERWRITE_ADVICE,
            c->map.kind, c->path);
    map_failed(session, NULL);
    return EXIT_DISAGREED;
}

static int try_foreign(struct map_session *session, void *data)
{
    struct check *c = data;
    c->db = &session->db;
    c->sqlite = c->db->dialect == SQL_SQLITE;
    struct map_facts former;
    c->has_maps = true;
    if (!change_open(session, false) || !change_facts(session, c->map.kind, true, &former) ||
        !check__find_foreign(c, &former))
        return map_failed(session, c->path);
    if (c->counts[TOPIC_FOREIGN] == 0)
        return EXIT_OK;
    check__print_topic(c, TOPIC_FOREIGN);
    db_fail(
        c->db,
        "nothing was changed: the map has no `in`, so entities would not start from these rows");
    map_failed(session, NULL);
    return EXIT_DISAGREED;
}

/* Runs a part of `troupe map check` in its own session. */
static int run_check(struct before_use *use, struct connection *connection,
                     int (*run)(struct map_session *session, void *data))
{
    const struct map_session *s = use->session;
    struct check c = {.session = {.command = s->command, .store = s->store, .cluster = s->cluster},
                      .connection = connection,
                      .path = use->path,
                      .map = *use->map};
    arena_init(&c.arena, 0, 0);
    arena_init(&c.page, 0, 0);
    int code = map_connect(&c.session, run, &c);
    check__close(&c);
    return code;
}

static int check_rows(struct connection *connection, void *data)
{
    struct before_use *use = data;
    struct view view, why;
    bool is_reached = reach(use, connection, &view);
    bool has_kind = is_reached && inventory_has_kind(view.kinds, use->map->kind);
    view_close(&view);
    if (is_reached && !has_kind)
        db_fail(&use->session->db, "no node runs the kind");
    /* A state that is only in memory would be saved later, and then overwrite the rows. */
    if (has_kind && !fresh_save(connection->client, use->common.timeout_ms, &why))
        has_kind = db_fail(&use->session->db, "the nodes cannot save: %s", why.message);
    return has_kind ? run_check(use, connection, try_saved) : check_rows_without_node(use);
}

/* Refuses a map that would begin to update or delete the application's rows. */
static int guard_rows(struct before_use *use)
{
    size_t nodes_n;
    if (use->map->in.sql == NULL)
        return run_check(use, NULL, try_foreign);
    if (use->former.writes || use->map->out_n == 0)
        return EXIT_OK;
    if (!nodes_count(use->session, &nodes_n))
        return map_failed(use->session, NULL);
    if (nodes_n > 0)
        return with_node(use, check_rows);
    db_fail(&use->session->db, "no node is running");
    return check_rows_without_node(use);
}

/* ---- fields ---- */

static struct map_read *reads_of(struct db *db, const struct sqlmap *map)
{
    struct map_read *reads = NULL;
    db__must(map_reads_find(map, &db->arena, &reads) ? db : NULL);
    return reads;
}

static const struct map_read *former_reads(struct before_use *use)
{
    struct db *db = &use->session->db;
    struct sqlmap *map = catalog_alloc(&db->arena, 1, sizeof *map);
    struct sqlmap_mistake mistake;
    sqlmap_parse_stored(map, troupe_bytes_of(use->former.source), db->dialect, &db->arena,
                        &mistake);
    return reads_of(db, map);
}

static bool is_same_read(const struct map_read *a, const struct map_read *b)
{
    if (a->steps_n != b->steps_n || a->is_scalar != b->is_scalar)
        return false;
    for (unsigned i = 0; i < a->steps_n; i++)
        if (a->steps[i].type != b->steps[i].type ||
            (a->steps[i].type == MAP_MEMBER && strcmp(a->steps[i].name, b->steps[i].name) != 0))
            return false;
    return true;
}

/* A read that was one of several choices did not hold any rows by itself. */
static bool is_additional(const struct map_read *read, const struct map_read *former)
{
    for (; former != NULL; former = former->next)
        if (is_same_read(read, former) && (former->choice == 0 || read->choice != 0))
            return false;
    return true;
}

static bool fits_code(struct before_use *use, const Troupe__Rpc__Methods *code, uint32_t version)
{
    struct db *db = &use->session->db;
    const char **collections = catalog_alloc(&db->arena, code->n_collections + 1, sizeof(char *));
    struct map_kind kind = {.schema = troupe_bytes_of(code->state_schema),
                            .version = version,
                            .collections = collections,
                            .collections_n = code->n_collections};
    const struct map_read *former = former_reads(use);
    struct map_suspect *s = NULL;
    char path[MAP_PATH_BYTES];
    for (size_t i = 0; i < code->n_collections; i++)
        collections[i] = code->collections[i]->name;
    db__must(map_suspects_find(reads_of(db, use->map), &kind, &db->arena, &s) ? db : NULL);
    while (s != NULL && !is_additional(s->read, former))
        s = s->next;
    if (s == NULL || kind.schema.len == 0)
        return true;
    map_read_write_path(s->read, s->read->steps_n, path);
    return db_fail(db,
                   "nothing was changed: `out` reads the field '%s', which the code on node %s "
                   "does not declare in that form, so saves could erase its column. Deploy the "
                   "code first; Troupe holds the rows until you install this map. If the states "
                   "do have the field, add --accept-fields. If only some have it, name it in "
                   "`-- optional:`",
                   path, code->node);
}

static int refuse_uncompared(struct before_use *use, const char *why)
{
    db_fail(&use->session->db,
            "nothing was changed: the map reads additional fields, and could not be compared with "
            "the running code: %s. Check --node and `troupe status`. If the states have every "
            "field that `out` reads, add --accept-fields",
            why);
    return map_failed(use->session, NULL);
}

static int check_node(struct before_use *use, struct connection *connection,
                      const Troupe__Rpc__KindNode *node)
{
    struct view why;
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = (char *)(uintptr_t)use->map->kind;
    request.schemas = true;
    ProtobufCMessage *code =
        view_call_node(connection->client, node->node, "methods", &request.base,
                       &troupe__rpc__methods__descriptor, REACH_MS, &why);
    if (code == NULL)
        return refuse_uncompared(
            use, db_printf(&use->session->db, "node %s: %s", node->node, why.message));
    bool fits = fits_code(use, (const void *)code, node->version);
    protobuf_c_message_free_unpacked(code, NULL);
    if (fits)
        return EXIT_OK;
    map_failed(use->session, NULL);
    return EXIT_DISAGREED;
}

static int check_fields(struct connection *connection, void *data)
{
    struct before_use *use = data;
    struct db *db = &use->session->db;
    struct view view;
    int code = reach(use, connection, &view)
                   ? EXIT_OK
                   : refuse_uncompared(use, db_printf(db, "%s", db->error));
    for (size_t i = 0; code == EXIT_OK && i < view.kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *kind = view.kinds->kinds[i];
        if (strcmp(kind->name, use->map->kind) != 0)
            continue;
        for (size_t k = 0; code == EXIT_OK && k < kind->n_nodes; k++)
            if (kind->nodes[k]->has || kind->nodes[k]->untold)
                code = check_node(use, connection, kind->nodes[k]);
    }
    view_close(&view);
    return code;
}

/* Refuses to replace a map by one that reads additional fields which the running code lacks. A node
 * compares states with the former map until it has loaded the new one (proto/map/fit.h), but the
 * store runs the new `out` at once. Before a kind's first map, a node sends no states to the
 * tables. */
static int guard_fields(struct before_use *use)
{
    size_t nodes_n;
    if (use->former.revision == 0)
        return EXIT_OK;
    const struct map_read *read = reads_of(&use->session->db, use->map);
    const struct map_read *former = former_reads(use);
    while (read != NULL && !is_additional(read, former))
        read = read->next;
    if (read == NULL)
        return EXIT_OK;
    if (!nodes_count(use->session, &nodes_n))
        return map_failed(use->session, NULL);
    use->is_unverified = nodes_n == 0 || use->accepts_fields;
    return use->is_unverified ? EXIT_OK : with_node(use, check_fields);
}

static int check_all(struct before_use *use)
{
    int code = guard_fields(use);
    return code != EXIT_OK || use->overwrites ? code : guard_rows(use);
}

int map_use(int argc, char **argv)
{
    return use_run(argc, argv, check_all);
}

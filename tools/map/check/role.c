/* Tests a map with the nodes' PostgreSQL role. The catalog does not tell what the functions and
 * triggers that a map reaches need, or which rows they may see. Also explains the statements that
 * the user's own role is denied. */
#include <string.h>

#include "tools/map/check/check.h"
#include "tools/map/common/rights.h"
#include "tools/map/install/keepers.h"

bool check__set_role(struct check *c, const char *role)
{
    /* "$user" in the search path must keep its meaning, as it does in an installed map. */
    return role == NULL ||
           db_run(c->db,
                  "SELECT set_config('search_path', array_to_string(ARRAY(SELECT quote_ident("
                  "unnest(current_schemas(false)))), ', '), true), set_config('role', $1, true)",
                  DB_PARAMS(role));
}

/* Returns all that `map use` would ask for on the tables, so that one round of GRANTs is enough. */
static const char *grants_for_use(struct check *c)
{
    const char *user = rights_of_user(&c->session, &c->map);
    const char *nodes = user == NULL || !c->has_maps ? NULL : rights_of_nodes(&c->session, &c->map);
    const char *own = nodes == NULL ? NULL : rights_to_run(&c->session, &c->map, true);
    bool is_one_role = own != NULL && strcmp(own, nodes) == 0;
    return own == NULL || is_one_role ? user : TEXT("%s%s", user, nodes);
}

const char *check__explain(struct check *c, bool out)
{
    struct db *db = c->db;
    const char *error = TEXT("%s", db->error), *lines = NULL;
    if (c->sqlite || !db->denied)
        return error;
    if (c->diff == NULL)
        lines = grants_for_use(c);
    else if (db_begin(db, false) && keepers_set_path(&c->session, c->map.kind))
        lines = rights_to_run(&c->session, &c->map, out);
    db_rollback(db);
    rights_fail(db, error, lines);
    return TEXT("%s", db->error);
}

static bool try_role(struct check *c, const char *role, const char *own_role)
{
    if (!db_run(c->db, "SAVEPOINT node_role", DB_NO_PARAMS))
        return false;
    if (!check__set_role(c, role)) {
        check__note(c, (struct finding){.topic = TOPIC_BUSY,
                                        .text = TEXT("functions and triggers with the nodes' role: "
                                                     "run the check as %s or as a member of it",
                                                     role)});
    } else if (c->map.in.sql != NULL &&
               !db_run(c->db, TEXT("%s LIMIT %d", c->in.all, CHECK_PAGE_ENTITIES), DB_NO_PARAMS) &&
               strcmp(c->db->code, "42501") == 0) {
        check__note(c, (struct finding){.topic = TOPIC_RIGHTS,
                                        .text = TEXT("as %s: %s", role, c->db->error)});
    } else if (c->map.create_n == 0) { /* only `map use` grants access to new tables */
        c->node_role = TEXT("%s", role);
        c->own_role = TEXT("%s", own_role);
    }
    return db_run(c->db, "ROLLBACK TO node_role", DB_NO_PARAMS);
}

bool check__try_node_roles(struct check *c)
{
    struct db_rows rows;
    const char *roles = rights_node_roles(&c->session);
    if (roles == NULL ||
        !db_query(
            c->db,
            "SELECT r, current_setting('role') FROM unnest($1::name[]) r WHERE r <> current_user",
            DB_PARAMS(roles), &rows))
        return false;
    bool ok = true;
    for (size_t i = 0; ok && i < rows.n; i++)
        ok = try_role(c, db_cell(&rows, i, 0), db_cell(&rows, i, 1));
    db_rows_free(&rows);
    return ok;
}

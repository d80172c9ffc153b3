/* See map.h. */
#include "tools/map/common/map.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/os/text_file.h"
#include "storage/copy.h"
#include "tools/cli/common/settings.h"

static const char *chosen(const char *given, const char *variable, const char *standard)
{
    if (given == NULL)
        given = setting_of(variable);
    return given == NULL ? standard : given;
}

/* Refuses a store that `troupe-node copy` has closed or has not finished. A database whose clusters
 * cannot be read passes: some commands need none, and map_find_cluster stops the others. */
static bool check_usable(struct map_session *s)
{
    struct db *db = &s->db;
    char errmsg[STORE_ERRMSG_BYTES];
    const char *is_readable = db_value(
        db,
        db->dialect == SQL_POSTGRES
            ? "SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
              " WHERE n.nspname = 'troupe' AND c.relname = 'cluster_meta'"
              " AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')"
            : "SELECT 1 FROM pragma_table_info('cluster_meta') WHERE name = 'partitions'",
        DB_NO_PARAMS);
    if (is_readable == NULL || is_readable[0] == '\0')
        return is_readable != NULL;
    const char *partitions = db_value(
        db, db_printf(db, "SELECT partitions FROM %scluster_meta WHERE name = $1", s->schema),
        DB_PARAMS(s->cluster));
    if (partitions == NULL)
        return false;
    s->is_closed = copy_check_usable(strtoull(partitions, NULL, 10), s->cluster, errmsg) != 0;
    return !s->is_closed || db_fail(db, "%s", errmsg);
}

bool map_open(struct map_session *s)
{
    s->store = chosen(s->store, "TROUPE_STORE", "sqlite:troupe.db");
    s->cluster = chosen(s->cluster, "TROUPE_CLUSTER", "troupe");
    bool ok = db_open(&s->db, s->store);
    s->schema = s->db.dialect == SQL_POSTGRES ? "troupe." : "";
    return ok && check_usable(s);
}

int map_connect(struct map_session *s, int (*run)(struct map_session *session, void *data),
                void *data)
{
    int code = EXIT_UNREACHED;
    if (map_open(s))
        code = run(s, data);
    else
        map_failed(s, NULL);
    if (code == EXIT_ANSWERED && s->db.dialect == SQL_POSTGRES &&
        PQstatus(s->db.pg) == CONNECTION_BAD)
        code = EXIT_UNREACHED;
    db_close(&s->db);
    return code;
}

bool map_find_cluster(struct map_session *s)
{
    struct db *db = &s->db;
    const char *has = db_value(
        db,
        db->dialect == SQL_POSTGRES
            ? "SELECT 1 FROM pg_tables WHERE schemaname = 'troupe' AND tablename = 'behind'"
            : "SELECT 1 FROM sqlite_schema WHERE name IN ('behind', 'troupe_behind')",
        DB_NO_PARAMS);
    if (has != NULL && has[0] == '\0')
        return db_fail(db, "this database has no Troupe schema with map support: check --store, "
                           "then start a node of this version or run `troupe-node migrate`");
    s->cluster_id =
        has == NULL
            ? NULL
            : db_value(db,
                       db_printf(db, "SELECT id FROM %scluster_meta WHERE name = $1", s->schema),
                       DB_PARAMS(s->cluster));
    if (s->cluster_id == NULL || s->cluster_id[0] != '\0')
        return s->cluster_id != NULL;
    return db_fail(db, "the store has no cluster \"%s\": check --cluster, or start its first node",
                   s->cluster);
}

bool map_read(struct map_session *s, const char *path, struct sqlmap *map)
{
    char errmsg[TEXT_FILE_ERRMSG_BYTES], *text = NULL;
    struct sqlmap_mistake mistake;
    if (text_file_read(strcmp(path, "-") == 0 ? "/dev/stdin" : path, SQLMAP_BYTES_MAX, &text,
                       errmsg) != 0) {
        fprintf(stderr, "troupe %s: %s\n", s->command, errmsg);
        return false;
    }
    bool ok = sqlmap_parse(map, troupe_bytes_of(text), s->db.dialect, &s->db.arena, &mistake);
    free(text);
    if (!ok && mistake.line == 0)
        fprintf(stderr, "troupe %s: %s: %s\n", s->command, path, mistake.why);
    else if (!ok)
        fprintf(stderr, "troupe %s: %s, line %u: %s\n", s->command, path, mistake.line,
                mistake.why);
    return ok;
}

int map_failed(struct map_session *s, const char *path)
{
    bool in_file = path != NULL && strncmp(s->db.error, "line ", strlen("line ")) == 0;
    fflush(stdout);
    fprintf(stderr, "troupe %s: %s%s%s\n", s->command, in_file ? path : "", in_file ? ", " : "",
            s->db.error);
    return EXIT_ANSWERED;
}

/* See store.h. The scheme of the url chooses the implementation; everything else is theirs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/contents.h"
#include "storage/copy.h"
#include "storage/maintenance.h"
#include "storage/request.h"
#include "storage/store_impl.h"
#include "storage/url.h"

struct scheme {
    const char *prefix;
    int (*open)(struct store **store, const struct store_options *options,
                char errmsg[STORE_ERRMSG_BYTES]);
    int (*migrate)(const char *url, bool dry_run, uint32_t lock_wait_ms, store_report_cb report,
                   void *data, char errmsg[STORE_ERRMSG_BYTES]); /* NULL: has no schema */
    int (*copy_open)(struct copy_side **side, const char *url, bool fresh,
                     char errmsg[STORE_ERRMSG_BYTES]); /* NULL: cannot be copied … */
    int (*maintenance)(const char *url, const char *cluster, store_maintenance_fn *maintenance,
                       store_report_cb report, void *data,
                       char errmsg[STORE_ERRMSG_BYTES]); /* … and has nothing that stays */
    int (*find)(const char *url, char errmsg[STORE_ERRMSG_BYTES]); /* NULL: see store_find */
    bool (*count_connections)(const char *url, struct store_connections *counts); /* or NULL */
};

static const struct scheme schemes[] = {
    {"memory:", store_memory_open, NULL, NULL, NULL, NULL, NULL},
    {"sqlite:", store_sqlite_open, store_sqlite_migrate, store_sqlite_copy_open,
     store_sqlite_maintenance, store_sqlite_find, NULL},
#ifdef TROUPE_STORAGE_POSTGRES
    {"postgres://", store_postgres_open, store_postgres_migrate, store_postgres_copy_open,
     store_postgres_maintenance, NULL, store_postgres_count_connections},
    {"postgresql://", store_postgres_open, store_postgres_migrate, store_postgres_copy_open,
     store_postgres_maintenance, NULL, store_postgres_count_connections},
#endif
};

/* Finds the scheme. An error tells what is wrong without the rest of the url, which may contain a
 * password. */
static const struct scheme *find_scheme(const char *url, char errmsg[STORE_ERRMSG_BYTES])
{
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        if (strncmp(url, schemes[i].prefix, strlen(schemes[i].prefix)) == 0)
            return &schemes[i];
    }
    char shown[64]; /* without a scheme, a password may be what comes first */
    store_url_show(url, shown, sizeof shown);
    int n = (int)strcspn(shown, ":");
    int at = snprintf(errmsg, STORE_ERRMSG_BYTES,
                      "unknown store URL scheme '%.*s'; expected one of", n < 40 ? n : 40, shown);
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0] && at < STORE_ERRMSG_BYTES; i++)
        at += snprintf(errmsg + at, (size_t)(STORE_ERRMSG_BYTES - at), "%s %s", i == 0 ? "" : ",",
                       schemes[i].prefix);
    return NULL;
}

int store_open(struct store **store, const struct store_options *options,
               char errmsg[STORE_ERRMSG_BYTES])
{
    *store = NULL;
    int rc = store__check_options(options, errmsg);
    if (rc != 0)
        return rc;
    const struct scheme *scheme = find_scheme(options->url, errmsg);
    return scheme == NULL ? TROUPE_EINVAL : scheme->open(store, options, errmsg);
}

int store_migrate(const char *url, bool dry_run, void (*report)(void *data, const char *line),
                  void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    return store_migrate_within(url, dry_run, STORE_LOCK_WAIT_MS, report, data, errmsg);
}

int store_migrate_within(const char *url, bool dry_run, uint32_t lock_wait_ms,
                         void (*report)(void *data, const char *line), void *data,
                         char errmsg[STORE_ERRMSG_BYTES])
{
    const struct scheme *scheme = find_scheme(url, errmsg);
    if (scheme == NULL)
        return TROUPE_EINVAL;
    if (scheme->migrate != NULL)
        return scheme->migrate(url, dry_run, lock_wait_ms, report, data, errmsg);
    report(data, "an in-memory store has no schema: nothing to do");
    return 0;
}

int store_find(const char *url, char errmsg[STORE_ERRMSG_BYTES])
{
    const struct scheme *scheme = find_scheme(url, errmsg);
    if (scheme == NULL)
        return TROUPE_EINVAL;
    return scheme->find == NULL ? 0 : scheme->find(url, errmsg);
}

bool store_count_connections(const char *url, struct store_connections *counts)
{
    char errmsg[STORE_ERRMSG_BYTES];
    const struct scheme *scheme = find_scheme(url, errmsg);
    return scheme != NULL && scheme->count_connections != NULL &&
           scheme->count_connections(url, counts);
}

static int open_side(struct copy_side **side, const char *which, const char *url, bool fresh,
                     char errmsg[STORE_ERRMSG_BYTES])
{
    char why[STORE_ERRMSG_BYTES];
    const struct scheme *scheme = find_scheme(url, why);
    int rc = TROUPE_EINVAL;
    if (scheme != NULL && scheme->copy_open == NULL)
        snprintf(why, sizeof why,
                 "an in-memory store exists only inside its process and cannot be copied");
    else if (scheme != NULL)
        rc = scheme->copy_open(side, url, fresh, why);
    if (rc != 0)
        snprintf(errmsg, STORE_ERRMSG_BYTES, "%s: %.230s", which, why);
    return rc;
}

int store_copy(const char *from, const char *to, const char *cluster, bool keeps_source,
               copy_report_cb report, void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    struct copy_side *old_store, *new_store;
    int rc = open_side(&old_store, "the old store", from, false, errmsg);
    if (rc != 0)
        return rc;
    rc = open_side(&new_store, "the new store", to, true, errmsg);
    if (rc == 0) {
        rc = copy_run(old_store, new_store, cluster, keeps_source, report, data, errmsg);
        new_store->ops->close(new_store);
    }
    old_store->ops->close(old_store);
    return rc;
}

int store_reopen(const char *url, const char *cluster, copy_report_cb report, void *data,
                 char errmsg[STORE_ERRMSG_BYTES])
{
    struct copy_side *side;
    int rc = open_side(&side, "the old store", url, false, errmsg);
    if (rc != 0)
        return rc;
    rc = copy_reopen(side, cluster, report, data, errmsg);
    side->ops->close(side);
    return rc;
}

static int maintenance(const char *url, const char *cluster, store_maintenance_fn *what,
                       store_report_cb report, void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    const struct scheme *scheme = find_scheme(url, errmsg);
    if (scheme == NULL)
        return TROUPE_EINVAL;
    if (scheme->maintenance != NULL)
        return scheme->maintenance(url, cluster, what, report, data, errmsg);
    snprintf(errmsg, STORE_ERRMSG_BYTES, "an in-memory store exists only inside its process");
    return TROUPE_EINVAL;
}

int store_recover(const char *url, const char *cluster,
                  void (*report)(void *data, const char *line), void *data,
                  char errmsg[STORE_ERRMSG_BYTES])
{
    return maintenance(url, cluster, maintenance_recover, report, data, errmsg);
}

int store_drop_cluster(const char *url, const char *cluster,
                       void (*report)(void *data, const char *line), void *data,
                       char errmsg[STORE_ERRMSG_BYTES])
{
    return maintenance(url, cluster, maintenance_drop, report, data, errmsg);
}

struct contents_query {
    bool is_sqlite;
    enum store_contents found;
};

/* Sets *yes to whether the statement returns 1. */
static int ask(const struct maintenance_db *db, const char *sql, bool *yes,
               char errmsg[STORE_ERRMSG_BYTES])
{
    char *value = db->execute(db->db, sql, errmsg);
    int rc = value == NULL ? TROUPE_EUNAVAILABLE : 0;
    *yes = value != NULL && strcmp(value, "1") == 0;
    free(value);
    return rc;
}

static int read_contents(const struct maintenance_db *db, const char *cluster,
                         store_report_cb report, void *data, char errmsg[STORE_ERRMSG_BYTES])
{
    struct contents_query *q = data;
    const char *schema = q->is_sqlite ? "" : "troupe.";
    char name[2 * STORE_NAME_BYTES_MAX + 1], sql[sizeof name + 192];
    bool has_schema = true, has_cluster = false, has_entities = false;
    size_t n = 0;
    (void)report;
    for (; *cluster != '\0' && n + 2 < sizeof name; name[n++] = *cluster++)
        if (*cluster == '\'')
            name[n++] = '\'';
    name[n] = '\0';
    int rc = q->is_sqlite
                 ? 0
                 : ask(db, "SELECT count(to_regclass('troupe.entity'))", &has_schema, errmsg);
    snprintf(sql, sizeof sql, "SELECT 1 FROM %scluster_meta c WHERE name = '%s'", schema, name);
    if (rc == 0 && has_schema)
        rc = ask(db, sql, &has_cluster, errmsg);
    n = strlen(sql);
    snprintf(sql + n, sizeof sql - n,
             " AND EXISTS (SELECT 1 FROM %sentity WHERE cluster_id = c.id)", schema);
    if (rc == 0 && has_cluster)
        rc = ask(db, sql, &has_entities, errmsg);
    if (has_cluster)
        q->found = has_entities ? STORE_HAS_ENTITIES : STORE_HAS_NO_ENTITIES;
    return rc;
}

static void report_nothing(void *data, const char *line)
{
    (void)data, (void)line;
}

int store_read_contents(const char *url, const char *cluster, enum store_contents *contents,
                        char errmsg[STORE_ERRMSG_BYTES])
{
    const struct scheme *scheme = find_scheme(url, errmsg);
    if (scheme == NULL)
        return TROUPE_EINVAL;
    struct contents_query q = {.is_sqlite = scheme->open == store_sqlite_open};
    bool exists = scheme->maintenance != NULL && store_find(url, errmsg) != TROUPE_EUNAVAILABLE;
    int rc =
        exists ? scheme->maintenance(url, cluster, read_contents, report_nothing, &q, errmsg) : 0;
    *contents = q.found;
    return rc;
}

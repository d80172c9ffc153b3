/* See store.h. The scheme of the url chooses the implementation; everything else is theirs. */
#include <stdio.h>
#include <string.h>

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

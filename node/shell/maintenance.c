/* Commands for operators that need no node, but the store: migrate, recover, drop-cluster. */
#include <stdio.h>
#include <string.h>

#include "node/shell/config/config.h"
#include "node/shell/maintenance.h"
#include "storage/store.h"
#include "storage/url.h"

void maintenance_report(void *data, const char *line)
{
    fprintf(data, "%s\n", line);
    fflush(data); /* the next step may take long */
}

enum node_exit maintenance_end(int rc, const char *command, const char *errmsg)
{
    if (rc == 0)
        return NODE_EXIT_OK;
    fprintf(stderr, "troupe-node: %s: %s\n", command, errmsg);
    if (rc == TROUPE_EBUSY)
        return NODE_EXIT_NAME_TAKEN;
    return rc == TROUPE_EINVAL ? NODE_EXIT_USAGE : NODE_EXIT_STORE;
}

/* Which one it is may come from a file, the environment or the default. */
static void name_store(const struct config *config)
{
    char line[CONFIG_TEXT_BYTES + 16], store[CONFIG_TEXT_BYTES];
    store_url_show(config->store, store, sizeof store);
    snprintf(line, sizeof line, "store: %s", store);
    maintenance_report(stdout, line);
}

/* A new SQLite file would be of no use to anybody: nodes make theirs. But who has forgotten to say
 * which database is meant would take it for that one. */
enum node_exit node_migrate(const struct config *config, bool dry_run)
{
    char errmsg[STORE_ERRMSG_BYTES], why[STORE_ERRMSG_BYTES + 128];
    int rc = store_find(config->store, errmsg);
    if (rc == TROUPE_EUNAVAILABLE) {
        snprintf(why, sizeof why,
                 "%s, so nothing was done: specify the database with --store URL. A new file needs "
                 "no migration: the first node creates it",
                 errmsg);
        return maintenance_end(rc, "migrate", why);
    }
    if (rc == 0) {
        name_store(config);
        rc = store_migrate_within(config->store, dry_run, (uint32_t)config->lock_wait_ms,
                                  maintenance_report, stdout, errmsg);
    }
    return maintenance_end(rc, "migrate", errmsg);
}

enum node_exit node_recover(const struct config *config)
{
    char errmsg[STORE_ERRMSG_BYTES];
    name_store(config);
    int rc = store_recover(config->store, config->cluster, maintenance_report, stdout, errmsg);
    return maintenance_end(rc, "recover", errmsg);
}

/* Whoever means it can write the name again. */
static bool is_meant(const struct config *config)
{
    char line[CONFIG_TEXT_BYTES] = "", store[CONFIG_TEXT_BYTES];
    if (config->drop_yes)
        return true;
    store_url_show(config->store, store, sizeof store);
    fprintf(stderr,
            "This removes the cluster '%s' with all its entities from %s.\nType the cluster name "
            "to confirm: ",
            config->drop, store);
    if (fgets(line, sizeof line, stdin) != NULL)
        line[strcspn(line, "\n")] = '\0';
    return strcmp(line, config->drop) == 0;
}

enum node_exit node_drop_cluster(const struct config *config)
{
    char errmsg[STORE_ERRMSG_BYTES];
    if (strlen(config->drop) > STORE_NAME_BYTES_MAX) {
        fprintf(stderr, "troupe-node: drop-cluster: the cluster name is too long\n");
        return NODE_EXIT_USAGE;
    }
    if (!is_meant(config)) {
        fprintf(stderr,
                "\ntroupe-node: drop-cluster: the name does not match: nothing was changed\n");
        return NODE_EXIT_USAGE;
    }
    int rc = store_drop_cluster(config->store, config->drop, maintenance_report, stdout, errmsg);
    return maintenance_end(rc, "drop-cluster", errmsg);
}

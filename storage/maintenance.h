/* What operators do with a cluster in which no node runs: store_recover and store_drop_cluster. The
 * steps are the same in every database (maintenance.c); a database says how it executes statements,
 * and has its own words for some of them. */
#ifndef TROUPE_STORAGE_MAINTENANCE_H
#define TROUPE_STORAGE_MAINTENANCE_H

#include "storage/store.h"

/* In them $cluster stands for the cluster's name, quoted, and $seen for what `look` has returned.
 * Each may be several statements; the value is what the last row of the last one has in its first
 * column, as text. */
struct maintenance_sql {
    const char *begin;      /* a transaction that keeps registrations out */
    const char *count;      /* of clusters of that name */
    const char *partitions; /* the cluster's number of them */
    const char *names;      /* of all clusters, for people */
    const char *look;       /* the active leases with their last renewals, as a list of literals */
    const char *news;       /* names of active leases that are not in $seen */
    const char *held;       /* names of active leases */
    /* All leases are dead, and epochs go on beyond any that nodes can have had since the backup. */
    const char *recover;
    /* Holds the rows of taken entities until they are compared (conflicts.h). Without
     * maintenance_db.compare, also compares them and returns what that function would. */
    const char *recover_maps;
    const char *mapped;   /* see MAINTENANCE_MAPPED_KIND */
    const char *entities; /* how many there are */
    const char *drop;
};

struct maintenance_db {
    const struct maintenance_sql *sql;
    void *db;
    /* The value is the caller's to free; NULL: it has failed, and errmsg says why. */
    char *(*execute)(void *db, const char *sql, char errmsg[STORE_ERRMSG_BYTES]);
    /* Compares taken entities with their rows, after the commit; may be NULL. Returns, as `execute`
     * does, a line for each map with `in`: the kind, 1 if its triggers exist, the numbers of all,
     * equal and different entities, and the id of a different one. */
    char *(*compare)(void *db, char errmsg[STORE_ERRMSG_BYTES]);
};

/* An SQL expression for a kind of the cluster that has a map, or '' if none has. */
#define MAINTENANCE_MAPPED_KIND(entries, cluster_id)                                               \
    "(SELECT coalesce(min(substr(e.name, 6)), '') FROM " entries                                   \
    " e WHERE e.cluster_id = " cluster_id " AND substr(e.name, 2, 4) = 'map.')"

/* Keep the contracts of store_recover and store_drop_cluster, on a database that is open. */
int maintenance_recover(const struct maintenance_db *maintenance, const char *cluster,
                        void (*report)(void *data, const char *line), void *data,
                        char errmsg[STORE_ERRMSG_BYTES]);
int maintenance_drop(const struct maintenance_db *maintenance, const char *cluster,
                     void (*report)(void *data, const char *line), void *data,
                     char errmsg[STORE_ERRMSG_BYTES]);

#endif

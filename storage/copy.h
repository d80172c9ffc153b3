/* One cluster moves to another store, with its nodes stopped (`troupe-node copy`).
 *
 * Each store brings a *side*: it reads and writes the rows of the tables that
 * docs/internals/storage.md lists, in a form that both sorts of stores have in common. copy.c does
 * the rest.
 *
 * What is not finished cannot be served: until the end, the cluster's row in the new store says
 * COPY_PARTITIONS, a number of partitions for which no node can be configured. Whoever copies again
 * removes what is there, and begins anew.
 *
 * The old store is *retired* in the same way, before the new one is finished, so that at most one
 * of them can be served. Its number also encodes the real one.
 *
 * Synchronous, and in bounded memory. */
#ifndef TROUPE_STORAGE_COPY_H
#define TROUPE_STORAGE_COPY_H

#include "storage/store.h"

enum { COPY_COLUMNS_MAX = 16, COPY_PARTITIONS = 257 };

/* Returns whether a cluster's row with this number of partitions is retired. */
bool copy_is_retired(uint64_t partitions);
/* Checks a cluster's number of partitions for a command that opens the store itself. Returns
 * TROUPE_EVERSION, with errmsg, if the cluster is retired or is an unfinished copy. */
int copy_check_usable(uint64_t partitions, const char *cluster, char errmsg[STORE_ERRMSG_BYTES]);

enum copy_type {
    COPY_INT,
    COPY_BOOL,
    COPY_TIME, /* ms since 1970; 0: long ago */
    COPY_TEXT,
    COPY_ID, /* text that may contain U+0000 */
    COPY_BYTES,
};

/* Numbers that the new store must be able to exceed: see copy.c. */
enum copy_order { COPY_AS_IS, COPY_EPOCH, COPY_GENERATION };

struct copy_column {
    const char *name;
    enum copy_type type;
    enum copy_order order;
};

struct copy_table {
    const char *name;
    bool has_partition_id;
    size_t columns_n;
    struct copy_column columns[COPY_COLUMNS_MAX]; /* all but cluster_id, and what is generated */
};

/* But for cluster_meta, which is a struct copy_cluster. */
extern const struct copy_table copy_tables[];
extern const size_t copy_tables_n;
/* Returns what precedes the table's name in SQLite. */
const char *copy_sqlite_prefix(const struct copy_table *table);

/* The first two tables, and their columns that count. */
enum { COPY_LEASES, COPY_OWNERS };
enum { LEASE_NAME, LEASE_STATE, LEASE_RENEWED_AT, LEASE_TTL, LEASE_OUTAGE, LEASE_GENERATION };
enum { PARTITION_PID, PARTITION_EPOCH };

struct copy_value {
    bool null;
    int64_t number;            /* of INT, BOOL and TIME */
    struct troupe_bytes bytes; /* of the others */
};

struct copy_cluster {
    int64_t id; /* 0: there is none */
    char uid[STORE_UID_BYTES + 1];
    uint32_t partitions;
    int64_t joins;
    char mapped[STORE_NAME_BYTES_MAX + 1]; /* a kind that has a map, or "" */
};

struct copy_side;

/* 0, or an error with side->errmsg. */
struct copy_ops {
    void (*close)(struct copy_side *side);
    /* What is read between these two is of one moment. */
    int (*begin_read)(struct copy_side *side);
    int (*end_read)(struct copy_side *side);
    int (*find)(struct copy_side *side, const char *cluster, struct copy_cluster *out);
    /* Calls `row` with each row of the cluster, until it returns something else than 0. A run that
     * has certainly ended has no active lease. */
    int (*read)(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                int (*row)(void *data, const struct copy_value *values), void *data);
    /* The store's clock. */
    int (*now_ms)(struct copy_side *side, int64_t *ms);
    /* No new epoch is below timeline << 40; 0: there is no such thing. */
    int (*timeline)(struct copy_side *side, int64_t *timeline);

    /* Makes the cluster, with COPY_PARTITIONS; sets its id. */
    int (*add)(struct copy_side *side, const char *name, struct copy_cluster *cluster);
    /* What is written between these two is one transaction. */
    int (*begin_write)(struct copy_side *side, const struct copy_table *table, int64_t cluster);
    int (*write)(struct copy_side *side, const struct copy_value *values);
    int (*end_write)(struct copy_side *side);
    /* Removes the cluster's rows; with has_partition_id those of partitions from first to last. */
    int (*forget)(struct copy_side *side, const struct copy_table *table, int64_t cluster,
                  uint32_t first, uint32_t last);
    /* With partitions 0: removes the cluster's own row. Else sets its number of partitions. */
    int (*finish)(struct copy_side *side, int64_t cluster, uint32_t partitions);
};

struct copy_side {
    const struct copy_ops *ops;
    char errmsg[STORE_ERRMSG_BYTES];
};

typedef void (*copy_report_cb)(void *data, const char *line);

/* fresh: it may be made, if there is nothing. TROUPE_EINVAL, TROUPE_EUNAVAILABLE, TROUPE_EVERSION,
 * TROUPE_ENOMEM, with errmsg. */
int store_sqlite_copy_open(struct copy_side **side, const char *url, bool fresh,
                           char errmsg[STORE_ERRMSG_BYTES]);
int store_postgres_copy_open(struct copy_side **side, const char *url, bool fresh,
                             char errmsg[STORE_ERRMSG_BYTES]);

/* Copies the cluster between two sides, which stay the caller's. Errors as above; TROUPE_EBUSY: a
 * node of it may run. Retires the cluster in `from`, unless keeps_source is set. */
int copy_run(struct copy_side *from, struct copy_side *to, const char *cluster, bool keeps_source,
             copy_report_cb report, void *data, char errmsg[STORE_ERRMSG_BYTES]);

/* Undoes the retirement of the cluster. Errors as above. */
int copy_reopen(struct copy_side *side, const char *cluster, copy_report_cb report, void *data,
                char errmsg[STORE_ERRMSG_BYTES]);

/* The error of a registration with a retired cluster. */
int copy_fail_retired(struct store_request *request, const char *cluster);
/* The error of a registration with a cluster of which a copy was not finished. */
int copy_fail_unfinished(struct store_request *request, const char *cluster);

/* Open the stores by their urls, and call copy_run or copy_reopen (storage/store.c). */
int store_copy(const char *from, const char *to, const char *cluster, bool keeps_source,
               copy_report_cb report, void *data, char errmsg[STORE_ERRMSG_BYTES]);
int store_reopen(const char *url, const char *cluster, copy_report_cb report, void *data,
                 char errmsg[STORE_ERRMSG_BYTES]);

#endif

/* The data behind the memory store, and the operations on it. Nothing here knows of handles, loops
 * or queues: database_run executes one checked request, atomically. */
#ifndef TROUPE_STORAGE_MEMORY_DATABASE_H
#define TROUPE_STORAGE_MEMORY_DATABASE_H

#include "common/base/name.h"
#include "storage/memory/entries.h"
#include "storage/memory/indexes.h"
#include "storage/memory/memory.h"
#include "storage/memory/tables.h"

struct cluster_node {
    char name[STORE_NAME_BYTES_MAX + 1];
    char addr[STORE_ADDR_BYTES_MAX + 1];
    char gossip[STORE_ADDR_BYTES_MAX + 1];
    char proof[STORE_PROOF_BYTES_MAX + 1];
    char *kinds; /* NULL: none; see kinds.c */
    uint64_t generation, incarnation, renew_seq, renewed_at_ms, joined, seen, stamp;
    uint32_t ttl_ms, outage_ms;
    bool draining;
    enum store_node_state state;
    char death[STORE_WHY_BYTES_MAX + 1]; /* the last one that was told … */
    uint64_t death_generation, death_at_ms;
};

/* What is held against an entity, see store_blame. */
struct cluster_blame {
    store_partition_id partition_id;
    uint8_t kind_len, id_len;
    uint8_t kind[NAME_KIND_BYTES_MAX], id[NAME_ID_BYTES_MAX];
    char why[STORE_WHY_BYTES_MAX + 1], version[STORE_WHY_BYTES_MAX + 1];
    char node[STORE_NAME_BYTES_MAX + 1]; /* whose run was the last that died of it … */
    uint64_t generation;                 /* … and which one */
    uint64_t at_ms;
    uint32_t strikes;
};

struct cluster_layout {
    struct store_layout layout;
    char *kind, *text; /* the memory of those in `layout` */
};

struct cluster_mark {
    uint64_t hash;
    struct store_mark mark;
};

/* Nodes are indexes into cluster.nodes, from which nothing is ever removed; UINT32_MAX: none. */
struct cluster_change {
    uint64_t epoch, at_ms;
    uint32_t node, previous;
    enum store_cause cause;
};

struct cluster_partition {
    uint64_t epoch, generation;
    int64_t hold; /* 0: none; positive: held, and counts the renewals; -1: the hold has ended */
    uint32_t node;
    uint32_t changes_n; /* that there have been; the last ones are kept, as a ring */
    struct cluster_change changes[STORE_HISTORY_MAX];
};

/* One cluster of a database. It exists once a node has registered: partitions_n is not 0 then. */
struct cluster {
    struct cluster *next;
    char name[STORE_NAME_BYTES_MAX + 1];
    char uid[STORE_UID_BYTES + 1];
    struct cluster_partition *partitions;
    uint32_t partitions_n;
    struct cluster_node *nodes;
    uint32_t nodes_n, nodes_max;
    struct rows rows;
    struct tree entries;
    struct stored_indexes indexes;
    struct tables tables;
    struct cluster_blame *blames;
    uint32_t blames_n, blames_max;
    struct cluster_mark *marks;
    size_t marks_n;
    char *kinds_open;               /* NULL: empty; see cluster_kinds */
    struct cluster_layout *layouts; /* in the order of LAYOUTS */
    size_t layouts_n;
    char locked[STORE_NAME_BYTES_MAX + 1]; /* what locked ids begin with, if … */
    bool has_locked;                       /* … there are any */
    uint64_t joins;                        /* the last `joined` that was given */
    uint64_t timeline;                     /* 0 until the first failover */
    bool forgetful;                        /* of the timeline; see store_memory_forget_timeline */
    struct cluster *kept;                  /* what a failover brings back; NULL = nothing */
};

struct database;

/* Returns the database of that name, made if need be, with one more reference. An empty name is a
 * database of one's own. NULL: out of memory. */
struct database *database_open(const char *name);
/* Gives the reference back; the last one frees everything. */
void database_close(struct database *db);
/* Returns the cluster of that name, made if need be; NULL: out of memory. Valid until
 * database_close. */
struct cluster *database_cluster(struct database *db, const char *name);
void database_set_clock(struct database *db, store_memory_clock_cb clock, void *data);

/* Executes one request that store__check_request has passed: sets its outputs and error. */
void database_run(struct database *db, struct cluster *cluster, uint32_t partitions,
                  struct store_request *request);
/* Returns a run's row, if it is active; NULL. With the database's lock held, as those of
 * partitions.c. */
struct cluster_node *cluster_find_run(struct cluster *c, const char *name, uint64_t generation);
struct cluster_node *cluster_find_node(struct cluster *c, const char *name);
bool cluster_is_owned_by(const struct cluster *c, const struct cluster_partition *p,
                         const struct cluster_node *n, uint64_t generation);
/* The fence of SAVE: returns whether that run owns the row's partition at the row's epoch. */
bool cluster_may_write(const struct cluster *c, const struct cluster_node *n, uint64_t generation,
                       const struct store_row *row);
bool cluster_is_locked(const struct cluster *c, const struct store_key *key);
/* Stages the row's changes to collections and indexes, and returns the row as it is to be stored.
 * Returns NULL if it has a gap, or if out of memory. */
struct stored_row *cluster_prepare_row(struct cluster *c, uint64_t now_ms, struct arena *arena,
                                       struct store_row *row, bool rescue);
/* Returns the number of the server, for store_request.server; 0 would mean none. */
static inline uint64_t cluster_server(const struct cluster *c)
{
    return c->timeline + 1;
}
/* Returns the floor of epochs, so that a failover never hands one out twice. */
uint64_t cluster_epoch_floor(const struct cluster *c);
int cluster_fail_fenced(struct store_request *r, const char *name, uint64_t generation);

/* ---- kinds.c ---- */
/* Returns the cluster's list of kinds. */
static inline const char *cluster_kinds(const struct cluster *c)
{
    return c->kinds_open == NULL ? "" : c->kinds_open;
}
/* Each returns 0, or the request's error. */
int stored_kinds_replace(struct cluster *c, struct store_request *r);
int stored_kinds_read(const struct cluster *c, struct store_request *r);
int stored_kinds_add(struct cluster *c, struct store_request *r);
/* Gives a shallow copy of a cluster, with its own `nodes`, its own lists and layouts. Returns false
 * if out of memory; the copy can then still be closed. */
bool stored_kinds_unshare(struct cluster *c);
void stored_kinds_close(struct cluster *c);

/* ---- partitions.c ---- */
int partitions_claim(struct cluster *c, uint64_t now_ms, struct store_request *r);
int partitions_transfer(struct cluster *c, uint64_t now_ms, struct store_request *r);
int partitions_hold(struct cluster *c, struct store_request *r);
int partitions_history(const struct cluster *c, struct store_request *r);

/* ---- transact.c ---- */
int transact_run(struct cluster *c, uint64_t now_ms, struct store_request *r);

/* ---- blames.c ---- */
/* What a death changes: the row of the node, which must be there, and what is held against the
 * entity. False: out of memory, and nothing has changed. */
bool blames_note(struct cluster *c, uint64_t now_ms, struct cluster_node *n,
                 const struct store_death *death);
/* Reads what is held against the keys of a load; 0, or the request's error. */
int blames_load(const struct cluster *c, uint64_t now_ms, struct store_request *r);
int blames_list(const struct cluster *c, uint64_t now_ms, struct store_request *r);
int blames_release(struct cluster *c, struct store_request *r);
/* Forgets what is held against an entity. Returns whether there was anything. */
bool blames_forget(struct cluster *c, const struct store_key *key);

/* ---- marks.c ---- */
/* Both return 0, or the request's error. */
int marks_leave(struct cluster *c, uint64_t now_ms, struct store_request *r);
int marks_load(const struct cluster *c, uint64_t now_ms, struct store_request *r);
/* Returns whether the row's name has a mark at or above its (epoch, version). */
bool marks_cover(const struct cluster *c, uint64_t now_ms, uint64_t secret,
                 const struct store_row *row);

/* ---- recent.c ---- */
int recent_find(const struct cluster *c, uint64_t now_ms, struct store_request *r);

/* ---- wakes.c ---- */
int wakes_find(const struct cluster *c, struct store_request *r);
int wakes_list(const struct cluster *c, struct store_request *r);

/* ---- inventory.c ---- */
int inventory_list(const struct cluster *c, uint64_t now_ms, struct store_request *r);
int inventory_scan(const struct cluster *c, struct store_request *r);
int inventory_purge(struct cluster *c, uint64_t now_ms, struct store_request *r);
int inventory_sweep(struct cluster *c, uint64_t now_ms, struct store_request *r);

/* A cluster with its database's lock held, until database_leave. */
struct entered {
    struct database *db;
    struct cluster *cluster;
    uint64_t now_ms;
};

struct entered database_enter(struct database *db, struct cluster *cluster);
struct entered store_memory__enter(struct store *store);
void database_leave(struct entered in);

/* Locks rows: see store_memory_lock. */
void database_lock(struct database *db, struct cluster *cluster, const char *prefix);
/* Keeps a copy of the cluster's data, in the place of an earlier one. False: out of memory. */
bool database_keep(struct database *db, struct cluster *cluster);
/* Puts that copy in the place of the data, on the next timeline. */
void database_fail_over(struct database *db, struct cluster *cluster);
/* Fails over as database_fail_over does, and lets the data live on, in a cluster of another
 * database that nobody has used. */
void database_depose(struct database *db, struct cluster *cluster, struct database *other,
                     struct cluster *old);
/* Breaks the store: see store_memory_forget_timeline. */
void database_forget_timeline(struct database *db, struct cluster *cluster);
bool database_evict(struct database *db, struct cluster *cluster, const char *name);

#endif

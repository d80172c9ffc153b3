/* Inside the SQLite store: the store itself, its workers, and the operations they execute. */
#ifndef TROUPE_STORAGE_SQLITE_SQLITE_H
#define TROUPE_STORAGE_SQLITE_SQLITE_H

#include "storage/sqlite/connection.h"
#include "storage/sqlite/gate.h"

/* "sqlite:PATH" -> the absolute path, which is the caller's to free. TROUPE_EINVAL or
 * TROUPE_ENOMEM with errmsg. */
int sqlite__parse_url(const char *url, char **path, char errmsg[STORE_ERRMSG_BYTES]);

/* ---- workers ---- */

struct sqlite_store;

struct sqlite_worker {
    struct sqlite_store *owner;
    enum store_role role;
    struct sqlite_connection connection;
    uint64_t told_ns; /* when the log last said that the database is opened anew; 0: never */
    uv_thread_t thread;
    uv_mutex_t lock; /* over what follows */
    uv_cond_t wake;
    struct store_request *head, **tail; /* the caller bounds it by what it submits */
    bool stopping;
    bool tidy;  /* writer: the log is long, write it back to the file */
    bool leave; /* the log has lost its name: close it */
};

int sqlite__worker_start(struct sqlite_worker *w, struct sqlite_store *owner, enum store_role role);
void sqlite__worker_submit(struct sqlite_worker *w, struct store_request *request);
/* Stops the worker, which finishes what it has before it ends. */
void sqlite__worker_stop(struct sqlite_worker *w);
void sqlite__worker_join(struct sqlite_worker *w);

/* ---- the store ---- */

enum {
    LOG_LINES_MAX = 16, /* that wait for the loop; what exceeds it is dropped */
    LOG_BYTES = 512,
};

struct sqlite_log_line {
    enum store_log_level level;
    char text[LOG_BYTES];
};

struct sqlite_store {
    struct store store;
    struct sqlite_config config;
    struct sqlite_gate gate;
    struct sqlite_worker workers[ROLES_N];
    size_t workers_n; /* started */
    void (*log)(void *data, enum store_log_level level, const char *message);
    void *log_data;
    uv_async_t async; /* wakes the loop for what follows */
    uv_mutex_t lock;  /* over what follows */
    struct store_request *done, **done_tail;
    struct sqlite_log_line lines[LOG_LINES_MAX];
    size_t lines_n;
    size_t running; /* workers that have not ended */
    bool closing;   /* the loop's thread only, as is the rest */
    void (*closed)(void *data);
    void *closed_data;
};

/* A worker hands back what it has finished (a list by next, its last element), and says that it
 * ends. */
void sqlite__store_done(struct sqlite_store *s, struct store_request *first,
                        struct store_request *last);
void sqlite__store_ended(struct sqlite_store *s);

/* ---- operations: inside a transaction that the worker has begun; 0 or the request's error ---- */

int sqlite__register(struct sqlite_connection *c, struct store_request *r);
int sqlite__renew(struct sqlite_connection *c, struct store_request *r);
int sqlite__leave(struct sqlite_connection *c, struct store_request *r);
int sqlite__evict(struct sqlite_connection *c, struct store_request *r);
int sqlite__kinds(struct sqlite_connection *c, struct store_request *r);
int sqlite__layouts(struct sqlite_connection *c, struct store_request *r);
int sqlite__add_layouts(struct sqlite_connection *c, struct store_request *r);
/* Reads the cluster's list of kinds into the request's arena. */
int sqlite__list_kinds(struct sqlite_connection *c, struct store_request *r, const char **list);
int sqlite__drain(struct sqlite_connection *c, struct store_request *r);
int sqlite__claim(struct sqlite_connection *c, struct store_request *r);
int sqlite__transfer(struct sqlite_connection *c, struct store_request *r);
int sqlite__hold(struct sqlite_connection *c, struct store_request *r);
int sqlite__owners(struct sqlite_connection *c, struct store_request *r);
int sqlite__history(struct sqlite_connection *c, struct store_request *r);
int sqlite__load(struct sqlite_connection *c, struct store_request *r);
int sqlite__save(struct sqlite_connection *c, struct store_request *r);
int sqlite__transact(struct sqlite_connection *c, struct store_request *r);
int sqlite__recent(struct sqlite_connection *c, struct store_request *r);
int sqlite__blames(struct sqlite_connection *c, struct store_request *r);
int sqlite__release(struct sqlite_connection *c, struct store_request *r);
int sqlite__wakes(struct sqlite_connection *c, struct store_request *r);
int sqlite__planned(struct sqlite_connection *c, struct store_request *r);
int sqlite__list(struct sqlite_connection *c, struct store_request *r);
int sqlite__purge(struct sqlite_connection *c, struct store_request *r);
int sqlite__sweep(struct sqlite_connection *c, struct store_request *r);
int sqlite__entries(struct sqlite_connection *c, struct store_request *r);
int sqlite__reap(struct sqlite_connection *c, struct store_request *r);

/* Parts of these: when the entity of a saved row must wake; what a death changes; what is held
 * against the keys of a load; how the nodes of an owner map have died, which are sorted by name. */
int sqlite__save_wake(struct sqlite_connection *c, struct store_request *r,
                      const struct store_row *row);
int sqlite__note_death(struct sqlite_connection *c, struct store_request *r, const char *node,
                       const struct store_death *death);
int sqlite__load_blames(struct sqlite_connection *c, struct store_request *r);
int sqlite__load_marks(struct sqlite_connection *c, struct store_request *r);
/* Finds out whether a mark keeps a row of a rescue or a transaction out. */
int sqlite__is_marked(struct sqlite_connection *c, struct store_request *r, uint64_t secret,
                      const struct store_row *row, bool *marked);
/* Leaves the mark of a purge that has removed its row. */
int sqlite__leave_mark(struct sqlite_connection *c, struct store_request *r);
int sqlite__read_deaths(struct sqlite_connection *c, struct store_request *r);

/* Stands for `applied` of a dropped collection. Being above every `head`, it always makes a gap. */
#define APPLIED_DROPPED UINT64_MAX
struct section;

int sqlite__find_applied(struct sqlite_connection *c, struct store_request *r,
                         store_partition_id partition_id, uint64_t number, uint64_t *applied);
/* Checks a row that has a section, and sets row->gap. Unless there is a gap or `only_checks`,
 * applies its changes. */
int sqlite__save_collections(struct sqlite_connection *c, struct store_request *r,
                             struct store_row *row, bool only_checks);
/* Drops an entity's collections except those in `keep`, and adds their number to *dropped_n. Both
 * may be NULL. */
int sqlite__drop_collections(struct sqlite_connection *c, struct store_request *r,
                             const struct store_key *key, const struct section *keep,
                             uint32_t *dropped_n);

/* The (epoch, version) at which the store has an entity; zeros if it has not. */
struct sqlite_version {
    bool found;
    uint64_t epoch, version;
};

int sqlite__find_version(struct sqlite_connection *c, struct store_request *r,
                         const struct store_key *key, struct sqlite_version *saved);
/* Writes one row with its wake as SAVE does, behind a fence that the caller has checked. */
int sqlite__save_row(struct sqlite_connection *c, struct store_request *r,
                     const struct store_row *row);
/* Copies the row at which SQL_LOAD_ENTITY stands into the request's arena. */
int sqlite__read_entity(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                        const struct store_key *key, struct store_row *row);
int sqlite__is_active(struct sqlite_connection *c, struct store_request *r, const char *name,
                      uint64_t generation, bool *active);
/* 0 when that run is active; TROUPE_EFENCED, or another error of the request. */
int sqlite__check_active(struct sqlite_connection *c, struct store_request *r, const char *name,
                         uint64_t generation);
/* Wall time in ms: the store's clock, as all its users are on this machine. */
uint64_t sqlite__now_ms(void);
/* The error for a partition row that makes no sense. */
int sqlite__fail_partition(struct sqlite_connection *c, struct store_request *r,
                           store_partition_id partition_id);
/* All nodes at which a statement stands, one after the other; the statement is reset. */
int sqlite__read_nodes(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                       struct store_node **nodes, size_t *nodes_n);

#endif

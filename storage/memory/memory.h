/* The store in memory: for tests, the simulator, and nodes that need not keep anything.
 *
 * "memory:" is a database of its own. "memory:NAME" is shared by all handles that this process
 * opened by that name, until the last of them is closed. Handles may live on different threads.
 *
 * With a loop, requests run in a later turn of the loop. Without one they wait until
 * store_memory_poll runs them, in order. store_close then calls back from the poll that finds the
 * queue empty, and the handle is gone after that poll. */
#ifndef TROUPE_STORAGE_MEMORY_H
#define TROUPE_STORAGE_MEMORY_H

#include "storage/store.h"

/* The store's clock in milliseconds, of the whole database; wall time until it is set. It also
 * makes everything else that the store would draw at random (the cluster's uid) a function of the
 * names, so that a simulation can be repeated. Set it before the first request. */
typedef uint64_t (*store_memory_clock_cb)(void *data);
void store_memory_set_clock(struct store *store, store_memory_clock_cb clock, void *data);

/* What shall go wrong with a request. */
struct store_memory_fault {
    int error;  /* 0: nothing. Otherwise what the request ends with … */
    bool apply; /* … and whether it takes effect all the same (error is TROUPE_EOUTCOME then) */
};

/* Asked for every request of this handle before it runs; NULL: nothing goes wrong. */
typedef struct store_memory_fault (*store_memory_fault_cb)(void *data,
                                                           const struct store_request *request);
void store_memory_set_fault(struct store *store, store_memory_fault_cb fault, void *data);

/* Locks the rows of all entities whose id begins so, for somebody; NULL: of none. Saves go around
 * them at once (store_save); to wait for them first is up to whoever plays the time. */
void store_memory_lock(struct store *store, const char *prefix);

/* Copies the cluster's data as they are now, until fail_over or the next keep: a standby that has
 * come so far. False: out of memory. */
bool store_memory_keep(struct store *store);
/* Lets the standby take over: what was committed since the last keep, which there must have been,
 * is lost, and the timeline grows: to 2 the first time, as the first one is 1 (and reported as 0).
 */
void store_memory_fail_over(struct store *store);

/* Lets the standby take over while the server that is succeeded lives on, as `old`: a handle to
 * another database on which nothing has been done. What that one is asked bears its number. */
void store_memory_depose(struct store *store, struct store *old);

/* Breaks the store, to see that it is noticed: epochs and generations that a failover has lost are
 * handed out again. */
void store_memory_forget_timeline(struct store *store);

/* Marks a node of the handle's cluster as dead, as the eviction by another node would. False when
 * there is no such active node. */
bool store_memory_evict(struct store *store, const char *name);

/* ---- an application's tables (storage/store_tables.h): an entity's rows are its JSON ---- */

/* Puts a map to use, with `in`, `out` or both, at the next revision. Neither: drops it. */
void store_memory_map(struct store *store, const char *kind, bool reads, bool writes);
/* Puts a map to use that has only `out`. Nodes see `source` as its file, which must outlive the
 * store. The SQL is not run. */
void store_memory_map_file(struct store *store, const char *kind, const char *source);
/* Puts a map to use that has `in` and says `-- changes: take`. */
void store_memory_map_taking(struct store *store, const char *kind, bool writes);
/* Writes an entity's rows as the application does; json NULL deletes them. number: of the note; 0:
 * the next one. False: refused, as Troupe keeps the entity. */
bool store_memory_set_rows(struct store *store, const char *kind, const char *id, const char *json,
                           uint64_t number);
/* Returns the version of the entity's state that is kept as a conflict; 0: there is none. */
uint64_t store_memory_conflict(struct store *store, const char *kind, const char *id);
/* Writes rows and their note whoever keeps the entity: the commit of a transaction whose trigger
 * has looked earlier. */
void store_memory_force_rows(struct store *store, const char *kind, const char *id,
                             const char *json, uint64_t number);
/* Returns whether the tables are the entity's keeper. */
bool store_memory_tables_keep(struct store *store, const char *kind, const char *id);
/* Takes or releases the trigger's shared lock on an entity's keeper, as an open transaction does:
 * KEEPER is BUSY until each holder has released it. A failover releases all. */
void store_memory_hold_keeper(struct store *store, const char *kind, const char *id, bool holds);
/* Draws the number of a note, as a transaction does that commits later than others. */
uint64_t store_memory_draw_note(struct store *store);
/* Reads an entity's rows. False: it has none. */
bool store_memory_get_rows(struct store *store, const char *kind, const char *id, char *json,
                           size_t bytes);
void store_memory_truncate(struct store *store, const char *kind);
/* Has `in` fail on, and the tables refuse, the rows of ids that begin so. "": `in` fails whatever
 * it is asked. NULL: nothing fails. */
void store_memory_refuse(struct store *store, const char *prefix);
size_t store_memory_count_notes(struct store *store);

#endif

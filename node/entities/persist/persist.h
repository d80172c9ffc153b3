/* Loads entities from the store and saves them, in batches. Part of entities_impl.h.
 *
 * An entity's outputs (replies, letters and views) wait in its "gate" until the changes they depend
 * on are as safe as their ack level requires. A batch may take several store requests. An entry of
 * a batch is "settled" once the batch has finished with it. */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_PERSIST_H
#define TROUPE_NODE_ENTITIES_PERSIST_PERSIST_H

#include "node/entities/entity.h"

/* ---- batch_size.c: the number of rows per store request ---- */

enum {
    PART_REFUSED_MAX = 8, /* consecutive refused rows before retries back off */
    /* After this many consecutive failures of any type, a single row is suspected, such as a row
     * that crashes the database server every time. */
    PART_FAILURES_MAX = 3,
};

/* Returns whether a save or load failed because the store refused its rows. */
bool batch_size__is_refused(const struct store_request *request);
/* Returns whether a failed request took so long that it may have been too large. */
bool batch_size__was_slow(const struct entities *es, uint64_t sent_ns);
/* Halves *rows for the retry of a failed request, to isolate a bad row. If the request was slow,
 * also lowers *most, the limit for later requests. Returns false if only one row is left. */
bool batch_size__cut(const struct entities *es, uint32_t *rows, uint64_t sent_ns, uint32_t *most);
/* Doubles *most, up to `limit`, if the successful request was quick. */
void batch_size__grow(const struct entities *es, uint64_t sent_ns, uint32_t *most, uint32_t limit);

/* ---- load.c ---- */

struct load_batch {
    struct store_request request;
    struct store_callback callback;
    struct arena arena;
    struct store_key *keys;
    uint64_t *epochs; /* per key: the partition's epoch when the batch was filled */
    struct entity **entities;
    uint32_t keys_n;
    uint32_t done_n;    /* the first done_n keys are settled: started, requeued or refused */
    uint32_t part_n;    /* number of keys in the current request */
    uint32_t from;      /* index of the current request's first key */
    uint32_t refused_n; /* consecutive keys that the store has refused */
    uint64_t sent_ns;
    bool used; /* the batch has unsettled keys */
    bool came; /* the store has answered, but some of the entities are not started yet */
};

/* Allocates the batches. Returns 0 or TROUPE_ENOMEM; call load__close in either case. */
int load__init(struct entities *es);
void load__close(struct entities *es);
/* Sends the load queue to the store, in batches. */
void load__flush(struct entities *es);
uint64_t load__next_ns(const struct entities *es);
bool load__is_out(const struct entities *es);
/* Starts the entities whose rows have arrived, while the node's turn has time left. */
void load__go_on(struct entities *es);
/* Returns whether a background load may be sent: no load is queued or backing off, and a batch
 * stays free for the next call (or all batches are free). */
bool load__has_room(const struct entities *es);
/* Returns the secret for store_mark_hash, by which the store finds purge marks. */
uint64_t load__mark_secret(const struct entities *es);

/* ---- gate.c ---- */

/* Queues the output m in the entity's gate, or releases m at once if the gate is open. */
void save__output(struct entities *es, struct entity *e, struct message *m);
/* Posts a letter that has passed the gate, unless the test kit's hook takes it. */
void gate__post(struct entities *es, const struct entity *e, struct message *m);
/* Releases the outputs that waited for a commit. Call after e->saved has advanced. */
void gate__open(struct entities *es, struct entity *e);
/* Fails the gated outputs that depend on a version above `version`, because those changes are lost.
 * Callers get `status` and `why`; other letters are dropped. */
void save__abort_gate(struct entities *es, struct entity *e, uint64_t version,
                      enum troupe_status status, struct troupe_bytes cause, const char *why);
/* Fails the gated outputs of a crashed entity, except those that the save in flight covers. */
void save__abort_crashed(struct entities *es, struct entity *e);

/* Queues a callback's new view in the gate. The view is published when the gate releases it. */
void view__output(struct entities *es, struct entity *e, struct letter *view);

/* ---- dirty.c: when each change is saved ---- */

/* Records a change: increments the version and queues the entity for a save. durable: outputs must
 * wait for the commit. A change that the trail cannot take also becomes durable. */
void save__changed(struct entities *es, struct entity *e, bool durable);
/* Records a durable change that no callback has made. An absent entity stays absent, and a
 * provisional one stays provisional. */
void save__touch(struct entities *es, struct entity *e);
/* Saves the entity even if it is clean, so that the store checks its base, its keeper
 * (storage/conflicts.h) and its collections (storage/store_entries.h). Outputs wait for that. */
void save__check(struct entities *es, struct entity *e);
/* Closes the gate until the version in memory is committed. The entity must be dirty. */
void save__want_durable(struct entities *es, struct entity *e);
/* Does the same, and queues the entity again even if a reply waits already. */
void save__requeue_durable(struct entities *es, struct entity *e);
/* Makes urgent saves leave in this collect, although its saves have been sent already. */
static inline void save__hurry(struct entities *es)
{
    es->hurried = true;
}
/* Closes the gate until the version in memory is as safe as `ack` requires. */
static inline void save__meet(struct entities *es, struct entity *e, enum troupe_ack ack)
{
    if (ack != TROUPE_ACK_MEMORY && !entity__is_clean(e))
        save__want_durable(es, e);
}
/* Makes a dirty entity's save due now, without closing the gate. */
void save__want_soon(struct entities *es, struct entity *e);
/* Puts a dirty entity at the front of the due queue, without closing the gate. */
void save__want_first(struct entities *es, struct entity *e);
/* Puts a dirty entity into the save queue for its urgency, unless a save is in flight. */
void save__enqueue(struct entities *es, struct entity *e);
/* Moves entities whose persist interval is about to end into the due queue. */
void save__tick(struct entities *es);
/* Returns when e, the head of the kind's dirty list, becomes due for a save. */
uint64_t dirty__due_ns(const struct entities *es, const struct kind *k, const struct entity *e);
/* Returns the low 32 bits of the monotonic clock in ms. */
uint32_t dirty__low_ms(const struct entities *es);

/* ---- save.c: building and sending batches ---- */

struct save_batch {
    struct store_request request;
    struct store_callback callback;
    struct arena arena;      /* captured states */
    struct arena outputs;    /* the store's results */
    struct store_row *rows;  /* each row's `data` points to its entity */
    uint32_t rows_n;         /* rows captured */
    uint32_t done_n;         /* the first done_n rows are settled */
    uint32_t part_n;         /* number of rows in the current request, which starts at done_n */
    bool used;               /* the batch has unsettled rows */
    bool out;                /* a request is in flight */
    bool around;             /* skip locked rows without waiting: see locked.c */
    uint32_t uncertain_n;    /* the first uncertain_n rows were in an attempt of unknown outcome */
    uint32_t failures;       /* consecutive failed requests */
    uint32_t maps_changes_n; /* kinds->maps_changes_n when the request was sent */
    uint64_t sent_ns, retry_ns;
    uint64_t oldest_ns; /* time of the oldest change */
    uint64_t risk_ns;   /* time of the oldest acknowledged change; UINT64_MAX: none */
    uint64_t moved_ns;  /* when the batch began or last made progress */
};

/* Allocates the batches. Returns 0 or TROUPE_ENOMEM; call save__close in either case. */
int save__init(struct entities *es);
void save__close(struct entities *es);
/* Builds the entity's row, copying all mutable data into the arena. Clears e->transient and updates
 * the size estimates. Returns 0, or an error with its reason in `why`. TROUPE_ELIMIT: the state is
 * too large. */
int save__capture(struct entities *es, struct entity *e, struct arena *arena, struct store_row *row,
                  char *why, size_t why_bytes);
/* Resends failed batches whose backoff has ended, and sends due entities in new batches. */
void save__flush(struct entities *es);
uint64_t save__next_ns(const struct entities *es);

/* ---- lag.c; save__durable_wait_ms is in save.c ---- */

/* Returns the age of the oldest unsaved change. */
uint64_t save__lag_ms(const struct entities *es);
/* Returns the longest current wait for a commit: in the durable or locked queue, or in a batch. */
uint64_t save__durable_wait_ms(const struct entities *es);
/* Returns the age of the oldest change that is acknowledged but not saved. */
uint64_t save__loss_ms(const struct entities *es);
/* Returns whether a dirty entity has a change that is acknowledged but not saved. */
bool save__is_at_risk(const struct entity *e);

/* ---- commit.c ---- */

/* Handles the store's answer to a save. `owner` is the struct entities. */
void save__done(void *owner, struct store_request *request);
/* Applies a row that a transaction has committed, as the end of a save does. Never frees `e`. */
void save__committed(struct entities *es, struct entity *e, const struct store_row *committed);
/* Sets b->part_n for the next request: the unsettled rows, up to es->save_batch_size. */
void save__next_part(const struct entities *es, struct save_batch *b);

/* ---- locked.c: rows that another database session has locked; locked__over is in dirty.c ---- */

void locked__init(struct entities *es);
/* Records that a save skipped the entity's locked row. by: the lock's holder, or "" if unknown. */
void locked__found(struct entities *es, struct entity *e, const char *by);
/* Calls locked__over after a successful save. Logs the lock's end if the lock was logged. */
void locked__saved(struct entities *es, struct entity *e);
/* Clears e->locked, if set, and updates the node's count. */
void locked__over(struct entities *es, struct entity *e);
/* Sets or clears e->unwritten, and updates the node's count. */
static inline void entity__mark_unwritten(struct entities *es, struct entity *e, bool unwritten)
{
    es->unwritten_n += (uint32_t)unwritten - e->unwritten;
    e->unwritten = unwritten;
}
/* Returns whether it is time to retry the saves of locked rows. */
bool locked__is_due(const struct entities *es);

/* ---- run/state_version.c: the format version of saved states ---- */

/* Prefixes the serialized dedup window (the last argument) with the state version, in the arena.
 * Returns the window itself for version 0. A length with NULL data means out of memory. */
struct troupe_bytes state_version__seal(struct arena *arena, uint32_t version,
                                        struct troupe_bytes window);
/* Splits the result of state_version__seal into the version and the dedup window (the last
 * argument), which points into `sealed`. Returns 0 or TROUPE_EMALFORMED. */
int state_version__unseal(struct troupe_bytes sealed, uint32_t *version,
                          struct troupe_bytes *window);
/* Upgrades *saved from `version` to the format that the kind's `start` reads. The result lives
 * until ctx is closed. Returns TROUPE_EVERSION if the state is newer than the kind. Any other error
 * is a crash, with the reason in ctx->crash. */
int state_version__upgrade(struct troupe_ctx *ctx, uint32_t version, struct troupe_bytes *saved);
/* Serializes the state into `out`, in the kind's current write_version. Returns 0 or an error. */
int state_version__save(struct troupe_ctx *ctx, struct troupe_buffer *out);

/* ---- warm.c: loading recently used entities before they are called ---- */

/* The state of warming. A query (`look`) asks the store which entities of some partitions were
 * saved recently. These entities are loaded, and then the next query is sent. */
struct warm {
    struct store_slot look;
    bool *wanted; /* per partition: still to be queried */
    uint32_t wanted_n, cursor;

    /* The partitions of the query in flight, or those that the last query did not finish. The next
     * query continues after the key `after`, whose bytes are in after_bytes. */
    store_partition_id partition_ids[WARM_PARTITION_IDS_MAX];
    uint32_t partition_ids_n;
    struct store_key after;
    uint8_t after_bytes[NAME_KIND_BYTES_MAX + NAME_ID_BYTES_MAX];

    const struct store_saved *found; /* the query's result, in look.arena */
    size_t found_n, found_at;        /* found_at: index of the next entry to load */
    uint32_t loading_n;              /* entities in the current load */
    size_t loading_at;               /* index in `found` at which the current load began */
    bool load_failed;                /* the current load must be repeated */
    uint32_t rows_max;               /* row limit of the next query */
    uint64_t begun_ns, loads_ns;
    uint64_t next_ns;    /* earliest time of the next query or load */
    uint64_t entities_n; /* entities loaded since begun_ns */
    bool active;
};

/* Allocates es->warm. Returns 0 or TROUPE_ENOMEM; call warm__close in either case. */
int warm__init(struct entities *es);
void warm__close(struct entities *es);
/* Starts the next query or load, if one is due. */
void warm__tick(struct entities *es);
uint64_t warm__next_ns(const struct entities *es);
/* Returns the number of partitions left to warm. */
uint32_t warm__partitions(const struct entities *es);
/* Accounts for the finished load of an entity with `warm` set. If the row is missing or deleted, or
 * the entity was dropped, clears `warm` and returns false. */
bool warm__loaded(struct entities *es, struct entity *e, const struct store_row *row);
/* Clears `warm` after a failed load, and arranges for the load to be repeated. */
void warm__load_failed(struct entities *es, struct entity *e);
/* Ends warming and discards the remaining work. `why` is logged. */
void warm__end(struct entities *es, const char *why);
/* Delays the next query or load by took_ns, the duration of the last one, within fixed bounds. */
void warm__rest(struct entities *es, uint64_t took_ns);

/* ---- warm_query.c ---- */

void warm__init_look(struct entities *es);
/* Sends the query for the next owned partitions that are still to be warmed, if any. */
void warm__look(struct entities *es);

#endif

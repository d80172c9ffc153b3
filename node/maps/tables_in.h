/* *Table-backed* entities (e->table_backed): their keeper is the application's tables
 * (storage/store_tables.h).
 *
 * If a kind has a map and the store has no live row for an entity, the map's `in` query provides
 * the state. The entity's version stays 0, so the entity is never saved. The state is reread when a
 * *note* (a trigger's change record) reports changed rows, and whenever notes may have been missed.
 * The entity answers late retries from the request ids and receipts in its tombstone.
 *
 * Each kind has two readers: one for first reads and one for rereads. Each reader has a queue
 * (linked by `ready`) and at most one batch in flight. A batch holds keys, not entity pointers. Its
 * result applies to an entity only while e->reading is set; every restart clears that flag. */
#ifndef TROUPE_NODE_MAPS_TABLES_IN_H
#define TROUPE_NODE_MAPS_TABLES_IN_H

#include <stdlib.h>

#include "node/entities/entities_impl.h"
#include "node/maps/maps.h"

struct tables_reader {
    struct store_slot slot;
    uint8_t kind;
    bool again; /* this reader rereads entities that have started */
    struct list queue;
    struct list paused; /* entities whose partition is in doubt or being handed off */
    uint64_t paused_ns; /* when `paused` returns to `queue` */

    /* The current batch, allocated in `names`. */
    struct arena names;
    struct store_key *keys;
    uint64_t *epochs; /* per key: its partition's epoch when the key was added */
    uint32_t keys_n, done_n;
    uint32_t from, window; /* first index and count of the keys in the current request */
    uint32_t keys_max;     /* batch size: see entities/persist/batch_size.c */
    bool came;             /* the store has answered, and some results are not applied yet */
    bool sound;            /* the query has worked in this batch, so a failure is due to rows */
};

struct tables_kind {
    struct tables_reader first, again;
    uint32_t map;       /* map revision for which the entities in memory were checked */
    bool asks;          /* the store must be asked whether the current map has an `in` */
    uint32_t revision;  /* map revision in the store's last answer; 0: none yet */
    bool writes, takes; /* the map has an `out`; the map says `changes: take` */
    uint32_t notes_n;   /* notes being processed: see in_follow.c */
    uint64_t failed_told_ns, refused_told_ns, slow_told_ns;
};

/* The store's tombstone or purge mark of a table-backed entity. Heap-allocated. */
struct tombstone {
    uint64_t version;
    bool stored, marked; /* the store has a tombstone; it has a purge mark */
    bool had_state;      /* see entities/persist/deletion.h */
    struct troupe_bytes window,
        receipts; /* in `data`: see entities/dedup/dedup.h and plans/entity/plans.h */
    uint8_t data[];
};

static inline bool tables_in__knows_map(const struct tables_kind *k)
{
    return k->revision != 0 && !k->asks;
}

struct tables_in {
    struct tables_kind *kinds;
    struct tables_follow *follow;
    struct map_fit *fit;     /* see map_fit.h */
    uint32_t maps_changes_n; /* kinds->maps_changes_n, as last seen */
    bool used;               /* false until a map is first used; there is no work before */
};

/* Returns whether entities of the kind may be table-backed. */
static inline bool tables_in__applies(const struct entities *es, uint8_t kind)
{
    uint32_t map = es->kinds->all[kind].map;
    return map != 0 && map != es->kinds->all[kind].map_without_in;
}

/* Returns whether the partition's entities may receive states from the tables now. */
static inline bool tables_in__stands(const struct entities *es, uint32_t partition_id)
{
    return es->self->phase == RUNTIME_SERVING &&
           (partition__waits(es, partition_id) & input_stopped_by[INPUT_ROWS]) == 0;
}

/* Returns whether a table-backed entity now refuses calls because its rows gave no valid state. */
static inline bool tables_in__has_failed(const struct entities *es, const struct entity *e)
{
    return e->phase == ENTITY_QUARANTINED && maps__peek(e)->rows_error != NULL &&
           es->fx->now.mono_ns < e->extra->quarantined_until_ns;
}

/* Returns whether the entity runs only to validate a state: see tables_in__start_judge. */
static inline bool tables_in__is_judge(const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE && maps__peek(e)->rows_error != NULL;
}

/* ---- tables_in.c: applying the results of reads ---- */

/* Applies the result of a read: starts or updates the entity, or reloads or stops it if its keeper
 * has changed. */
void tables_in__settle(struct entities *es, struct entity *e, const struct store_tables_state *s);
/* Handles a failed query for the entity: calls tables_in__fail, or stops a blank entity that is not
 * table-backed. */
void tables_in__unread(struct entities *es, struct entity *e, const char *why);
/* Drops the entity's state, and briefly refuses its calls with `why`. `unread`: the query failed;
 * false: the state was rejected. */
void tables_in__fail(struct entities *es, struct entity *e, bool unread, const char *why);
/* Queues a reread of all the kind's entities that are table-backed or may have become so. */
void tables_in__reread_all(struct entities *es, uint8_t kind);

/* ---- in_refuse.c ---- */

/* Returns whether Troupe must take the entity (keeper.h) before it runs this accepted message. */
bool tables_in__is_taken_by(const struct entities *es, const struct entity *e,
                            const struct message *m);
/* Returns whether a message in the mailbox may cause Troupe to take the entity. */
bool tables_in__has_taker(const struct entities *es, const struct entity *e);
/* Returns whether the first waiting message of an entity without a state needs an automatic take.
 */
bool tables_in__is_next_taker(const struct entities *es, const struct entity *e);
/* Returns whether the kind's handler may run the message while the entity is table-backed. */
bool tables_in__lets_run(const struct entities *es, const struct entity *e,
                         const struct message *m);
/* Returns why the callback cannot set a reminder, send a message or start a task, or NULL. */
const char *tables_in__why_not_plan(const struct troupe_ctx *ctx);
/* Limits a log line to one per minute. If it may be logged, sets *told_ns and returns true. */
bool tables_in__may_tell(const struct entities *es, uint64_t *told_ns);

/* ---- in_keep.c; both functions return false if out of memory ---- */

/* Stores the loaded tombstone and purge mark in the entity. `row` and `mark` may be NULL. */
bool tables_in__note_tombstone(struct entity *e, const struct store_row *row,
                               const struct store_mark *mark);
/* Stores the rows for a message that will take the entity: see struct fresh_rows. */
bool tables_in__note_fresh(struct entity *e, uint32_t revision, struct troupe_bytes json,
                           struct troupe_bytes saved);

void tables_in__forget_tombstone(struct entity *e);
void tables_in__forget_fresh(struct entity *e);

/* ---- in_read.c: batches ---- */

/* Returns 0 or TROUPE_ENOMEM. Call tables_in__close even after a failure. */
int tables_in__init(struct entities *es);
void tables_in__close(struct entities *es);
/* Queues the entity for a first read if it is loading, else for a reread. `urgent`: at the
 * front. */
void tables_in__want(struct entities *es, struct entity *e, bool urgent);
/* Applies the remaining results of answered reads, as far as the turn's time budget allows. */
void tables_in__go_on(struct entities *es);
uint64_t tables_in__next_ns(const struct entities *es);
bool tables_in__is_out(const struct entities *es);

/* ---- in_follow.c: polling the notes of changed rows ---- */

/* Returns 0 or TROUPE_ENOMEM. Call tables_follow__close even after a failure. */
int tables_follow__init(struct entities *es);
void tables_follow__close(struct entities *es);
void tables_follow__tick(struct entities *es);
uint64_t tables_follow__next_ns(const struct entities *es);
bool tables_follow__is_out(const struct entities *es);

#endif

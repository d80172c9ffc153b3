/* Entities that their tables keep (storage/store_tables.h): they have the mark `tabled`.
 *
 * An entity of a kind with a map, of which the store has no row, is made from what the map's `in`
 * says of it. Its version stays 0, so nothing of it is ever saved. It is read again when a note
 * says that its rows have changed, and whenever notes may have been missed. It knows the request
 * ids and receipts of its tombstone, and answers late retries from those.
 *
 * Each kind has two readers, each with a queue (by `ready`) and one batch under way: for entities
 * that are to start, and for those that have. A batch knows names, not entities. It counts for an
 * entity only while that has the mark `reading`, which every new start clears. */
#ifndef TROUPE_NODE_ENTITIES_TABLES_TABLES_IN_H
#define TROUPE_NODE_ENTITIES_TABLES_TABLES_IN_H

#include <stdlib.h>

#include "node/entities/entities_impl.h"

struct tables_reader {
    struct store_slot slot;
    uint8_t kind;
    bool again; /* for entities that have started */
    struct list queue;
    struct list aside; /* their partitions are in doubt, or on the move */
    uint64_t aside_ns; /* they are looked at again then */

    /* The batch, in `names`. */
    struct arena names;
    struct store_key *keys;
    uint64_t *epochs; /* at which the keys' partitions were ours */
    uint32_t keys_n, done_n;
    uint32_t from, window; /* the keys of the request */
    uint32_t keys_max;     /* of a batch: see persist/batch_size.c */
    bool came;             /* the store has answered, and not all of it is settled */
    bool sound;            /* the query runs without any key: a failure is that of rows */
};

struct tables_kind {
    struct tables_reader first, again;
    uint32_t map;       /* the revision that its entities in memory were checked for */
    uint32_t no_in;     /* a revision that has been found to have no `in` */
    bool asks;          /* nobody knows yet whether the map has one */
    uint32_t revision;  /* of the map by which the store has last answered; 0: it has not */
    bool writes, takes; /* the map has an `out`; the map says `changes: take` */
    uint32_t notes_n;   /* held notes: see in_follow.c */
    uint64_t failed_told_ns, refused_told_ns, plans_told_ns, slow_told_ns;
};

/* The tombstone, or the mark, of an entity that its tables keep. On the heap. */
struct tombstone {
    uint64_t version;
    bool stored, marked;                  /* there is a tombstone; there is a mark */
    struct troupe_bytes window, receipts; /* in data: see dedup.h and plans.h */
    uint8_t data[];
};

static inline bool tables_in__knows_map(const struct tables_kind *k)
{
    return k->revision != 0 && !k->asks;
}

struct tables_in {
    struct tables_kind *kinds;
    struct tables_follow *follow;
    uint32_t maps_changes_n; /* of the kinds, as last seen */
    bool used;               /* there has been a map; else there is nothing to do */
};

/* Returns whether the tables may keep entities of that kind. */
static inline bool tables_in__applies(const struct entities *es, uint8_t kind)
{
    uint32_t map = es->kinds->all[kind].map;
    return map != 0 && map != es->tables_in->kinds[kind].no_in;
}

/* Returns whether entities of the partition may be given states now. */
static inline bool tables_in__stands(const struct entities *es, uint32_t pid)
{
    return es->self->phase == RUNTIME_SERVING &&
           (partition__waits(es, pid) & input_stopped_by[INPUT_ROWS]) == 0;
}

/* Returns whether an entity with the mark refuses calls at present, as its rows make no state. */
static inline bool tables_in__has_failed(const struct entities *es, const struct entity *e)
{
    return e->phase == ENTITY_QUARANTINED && e->extra->rows_error != NULL &&
           es->fx->now.mono_ns < e->extra->quarantined_until_ns;
}

/* Returns whether the entity runs only for the kind to judge a state: see tables_in__start_judge.
 */
static inline bool tables_in__is_judge(const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE && e->extra != NULL && e->extra->rows_error != NULL;
}

/* ---- tables_in.c: what becomes of an entity ---- */

/* Takes an entity whose load has come (row NULL: the store has none) to be read from the tables, or
 * to be purged. False: it starts as ever. */
bool tables_in__takes(struct entities *es, struct entity *e, const struct store_row *row,
                      const struct store_blame *blame, const struct store_mark *mark);
/* Gives an entity that was waiting for it what the tables say. */
void tables_in__settle(struct entities *es, struct entity *e, const struct store_tables_state *s);
/* Leaves an entity without a state for a moment, as the query fails for it. */
void tables_in__unread(struct entities *es, struct entity *e, const char *why);
/* Leaves an entity without a state, for that reason. unread: the query has failed, not the kind. */
void tables_in__fail(struct entities *es, struct entity *e, bool unread, const char *why);
/* Takes the crash of an entity with the mark, if it is that the kind refuses its state. */
bool tables_in__takes_crash(struct entities *es, struct entity *e, const char *why);
/* Starts an entity whose rows make no state as a new one, for an $import that only judges: `troupe
 * map check` tries the mended map so. All other calls are refused as before. False: it does not. */
bool tables_in__start_judge(struct entities *es, struct entity *e, struct message *m);
/* Has all entities of a kind read anew that the tables keep, or may keep now. */
void tables_in__reread_all(struct entities *es, uint8_t kind);
/* Has an entity checked that has come from another node. */
void tables_in__arrived(struct entities *es, struct entity *e);
/* Returns whether an entity with the mark has still to get a state that was asked for. */
bool tables_in__is_behind(const struct entities *es, const struct entity *e);
/* Tells node/topics of an entity, which need not be in memory. */
void tables_in__tell_topic(struct entities *es, uint8_t kind, struct troupe_bytes id,
                           enum topic_method method);

/* ---- in_refuse.c ---- */

/* Refuses a message that an entity with the mark cannot take. Returns whether it did. */
bool tables_in__refuses(struct entities *es, struct entity *e, struct message *m);
/* Returns whether a message that is not refused has to take the entity first: see keeper.h. */
bool tables_in__is_taken_by(const struct entities *es, const struct entity *e,
                            const struct message *m);
/* Returns whether a message in the mailbox may take the entity. */
bool tables_in__has_taker(const struct entities *es, const struct entity *e);
/* Returns whether the handler of one of the kind's own methods may run for the message. */
bool tables_in__lets_run(const struct entities *es, const struct entity *e,
                         const struct message *m);
/* Returns whether a $purge has to wait until it is known who keeps the entity. */
bool tables_in__guards(const struct entities *es, const struct message *m);
/* Takes back what a callback has planned. Returns its outcome as one that saves nothing. */
int tables_in__conclude(struct troupe_ctx *ctx, int outcome);
/* Returns whether the log may tell again what it has told at *told_ns, which is now then. */
bool tables_in__may_tell(const struct entities *es, uint64_t *told_ns);

/* ---- in_keep.c; false: out of memory ---- */

/* Notes what a load has brought; row and mark may be NULL. */
bool tables_in__note_tombstone(struct entity *e, const struct store_row *row,
                               const struct store_mark *mark);
/* Notes the rows for a message that will take the entity: see struct fresh_rows. */
bool tables_in__note_fresh(struct entity *e, uint32_t revision, struct troupe_bytes json,
                           struct troupe_bytes saved);

static inline void tables_in__forget_tombstone(struct entity *e)
{
    if (e->extra == NULL)
        return;
    free(e->extra->tombstone);
    e->extra->tombstone = NULL;
}

static inline void tables_in__forget_fresh(struct entity *e)
{
    if (e->extra == NULL)
        return;
    free(e->extra->fresh);
    e->extra->fresh = NULL;
}

/* ---- in_read.c: batches ---- */

/* TROUPE_ENOMEM; tables_in__close is due all the same. */
int tables_in__init(struct entities *es);
void tables_in__close(struct entities *es);
/* Has an entity read, for the first time or again as its phase says. urgent: before others. */
void tables_in__want(struct entities *es, struct entity *e, bool urgent);
void tables_in__flush(struct entities *es);
/* Goes on with what has come and is not settled yet, as far as there is time. */
void tables_in__go_on(struct entities *es);
uint64_t tables_in__next_ns(const struct entities *es);
bool tables_in__is_out(const struct entities *es);

/* ---- in_follow.c: notes ---- */

/* TROUPE_ENOMEM; tables_follow__close is due all the same. */
int tables_follow__init(struct entities *es);
void tables_follow__close(struct entities *es);
void tables_follow__tick(struct entities *es);
uint64_t tables_follow__next_ns(const struct entities *es);
bool tables_follow__is_out(const struct entities *es);

#endif

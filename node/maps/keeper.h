/* Changes an entity's *keeper*, the side that may write it: Troupe or the application's tables
 * (storage/store_tables.h). Such a *move* is started by the method $keeper, or by a message that
 * would change an entity kept by tables.
 *
 * *Taking* moves an entity to Troupe. The entity restarts from its tables, and its rows are
 * recorded (struct fresh_rows). The kind is offered their state, and the result becomes a store
 * row. The state in memory is then dropped, so that no output can reveal it. The entity waits in
 * phase LOADING for the store's answer, then starts from the new row or from its tables again.
 *
 * *Giving back* moves an entity to its tables, once none of its messages is in flight. The entity
 * stops with a last save, but keeps its state until the store answers, so it can resume after a
 * refusal.
 *
 * Unless a $keeper call sets `discard`, a move loses no data. A take is refused if writing the
 * unchanged state would change the rows, and a give-back if the rows do not yield the state.
 * Unless the call sets `drop_pending`, a give-back is also refused if the entity has plans.
 *
 * In both directions, e->moving is set, and e->io is IO_KEEPER while a move refers to the entity.
 * Calls wait in the mailbox, and a handoff of the partition waits too.
 *
 * An entity is *provisional* while Troupe keeps it without need: it was taken for a message that
 * did not change it, or it is deleted and its map has `changes: take` but no `out`. A provisional
 * entity is given back automatically. */
#ifndef TROUPE_NODE_MAPS_KEEPER_H
#define TROUPE_NODE_MAPS_KEEPER_H

#include "keeper.pb-c.h"
#include "node/entities/entities_impl.h"
#include "node/maps/maps.h"

enum {
    KEEPER_FLIGHTS = 4, /* most store requests in flight */
    /* Idle time after which a provisional entity is given back. */
    PROVISIONAL_IDLE_MS = 50,
    /* Time after its commit at which even a busy provisional entity is given back. */
    PROVISIONAL_MS_MAX = 1000,
};

/* The table rows of an entity that a waiting message will take. Heap-allocated. */
struct fresh_rows {
    uint32_t revision;
    struct troupe_bytes json, saved; /* point into `data`; json.len 0: the entity has no rows */
    uint8_t data[];
};

/* An entity's change of keeper. Heap-allocated. */
struct keeper_move {
    struct list link;
    struct entity *e;  /* NULL: the move was refused, and only the call waits for the reason */
    struct message *m; /* the $keeper call; NULL: none, or its caller has given up */
    struct store_row row;
    struct store_keeper_move to;
    uint32_t revision;
    uint32_t rows_max;       /* most rows in a request with this move; halved after each refusal */
    uint64_t made_ns;        /* when `row` was built from the entity */
    uint64_t doubt_until_ns; /* an attempt of unknown outcome may execute until then; 0: none */
    struct arena arena;      /* for `losses` */
    struct json_losses *losses; /* of a give-back; NULL: no comparison was needed yet */
    uint8_t comparisons;
    uint8_t kind;
    bool to_troupe;
    bool asked;   /* a $keeper call started the move */
    bool visitor; /* the entity was loaded only for this move */
    uint8_t data[];
};

struct keeper_flight {
    struct store_slot slot;
    struct list moves;
    uint8_t kind;
};

struct keepers {
    struct list stopped; /* saved entities that wait to be given back, linked by `ready` */
    struct list queue;   /* moves that wait to be sent */
    struct list again;   /* moves to retry at again_ns */
    uint64_t again_ns;
    uint32_t failures; /* consecutive retry rounds, for the backoff */
    uint32_t window;   /* batch size: rows per request */
    uint32_t moves_n;
    bool may_send; /* a move was queued or a request finished since the last keeper__flush */
    struct keeper_flight flights[KEEPER_FLIGHTS];
    /* Moves refused because the entity's table rows are behind its state. Their calls wait until
     * the request `why` has fetched the reason from the store. */
    struct list refused;
    struct keeper_flight why;
    store_partition_id why_partition_id;
    uint64_t taken_n, given_back_n;
};

/* ---- keeper_call.c: parsing and answering $keeper calls ---- */

/* The request of a $keeper call. */
struct keeper_request {
    Troupe__Rpc__KeeperRequest__Side side; /* UNSPECIFIED if the call is malformed */
    bool discard, drop_pending;
};

struct keeper_request keeper__request(const struct message *m);
/* Answers the call, through the entity's gate unless e is NULL. */
void keeper__reply(struct entities *es, struct entity *e, struct message *m,
                   const Troupe__Rpc__Keeper *reply);
/* Answers like keeper__reply, with only an outcome and a reason. `why` may be NULL. */
void keeper__answer(struct entities *es, struct entity *e, struct message *m,
                    Troupe__Rpc__Keeper__Outcome outcome, const char *why);
/* Refuses a call to give back an entity, because the kind's map has no `out`. */
void keeper__refuse_without_out(struct entities *es, struct message *m);
/* Queues a move for an entity that has no load, save or gated output pending. Copies the bytes of
 * `row` and of `to`. `m` may be NULL. Returns NULL, with nothing
 * changed, if out of memory. */
struct keeper_move *keeper__queue(struct entities *es, struct entity *e, struct message *m,
                                  const struct store_row *row, struct store_keeper_move to);

/* ---- keeper_take.c ---- */

/* Starts taking an active entity from its tables, for message `m`. */
void keeper__take(struct entities *es, struct entity *e, struct message *m);

/* ---- keeper_back.c ---- */

/* Returns, as text for users, which unfinished call, reply or send prevents giving the entity back;
 * NULL if none does. */
const char *keeper__under_way(const struct entity *e);
/* Refuses the call of a give-back that would drop reminders, tasks or messages without being told
 * to. Returns whether it has. */
bool keeper__refuses_pending(struct entities *es, const struct entity *e, struct message *m);
/* Queues the move of an entity that has stopped to be given back. Resumes the entity instead if the
 * move is no longer wanted or possible. */
void keeper__give_back(struct entities *es, struct entity *e);
/* Resumes an entity that had stopped to be given back. */
void keeper__resume(struct entities *es, struct entity *e);
/* Lists the entity's reminders and sends in reply->dropped, in the arena. Returns false if out of
 * memory. */
bool keeper__list_plans(const struct entities *es, const struct entity *e, struct arena *arena,
                        Troupe__Rpc__Keeper *reply);

/* ---- keeper_verify.c ---- */

/* Compares the state of a give-back with `found`, the JSON of its rows. Returns STORE_KEEPER_MOVED
 * if the move is ready to be sent again, or else the reason to end it. */
enum store_keeper_end keeper__verify(struct entities *es, struct keeper_move *mv,
                                     struct troupe_bytes found);
/* Adds what the comparison found to reply->dropped; the lines live as long as the move. Returns
 * false if out of memory. */
bool keeper__list_losses(const struct keeper_move *mv, struct arena *arena,
                         Troupe__Rpc__Keeper *reply);
/* Refuses a message whose move has ended with STORE_KEEPER_DIFFERS. `why` is for a take. */
void keeper__refuse_lossy(struct entities *es, const struct keeper_move *mv, struct message *m,
                          const char *why);

/* ---- keeper_provisional.c ---- */

/* Removes the provisional mark, which is stored as a receipt, from the plans. */
struct plans;
void keeper__unmark(struct plans *p);
/* Brings the provisional mark up to date, before a row or record is made. */
void keeper__update_mark(struct entities *es, struct entity *e);
/* Makes a provisional entity wake soon. Returns whether that has changed *wake. */
bool keeper__limit_wake(const struct entities *es, const struct entity *e, struct store_wake *wake);

/* ---- keeper_end.c: ending a move; each function frees it or adds it to `refused` ---- */

void keeper__moved(struct entities *es, struct keeper_move *mv);
/* Ends a move that has failed and can no longer take effect. `why`, unless NULL, replaces the
 * default text of the BUSY reply, or says why a take would change rows. */
void keeper__not_moved(struct entities *es, struct keeper_move *mv, enum store_keeper_end end,
                       const char *why);
/* Ends a move whose entity was dropped, or whose outcome only a new load can tell. Routes the
 * $keeper call again. */
void keeper__lost(struct entities *es, struct keeper_move *mv);
/* Refuses the $keeper call because the entity's table rows are behind its state. `answer` is NULL
 * if the store gave no reason. */
void keeper__tell_behind(struct entities *es, struct keeper_move *mv,
                         const struct store_behind *answer);

/* ---- keeper_flights.c: store requests ---- */

/* Returns 0 or TROUPE_ENOMEM. Call keeper__close even after a failure. */
int keeper__init(struct entities *es);
void keeper__close(struct entities *es);
void keeper__flush(struct entities *es);
uint64_t keeper__next_ns(const struct entities *es);
bool keeper__is_out(const struct entities *es);

#endif

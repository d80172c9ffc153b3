/* An entity changes its keeper (storage/store_tables.h): by the method $keeper, or as a message
 * needs it to be Troupe's.
 *
 * Taking begins with a new start from the tables, which notes the rows (struct fresh_rows). The
 * kind is offered their state, and what it makes of that becomes a row. Then the entity's memory is
 * dropped, so nothing of that state can leave: it stands in its table as one that is being loaded,
 * until the store has answered. It starts from that row, or from its tables again.
 *
 * Giving back begins when no message of the entity is under way. It stops as any entity does, with
 * a last save, but keeps its memory until the store has answered: after a refusal it goes on.
 *
 * Either way the entity has the mark `moving`, and `loading` as long as a *move* refers to it.
 * Calls wait in its mailbox, and its partition does not come to rest.
 *
 * An entity is *provisional* while Troupe keeps it for nothing: it was taken for a message that has
 * not changed it, or is deleted and its map only takes names. It goes back by itself. */
#ifndef TROUPE_NODE_ENTITIES_TABLES_KEEPER_H
#define TROUPE_NODE_ENTITIES_TABLES_KEEPER_H

#include "keeper.pb-c.h"
#include "node/entities/entities_impl.h"

enum {
    KEEPER_FLIGHTS = 4, /* requests under way */
    PROVISIONAL_IDLE_MS =
        50, /* a provisional entity goes back when nobody has used it for so long */
    PROVISIONAL_MS_MAX = 1000, /* after its commit it goes back in any case */
};

/* The rows of an entity that a waiting message will take; on the heap. */
struct fresh_rows {
    uint32_t revision;
    struct troupe_bytes json, saved; /* in data; json.len 0: it has no rows */
    uint8_t data[];
};

/* An entity on its way to the other keeper; on the heap. */
struct keeper_move {
    struct list link;
    struct entity *e;  /* NULL: it goes on, and only the call waits for a reason */
    struct message *m; /* the call of $keeper; NULL: there is none, or not any more */
    struct store_row row;
    struct store_keeper_move to;
    uint32_t revision;
    uint32_t rows_max;       /* of a request with it: less after each that was refused */
    uint64_t made_ns;        /* the row was taken from memory then */
    uint64_t doubt_until_ns; /* an attempt may still be executed until then; 0: none was in doubt */
    uint8_t kind;
    bool to_troupe;
    bool asked;   /* for a call of $keeper */
    bool visitor; /* the entity has come into memory only for this */
    uint8_t data[];
};

struct keeper_flight {
    struct store_slot slot;
    struct list moves;
    uint8_t kind;
};

struct keepers {
    struct list stopped; /* entities, by `ready`: saved, and to be given back */
    struct list queue;   /* moves to be sent */
    struct list again;   /* moves to be repeated, at again_ns */
    uint64_t again_ns;
    uint32_t failures; /* in a row */
    uint32_t window;   /* rows of one request */
    uint32_t moves_n;
    bool may_send; /* a move has come, or a request is back, since the queue was looked at */
    struct keeper_flight flights[KEEPER_FLIGHTS];
    /* Calls that were refused as rows are behind wait for the store to say why. */
    struct list refused;
    struct keeper_flight why;
    store_pid why_pid;
    uint64_t taken_n, given_back_n;
};

/* ---- keeper_call.c: what $keeper is asked, and answers ---- */

/* Returns to which side a call of $keeper wants its entity; UNSPECIFIED: it is malformed. */
Troupe__Rpc__KeeperRequest__Side keeper__side(const struct message *m, bool *discard);
/* Answers the call, through the entity's gate unless e is NULL. */
void keeper__reply(struct entities *es, struct entity *e, struct message *m,
                   const Troupe__Rpc__Keeper *reply);
/* The same with only an outcome; why may be NULL. */
void keeper__answer(struct entities *es, struct entity *e, struct message *m,
                    Troupe__Rpc__Keeper__Outcome outcome, const char *why);
/* Refuses to give back an entity whose map has no `out`. */
void keeper__refuse_without_out(struct entities *es, struct message *m);
/* Queues a move for an entity that stands still. The bytes of the row and `was` are copied. m may
 * be NULL. Returns NULL if out of memory, and nothing has changed. */
struct keeper_move *keeper__queue(struct entities *es, struct entity *e, struct message *m,
                                  const struct store_row *row, struct troupe_bytes was);

/* ---- keeper_take.c ---- */

/* Takes an active entity that its tables keep, for that message. */
void keeper__take(struct entities *es, struct entity *e, struct message *m);

/* ---- keeper_back.c ---- */

/* Returns for people what the entity waits for, or owes; NULL: nothing is under way. */
const char *keeper__under_way(const struct entity *e);
/* Makes the move of an entity that has stopped to be given back, or lets the entity go on. */
void keeper__give_back(struct entities *es, struct entity *e);
/* Lets an entity go on that has stopped to be given back. */
void keeper__resume(struct entities *es, struct entity *e);
/* Lists in the arena what the entity has planned. False: out of memory. */
bool keeper__list_plans(const struct entities *es, const struct entity *e, struct arena *arena,
                        Troupe__Rpc__Keeper *reply);

/* ---- keeper_provisional.c ---- */

/* Marks the entity's present version as provisional; without memory it stays firm. */
void keeper__loosen(struct entities *es, struct entity *e);
/* Returns whether the entity is provisional, and has nothing under way. */
bool keeper__is_provisional(const struct entities *es, const struct entity *e);
/* Takes the mark out of plans. */
struct plans;
void keeper__unmark(struct plans *p);
/* As planning__write, for a kind with a map: the store is to wake an entity that is provisional. */
int keeper__write_plans(struct entities *es, struct entity *e, struct arena *arena,
                        struct store_row *row);

/* ---- keeper_end.c: the store has answered; each frees the move, or keeps it for a reason ---- */

void keeper__moved(struct entities *es, struct keeper_move *mv);
/* The entity has not moved, and never will by this move. why: for BUSY, instead of the usual. */
void keeper__not_moved(struct entities *es, struct keeper_move *mv, enum store_keeper_end end,
                       const char *why);
/* Only a new load can tell who keeps the entity, or it is gone. The call is made anew. */
void keeper__lost(struct entities *es, struct keeper_move *mv);
/* Refuses the call of an entity whose rows are behind. answer NULL: the store has not said why. */
void keeper__tell_behind(struct entities *es, struct keeper_move *mv,
                         const struct store_behind *answer);

/* ---- keeper_flights.c: requests ---- */

/* TROUPE_ENOMEM; keeper__close is due all the same. */
int keeper__init(struct entities *es);
void keeper__close(struct entities *es);
void keeper__flush(struct entities *es);
uint64_t keeper__next_ns(const struct entities *es);
bool keeper__is_out(const struct entities *es);

#endif

/* Transactions: changes of several entities, on any nodes, in one commit. README.md has the
 * protocol. node/transactions/entity runs the participants; this part coordinates them, asks other
 * nodes, and commits. */
#ifndef TROUPE_NODE_TRANSACTIONS_H
#define TROUPE_NODE_TRANSACTIONS_H

#include "node/routing/routing.h"
#include "node/transactions/entity/locks.h"

enum { TRANSACTION_FLIGHTS = 4 }; /* store requests at a time; one is kept for doubts */
enum { TRANSACTION_LINE_BUCKETS = 1024 };

/* One TRANSACT request. */
struct transaction_flight {
    struct store_slot slot;
    struct transaction_batch **batches; /* by group; in the slot's arena, as are `runs` */
    struct store_run *runs;
};

struct transactions {
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct kinds *kinds;
    struct members *members;
    struct entities *entities;
    struct router *router;
    const struct ownership *ownership;

    bool in_use; /* until this is set, the runtime skips the part */

    /* Private. */
    struct overlap overlap;
    struct list running;  /* transactions that are in no batch and in no line, oldest first */
    struct list waiting;  /* transactions in a line: see admission.c */
    struct list open;     /* batches whose rows are not taken yet, oldest first */
    struct list sealed;   /* batches that wait for a flight, or are in one */
    struct list verdicts; /* for other nodes' participants, to be sent with the next collect */
    struct transaction_flight flights[TRANSACTION_FLIGHTS];
    struct transaction_line *lines[TRANSACTION_LINE_BUCKETS]; /* by the hash of the entity */
    uint64_t next_ns;
    uint64_t review_lines_ns;
    uint64_t loads_ns;      /* when transactions that have stepped aside last began loads */
    uint64_t review_all_ns; /* until then, only the oldest running transactions are reviewed */
    uint32_t clock_lead_ms; /* see age_clock_ms */
    struct transaction_figures figures;
    uint64_t contended_ns;
    char contended[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX];
};

/* Initializes a zeroed struct in which node/runtime/wire.c has set the other parts. */
void transactions_init(struct transactions *ts);
/* Lets entities begin transactions. Call after entities_init. */
void transactions_attach(struct transactions *ts);
/* Frees everything without answering. Call after entities_close and calls_close. */
void transactions_close(struct transactions *ts);

/* Advances the transactions whose participants have news. Call at the end of each step. With
 * `turn_ends`, entities that were waiting for a lock run, too. */
void transactions_go_on(struct transactions *ts, bool turn_ends);
/* Handles time limits and conflicts, and sends commits. Call before entities_collect. */
void transactions_collect(struct transactions *ts);
/* Returns when the next collect has work to do, or UINT64_MAX. */
uint64_t transactions_next_ns(const struct transactions *ts);
/* Returns whether a transaction is unfinished. */
bool transactions_are_busy(const struct transactions *ts);

/* ---- methods of $peer: see proto/peer.proto ---- */

void transactions_prepare(struct transactions *ts, struct message *m);
struct peer_answer transactions_validate(struct transactions *ts,
                                         const Troupe__Peer__Validate *validate);
struct peer_answer transactions_finish(struct transactions *ts, const Troupe__Peer__Finish *finish);

/* ---- for operators ---- */

void transactions_stats(const struct transactions *ts, struct transaction_figures *figures);
/* Returns the entity that last caused a conflict or a timeout within the past minute, or "". */
const char *transactions_contended(const struct transactions *ts);

#endif

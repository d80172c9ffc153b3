/* The logic of a wallet, for both kind.c and script.c. A request names a leg of a transfer, which
 * the handler looks up in the world. The functions here change the state and list the effects. */
#ifndef TROUPE_TOOLS_SIM_WALLETS_MODEL_H
#define TROUPE_TOOLS_SIM_WALLETS_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#include "troupe/bytes.h"

enum wallet_method {
    WALLET_LOOK,
    WALLET_MOVE, /* an ordinary method, which also serves as a participant */
    WALLET_LEAD, /* declared as a transaction */
    WALLET_PAY,  /* the same, but a worker does not declare it */
    WALLET_HEAR, /* the cast of EXTRA_CAST */
    WALLET_METHODS,
};

/* Effects of a step, which a rollback must undo. */
enum wallet_extra {
    EXTRA_TIMER = 1,
    EXTRA_PUT = 2,
    EXTRA_READ = 4, /* of the entry, before any write */
    EXTRA_CAST = 8,
    EXTRA_PUBLISH = 16,
    EXTRA_VIEW = 32,
    EXTRA_STOP = 64,
    WALLET_EXTRAS = 7,
};

enum { WALLET_TIMERS = 4, WALLET_OVERDRAFT = 3000, WALLET_CALLS_MAX = 8 };

#define WALLET_TOPIC   "wallets"
#define WALLET_TABLE   "table"
#define WALLET_KEY     "last"
#define WALLET_REFUSAL "refused by step "

/* All but the balance are the numbers of steps; 0: none. */
struct wallet_state {
    int64_t balance;
    uint32_t head;      /* the last step */
    uint32_t last_move; /* the last step that was part of a transaction */
    uint32_t entry;     /* the value in the table */
    uint32_t timers[WALLET_TIMERS];
    uint32_t unused;
};

struct wallet_request {
    uint32_t transfer, leg, attempt;
    uint32_t cause;  /* the step that has made this request; 0: a client has */
    int64_t carried; /* the balance of a wallet that closes */
};

struct wallet_reply {
    struct wallet_state state;
    uint32_t step, unused;
};

struct wallet_call {
    const char *id, *method;
    struct wallet_request request;
};

enum wallet_outcome {
    WALLET_UNCHANGED,
    WALLET_CHANGED,
    WALLET_DELETED,
    WALLET_REFUSED, /* with ALREADY_EXISTS, and WALLET_REFUSAL followed by the step */
    WALLET_CRASHED,
};

/* A handler's outcome and effects. The step's number is the payload of timers, casts, events and
 * views. */
struct wallet_acts {
    enum wallet_outcome outcome;
    struct wallet_reply reply;
    struct wallet_call also[WALLET_CALLS_MAX];
    uint32_t also_n;
    struct wallet_call send, reminder; /* id NULL: none */
    unsigned extras;                   /* bits of enum wallet_extra */
    uint32_t timer;                    /* the index of EXTRA_TIMER's */
    uint32_t delay_ms;                 /* of the timer and the reminder */
    const char *listener;              /* the wallet that gets the cast */
};

extern const char *const wallet_timer_names[WALLET_TIMERS];

/* An empty state is all zeros. */
struct wallet_state wallet_unpack(struct troupe_bytes saved);
/* Returns whether the wallet subscribes to WALLET_TOPIC. */
bool wallet_listens(const char *id);

/* Runs a leg. A refusal also changes the state, which the transaction must roll back. */
struct wallet_acts wallet_run(struct wallet_state *s, struct troupe_bytes request);

/* These check the input that an effect has caused. */
void wallet_take_timer(const char *id, struct wallet_state *s, const char *name,
                       struct troupe_bytes payload);
void wallet_take_cast(struct troupe_bytes payload);
void wallet_take_event(struct troupe_bytes payload);
/* value: the entry as a decimal number; empty if there is none. */
void wallet_take_entry(const char *id, const struct wallet_state *s, struct troupe_bytes value);

#endif

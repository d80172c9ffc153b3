/* Shared by the files of this folder. */
#ifndef TROUPE_TOOLS_SIM_WALLETS_WALLETS_IMPL_H
#define TROUPE_TOOLS_SIM_WALLETS_WALLETS_IMPL_H

#include "tools/sim/wallets/model.h"
#include "tools/sim/wallets/wallets.h"

enum {
    WALLETS_SOLID = 6, /* the others are fragile: transactions also crash and delete them */
    WALLETS_N = 8,
    WALLET_CLIENTS = 6,
    WALLET_ATTEMPTS_MAX = 64,
};

struct wallet {
    char id[16];
    struct store_key key;
    struct bank *bank;
    uint32_t index;
    uint64_t loaded_ns; /* when a node last read the row */
    bool was_refused;   /* by its tables, for a while */
    /* The row in the store. */
    struct wallet_state stored;
    uint64_t epoch, version, hash;
    uint32_t tips_n;        /* stored steps that no stored step continues or closes */
    uint64_t first_move_ns; /* when a transaction first changed the row; 0: none has */
    /* The latest acknowledged note, and the partition's claims_n before it. */
    struct step *noted;
    uint64_t noted_ns, noted_claims_n;
};

/* The wallets of one era. */
struct bank {
    struct bank *next;
    uint64_t era;
    struct wallet wallets[WALLETS_N];
};

enum transfer_type {
    /* Transactions. The first leg adds the others with `also`, except in TRANSFER_CLIENT. */
    TRANSFER_ALSO,
    TRANSFER_CLIENT, /* $transaction */
    TRANSFER_AUDIT,  /* a $transaction that reads all wallets */
    TRANSFER_REMINDER,
    TRANSFER_SEND,
    /* Ordinary calls, with one leg. */
    TRANSFER_NOTE,
    TRANSFER_LOOK,
    TRANSFER_VIEW,
};

enum leg_action { LEG_MOVE, LEG_CLOSE, LEG_NOTE, LEG_LOOK, LEG_GET };
enum leg_end { LEG_AGREES, LEG_REFUSES, LEG_CRASHES };
enum { LEG_OF_CLIENT = UINT8_MAX };

/* One wallet's part in a transfer. */
struct leg {
    struct wallet *wallet;
    int64_t amount;
    uint8_t action, end;     /* enum leg_action, enum leg_end */
    uint8_t method;          /* enum wallet_method */
    uint8_t parent;          /* the leg that adds this one, or LEG_OF_CLIENT */
    unsigned extras;         /* bits of enum wallet_extra */
    struct transfer *sequel; /* started by this leg's reminder or durable send; or NULL */
    struct step *stored;
};

/* One request id of a client, or one reminder or durable send. */
struct transfer {
    uint32_t number;
    enum transfer_type type;
    struct leg legs[WALLETS_N];
    uint32_t legs_n;
    uint64_t begun_ns;
    uint64_t timeline; /* at the beginning; UINT64_MAX: a failover was in progress */
    struct step *last_step;
    uint32_t runs_n;               /* of the first leg */
    uint64_t unexecuted;           /* bits of the attempts that were answered "not executed" */
    bool refused;                  /* the caller was told so */
    struct transfer *next_changed; /* see struct wallets */
    bool changed;
};

/* One run of a handler. The steps of a wallet form a tree, and its state names one of them. */
struct step {
    uint32_t number;
    struct transfer *transfer;
    struct leg *leg;
    uint32_t attempt;
    uint32_t execution;     /* the first leg's step; 0 if a client has made several calls */
    struct step *cause;     /* the step whose `also` has added this one */
    struct step *parent;    /* the state's head when the handler ran */
    struct step *last_move; /* the state's last_move then */
    struct step *earlier;   /* of the same transfer */
    uint64_t ran_ns;
    /* 0: not yet. */
    uint64_t stored_ns;
    uint64_t outdated_ns; /* a later transaction's step was stored */
    bool continued;       /* by a stored step */
};

struct wallet_client {
    struct world *w;
    uint32_t number;
    struct transfer *transfer; /* in progress, or NULL */
    uint32_t attempts_n;
    uint32_t failed_n; /* attempts without a final answer that no fault explains */
    bool repeats;      /* the transfer has its answer, and is sent once more */
    uint8_t ack;
    uint64_t id, sequence, ticket, give_up_ns, waits_until_ns;
    uint64_t claims_n; /* of the first wallet's partition, when the transfer began */
};

/* An array of pointers whose index is the element's number. Number 0 is NULL. */
struct numbered {
    void **all;
    uint32_t n, room;
};

struct wallets {
    struct bank *banks;
    struct numbered transfers, steps;
    struct transfer *changed; /* written by the current store request */
    struct wallet_client clients[WALLET_CLIENTS];
    uint32_t think_ms, hot_per_mille;
    uint32_t first_number; /* in IDs; drawn, so that the partitions differ from run to run */
    uint64_t calm_ns;      /* when the last phase began; 0: not yet */
    uint64_t steady_ns;    /* no node has started, ended or moved a partition since then */
    uint64_t upheavals;    /* the count of such events */
    bool mapped, rest;
    struct arena scenario, scratch; /* freed at the end of the run, and of each check */
};

/* ---- wallets.c ---- */

/* Returns the world, for callbacks. */
struct world *wallets__world(void);
/* Returns the wallets of an era. */
struct bank *wallets__bank(struct world *w, uint64_t era);
/* Returns NULL for other entities. */
struct wallet *wallets__find(const struct world *w, const struct store_key *key);
/* Allocates a zeroed element, and returns its number in *number. */
void *wallets__add(struct world *w, struct numbered *list, size_t bytes, uint32_t *number);
struct step *wallets__step(const struct world *w, uint32_t number);
/* Return whether a lossy failover may have undone commits of the transfer, or of the wallet. */
bool wallets__excuses_transfer(struct world *w, const struct transfer *t);
bool wallets__excuses_wallet(struct world *w, const struct wallet *wallet);
/* Returns whether the cluster has been calm and unchanged since then. */
bool wallets__is_steady(struct world *w, uint64_t since_ns);

static inline bool leg_writes(const struct leg *leg)
{
    return leg->action < LEG_LOOK;
}

static inline bool transfer_is_transaction(const struct transfer *t)
{
    return t->type < TRANSFER_NOTE;
}

/* ---- transfers.c ---- */

/* Draws what a client does next. */
struct transfer *wallets__draw(struct world *w);
/* Returns a call that reads the wallet. */
struct transfer *wallets__look(struct world *w, struct wallet *wallet);

/* ---- clients.c ---- */

void wallets__start_clients(struct world *w);
/* Lets the client begin a transfer. c->transfer is NULL when it has ended. */
void wallets__begin(struct wallet_client *c, struct transfer *t);

/* ---- stored.c ---- */

bool wallets__is_stored(const struct transfer *t);
/* Fails if `what` reveals a step of a transaction that is not committed. step may be NULL. */
void wallets__check_shown(struct world *w, const struct step *step, const char *what);
/* Returns whether the step has seen every transaction that its wallet had committed by then. */
bool wallets__is_fresh(struct world *w, const struct step *step, uint64_t at_ns);

/* ---- tables.c ---- */

/* Gives the kind a map, if the run has the groups for that. */
void wallets__map(struct world *w);
/* Compares the wallet's balance in the mapped tables with that in its row. */
void wallets__check_tables(struct world *w, const struct wallet *wallet);

/* ---- locks.c ---- */

/* Begins to check the age of each node's oldest lock. */
void wallets__watch_locks(struct world *w, void *unused);
/* Returns whether a node has a lock, or a transaction that waits or is in doubt. */
bool wallets__has_locks(const struct world *w);

#endif

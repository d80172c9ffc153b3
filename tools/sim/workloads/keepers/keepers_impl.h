/* Shared by the parts of keepers.h. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_KEEPERS_KEEPERS_IMPL_H
#define TROUPE_TOOLS_SIM_WORKLOADS_KEEPERS_KEEPERS_IMPL_H

#include "tools/sim/workloads/keepers/keepers.h"
#include "tools/sim/workloads/shelf.h"
#include "tools/sim/world.h"

enum {
    KEEPERS_IN_USE = 4,      /* shelves that are written at a time */
    KEEPERS_WRITES_MAX = 50, /* writes begun on one shelf */
    KEEPERS_WRITERS = 2,
    KEEPERS_CALLERS = 4,
    KEEPERS_OPERATORS = 2,
    KEEPERS_LATE_MAX = 3, /* copies of one asker's attempts on their way */
};

/* The lowest bits of a token tell how it was written. */
enum token_sort { TOKEN_SQL, TOKEN_PUT, TOKEN_JOT, TOKEN_PASS, TOKEN_SORTS };

/* A write that was acknowledged. */
struct debt {
    uint32_t token;
    uint64_t claims_n;     /* TOKEN_JOT: of its partition, when the call began */
    struct record *sender; /* TOKEN_PASS: gets the token back if it is refused */
};

/* A shelf as the judge knows it. */
struct record {
    char id[SHELF_ID_BYTES];
    struct store_key key;
    struct shelf truth;
    bool troupe;         /* keeps it */
    uint64_t changed_ns; /* the keeper did */
    uint32_t floor;      /* tokens in the truth when Troupe last kept it */
    bool in_conflict;
    bool shaken;         /* by a failover */
    bool was_unreadable; /* `in` has been made to fail for it */
    struct shelf parked; /* tokens for which the `sent` handler has been made to fail */
    uint32_t writes;
    uint32_t leaving; /* operators that wait for it to be given back */
    struct debt debts[SHELF_TOKENS_MAX];
    uint32_t debts_n;
};

/* A connection of the old application. */
struct writer {
    struct record *record; /* written by the open transaction; NULL: there is none */
    uint64_t note, timeline;
};

enum ask { ASK_READ, ASK_PUT, ASK_JOT, ASK_PASS, ASK_TAKE, ASK_GIVE_BACK };

struct question {
    struct asker *asker; /* NULL: there is none */
    enum ask ask;
    struct record *record, *to;
    uint32_t token;
    uint64_t sequence;
};

/* A caller or an operator, with one question under way at a time. */
struct asker {
    struct world *w;
    uint32_t number;
    struct question now, late[KEEPERS_LATE_MAX];
    uint64_t ticket, begun_ns, attempt_ns, waits_until_ns;
    uint64_t claims_n; /* of the partition, when the question began */
    uint32_t floor;    /* of the record, when the question began */
    bool was_done;     /* the token was in the truth before this attempt */
    bool agreed;       /* the last question was answered as wanted; a read: with the truth */
};

struct keepers {
    struct record **records; /* by id */
    uint32_t records_n;
    struct record *in_use[KEEPERS_IN_USE];
    struct writer writers[KEEPERS_WRITERS];
    struct asker askers[KEEPERS_CALLERS + KEEPERS_OPERATORS];
    uint32_t tokens;
    uint32_t think_ms; /* of the application */
    bool rest;
};

/* ---- keepers_records.c: the judge ---- */

/* Returns a shelf for one more write. */
struct record *keepers__draw(struct world *w);
uint32_t keepers__token(struct world *w, enum token_sort sort);
/* Returns NULL if the key is no shelf's. */
struct record *keepers__find(const struct world *w, const struct store_key *key);
/* False: the shelf has no rows. */
bool keepers__rows(struct world *w, const struct record *r, struct shelf *rows);
/* Reads keeper and truth anew after a commit, and judges them. */
void keepers__look(struct world *w, struct record *r, const char *who, bool may_move);
void keepers__owe(struct world *w, struct record *r, struct debt debt);
/* Returns an acknowledged token that is missing from the truth, or 0. at_rest: also one that may
 * still be on its way there. */
uint32_t keepers__missing(struct world *w, const struct record *r, bool at_rest);

/* ---- keepers_application.c ---- */

void keepers__start_application(struct world *w);
/* Writes one token in a transaction that takes no time. False: the trigger refuses. */
bool keepers__write(struct world *w, struct record *r);

/* ---- keepers_askers.c ---- */

void keepers__start_askers(struct world *w);
/* Begins a question; a->now.asker is NULL when it is over. */
void keepers__ask(struct asker *a, enum ask ask, struct record *r);

#endif

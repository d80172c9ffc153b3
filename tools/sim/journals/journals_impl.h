/* Shared by the files of this folder. */
#ifndef TROUPE_TOOLS_SIM_JOURNALS_JOURNALS_IMPL_H
#define TROUPE_TOOLS_SIM_JOURNALS_JOURNALS_IMPL_H

#include "tools/sim/journals/journals.h"
#include "tools/sim/journals/model.h"

enum { JOURNALS_N = 24 };

struct journal {
    char id[16];
    struct store_key key;
    bool fragile;     /* clients also crash, delete, import and purge the entity */
    uint64_t applied; /* the sum over its collections, before the current save */
    /* Since the last lossy failover: */
    uint32_t durable[JOURNAL_CLIENTS]; /* the last tokens acknowledged as durable */
};

struct journal_client {
    struct world *w;
    struct journal *journal; /* of the call in progress, or NULL */
    struct journal_request request;
    enum journal_method method;
    uint8_t ack;
    enum { OPERATE_NOT, OPERATE_PURGE, OPERATE_IMPORT } operates; /* instead of calling `method` */
    bool is_served;
    bool shaken; /* a failover may lose the call */
    uint64_t sequence, attempt, give_up_ns, waits_until_ns;
};

struct journals {
    struct journal all[JOURNALS_N];
    struct journal_client clients[JOURNAL_CLIENTS];
    uint64_t age_every_ms;
    struct arena scenario, scratch; /* freed at the end of the run, and of each check */
};

/* Returns the world, for callbacks and wrapped functions. NULL: the run has no journals. */
struct world *journals__world(void);
/* Returns NULL for other entities. */
struct journal *journals__find(const struct world *w, const struct store_key *key);
/* Returns the journal in the run's memory, or NULL. run may be NULL. */
struct entity *journals__entity(const struct run *run, const struct journal *j);
void journals__start_clients(struct world *w);
/* Returns the payload of an $import, valid until the end of the run. */
struct troupe_bytes journals__import_request(struct world *w, uint32_t seed);

/* Returns the store's `applied` of a collection. */
uint64_t journals__applied(struct world *w, uint32_t partition_id, uint64_t number);
/* Checks the stored row against the stored entries and the durable calls, and returns it. */
struct store_row journals__check_row(struct world *w, struct journal *j);
void journals__check_read(const char *id, const struct journal_state *s, struct journal_range range,
                          const struct journal_entry *entries, size_t n);
/* Compares all that the caches know with the state. */
void journals__check_caches(struct troupe_ctx *ctx, const struct journal_state *s);

#endif

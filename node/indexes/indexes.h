/* Answers queries from the store, and keeps live queries current. See README.md. */
#ifndef TROUPE_NODE_INDEXES_H
#define TROUPE_NODE_INDEXES_H

#include "node/access/access.h"
#include "node/store/store.h"

struct indexes {
    /* Set by node/runtime/wire.c. */
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct kinds *kinds;
    struct access *access;
    const struct store_view *view;

    /* Private. */
    struct query_calls *queue;
    struct live_queries *live;
    struct change_feed *feed;
    struct log_trimmer *trimmer;
    struct arena scratch;
    uint64_t sequence; /* orders events that have the same time */
    uint64_t server;
    uint64_t doubted; /* the sequence before which the store's answers are void */
    uint64_t pages_read_n, polls_n;
    bool in_use;
};

/* Returns 0 or TROUPE_ENOMEM. indexes_close is safe in both cases. */
int indexes_init(struct indexes *ix);
/* Frees everything without touching requests. Call it after entities_close. */
void indexes_close(struct indexes *ix);

/* Takes a request's call of $query, and answers it now or later. */
void indexes_query(struct indexes *ix, struct message *m);
/* Refuses a call that is KEPT_FOR_INDEX at its deadline, and says what it has waited for. */
void indexes_expire(struct indexes *ix, struct message *m);

/* Sends the store requests that are due. Call it in each collect, before topics_flush. */
void indexes_flush(struct indexes *ix);
uint64_t indexes_next_ns(const struct indexes *ix);
/* Returns whether a store request is unanswered. */
bool indexes_are_asking(const struct indexes *ix);
void indexes_stats(const struct indexes *ix, struct runtime_stats *stats);

#endif

/* A client's watch of a live query, for the duration of one poll. */
#ifndef TROUPE_NODE_INDEXES_WATCHERS_H
#define TROUPE_NODE_INDEXES_WATCHERS_H

#include "node/indexes/target.h"

enum {
    LIVE_QUERIES_MAX = 10000,    /* distinct ones on a node */
    LIVE_USER_QUERIES_MAX = 256, /* of an end user, or of an anonymous one's address */
};

struct live_watcher {
    /* Set by the owner. The other fields begin as zero. */
    struct query query;
    const struct runtime_request *request;
    uint64_t digest; /* of the page that the client has, or 0 */
    bool is_waiting; /* the client knows that there is no current page */
    void (*wake)(struct live_watcher *w);

    struct live_use *use; /* NULL: not attached to a live query */
    struct list link, joining;
    uint64_t since; /* the page must have been current at this sequence */
};

enum live_news { LIVE_NOTHING, LIVE_PAGE, LIVE_PROBLEM };

struct live_page {
    struct troupe_bytes
        json;        /* followed by a NUL; valid during this collect, until watcher_detach */
    uint64_t digest; /* 1 to 2^62 - 1 */
};

/* Returns what an authorized watcher is to be sent now. `wake` announces new pages. Repeat the
 * check regularly, because nothing announces outages or new code. */
enum live_news watcher_check(struct indexes *ix, struct live_watcher *w, struct live_page *page,
                             struct query_problem *problem);
/* Returns whether an authorized watcher's update only needs to be confirmed, which `wake`
 * announces. A new poll would have to wait again, so the owner should not end this one for other
 * updates. */
bool watcher_is_joining(struct indexes *ix, struct live_watcher *w);
/* Ends the watch. The live query lingers for the client's next poll. */
void watcher_detach(struct indexes *ix, struct live_watcher *w);

#endif

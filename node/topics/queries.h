/* The live queries of a poll. They have no struct topic, no owner and no events: node/indexes has
 * their pages. The token is "DIGEST.0" after a page, and "1.1" while the client knows that it
 * waits. */
#ifndef TROUPE_NODE_TOPICS_QUERIES_H
#define TROUPE_NODE_TOPICS_QUERIES_H

#include "node/indexes/watchers.h"
#include "node/topics/topics_impl.h"

/* Lives in the request's arena. */
struct query_watch {
    struct live_watcher live; /* first: `wake` casts it */
    struct poll *poll;
    char *topic;
    const char *invalid; /* why the topic or the token cannot be parsed, or NULL */
};

/* Sets w->query. Returns false if out of memory. */
bool queries__begin(struct watch *w, const Troupe__Rpc__Watch *request);
/* Fills in the watch's update, and returns whether there is one. Sets *failed if out of memory. */
bool queries__tell(struct topics *ts, const struct watch *w, Troupe__Rpc__News *news, bool *failed);

#endif

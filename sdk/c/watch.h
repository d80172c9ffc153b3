/* Watches from the inside: who waits for news of which topic, and the polls that wait for all of
 * them.
 *
 *   open --> IDLE --a poll takes it--> POLLED --answer--> callbacks --> IDLE …
 *
 * A watch is in one poll at a time, so its news come in order. Polls go where their topics live, as
 * far as that is known: watches are grouped into *lanes*, one for each route. A lane has one long
 * poll with nearly all of its watches. New ones go with short polls beside it, and join it when it
 * comes back.
 *
 * The client's lock guards all of it; callbacks run without. */
#ifndef TROUPE_SDK_C_WATCH_H
#define TROUPE_SDK_C_WATCH_H

#include <pthread.h>

#include "common/base/list.h"
#include "sdk/c/ring_table.h"
#include "topic.pb-c.h"
#include "troupe/client.h"

enum { WATCH_TOKEN_BYTES = 64 };

struct troupe_watch {
    struct troupe_client *client;
    struct list link;          /* in its lane's idle, or alone */
    struct list all;           /* in watching.all */
    struct troupe_watch *next; /* in the same place of a poll */
    troupe_watch_cb callback;
    void *data;
    pthread_t runner; /* of the callback, while `runs` */
    bool runs, polled, closed, over;
    bool untried; /* polled alone, as a node refuses a whole poll for one of its watches */
    uint8_t policy, flags;
    uint64_t missed; /* skipped events that the next delivered event has to report */
    ring_spot spot;
    char token[WATCH_TOKEN_BYTES], view_token[WATCH_TOKEN_BYTES];
    char topic[];
};

struct lane {
    struct list idle;
    uint32_t polls_n;
    uint32_t failures;
    uint64_t retry_ms; /* no poll before */
};

struct watching {
    struct lane *lanes; /* one for each way of split.h; made with the first watch */
    struct list all;
    uint64_t retry_ms; /* when some lane is to try again; UINT64_MAX: not by itself */
    pthread_cond_t callback_over;
};

void watching_init(struct troupe_client *c);
/* Frees the watches that are still open, when no callback can come any more. */
void watching_close(struct troupe_client *c);
/* Sends polls for watches that wait and have none. Without the lock. */
void watching_pump(struct troupe_client *c);

/* Asks the node to answer the poll of a closed watch, which keeps the user present in its topic.
 * If that fails, the poll ends by itself. Without the lock. */
void watching_leave(struct troupe_client *c, const char *topic, const char *token);

/* ---- watch.c, for watch_poll.c ---- */

/* Has the watch wait for the next poll, or frees it if it is closed. Under the lock. */
void watch_rest(struct troupe_watch *w);
/* Calls back, unless the watch is closed or over. Without the lock. */
void watch_tell(struct troupe_watch *w, const struct troupe_news *news);

/* ---- watch_news.c ---- */

/* Tells all watches from w on what the node has said. */
void watch_take_news(struct troupe_watch *w, const Troupe__Rpc__News *news);
/* Ends the watches from w on. */
void watch_end(struct troupe_watch *w, enum troupe_status status, const char *message);

#endif

/* The client from the inside: the states of a subbatch (batch.h) on its way from send to callback.
 *
 *   send --> QUEUED --pump--> FLIGHT --reply--> READING --> DONE; after the last subbatch the
 * callback ^                |                  | |                | lost             | some to be
 * retried
 *              +--- BACKOFF <---+------------------+
 *
 * Out of QUEUED, FLIGHT and BACKOFF the deadline leads to DONE as well, and so does close.
 *
 * Threads: users' threads send; nng's threads hand over replies (one at a time for each route) and
 * say that a link has changed; the client's own thread, the clock, looks after deadlines, retries
 * and the connections. `mu` guards everything; decoding and callbacks run without it. It is taken
 * before a link's lock, never after. */
#ifndef TROUPE_SDK_C_ENGINE_H
#define TROUPE_SDK_C_ENGINE_H

#include <pthread.h>
#include <stdatomic.h>

#include "sdk/c/batch.h"
#include "sdk/c/ids.h"
#include "sdk/c/route.h"
#include "sdk/c/token.h"
#include "sdk/c/watch.h"

enum {
    ANSWER_MARGIN_MS = 100, /* a batch's deadline at the node is this much before ours */
    CLIENT_IN_FLIGHT_DEFAULT = 1024,
    CLIENT_IN_FLIGHT_MAX = 65536,
    CLIENT_QUEUE_DEFAULT = 65536,
    CLIENT_QUEUE_MAX = 1 << 24,
    CLIENT_LINKS_DEFAULT = 64,
    CLIENT_LINKS_MAX = 255, /* the table has a byte for each partition's */
    CLIENT_RETRY_DELAY_MS = 20,
    CLIENT_RETRY_DOUBLINGS = 5, /* up to 32 times the first delay */
    CLIENT_REDIAL_MIN_MS = 100, /* after a whole round of addresses has failed; doubles each time */
    CLIENT_REDIAL_MAX_MS = 2000,       /* the longest of these delays */
    CLIENT_NODE_REDIAL_MAX_MS = 30000, /* the longest for a node that a reply has named */
    CLIENT_FILES_LOOK_MS = 10000,      /* between two looks at certificates */
    CLIENT_TOKEN_LOOK_MS = 1000,       /* between two looks at the token, while calls are made */
    CLIENT_QUIET_MS = 1000,            /* an answer is owed for so long: ask who is there */
    CLIENT_SILENCE_MS = 10000, /* a deadline passed and nothing heard for so long: dial anew */
};

struct troupe_client {
    struct address_list addresses; /* until the seed has them */
    char *addresses_text;          /* as given, for messages */
    uint32_t in_flight_max, queue_max, timeout_ms, retry_delay_ms, links_max;
    struct tls_context *tls; /* NULL: without */
    uint64_t files_read_ms;  /* the clock's: when these were last looked at */
    char *token_file;        /* NULL: none */
    _Atomic uint64_t token_read_ms;
    struct batch_user user; /* of new batches */
    struct ids ids;
    pthread_t clock;
    bool clock_started;
    atomic_bool ring_known; /* there may be something in the ring table */

    pthread_mutex_t mu;
    pthread_cond_t clock_cond; /* on CLOCK_MONOTONIC */
    bool closing;
    bool clock_kicked;
    uint64_t clock_wakes_ms; /* when the clock will look next by itself */

    struct token token;
    uint32_t token_version;    /* grows when another one has been read */
    uint64_t token_refused_ms; /* since when polls are refused for it; 0: they are not */
    struct route *routes;      /* 1 + links_max of them; the seed first */
    size_t routes_n;           /* routes that have been used */
    struct ring_table ring;
    struct list queue;  /* QUEUED for whichever route is ready, next first */
    struct list unsent; /* routes with frames to flush */
    size_t pump_turn;   /* which queue begins */

    struct due_heap due;     /* of QUEUED, FLIGHT, BACKOFF */
    struct subbatch **by_id; /* FLIGHT, by request id; a power of two of places */
    uint32_t by_id_mask, last_id;
    uint32_t in_flight_n;
    size_t queued_n;  /* QUEUED */
    size_t waiting_n; /* QUEUED and BACKOFF */
    uint64_t jitter;  /* state of a small generator */
    struct watching watching;
};

/* ---- with mu held ---- */

void engine_pump(struct troupe_client *client);
void engine_kick_clock(struct troupe_client *client);
/* Has the clock look again at that time at the latest. */
void engine_wake_clock(struct troupe_client *client, uint64_t at_ms);
void engine_enqueue(struct troupe_client *client, struct subbatch *subbatch, bool front);
/* Takes the subbatch out of wherever it is (QUEUED, FLIGHT or BACKOFF); the caller says where it
 * goes. */
void engine_detach(struct troupe_client *client, struct subbatch *subbatch);
/* Puts the calls of todo into BACKOFF. Returns false when the deadline would be over by then. */
bool engine_back_off(struct troupe_client *client, struct subbatch *subbatch, uint64_t now_ms);
/* Draws new ids for all of todo, none of which anybody has executed: see subbatch.ids_from. */
void engine_draw_again(struct troupe_client *client, struct subbatch *subbatch);
/* Lets go of mu, and sends what has been put into links. What is put there while a burst of replies
 * is handed over on this thread leaves at the burst's end, except when it is much. */
void engine_unlock(struct troupe_client *client);

/* ---- without mu ---- */

/* Notes that the subbatch is DONE. If it is the last of its batch, so is that, and the callback
 * comes. */
void engine_deliver(struct subbatch *subbatch);

/* Takes the token that is in the file now, unless that is bad. */
void engine_read_token(struct troupe_client *client);
/* Has engine_read_token done, if the last time was long enough ago. */
void engine_look_at_token(struct troupe_client *client, uint64_t now_ms);

/* Callbacks of a link; `data` is the `struct route`. */
void engine_on_frame(void *data, uint32_t id, struct troupe_bytes body);
void engine_on_burst(void *data);
void engine_on_change(void *data, enum link_state state);

/* ---- the clock ---- */

/* Runs the clock's thread, which ends when closing is set and everything has been answered. */
void *clock_main(void *client);
/* Looks after the routes: dials, reaps, gives up. With mu, which is let go of for the slow parts.
 * Subbatches that are lost for good go to `done`. */
void reconnect_routes(struct troupe_client *client, struct list *done);
/* Returns when reconnect_routes is next due, judging by time alone; UINT64_MAX: never. */
uint64_t reconnect_next_ms(struct troupe_client *client);
/* Ends all routes. Without mu. */
void reconnect_end(struct troupe_client *client);
/* Fails a subbatch whose connection was lost, or which was taken away from its node. */
void reconnect_fail_lost(struct subbatch *subbatch);

/* Sends the calls of a filled batch as they are. Returns as troupe_batch_send. Without the lock. */
int engine_send(struct troupe_batch *batch, uint32_t timeout_ms, troupe_batch_cb callback,
                void *data);

#endif

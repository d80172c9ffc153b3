/* What the gossip files share. */
#ifndef TROUPE_NODE_SHELL_GOSSIP_GOSSIP_IMPL_H
#define TROUPE_NODE_SHELL_GOSSIP_GOSSIP_IMPL_H

#include <nng/nng.h>
#include <pthread.h>
#include <stdbool.h>

#include "common/base/list.h"
#include "common/net/dial.h"
#include "common/tls/slots.h"
#include "common/tls/stream.h"
#include "node/shell/gossip/gossip.h"

enum {
    GOSSIP_HEAD_BYTES = WIRE_LENGTH_BYTES,
    GOSSIP_BUFFER_BYTES = GOSSIP_HEAD_BYTES + GOSSIP_FRAME_BYTES_MAX,
    GOSSIP_TURN_OPS_MAX = 64,    /* finished operations taken per turn of the loop */
    GOSSIP_ACCEPT_REST_MS = 100, /* after an error: no descriptors left, say */
    GOSSIP_STEADY_MS = 1000,     /* a connection that lasted so long ends the backoff */
    GOSSIP_COMPLAIN_MS = 60000,  /* between two log lines */
    GOSSIP_HASH_BUCKETS = 256,
};
/* A frame that is alone in its queue must fit into it. */
_Static_assert((int)GOSSIP_FRAME_BYTES_MAX <= (int)GOSSIP_QUEUE_BYTES_MAX,
               "a frame fits into a queue");
/* An incoming connection ends when it has been silent for so many times the limit after which its
 * dialler gives it up. */
enum { GOSSIP_IN_IDLE_FACTOR = 2 };

/* An operation that nng does for us, one at a time. */
struct gossip_op {
    struct list link; /* inbox or arrived, when it is done and not handled */
    struct gossip *g;
    nng_aio *aio;
    bool busy; /* from its beginning until it is handled */
    void (*done)(struct gossip_op *op);
    void (*here)(struct gossip_op *op); /* before that, on nng's thread: TLS takes time; or NULL */
};

struct gossip_conn;
typedef void (*gossip_conn_cb)(struct gossip_conn *c, int rc);

/* One connection, either way. It exists until it is closed and the last operation is handled. */
struct gossip_conn {
    struct gossip *g;
    struct list link;         /* g->in, g->out or g->dying */
    struct gossip_peer *peer; /* of an outgoing one, until either lets go */
    bool incoming, closing, up;
    struct dial dial; /* of an outgoing one */
    struct tls_stream stream;
    struct gossip_op recv, send; /* dialling is send's as well */
    gossip_conn_cb recv_then, send_then;
    int recv_rc; /* what came of recv */
    size_t received;
    unsigned holds;   /* operations under way or being handled */
    uint8_t *send_at; /* what remains of what is being sent */
    size_t send_left;
    uint32_t send_timeout_ms;
    uint64_t since_ms;               /* incoming: last heard; outgoing: dialled, then up */
    uint64_t accepted_ms, frame_ms;  /* incoming: when the frame in the buffer began */
    struct slot slot;                /* incoming; of an outgoing one only the host counts */
    uint8_t hello[WIRE_HELLO_BYTES]; /* incoming: ours; outgoing: for what never comes */
    bool hello_sent;                 /* incoming: it is on its way */
    uint32_t frames;                 /* in the buffer: being sent */
    size_t body_bytes;               /* of those frames */
    size_t begin, end;               /* received and not taken */
    uint8_t buffer[GOSSIP_BUFFER_BYTES];
};

struct gossip_queued {
    struct list link;
    uint64_t expires_ns;
    size_t len;
    uint8_t bytes[];
};

struct gossip_peer {
    struct list by_use; /* g->peers, unused for longest first */
    struct list by_hash;
    struct gossip_conn *conn;
    struct list queue;
    uint32_t queued_n;
    size_t queued_bytes;
    uint32_t failures; /* in a row */
    uint64_t due_ms;   /* not dialled before */
    uint64_t used_ms;
    char address[GOSSIP_ADDRESS_BYTES];
    char node[TLS_NAME_BYTES]; /* for whom the last frame was; "" = whoever is there */
};

struct gossip {
    uv_loop_t *loop;
    struct gossip_options options;
    struct gossip_stats stats;
    uv_async_t wake;
    uv_timer_t timer;
    uint64_t timer_ms; /* when it fires; 0 = it does not */
    uint64_t dice, complained_ms;
    bool closing, ended;
    int handles_n;
    void (*closed)(void *data);
    void *closed_data;

    nng_stream_listener *listener;
    struct gossip_op accept;
    uint64_t accept_ms; /* when it is tried again; 0 = it is under way */

    struct list in, out, dying;
    struct slots slots; /* of g->in */
    uint32_t conns_n;   /* on all three */
    struct list peers, hash[GOSSIP_HASH_BUCKETS];

    struct list arrived;  /* done, to be handled */
    pthread_mutex_t lock; /* for the inbox, nothing else */
    struct list inbox;    /* done: nng's threads put them here */
};

/* ---- gossip.c ---- */

uint64_t gossip__now_ms(const struct gossip *g);
/* Calls gossip__peers_due and the like at that time or earlier. */
void gossip__wake_at(struct gossip *g, uint64_t at_ms);
/* Makes an operation that ends in `done`, or returns TROUPE_ENOMEM. */
int gossip__op_init(struct gossip_op *op, struct gossip *g, void (*done)(struct gossip_op *));
/* Hands a finished operation over to the loop. Any thread. */
void gossip__op_finished(void *op);
/* Begins the end when all that belongs to nng has gone. */
void gossip__ended(struct gossip *g);
/* Writes a log line, unless there was one a short time ago. c may be NULL. */
void gossip__complain(struct gossip *g, struct gossip_conn *c, const char *why);

/* ---- conn.c ---- */

/* Returns NULL without memory. */
struct gossip_conn *gossip__conn_new(struct gossip *g, bool incoming);
/* Closes the connection, which frees itself. From here on none of its callbacks is called. */
void gossip__conn_close(struct gossip_conn *c);
/* Each of these ends in then(c, 0 or nng's error). A dial that does not begin returns an error, and
 * then is not called. */
int gossip__conn_dial(struct gossip_conn *c, const struct address *to, gossip_conn_cb then);
/* Sends all of it; the time limit is for each bit of progress. */
void gossip__conn_send(struct gossip_conn *c, uint8_t *bytes, size_t len, uint32_t timeout_ms,
                       gossip_conn_cb then);
/* Receives as much as there is (see gossip__conn_received), which can be nothing: then go on.
 * timeout_ms 0: no limit. */
void gossip__conn_recv(struct gossip_conn *c, void *bytes, size_t room, uint32_t timeout_ms,
                       gossip_conn_cb then);
size_t gossip__conn_received(const struct gossip_conn *c);

void gossip__slots_init(struct gossip *g);
/* Takes a slot for an incoming connection, at another's expense if need be. Returns false if it
 * has to go. */
bool gossip__slot_take(struct gossip_conn *c);
bool gossip__host_is_known(struct gossip *g, const uint8_t host[SLOTS_HOST_BYTES]);
/* Notes that a node of ours is at the other end of a connection that we have dialled. */
void gossip__host_met(struct gossip_conn *c);

/* ---- in.c ---- */

void gossip__accept_next(struct gossip *g);
void gossip__accepted(struct gossip_op *op);

/* ---- out.c ---- */

/* Returns whether another node than the peer is has shown its certificate. */
bool gossip__is_another(const struct gossip_conn *c);
/* Closes the connection of a peer that has one. */
void gossip__peer_disconnect(struct gossip *g, struct gossip_peer *p);
/* Sends, dials or waits, whatever the peer's queue needs. Calls nobody back. */
void gossip__peer_go_on(struct gossip *g, struct gossip_peer *p);

/* ---- peer.c ---- */

/* Returns NULL if there is none. */
struct gossip_peer *gossip__peer_find(struct gossip *g, const char *address);
/* Takes the next frame that has not expired off the queue, for the caller to free; NULL: there is
 * none. */
struct gossip_queued *gossip__peer_next(struct gossip *g, struct gossip_peer *p);
/* Puts a frame back at the head of the queue. */
void gossip__peer_unget(struct gossip_peer *p, struct gossip_queued *f);
/* Closes idle peers, and goes on with those whose time has come. */
void gossip__peers_due(struct gossip *g);
void gossip__peers_free(struct gossip *g);

#endif

/* What the listener's files share.
 *
 * A connection is kept by references: one is the receiver's (the chain of receive callbacks, also
 * while it is paused), one the sender's while a send is under way, one each exchange's. With the
 * last one it goes to the reaper, which frees it.
 *
 * Locks, never held together: server.lock (connections, the pool, pauses), conn.mu (what is to be
 * sent), conn.gate. The gate makes "not closed, so begin an operation" one step against closing,
 * for nng 1.5.2 never completes what is begun on a closed stream; it is held over the system call
 * of a send or receive, which is why it is not mu. */
#ifndef TROUPE_NODE_SHELL_RPC_RPC_IMPL_H
#define TROUPE_NODE_SHELL_RPC_RPC_IMPL_H

#include <nng/nng.h>
#include <nng/supplemental/util/platform.h>
#include <pthread.h>
#include <stdatomic.h>

#include "common/base/list.h"
#include "common/net/wire.h"
#include "common/tls/slots.h"
#include "common/tls/stream.h"
#include "node/shell/auth/auth.h"
#include "node/shell/auth/shares.h"
#include "node/shell/auth/throttle.h"
#include "node/shell/rpc/rpc.h"

enum {
    RPC_HEAD_BYTES = WIRE_LENGTH_BYTES,
    RPC_ROUTE_WORDS_MAX = 8,        /* of four bytes: request id, and who passed the request on */
    RPC_IN_BYTES = 64 << 10,        /* of a receive buffer; grows as more comes, shrinks again */
    RPC_OUT_BYTES_MAX = 1 << 20,    /* unsent: beyond that the connection is not read on */
    RPC_OUT_BYTES_TIGHT = 64 << 10, /* the limit while RPC_OUT_SHARE is used up */
    RPC_OUT_SHARE = 32,             /* all connections share 1/32 of memory_max */
    RPC_ARENA_CHUNK_BYTES = 32 << 10,
    RPC_ARENA_BYTES_MAX = 4 * RPC_FRAME_BYTES_MAX, /* of one request: decoded, results, replies */
    RPC_MET_MAX = 512,
    RPC_LEAVE_MS = 5000, /* for the last replies of who is not welcome any more */
    RPC_POOL_WARM = 128, /* idle exchanges that keep their memory */
};

struct rpc_server;

struct rpc_buffer {
    uint8_t *data;
    size_t len, capacity;
    size_t large; /* of it counted in server.memory */
};

struct rpc_conn {
    struct rpc_server *server;
    atomic_uint refs;
    struct tls_stream stream;
    nng_aio *recv_aio, *send_aio;
    pthread_mutex_t gate;
    atomic_bool closed; /* written under gate */

    /* The receiver's. */
    struct {
        uint8_t *data;
        size_t begin, end, capacity;
        nng_time since_ms; /* when the frame began that is not whole yet; 0 = not looked at */
    } in;
    bool answered;        /* our half of the handshake is on its way */
    bool greeted;         /* theirs has come */
    bool sliced;          /* long bursts run in slices: see in.c */
    uint32_t rest_ms;     /* before it is read on, see throttle.c */
    atomic_uint denied_n; /* anonymous calls that policies denied since the last request */
    bool rests;           /* written under gate: the receiver's operation is that rest */
    bool leaves;          /* access was revoked; the connection is closing */
    atomic_bool doubted;  /* see reauth.c */
    nng_time opened_ms;

    char name[ACL_CALLER_BYTES];    /* see rpc__conn_name */
    struct auth_session *session;   /* NULL: no request has been checked yet */
    struct share *connection_share; /* for whom it is counted; NULL: nobody */

    struct slot slot; /* under server.lock */

    /* Under server.lock. */
    struct list link;       /* server.conns */
    struct list pause_link; /* server.paused, when it waits for an exchange of somebody else */
    bool paused;            /* frames wait in the buffer, and nobody receives */
    atomic_bool ended;      /* the client sends no more: close it after the last reply */
    uint32_t in_flight;
    uint32_t reauth_round; /* server.doubts when the last reauthorization was requested */

    /* Under mu. */
    pthread_mutex_t mu;
    struct rpc_buffer out[2]; /* one gathers while the other is being sent */
    int filling;
    bool sending;
    size_t send_from;        /* the sender's */
    nng_time send_since_ms;  /* the sender's: when the first part had left; 0 = not yet */
    atomic_size_t out_bytes; /* in both */
};

/* A request from the frame it came in to the frame that answers it. */
struct rpc_exchange {
    struct runtime_request request; /* .data = this */
    struct rpc_exchange *next;      /* in the pool */
    struct rpc_conn *conn;
    struct arena arena;
    struct rpc_request rpc;
    struct share_calls counted;
    size_t route_bytes;
    uint8_t route[4 * RPC_ROUTE_WORDS_MAX]; /* goes back as it came */
};

struct rpc_server {
    struct core *core; /* NULL: answer_now replies to all requests */
    void (*answer_now)(struct runtime_request *request);
    struct rpc_options options;
    bool ipc; /* frames have a byte more */
    nng_stream_listener *listener;
    nng_aio *accept_aio;
    bool accept_rests;
    int spare_fd; /* the accepting thread's; -1: it is in use */
    nng_aio *tick_aio;
    uint64_t sweep_ms;            /* when idle connections are looked for */
    atomic_uint_least64_t now_ms; /* as of the last tick */
    atomic_bool closing;
    atomic_size_t out_bytes;    /* of all connections */
    struct arena_budget memory; /* of large requests, their results, and replies */

    pthread_mutex_t lock;
    pthread_cond_t gone;               /* a connection was freed */
    struct list conns, paused, doomed; /* doomed: rpc_close is at them */
    struct list dead;                  /* without references, to be freed */
    pthread_cond_t dies;               /* there is one, or the reaper is to end */
    pthread_t reaper;
    bool reaping, reaper_ends;
    uint32_t reauth_round;                      /* how often rpc_reauthorize was called */
    uint32_t conns_n;                           /* connections that are not freed yet */
    struct slots slots;                         /* of those that are not closed */
    uint8_t met[RPC_MET_MAX][SLOTS_HOST_BYTES]; /* where nodes of ours are; the last ones told */
    uint32_t met_n;
    /* When such a line was last written. */
    uint64_t full_told_ms, files_told_ms, refused_told_ms, strangers_told_ms;
    struct throttle refused; /* calls */
    struct throttle failed;  /* proofs */
    struct rpc_exchange *pool;
    uint32_t pool_n, exchanges_n;
};

/* ---- conn.c ---- */

/* Takes the stream over and begins to receive. */
void rpc__conn_open(struct rpc_server *server, nng_stream *stream);
/* Closes the connection: what is under way fails, and the references go one by one. why: for the
 * log; NULL = as expected. */
void rpc__conn_close(struct rpc_conn *c, const char *why);
/* Closes the connection for an error of nng's. tls: what TLS says about it, or NULL. */
void rpc__conn_close_nng(struct rpc_conn *c, const char *doing, int rc, const char *tls);
/* Sends our half of the handshake, as soon as bytes can be sent. For the receiver. */
void rpc__conn_answer(struct rpc_conn *c);
/* Notes that the client sends no more. */
void rpc__conn_ended(struct rpc_conn *c);
/* Returns whether the client sends no more, and has all its replies. Under server.lock. */
bool rpc__conn_is_over(const struct rpc_conn *c);
/* Returns how many ms are left for an operation that began at `since_ms` and has moved `bytes`; 0:
 * it is too slow. */
nng_duration rpc__time_left(const struct rpc_conn *c, nng_time since_ms, size_t bytes);

/* ---- hold.c ---- */

void rpc__conn_ref(struct rpc_conn *c);
void rpc__conn_unref(struct rpc_conn *c);
/* Takes a reference, unless the last one has just gone and the connection is about to leave the
 * list. */
bool rpc__conn_try_ref(struct rpc_conn *c);
/* Returns who the other end has proved to be, as in common/acl/acl.h. For the receiver, once a
 * frame has come. */
const char *rpc__conn_name(struct rpc_conn *c);

/* ---- slots.c ---- */

void rpc__slots_init(struct rpc_server *server);
/* Looks around from now on; tick is the timer's callback. */
void rpc__slots_start(struct rpc_server *server);
void rpc__slots_tick(void *server);
void rpc__slots_close(struct rpc_server *server);
/* Returns how long to wait before accepting, so that a client is not refused merely because the
 * reaper is behind. */
nng_duration rpc__accept_delay(struct rpc_server *server);
/* Takes a slot for the new connection, at another's expense if need be, and puts it on the
 * server's list. Returns false if it has to go. */
bool rpc__slot_take(struct rpc_conn *c);
/* Has the connection give way first when slots are short, until its next frame. */
void rpc__slot_yield(struct rpc_conn *c);
/* Makes up for a descriptor that accepting lacked. Returns when to try again; 0: at once. */
nng_duration rpc__no_descriptor(struct rpc_server *server);
/* Returns whether a new connection may keep its descriptor. */
bool rpc__may_have_spare(struct rpc_server *server, nng_stream *stream);

/* ---- throttle.c ---- */

/* Returns false if the same line was written a moment ago. Under the lock. */
bool rpc__tell_again(uint64_t *told_ms);

/* Counts the calls of the request that authorization has refused, if any. For the receiver. */
void rpc__refused(struct rpc_exchange *e);
/* Notes that the connection has ended before it has proved anything. Returns true if so have many
 * from there, and that has been told. */
bool rpc__failed(struct rpc_conn *c);
/* Makes a connection that has just come wait, if many from there have proved nothing. */
void rpc__come(struct rpc_conn *c);

/* ---- reauth.c ---- */

/* Returns false if the owner of the connection would not be let in any more, and that has been
 * logged. For the receiver. */
bool rpc__is_welcome(struct rpc_conn *c);

/* ---- reaper.c ---- */

/* Returns false if no thread could be started. rpc__reaper_stop must follow in any case. */
bool rpc__reaper_start(struct rpc_server *server);
void rpc__reaper_stop(struct rpc_server *server);
/* Takes a connection that has no references any more. */
void rpc__reaper_take(struct rpc_conn *c);
/* Frees the connection. Not in a callback of its operations. */
void rpc__conn_free(struct rpc_conn *c);

/* ---- in.c ---- */

void rpc__recv_done(void *conn);
/* Takes the frames that are in the buffer, runs the core if wanted, reads on. The receiver's
 * reference is the caller's to give, and another one to keep if it runs the core. */
void rpc__recv_go_on(struct rpc_conn *c, bool run_core);

/* ---- out.c ---- */

void rpc__send_done(void *conn);
/* Returns room for a frame's bytes, to be filled at once; rpc__out_end must follow. NULL: the
 * connection is closed, or closes for want of memory. */
uint8_t *rpc__out_begin(struct rpc_conn *c, size_t bytes, bool large);
void rpc__out_end(struct rpc_conn *c, size_t bytes);
/* Sends what has gathered, unless a send is under way: then its end does. */
void rpc__out_flush(struct rpc_conn *c);

/* ---- exchange.c ---- */

enum rpc_taken {
    RPC_TAKEN,
    RPC_PAUSED, /* no exchange for it now: the receiver's reference waits with the connection */
    RPC_BROKEN,
};

/* Takes a frame's body: route and request. RPC_BROKEN: why is set. What cannot be answered is
 * taken, and dropped. */
enum rpc_taken rpc__exchange_take(struct rpc_conn *c, struct troupe_bytes body, const char **why);
/* Goes on with a connection that was paused until it had sent something, or closes it if it is
 * over. */
void rpc__exchange_resume(struct rpc_conn *c);
void rpc__exchange_pool_free(struct rpc_server *server);

/* Returns whether the client has too many unread replies. Its requests then wait, and further
 * replies count as memory. The allowance shrinks when many clients do not read. */
static inline bool rpc__is_behind(const struct rpc_conn *c)
{
    size_t unsent = atomic_load(&c->out_bytes);
    if (unsent <= RPC_OUT_BYTES_TIGHT)
        return false;
    size_t all = atomic_load(&c->server->out_bytes);
    return unsent > RPC_OUT_BYTES_MAX ||
           (all > RPC_OUT_BYTES_MAX && all > c->server->memory.max / RPC_OUT_SHARE);
}

/* Counts memory of large frames; returns false when that would be too much. */
static inline bool rpc__large_take(struct rpc_server *server, size_t bytes)
{
    return arena_budget_take(&server->memory, bytes);
}

static inline void rpc__large_give(struct rpc_server *server, size_t bytes)
{
    arena_budget_give(&server->memory, bytes);
}

#endif

/* The listener for clients: nng's REP protocol, spoken over nng streams. On the wire it is the same
 * as a REP socket, so any REQ socket can call; docs/reference/wire-protocol.md has the bytes.
 *
 * Why not nng's REP socket: in 1.5.2 a client that goes away with requests under way can block
 * nng's cleaning thread for ever, and from then on every closed connection keeps its descriptor
 * until none is left. (A receive that is begun on a stream that has just been closed is never
 * completed. tcp.c of nng's transport does that; this code does not.) And with a stream, many
 * requests and replies travel per system call.
 *
 * Happy path: bytes arrive on one of nng's threads. Whole frames are decoded there and pushed into
 * the core, usually the same thread steps the core, and the replies of one turn leave together.
 *
 * Failure modes:
 *
 * - No SP handshake, a frame over the limit, or a frame without a request id: the connection is
 *   closed, and a line is logged.
 * - A frame that is no request: the answer is a status for the request as a whole.
 * - A request that has passed through too many devices: dropped.
 * - Too many requests under way, in all or on one connection, or a client that does not read its
 *   replies: the connection is not read until there is room.
 * - TLS that does not come about, or the lack of it (common/tls/stream.h): likewise.
 * - A handshake, that of TLS included, that takes longer than RPC_HELLO_MS, or a frame or replies
 *   that take longer than RPC_STALLED_MS and are slower than RPC_RATE_MIN: the connection is
 *   closed.
 * - A client that has closed its sending side gets its replies.
 *
 * common/tls/slots.h decides which connections get a slot when there are too many. Idle connections
 * are closed. When the process is out of descriptors, a silent connection is closed, and a spare
 * descriptor serves clients on this machine.
 *
 * Files: rpc.c listens and accepts, and slots.c admits connections. conn.c has a connection's life
 * cycle, and hold.c its references. in.c receives, out.c sends, and exchange.c takes a request from
 * its frame to its reply. throttle.c delays clients that are refused repeatedly. reauth.c ends
 * connections whose access was revoked, and reaper.c frees connections. */
#ifndef TROUPE_NODE_SHELL_RPC_RPC_H
#define TROUPE_NODE_SHELL_RPC_RPC_H

#include "node/shell/core/core.h"

enum {
    RPC_ERRMSG_BYTES = 512,
    RPC_ADDRESS_BYTES = 300,
    RPC_HELLO_MS = 5000, /* for the whole handshake */
    RPC_STALLED_MS =
        60000, /* for a frame, or for replies; longer only if they are faster than RPC_RATE_MIN */
    RPC_RATE_MIN = 16 << 10, /* bytes in a second */
};

struct audit;
struct auth;
struct rpc_server;
struct shares;
struct tls_context;

struct rpc_options {
    const char *address;   /* HOST:PORT, [HOST]:PORT or an ipc:// URL */
    uint32_t inflight_max; /* requests with the core at once; one connection gets half of them */
    uint32_t connections_max;
    bool from_peer;      /* whoever calls is another node, see struct runtime_request */
    uint64_t memory_max; /* bytes of large requests and replies under way, and of unread replies */
    uint32_t host_max;   /* connections from one address, this machine excepted; 0 = a quarter */
    uint32_t idle_ms; /* a connection on which nothing happens for so long is closed; 0 = never */
    uint32_t hello_ms, stalled_ms; /* 0 = the above */
    struct tls_context *tls;       /* NULL: without TLS; lives longer than the server */
    struct auth *auth;       /* NULL: everybody may do everything; lives longer than the server */
    struct audit *audit;     /* NULL: nothing is recorded; lives longer than the server */
    struct denials *denials; /* NULL: denials by policies are not throttled */
    struct shares *shares;   /* NULL: no user is limited; lives longer than the server */
    struct port_counts *counts; /* NULL: nothing is counted; lives longer than the server */
};

/* Binds the address, but accepts nobody yet, so that connections wait. bound gets HOST:PORT with
 * the port in use. Errors: TROUPE_EBUSY (address in use), TROUPE_EINVAL, TROUPE_EIO, TROUPE_ENOMEM;
 * errmsg says what to do. */
int rpc_listen(struct rpc_server **server, const struct rpc_options *options,
               char bound[RPC_ADDRESS_BYTES], char errmsg[RPC_ERRMSG_BYTES]);
/* Begins to take requests, for a core that has been initialised. */
void rpc_start(struct rpc_server *server, struct core *core);
/* Begins to take requests without a core or an ACL. answer_now fills in each reply, on any thread.
 */
void rpc_start_without_core(struct rpc_server *server,
                            void (*answer_now)(struct runtime_request *request));
/* Ends connections whose owner would not be let in any more. To be called when certificates,
 * secrets or the ACL have changed. Any thread. */
void rpc_reauthorize(struct rpc_server *server);
/* Records that a node of this cluster is at that address. Connections from there may take the
 * reserved slots (common/tls/slots.h). */
void rpc_met(struct rpc_server *server, const uint8_t *host);
/* Takes finished requests, linked by next, from the core. Any thread. */
void rpc_replies(void *server, struct runtime_request *finished);
/* Returns whether no request is with the core, and every reply has been handed to the system. */
bool rpc_is_quiet(struct rpc_server *server);
/* Closes the connections and waits until nng is done with them. Returns true when the server is
 * freed; false if somebody still uses it after timeout_ms. NULL is fine. */
bool rpc_close(struct rpc_server *server, uint32_t timeout_ms);

#endif

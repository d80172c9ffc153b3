/* How gossip travels: frames of at most GOSSIP_FRAME_BYTES_MAX from node to node. This code does
 * not look into them.
 *
 * A connection is a one-way stream: the side that dials writes, as nng's PUSH protocol, and the
 * other side reads, as PULL. So each node has a listener, and one outgoing connection for each peer
 * that it writes to, kept as long as it is used. The protocol is spoken over nng's streams, as the
 * clients' RPC is (node/shell/rpc/rpc.h says why not over its sockets);
 * docs/internals/cluster-protocols.md has the bytes.
 *
 * Gossip is datagrams: a frame may be lost, a late one is worthless, and nobody may be waited for.
 * Happy path: gossip_send copies the frame into its peer's queue and dials if there is no
 * connection. What has gathered leaves together, without what has expired, and the other side's
 * on_frame gets it.
 *
 * Failure modes:
 *
 * - A peer cannot be reached, does not answer or read, or speaks another protocol: its connection
 *   is given up after a time limit of ours (nng has none for dialling), and its queue drops the
 *   oldest frames. It is dialled again as long as there are frames for it, after a backoff that
 *   doubles. on_evidence reports what happened; the caller draws the conclusions.
 * - Bytes that are no gossip: counted, logged once a minute, and the connection is closed.
 * - Too many peers: those that were unused for longest are forgotten. Too many connections:
 *   conn.c decides whose slot is kept.
 *
 * Threads: all of this belongs to the loop's thread. nng's threads only report which operation is
 * done. A connection has at most one operation of each kind under way, and reads on only when the
 * last frames were taken. So a flood stays in the sender's socket.
 *
 * Files: gossip.c opens, wakes up and closes. conn.c has one connection's operations and the slots.
 * in.c has accepted connections, out.c dialled connections, and peer.c the peers and their
 * queues. */
#ifndef TROUPE_NODE_SHELL_GOSSIP_GOSSIP_H
#define TROUPE_NODE_SHELL_GOSSIP_GOSSIP_H

#include <stdint.h>
#include <uv.h>

#include "proto/gossip.h"
#include "troupe/bytes.h"

enum {
    GOSSIP_ERRMSG_BYTES = 512,
    GOSSIP_ADDRESS_BYTES = 300,
    GOSSIP_QUEUE_FRAMES_MAX = 64, /* the defaults */
    GOSSIP_CONNECT_MS = 1000,
    GOSSIP_BACKOFF_MIN_MS = 100,
    GOSSIP_BACKOFF_MAX_MS = 2000,
    GOSSIP_STALLED_MS = 10000,
    GOSSIP_IDLE_MS = 300000,
    GOSSIP_PEERS_MAX = 1024,
    GOSSIP_INCOMING_MAX = 1024,
    GOSSIP_STRANGERS_MAX = 128, /* of them: who has not brought a whole frame yet */
    GOSSIP_HOST_MAX = 64,       /* from one address; where nodes are known to be, half of all */
    GOSSIP_FIRST_FRAME_MS = 10000,
    GOSSIP_QUEUE_BYTES_MAX = 256 << 10, /* of one peer */
};

struct gossip;
struct tls_context;

/* What was noticed about a peer: one report for each attempt to dial it, and for each connection
 * lost. */
enum gossip_evidence {
    GOSSIP_REFUSED = 1, /* its host is there, and nobody listens */
    GOSSIP_RESET,       /* it closed the connection, or its kernel did */
    GOSSIP_TIMEOUT,     /* no connection or no handshake in time, or it does not read */
    GOSSIP_UNREACHABLE, /* no way to its host */
};

/* 0 = the default, where there is one. */
struct gossip_options {
    const char *address; /* HOST:PORT or [HOST]:PORT to listen on; port 0 = a free one */
    uint32_t queue_frames_max;
    uint32_t connect_timeout_ms; /* for the stream, and once more for the handshake */
    uint32_t backoff_min_ms, backoff_max_ms;
    uint32_t
        stalled_ms;   /* without progress in the middle of a frame, or of an incoming handshake */
    uint32_t idle_ms; /* a peer that nothing is sent to for so long is forgotten */
    uint32_t first_frame_ms; /* an incoming connection has so long for a whole frame */
    uint32_t peers_max, incoming_max;
    uint32_t strangers_max, host_max, known_host_max; /* see common/tls/slots.h */
    struct tls_context *tls; /* NULL: without TLS; lives longer than this */
    void *data;
    /* Gets a frame; both are valid until it returns. speaker: the node whose certificate the other
     * side has shown; NULL: none. May call anything here. */
    void (*on_frame)(void *data, struct troupe_bytes frame, const char *speaker);
    /* Gets what was noticed about a peer. May call anything here; never called from within
     * gossip_send. */
    void (*on_evidence)(void *data, const char *address, enum gossip_evidence what);
    /* Called when a node of this cluster has accepted a connection at that address, which makes the
     * address known (common/tls/slots.h). May be NULL. */
    void (*on_met)(void *data, const uint8_t *host);
};

struct gossip_stats {
    uint64_t frames_in, frames_out; /* out: handed to the system whole */
    uint64_t bytes_in, bytes_out;   /* of their bodies */
    uint64_t dropped;               /* the queue was full, or the peer was forgotten */
    uint64_t expired;
    uint64_t lost;      /* under way when the connection broke */
    uint64_t oversized; /* frames over the limit: each cost its connection */
    uint64_t malformed; /* no SP handshake, no whole frame: each cost its connection */
    uint64_t bad_addresses;
    uint64_t dials, dial_failures; /* a handshake that fails is one */
    uint64_t turned_away;          /* there was no slot, and nobody who could go */
    uint64_t crowded_out;          /* connections that were closed for another */
    uint32_t peers, connections_out, connections_in;
};

/* Takes the address and begins to take frames. bound gets HOST:PORT with the port in use. A host
 * name in o->address is resolved before it returns. Errors: TROUPE_EBUSY (address in use),
 * TROUPE_EINVAL, TROUPE_EIO, TROUPE_ENOMEM; errmsg says what to do. */
int gossip_open(struct gossip **g, uv_loop_t *loop, const struct gossip_options *o,
                char bound[GOSSIP_ADDRESS_BYTES], char errmsg[GOSSIP_ERRMSG_BYTES]);

/* Queues a copy of the frame (at most GOSSIP_FRAME_BYTES_MAX) for the node that listens at
 * HOST:PORT or [HOST]:PORT. If another one shows its certificate there than `node`, it gets
 * nothing; node "": whoever is there. Names of hosts are resolved in the background. Never blocks
 * and never fails: frames that cannot be sent are counted. A frame is not sent after expires_ns
 * (CLOCK_BOOTTIME; 0 = never expires). */
void gossip_send(struct gossip *g, const char *address, const char *node, struct troupe_bytes frame,
                 uint64_t expires_ns);
/* Gives the connection to a peer up, and the next frame dials anew. To be called when the peer does
 * not answer what it was sent: TCP would go on for minutes on a connection whose other end is cut
 * off, and would be slow to notice that it is back. A connection that has only just been made is
 * left alone. */
void gossip_redial(struct gossip *g, const char *address);
/* Drops what is queued for the peer and closes its connection; no evidence follows. */
void gossip_forget(struct gossip *g, const char *address);

/* Ends connections whose other end would not be let in any more. To be called when certificates or
 * secrets have changed. */
void gossip_look_again(struct gossip *g);

void gossip_stats(const struct gossip *g, struct gossip_stats *stats);

/* Ends everything: nothing is sent or handed over from here on. g is freed when closed(data) is
 * called, later and from the loop; closed may be NULL. */
void gossip_close(struct gossip *g, void (*closed)(void *data), void *data);

#endif

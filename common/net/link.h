/* A connection to one node: SP framing (see docs/reference/wire-protocol.md) over an nng stream.
 *
 * Why not an nng REQ socket: its contexts cannot tell a request that never left the machine from
 * one that was lost on the way, resend on their own unless told not to, cost two thread hand-offs
 * per request, and write one request per system call. With a stream this code decides all of that,
 * and many requests and replies travel per system call. Measured with 64 requests of 6.4 KB in
 * flight: 37,000/s instead of 21,000/s, and a quarter less CPU at 64 bytes. A stream works over
 * tcp, ipc and (later) tls alike.
 *
 * Happy path: link_dial → DIALING (dial.h) → UP. Frames are written into a buffer and leave with
 * link_flush. What gathers while a send is under way leaves together with the next one. Received
 * frames are handed to events.frame one by one.
 *
 * Failure modes: a dial that fails, a lost connection, a frame over the limit, and link_break. All
 * of them end in BROKEN, with the reason in link_why. The owner's thread then calls link_reap,
 * which waits until nng is done with the connection, and may dial again.
 *
 * Threads: link_init, dial, reap and close belong to one thread of the owner. The rest may be
 * called from any thread. Events come on nng's threads, without a lock held. */
#ifndef TROUPE_COMMON_NET_LINK_H
#define TROUPE_COMMON_NET_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/net/address.h"
#include "common/tls/session.h"
#include "troupe/bytes.h"

enum {
    LINK_CONNECT_MS = 3000, /* for the connection, and once more for TLS and the greeting */
    LINK_OUT_BYTES_MAX =
        1 << 20,                 /* of frames that wait to be sent; one larger frame may go alone */
    LINK_FLUSH_BYTES = 64 << 10, /* inside a burst: send when that much has gathered */
    LINK_IN_BYTES = 64 << 10, /* of the receive buffer; grows for larger frames and shrinks again */
    LINK_WHY_BYTES = 256,
};

enum link_state { LINK_DOWN, LINK_DIALING, LINK_UP, LINK_BROKEN };

struct link_events {
    /* Gets a reply: its request id and body, valid until the callback returns. */
    void (*frame)(void *data, uint32_t id, struct troupe_bytes body);
    /* Comes when all frames that arrived together have been handed over. What is sent before it
     * returns leaves in one piece. */
    void (*burst)(void *data);
    /* The state has changed: UP (also when there is room for frames again), or BROKEN, and
     * link_reap is due. */
    void (*changed)(void *data, enum link_state state);
    void *data;
};

struct link;

/* Returns 0 or TROUPE_ENOMEM. */
int link_new(struct link **link, const struct link_events *events);
/* Has the next dials use TLS, except over ipc. The context lives longer. NULL: without. */
void link_set_tls(struct link *link, struct tls_context *tls, enum tls_port port);
/* Has the next dials speak to no other node than this one, if a certificate is shown. The name is
 * copied, and cut at TLS_NAME_BYTES; "" = any node, as at first. */
void link_set_node(struct link *link, const char *node);
/* Breaks, reaps, frees; NULL is fine. */
void link_free(struct link *link);

/* DOWN → DIALING. Returns TROUPE_EINVAL or TROUPE_ENOMEM, with the reason in link_why, if it is
 * DOWN still. */
int link_dial(struct link *link, const struct address *address);
/* BROKEN → DOWN, after every callback of this connection has returned. May block for the time such
 * a callback takes. */
void link_reap(struct link *link);
/* Gives the connection up, for a reason; the owner sees BROKEN. Nothing happens when it is DOWN or
 * BROKEN. */
void link_break(struct link *link, const char *why);

/* Breaks the connection if the node there would not be believed with the certificates and secrets
 * that are in force now. For the owner's thread. */
void link_look_again(struct link *link);

enum link_state link_state(struct link *link);
/* Copies why the link broke last; "" when it never did. */
void link_why(struct link *link, char why[LINK_WHY_BYTES]);
/* Returns how many bytes of frames nng has been given on this connection. A frame whose position is
 * not below that never left. Valid until the next dial. */
uint64_t link_sent_bytes(struct link *link);
/* Returns when something was last received, on CLOCK_MONOTONIC; 0 = never. */
uint64_t link_heard_ms(struct link *link);

/* Returns room for the body of a frame with request id `id` (its high bit is set here), to be
 * filled at once and finished by link_frame_end; *position is where the frame begins in the
 * connection's stream. Returns NULL when the link is not UP, has no room just now (events.changed
 * will tell) or no memory. */
uint8_t *link_frame_begin(struct link *link, uint32_t id, size_t body_bytes, uint64_t *position);
void link_frame_end(struct link *link);
/* Sends what has gathered. Inside a burst on this thread it leaves at the burst's end. */
void link_flush(struct link *link);

#endif

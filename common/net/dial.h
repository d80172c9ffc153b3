/* A connection that this side dials, for the client, the requests between nodes, and gossip: the
 * name is resolved, the stream made, TLS comes about if it is wanted, and both sides send eight
 * bytes that name their protocol (docs/reference/wire-protocol.md). What travels afterwards is the
 * owner's: link.h has frames with ids both ways, node/shell/gossip/gossip.h frames without, one
 * way.
 *
 * Failure modes: done gets nng's error. NNG_EPROTO is somebody who speaks another protocol,
 * NNG_EPEERAUTH somebody who is not believed; `why` has a text for these, and is "" for the others.
 * While some nodes speak TLS and others do not yet (TLS_ACCEPT), one without it is dialled once
 * more, at once, without it.
 *
 * Threads: dial_send and dial_recv may be called from any thread, the rest belongs to the owner's.
 * done comes on one of nng's, exactly once for each dial that has begun. */
#ifndef TROUPE_COMMON_NET_DIAL_H
#define TROUPE_COMMON_NET_DIAL_H

#include <pthread.h>

#include "common/net/address.h"
#include "common/net/wire.h"
#include "common/tls/stream.h"

enum { DIAL_WHY_BYTES = 256, DIAL_AIOS = 3 };

struct dial_options {
    struct tls_context *tls; /* lives longer than the dial; NULL: without TLS, as over ipc */
    enum tls_port port;
    const char *node; /* valid until done: another node that shows its certificate is not spoken to;
                         "": any node is */
    enum wire_protocol ours, theirs;
    uint32_t timeout_ms; /* for the stream, and once more for TLS and the eight bytes */
    void (*done)(void *data, int rc);
    void *data;
};

struct dial {
    pthread_mutex_t mu; /* held while an operation begins: nng 1.5.2 never completes one that is
                           begun on a closed stream */
    bool closed;        /* under mu */
    uint32_t number;    /* of dials that have been closed; under mu */
    bool running;       /* the dial has not reached its last callback; under mu */
    pthread_cond_t ended;
    bool interrupted; /* the dialer's operation timed out or was cancelled */
    struct dial_options options;
    nng_stream_dialer *dialer;
    nng_aio *aios[DIAL_AIOS];        /* for the dialer, and for each stream */
    struct tls_stream stream, first; /* first: with TLS, to a node without it */
    bool plain, greets;              /* greets: the operation is a send */
    uint64_t since_ms;               /* when the stream was made */
    uint8_t ours[WIRE_HELLO_BYTES], theirs[WIRE_HELLO_BYTES];
    size_t sent, got;
    int rc; /* what done was told */
    char why[DIAL_WHY_BYTES];
};

void dial_init(struct dial *d);
/* Returns 0, or nng's error, and then done does not come. The address may go afterwards. */
int dial_begin(struct dial *d, const struct address *to, const struct dial_options *options);
/* Ends every operation on the stream, and hurries done. */
void dial_close(struct dial *d);
/* Closes, waits until done has returned, and frees all but `why`; another dial may begin. The
 * owner's operations must have ended. */
void dial_end(struct dial *d);

/* Begin an operation of the owner's, unless the stream is closed, or not that of this number. */
void dial_send(struct dial *d, uint32_t number, nng_aio *aio, void *bytes, size_t len);
void dial_recv(struct dial *d, nng_aio *aio, void *to, size_t room);

#endif

/* What link.c and link_in.c share. */
#ifndef TROUPE_COMMON_NET_LINK_IMPL_H
#define TROUPE_COMMON_NET_LINK_IMPL_H

#include <nng/nng.h>
#include <pthread.h>

#include "common/net/dial.h"
#include "common/net/link.h"

enum { LINK_ID_BYTES = 4 };

#define LINK_ID_BIT                                                                                \
    UINT32_C(0x80000000) /* SP: the last word of the header has its high bit set                   \
                          */

struct link_buffer {
    uint8_t *data;
    size_t len, capacity;
};

struct link {
    struct link_events events;
    pthread_mutex_t mu;
    struct dial dial;
    nng_aio *send_aio, *recv_aio;

    /* Under mu. */
    enum link_state state;
    char why[LINK_WHY_BYTES];
    bool ipc;
    struct link_buffer out[2]; /* one gathers while the other is being sent */
    int filling;
    bool sending, starved;
    size_t frame_bytes; /* between frame_begin and frame_end */
    uint64_t queued_bytes, sent_bytes, heard_ms;

    /* The owner's thread. */
    struct tls_context *tls;
    enum tls_port port;
    char node[TLS_NAME_BYTES]; /* that is meant; "" = any */

    /* Of who sends: link_flush while it starts, then the send callback. */
    size_t send_from;
    uint32_t send_connection;
    /* The receive callback's. */
    struct {
        uint8_t *data;
        size_t begin, end, capacity;
    } in;
};

/* Non-NULL on a thread that is handing over frames of this link. */
extern _Thread_local struct link *link__burst;

void link__send_done(void *arg);
void link__recv_done(void *arg);
void link__recv_start(struct link *l);
/* Breaks the link for an error of nng's. tls: what TLS says about it, or NULL. */
void link__break_nng(struct link *l, const char *doing, int rv, const char *tls);

#endif

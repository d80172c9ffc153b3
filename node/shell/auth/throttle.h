/* How much patience the node has with addresses from which comes what it has to refuse: calls that
 * the ACL does not allow, connections that do not prove who they are.
 *
 * Each address has a bucket of tokens. A refusal takes one, THROTTLE_PER_S come back each second,
 * and when there are none, who was refused has to wait. Many people can be behind one address, so
 * what follows is for the one who was refused, as far as that is known: see rpc/throttle.c.
 *
 * A table has room for THROTTLE_ADDRESSES. When more are refused, those who were refused least are
 * forgotten first. Not thread safe. */
#ifndef TROUPE_NODE_SHELL_AUTH_THROTTLE_H
#define TROUPE_NODE_SHELL_AUTH_THROTTLE_H

#include "common/tls/slots.h"

enum {
    THROTTLE_BURST = 200, /* refusals without a consequence, for who had none for a while */
    THROTTLE_PER_S = 20,
    THROTTLE_WAIT_MS_MAX = 2000,
    THROTTLE_ADDRESSES = 512,
};

struct throttle_entry {
    uint8_t host[SLOTS_HOST_BYTES];
    uint64_t full_ms; /* when its bucket is full again */
};

/* The refusals of all addresses. Zeros: nobody was refused yet. */
struct throttle {
    struct throttle_entry entries[THROTTLE_ADDRESSES];
};

/* Counts refusals against the address. Returns for how many ms the caller has to wait. */
uint32_t throttle_spend(struct throttle *p, const uint8_t host[SLOTS_HOST_BYTES], uint32_t refusals,
                        uint64_t now_ms);
/* Returns for how many ms somebody from there has to wait now. */
uint32_t throttle_wait(const struct throttle *p, const uint8_t host[SLOTS_HOST_BYTES],
                       uint64_t now_ms);

#endif

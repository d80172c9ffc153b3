/* Slots for connections, when more want one than there are. All ports share these rules.
 *
 * A connection that has not brought a whole frame yet is a *stranger*. Strangers have only a part
 * of the slots, and the oldest stranger is closed for the next one, without a time of grace. So
 * nobody can hold a slot by saying nothing, and everybody who comes with a frame gets in.
 *
 * A connection that has brought a frame is a *speaker*, and keeps its slot. Only when all slots
 * are taken does a newcomer replace a speaker: one that was silent for a while and has nothing
 * under way, and if possible one from an address that is not known.
 *
 * No address may have more than a part of the slots. A known address (this machine, or that of a
 * node of the cluster) may have more, and some slots are kept for known addresses.
 *
 * On the HTTP port, a connection is a stranger again as soon as its request is answered. Not thread
 * safe. */
#ifndef TROUPE_COMMON_TLS_SLOTS_H
#define TROUPE_COMMON_TLS_SLOTS_H

#include <nng/nng.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/list.h"

enum {
    SLOTS_HOST_BYTES = 16, /* an IPv6 address, or a mapped IPv4 one; zeros: not told */
    SLOTS_SPARED_MS = 1000,
    SLOTS_BUCKETS = 1024,
    SLOTS_TEXT_BYTES = 46, /* of an address, as INET6_ADDRSTRLEN */
};

struct slot {
    struct list link;    /* strangers or speakers */
    struct list by_host; /* a bucket */
    uint8_t host[SLOTS_HOST_BYTES];
    bool known, spoke;
    atomic_uint_least64_t since_ms; /* last heard; the owner may set it at any time */
};

struct slots_limits {
    uint32_t max;
    uint32_t kept; /* of max, for known addresses only */
    uint32_t strangers_max, host_max, known_host_max;
    uint32_t spared_ms; /* a speaker that was heard so recently keeps its slot */
};

struct slots {
    struct slots_limits limits;
    /* Whether the connection has something under way; NULL = never. */
    bool (*is_busy)(const struct slot *p);
    uint32_t n, strangers_n;
    struct list strangers, speakers; /* oldest first */
    struct list hosts[SLOTS_BUCKETS];
};

enum slots_room {
    SLOTS_ROOM,
    SLOTS_ROOM_IF, /* there is room if the victim is closed */
    SLOTS_FULL,
};

void slots_init(struct slots *ps, const struct slots_limits *limits,
                bool (*is_busy)(const struct slot *p));
/* Returns whether there is room for one more connection from this host. */
enum slots_room slots_ask(const struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES], bool known,
                          uint64_t now_ms, struct slot **victim);
/* Returns the connection to close when room is needed for another reason (no descriptors); NULL:
 * none. */
struct slot *slots_victim(const struct slots *ps, uint64_t now_ms);
/* Takes a slot for a stranger, whose host and known are set. */
void slots_take(struct slots *ps, struct slot *p, uint64_t now_ms);
/* Notes that the connection has brought a frame. Harmless if it has done so before, or has no slot
 * any more. */
void slots_spoke(struct slots *ps, struct slot *p);
/* Makes the connection the last of the strangers. Harmless without a slot. */
void slots_rest(struct slots *ps, struct slot *p, uint64_t now_ms);
/* Releases the slot, if the connection has one. Afterwards the caller may use `link` for other
 * lists. */
void slots_leave(struct slots *ps, struct slot *p);
/* Counts the connection for another host. Harmless without a slot. */
void slots_move(struct slots *ps, struct slot *p, const uint8_t host[SLOTS_HOST_BYTES]);
/* Returns whether the host has host_max speakers. */
bool slots_host_is_full(const struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES]);
/* Notes that the address is known, also for connections that are there already. */
void slots_met(struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES]);

/* ---- addresses ---- */

/* Writes the host of an IPv4 address (4 bytes) or an IPv6 one (16): of most of these only the
 * network of 64 bits, because one customer has 2^64 addresses. */
void slots_host(uint8_t host[SLOTS_HOST_BYTES], bool v6, const void *address);
/* Writes the address of the other end; of IPv6 only the network. Returns false if the system does
 * not tell, and host is all zeros. */
bool slots_stream_host(nng_stream *stream, uint8_t host[SLOTS_HOST_BYTES]);
bool slots_is_same(const uint8_t a[SLOTS_HOST_BYTES], const uint8_t b[SLOTS_HOST_BYTES]);
bool slots_is_loopback(const uint8_t host[SLOTS_HOST_BYTES]);
size_t slots_hash(const uint8_t host[SLOTS_HOST_BYTES]);
/* Writes the address, as "10.0.0.7"; "ipc" if the system does not tell. */
void slots_host_text(const uint8_t host[SLOTS_HOST_BYTES], char text[SLOTS_TEXT_BYTES]);

#endif

/* Places for connections, when more want one than there are. All ports share these rules.
 *
 * A connection that has not brought a whole frame yet is a *stranger*. Strangers have only a part
 * of the places, and the oldest stranger is closed for the next one, without a time of grace. So
 * nobody can hold a place by saying nothing, and everybody who comes with a frame gets in.
 *
 * A connection that has brought a frame is a *speaker*, and keeps its place. Only when all places
 * are taken does a newcomer replace a speaker: one that was silent for a while and has nothing
 * under way, and if possible one from an address that is not known.
 *
 * No address may have more than a part of the places. A known address (this machine, or that of a
 * node of the cluster) may have more, and some places are kept for known addresses.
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
    PLACES_HOST_BYTES = 16, /* an IPv6 address, or a mapped IPv4 one; zeros: not told */
    PLACES_SPARED_MS = 1000,
    PLACES_BUCKETS = 1024,
    PLACES_TEXT_BYTES = 46, /* of an address, as INET6_ADDRSTRLEN */
};

struct place {
    struct list link;    /* strangers or speakers */
    struct list by_host; /* a bucket */
    uint8_t host[PLACES_HOST_BYTES];
    bool known, spoke;
    atomic_uint_least64_t since_ms; /* last heard; the owner may set it at any time */
};

struct places_limits {
    uint32_t max;
    uint32_t kept; /* of max, for known addresses only */
    uint32_t strangers_max, host_max, known_host_max;
    uint32_t spared_ms; /* a speaker that was heard so recently keeps its place */
};

struct places {
    struct places_limits limits;
    /* Whether the connection has something under way; NULL = never. */
    bool (*is_busy)(const struct place *p);
    uint32_t n, strangers_n;
    struct list strangers, speakers; /* oldest first */
    struct list hosts[PLACES_BUCKETS];
};

enum places_room {
    PLACES_ROOM,
    PLACES_ROOM_IF, /* there is room if the victim is closed */
    PLACES_FULL,
};

void places_init(struct places *ps, const struct places_limits *limits,
                 bool (*is_busy)(const struct place *p));
/* Returns whether there is room for one more connection from this host. */
enum places_room places_ask(const struct places *ps, const uint8_t host[PLACES_HOST_BYTES],
                            bool known, uint64_t now_ms, struct place **victim);
/* Returns the connection to close when room is needed for another reason (no descriptors); NULL:
 * none. */
struct place *places_victim(const struct places *ps, uint64_t now_ms);
/* Takes a place for a stranger, whose host and known are set. */
void places_take(struct places *ps, struct place *p, uint64_t now_ms);
/* Notes that the connection has brought a frame. Harmless if it has done so before, or has no place
 * any more. */
void places_spoke(struct places *ps, struct place *p);
/* Makes the connection the last of the strangers. Harmless without a place. */
void places_rest(struct places *ps, struct place *p, uint64_t now_ms);
/* Gives the place up; harmless without one. Afterwards the caller may use `link` for other lists.
 */
void places_leave(struct places *ps, struct place *p);
/* Notes that the address is known, also for connections that are there already. */
void places_met(struct places *ps, const uint8_t host[PLACES_HOST_BYTES]);

/* ---- addresses ---- */

/* Writes the host of an IPv4 address (4 bytes) or an IPv6 one (16): of most of these only the
 * network of 64 bits, because one customer has 2^64 addresses. */
void places_host(uint8_t host[PLACES_HOST_BYTES], bool v6, const void *address);
/* Writes the address of the other end; of IPv6 only the network. Returns false if the system does
 * not tell, and host is all zeros. */
bool places_stream_host(nng_stream *stream, uint8_t host[PLACES_HOST_BYTES]);
bool places_is_same(const uint8_t a[PLACES_HOST_BYTES], const uint8_t b[PLACES_HOST_BYTES]);
bool places_is_loopback(const uint8_t host[PLACES_HOST_BYTES]);
size_t places_hash(const uint8_t host[PLACES_HOST_BYTES]);
/* Writes the address, as "10.0.0.7"; "ipc" if the system does not tell. */
void places_host_text(const uint8_t host[PLACES_HOST_BYTES], char text[PLACES_TEXT_BYTES]);

#endif

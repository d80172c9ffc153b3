/* Greetings and lengths, the same on every connection between nodes and clients
 * (docs/reference/wire-protocol.md): SP, as nng's sockets speak it. Each side names its protocol
 * with eight bytes, and a frame comes behind its length. Numbers have their high byte first. */
#ifndef TROUPE_COMMON_NET_WIRE_H
#define TROUPE_COMMON_NET_WIRE_H

#include <stddef.h>
#include <stdint.h>

enum { WIRE_HELLO_BYTES = 8, WIRE_LENGTH_BYTES = 8 };

#define WIRE_HELLO(protocol)                                                                       \
    {                                                                                              \
        0, 'S', 'P', 0, 0, (protocol), 0, 0                                                        \
    }

/* The protocols that nodes and clients speak, by the byte that names them. */
enum wire_protocol { WIRE_REQ = 0x30, WIRE_REP = 0x31, WIRE_PUSH = 0x50, WIRE_PULL = 0x51 };

static inline void wire_put(uint8_t *p, size_t bytes, uint64_t number)
{
    for (; bytes > 0; number >>= 8)
        p[--bytes] = (uint8_t)number;
}

static inline uint64_t wire_get(const uint8_t *p, size_t bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes; i++)
        number = number << 8 | p[i];
    return number;
}

#endif

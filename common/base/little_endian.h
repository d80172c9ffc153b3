/* Reads and writes the fields of an envelope (section.h) and of its parts. */
#ifndef TROUPE_COMMON_BASE_LITTLE_ENDIAN_H
#define TROUPE_COMMON_BASE_LITTLE_ENDIAN_H

#include <endian.h>

#include "troupe/bytes.h"

/* The caller has checked that *from has enough bytes. */
static inline struct troupe_bytes take_bytes(struct troupe_bytes *from, size_t len)
{
    struct troupe_bytes taken = troupe_bytes(from->data, len);
    *from = troupe_bytes(from->data + len, from->len - len);
    return taken;
}

static inline uint64_t take_number(struct troupe_bytes *from, size_t len)
{
    uint64_t little = 0;
    memcpy(&little, take_bytes(from, len).data, len);
    return le64toh(little);
}

static inline uint8_t *put_bytes(uint8_t *to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return to + bytes.len;
}

static inline uint8_t *put_number(uint8_t *to, uint64_t number, size_t len)
{
    uint64_t little = htole64(number);
    return put_bytes(to, troupe_bytes(&little, len));
}

#endif

/* A borrowed byte range. Each API that accepts or returns a troupe_bytes documents the owner and
 * lifetime of the bytes. */
#ifndef TROUPE_BYTES_H
#define TROUPE_BYTES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct troupe_bytes {
    const uint8_t *data; /* may be NULL when len is 0 */
    size_t len;
};

/* Wraps a pointer and a length without copying. */
static inline struct troupe_bytes troupe_bytes(const void *data, size_t len)
{
    struct troupe_bytes bytes = {(const uint8_t *)data, len}; /* also valid C++ */
    return bytes;
}

/* Wraps a string, excluding its NUL, without copying. NULL gives an empty range. */
static inline struct troupe_bytes troupe_bytes_of(const char *text)
{
    return troupe_bytes(text, text == NULL ? 0 : strlen(text));
}

/* Returns non-zero if both ranges have the same contents. */
static inline int troupe_bytes_equal(struct troupe_bytes a, struct troupe_bytes b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

#endif

/* Hints that have the processor fetch memory before it is needed. They never fault. */
#ifndef TROUPE_COMMON_BASE_PREFETCH_H
#define TROUPE_COMMON_BASE_PREFETCH_H

#include <stddef.h>

enum {
    PREFETCH_LINE_BYTES = 64,
    PREFETCH_SMALL_BYTES = 2 * PREFETCH_LINE_BYTES, /* of a state, or a window of request ids */
    PREFETCH_RECORD_BYTES =
        4 * PREFETCH_LINE_BYTES, /* the processor follows longer ones by itself */
};

/* Fetches the cache line with that address. The empty asm counts as an effect: GCC can drop the
 * calls of a function that only reads and prefetches. */
static inline void prefetch_line(const void *at)
{
    __builtin_prefetch(at);
    __asm__ volatile("");
}

/* Fetches so many bytes from the start of an object, which may be shorter. NULL is fine. */
static inline void prefetch_bytes(const void *object, size_t bytes)
{
    for (size_t at = 0; object != NULL && at < bytes; at += PREFETCH_LINE_BYTES)
        prefetch_line((const char *)object + at);
}

#endif

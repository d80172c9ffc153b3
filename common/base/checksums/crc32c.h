/* CRC32C (Castagnoli, RFC 3720 B.4): by the processor's instruction, or by a table without one. */
#ifndef TROUPE_COMMON_BASE_CHECKSUMS_CRC32C_H
#define TROUPE_COMMON_BASE_CHECKSUMS_CRC32C_H

#include <stddef.h>
#include <stdint.h>

/* Returns the checksum of the bytes whose checksum is `crc`, followed by `data`. */
uint32_t crc32c_extend(uint32_t crc, const void *data, size_t len);

static inline uint32_t crc32c(const void *data, size_t len)
{
    return crc32c_extend(0, data, len);
}

/* Returns what crc32c does, always by the table. */
uint32_t crc32c_portable(const void *data, size_t len);

#endif

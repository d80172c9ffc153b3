/* SHA-256 for pure code, which cannot link OpenSSL. Use it where PostgreSQL must compute the same
 * hash. */
#ifndef TROUPE_COMMON_BASE_CHECKSUMS_SHA256_H
#define TROUPE_COMMON_BASE_CHECKSUMS_SHA256_H

#include <stdint.h>

#include "troupe/bytes.h"

enum { SHA256_BYTES = 32 };

void sha256_digest(struct troupe_bytes bytes, uint8_t digest[SHA256_BYTES]);

#endif

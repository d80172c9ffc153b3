/* See sha256.h. */
#include "common/base/checksums/sha256.h"

#include <sha2.h>

_Static_assert(SHA256_BYTES == SHA256_DIGEST_LENGTH, "libmd writes the whole digest");

void sha256_digest(struct troupe_bytes bytes, uint8_t digest[SHA256_BYTES])
{
    SHA2_CTX context;
    SHA256Init(&context);
    SHA256Update(&context, bytes.data, bytes.len);
    SHA256Final(digest, &context);
}

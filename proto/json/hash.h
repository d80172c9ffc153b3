/* A hash of a JSON value that ignores blanks, escapes and the order of members. Numbers count as
 * they are written. History records store this hash, so it must not change. */
#ifndef TROUPE_PROTO_JSON_HASH_H
#define TROUPE_PROTO_JSON_HASH_H

#include "troupe/bytes.h"

/* Returns the hash. The text must be valid JSON, which limits the recursion. */
uint64_t json_hash(struct troupe_bytes json);

#endif

/* The SDKs that the benchmarks' workers use. */
#ifndef TROUPE_BENCH_SDKS_H
#define TROUPE_BENCH_SDKS_H

#include <stdbool.h>

struct bench;

/* Makes the Python package available to processes that start afterwards. */
void sdks_use_python(const struct bench *b);
/* Returns whether Node.js 26 or later and the TypeScript package exist. A build without npm has no
 * package. */
bool sdks_have_typescript(struct bench *b);

#endif

/* Clients that come and go: each connects, shakes hands, greets, and hangs up, one after the other
 * on a thread of its own. */
#ifndef TROUPE_TOOLS_BENCH_CASES_NEWCOMERS_H
#define TROUPE_TOOLS_BENCH_CASES_NEWCOMERS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/tls/stream.h"

enum { NEWCOMERS_MAX = 16 };

/* What one thread dials with. */
struct dialler {
    nng_stream_dialer *dialer;
    nng_aio *aio;
    struct tls_context *tls; /* NULL: without */
};

/* address: HOST:PORT. False: out of memory; dialler_close in any case. */
bool dialler_open(struct dialler *d, const char *address, struct tls_context *tls);
void dialler_close(struct dialler *d);
/* Ready, and greeted as a client greets. The stream is to be closed and freed in any case, but not
 * before the dialler if it was not made. */
bool dialler_connect(struct dialler *d, struct tls_stream *s);

struct newcomers;

/* NULL: out of memory. */
struct newcomers *newcomers_start(const char *address, struct tls_context *tls, unsigned threads);
/* How many connections were made so far. */
uint64_t newcomers_n(void *newcomers);
/* False: a connection could not be made. */
bool newcomers_stop(struct newcomers *newcomers);

#endif

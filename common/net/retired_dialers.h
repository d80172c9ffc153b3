/* Frees interrupted dialers after a delay.
 *
 * From nng 1.9 to 1.11, cancelling an operation just as it completes makes nng forget the pending
 * callback. Waiting for the operation, or freeing it, then returns before that callback runs. The
 * operations inside a dialer cannot be observed, so the delay gives their callbacks time to end.
 *
 * The queue is shared by the process. Any thread may call these functions. */
#ifndef TROUPE_COMMON_NET_RETIRED_DIALERS_H
#define TROUPE_COMMON_NET_RETIRED_DIALERS_H

#include <nng/nng.h>
#include <stddef.h>
#include <stdint.h>

enum { RETIRED_DIALER_DELAY_MS = 30000 };

/* Takes ownership of the dialer. Leaks it if there is no memory. */
void retired_dialers_add(nng_stream_dialer *dialer, uint64_t now_ms);
/* Frees the dialers whose delay has passed, and returns their number. */
size_t retired_dialers_free_due(uint64_t now_ms);

#endif

/* How many rows go to the store in one request, be it a save or a load. The store does a request as
 * a whole or not at all, so one row that it cannot write or read spoils all that are with it; and
 * many large ones may be more than it can do in the time that it gives a statement. Either way a
 * smaller request does better: the rows are sent by halves, until the bad one stands alone or the
 * store keeps up. Requests double again while they are quick. */
#include "node/entities/entities_impl.h"

enum {
    SLOW_MS = 1000, /* a request that fails after so long may have been too large */
    QUICK_MS = 500, /* after one that takes less, the next may be larger */
};

bool batch_size__is_refused(const struct store_request *request)
{
    return request->refused || request->error == TROUPE_EREJECTED ||
           request->error == TROUPE_EINVAL;
}

bool batch_size__was_slow(const struct entities *es, uint64_t sent_ns)
{
    return es->fx->now.mono_ns - sent_ns >= SLOW_MS * NS_PER_MS;
}

bool batch_size__cut(const struct entities *es, uint32_t *rows, uint64_t sent_ns, uint32_t *most)
{
    if (*rows <= 1)
        return false;
    *rows = (*rows + 1) / 2;
    if (batch_size__was_slow(es, sent_ns) && *rows < *most)
        *most = *rows;
    return true;
}

void batch_size__grow(const struct entities *es, uint64_t sent_ns, uint32_t *most, uint32_t limit)
{
    if (es->fx->now.mono_ns - sent_ns < QUICK_MS * NS_PER_MS)
        *most = *most < limit / 2 ? *most * 2 : limit;
}

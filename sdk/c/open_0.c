/* All of libtroupe.so.0, for programs that were linked to version 0.1. Its functions were those of
 * today but for troupe_client_open, whose options have grown since. So this library has only that
 * one, and depends on today's, where such programs find the others. */
#include <dlfcn.h>

#include "troupe/client.h"

/* struct troupe_client_options as it was. */
struct options_0 {
    const char *addresses;
    uint32_t in_flight_max, queue_max, timeout_ms, retry_delay_ms, links_max;
    bool no_ring;
};

typedef int (*open_fn)(struct troupe_client **client, const struct troupe_client_options *options,
                       char *errmsg, size_t errmsg_bytes);

int troupe_client_open(struct troupe_client **client, const struct troupe_client_options *options,
                       char *errmsg, size_t errmsg_bytes)
{
    const struct options_0 none = {0};
    const struct options_0 *o = options == NULL ? &none : (const struct options_0 *)options;
    const struct troupe_client_options grown = {
        .addresses = o->addresses,
        .in_flight_max = o->in_flight_max,
        .queue_max = o->queue_max,
        .timeout_ms = o->timeout_ms,
        .retry_delay_ms = o->retry_delay_ms,
        .links_max = o->links_max,
        .no_ring = o->no_ring,
    };
    open_fn todays = (open_fn)dlsym(RTLD_NEXT, "troupe_client_open");
    return todays(client, &grown, errmsg, errmsg_bytes);
}

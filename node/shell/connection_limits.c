/* See connection_limits.h. */
#include "node/shell/connection_limits.h"

enum {
    DESCRIPTORS_OWN = 64, /* for the store, files and the like */
    CLIENTS_MIN = 4096,
    CLIENTS_MAX = 65536,
    PER_ADDRESS_MIN = 1024,
    STREAMS_MIN = 10000,
    STREAMS_MAX = 100000,
    CALLERS_MIN = 1024, /* HTTP connections besides the streams */
    CALLERS_MAX = 65536,
};

static uint32_t clamp(uint64_t n, uint64_t min, uint64_t max)
{
    return (uint32_t)(n < min ? min : n > max ? max : n);
}

static uint32_t or_default(uint64_t set, uint32_t fallback)
{
    return set != 0 ? (uint32_t)set : fallback;
}

/* The web port gets what the other ports leave. A quarter of too few slots stays for calls. */
static void limit_web(struct connection_limits *l, const struct config *c, uint64_t files)
{
    uint64_t taken = (uint64_t)l->clients + l->peers + DESCRIPTORS_OWN;
    uint32_t usual = clamp(files / 4, STREAMS_MIN, STREAMS_MAX);
    uint32_t streams = or_default(c->http_streams_max, usual);
    uint32_t callers = streams < usual ? CALLERS_MIN : clamp(files / 8, CALLERS_MIN, CALLERS_MAX);
    l->web = clamp(files > taken ? files - taken : 0, 1, (uint64_t)streams + callers);
    l->streams = clamp(l->web - clamp(l->web / 4, 0, CALLERS_MIN), 0, streams);
    l->lacks_web = l->web < or_default(c->http_streams_max, STREAMS_MIN) + CALLERS_MIN;
}

struct connection_limits connection_limits(const struct config *c, uint64_t files)
{
    uint32_t wanted =
        or_default(c->rpc_connections_max, clamp(files / 8, CLIENTS_MIN, CLIENTS_MAX));
    struct connection_limits l = {
        .clients = clamp(files / 2, 1, wanted),
        .per_address = or_default(c->rpc_connections_per_address,
                                  clamp(wanted / 4, PER_ADDRESS_MIN, UINT32_MAX)),
        .peers = clamp(files / 4, 1, or_default(c->rpc_connections_max, CLIENTS_MIN)),
    };
    l.lacks_clients = l.clients < wanted;
    limit_web(&l, c, files);
    return l;
}

/* The configuration: defaults are filled in, limits are checked, texts are kept. */
#include <stdio.h>

#include "node/plans/entity/receipts.h"
#include "node/runtime/runtime_impl.h"

static const char *keep(struct runtime *rt, const char *text)
{
    struct troupe_bytes copy = arena_copy(rt->self.arena, troupe_bytes_of(text));
    return (const char *)copy.data;
}

static void fill_backlog_defaults(struct backlog_config *c)
{
    if (c->bytes_max == 0)
        c->bytes_max = 64 << 20;
    c->receipts_max = or_default(c->receipts_max, RECEIPTS_MAX);
    c->row_bytes = or_default(c->row_bytes, 4096);
    c->window = or_default(c->window, 256);
    c->flights_max = or_default(c->flights_max, 1024);
    c->flight_bytes_max = or_default(c->flight_bytes_max, 4 << 20);
    c->slowed_above = or_default(c->slowed_above, 20000);
    c->unsaved_bytes = or_default(c->unsaved_bytes, 4 << 20);
}

static void fill_defaults(struct runtime_config *c)
{
    c->partitions = or_default(c->partitions, PARTITIONS_DEFAULT);
    c->lease_ttl_ms = or_default(c->lease_ttl_ms, 5000);
    c->worker_timeout_ms = or_default(c->worker_timeout_ms, 10000);
    c->lease_renew_ms = or_default(c->lease_renew_ms, 1000);
    c->neighbors = or_default(c->neighbors, 3);
    c->outage_grace_ms = or_default(c->outage_grace_ms, 600000);
    c->calls_waiting_max = or_default(c->calls_waiting_max, 1000000);
    c->calls_gated_max = or_default(c->calls_gated_max, 200000);
    if (c->polls_max == 0 || c->polls_max > POLLS_MAX)
        c->polls_max = POLLS_MAX;
    c->web_polls_max = or_default(c->web_polls_max, 10000);
    c->save_rows_max = or_default(c->save_rows_max, 1000);
    c->save_bytes_max = or_default(c->save_bytes_max, 4 << 20);
    c->saves_in_flight_max = or_default(c->saves_in_flight_max, OVERLAP_SAVES_MAX);
    c->load_keys_max = or_default(c->load_keys_max, 1024);
    c->loads_in_flight_max = or_default(c->loads_in_flight_max, 4);
    c->state_bytes_max = or_default(c->state_bytes_max, 4 << 20);
    fill_backlog_defaults(&c->backlog);
    c->weight = or_default(c->weight, 1);
    c->handoff_concurrency = or_default(c->handoff_concurrency, 2);
    c->drain_ms = or_default(c->drain_ms, 30000);
    if (c->warm_entities_max == 0)
        c->warm_entities_max = 100000;
    if (c->handoff_concurrency > HANDOFFS_MAX)
        c->handoff_concurrency = HANDOFFS_MAX;
    c->members_max = or_default(c->members_max, MEMBERS_MAX_DEFAULT);
}

static bool is_long(const char *text, size_t size)
{
    return text != NULL && strlen(text) >= size;
}

/* Returns whether what is told to the other nodes fits: see node__write_meta. */
static bool fits_meta(const struct runtime_config *c)
{
    const char *const texts[] = {c->address, c->gossip_address, c->peer_address,
                                 c->zone,    c->version,        c->revision};
    size_t bytes = 7 * 3 + 4;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        bytes += texts[i] == NULL ? 0 : strlen(texts[i]);
    return bytes <= SWIM_META_BYTES_MAX;
}

static int check_config(const struct runtime_config *c, char *errmsg)
{
    const char *why = NULL;
    if (c->name == NULL || c->name[0] == '\0' || strlen(c->name) > STORE_NAME_BYTES_MAX)
        why = "the node's name must be 1 to 63 bytes";
    else if (name_partition_bits(c->partitions) < 0)
        why = "partitions must be a power of two from 256 to 65536";
    else if (c->lease_ttl_ms < 2 * LEASE_MARGIN_MS || c->lease_renew_ms >= c->lease_ttl_ms / 2)
        why = "the lease's TTL must be at least 1000 ms and more than twice the renewal interval";
    else if (c->save_rows_max > STORE_ROWS_MAX || c->load_keys_max > STORE_KEYS_MAX)
        why = "a commit or a load may have 4096 rows at most";
    else if (c->state_bytes_max > STORE_STATE_BYTES_MAX)
        why = "a state may have 16 MiB at most";
    else if (c->backlog.bytes_max > BACKLOG_BYTES_MAX)
        why = "backlog-max may be 256 MiB at most";
    else if (c->weight > RING_WEIGHT_MAX)
        why = "a node's weight must be 1 to 100";
    else if (c->members_max > SWIM_MEMBERS_MAX)
        why = "at most 16384 members are supported";
    else if (is_long(c->address, RUNTIME_ADDRESS_BYTES) ||
             is_long(c->zone, NODE_ZONE_BYTES_MAX + 1) ||
             is_long(c->gossip_address, RUNTIME_ADDRESS_BYTES) ||
             is_long(c->peer_address, RUNTIME_ADDRESS_BYTES) || !fits_meta(c))
        why = "addresses, zone or version are too long: the limits are 63 bytes for a zone, 255 "
              "for an address and 490 in total";
    else if (c->kinds_n > KINDS_MAX)
        why = "a node can have 250 kinds at most";
    if (why == NULL)
        return 0;
    snprintf(errmsg, STORE_ERRMSG_BYTES, "%s", why);
    return TROUPE_EINVAL;
}

static void init_lease(struct runtime *rt)
{
    const struct runtime_config *c = &rt->self.config;
    struct lease_config lease = {
        .ttl_ns = c->lease_ttl_ms * NS_PER_MS,
        .renew_ns = c->lease_renew_ms * NS_PER_MS,
        .outage_grace_ns = c->outage_grace_ms * NS_PER_MS,
        .outage_fence = c->outage_fence,
    };
    lease_init(&rt->lease, &lease);
}

int config__init(struct runtime *rt, const struct runtime_config *config, char *errmsg)
{
    rt->self.config = *config;
    fill_defaults(&rt->self.config);
    int rc = check_config(&rt->self.config, errmsg);
    if (rc != 0)
        return rc;
    rt->self.config.name = keep(rt, config->name);
    rt->self.config.cluster = keep(rt, config->cluster == NULL ? "troupe" : config->cluster);
    rt->self.config.address = keep(rt, config->address == NULL ? "" : config->address);
    rt->self.config.proof = keep(rt, config->proof == NULL ? "" : config->proof);
    rt->self.config.version = keep(rt, config->version == NULL ? "" : config->version);
    rt->self.config.revision = keep(rt, config->revision == NULL ? "" : config->revision);
    rt->self.config.gossip_address =
        keep(rt, config->gossip_address == NULL ? "" : config->gossip_address);
    rt->self.config.peer_address =
        keep(rt, config->peer_address == NULL ? "" : config->peer_address);
    rt->self.config.zone = keep(rt, config->zone == NULL ? "" : config->zone);
    rt->self.config.store_url = keep(rt, config->store_url == NULL ? "" : config->store_url);
    if (rt->self.config.store_url == NULL)
        return TROUPE_ENOMEM;
    effects_seed(&rt->fx, config->seed);
    rt->self.partition_bits = (unsigned)name_partition_bits(rt->self.config.partitions);
    init_lease(rt);
    rc = ownership_init(&rt->ownership, rt->self.config.partitions);
    return rc != 0 ? rc : kinds_init(&rt->kinds, config, errmsg);
}

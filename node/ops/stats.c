/* The node's figures, gathered from its parts. */
#include "node/ops/ops_impl.h"

static void fill_partitions(const struct ops *ops, struct runtime_stats *stats)
{
    const struct handoff_totals *t = handoff_totals(ops->handoffs);
    stats->partitions = ops->self->config.partitions;
    stats->partitions_owned = ownership_held(ops->ownership);
    stats->partitions_proposed = members_share(ops->members);
    stats->partitions_unowned = ops__count_unowned(ops);
    stats->partitions_in = t->partitions_in;
    stats->partitions_out = t->partitions_out;
    stats->entities_in = t->entities_in;
    stats->entities_out = t->entities_out;
    stats->handoffs_aborted = t->aborted;
    stats->freeze_max_us = t->freeze_max_us;
}

static void fill_members(const struct ops *ops, struct runtime_stats *stats)
{
    const struct members *m = ops->members;
    struct swim_stats swim;
    stats->members_live = 1;
    if (!members_is_on(m))
        return;
    swim_stats(m->swim, &swim);
    stats->members_live = swim_live(m->swim);
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        stats->members_suspect += n->suspect;
        stats->others_active += i != m->me && n->state == GOSSIP_ACTIVE;
        stats->name_rank += node_is_live(n) && strcmp(n->name, ops->self->config.name) < 0;
    }
    stats->suspicions = swim.suspicions;
    stats->deaths = swim.deaths;
    stats->probes = swim.probes;
    stats->probe_failures = swim.probe_failures;
}

static void fill_topics(const struct ops *ops, struct runtime_stats *stats)
{
    struct topics_stats t;
    topics_stats(ops->topics, &t);
    stats->topics = t.topics;
    stats->topics_watched = t.watched;
    stats->polls = t.polls;
    stats->published = t.published;
    stats->topic_lag_ms = t.lag_ms;
    stats->topic_bytes = t.ring_bytes + t.view_bytes;
}

void ops_stats(const struct ops *ops, struct runtime_time now, struct runtime_stats *stats)
{
    uint64_t renewed = ops->lease->renewed_ns;
    *stats = (struct runtime_stats){
        .phase = ops->self->phase,
        .generation = ops->self->generation,
        .lease_age_ms =
            renewed != 0 && now.mono_ns > renewed ? (now.mono_ns - renewed) / NS_PER_MS : 0,
        .store_ok = health_is_well(ops->view),
        .waits_for_name = waits_has_holder(ops->ownership_part),
        .drain_asked = ops->self->drain_asked,
        .store_redials = stale_primary_redials(ops->view),
        .forwarded = forward_count(ops->router),
        .strangers = ops->router->strangers_n,
    };
    fill_partitions(ops, stats);
    fill_members(ops, stats);
    fill_topics(ops, stats);
    indexes_stats(ops->router->indexes, stats);
    stats->slow_calls = ops->kinds->slow.calls_n;
    calls_stats(ops->calls, stats);
    entities_stats(ops->entities, stats);
    transactions_stats(ops->transactions, &stats->transactions);
    stats->entries.reaped += ops->reaped_n;
    reminders_stats(ops->reminders, stats);
    claims_stats(ops->ownership_part, stats);
}

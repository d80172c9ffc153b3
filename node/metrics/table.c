/* All metrics. Names follow https://prometheus.io/docs/practices/naming/: base units, and _total
 * for what only grows. A name stays what it is: dashboards and alerts of others rely on it. */
#include "node/metrics/metrics_impl.h"

const uint32_t metrics_ends_us[METRICS_ENDS] = {
    100,    200,    500,    1000,    2000,    5000,    10000,    20000,    50000,
    100000, 200000, 500000, 1000000, 2000000, 5000000, 10000000, 60000000,
};

#define COUNTER(field)  .type = METRIC_COUNTER, .figure = STATS_FIGURE(field, 1)
#define GAUGE(field)    .type = METRIC_GAUGE, .figure = STATS_FIGURE(field, 1)
#define GAUGE_MS(field) .type = METRIC_GAUGE, .figure = STATS_FIGURE(field, 1e-3)
#define GAUGE_US(field) .type = METRIC_GAUGE, .figure = STATS_FIGURE(field, 1e-6)
#define WORKERS(field)                                                                             \
    "kinds",                                                                                       \
        {offsetof(struct worker_program, field), sizeof(((struct worker_program *)NULL)->field),   \
         1},                                                                                       \
        labelled__workers

const struct metric metrics_table[] = {
    {"troupe_info", "1, with what the node is.", METRIC_GAUGE,
     "node, cluster, version, revision, zone", .write = labelled__info},
    {"troupe_node_phase", "1 for the phase that the node is in.", METRIC_GAUGE, "phase",
     .write = labelled__phase},
    {"troupe_trouble", "1 while the node says that this is wrong; `troupe status` has its words.",
     METRIC_GAUGE, "cause, kind, member", .write = labelled__troubles},

    /* Calls. */
    {"troupe_calls_total",
     "Calls to entities that this node has answered. One that was forwarded counts on the node "
     "that "
     "owns the entity.",
     METRIC_COUNTER, "kind, method, status", .write = labelled__calls},
    {"troupe_call_duration_seconds",
     "From when the node took a request up until its reply left, for each call in it.",
     METRIC_HISTOGRAM, "kind", .write = labelled__latency},
    {"troupe_requests_total", "Requests that came in; each is a batch of one or more calls.",
     COUNTER(requests)},
    {"troupe_requests_calls_total",
     "Calls that came in with them, to whatever kind, and from whomever.", COUNTER(calls)},
    {"troupe_forwarded_calls_total", "Calls and messages that were sent on to the entity's owner.",
     COUNTER(forwarded)},
    {"troupe_calls_waiting", "Calls and messages that wait for an entity or a partition.",
     GAUGE(calls_waiting)},
    {"troupe_replies_gated", "Replies and messages that wait for a commit.", GAUGE(calls_gated)},
    {"troupe_mailbox_highest",
     "The most messages that have waited for one entity at a time, in the last minute or two.",
     GAUGE(mailbox_max)},

    /* Entities. */
    {"troupe_entities", "Entities in memory.", METRIC_GAUGE, "kind", .write = labelled__entities},
    {"troupe_entities_dirty", "Entities with changes that are not in the store yet.",
     GAUGE(entities_dirty)},
    {"troupe_entities_loading", "Entities whose state is being loaded.", GAUGE(entities_loading)},
    {"troupe_entities_quarantined", "Entities whose calls are refused for a while.",
     GAUGE(entities_quarantined)},
    {"troupe_entities_memory_bytes", "Memory that the states of entities take, by estimate.",
     GAUGE(memory_bytes)},
    {"troupe_entities_evicted_total", "Entities that were stopped because there were too many.",
     COUNTER(entities_evicted)},
    {"troupe_crashes_total", "Entities that have crashed and lost what was not in the store.",
     METRIC_COUNTER, "kind", .write = labelled__crashes},
    {"troupe_quarantines_total", "How often an entity was quarantined.", COUNTER(quarantines)},
    {"troupe_blamed_total",
     "How often an entity was quarantined because it has ended a node's process.", COUNTER(blamed)},
    {"troupe_kind_held",
     "1 while the calls of the kind are refused, as its entities crash in numbers.", METRIC_GAUGE,
     "kind", .write = labelled__held},
    {"troupe_slow_callbacks_seconds_total",
     "How long those callbacks of the kind took that need a millisecond or more. While one runs, "
     "all other entities of the node wait.",
     METRIC_COUNTER, "kind", .write = labelled__slow},
    {"troupe_slow_callbacks_total", "Callbacks of kinds that took 50 ms or more.",
     COUNTER(slow_callbacks)},

    /* Workers. */
    {"troupe_workers", "Workers that run these kinds.", METRIC_GAUGE, WORKERS(workers_n)},
    {"troupe_workers_died_total",
     "Workers that have ended before they were told to, or that the node had to end.",
     METRIC_COUNTER, WORKERS(deaths_n)},
    {"troupe_errands", "Entities whose calls a worker has.", METRIC_GAUGE, WORKERS(out_n)},
    {"troupe_errands_waiting", "Entities whose calls wait for a worker.", METRIC_GAUGE,
     WORKERS(waiting_n)},
    {"troupe_errands_again_total", "How often these were asked again, as their worker had died.",
     METRIC_COUNTER, WORKERS(again_n)},
    {"troupe_errands_dropped_total",
     "Answers of workers that came twice or too late, and counted for nothing.", METRIC_COUNTER,
     WORKERS(dropped_n)},

    /* Persistence. */
    {"troupe_slow_calls_total", "Calls that took longer than the setting slow-call.",
     COUNTER(slow_calls)},
    {"troupe_durable_wait_seconds", "Since when the oldest durable change waits for its commit.",
     GAUGE_MS(durable_wait_ms)},
    {"troupe_store_up", "1 if the store does all that the node needs, and in time.",
     GAUGE(store_ok)},
    {"troupe_commit_duration_seconds", "How long commits of entities took.", METRIC_HISTOGRAM, NULL,
     .write = labelled__commits},
    {"troupe_commit_failures_total", "Commits that failed or had no outcome, and were repeated.",
     COUNTER(commit_failures)},
    {"troupe_commits_in_flight", "Commits that the store has not answered yet.",
     GAUGE(saves_in_flight)},
    {"troupe_rows_saved_total", "States of entities that were written.", COUNTER(rows_saved)},
    {"troupe_rows_loaded_total", "States of entities that were read.", COUNTER(rows_loaded)},
    {"troupe_entities_locked",
     "Entities that cannot be saved, as somebody has locked their rows in the database.",
     GAUGE(entities_locked)},
    {"troupe_tables_states_total", "States that were saved with something new for a map's tables.",
     COUNTER(tables_given)},
    {"troupe_tables_taken_total", "Entities that were taken from their tables.",
     COUNTER(entities_taken)},
    {"troupe_tables_given_back_total", "Entities that were given back to their tables.",
     COUNTER(entities_given_back)},
    {"troupe_tables_behind", "Entities of the whole cluster whose rows are not written yet.",
     GAUGE(tables_behind)},
    {"troupe_tables_refused", "Entities of the whole cluster whose rows a table refuses.",
     GAUGE(tables_refused)},
    {"troupe_tables_refused_seconds", "Age of the oldest refusal by a table that still stands.",
     GAUGE_MS(tables_refused_ms)},
    {"troupe_persist_lag_seconds", "Age of the oldest change that is not in the store.",
     GAUGE_MS(persist_lag_ms)},
    {"troupe_loss_window_seconds",
     "Age of the oldest change that was acknowledged and is only in memory: what a crash of the "
     "node "
     "would lose.",
     GAUGE_MS(loss_window_ms)},

    /* Plans. */
    {"troupe_reminders_total", "Reminders that were done.", COUNTER(reminders)},
    {"troupe_messages_total", "Durable messages between entities that were executed.",
     COUNTER(messages)},
    {"troupe_messages_in_flight", "Durable messages that are under way.", GAUGE(sends_out)},
    {"troupe_entities_overdue", "Entities that are due to wake for their plans, and do not yet.",
     GAUGE(wakes_due)},

    /* Lease, partitions, members. */
    {"troupe_lease_age_seconds", "Since the node's lease was last renewed.",
     GAUGE_MS(lease_age_ms)},
    {"troupe_partitions", "Partitions of the cluster.", GAUGE(partitions)},
    {"troupe_partitions_owned", "Partitions that this node owns.", GAUGE(partitions_owned)},
    {"troupe_partitions_proposed", "Partitions that it should own, by the ring.",
     GAUGE(partitions_proposed)},
    {"troupe_partitions_unowned", "Partitions without an owner, as far as this node knows.",
     GAUGE(partitions_unowned)},
    {"troupe_partitions_received_total",
     "Partitions that other nodes have handed over to this one.", COUNTER(partitions_in)},
    {"troupe_partitions_given_total", "Partitions that this node has handed over to others.",
     COUNTER(partitions_out)},
    {"troupe_handoffs_aborted_total", "Batches of partitions that stayed where they were.",
     COUNTER(handoffs_aborted)},
    {"troupe_handoff_freeze_longest_seconds",
     "The longest time that calls had to wait for partitions on their way.",
     GAUGE_US(freeze_max_us)},
    {"troupe_members", "Nodes that live, this one included.", GAUGE(members_live)},
    {"troupe_members_suspect", "Those of them that do not answer just now.",
     GAUGE(members_suspect)},
    {"troupe_suspicions_total", "How often a node was suspected to be gone.", COUNTER(suspicions)},
    {"troupe_members_died_total", "How often a node was found to be gone.", COUNTER(deaths)},
    {"troupe_probes_total", "Probes of other nodes.", COUNTER(probes)},
    {"troupe_probes_failed_total", "Those of them that were not answered.",
     COUNTER(probe_failures)},

    /* Topics. */
    {"troupe_topics", "Topics that somebody wants, here or on another node.", GAUGE(topics)},
    {"troupe_watches", "Topics that are watched by callers of this node, each as often as it is.",
     GAUGE(topics_watched)},
    {"troupe_events_published_total", "Events of this node's topics that somebody wanted.",
     COUNTER(published)},
    {"troupe_topics_lag_seconds", "How old the news of other nodes are, from the slowest of them.",
     GAUGE_MS(topic_lag_ms)},
    {"troupe_topics_memory_bytes", "Events and views that are kept.", GAUGE(topic_bytes)},

    /* The process and its ports. */
    {"troupe_connections", "Connections that are open.", METRIC_GAUGE, "port",
     .write = labelled__open},
    {"troupe_connections_accepted_total", "Connections that came.", METRIC_COUNTER, "port",
     .write = labelled__accepted},
    {"troupe_connections_refused_total", "Connections that found no place, or proved nothing.",
     METRIC_COUNTER, "port", .write = labelled__refused},
    {"troupe_tls_failures_total", "TLS handshakes that came to nothing.", METRIC_COUNTER, "port",
     .write = labelled__tls},
    {"troupe_certificate_end_timestamp_seconds",
     "When the first of the node's certificate and its CAs expires, since 1970; 0: it has none.",
     GAUGE(outside.certificate_ends_s)},
    {"troupe_tokens_refused_total", "Requests whose token was refused.",
     COUNTER(outside.tokens_refused)},
    {"troupe_tokens_checked_total", "Checks of signed tokens that the node did not remember.",
     COUNTER(outside.tokens_checked)},
    {"troupe_user_limit_refusals_total", "Calls and connections beyond their user's share.",
     COUNTER(outside.beyond_share)},
    {"troupe_web_requests_total", "Requests by HTTP.", COUNTER(outside.web_requests)},
    {"troupe_web_streams", "Event streams and WebSockets that are open.",
     GAUGE(outside.web_streams)},
    {"troupe_loop_lag_seconds", "How late the node's timer was, at worst, in the last second.",
     GAUGE_US(outside.loop_lag_us)},
    {"troupe_log_lines_total", "Lines of the log.", METRIC_COUNTER, "level",
     .write = labelled__log},
    {"process_cpu_seconds_total", "Processor time that the node has used.", .type = METRIC_COUNTER,
     .figure = STATS_FIGURE(outside.cpu_us, 1e-6)},
    {"process_resident_memory_bytes", "Memory of the node's process.", GAUGE(outside.memory_bytes)},
    {"process_open_fds", "Open file descriptors.", GAUGE(outside.descriptors)},
    {"process_max_fds", "File descriptors that the process may have.",
     GAUGE(outside.descriptors_max)},
    {"process_start_time_seconds", "When the process was started, since 1970.",
     GAUGE_MS(outside.started_ms)},
};

const size_t metrics_table_n = sizeof metrics_table / sizeof metrics_table[0];

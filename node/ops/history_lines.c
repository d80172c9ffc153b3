/* The lines of the history. */
#include "node/ops/history.h"

static float quantile_ms(const struct history_window *w, uint32_t of_a_million)
{
    return (float)((double)histogram_quantile(&w->now->latency, &w->before->latency, of_a_million) /
                   1000);
}

static float p50(const struct history_window *w)
{
    return quantile_ms(w, 500000);
}

static float p99(const struct history_window *w)
{
    return quantile_ms(w, 990000);
}

static float p999(const struct history_window *w)
{
    return quantile_ms(w, 999000);
}

static double commits_of(const struct history_window *w)
{
    return (double)(w->now->stats.commits - w->before->stats.commits);
}

static float commit_ms(const struct history_window *w)
{
    double us = (double)(w->now->stats.commits_us - w->before->stats.commits_us);
    return commits_of(w) == 0 ? 0 : (float)(us / commits_of(w) / 1000);
}

static float commit_rows(const struct history_window *w)
{
    double rows = (double)(w->now->stats.rows_saved - w->before->stats.rows_saved);
    return commits_of(w) == 0 ? 0 : (float)(rows / commits_of(w));
}

static float cpu_percent(const struct history_window *w)
{
    double us = (double)(w->now->stats.outside.cpu_us - w->before->stats.outside.cpu_us);
    return (float)(us / 1e4 / w->seconds);
}

static uint64_t refused_of(const struct runtime_stats *s)
{
    uint64_t n = 0;
    for (size_t i = 0; i < PORTS_N; i++)
        n += s->outside.ports[i].refused;
    return n;
}

static float refused(const struct history_window *w)
{
    return (float)((double)(refused_of(&w->now->stats) - refused_of(&w->before->stats)) /
                   w->seconds);
}

static float connections(const struct history_window *w)
{
    uint64_t n = 0;
    for (size_t i = 0; i < PORTS_N; i++)
        n += w->now->stats.outside.ports[i].open;
    return (float)n;
}

static float lock_wait_ms(const struct history_window *w)
{
    const struct transaction_figures *now = &w->now->stats.transactions;
    const struct transaction_figures *before = &w->before->stats.transactions;
    double waits = (double)(now->waits - before->waits);
    return waits == 0 ? 0 : (float)((double)(now->wait_us - before->wait_us) / waits / 1000);
}

#define RATE(field)       .how = LINE_RATE, .figure = STATS_FIGURE(field, 1)
#define NOW(field)        .how = LINE_NOW, .figure = STATS_FIGURE(field, 1)
#define PEAK(field, unit) .how = LINE_PEAK, .figure = STATS_FIGURE(field, unit)

const struct history_line history_lines[] = {
    {"calls", "/s", RATE(calls)},
    {"errors", "/s", RATE(calls_failed)},
    {"latency_p50", "ms", .reckon = p50},
    {"latency_p99", "ms", .reckon = p99},
    {"latency_p999", "ms", .reckon = p999},
    {"crashes", "/s", RATE(crashes)},
    {"slow_callbacks", "/s", RATE(slow_callbacks)},
    {"forwarded", "/s", RATE(forwarded)},
    {"waiting", "", PEAK(calls_waiting, 1)},
    {"gated", "", PEAK(calls_gated, 1)},
    {"mailbox_max", "", NOW(mailbox_max)},
    {"resident", "", NOW(entities_resident)},
    {"dirty", "", NOW(entities_dirty)},
    {"loading", "", PEAK(entities_loading, 1)},
    {"quarantined", "", NOW(entities_quarantined)},
    {"entity_memory", "bytes", NOW(memory_bytes)},
    {"evicted", "/s", RATE(entities_evicted)},
    {"saved", "/s", RATE(rows_saved)},
    {"loaded", "/s", RATE(rows_loaded)},
    {"commits", "/s", RATE(commits)},
    {"commit_rows", "", .reckon = commit_rows},
    {"commit_time", "ms", .reckon = commit_ms},
    {"saves_in_flight", "", PEAK(saves_in_flight, 1)},
    {"persist_lag", "ms", PEAK(persist_lag_ms, 1)},
    {"loss_window", "ms", PEAK(loss_window_ms, 1)},
    {"store_ok", "", NOW(store_ok)},
    {"lease_age", "ms", PEAK(lease_age_ms, 1)},
    {"members_live", "", NOW(members_live)},
    {"members_suspect", "", PEAK(members_suspect, 1)},
    {"partitions_owned", "", NOW(partitions_owned)},
    {"partitions_in", "/s", RATE(partitions_in)},
    {"partitions_out", "/s", RATE(partitions_out)},
    {"reminders", "/s", RATE(reminders)},
    {"messages", "/s", RATE(messages)},
    {"overdue", "", PEAK(wakes_due, 1)},
    {"topics_watched", "", NOW(topics_watched)},
    {"polls", "", NOW(polls)},
    {"published", "/s", RATE(published)},
    {"connections", "", .reckon = connections},
    {"refused", "/s", .reckon = refused},
    {"loop_lag", "ms", PEAK(outside.loop_lag_us, 1e-3)},
    {"cpu", "%", .reckon = cpu_percent},
    {"process_memory", "bytes", NOW(outside.memory_bytes)},
    {"descriptors", "", NOW(outside.descriptors)},
    {"trail", "bytes", PEAK(trail.bytes, 1)},
    {"transactions", "/s", RATE(transactions.committed)},
    {"transactions_refused", "/s", RATE(transactions.refused)},
    {"transactions_aborted", "/s", RATE(transactions.aborted)},
    {"transaction_conflicts", "/s", RATE(transactions.conflicts)},
    {"lock_waits", "/s", RATE(transactions.waits)},
    {"lock_wait_time", "ms", .reckon = lock_wait_ms},
    {"lock_age", "ms", PEAK(transactions.lock_ms, 1)},
};

const size_t history_lines_n = sizeof history_lines / sizeof history_lines[0];

_Static_assert(sizeof history_lines / sizeof history_lines[0] <= HISTORY_LINES_MAX,
               "each has its place");

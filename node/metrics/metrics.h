/* The node's figures as Prometheus reads them (https://prometheus.io/docs/instrumenting/
 * exposition_formats/): text, a line for each figure. The table of all metrics is in table.c; from
 * it docs/reference/metrics.md is made, too.
 *
 * Labels are kinds, methods, statuses and the like, never ids: their number has to stay small. */
#ifndef TROUPE_NODE_METRICS_H
#define TROUPE_NODE_METRICS_H

#include "node/effects/stats.h"
#include "node/kinds/kinds.h"
#include "node/workers/workers.h"
#include "status.pb-c.h"

/* The upper ends of the buckets in which latencies are told, in µs, ascending. */
enum { METRICS_ENDS = 17 };
extern const uint32_t metrics_ends_us[METRICS_ENDS];

/* A sample of troupe_trouble. */
struct metrics_condition {
    const char *cause;
    const char *label, *subject; /* label NULL: it has no subject */
    bool present;
};

/* The figures of one task name. */
struct metrics_task {
    Troupe__Rpc__TaskStats stats;
    const struct histogram *durations_ms;
};

struct metrics_source {
    const struct runtime_stats *stats;
    const struct kinds *kinds;
    const struct self *self;
    const struct workers *workers;
    const struct metrics_condition *conditions; /* each at most once */
    size_t conditions_n;
    const struct metrics_task *tasks;
    size_t tasks_n;
};

#define METRICS_TYPE_TEXT "text/plain; version=0.0.4; charset=utf-8"
#define METRICS_TYPE_OPEN "application/openmetrics-text; version=1.0.0; charset=utf-8"

/* Writes all metrics into the arena, with a NUL behind them. data NULL: out of memory. */
struct troupe_bytes metrics_write(const struct metrics_source *source, bool openmetrics,
                                  struct arena *arena);
/* Writes the table of all metrics, in Markdown, into the arena. data NULL: out of memory. */
struct troupe_bytes metrics_document(struct arena *arena);

#endif

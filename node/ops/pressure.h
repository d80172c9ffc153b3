/* The health conditions of a node that is overloaded, but has no failure: calls that are refused
 * for lack of memory, commits that are slow, a loop that is late, calls that take long. Judged over
 * the last seconds, so that a moment does not turn the verdict.
 *
 * Pure: figures in, sentences out. They end in `troupe status`, so each says what to do. */
#ifndef TROUPE_NODE_PRESSURE_H
#define TROUPE_NODE_PRESSURE_H

#include "node/effects/stats.h"
#include "node/ops/health_conditions.h"

enum {
    PRESSURE_SECONDS = 10,     /* are looked at */
    PRESSURE_LOOP_SECONDS = 3, /* in which the loop was so late that calls are slow */
    PRESSURE_COMMITS_MIN = 3,  /* of fewer nothing follows */
    PRESSURE_CALLS_MIN = 10,   /* fewer slow calls do not count */
    PRESSURE_CALLS_PART = 10,  /* slow calls count if at least one call in so many is slow */
    PRESSURE_CPU_PERCENT = 90, /* of a processor: the node has no time left */
};

/* Refusals, by the setting whose limit was reached. */
enum pressure_limit { PRESSURE_MEMORY, PRESSURE_ENTITIES, PRESSURE_RPC_MEMORY, PRESSURE_LIMITS };

/* The figures of a second; all but the lag count from the node's start. */
struct pressure_second {
    uint64_t commits, commits_us, rows_saved, calls, slow_calls, cpu_us, refused[PRESSURE_LIMITS];
    uint64_t trail_full;
    uint64_t loop_lag_us; /* at worst */
};

struct pressure {
    struct pressure_second seconds[PRESSURE_SECONDS + 1]; /* a ring */
    uint64_t n;                                           /* so far */
};

/* The last seconds, as far as they are known. */
struct pressure_sums {
    uint64_t commits, commit_mean_us, rows_saved, calls, slow_calls, loop_lag_us,
        refused[PRESSURE_LIMITS];
    uint64_t trail_full;
    uint32_t late_seconds, cpu_percent;
};

/* Notes the figures. To be called once in a second. */
void pressure_note(struct pressure *pressure, const struct runtime_stats *stats);
/* Sums up what was noted. late_ms: so late is too late for the loop; 0: it never is. */
struct pressure_sums pressure_sum(const struct pressure *pressure, uint64_t late_ms);
/* Adds what is wrong to the list, which has a busy kind already if there is one. Limits as in
 * struct runtime_config: 0 is none. */
void pressure_judge(const struct pressure_sums *sums, uint64_t slow_commit_ms,
                    uint64_t slow_call_ms, struct health_conditions *list);
/* Adds a health condition if the trail was full. */
void pressure_judge_trail(const struct pressure_sums *sums, struct health_conditions *list);

#endif

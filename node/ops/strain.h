/* Troubles of a node of which no part fails: calls that are refused for lack of memory,
 * commits that are slow, a loop that is late, calls that take long. Judged over the last seconds,
 * so that a moment does not turn the verdict.
 *
 * Pure: figures in, sentences out. They end in `troupe status`, so each says what to do. */
#ifndef TROUPE_NODE_STRAIN_H
#define TROUPE_NODE_STRAIN_H

#include "node/effects/stats.h"
#include "node/ops/troubles.h"

enum {
    STRAIN_SECONDS = 10,     /* are looked at */
    STRAIN_LOOP_SECONDS = 3, /* in which the loop was so late that calls are slow */
    STRAIN_COMMITS_MIN = 3,  /* of fewer nothing follows */
    STRAIN_CALLS_MIN = 10,   /* slow calls that count, if they are … */
    STRAIN_CALLS_PART = 10,  /* … one in so many */
    STRAIN_CPU_PERCENT = 90, /* of a processor: the node has no time left */
};

/* Refusals, by the setting whose limit was reached. */
enum strain_limit { STRAIN_MEMORY, STRAIN_ENTITIES, STRAIN_RPC_MEMORY, STRAIN_LIMITS };

/* The figures of a second; all but the lag count from the node's start. */
struct strain_second {
    uint64_t commits, commits_us, rows_saved, calls, slow_calls, cpu_us, refused[STRAIN_LIMITS];
    uint64_t trail_full;
    uint64_t loop_lag_us; /* at worst */
};

struct strain {
    struct strain_second seconds[STRAIN_SECONDS + 1]; /* a ring */
    uint64_t n;                                       /* so far */
};

/* The last seconds, as far as they are known. */
struct strain_sums {
    uint64_t commits, commit_mean_us, rows_saved, calls, slow_calls, loop_lag_us,
        refused[STRAIN_LIMITS];
    uint64_t trail_full;
    uint32_t late_seconds, cpu_percent;
};

/* Notes the figures. To be called once in a second. */
void strain_note(struct strain *strain, const struct runtime_stats *stats);
/* Sums up what was noted. late_ms: so late is too late for the loop; 0: it never is. */
struct strain_sums strain_sum(const struct strain *strain, uint64_t late_ms);
/* Adds what is wrong to the list, which has a busy kind already if there is one. Limits as in
 * struct runtime_config: 0 is none. */
void strain_judge(const struct strain_sums *sums, uint64_t slow_commit_ms, uint64_t slow_call_ms,
                  struct troubles *list);
/* Adds a trouble if the trail was full. */
void strain_judge_trail(const struct strain_sums *sums, struct troubles *list);

#endif

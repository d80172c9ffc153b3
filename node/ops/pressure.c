/* See pressure.h. */
#include "node/ops/pressure.h"

#include <inttypes.h>

void pressure_note(struct pressure *pressure, const struct runtime_stats *stats)
{
    pressure->seconds[pressure->n++ % (PRESSURE_SECONDS + 1)] = (struct pressure_second){
        .commits = stats->commits,
        .commits_us = stats->commits_us,
        .rows_saved = stats->rows_saved,
        .calls = stats->calls,
        .slow_calls = stats->slow_calls,
        .cpu_us = stats->outside.cpu_us,
        .refused = {[PRESSURE_MEMORY] = stats->refused_memory,
                    [PRESSURE_ENTITIES] = stats->refused_entities,
                    [PRESSURE_RPC_MEMORY] = stats->outside.no_memory},
        .trail_full = stats->trail.full,
        .loop_lag_us = stats->outside.loop_lag_us,
    };
}

struct pressure_sums pressure_sum(const struct pressure *pressure, uint64_t late_ms)
{
    struct pressure_sums sums = {0};
    uint64_t seconds = pressure->n <= PRESSURE_SECONDS ? pressure->n : PRESSURE_SECONDS + 1;
    if (seconds < 2)
        return sums;
    const struct pressure_second *last =
        &pressure->seconds[(pressure->n - 1) % (PRESSURE_SECONDS + 1)];
    const struct pressure_second *first =
        &pressure->seconds[(pressure->n - seconds) % (PRESSURE_SECONDS + 1)];
    sums.commits = last->commits - first->commits;
    if (sums.commits > 0)
        sums.commit_mean_us = (last->commits_us - first->commits_us) / sums.commits;
    sums.rows_saved = last->rows_saved - first->rows_saved;
    sums.calls = last->calls - first->calls;
    sums.slow_calls = last->slow_calls - first->slow_calls;
    sums.cpu_percent = (uint32_t)((last->cpu_us - first->cpu_us) / (seconds - 1) / 10000);
    for (size_t i = 0; i < PRESSURE_LIMITS; i++)
        sums.refused[i] = last->refused[i] - first->refused[i];
    sums.trail_full = last->trail_full - first->trail_full;
    for (uint64_t i = 1; i < seconds; i++) {
        const struct pressure_second *s =
            &pressure->seconds[(pressure->n - i) % (PRESSURE_SECONDS + 1)];
        sums.late_seconds += late_ms != 0 && s->loop_lag_us >= late_ms * 1000;
        if (s->loop_lag_us > sums.loop_lag_us)
            sums.loop_lag_us = s->loop_lag_us;
    }
    return sums;
}

static void judge_refusals(const struct pressure_sums *s, struct health_conditions *list)
{
    static const char *const advice[PRESSURE_LIMITS] = {
        [PRESSURE_MEMORY] = "its entities need more than memory-max; raise memory-max",
        [PRESSURE_ENTITIES] = "more entities are in use than entities-max; raise entities-max",
        [PRESSURE_RPC_MEMORY] = ("requests and replies need more than rpc-memory-max; raise "
                                 "rpc-memory-max, send smaller batches"),
    };
    for (size_t i = 0; i < PRESSURE_LIMITS; i++)
        if (s->refused[i] > 0)
            health_conditions_add(list, CAUSE_MEMORY_SHORT, "",
                                  "it rejects calls for lack of memory (%" PRIu64
                                  " in the last %d s): %s, or add a node",
                                  s->refused[i], PRESSURE_SECONDS, advice[i]);
}

void pressure_judge_trail(const struct pressure_sums *s, struct health_conditions *list)
{
    if (s->trail_full > 0)
        health_conditions_add(
            list, CAUSE_TRAIL_FULL, "",
            "its trail could not record %" PRIu64
            " changes in the last %d s, so their replies waited for the store: raise trail-max, "
            "free space in run-folder or, if the log names a kind, reduce its state size",
            s->trail_full, PRESSURE_SECONDS);
}

/* Returns the cause and subject of what is slow: the first of a busy kind, a node without time and
 * slow commits that the list has, as the later ones follow from the earlier; else `otherwise`. */
static struct health_condition root_of(const struct health_conditions *list, enum cause otherwise)
{
    for (size_t i = 0; i < list->n; i++) {
        enum cause c = list->all[i].cause;
        if (c == CAUSE_KIND_BUSY || c == CAUSE_OVERLOADED || c == CAUSE_COMMITS_SLOW)
            return list->all[i];
    }
    return (struct health_condition){.cause = otherwise, .subject = ""};
}

/* A commit is timed until the node takes its answer up, so a busy node makes it look slow. */
static void judge_commits(const struct pressure_sums *s, uint64_t slow_commit_ms,
                          struct health_conditions *list)
{
    if (slow_commit_ms == 0 || s->commits < PRESSURE_COMMITS_MIN ||
        s->commit_mean_us < slow_commit_ms * 1000)
        return;
    struct health_condition root = root_of(
        list, s->cpu_percent >= PRESSURE_CPU_PERCENT ? CAUSE_OVERLOADED : CAUSE_COMMITS_SLOW);
    health_conditions_add(list, root.cause, root.subject,
                          "commits take %" PRIu64
                          " ms on average, and each durable call waits for one: %s "
                          "(slow-commit is %" PRIu64 " ms)",
                          s->commit_mean_us / 1000,
                          root.cause == CAUSE_COMMITS_SLOW
                              ? "check the database's disk and load, and the network"
                              : "the node itself is busy, so the database may not be the cause",
                          slow_commit_ms);
}

void pressure_judge(const struct pressure_sums *s, uint64_t slow_commit_ms, uint64_t slow_call_ms,
                    struct health_conditions *list)
{
    judge_refusals(s, list);
    struct health_condition root = root_of(list, CAUSE_OVERLOADED);
    if (s->late_seconds >= PRESSURE_LOOP_SECONDS)
        health_conditions_add(
            list, root.cause, root.subject,
            "its event loop is up to %" PRIu64
            " ms late: the node is short of CPU time, or a callback is blocking (the log "
            "names slow callbacks)",
            s->loop_lag_us / 1000);
    judge_commits(s, slow_commit_ms, list);
    root = root_of(list, CAUSE_CALLS_SLOW);
    if (slow_call_ms != 0 && s->slow_calls >= PRESSURE_CALLS_MIN &&
        s->slow_calls * PRESSURE_CALLS_PART >= s->calls)
        health_conditions_add(
            list, root.cause, root.subject,
            "%" PRIu64 " calls took longer than %" PRIu64
            " ms in the last %d s: see its log for the timing of the slowest, and `troupe "
            "top` for the load",
            s->slow_calls, slow_call_ms, PRESSURE_SECONDS);
}

/* See nagios.h. */
#include "tools/cli/cluster/nagios.h"

#include <inttypes.h>
#include <string.h>

#include "tools/cli/common/output.h"

/* A bar begins the performance data, and a line feed ends the line. */
static void put_text(FILE *out, const char *text)
{
    for (; *text != '\0'; text++)
        putc(*text == '|' || *text == '\n' ? '/' : *text, out);
}

static const char *word_of(int code)
{
    return code == NAGIOS_OK         ? "OK"
           : code == NAGIOS_WARNING  ? "WARNING"
           : code == NAGIOS_CRITICAL ? "CRITICAL"
                                     : "UNKNOWN";
}

/* Figures of all nodes that answered. Times are those of the worst, for what is waited for there.
 */
struct sums {
    uint64_t answered, entities, dirty, calls_per_s, slow_calls;
    uint64_t commit_us, durable_ms, lag_ms, loop_us;
};

static void raise_to(uint64_t *highest, uint64_t value)
{
    *highest = value > *highest ? value : *highest;
}

static struct sums add_up(const struct cluster_view *v)
{
    struct sums sums = {0};
    for (size_t i = 0; i < v->nodes_n; i++) {
        const Troupe__Rpc__NodeStatus *s = v->nodes[i].status;
        if (s == NULL)
            continue;
        sums.answered++;
        sums.entities += s->entities_resident;
        sums.dirty += s->entities_dirty;
        sums.calls_per_s += s->calls_per_s;
        sums.slow_calls += s->slow_calls;
        raise_to(&sums.commit_us, s->commit_mean_us);
        raise_to(&sums.durable_ms, s->durable_wait_ms);
        raise_to(&sums.lag_ms, s->persist_lag_ms);
        raise_to(&sums.loop_us, s->loop_lag_us);
    }
    return sums;
}

static void put_figures(FILE *out, const struct cluster_view *v)
{
    struct sums s = add_up(v);
    struct ring_counts counts = judge_partitions(v);
    fprintf(out, " | nodes=%zu answered=%" PRIu64 " unowned=%" PRIu64 " moving=%" PRIu64,
            v->nodes_n, s.answered, (uint64_t)counts.unowned, (uint64_t)counts.moving);
    fprintf(out, " entities=%" PRIu64 " dirty=%" PRIu64 " calls_per_s=%" PRIu64, s.entities,
            s.dirty, s.calls_per_s);
    fprintf(out, " slow_calls=%" PRIu64 "c commit=%.6fs durable_wait=%.3fs lag=%.3fs", s.slow_calls,
            (double)s.commit_us / 1e6, (double)s.durable_ms / 1e3, (double)s.lag_ms / 1e3);
    fprintf(out, " loop_lag=%.6fs\n", (double)s.loop_us / 1e6);
}

int nagios_show(FILE *out, const struct cluster_view *v, const struct verdict *verdict)
{
    int code = verdict->code == EXIT_OK ? NAGIOS_OK
               : verdict->is_critical   ? NAGIOS_CRITICAL
                                        : NAGIOS_WARNING;
    size_t more = verdict->reasons_n + verdict->reasons_left_out;
    fprintf(out, "TROUPE %s - ", word_of(code));
    if (more == 0)
        fprintf(out, "%zu node%s, %" PRIu32 " partitions", v->nodes_n, output_s(v->nodes_n),
                v->asked->partitions);
    else
        put_text(out, verdict->critical != NULL ? verdict->critical : verdict->reasons[0]);
    if (more > 1)
        fprintf(out, " (and %zu more: troupe status)", more - 1);
    put_figures(out, v);
    return code;
}

int nagios_show_error(FILE *out, bool answered, const char *why)
{
    int code = answered ? NAGIOS_UNKNOWN : NAGIOS_CRITICAL;
    fprintf(out, "TROUPE %s - ", word_of(code));
    put_text(out, why);
    putc('\n', out);
    return code;
}

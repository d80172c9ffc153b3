/* Metrics with labels. */
#include <stdio.h>

#include "node/metrics/metrics_impl.h"

enum { LABEL_BYTES = 600, VALUE_BYTES = 256, KIND_NAME_ROOM = 80 };

void labelled__info(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[4 * LABEL_BYTES], node[VALUE_BYTES], cluster[VALUE_BYTES], version[VALUE_BYTES],
        revision[VALUE_BYTES], zone[VALUE_BYTES];
    const struct runtime_config *c = &s->self->config;
    snprintf(labels, sizeof labels,
             "node=\"%s\",cluster=\"%s\",version=\"%s\",revision=\"%s\",zone=\"%s\"",
             text__escape(node, sizeof node, c->name),
             text__escape(cluster, sizeof cluster, c->cluster),
             text__escape(version, sizeof version, c->version),
             text__escape(revision, sizeof revision, c->revision == NULL ? "" : c->revision),
             text__escape(zone, sizeof zone, c->zone));
    text__sample(t, m->name, labels, 1);
}

void labelled__phase(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    for (int phase = RUNTIME_STARTING; phase <= RUNTIME_STOPPING; phase++) {
        char labels[LABEL_BYTES];
        snprintf(labels, sizeof labels, "phase=\"%s\"",
                 runtime_phase_name((enum runtime_phase)phase));
        text__sample(t, m->name, labels, (int)s->stats->phase == phase);
    }
}

void labelled__conditions(struct metrics_text *t, const struct metric *m,
                          const struct metrics_source *s)
{
    for (size_t i = 0; i < s->conditions_n; i++) {
        const struct metrics_condition *one = &s->conditions[i];
        char labels[LABEL_BYTES], subject[VALUE_BYTES];
        if (one->label == NULL)
            snprintf(labels, sizeof labels, "cause=\"%s\"", one->cause);
        else
            snprintf(labels, sizeof labels, "cause=\"%s\",%s=\"%s\"", one->cause, one->label,
                     text__escape(subject, sizeof subject, one->subject));
        text__sample(t, m->name, labels, one->present);
    }
}

/* ---- by kind ---- */

/* Names of kinds and methods need no escaping: name_check_kind has looked at them. */
static const char *kind_label(char labels[LABEL_BYTES], const struct kind *k)
{
    snprintf(labels, LABEL_BYTES, "kind=\"%s\"", k->def->name);
    return labels;
}

void labelled__calls(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++) {
        const struct kind *k = &s->kinds->all[i];
        for (size_t row = 0; row < tally_methods(k); row++) {
            for (int status = 0; status < TALLY_STATUSES; status++) {
                uint64_t n = k->tally->calls[row][status];
                if (n == 0)
                    continue;
                snprintf(labels, sizeof labels, "kind=\"%s\",method=\"%s\",status=\"%s\"",
                         k->def->name, tally_method(k, row), troupe_status_name(status));
                text__sample(t, m->name, labels, (double)n);
            }
        }
    }
}

void labelled__latency(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++)
        text__histogram(t, m->name, kind_label(labels, &s->kinds->all[i]),
                        &s->kinds->all[i].tally->latency, s->kinds->all[i].tally->examples);
}

void labelled__crashes(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++)
        text__sample(t, m->name, kind_label(labels, &s->kinds->all[i]),
                     (double)s->kinds->all[i].crashes_n);
}

void labelled__entities(struct metrics_text *t, const struct metric *m,
                        const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++)
        text__sample(t, m->name, kind_label(labels, &s->kinds->all[i]),
                     (double)s->kinds->all[i].entities_n);
}

void labelled__held(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++)
        text__sample(t, m->name, kind_label(labels, &s->kinds->all[i]),
                     s->kinds->all[i].breaker.tripped);
}

void labelled__slow(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->kinds->n; i++)
        text__sample(t, m->name, kind_label(labels, &s->kinds->all[i]),
                     (double)s->kinds->all[i].slow.ns / 1e9);
}

/* ---- by program of workers, which is known by its kinds ---- */

void labelled__workers(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s)
{
    for (size_t i = 0; s->workers != NULL && i < s->workers->programs_n; i++) {
        const struct worker_program *p = &s->workers->programs[i];
        char labels[LABEL_BYTES] = "kinds=\"";
        size_t len = strlen(labels);
        for (size_t k = 0; k < p->hello->kinds_n && len < LABEL_BYTES - KIND_NAME_ROOM; k++)
            len += (size_t)snprintf(labels + len, sizeof labels - len, "%s%s", k == 0 ? "" : ",",
                                    p->hello->kinds[k].kind.name);
        snprintf(labels + len, sizeof labels - len, "\"");
        text__sample(t, m->name, labels, stats_read(p, &m->figure));
    }
}

/* ---- by task name, which needs no escaping ---- */

static const char *task_label(char labels[LABEL_BYTES], const struct metrics_task *task)
{
    snprintf(labels, LABEL_BYTES, "task=\"%s\"", task->stats.name);
    return labels;
}

void labelled__tasks(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->tasks_n; i++)
        text__sample(t, m->name, task_label(labels, &s->tasks[i]),
                     stats_read(&s->tasks[i].stats, &m->figure));
}

void labelled__task_outcomes(struct metrics_text *t, const struct metric *m,
                             const struct metrics_source *s)
{
    static const char *const outcomes[] = {"ok", "failed", "cancelled"};
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->tasks_n; i++) {
        const Troupe__Rpc__TaskStats *stats = &s->tasks[i].stats;
        const uint64_t counts[] = {stats->succeeded, stats->failed, stats->cancelled};
        for (size_t k = 0; k < sizeof counts / sizeof counts[0]; k++) {
            snprintf(labels, sizeof labels, "task=\"%s\",outcome=\"%s\"", stats->name, outcomes[k]);
            text__sample(t, m->name, labels, (double)counts[k]);
        }
    }
}

void labelled__task_durations(struct metrics_text *t, const struct metric *m,
                              const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < s->tasks_n; i++)
        text__histogram_ms(t, m->name, task_label(labels, &s->tasks[i]), s->tasks[i].durations_ms);
}

/* ---- of the store ---- */

void labelled__commits(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s)
{
    if (s->stats->commit_latency != NULL)
        text__histogram(t, m->name, "", s->stats->commit_latency, NULL);
}

/* ---- of holds ---- */

void labelled__lost(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    const struct hold_losses *losses = s->stats->holds.losses;
    text__sample(t, m->name, "", losses == NULL ? 0 : (double)losses->partitions);
}

/* ---- by port ---- */

static const char *const port_names[PORTS_N] = {"clients", "nodes", "web"};

static const char *port_label(char labels[LABEL_BYTES], size_t port)
{
    snprintf(labels, LABEL_BYTES, "port=\"%s\"", port_names[port]);
    return labels;
}

void labelled__open(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < PORTS_N; i++)
        text__sample(t, m->name, port_label(labels, i), (double)s->stats->outside.ports[i].open);
}

void labelled__accepted(struct metrics_text *t, const struct metric *m,
                        const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < PORTS_N; i++)
        text__sample(t, m->name, port_label(labels, i),
                     (double)s->stats->outside.ports[i].accepted);
}

void labelled__refused(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < PORTS_N; i++)
        text__sample(t, m->name, port_label(labels, i), (double)s->stats->outside.ports[i].refused);
}

void labelled__tls(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < PORTS_N; i++)
        text__sample(t, m->name, port_label(labels, i),
                     (double)s->stats->outside.ports[i].tls_failures);
}

void labelled__log(struct metrics_text *t, const struct metric *m, const struct metrics_source *s)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    char labels[LABEL_BYTES];
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        snprintf(labels, sizeof labels, "level=\"%s\"", levels[i]);
        text__sample(t, m->name, labels, (double)s->stats->outside.log_lines[i]);
    }
}

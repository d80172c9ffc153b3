/* What the files of this folder share. */
#ifndef TROUPE_NODE_METRICS_IMPL_H
#define TROUPE_NODE_METRICS_IMPL_H

#include "node/kinds/tally.h"
#include "node/metrics/metrics.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };

/* Text that grows. */
struct metrics_text {
    struct arena *arena;
    char *data;
    size_t len, cap;
    bool failed; /* out of memory: what was written is lost */
    bool open;   /* OpenMetrics */
};

struct metric {
    const char *name, *help;
    enum metric_type type;
    const char *labels; /* for people: "kind, method"; NULL: none */
    struct stats_figure figure;
    /* Writes all samples of the metric, in place of the figure; NULL: there is only that. */
    void (*write)(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
};

extern const struct metric metrics_table[];
extern const size_t metrics_table_n;

/* ---- text.c ---- */

/* Writes a sample: NAME{LABELS} VALUE. labels: ready to be written; "" = none. */
void text__sample(struct metrics_text *t, const char *name, const char *labels, double value);
/* Writes all samples of a histogram whose values are in µs. labels: as of text__sample. examples:
 * TALLY_EXAMPLES of them, or NULL; OpenMetrics tells them beside the buckets. */
void text__histogram(struct metrics_text *t, const char *name, const char *labels,
                     const struct histogram *h, const struct tally_example *examples);
/* Writes a histogram whose values are in ms. Its buckets are 1,000 times as wide. */
void text__histogram_ms(struct metrics_text *t, const char *name, const char *labels,
                        const struct histogram *h);
/* Returns the text as a label's value: quotes, backslashes and line ends are escaped. Cut if need
 * be. */
const char *text__escape(char *out, size_t size, const char *text);

/* ---- labelled.c ---- */

void labelled__info(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
void labelled__phase(struct metrics_text *t, const struct metric *m,
                     const struct metrics_source *s);
void labelled__conditions(struct metrics_text *t, const struct metric *m,
                          const struct metrics_source *s);
void labelled__calls(struct metrics_text *t, const struct metric *m,
                     const struct metrics_source *s);
void labelled__latency(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s);
void labelled__crashes(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s);
void labelled__entities(struct metrics_text *t, const struct metric *m,
                        const struct metrics_source *s);
void labelled__slow(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
void labelled__held(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
/* Writes the figure, which is one of struct worker_program, of each program of workers. */
void labelled__workers(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s);
/* Writes the figure, which is a field of TaskStats, for each task name. */
void labelled__tasks(struct metrics_text *t, const struct metric *m,
                     const struct metrics_source *s);
void labelled__task_outcomes(struct metrics_text *t, const struct metric *m,
                             const struct metrics_source *s);
void labelled__task_durations(struct metrics_text *t, const struct metric *m,
                              const struct metrics_source *s);
void labelled__commits(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s);
void labelled__lost(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
void labelled__open(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
void labelled__accepted(struct metrics_text *t, const struct metric *m,
                        const struct metrics_source *s);
void labelled__refused(struct metrics_text *t, const struct metric *m,
                       const struct metrics_source *s);
void labelled__tls(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);
void labelled__log(struct metrics_text *t, const struct metric *m, const struct metrics_source *s);

#endif

/* How the calls of each kind have fared: their number by method and status, and how long they took
 * from when the node took a request up until its reply left. They are counted when the reply
 * leaves, by the node that has answered them: a call that was forwarded counts where its entity is.
 *
 * A *background run* answers no request: a message from an entity of this node, a reminder, a
 * timer, a hook or an attempt of a task. Such runs are counted apart, and have no latency. */
#ifndef TROUPE_NODE_TALLY_H
#define TROUPE_NODE_TALLY_H

#include "common/base/histogram.h"
#include "node/kinds/kinds.h"

/* Methods that every kind has come first; a power of two is there for statuses, so that no number
 * can lead out of it. */
enum { TALLY_STATUSES = 32, TALLY_BUILT_IN = BUILT_IN_END - BUILT_IN_FIRST };

/* A call that took so long, and the trace in which one can see why. */
struct tally_example {
    char trace_id[TRACE_ID_BYTES]; /* "": there is none */
    uint64_t us, at_ms;            /* at_ms: since 1970 */
};

enum { TALLY_EXAMPLES = HISTOGRAM_BUCKETS / HISTOGRAM_DECADE + 1 };

enum { TALLY_NAMES_MAX = 128 }; /* per kind; further names share the row "(other)" */
enum { TALLY_INFO_TYPES = TROUPE_INFO_ENTRIES + 1 };

struct tally_background {
    struct tally_background *next;
    char name[NAME_KIND_BYTES_MAX + 1];
    uint64_t runs[TALLY_STATUSES];
};

struct tally {
    /* By method: see tally_method. */
    uint64_t (*calls)[TALLY_STATUSES];
    size_t rows_n;                                 /* allocated in `calls` */
    struct histogram latency;                      /* in µs */
    struct tally_example examples[TALLY_EXAMPLES]; /* the last one of each power of ten */
    struct tally_background *background;
    size_t background_n;
    struct tally_background *by_method[METHODS_MAX];    /* saves messages the search by name */
    struct tally_background *by_info[TALLY_INFO_TYPES]; /* the same for `info` in C */
};

/* Counts requests whose replies leave now, linked by next. */
void tally_replies(struct kinds *kinds, const struct runtime_request *replies);

/* Counts a background run. Returns its row, or NULL if out of memory. */
struct tally_background *tally_run(struct kinds *kinds, const struct kind *kind, const char *name,
                                   enum troupe_status status);

/* Counts a background run of one of the kind's own methods. */
static inline void tally_message(struct kinds *kinds, const struct kind *kind, uint16_t method,
                                 enum troupe_status status)
{
    struct tally_background **row = &kind->tally->by_method[method];
    if (*row != NULL)
        (*row)->runs[status % TALLY_STATUSES]++;
    else
        *row = tally_run(kinds, kind, kind_method_name(kind, method), status);
}

/* tally_methods returns how many methods a kind's tally has, the next function the name of one. */
size_t tally_methods(const struct kind *kind);
const char *tally_method(const struct kind *kind, size_t i);

struct tally_sum {
    uint64_t calls, errors; /* an error: any status but OK */
};
struct tally_sum tally_sum(const struct kind *kind);
struct tally_sum tally_sum_with_background(const struct kind *kind);

#endif

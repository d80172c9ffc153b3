/* How often which values came: a log-linear histogram, as HdrHistogram has it. Values below 100
 * have a bucket each; above, each power of ten has 90 buckets, so that a bucket is never wider than
 * a tenth of its values. To count a value is one addition, and the buckets' ends fall on all round
 * numbers (1, 2, 5, 10, …), so that several can be put together without an error. */
#ifndef TROUPE_COMMON_BASE_HISTOGRAM_H
#define TROUPE_COMMON_BASE_HISTOGRAM_H

#include <stddef.h>
#include <stdint.h>

enum {
    HISTOGRAM_FIRST = 100, /* buckets of one value each */
    HISTOGRAM_DECADE = 90, /* buckets of each power of ten from there on */
    HISTOGRAM_DECADES = 6, /* so it ends at 100,000,000 */
    HISTOGRAM_BUCKETS = HISTOGRAM_FIRST + HISTOGRAM_DECADE * HISTOGRAM_DECADES,
};

struct histogram {
    uint64_t n[HISTOGRAM_BUCKETS]; /* the last one has all that is beyond, too */
    uint64_t sum;
};

static inline uint32_t histogram_bucket(uint64_t value)
{
    uint32_t before = 0;
    while (value >= HISTOGRAM_FIRST) {
        value /= 10;
        before += HISTOGRAM_DECADE;
    }
    return before + value < HISTOGRAM_BUCKETS ? before + (uint32_t)value : HISTOGRAM_BUCKETS - 1;
}

static inline void histogram_add(struct histogram *h, uint64_t value)
{
    h->n[histogram_bucket(value)]++;
    h->sum += value;
}

/* Returns the least value of a bucket; of HISTOGRAM_BUCKETS: the end of the last one. */
uint64_t histogram_from(uint32_t bucket);
uint64_t histogram_count(const struct histogram *h);
/* Returns the value that so many of a million did not reach or exceed, to a bucket's width; 0:
 * there are no values. since: what had been counted before, and is left out; or NULL. */
uint64_t histogram_quantile(const struct histogram *h, const struct histogram *since,
                            uint32_t of_a_million);
/* Puts buckets together: counts[i] has the values below ends[i], and not below ends[i - 1];
 * counts[n] has the rest. The ends ascend, and are ends of buckets. */
void histogram_merge(const struct histogram *h, const uint32_t *ends, size_t n, uint64_t *counts);

#endif

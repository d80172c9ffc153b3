#include "common/base/histogram.h"

uint64_t histogram_from(uint32_t bucket)
{
    if (bucket < HISTOGRAM_FIRST)
        return bucket;
    uint32_t decade = (bucket - HISTOGRAM_FIRST) / HISTOGRAM_DECADE;
    uint64_t from = 10 + (bucket - HISTOGRAM_FIRST) % HISTOGRAM_DECADE;
    for (uint32_t i = 0; i <= decade; i++)
        from *= 10;
    return from;
}

uint64_t histogram_count(const struct histogram *h)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++)
        count += h->n[i];
    return count;
}

uint64_t histogram_quantile(const struct histogram *h, const struct histogram *since,
                            uint32_t of_a_million)
{
    uint64_t count = histogram_count(h) - (since == NULL ? 0 : histogram_count(since));
    uint64_t rank = (uint64_t)((double)count * of_a_million / 1e6), below = 0;
    if (count == 0)
        return 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        below += h->n[i] - (since == NULL ? 0 : since->n[i]);
        if (below > rank || below == count)
            return histogram_from(i + 1);
    }
    return histogram_from(HISTOGRAM_BUCKETS);
}

void histogram_merge(const struct histogram *h, const uint32_t *ends, size_t n, uint64_t *counts)
{
    size_t at = 0;
    for (size_t i = 0; i <= n; i++)
        counts[i] = 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        while (at < n && histogram_from(i) >= ends[at])
            at++;
        counts[at] += h->n[i];
    }
}

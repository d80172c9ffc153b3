/* See calendar.h. The search visits the zone's spans of constant offset in order. */
#include "node/plans/entity/calendar/calendar.h"

#include "common/base/date.h"

#define YEAR_10000_S INT64_C(253402300800)

enum { EVERY_HOUR = (1 << 24) - 1, REPEATED_S_MAX = 2 * TZIF_OFFSET_S_MAX };

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

uint64_t calendar_next(const struct calendar *c, uint64_t after_ms)
{
    int64_t from_s = (int64_t)(after_ms / 1000) + 1;
    int64_t reached_s = INT64_MIN; /* the latest local time at which an earlier span ended */
    for (int64_t start_s = from_s - REPEATED_S_MAX; start_s < YEAR_10000_S;) {
        struct tzif_span span = tzif_span_at(&c->zone, start_s);
        int64_t local_s = later(start_s, from_s) + span.offset_s;
        if (c->cron.hours != EVERY_HOUR)
            local_s = start_s >= from_s ? reached_s : later(local_s, reached_s);
        int64_t s = later(cron_next(&c->cron, local_s) - span.offset_s, start_s);
        if (s < span.end_s)
            return s < YEAR_10000_S ? (uint64_t)s * 1000 : CALENDAR_NEVER;
        reached_s = later(reached_s, span.end_s + span.offset_s);
        start_s = span.end_s;
    }
    return CALENDAR_NEVER;
}

/* Moves from the first firing in a set of hours to the last one, if the limits allow it. Returns
 * the number of firings passed. */
static uint64_t cross(const struct cron *c, uint64_t hours, uint64_t *at_ms, uint64_t until_ms,
                      uint64_t max)
{
    int n = __builtin_popcountll(hours) * __builtin_popcountll(c->minutes) - 1;
    int64_t s = (63 - __builtin_clzll(hours) - __builtin_ctzll(hours)) * DATE_HOUR_S +
                (63 - __builtin_clzll(c->minutes) - __builtin_ctzll(c->minutes)) * DATE_MINUTE_S;
    if ((uint64_t)n > max || *at_ms + (uint64_t)s * 1000 > until_ms)
        return 0;
    *at_ms += (uint64_t)s * 1000;
    return (uint64_t)n;
}

/* Passes the rest of the local day or hour in one step, if *at_ms is the first firing of an hour.
 * Returns the number of firings passed. */
static uint64_t leap(const struct calendar *c, uint64_t *at_ms, uint64_t until_ms, uint64_t max)
{
    int64_t s = (int64_t)(*at_ms / 1000);
    struct tzif_span span = tzif_span_at(&c->zone, s);
    int64_t local_s = s + span.offset_s, in_day_s = local_s - date_day(local_s) * DATE_DAY_S;
    if (cron_next(&c->cron, local_s - in_day_s % DATE_HOUR_S) != local_s)
        return 0;
    if ((uint64_t)span.end_s <= until_ms / 1000)
        until_ms = (uint64_t)span.end_s * 1000 - 1;
    uint64_t n = cross(&c->cron, c->cron.hours >> in_day_s / DATE_HOUR_S, at_ms, until_ms, max);
    return n > 0 ? n : cross(&c->cron, 1, at_ms, until_ms, max);
}

uint64_t calendar_advance(const struct calendar *c, uint64_t *at_ms, uint64_t until_ms,
                          uint64_t max)
{
    uint64_t n = 0;
    while (n < max) {
        uint64_t next_ms = calendar_next(c, *at_ms);
        if (next_ms > until_ms || next_ms == CALENDAR_NEVER)
            break;
        *at_ms = next_ms;
        n += 1 + leap(c, at_ms, until_ms, max - n - 1);
    }
    return n;
}

/* Describes an entity's history in its row, so that retention reads no record. The summary is
 * saved with the plans (plans/entity/plans.h), whose wake time includes its expiry.
 *
 * Records are grouped into *periods* of one day, or of a thirtieth of a longer retention. A period
 * expires as a whole. */
#ifndef TROUPE_NODE_HISTORY_SUMMARY_H
#define TROUPE_NODE_HISTORY_SUMMARY_H

#include <stdbool.h>

#include "common/base/arena.h"
#include "plans.pb-c.h"

enum { HISTORY_PERIODS_MAX = 32, HISTORY_FAILED_MAX = 16 };

/* A zeroed summary describes a history without records. */
struct history_summary {
    uint32_t days, periods_n, failed_n;
    uint64_t firsts[HISTORY_PERIODS_MAX]; /* each period's first change, ascending */
    uint64_t ends_s[HISTORY_PERIODS_MAX]; /* Unix times after each period's last record */
    uint32_t
        failed[HISTORY_FAILED_MAX]; /* hashes of the methods with an error since the last change */
};

static inline bool summary_has_records(const struct history_summary *s)
{
    return s != NULL && s->periods_n > 0;
}

/* Returns when the oldest period expires, or UINT64_MAX. s may be NULL. */
static inline uint64_t summary_expiry_ms(const struct history_summary *s)
{
    return summary_has_records(s) ? (s->ends_s[0] + s->days * UINT64_C(86400)) * 1000 : UINT64_MAX;
}

/* Notes a new record, and forgets the periods that lie wholly below the change `low`. */
void summary_add(struct history_summary *s, uint64_t change, uint64_t low, uint64_t now_ms);
/* Forgets the expired periods. Returns the first change to keep, or UINT64_MAX for none. */
uint64_t summary_expire(struct history_summary *s, uint64_t now_ms);
/* Returns whether an error of this method still gets a record. s may be NULL. */
bool summary_wants_error(const struct history_summary *s, uint32_t method);

/* Fills a message, which then points into the summary. */
void summary_write(struct history_summary *s, Troupe__Plans__History *to);
/* Allocates *out. Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int summary_read(const Troupe__Plans__History *from, struct history_summary **out);

#endif

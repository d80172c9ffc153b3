/* Computes when a cron expression fires in a time zone. Times are in ms since 1970.
 *
 * Local times that a transition skips fire once, at the transition. A repeated local time fires at
 * its first occurrence. An expression that matches every hour follows the clock instead: repeated
 * times fire twice, and skipped times do not fire. */
#ifndef TROUPE_NODE_PLANS_ENTITY_CALENDAR_CALENDAR_H
#define TROUPE_NODE_PLANS_ENTITY_CALENDAR_CALENDAR_H

#include "node/plans/entity/calendar/cron.h"
#include "node/plans/entity/calendar/tzif.h"

#define CALENDAR_NEVER (UINT64_C(1) << 53) /* stands for any time after the year 9999 */

struct calendar {
    struct cron cron;
    struct tzif zone;
};

/* Returns the first firing after a time, or CALENDAR_NEVER. */
uint64_t calendar_next(const struct calendar *c, uint64_t after_ms);
/* Advances *at_ms by up to `max` firings, but not beyond until_ms. Returns their number. The cost
 * grows with the number of days, not firings. */
uint64_t calendar_advance(const struct calendar *c, uint64_t *at_ms, uint64_t until_ms,
                          uint64_t max);

#endif

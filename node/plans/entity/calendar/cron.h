/* Five-field cron expressions (docs/guides/reminders.md), without time zones. */
#ifndef TROUPE_NODE_PLANS_ENTITY_CALENDAR_CRON_H
#define TROUPE_NODE_PLANS_ENTITY_CALENDAR_CRON_H

#include <stdbool.h>
#include <stdint.h>

enum { CRON_BYTES_MAX = 255, CRON_WHY_BYTES = 256 };

struct cron {
    /* Bit n is set if the value n matches. Day 0 is a month's last, and weekday 0 is Sunday. */
    uint64_t minutes, hours, days, months, weekdays;
    uint64_t nth_weekdays; /* bit 7n + w: the nth weekday w of a month; n is 0 for the last */
    bool either_day;       /* a date needs to match only one of the two day fields */
    char text[CRON_BYTES_MAX + 1]; /* printable ASCII, with one space between fields */
};

/* Returns false, with a reason, if the expression is invalid or matches no date. */
bool cron_parse(struct cron *c, const char *text, char why[CRON_WHY_BYTES]);
/* Returns the first match at or after a local time. Both are in seconds since 1970. */
int64_t cron_next(const struct cron *c, int64_t local_s);

#endif

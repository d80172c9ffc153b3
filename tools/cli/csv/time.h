/* Dates and times as people write them: 2026-12-31T20:00:00Z, 2026-12-31 20:00:00.5+01, 31.12.2026
 * 20:00, 12/31/2026 8:00 PM, Thu, 31 Dec 2026, December 31, 2026. */
#ifndef TROUPE_TOOLS_CLI_CSV_TIME_H
#define TROUPE_TOOLS_CLI_CSV_TIME_H

#include "tools/cli/csv/csv.h"

/* Orders of 03/04/2026, as bits of a set. */
enum { CSV_DAY_FIRST = 1, CSV_MONTH_FIRST = 2, CSV_ANY_ORDER = 3 };
/* Beside an order that the user has said: it holds for 03.04.2026 too, which else has the day
 * first. */
enum { CSV_ALSO_WITH_DOTS = 4 };

/* The zone of times that name none. */
struct csv_zone {
    enum { CSV_ZONE_UNKNOWN, CSV_ZONE_FIXED, CSV_ZONE_LOCAL /* of the process: TZ */ } is;
    int east_s; /* of a fixed one */
};

struct csv_time {
    int year, month, day, hour, minute, second, us;
    struct csv_zone zone;
};

/* Reads UTC, Z, +01:00 and the like. False: it is something else. */
bool csv_zone_read(const char *text, struct csv_zone *zone);

/* Returns the orders in which the text is a date; both, if its form leaves no doubt. */
unsigned csv_time_orders(const char *text);
/* Reads a date, with or without a time. False: it is none, or the orders give two dates. */
bool csv_time_read(const char *text, unsigned orders, struct csv_time *time,
                   char why[CSV_WHY_BYTES]);
/* Finds the whole seconds since 1970. False: the zone is not known, or its clocks have shown that
 * time twice, or never. */
bool csv_time_seconds(const struct csv_time *time, struct csv_zone zone, int64_t *seconds,
                      char why[CSV_WHY_BYTES]);

#endif

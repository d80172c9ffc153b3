/* Converts between Gregorian dates and days since 1970, with Howard Hinnant's algorithms. Years
 * must be positive. */
#ifndef TROUPE_COMMON_BASE_DATE_H
#define TROUPE_COMMON_BASE_DATE_H

#include <stdint.h>

#define DATE_MINUTE_S INT64_C(60)
#define DATE_HOUR_S   INT64_C(3600)
#define DATE_DAY_S    INT64_C(86400)

struct date {
    int year, month, day; /* months and days start at 1 */
};

/* Returns the day number of a month's first day. Month 13 is January of the next year. */
static inline int64_t date_month_start(int year, int month)
{
    int64_t y = year - (month <= 2), m = month > 2 ? month - 3 : month + 9;
    return y * 365 + y / 4 - y / 100 + y / 400 + (153 * m + 2) / 5 - 719468;
}

static inline int date_month_length(int year, int month)
{
    return (int)(date_month_start(year, month + 1) - date_month_start(year, month));
}

static inline struct date date_of(int64_t day)
{
    int era = (int)((day + 719468) / 146097), in_era = (int)((day + 719468) % 146097);
    int year = (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
    int in_year = in_era - (365 * year + year / 4 - year / 100), month = (5 * in_year + 2) / 153;
    return (struct date){.year = era * 400 + year + (month >= 10),
                         .month = month < 10 ? month + 3 : month - 9,
                         .day = in_year - (153 * month + 2) / 5 + 1};
}

/* Returns 0 for a Sunday, and 6 for a Saturday. */
static inline int date_weekday(int64_t day)
{
    return (int)((day % 7 + 11) % 7);
}

/* Returns the day number of a time in seconds since 1970, which may be negative. */
static inline int64_t date_day(int64_t s)
{
    return s / DATE_DAY_S - (s % DATE_DAY_S < 0);
}

#endif

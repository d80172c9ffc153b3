/* See time.h. A text is read once in each order, and the readings are compared. */
#include "tools/cli/csv/time.h"

#include <ctype.h>
#include <strings.h>
#include <time.h>

#include "common/base/text.h"

enum { DAY_S = 86400 };

static const char *const months[] = {"january",  "february", "march",  "april",     "may",
                                     "june",     "july",     "august", "september", "october",
                                     "november", "december", NULL};
static const char *const weekdays[] = {"monday", "tuesday",  "wednesday", "thursday",
                                       "friday", "saturday", "sunday",    NULL};

/* ---- words ---- */

/* Steps over blanks, and any of these signs. */
static void skip(const char **at, const char *signs)
{
    for (size_t n; **at != '\0'; *at += n)
        if ((n = strchr(signs, **at) != NULL ? 1 : text_blank(*at)) == 0)
            return;
}

static bool take(const char **at, const char *word)
{
    size_t len = strlen(word);
    bool is_there = strncasecmp(*at, word, len) == 0;
    *at += is_there ? len : 0;
    return is_there;
}

/* Reads at most `most` digits, and returns how many there were. */
static int take_digits(const char **at, int most, int *value)
{
    int n = 0;
    for (*value = 0; n < most && isdigit((unsigned char)**at); n++)
        *value = *value * 10 + *(*at)++ - '0';
    return n;
}

/* Reads one of the names, of which three letters are enough. Returns its number from 1, or 0. */
static int take_name(const char **at, const char *const *names)
{
    size_t len = 0;
    while (isalpha((unsigned char)(*at)[len]))
        len++;
    for (int i = 0; len >= 3 && names[i] != NULL; i++)
        if (strncasecmp(*at, names[i], len) == 0) {
            *at += len;
            return i + 1;
        }
    return 0;
}

/* ---- parts ---- */

static bool take_year(const char **at, struct csv_time *t)
{
    skip(at, ",.-/");
    return take_digits(at, 5, &t->year) == 4;
}

/* Reads 31.12.2026, 12/31/2026 or 31 Dec 2026 behind their first number. */
static bool take_year_last(const char **at, int first, unsigned order, struct csv_time *t)
{
    char sign = **at;
    int second;
    skip(at, ".-/");
    t->day = first;
    if ((t->month = take_name(at, months)) != 0)
        return take_year(at, t);
    if (take_digits(at, 2, &second) == 0 || **at != sign || strchr(".-/", sign) == NULL)
        return false;
    bool day_first = (order & CSV_DAY_FIRST) != 0 || (sign == '.' && order == CSV_MONTH_FIRST);
    t->day = day_first ? first : second;
    t->month = day_first ? second : first;
    return take_year(at, t);
}

static bool take_date(const char **at, unsigned order, struct csv_time *t)
{
    int first;
    if (take_name(at, weekdays) != 0)
        skip(at, ",.");
    if ((t->month = take_name(at, months)) != 0) {
        skip(at, ".-");
        return take_digits(at, 3, &t->day) <= 2 && take_year(at, t);
    }
    int n = take_digits(at, 5, &first);
    if (n == 1 || n == 2)
        return take_year_last(at, first, order, t);
    char sign[2] = {**at, '\0'};
    t->year = first;
    return n == 4 && *sign != '\0' && strchr(".-/", *sign) != NULL && take(at, sign) &&
           take_digits(at, 2, &t->month) > 0 && take(at, sign) && take_digits(at, 3, &t->day) <= 2;
}

static bool take_clock(const char **at, struct csv_time *t)
{
    if (take_digits(at, 2, &t->hour) == 0 || !take(at, ":") || take_digits(at, 2, &t->minute) < 2)
        return false;
    if (take(at, ":")) {
        if (take_digits(at, 2, &t->second) < 2)
            return false;
        if (take(at, ".") || take(at, ",")) {
            for (int n = take_digits(at, 6, &t->us); n < 6; n++)
                t->us *= 10;
            *at += strspn(*at, "0123456789");
        }
    }
    skip(at, "");
    bool pm = take(at, "pm") || take(at, "p.m.");
    if (pm || take(at, "am") || take(at, "a.m.")) {
        if (t->hour < 1 || t->hour > 12)
            return false;
        t->hour = t->hour % 12 + (pm ? 12 : 0);
    }
    return t->hour < 24 && t->minute < 60 && t->second < 60;
}

bool csv_zone_read(const char *at, struct csv_zone *zone)
{
    int hours, minutes = 0, seconds = 0;
    bool named = take(&at, "UTC") || take(&at, "GMT") || take(&at, "Z");
    *zone = (struct csv_zone){.is = CSV_ZONE_FIXED};
    if (*at == '\0')
        return named;
    bool west = take(&at, "-");
    if ((!west && !take(&at, "+")) || take_digits(&at, 2, &hours) == 0)
        return false;
    if ((take(&at, ":") || *at != '\0') && take_digits(&at, 2, &minutes) < 2)
        return false;
    if (take(&at, ":") && take_digits(&at, 2, &seconds) < 2)
        return false;
    zone->east_s = (west ? -1 : 1) * (hours * 3600 + minutes * 60 + seconds);
    return *at == '\0' && hours < 16 && minutes < 60 && seconds < 60;
}

static bool is_date(const struct csv_time *t)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    bool leap = t->year % 4 == 0 && (t->year % 100 != 0 || t->year % 400 == 0);
    return t->year >= 1 && t->month >= 1 && t->month <= 12 && t->day >= 1 &&
           t->day <= days[t->month - 1] + (leap && t->month == 2);
}

static bool read_in(const char *at, unsigned order, struct csv_time *t)
{
    *t = (struct csv_time){0};
    if (!take_date(&at, order, t) || !is_date(t))
        return false;
    if (*at == '\0')
        return true;
    skip(&at, "Tt,");
    if (!take_clock(&at, t))
        return false;
    skip(&at, "");
    return *at == '\0' || csv_zone_read(at, &t->zone);
}

/* ---- the whole ---- */

unsigned csv_time_orders(const char *text)
{
    struct csv_time t;
    return (read_in(text, CSV_DAY_FIRST, &t) ? CSV_DAY_FIRST : 0u) |
           (read_in(text, CSV_MONTH_FIRST, &t) ? CSV_MONTH_FIRST : 0u);
}

bool csv_time_read(const char *text, unsigned orders, struct csv_time *t, char why[CSV_WHY_BYTES])
{
    struct csv_time other = {0};
    bool by_day = (orders & CSV_DAY_FIRST) != 0 && read_in(text, CSV_DAY_FIRST, t);
    bool by_month = (orders & CSV_MONTH_FIRST) != 0 &&
                    read_in(text, orders & ~(unsigned)CSV_DAY_FIRST, by_day ? &other : t);
    if (by_day && by_month && t->day != other.day)
        return csv_refuse(
            why,
            "%.60s can be in month %d or in month %d: use --dates day-first or --dates month-first",
            text, t->month, other.month);
    if (by_day || by_month)
        return true;
    if (csv_time_orders(text) != 0)
        return csv_refuse(why, "%.60s is not a date with the %s first", text,
                          (orders & CSV_DAY_FIRST) != 0 ? "day" : "month");
    return csv_refuse(why,
                      "\"%.60s\" is not a date such as 2026-12-31 or 31.12.2026 20:00 +01:00; use "
                      "four-digit years and numeric UTC offsets",
                      text);
}

static int64_t east_at(int64_t seconds)
{
    time_t when = (time_t)seconds;
    struct tm local = {0};
    localtime_r(&when, &local);
    return local.tm_gmtoff;
}

bool csv_time_seconds(const struct csv_time *t, struct csv_zone zone, int64_t *seconds,
                      char why[CSV_WHY_BYTES])
{
    struct tm day = {.tm_year = t->year - 1900, .tm_mon = t->month - 1, .tm_mday = t->day};
    int64_t clock = (int64_t)timegm(&day) + (t->hour * 3600 + t->minute * 60 + t->second);
    if (t->zone.is != CSV_ZONE_UNKNOWN)
        zone = t->zone;
    if (zone.is == CSV_ZONE_UNKNOWN)
        return csv_refuse(
            why, "the time zone is missing: use --zone, such as --zone UTC or --zone Europe/Paris");
    *seconds = clock - zone.east_s;
    if (zone.is == CSV_ZONE_FIXED)
        return true;
    /* Clocks are set at most once in two days. */
    int64_t before = east_at(clock - DAY_S), after = east_at(clock + DAY_S);
    bool as_before = east_at(clock - before) == before;
    bool as_after = after != before && east_at(clock - after) == after;
    *seconds = clock - (as_before ? before : after);
    return as_before != as_after ||
           csv_refuse(
               why,
               "in the zone of --zone, %02d:%02d %s on that day: add a UTC offset, such as +01:00",
               t->hour, t->minute, as_before ? "occurs twice" : "does not exist");
}

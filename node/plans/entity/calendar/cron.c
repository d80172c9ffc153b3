/* See cron.h. The syntax is that of Vixie cron, plus common extensions: full names, ranges that
 * wrap around, "5/15", "?", "L" and "SAT#1". */
#include "node/plans/entity/calendar/cron.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/date.h"
#include "common/base/text.h"

enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS_N };
enum { LAST_DAY = 0, LEAP_YEAR = 2000, NAME_LETTERS_MIN = 3, WEEK_DAYS = 7, WEEKS_MAX = 5 };

static const char *const months[] = {"january",   "february", "march",    "april",
                                     "may",       "june",     "july",     "august",
                                     "september", "october",  "november", "december"};
static const char *const weekdays[] = {"sunday",   "monday", "tuesday", "wednesday",
                                       "thursday", "friday", "saturday"};

static const struct field {
    const char *name, *values;
    int min, max;
    int n; /* distinct values: weekdays 0 and 7 are the same */
    const char *const *names;
} fields[FIELDS_N] = {
    [MINUTE] = {"minute", "0 to 59", 0, 59, 60, NULL},
    [HOUR] = {"hour", "0 to 23", 0, 23, 24, NULL},
    [DAY] = {"day of the month", "1 to 31, L", 1, 31, 31, NULL},
    [MONTH] = {"month", "1 to 12, JAN to DEC", 1, 12, 12, months},
    [WEEKDAY] = {"day of the week", "0 to 7, SUN to SAT, SAT#1 to SAT#5, SAT#L", 0, 7, 7, weekdays},
};

static bool has(uint64_t bits, int64_t n)
{
    return (bits >> n & 1) != 0;
}

/* ---- one field; each reader moves *at past what it accepts ---- */

static bool take(const char **at, const char *any_of)
{
    bool found = **at != '\0' && strchr(any_of, **at) != NULL;
    *at += found;
    return found;
}

/* Returns -1 if there is no number in the range. */
static int read_number(const char **at, int min, int max)
{
    size_t len = strspn(*at, "0123456789");
    long n = len == 0 ? -1 : strtol(*at, NULL, 10);
    *at += len;
    return n < min || n > max ? -1 : (int)n;
}

/* Reads a number or a name. Returns -1 if it is invalid. */
static int read_value(const char **at, const struct field *f)
{
    size_t len = strcspn(*at, "-/,# ");
    for (int i = 0; f->names != NULL && len >= NAME_LETTERS_MIN && i < f->n; i++) {
        if (strncasecmp(*at, f->names[i], len) == 0) {
            *at += len;
            return f->min + i;
        }
    }
    return read_number(at, f->min, f->max);
}

/* Reads one element of a list. Returns its values, or 0 if it is invalid. */
static uint64_t read_range(const char **at, const struct field *f)
{
    int first = f->min, last = f->max;
    uint64_t bits = 0;
    if (f == &fields[DAY] && take(at, "Ll"))
        return UINT64_C(1) << LAST_DAY;
    if (!take(at, f == &fields[DAY] || f == &fields[WEEKDAY] ? "*?" : "*")) {
        first = read_value(at, f);
        if (take(at, "-"))
            last = read_value(at, f);
        else if (**at != '/')
            last = first;
    }
    int step = take(at, "/") ? read_number(at, 1, f->n) : 1;
    if (first < 0 || last < 0 || step < 0)
        return 0;
    for (int n = first; n <= (last < first ? last + f->n : last); n += step)
        bits |= UINT64_C(1) << (f->min + (n - f->min) % f->n);
    return bits;
}

/* Reads an element such as SAT#1. Returns its bit of cron.nth_weekdays, or 0 if it is invalid. */
static uint64_t read_nth_weekday(const char **at)
{
    int weekday = read_value(at, &fields[WEEKDAY]);
    int nth = !take(at, "#") ? -1 : take(at, "Ll") ? LAST_DAY : read_number(at, 1, WEEKS_MAX);
    return weekday < 0 || nth < 0 ? 0 : UINT64_C(1) << (nth * WEEK_DAYS + weekday % WEEK_DAYS);
}

static bool read_field(struct cron *c, const char *text, const struct field *f, uint64_t *bits,
                       char *why)
{
    const char *at = text;
    size_t len = strcspn(text, " ");
    uint64_t more;
    do {
        bool is_nth = f == &fields[WEEKDAY] && at[strcspn(at, "#, ")] == '#';
        more = is_nth ? read_nth_weekday(&at) : read_range(&at, f);
        *(is_nth ? &c->nth_weekdays : bits) |= more;
    } while (more != 0 && take(&at, ","));
    if (more != 0 && at == text + len)
        return true;
    snprintf(why, CRON_WHY_BYTES,
             "invalid %s \"%.*s\" in the schedule: expected %s, *, a list (1,3), a range (1-3) or "
             "a step (*/2) of at most %d",
             f->name, len < 60 ? (int)len : 60, text, f->values, f->n);
    return false;
}

/* ---- the expression ---- */

/* Returns the length of leading white space, a no-break space or a byte-order mark. */
static size_t blank_len(const char *at)
{
    if (strncmp(at, "\xc2\xa0", 2) == 0)
        return 2;
    return strncmp(at, TEXT_MARK, 3) == 0 ? 3 : strspn(at, " \t\r\n");
}

/* Keeps only the spaces that separate fields. Returns NULL, or what is wrong. */
static const char *normalize(const char *at, char out[CRON_BYTES_MAX + 1])
{
    for (size_t len = 0;; at++) {
        bool spaced = blank_len(at) > 0;
        while (blank_len(at) > 0)
            at += blank_len(at);
        out[len] = '\0';
        if (*at == '\0')
            return NULL;
        if (*at < '!' || *at > '~')
            return "a schedule must consist of printable ASCII characters";
        spaced = spaced && len > 0 && out[len - 1] != ',' && *at != ',';
        if (len + spaced >= CRON_BYTES_MAX)
            return "a schedule is limited to 255 bytes";
        if (spaced)
            out[len++] = ' ';
        out[len++] = *at;
    }
}

static const char *expand(const char *text)
{
    static const char *const all[][2] = {{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
                                         {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
                                         {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
                                         {"@annually", "0 0 1 1 *"}};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (strcasecmp(text, all[i][0]) == 0)
            return all[i][1];
    }
    return text;
}

/* Finds the start of each field. Returns whether there are exactly five. */
static bool split(const char *at, const char *starts[FIELDS_N])
{
    for (int i = 0; i < FIELDS_N; i++) {
        if (i > 0 && !take(&at, " "))
            return false;
        starts[i] = at;
        at += strcspn(at, " ");
    }
    return *at == '\0';
}

static bool matches_date(const struct cron *c, int day, int month_length)
{
    return has(c->days, day) || (has(c->days, LAST_DAY) && day == month_length);
}

/* Returns the weekdays that match on a day of a month, as bits. */
static uint64_t weekdays_on(const struct cron *c, int day, int month_length)
{
    uint64_t nth = c->nth_weekdays >> ((day - 1) / WEEK_DAYS + 1) * WEEK_DAYS;
    uint64_t last = day + WEEK_DAYS > month_length ? c->nth_weekdays : 0;
    return (c->weekdays | nth | last) & ((1U << WEEK_DAYS) - 1);
}

/* Every date falls on each weekday within 40 years, so any weekday will do. */
static bool has_a_date(const struct cron *c)
{
    for (int month = 1; month <= 12; month++) {
        for (int year = LEAP_YEAR; has(c->months, month) && year <= LEAP_YEAR + 1; year++) {
            int length = date_month_length(year, month);
            for (int day = 1; day <= length; day++) {
                if (matches_date(c, day, length) && weekdays_on(c, day, length) != 0)
                    return true;
            }
        }
    }
    return c->either_day;
}

bool cron_parse(struct cron *c, const char *text, char why[CRON_WHY_BYTES])
{
    uint64_t *bits[FIELDS_N] = {&c->minutes, &c->hours, &c->days, &c->months, &c->weekdays};
    const char *starts[FIELDS_N];
    *c = (struct cron){0};
    const char *wrong = normalize(text, c->text);
    if (wrong != NULL) {
        snprintf(why, CRON_WHY_BYTES, "%s", wrong);
        return false;
    }
    if (!split(expand(c->text), starts)) {
        snprintf(
            why, CRON_WHY_BYTES,
            "invalid schedule \"%.60s\": expected five fields (minute, hour, day, month, weekday) "
            "such as \"0 7 * * MON\", or @hourly, @daily, @weekly, @monthly or @yearly",
            c->text);
        return false;
    }
    for (int i = 0; i < FIELDS_N; i++) {
        if (!read_field(c, starts[i], &fields[i], bits[i], why))
            return false;
    }
    c->either_day = !take(&starts[DAY], "*?") && !take(&starts[WEEKDAY], "*?");
    if (has_a_date(c))
        return true;
    snprintf(
        why, CRON_WHY_BYTES,
        "the schedule \"%.60s\" never fires: its months have no such day. Use L for the last day",
        c->text);
    return false;
}

/* ---- matching ---- */

static bool matches_day(const struct cron *c, int64_t day, struct date d)
{
    int length = date_month_length(d.year, d.month);
    bool by_date = matches_date(c, d.day, length);
    bool by_weekday = has(weekdays_on(c, d.day, length), date_weekday(day));
    return c->either_day ? by_date || by_weekday : by_date && by_weekday;
}

/* Returns the first matching time of day at or after from_s, or -1. */
static int64_t next_in_day(const struct cron *c, int64_t from_s)
{
    int64_t from = (from_s + DATE_MINUTE_S - 1) / DATE_MINUTE_S;
    for (int64_t hour = from / 60, minute = from % 60; hour < 24; hour++, minute = 0) {
        if (has(c->hours, hour) && c->minutes >> minute != 0)
            return hour * DATE_HOUR_S +
                   (minute + __builtin_ctzll(c->minutes >> minute)) * DATE_MINUTE_S;
    }
    return -1;
}

int64_t cron_next(const struct cron *c, int64_t local_s)
{
    for (int64_t day = date_day(local_s), from_s = local_s - day * DATE_DAY_S;; from_s = 0) {
        struct date d = date_of(day);
        bool in_month = has(c->months, d.month);
        int64_t s = in_month && matches_day(c, day, d) ? next_in_day(c, from_s) : -1;
        if (s >= 0)
            return day * DATE_DAY_S + s;
        day = in_month ? day + 1 : date_month_start(d.year, d.month + 1);
    }
}

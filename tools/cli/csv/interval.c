/* See interval.h. */
#include "tools/cli/csv/interval.h"

#include <stdio.h>
#include <string.h>

enum { DAY_S = 86400, SECOND_US = 1000000 };

/* The sum of both members, which may have different signs. */
struct span {
    int64_t seconds, us;
};

static bool take(const char **at, const char *word)
{
    bool found = strncmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    return found;
}

static int64_t take_sign(const char **at)
{
    return !take(at, "+") && take(at, "-") ? -1 : 1;
}

/* Reads at most `most` digits, and returns how many there were. */
static int take_digits(const char **at, int most, int64_t *value)
{
    int n = 0;
    for (*value = 0; n < most && **at >= '0' && **at <= '9'; n++)
        *value = *value * 10 + (*(*at)++ - '0');
    return n;
}

/* Returns the text after "3 days", or all of it if it does not begin with days. */
static const char *take_days(const char *text, struct span *span)
{
    const char *at = text;
    int64_t sign = take_sign(&at), days;
    if (take_digits(&at, 10, &days) == 0 || !(take(&at, " days") || take(&at, " day")))
        return text;
    span->seconds = sign * days * DAY_S;
    return at + strspn(at, ", ");
}

static bool read_clock(const char *at, struct span *span)
{
    int64_t sign = take_sign(&at), hours, minutes, seconds, us = 0;
    if (take_digits(&at, 10, &hours) == 0 || !take(&at, ":") || take_digits(&at, 2, &minutes) < 2 ||
        !take(&at, ":") || take_digits(&at, 2, &seconds) < 2)
        return false;
    if (take(&at, "."))
        for (int n = take_digits(&at, 6, &us); n < 6; n++)
            us *= 10;
    span->seconds += sign * (hours * 3600 + minutes * 60 + seconds);
    span->us = sign * us;
    return *at == '\0' && minutes < 60 && seconds < 60;
}

static void write_span(struct span span, char out[CSV_INTERVAL_BYTES])
{
    bool negative = span.seconds < 0 || (span.seconds == 0 && span.us < 0);
    long long seconds = negative ? -span.seconds : span.seconds, us = negative ? -span.us : span.us;
    if (us < 0) {
        seconds--;
        us += SECOND_US;
    }
    snprintf(out, CSV_INTERVAL_BYTES, "%sP%lldDT%lld.%06lldS", negative ? "-" : "", seconds / DAY_S,
             seconds % DAY_S, us);
}

bool csv_interval_read(const char *text, char out[CSV_INTERVAL_BYTES], char why[CSV_WHY_BYTES])
{
    struct span span = {0};
    if (text[*text == '-'] == 'P' && strlen(text) < CSV_INTERVAL_BYTES) {
        memcpy(out, text, strlen(text) + 1);
        return true;
    }
    if (strstr(text, " mon") != NULL || strstr(text, " year") != NULL)
        return csv_refuse(why, "\"%.60s\" has months or years, which have no fixed length", text);
    const char *clock = take_days(text, &span);
    if ((clock == text || *clock != '\0') && !read_clock(clock, &span))
        return csv_refuse(why, "\"%.60s\" is not a duration such as 1 day 02:30:00 or P1DT2H30M",
                          text);
    write_span(span, out);
    return true;
}

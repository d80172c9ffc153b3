/* See order.h. */
#include "proto/index/order.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/date.h"
#include "proto/json/scan.h"

#define WRONG_TYPE "an order value must be null, a boolean, a date, a number or a string"

enum { NS_IN_MS = 1000000 };

/* ---- ISO 8601 ---- */

static bool skip(const char **at, const char *any_of)
{
    bool found = **at != '\0' && strchr(any_of, **at) != NULL;
    *at += found;
    return found;
}

static bool take(const char **at, int digits, int min, int max, int *n)
{
    for (*n = 0; digits > 0 && skip(at, "0123456789"); digits--)
        *n = *n * 10 + (*at)[-1] - '0';
    return digits == 0 && *n >= min && *n <= max;
}

struct instant {
    int64_t ms, ns; /* ns is 0 to NS_IN_MS - 1 */
};

/* Adds HH:MM[:SS[.FFFFFFFFF]] to *t, which has whole seconds. */
static bool add_time(const char **at, struct instant *t)
{
    int hour, minute, second = 0, digit;
    if (!take(at, 2, 0, 23, &hour) || !skip(at, ":") || !take(at, 2, 0, 59, &minute) ||
        (skip(at, ":") && !take(at, 2, 0, 59, &second)))
        return false;
    t->ms += (hour * DATE_HOUR_S + minute * DATE_MINUTE_S + second) * 1000;
    if (!skip(at, "."))
        return true;
    for (int64_t unit = 100 * NS_IN_MS; take(at, 1, 0, 9, &digit); unit /= 10)
        t->ns += digit * unit;
    t->ms += t->ns / NS_IN_MS;
    t->ns %= NS_IN_MS;
    return true;
}

enum date_text { NOT_A_DATE, IS_DATE, LACKS_PLUS /* a URL turns + into a space */ };

/* Reads a date, with an optional time and offset. The default is UTC. `text` is followed by a NUL.
 */
static enum date_text read_date(struct troupe_bytes text, struct instant *t)
{
    const char *at = (const char *)text.data, *end = at + text.len;
    int year, month, day;
    struct instant offset = {0};
    if (!take(&at, 4, 1, 9999, &year) || !skip(&at, "-") || !take(&at, 2, 1, 12, &month) ||
        !skip(&at, "-") || !take(&at, 2, 1, date_month_length(year, month), &day))
        return NOT_A_DATE;
    *t = (struct instant){.ms = (date_month_start(year, month) + day - 1) * DATE_DAY_S * 1000};
    if (skip(&at, "T ") && !add_time(&at, t))
        return NOT_A_DATE;
    char sign = *at;
    if ((!skip(&at, "Z") && skip(&at, "+- ") && !add_time(&at, &offset)) || at != end)
        return NOT_A_DATE;
    t->ms += sign == '-' ? offset.ms : -offset.ms;
    return sign == ' ' ? LACKS_PLUS : IS_DATE;
}

static enum date_text read_json_date(struct troupe_bytes json, struct instant *t,
                                     struct arena *scratch)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes text;
    return json_scan_string(&s, scratch, &text) && (text = arena_copy(scratch, text)).data != NULL
               ? read_date(text, t)
               : NOT_A_DATE;
}

bool order_is_date_text(struct troupe_bytes json, struct arena *scratch)
{
    struct instant t;
    return read_json_date(json, &t, scratch) != NOT_A_DATE;
}

void index_key_add_date(struct index_key *key, struct troupe_bytes json, struct arena *scratch)
{
    char number[48];
    struct instant t;
    enum date_text found = read_json_date(json, &t, scratch);
    if (found != IS_DATE) {
        key->wrong = found == LACKS_PLUS
                         ? "the date has a space before its offset: in a URL, write + as %2B"
                         : "expected a valid date, such as 2027-03-01 or 2027-03-01T20:00Z";
        return;
    }
    if (t.ms < 0 && t.ns > 0)
        snprintf(number, sizeof number, "-%" PRId64 ".%06" PRId64, -t.ms - 1, NS_IN_MS - t.ns);
    else
        snprintf(number, sizeof number, "%" PRId64 ".%06" PRId64, t.ms, t.ns);
    index_key_add_decimal(key, number);
}

/* ---- values ---- */

/* If *json is {"$date": VALUE}, replaces it with VALUE. */
static bool unwrap_date(struct troupe_bytes *json)
{
    struct json_scan s = json_scan(*json);
    struct troupe_bytes name, value;
    if (!json_scan_enter(&s, '{') || !json_scan_next(&s, '}') || !json_scan_name(&s, &name) ||
        !troupe_bytes_equal(name, troupe_bytes_of("$date")) || !json_scan_value(&s, &value) ||
        json_scan_next(&s, '}'))
        return false;
    *json = value;
    return true;
}

static void add_value(struct index_key *key, struct troupe_bytes json, struct arena *scratch)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes text;
    switch (json.data[0]) {
    case 'n':
        index_key_add_null(key);
        break;
    case 't':
    case 'f':
        index_key_add_bool(key, json.data[0] == 't');
        break;
    case '"':
        if (json_scan_string(&s, scratch, &text))
            index_key_add_text(key, text);
        else
            key->wrong = "an order value is not valid Unicode";
        break;
    case '[':
    case '{':
        if (unwrap_date(&json))
            index_key_add_date(key, json, scratch);
        else
            key->wrong = WRONG_TYPE;
        break;
    default:
        text = arena_copy(scratch, json); /* for the terminating zero */
        if (text.data != NULL)
            index_key_add_decimal(key, (const char *)text.data);
        else
            key->wrong = "the node is out of memory";
    }
}

size_t index_key_add_json(struct index_key *key, struct troupe_bytes json, struct arena *scratch)
{
    if (!json_is_value(json, &json)) {
        key->wrong = WRONG_TYPE;
        return 0;
    }
    struct json_scan s = json_scan(json);
    size_t n = 0;
    if (!json_scan_enter(&s, '[')) {
        add_value(key, json, scratch);
        return 1;
    }
    for (; key->wrong == NULL && json_scan_next(&s, ']') && json_scan_value(&s, &json); n++)
        add_value(key, json, scratch);
    return n;
}

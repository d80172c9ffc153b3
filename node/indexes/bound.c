/* Checks the values of a bound against the types of the order. Types sort apart, so a bound of
 * another type would silently select all rows or none. */
#include "common/base/date.h"
#include "node/indexes/indexes_impl.h"
#include "proto/index/order.h"
#include "proto/uri.h"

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

/* Adds HH:MM[:SS[.FFF]] to *ms. Further digits are dropped, as in the rows. */
static bool add_time(const char **at, int64_t *ms)
{
    int hour, minute, second = 0, digit;
    if (!take(at, 2, 0, 23, &hour) || !skip(at, ":") || !take(at, 2, 0, 59, &minute) ||
        (skip(at, ":") && !take(at, 2, 0, 59, &second)))
        return false;
    *ms += (hour * DATE_HOUR_S + minute * DATE_MINUTE_S + second) * 1000;
    if (!skip(at, "."))
        return true;
    for (int64_t unit = 100; take(at, 1, 0, 9, &digit); unit /= 10)
        *ms += digit * unit;
    return true;
}

enum date_text { NOT_A_DATE, IS_DATE, LACKS_PLUS /* a URL turns + into a space */ };

/* Reads a date, with an optional time and offset. The default is UTC. `text` is followed by a NUL.
 */
static enum date_text read_date(struct troupe_bytes text, int64_t *ms)
{
    const char *at = (const char *)text.data, *end = at + text.len;
    int year, month, day;
    int64_t offset_ms = 0;
    if (!take(&at, 4, 1, 9999, &year) || !skip(&at, "-") || !take(&at, 2, 1, 12, &month) ||
        !skip(&at, "-") || !take(&at, 2, 1, date_month_length(year, month), &day))
        return NOT_A_DATE;
    *ms = (date_month_start(year, month) + day - 1) * DATE_DAY_S * 1000;
    if (skip(&at, "T ") && !add_time(&at, ms))
        return NOT_A_DATE;
    char sign = *at;
    if ((!skip(&at, "Z") && skip(&at, "+- ") && !add_time(&at, &offset_ms)) || at != end)
        return NOT_A_DATE;
    *ms += sign == '-' ? offset_ms : -offset_ms;
    return sign == ' ' ? LACKS_PLUS : IS_DATE;
}

/* ---- values ---- */

#define NUMBER_START "-0123456789"

enum order_type { TYPE_DATE, TYPE_NUMBER, TYPE_STRING, TYPE_BOOLEAN, TYPE_ANY };

static const struct {
    const char *name, *starts, *expected;
} TYPES[TYPE_ANY] = {
    {"date", NUMBER_START,
     "the order has a date: expected milliseconds, or text such as \"2027-03-01T20:00Z\""},
    {"number", NUMBER_START, "the order has a number: expected a number without quotes"},
    {"string", "\"", "the order has text: expected a JSON string, with its quotes"},
    {"boolean", "tf", "the order has a boolean: expected true or false"},
};

/* An unknown type counts as `any`, because it may come from a newer worker. */
static enum order_type take_type(struct troupe_bytes *types)
{
    struct troupe_bytes name = uri_take(types, ' ');
    enum order_type type = TYPE_DATE;
    while (type < TYPE_ANY && !troupe_bytes_equal(name, troupe_bytes_of(TYPES[type].name)))
        type++;
    return type;
}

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

/* Adds or refuses a value that is written as a date. Returns false for other values. */
static bool add_date(struct index_key *key, struct troupe_bytes json, enum order_type type,
                     struct arena *scratch)
{
    bool is_tagged = unwrap_date(&json);
    struct json_scan s = json_scan(json);
    struct troupe_bytes text;
    enum date_text found = NOT_A_DATE;
    int64_t ms = 0;
    if (json_scan_string(&s, scratch, &text) && (text = arena_copy(scratch, text)).data != NULL)
        found = read_date(text, &ms);
    if (!is_tagged && (found == NOT_A_DATE || type == TYPE_NUMBER))
        return false;
    if (found == NOT_A_DATE)
        key->wrong = "expected a valid date, such as 2027-03-01 or 2027-03-01T20:00Z";
    else if (found == LACKS_PLUS)
        key->wrong = "the date has a space before its offset: in a URL, write + as %2B";
    else if (!is_tagged && type == TYPE_ANY)
        key->wrong = "the bound is ambiguous, because the order could have dates or text. For a "
                     "date, send milliseconds or {\"$date\": \"...\"}, or else declare the type "
                     "of the order value";
    else
        index_key_add_number(key, (double)ms);
    return true;
}

static void add_value(struct index_key *key, struct troupe_bytes json, enum order_type type,
                      struct arena *scratch)
{
    if (type != TYPE_STRING && type != TYPE_BOOLEAN && add_date(key, json, type, scratch))
        return;
    if (json.data[0] == '[')
        key->wrong = "an order value cannot be an array";
    if (type != TYPE_ANY && json.data[0] != 'n' && strchr(TYPES[type].starts, json.data[0]) == NULL)
        key->wrong = TYPES[type].expected;
    if (key->wrong == NULL)
        index_key_add_json(key, json, scratch);
}

size_t bound__add(struct index_key *key, struct troupe_bytes json, const char *types,
                  struct arena *scratch)
{
    struct troupe_bytes rest = troupe_bytes_of(types);
    struct json_scan s = json_scan(json);
    size_t n = 0;
    if (!json_scan_enter(&s, '[')) {
        add_value(key, json, take_type(&rest), scratch);
        return 1;
    }
    for (; key->wrong == NULL && json_scan_next(&s, ']') && json_scan_value(&s, &json); n++)
        add_value(key, json, take_type(&rest), scratch);
    return n;
}

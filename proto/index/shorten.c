/* See shorten.h. One limit applies to all parts of the value, and a binary search finds the highest
 * one that fits. So short parts, such as dates and IDs, stay whole. */
#include "proto/index/shorten.h"

#include "common/base/index_set.h"
#include "proto/json/scan.h"

enum {
    LIMIT_MIN = 48, /* above the length of a date or UUID */
    LIMIT_STEP = 16,
    BYTES_PER_ITEM = 16, /* a list keeps limit / BYTES_PER_ITEM items */
    MEMBERS_MIN = 32,    /* an object with more members is a dictionary, and is cut like a list */
};

struct copy {
    size_t limit; /* the bytes that a string keeps */
    size_t len, bytes_max;
    uint8_t data[INDEX_VALUE_BYTES_MAX];
};

static bool put(struct copy *c, struct troupe_bytes text)
{
    if (text.len > c->bytes_max - c->len)
        return false;
    if (text.len > 0)
        memcpy(c->data + c->len, text.data, text.len);
    c->len += text.len;
    return true;
}

/* Returns the length of the character at the start of a string's JSON. */
static size_t character_len(const uint8_t *at)
{
    enum { UNIT = sizeof "\\u0000" - 1 };
    if (at[0] != '\\')
        return at[0] < 0xc0 ? 1 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    if (at[1] != 'u')
        return 2;
    bool begins_pair = (at[2] == 'd' || at[2] == 'D') && strchr("89abAB", at[3]) != NULL &&
                       at[UNIT] == '\\' && at[UNIT + 1] == 'u';
    return begins_pair ? 2 * UNIT : UNIT;
}

static bool put_string(struct copy *c, struct troupe_bytes json)
{
    size_t len = 1;
    while (len < json.len - 1 && len <= c->limit)
        len += character_len(json.data + len);
    if (len >= json.len - 1)
        return put(c, json);
    return put(c, troupe_bytes(json.data, len)) && put(c, troupe_bytes_of("\u2026\""));
}

static bool put_value(struct copy *c, struct json_scan *s, bool is_tagged);

/* Copies the first items_max items or members of the array or object that was entered. */
static bool put_items(struct copy *c, struct json_scan *s, const char *brackets, size_t items_max)
{
    struct troupe_bytes name = {0}, skipped;
    bool has_names = brackets[0] == '{', fits = put(c, troupe_bytes(brackets, 1));
    for (size_t i = 0; fits && json_scan_next(s, brackets[1]); i++) {
        if (has_names && !json_scan_name(s, &name))
            return false;
        if (i >= items_max) {
            fits = json_scan_value(s, &skipped);
            continue;
        }
        fits = put(c, troupe_bytes(",", i > 0)) &&
               (!has_names || (put(c, troupe_bytes_of("\"")) && put(c, name) &&
                               put(c, troupe_bytes_of("\":")))) &&
               put_value(c, s, name.len > 0 && name.data[0] == '$');
    }
    return fits && !s->failed && put(c, troupe_bytes(brackets + 1, 1));
}

static bool enter(struct json_scan *s, char bracket)
{
    struct json_scan inside = *s;
    if (!json_scan_enter(&inside, bracket))
        return false;
    *s = inside;
    return true;
}

/* A string under a tag, as in {"$uint8array": TEXT}, is an encoding, which a cut would damage. */
static bool put_value(struct copy *c, struct json_scan *s, bool is_tagged)
{
    size_t items_max = c->limit / BYTES_PER_ITEM;
    struct troupe_bytes json;
    if (enter(s, '['))
        return put_items(c, s, "[]", items_max);
    if (enter(s, '{'))
        return put_items(c, s, "{}", items_max > MEMBERS_MIN ? items_max : MEMBERS_MIN);
    if (!json_scan_value(s, &json))
        return false;
    return json.data[0] == '"' && !is_tagged ? put_string(c, json) : put(c, json);
}

static bool fits_with(struct copy *c, struct troupe_bytes value, size_t limit)
{
    struct json_scan s = json_scan(value);
    c->limit = limit;
    c->len = 0;
    return enter(&s, '{') && put_items(c, &s, "{}", SIZE_MAX) && put(c, troupe_bytes_of(" "));
}

struct troupe_bytes index_value_shorten(struct troupe_bytes value, size_t bytes_max,
                                        struct arena *arena)
{
    struct copy c = {.bytes_max = bytes_max < sizeof c.data ? bytes_max : sizeof c.data};
    size_t low = LIMIT_MIN, high = c.bytes_max;
    while (low + LIMIT_STEP < high) {
        size_t middle = (low + high) / 2;
        if (fits_with(&c, value, middle))
            low = middle;
        else
            high = middle;
    }
    return fits_with(&c, value, low) ? arena_copy(arena, troupe_bytes(c.data, c.len))
                                     : troupe_bytes(NULL, 0);
}

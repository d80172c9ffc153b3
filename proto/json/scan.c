/* See scan.h. */
#include "proto/json/scan.h"

#include <endian.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "common/base/name.h"
#include "common/base/utf8.h"

static bool fail(struct json_scan *s)
{
    if (!s->failed)
        s->wrong = s->at;
    s->failed = true;
    s->at = s->end;
    return false;
}

static inline void skip_blanks(struct json_scan *s)
{
    while (s->at < s->end && (*s->at == ' ' || *s->at == '\n' || *s->at == '\r' || *s->at == '\t'))
        s->at++;
}

static inline bool take(struct json_scan *s, char c)
{
    if (s->at == s->end || *s->at != c)
        return false;
    s->at++;
    return true;
}

/* ---- strings ---- */

static inline int hex(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c = (char)(c | 0x20);
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The four digits after \u; -1: they are none. */
static int unit(const struct json_scan *s, const char *at)
{
    int value = 0;
    if (s->end - at < 4)
        return -1;
    for (int i = 0; i < 4; i++) {
        int digit = hex(at[i]);
        if (digit < 0)
            return -1;
        value = value * 16 + digit;
    }
    return value;
}

/* Steps over an escape, of which the backslash has been taken. A half of a surrogate pair alone is
 * no character: whoever reads it later could not write it as UTF-8. */
static bool skip_escape(struct json_scan *s)
{
    if (s->at == s->end)
        return fail(s);
    char c = *s->at++;
    if (c != 'u')
        return (c != '\0' && strchr("\"\\/bfnrt", c) != NULL) || fail(s);
    int first = unit(s, s->at);
    if (first < 0 || (first >= 0xdc00 && first < 0xe000))
        return fail(s);
    s->at += 4;
    if (first < 0xd800 || first >= 0xe000)
        return true;
    if (s->end - s->at < 6 || s->at[0] != '\\' || s->at[1] != 'u')
        return fail(s);
    int second = unit(s, s->at + 2);
    if (second < 0xdc00 || second >= 0xe000)
        return fail(s);
    s->at += 6;
    return true;
}

/* Returns the first quote, backslash or control character, looking at 16 bytes at a time. Near the
 * end of the text it may return an earlier byte. */
static inline const char *skip_plain(const char *at, const char *end)
{
    typedef uint8_t block __attribute__((vector_size(16)));
    for (; end - at > (ptrdiff_t)sizeof(block); at += sizeof(block)) {
        block bytes;
        uint64_t found[2];
        memcpy(&bytes, at, sizeof bytes);
        bytes = (block)((bytes == '"') | (bytes == '\\') | (bytes < 0x20));
        memcpy(found, &bytes, sizeof found);
        if (found[0] != 0)
            return at + __builtin_ctzll(le64toh(found[0])) / 8;
        if (found[1] != 0)
            return at + 8 + __builtin_ctzll(le64toh(found[1])) / 8;
    }
    return at;
}

/* Steps over a string, whose first quote has been taken. */
static bool skip_string(struct json_scan *s)
{
    while ((s->at = skip_plain(s->at, s->end)) < s->end) {
        unsigned char c = (unsigned char)*s->at++;
        if (c == '"')
            return true;
        if (c < 0x20 || (c == '\\' && !skip_escape(s)))
            return fail(s);
    }
    return fail(s);
}

static char *put_utf8(char *to, uint32_t c)
{
    if (c < 0x80) {
        *to++ = (char)c;
        return to;
    }
    if (c < 0x800) {
        *to++ = (char)(0xc0 | c >> 6);
    } else {
        if (c < 0x10000) {
            *to++ = (char)(0xe0 | c >> 12);
        } else {
            *to++ = (char)(0xf0 | c >> 18);
            *to++ = (char)(0x80 | (c >> 12 & 0x3f));
        }
        *to++ = (char)(0x80 | (c >> 6 & 0x3f));
    }
    *to++ = (char)(0x80 | (c & 0x3f));
    return to;
}

/* Writes what the escape at `from`, behind its backslash, stands for. It is a valid one. */
static const char *unescape(const struct json_scan *s, const char *from, char **to)
{
    static const char letters[] = "b\bf\fn\nr\rt\t";
    if (*from != 'u') {
        const char *pair = letters;
        while (*pair != '\0' && *pair != *from)
            pair += 2;
        *(*to)++ = *pair == '\0' ? *from : pair[1];
        return from + 1;
    }
    uint32_t c = (uint32_t)unit(s, from + 1);
    from += 5;
    if (c >= 0xd800 && c < 0xe000) {
        c = 0x10000 + ((c - 0xd800) << 10) + ((uint32_t)unit(s, from + 2) - 0xdc00);
        from += 6;
    }
    *to = put_utf8(*to, c);
    return from;
}

bool json_scan_string(struct json_scan *s, struct arena *arena, struct troupe_bytes *value)
{
    skip_blanks(s);
    if (!take(s, '"'))
        return fail(s);
    const char *from = s->at;
    if (!skip_string(s))
        return false;
    size_t len = (size_t)(s->at - 1 - from);
    *value = troupe_bytes(from, len);
    if (memchr(from, '\\', len) == NULL)
        return true;
    char *text = arena_alloc(arena, len), *to = text; /* no escape is shorter than its character */
    if (text == NULL)
        return fail(s);
    for (const char *end = from + len; from < end;) {
        if (*from == '\\')
            from = unescape(s, from + 1, &to);
        else
            *to++ = *from++;
    }
    *value = troupe_bytes(text, (size_t)(to - text));
    return true;
}

/* ---- numbers and words ---- */

static bool skip_digits(struct json_scan *s)
{
    const char *from = s->at;
    while (s->at < s->end && *s->at >= '0' && *s->at <= '9')
        s->at++;
    return s->at > from;
}

static bool skip_number(struct json_scan *s)
{
    take(s, '-');
    bool whole = take(s, '0') || skip_digits(s);
    if (!whole || (take(s, '.') && !skip_digits(s)))
        return fail(s);
    if (take(s, 'e') || take(s, 'E')) {
        if (!take(s, '+'))
            take(s, '-');
        if (!skip_digits(s))
            return fail(s);
    }
    return true;
}

static bool take_word(struct json_scan *s, const char *word, size_t len)
{
    if ((size_t)(s->end - s->at) < len || memcmp(s->at, word, len) != 0)
        return false;
    s->at += len;
    return true;
}

static bool skip_scalar(struct json_scan *s)
{
    if (take(s, '"'))
        return skip_string(s);
    if (take_word(s, "null", 4) || take_word(s, "true", 4) || take_word(s, "false", 5))
        return true;
    return skip_number(s);
}

bool json_scan_uint(struct json_scan *s, uint64_t *value)
{
    skip_blanks(s);
    const char *from = s->at;
    *value = 0;
    while (s->at < s->end && *s->at >= '0' && *s->at <= '9') {
        uint64_t digit = (uint64_t)(*s->at++ - '0');
        if (*value > (UINT64_MAX - digit) / 10)
            return fail(s);
        *value = *value * 10 + digit;
    }
    bool more = s->at < s->end && (*s->at == '.' || (*s->at | 0x20) == 'e');
    return (s->at > from && !more && (*from != '0' || s->at - from == 1)) || fail(s);
}

bool json_scan_bool(struct json_scan *s, bool *value)
{
    skip_blanks(s);
    *value = take_word(s, "true", 4);
    return *value || take_word(s, "false", 5) || fail(s);
}

bool json_scan_null(struct json_scan *s)
{
    skip_blanks(s);
    return take_word(s, "null", 4);
}

/* ---- arrays and objects ---- */

bool json_scan_enter(struct json_scan *s, char bracket)
{
    skip_blanks(s);
    return take(s, bracket) || fail(s);
}

/* Goes to the next element. The character before it tells whether it is the first one, as no
 * element ends like that. */
bool json_scan_next(struct json_scan *s, char closing)
{
    if (s->failed)
        return false;
    bool first = s->at[-1] == '[' || s->at[-1] == '{';
    skip_blanks(s);
    if (take(s, closing))
        return false;
    return first ? s->at < s->end || fail(s) : take(s, ',') || fail(s);
}

bool json_scan_name(struct json_scan *s, struct troupe_bytes *name)
{
    skip_blanks(s);
    if (!take(s, '"'))
        return fail(s);
    const char *from = s->at;
    if (!skip_string(s))
        return false;
    *name = troupe_bytes(from, (size_t)(s->at - 1 - from));
    skip_blanks(s);
    return take(s, ':') || fail(s);
}

bool json_scan_member(struct json_scan *s, struct arena *arena, struct troupe_bytes *name)
{
    if (!json_scan_next(s, '}') || !json_scan_string(s, arena, name))
        return false;
    skip_blanks(s);
    return take(s, ':') || fail(s);
}

static bool skip_value(struct json_scan *s, unsigned depth)
{
    struct troupe_bytes name;
    skip_blanks(s);
    if (s->at == s->end)
        return fail(s);
    char bracket = *s->at;
    if (bracket != '[' && bracket != '{')
        return skip_scalar(s);
    if (depth == JSON_SCAN_DEPTH_MAX)
        return fail(s);
    s->at++;
    while (json_scan_next(s, bracket == '[' ? ']' : '}')) {
        if ((bracket == '{' && !json_scan_name(s, &name)) || !skip_value(s, depth + 1))
            return false;
    }
    return !s->failed;
}

bool json_scan_value(struct json_scan *s, struct troupe_bytes *value)
{
    skip_blanks(s);
    const char *from = s->at;
    bool valid = skip_value(s, s->depth);
    *value = troupe_bytes(from, (size_t)(s->at - from));
    return valid;
}

bool json_scan_is_done(struct json_scan *s)
{
    skip_blanks(s);
    return !s->failed && s->at == s->end;
}

bool json_is_value(struct troupe_bytes text, struct troupe_bytes *value)
{
    struct json_scan s = json_scan(text);
    return json_scan_value(&s, value) && json_scan_is_done(&s);
}

bool json_scan_explain(struct troupe_bytes text, char why[JSON_SCAN_WHY_BYTES])
{
    char part[32];
    struct troupe_bytes value;
    struct json_scan s = json_scan(text);
    if (!utf8_is_valid(text)) {
        snprintf(why, JSON_SCAN_WHY_BYTES, "it is not UTF-8");
        return true;
    }
    if (json_scan_value(&s, &value) && json_scan_is_done(&s))
        return false;
    const char *at = s.failed ? s.wrong : s.at;
    name_escape(troupe_bytes(at, (size_t)(s.end - at)), part, sizeof part);
    if (at == s.end)
        snprintf(why, JSON_SCAN_WHY_BYTES, "the JSON ends too early, after %zu bytes", text.len);
    else
        snprintf(why, JSON_SCAN_WHY_BYTES, "invalid JSON at byte %zu: %s",
                 (size_t)(at - (const char *)text.data) + 1, part);
    return true;
}

/* See number.h. jansson keeps the members of an object in the order of the text, so a tree and its
 * text can be walked in step. */
#include "proto/json/number.h"

#include <float.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/json/scan.h"

/* ---- whole numbers ---- */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool take(struct troupe_bytes *text, uint8_t c)
{
    if (text->len == 0 || text->data[0] != c)
        return false;
    *text = troupe_bytes(text->data + 1, text->len - 1);
    return true;
}

static bool take_digits(struct troupe_bytes *text, struct troupe_bytes *digits)
{
    size_t n = 0;
    while (n < text->len && is_digit(text->data[n]))
        n++;
    *digits = troupe_bytes(text->data, n);
    *text = troupe_bytes(text->data + n, text->len - n);
    return n > 0;
}

/* Reads an optional exponent. Its value stops growing once it exceeds the length of any text. */
static bool take_exponent(struct troupe_bytes *text, int64_t *exponent)
{
    struct troupe_bytes digits;
    *exponent = 0;
    if (!take(text, 'e') && !take(text, 'E'))
        return true;
    bool is_negative = !take(text, '+') && take(text, '-');
    if (!take_digits(text, &digits))
        return false;
    for (size_t i = 0; i < digits.len && *exponent < UINT32_MAX; i++)
        *exponent = *exponent * 10 + (digits.data[i] - '0');
    *exponent = is_negative ? -*exponent : *exponent;
    return true;
}

static void append_digit(struct json_whole *n, unsigned digit)
{
    n->is_huge |=
        ckd_mul(&n->magnitude, n->magnitude, 10) || ckd_add(&n->magnitude, n->magnitude, digit);
}

bool json_number_parse_whole(struct troupe_bytes text, struct json_whole *out)
{
    struct troupe_bytes whole, fraction = troupe_bytes("", 0);
    int64_t exponent;
    *out = (struct json_whole){.is_negative = take(&text, '-')};
    if (!take_digits(&text, &whole) || (take(&text, '.') && !take_digits(&text, &fraction)) ||
        !take_exponent(&text, &exponent) || text.len > 0)
        return false;
    int64_t before_point = (int64_t)whole.len + exponent;
    for (size_t i = 0; i < whole.len + fraction.len; i++, before_point--) {
        unsigned digit = i < whole.len ? whole.data[i] : fraction.data[i - whole.len];
        if (before_point > 0)
            append_digit(out, digit - '0');
        else if (digit != '0')
            return false;
    }
    for (; before_point > 0 && out->magnitude != 0 && !out->is_huge; before_point--)
        append_digit(out, 0);
    return true;
}

/* ---- numbers in a text ---- */

/* Returns the next number from *at on, and moves *at past it. Empty: there is none. */
static struct troupe_bytes next_number(struct troupe_bytes text, size_t *at)
{
    static const char signs[] = {'-', '+', '.', 'e', 'E'};
    bool in_string = false;
    for (; *at < text.len; ++*at) {
        uint8_t c = text.data[*at];
        if (in_string && c == '\\' && *at + 1 < text.len)
            ++*at;
        else if (c == '"')
            in_string = !in_string;
        else if (!in_string && (c == '-' || is_digit(c)))
            break;
    }
    size_t from = *at;
    while (*at < text.len &&
           (is_digit(text.data[*at]) || memchr(signs, text.data[*at], sizeof signs) != NULL))
        ++*at;
    return troupe_bytes(text.data + from, *at - from);
}

static bool has_exponent(struct troupe_bytes number)
{
    return memchr(number.data, 'e', number.len) != NULL ||
           memchr(number.data, 'E', number.len) != NULL;
}

static bool is_real(struct troupe_bytes number)
{
    return has_exponent(number) || memchr(number.data, '.', number.len) != NULL;
}

static bool overflows_jansson(struct troupe_bytes number)
{
    struct json_whole n;
    return !is_real(number) && json_number_parse_whole(number, &n) &&
           (n.is_huge || n.magnitude > (uint64_t)INT64_MAX + n.is_negative);
}

json_t *json_number_load(struct troupe_bytes text, size_t flags, json_error_t *error)
{
    json_t *root = json_loadb((const char *)text.data, text.len, flags, error);
    if (root != NULL || json_error_code(error) != json_error_numeric_overflow)
        return root;
    char *copy = malloc(text.len);
    if (copy == NULL)
        return NULL;
    memcpy(copy, text.data, text.len);
    for (size_t at = 0; at < text.len;) {
        if (overflows_jansson(next_number(text, &at))) {
            copy[at - 2] = 'e'; /* the same length, so that errors keep their positions */
            copy[at - 1] = '2';
        }
    }
    root = json_loadb(copy, text.len, flags, error);
    free(copy);
    return root;
}

struct locator {
    struct troupe_bytes text;
    size_t at;
    size_t integers_n; /* passed in the tree, but not yet in the text */
};

/* Recurses as deep as jansson's parser has. A text without reals is never scanned. */
static void locate(struct locator *l, json_t *value)
{
    if (json_is_integer(value)) {
        l->integers_n++;
    } else if (json_is_real(value)) {
        for (; l->integers_n > 0; l->integers_n--)
            next_number(l->text, &l->at);
        json_real_set(value, (double)(next_number(l->text, &l->at).data - l->text.data));
    } else if (json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++)
            locate(l, json_array_get(value, i));
    } else if (json_is_object(value)) {
        for (void *m = json_object_iter(value); m != NULL; m = json_object_iter_next(value, m))
            locate(l, json_object_iter_value(m));
    }
}

void json_number_locate_reals(json_t *root, struct troupe_bytes text)
{
    locate(&(struct locator){.text = text}, root);
}

struct troupe_bytes json_number_spelling(const json_t *real, struct troupe_bytes text)
{
    double offset = json_real_value(real);
    size_t at = (size_t)offset;
    return next_number(text, &at);
}

/* ---- values that are passed on ---- */

bool json_number_may_round(struct troupe_bytes text)
{
    for (size_t at = 0; at < text.len;) {
        struct troupe_bytes n = next_number(text, &at);
        if (has_exponent(n) || (n.len > DBL_DIG && (is_real(n) || overflows_jansson(n))))
            return true;
    }
    return false;
}

struct troupe_bytes json_member_source(json_t *object, struct troupe_bytes text, const char *name)
{
    struct json_scan s = json_scan(text);
    struct troupe_bytes escaped_name, value;
    void *m = json_scan_enter(&s, '{') ? json_object_iter(object) : NULL;
    while (m != NULL && json_scan_next(&s, '}') && json_scan_name(&s, &escaped_name) &&
           json_scan_value(&s, &value)) {
        if (strcmp(json_object_iter_key(m), name) == 0)
            return value;
        m = json_object_iter_next(object, m);
    }
    return troupe_bytes(NULL, 0);
}

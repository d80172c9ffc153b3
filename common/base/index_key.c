/* See index_key.h. */
#include "common/base/index_key.h"

#include <endian.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/name.h"
#include "common/base/utf8.h"

enum { TYPE_NULL = 1, TYPE_FALSE, TYPE_TRUE, TYPE_NUMBER, TYPE_TEXT, MORE_DIGITS };
enum { END_OF_TEXT = 1, ESCAPED_ZERO = 0xff };

#define COARSE_FROM 0x1p43 /* larger doubles have at most COARSE_DECIMALS decimals */
enum { COARSE_DECIMALS = 9, DOUBLE_DIGITS_MAX = 309 };

static void put(struct index_key *key, uint8_t byte)
{
    if (key->len < sizeof key->data)
        key->data[key->len++] = byte;
}

static void put_text(struct index_key *key, struct troupe_bytes text, uint8_t end)
{
    for (size_t i = 0; i < text.len && key->len < sizeof key->data; i++) {
        put(key, text.data[i]);
        if (text.data[i] == 0)
            put(key, ESCAPED_ZERO);
    }
    put(key, 0);
    put(key, end);
    if (key->wrong == NULL && !utf8_is_valid(text))
        key->wrong = "a group or an order value is not valid UTF-8";
}

static void put_group(struct index_key *key, struct troupe_bytes group, uint8_t end)
{
    key->len = 0;
    key->wrong = group.len > INDEX_GROUP_BYTES_MAX ? "a group can have at most 255 bytes" : NULL;
    put_text(key, group, end);
}

void index_key_begin(struct index_key *key, struct troupe_bytes group)
{
    put_group(key, group, END_OF_TEXT);
}

void index_key_end_of_group(struct index_key *key, struct troupe_bytes group)
{
    put_group(key, group, END_OF_TEXT + 1);
}

void index_key_add_null(struct index_key *key)
{
    put(key, TYPE_NULL);
}

void index_key_add_bool(struct index_key *key, bool value)
{
    put(key, value ? TYPE_TRUE : TYPE_FALSE);
}

/* Returns the double's place among all doubles. Both zeros have the same. */
static uint64_t rank_of(double value)
{
    const uint64_t sign = UINT64_C(1) << 63;
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits > sign ? ~bits : bits | sign;
}

static void put_rank(struct index_key *key, uint64_t rank)
{
    put(key, TYPE_NUMBER);
    for (int shift = 56; shift >= 0; shift -= 8)
        put(key, (uint8_t)(rank >> shift));
}

void index_key_add_number(struct index_key *key, double value)
{
    if (isnan(value))
        index_key_add_null(key);
    else
        put_rank(key, rank_of(value));
}

/* The magnitude of a number without an exponent. */
struct digits {
    const char *text; /* with the point, if any */
    size_t whole_n, len;
};

static struct digits digits_of(const char *number)
{
    struct digits d = {.text = number + (*number == '-')};
    d.whole_n = strcspn(d.text, ".");
    d.len = strlen(d.text);
    while (d.len > d.whole_n && (d.text[d.len - 1] == '0' || d.text[d.len - 1] == '.'))
        d.len--;
    return d;
}

static int compare_digits(struct digits a, struct digits b)
{
    if (a.whole_n != b.whole_n)
        return a.whole_n > b.whole_n ? 1 : -1;
    int order = memcmp(a.text, b.text, a.len < b.len ? a.len : b.len);
    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

void index_key_add_decimal(struct index_key *key, const char *number)
{
    char printed[DOUBLE_DIGITS_MAX + COARSE_DECIMALS + sizeof "-."];
    double value = strtod(number, NULL);
    if ((value < COARSE_FROM && value > -COARSE_FROM) || strpbrk(number, "eE") != NULL) {
        put_rank(key, rank_of(value));
        return;
    }
    struct digits d = digits_of(number);
    snprintf(printed, sizeof printed, "%.*f", COARSE_DECIMALS, value);
    int order = isinf(value) ? -1 : compare_digits(d, digits_of(printed));
    put_rank(key, rank_of(value) - (value < 0 ? order > 0 : order < 0));
    if (order == 0)
        return;
    uint8_t flip = value < 0 ? UINT8_MAX : 0;
    put(key, MORE_DIGITS);
    for (int shift = 24; shift >= 0; shift -= 8)
        put(key, (uint8_t)(d.whole_n >> shift) ^ flip);
    for (size_t i = 0; i < d.len; i++)
        put(key, (uint8_t)d.text[i] ^ flip);
    put(key, flip);
}

void index_key_add_text(struct index_key *key, struct troupe_bytes text)
{
    put(key, TYPE_TEXT);
    put_text(key, text, END_OF_TEXT);
}

static struct troupe_bytes group_of(struct troupe_bytes key)
{
    for (size_t i = 1; i < key.len; i++) {
        if (key.data[i - 1] == 0 && key.data[i] != ESCAPED_ZERO)
            return troupe_bytes(key.data, i);
    }
    return troupe_bytes("", 0);
}

uint32_t index_tag(uint64_t number, struct troupe_bytes key)
{
    const uint64_t both[] = {htole64(number), htole64(name_text_hash(group_of(key)))};
    return (uint32_t)(name_text_hash(troupe_bytes(both, sizeof both)) >> 33);
}

/* See index_key.h. */
#include "common/base/index_key.h"

#include <endian.h>
#include <math.h>

#include "common/base/name.h"
#include "common/base/utf8.h"

enum { TYPE_NULL = 1, TYPE_FALSE, TYPE_TRUE, TYPE_NUMBER, TYPE_TEXT };
enum { END_OF_TEXT = 1, ESCAPED_ZERO = 0xff };

#define NUMBER_MAX 9007199254740991.0 /* 2^53 - 1: larger integers can round to each other */

static void put(struct index_key *key, uint8_t byte)
{
    if (key->len < sizeof key->data)
        key->data[key->len++] = byte;
    else if (key->wrong == NULL)
        key->wrong = "the group and the order values exceed 512 bytes together";
}

static void put_text(struct index_key *key, struct troupe_bytes text, uint8_t end)
{
    for (size_t i = 0; i < text.len && key->wrong == NULL; i++) {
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

void index_key_add_number(struct index_key *key, double value)
{
    const uint64_t sign = UINT64_C(1) << 63;
    uint64_t bits;
    if (isnan(value) || value > NUMBER_MAX || value < -NUMBER_MAX) {
        key->wrong = "a number in an order must be above -2^53 and below 2^53";
        return;
    }
    memcpy(&bits, &value, sizeof bits);
    bits = bits > sign ? ~bits : bits | sign; /* both zeros get the same bits */
    put(key, TYPE_NUMBER);
    for (int shift = 56; shift >= 0; shift -= 8)
        put(key, (uint8_t)(bits >> shift));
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

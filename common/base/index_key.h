/* The keys of index rows, whose byte order is the order of a query.
 *
 *   key     text (the group), values
 *   value   1 (null) | 2 (false) | 3 (true) | 4, 8 bytes, [6, digits] (number) | 5, text
 *   text    the bytes, with each zero as 00 ff, and then 00 01
 *
 * A number is a big-endian double with its sign bit flipped, or all bits if it is negative. A large
 * number that no double holds has the next lower double, and then its digits. A key with fewer
 * values is a bound. This follows FoundationDB's tuple layer.
 *
 * Keys are cut at INDEX_KEY_BYTES_MAX, so values that differ only beyond that are equal. The keys
 * of one byte or none are outside of all groups, and serve as placeholders: see index_set.h. */
#ifndef TROUPE_COMMON_BASE_INDEX_KEY_H
#define TROUPE_COMMON_BASE_INDEX_KEY_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum {
    INDEX_KEY_BYTES_MAX = 512,
    INDEX_GROUP_BYTES_MAX = 255,
    INDEX_ORDER_MAX = 3, /* values in a key */
};

#define INDEX_KEY_MISSING troupe_bytes("", 0)
#define INDEX_KEY_STALE   troupe_bytes("\0", 1)
#define INDEX_KEY_FAILED  troupe_bytes("\xff", 1)

struct index_key {
    size_t len;
    const char *wrong; /* why the key is invalid; NULL: it is valid */
    uint8_t data[INDEX_KEY_BYTES_MAX];
};

/* Begins a key. The group of an index without `by` is empty. */
void index_key_begin(struct index_key *key, struct troupe_bytes group);
/* Makes a key above all keys of the group, and below those of later groups. */
void index_key_end_of_group(struct index_key *key, struct troupe_bytes group);

/* Each appends one value, or sets key->wrong. */
void index_key_add_null(struct index_key *key);
void index_key_add_bool(struct index_key *key, bool value);
void index_key_add_number(struct index_key *key, double value);
/* Appends a JSON number, which is followed by a NUL. Unless it has an exponent, all digits count
 * from 2^43 on, where doubles become too coarse for thousandths. */
void index_key_add_decimal(struct index_key *key, const char *number);
void index_key_add_text(struct index_key *key, struct troupe_bytes text);

static inline struct troupe_bytes index_key_bytes(const struct index_key *key)
{
    return troupe_bytes(key->data, key->len);
}

static inline bool index_key_is_placeholder(struct troupe_bytes key)
{
    return key.len < 2;
}

/* Returns the *tag* of the key's group, under which changes are logged. It is below 2^31. All
 * placeholders have one tag, which stands for the whole index. */
uint32_t index_tag(uint64_t number, struct troupe_bytes key);

#endif

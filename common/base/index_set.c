/* See index_set.h. */
#include "common/base/index_set.h"

#include "common/base/little_endian.h"
#include "common/base/section.h"

enum { SAME_VALUE = UINT16_MAX };

_Static_assert(INDEX_SET_BYTES_MAX < UINT16_MAX, "lengths have 16 bits");

bool index_set_next(struct troupe_bytes *set, struct index_part *out)
{
    struct troupe_bytes rest = *set;
    if (rest.len < INDEX_PART_HEAD_BYTES)
        return false;
    out->number = take_number(&rest, 8);
    out->revision = (uint32_t)take_number(&rest, 4);
    size_t len = take_number(&rest, 2);
    if (len > rest.len)
        return false;
    out->rows = take_bytes(&rest, len);
    out->row.key = out->row.value = troupe_bytes("", 0);
    *set = rest;
    return true;
}

bool index_part_next(struct index_part *part)
{
    struct troupe_bytes rest = part->rows;
    if (rest.len < INDEX_ROW_HEAD_BYTES)
        return false;
    size_t key_len = take_number(&rest, 2);
    size_t value_len = take_number(&rest, 2);
    if (key_len + (value_len == SAME_VALUE ? 0 : value_len) > rest.len)
        return false;
    part->row.key = take_bytes(&rest, key_len);
    if (value_len != SAME_VALUE)
        part->row.value = take_bytes(&rest, value_len);
    part->rows = rest;
    return true;
}

bool index_set_find(struct troupe_bytes set, uint64_t number, struct index_part *out)
{
    while (index_set_next(&set, out)) {
        if (out->number == number)
            return true;
    }
    return false;
}

struct troupe_bytes index_part_placeholder(struct index_part part)
{
    while (index_part_next(&part)) {
        if (index_key_is_placeholder(part.row.key))
            return part.row.key;
    }
    return troupe_bytes(NULL, 0);
}

bool index_sets_have_same_rows(struct troupe_bytes a, struct troupe_bytes b)
{
    struct index_part x, y;
    if (a.len != b.len)
        return false;
    while (index_set_next(&a, &x)) {
        if (!index_set_next(&b, &y) || x.number != y.number || !troupe_bytes_equal(x.rows, y.rows))
            return false;
    }
    return true;
}

/* Validates the rows, and adds their number to *rows_n. */
static bool check_rows(struct index_part part, size_t *rows_n)
{
    for (struct troupe_bytes previous = {0}; index_part_next(&part); previous = part.row.key) {
        if (part.row.key.len > INDEX_KEY_BYTES_MAX || part.row.value.len > INDEX_VALUE_BYTES_MAX ||
            (previous.data != NULL && entry_key_compare(previous, part.row.key) >= 0))
            return false;
        ++*rows_n;
    }
    return part.rows.len == 0;
}

bool index_set_is_valid(struct troupe_bytes set)
{
    struct index_part part, later;
    size_t parts_n = 0, rows_n = 0;
    if (set.len > INDEX_SET_BYTES_MAX)
        return false;
    while (index_set_next(&set, &part)) {
        if (++parts_n > INDEX_PARTS_MAX || part.number == 0 || part.number > INT64_MAX ||
            index_set_find(set, part.number, &later) || !check_rows(part, &rows_n))
            return false;
    }
    return set.len == 0 && rows_n <= INDEX_SET_ROWS_MAX;
}

size_t envelope_index_bytes(struct troupe_bytes envelope)
{
    enum { ROW_OVERHEAD_BYTES = 200 }; /* the other columns, and two index entries */
    struct envelope parts;
    struct index_part part;
    size_t bytes = 0;
    if (!envelope_has_index_set(envelope) || !envelope_read(envelope, &parts))
        return 0;
    while (index_set_next(&parts.index_set, &part)) {
        while (index_part_next(&part))
            bytes += ROW_OVERHEAD_BYTES + part.row.key.len + part.row.value.len;
    }
    return bytes;
}

static bool repeats_value(const struct index_row *rows, size_t i)
{
    return i > 0 && troupe_bytes_equal(rows[i].value, rows[i - 1].value);
}

size_t index_rows_bytes(const struct index_row *rows, size_t n)
{
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++)
        bytes += rows[i].key.len + (repeats_value(rows, i) ? 0 : rows[i].value.len);
    return bytes;
}

uint8_t *index_set_put(uint8_t *to, uint64_t number, uint32_t revision,
                       const struct index_row *rows, size_t n)
{
    to = put_number(put_number(to, number, 8), revision, 4);
    to = put_number(to, n * INDEX_ROW_HEAD_BYTES + index_rows_bytes(rows, n), 2);
    for (size_t i = 0; i < n; i++) {
        bool repeats = repeats_value(rows, i);
        to = put_number(to, rows[i].key.len, 2);
        to = put_number(to, repeats ? SAME_VALUE : rows[i].value.len, 2);
        to = put_bytes(to, rows[i].key);
        if (!repeats)
            to = put_bytes(to, rows[i].value);
    }
    return to;
}

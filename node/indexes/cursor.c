/* The cursor of a page: a checksum, the id's length, the id and the encoded order values, as
 * URL-safe base64. The checksum also covers the index and the group. It only detects mistakes: a
 * forged cursor is just another position in the query's own group. */
#include <endian.h>

#include "node/indexes/indexes_impl.h"
#include "proto/json/base64.h"

enum {
    CHECK_BYTES = 4,
    HEAD_BYTES = CHECK_BYTES + 1,
    CURSOR_BYTES = HEAD_BYTES + NAME_ID_BYTES_MAX + INDEX_KEY_BYTES_MAX,
    TEXT_BYTES = (CURSOR_BYTES + 2) / 3 * 4,
};

static uint32_t checksum(uint64_t number, struct troupe_bytes key, struct troupe_bytes id)
{
    const uint64_t parts[] = {htole64(number), htole64(name_text_hash(key)),
                              htole64(name_text_hash(id))};
    return htole32((uint32_t)name_text_hash(troupe_bytes(parts, sizeof parts)));
}

void cursor__put(struct json_text *t, const struct query_range *range,
                 const struct store_page_row *row)
{
    uint8_t raw[CURSOR_BYTES];
    char text[TEXT_BYTES];
    if (row->id.len > NAME_ID_BYTES_MAX || row->key.len > INDEX_KEY_BYTES_MAX ||
        row->key.len < range->group_len) {
        t->is_full = true; /* no node has written such a row */
        return;
    }
    uint32_t check = checksum(range->number, row->key, row->id);
    size_t order_len = row->key.len - range->group_len;
    memcpy(raw, &check, CHECK_BYTES);
    raw[CHECK_BYTES] = (uint8_t)row->id.len;
    memcpy(raw + HEAD_BYTES, row->id.data, row->id.len);
    memcpy(raw + HEAD_BYTES + row->id.len, row->key.data + range->group_len, order_len);
    size_t padded =
        json_base64_encode(troupe_bytes(raw, HEAD_BYTES + row->id.len + order_len), text);
    size_t len = 0;
    for (; len < padded && text[len] != '='; len++) {
        if (text[len] == '+' || text[len] == '/')
            text[len] = text[len] == '+' ? '-' : '_';
    }
    json_text_put_string(t, troupe_bytes(text, len));
}

bool cursor__read(struct troupe_bytes text, uint64_t number, struct index_key *key,
                  uint8_t id[NAME_ID_BYTES_MAX], size_t *id_len)
{
    uint8_t raw[TEXT_BYTES];
    const char *why;
    long len = text.len > TEXT_BYTES ? -1 : json_base64_decode(text, raw);
    if (len < HEAD_BYTES || len < HEAD_BYTES + raw[CHECK_BYTES])
        return false;
    *id_len = raw[CHECK_BYTES];
    size_t order_len = (size_t)len - HEAD_BYTES - *id_len;
    if (order_len > sizeof key->data - key->len)
        return false;
    memcpy(id, raw + HEAD_BYTES, *id_len);
    memcpy(key->data + key->len, raw + HEAD_BYTES + *id_len, order_len);
    key->len += order_len;
    uint32_t check = checksum(number, index_key_bytes(key), troupe_bytes(id, *id_len));
    return memcmp(raw, &check, CHECK_BYTES) == 0 &&
           name_check_id(troupe_bytes(id, *id_len), &why) == 0;
}

/* See section.h. */
#include "common/base/section.h"

#include <endian.h>

#include "common/base/little_endian.h"
#include "common/base/utf8.h"

enum { ENVELOPE_HEAD_BYTES = 8, LENGTH_BYTES = 4 };
#define REMOVED UINT32_MAX

struct troupe_bytes entry_seq_key(uint64_t seq, uint8_t key[ENTRY_SEQ_BYTES])
{
    uint64_t big = htobe64(seq);
    memcpy(key, &big, ENTRY_SEQ_BYTES);
    return troupe_bytes(key, ENTRY_SEQ_BYTES);
}

uint64_t entry_key_seq(struct troupe_bytes key)
{
    uint64_t big = 0;
    if (key.len == ENTRY_SEQ_BYTES)
        memcpy(&big, key.data, ENTRY_SEQ_BYTES);
    return be64toh(big);
}

bool collection_name_is_valid(struct troupe_bytes name)
{
    return name.len > 0 && name.len <= COLLECTION_NAME_BYTES_MAX &&
           memchr(name.data, 0, name.len) == NULL && utf8_is_valid(name);
}

/* ---- the envelope ---- */

static bool take_part(struct troupe_bytes *from, struct troupe_bytes *part)
{
    size_t len = from->len < LENGTH_BYTES ? 0 : take_number(from, LENGTH_BYTES);
    if (len == 0 || len > from->len)
        return false;
    *part = take_bytes(from, len);
    return true;
}

bool envelope_read(struct troupe_bytes envelope, struct envelope *out)
{
    *out = (struct envelope){.window = envelope};
    if (envelope.len == 0 || envelope.data[0] != ENVELOPE_MARK)
        return true;
    if (envelope.len < ENVELOPE_HEAD_BYTES)
        return false;
    uint64_t flags = take_number(&envelope, 4) >> 8;
    if (flags > (ENVELOPE_SECTION | ENVELOPE_INDEX_SET))
        return false;
    out->version = (uint32_t)take_number(&envelope, 4);
    if (((flags & ENVELOPE_SECTION) != 0 && !take_part(&envelope, &out->section)) ||
        ((flags & ENVELOPE_INDEX_SET) != 0 && !take_part(&envelope, &out->index_set)))
        return false;
    out->window = envelope;
    return flags != 0 || out->version != 0;
}

static bool is_missing(struct troupe_bytes bytes)
{
    return bytes.data == NULL && bytes.len > 0;
}

static size_t part_bytes(struct troupe_bytes part)
{
    return part.len == 0 ? 0 : LENGTH_BYTES + part.len;
}

static uint8_t *put_part(uint8_t *to, struct troupe_bytes part)
{
    return part.len == 0 ? to : put_bytes(put_number(to, part.len, LENGTH_BYTES), part);
}

struct troupe_bytes envelope_write(const struct envelope *parts, struct arena *arena)
{
    uint64_t flags = (parts->section.len > 0 ? ENVELOPE_SECTION : 0U) |
                     (parts->index_set.len > 0 ? ENVELOPE_INDEX_SET : 0U);
    if (parts->version == 0 && flags == 0)
        return parts->window;
    size_t len = ENVELOPE_HEAD_BYTES + part_bytes(parts->section) + part_bytes(parts->index_set) +
                 parts->window.len;
    uint8_t *start = arena_alloc(arena, len);
    if (start == NULL || is_missing(parts->window) || is_missing(parts->section) ||
        is_missing(parts->index_set))
        return troupe_bytes(NULL, len);
    uint8_t *to = put_number(start, ENVELOPE_MARK | flags << 8, 4);
    to = put_number(to, parts->version, 4);
    put_bytes(put_part(put_part(to, parts->section), parts->index_set), parts->window);
    return troupe_bytes(start, len);
}

/* ---- reading a section ---- */

bool section_next_change(struct troupe_bytes *changes, struct section_change *out)
{
    struct troupe_bytes rest = *changes;
    if (rest.len < SECTION_CHANGE_BYTES)
        return false;
    out->number = take_number(&rest, 8);
    out->version = (uint32_t)take_number(&rest, 4);
    size_t value_len = take_number(&rest, 4), key_len = take_number(&rest, 2);
    out->removed = value_len == REMOVED;
    if (out->removed)
        value_len = 0;
    if (key_len > ENTRY_KEY_BYTES_MAX || value_len > ENTRY_VALUE_BYTES_MAX ||
        key_len + value_len > rest.len)
        return false;
    out->key = take_bytes(&rest, key_len);
    out->value = take_bytes(&rest, value_len);
    *changes = rest;
    return true;
}

static bool has_valid_changes(const struct section_collection *c)
{
    struct troupe_bytes rest = c->changes;
    struct section_change change;
    for (uint64_t last = c->floor; section_next_change(&rest, &change); last = change.number) {
        uint64_t seq = entry_key_seq(change.key);
        if (change.number <= last || change.number > c->head ||
            (c->next != 0 && (seq < c->low || seq >= c->next)))
            return false;
    }
    return rest.len == 0;
}

static bool has_valid_counters(const struct section_collection *c)
{
    return c->number > 0 && c->number <= INT64_MAX && c->floor <= c->base && c->base <= c->head &&
           c->head > 0 && c->head < INT64_MAX && c->low <= c->next &&
           c->next <= ENTRY_SEQ_MAX + 1 && (c->low == 0) == (c->next == 0);
}

static bool take_collection(struct troupe_bytes *from, struct section_collection *c)
{
    if (from->len < SECTION_COLLECTION_BYTES || from->data[0] > 1)
        return false;
    c->hidden = take_number(from, 1) == 1;
    size_t name_len = take_number(from, 1);
    c->number = take_number(from, 8);
    c->floor = take_number(from, 8);
    c->base = take_number(from, 8);
    c->head = take_number(from, 8);
    c->low = take_number(from, 8);
    c->next = take_number(from, 8);
    uint64_t changes_len = take_number(from, LENGTH_BYTES);
    if (name_len + changes_len > from->len)
        return false;
    c->name = take_bytes(from, name_len);
    c->changes = take_bytes(from, changes_len);
    return collection_name_is_valid(c->name) && has_valid_counters(c) && has_valid_changes(c);
}

static bool may_add(const struct section *s, const struct section_collection *c)
{
    size_t alike_n = 0;
    bool is_system = collection_is_system(c->name, c->hidden);
    for (size_t i = 0; i < s->n; i++) {
        bool alike = s->all[i].hidden == c->hidden &&
                     collection_is_system(s->all[i].name, s->all[i].hidden) == is_system;
        if (s->all[i].number == c->number || (alike && troupe_bytes_equal(s->all[i].name, c->name)))
            return false;
        alike_n += alike;
    }
    return alike_n < (is_system ? SYSTEM_COLLECTIONS_MAX : COLLECTIONS_MAX);
}

bool section_read(struct troupe_bytes bytes, struct section *out)
{
    out->n = 0;
    if (bytes.len < SECTION_HEAD_BYTES || bytes.data[0] > 1)
        return false;
    out->applied = take_number(&bytes, SECTION_HEAD_BYTES) == 1;
    while (bytes.len > 0) {
        struct section_collection c;
        if (!take_collection(&bytes, &c) || !may_add(out, &c))
            return false;
        out->all[out->n++] = c;
    }
    return true;
}

bool section_of_row(struct troupe_bytes envelope, struct section *out)
{
    struct envelope parts;
    out->n = 0;
    return envelope_read(envelope, &parts) && section_read(parts.section, out);
}

/* ---- writing a section ---- */

uint8_t *section_put_head(uint8_t *to, bool applied)
{
    return put_number(to, applied, SECTION_HEAD_BYTES);
}

uint8_t *section_put_collection(uint8_t *to, const struct section_collection *c)
{
    const uint64_t counters[] = {c->number, c->floor, c->base, c->head, c->low, c->next};
    to = put_number(put_number(to, c->hidden, 1), c->name.len, 1);
    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        to = put_number(to, counters[i], 8);
    return put_bytes(put_number(to, c->changes.len, LENGTH_BYTES), c->name);
}

uint8_t *section_put_change(uint8_t *to, const struct section_change *change)
{
    to = put_number(put_number(to, change->number, 8), change->version, 4);
    to = put_number(to, change->removed ? REMOVED : change->value.len, 4);
    to = put_bytes(put_number(to, change->key.len, 2), change->key);
    return change->removed ? to : put_bytes(to, change->value);
}

struct troupe_bytes section_strip(struct troupe_bytes envelope, struct arena *arena)
{
    enum { EACH_BYTES = SECTION_COLLECTION_BYTES + COLLECTION_NAME_BYTES_MAX };
    uint8_t stripped[SECTION_HEAD_BYTES + SECTION_COLLECTIONS_MAX * EACH_BYTES];
    struct envelope parts;
    struct section s;
    if (!envelope_read(envelope, &parts) || !section_read(parts.section, &s))
        return troupe_bytes(NULL, envelope.len);
    uint8_t *to = section_put_head(stripped, true);
    for (size_t i = 0; i < s.n; i++) {
        s.all[i].floor = s.all[i].base = s.all[i].head;
        s.all[i].changes.len = 0;
        to = section_put_collection(to, &s.all[i]);
    }
    parts.section = troupe_bytes(stripped, (size_t)(to - stripped));
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): the section is copied */
    return envelope_write(&parts, arena);
}

/* See window.h. */
#include "proto/window.h"

#include <stdlib.h>

#include "common/base/section.h"

enum { ADDITION_BYTES_MIN = 6, LENGTH_BYTES = 4 };

bool window_is_current(struct troupe_bytes window)
{
    static const uint8_t counts[] = {0, 0, 1, 0, 0, 0};
    return window.len >= WINDOW_HEADER_BYTES + WINDOW_REPLY_BYTES &&
           memcmp(window.data + 2, counts, sizeof counts) == 0 &&
           (window.data[WINDOW_HEADER_BYTES + 17] & WINDOW_FLAG_ENTRIES) != 0;
}

static uint64_t add_difference(uint64_t v, uint64_t from)
{
    return from + (v >> 1 ^ ((v & 1) != 0 ? UINT64_MAX : 0));
}

bool window_read_entry(struct wire_reader *r, struct window_entry *e)
{
    uint64_t head, v[4], len = 0;
    if (!wire_read_fixed(r, 1, &head))
        return false;
    bool same = (head & WINDOW_SAME) != 0;
    if (!same && !wire_read_fixed(r, 8, &e->client))
        return false;
    for (int i = 0; i < 4; i++) {
        if (!wire_read_varint(r, WIRE_VARINT_BYTES_MAX, &v[i]))
            return false;
    }
    if ((head & WINDOW_KEPT) != 0 && !wire_read_varint(r, WIRE_SHORT_BYTES_MAX, &len))
        return false;
    uint64_t ms = add_difference(v[0], e->sequence >> RPC_SEQUENCE_COUNTER_BITS);
    if (ms > UINT64_MAX >> RPC_SEQUENCE_COUNTER_BITS || v[1] > WINDOW_COUNTER_MASK ||
        len > (size_t)(r->end - r->at))
        return false;
    e->sequence = ms << RPC_SEQUENCE_COUNTER_BITS | v[1];
    e->floor = add_difference(v[2], same ? e->floor : e->sequence);
    e->at_ms = add_difference(v[3], ms);
    e->head = (uint8_t)(head & (WINDOW_SAME - 1));
    e->reply = troupe_bytes(r->at, (size_t)len);
    r->at += len;
    return true;
}

/* ---- folding ---- */

struct added {
    uint64_t number;
    bool removed;
    struct window_entry entry;
};

struct fold {
    struct added *added; /* by ascending number */
    size_t n;
};

static int compare_number(const void *number, const void *added)
{
    uint64_t a = *(const uint64_t *)number, b = ((const struct added *)added)->number;
    return (a > b) - (a < b);
}

/* Applies the next change. Returns false if it is malformed. */
static bool apply_change(struct fold *f, struct wire_reader *r)
{
    uint64_t word;
    if (!wire_read_varint(r, WIRE_SHORT_BYTES_MAX, &word))
        return false;
    uint64_t change = word % (1U << WINDOW_CHANGE_BITS);
    struct added next = {.number = word >> WINDOW_CHANGE_BITS};
    if (change == WINDOW_REMOVE) {
        struct added *found = bsearch(&next.number, f->added, f->n, sizeof next, compare_number);
        if (found != NULL)
            found->removed = true;
        return found != NULL;
    }
    if (change > WINDOW_ADD_NEXT || (f->n > 0 && next.number <= f->added[f->n - 1].number))
        return false;
    if (change == WINDOW_ADD_NEXT && f->n > 0)
        next.entry = f->added[f->n - 1].entry;
    if (!window_read_entry(r, &next.entry))
        return false;
    f->added[f->n++] = next;
    return true;
}

static bool apply(struct fold *f, struct troupe_bytes changes)
{
    if (changes.len == 0)
        return true;
    struct wire_reader r = wire_reader(changes);
    while (!wire_at_end(&r)) {
        if (!apply_change(f, &r))
            return false;
    }
    return true;
}

/* Writes the header, whose last field is the length of the entries, and then the entries. */
static struct troupe_bytes put_window(const struct fold *f, struct troupe_bytes header, uint8_t *to)
{
    struct window_entry previous = {0};
    uint8_t *entries = to + header.len, *out = entries;
    for (size_t i = 0; i < f->n; i++) {
        if (f->added[i].removed)
            continue;
        out = window_put_entry(out, &f->added[i].entry, &previous);
        previous = f->added[i].entry;
    }
    uint32_t len = htole32((uint32_t)(out - entries));
    memcpy(to, header.data, header.len);
    memcpy(entries - LENGTH_BYTES, &len, LENGTH_BYTES);
    return troupe_bytes(to, (size_t)(out - to));
}

/* Replaces the record's log with the window, in `scratch`. Returns false if out of memory. */
static bool fold_log(struct record *r, struct arena *scratch)
{
    size_t log_len = r->earlier.len + r->changes.len;
    struct fold f = {.added = arena_alloc(scratch, log_len / ADDITION_BYTES_MIN * sizeof *f.added)};
    if (f.added == NULL)
        return false;
    r->logged = false;
    if (r->envelope.len < LENGTH_BYTES ||
        !apply(&f, troupe_bytes(r->earlier_data, r->earlier.len)) || !apply(&f, r->changes)) {
        r->envelope = troupe_bytes_of("malformed log");
        return true;
    }
    uint8_t *to = arena_alloc(scratch, r->envelope.len + f.n * WINDOW_ENTRY_BYTES_MAX + log_len);
    if (to != NULL)
        r->envelope = put_window(&f, r->envelope, to);
    return to != NULL;
}

struct troupe_bytes window_fold(const struct record *record, struct arena *arena)
{
    struct record whole = *record;
    struct arena scratch;
    uint8_t *to = NULL;
    arena_init(&scratch, 0, 0);
    if ((!whole.logged || fold_log(&whole, &scratch)) && record_bytes(&whole) <= RECORD_BYTES_MAX)
        to = arena_alloc(arena, record_bytes(&whole));
    if (to != NULL)
        record_write(&whole, to);
    arena_close(&scratch);
    return troupe_bytes(to, to == NULL ? 0 : record_bytes(&whole));
}

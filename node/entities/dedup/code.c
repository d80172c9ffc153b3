/* See dedup.h and log.h: the persisted form. Little-endian whatever the machine.
 *
 * Format 1 has two forms. In the first, which is only read, each entry has 24 bytes:
 *   header   u8 format = 1, u8 0, u16 clients, u32 replies, u64 floor, u64 newest sequence of all
 *   clients  { u64 client, u64 floor }
 *   replies  { u64 client, u64 sequence, u8 status, u8 flags, u16 0, u32 len, len bytes }
 * The second is written as one reply of such a block. It holds all entries, and the horizon as its
 * sequence; its client is ignored, and the header's floor is the newest sequence. Stored blocks may
 * have further clients and replies of the first form beside it.
 *
 * A window with an archive (archive.h) has format 2. The header's floor is then the time of the
 * newest chunk, and the reply's u16 counts the chunks.
 *
 * proto/window.h describes the entries. */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/entities/dedup/archive_impl.h"
#include "proto/wire.h"
#include "troupe/error.h"

enum { HEADER_BYTES = WINDOW_HEADER_BYTES, CLIENT_BYTES = 16, REPLY_BYTES = WINDOW_REPLY_BYTES };
enum { FORMAT = 1, FORMAT_ARCHIVE = 2 };
enum { FLAG_KEPT = 1, FLAG_DURABLE = 2, FLAG_ENTRIES = WINDOW_FLAG_ENTRIES };

static uint64_t get(const uint8_t *p, unsigned bytes)
{
    uint64_t v = 0;
    memcpy(&v, p, bytes);
    return le64toh(v);
}

static void put(uint8_t *p, uint64_t v, unsigned bytes)
{
    v = htole64(v);
    memcpy(p, &v, bytes);
}

/* ---- writing ---- */

/* Writes the entries from an offset on, as changes if `logged`. Returns their end. */
static uint8_t *put_entries(uint8_t *out, const struct dedup *d, uint32_t from, bool logged)
{
    struct window_entry previous = {0};
    for (uint32_t at = from, end = d->end; at < end; at += dedup__entry(d, at)->slot) {
        const struct entry *e = dedup__entry(d, at);
        if (e->client == 0)
            continue;
        if (logged)
            out = window_put_change(out, previous.client == 0 ? WINDOW_ADD : WINDOW_ADD_NEXT,
                                    at / ENTRY_ALIGN);
        struct window_entry entry = dedup__window_entry(e);
        out = window_put_entry(out, &entry, &previous);
        previous = entry;
    }
    return out;
}

static void announce_archive(uint8_t *block, const struct archive *a)
{
    block[0] = FORMAT_ARCHIVE;
    put(block + 8, a->offset_ms + (a->is_unread ? 0 : archive__newest_ms(a)), 8);
    put(block + HEADER_BYTES + 18, a->is_unread ? a->announced_n : archive__chunks_n(a), 2);
}

static void put_header(uint8_t *block, const struct dedup *d, size_t len)
{
    memset(block, 0, HEADER_BYTES + REPLY_BYTES);
    block[0] = FORMAT;
    put(block + 4, 1, 4);
    put(block + 8, d->newest, 8);
    put(block + 16, d->newest, 8);
    uint8_t *reply = block + HEADER_BYTES;
    put(reply + 8, d->horizon, 8);
    reply[17] = FLAG_ENTRIES;
    put(reply + 20, len, 4);
    if (d->archive != NULL)
        announce_archive(block, d->archive);
}

struct troupe_bytes dedup_write(const struct dedup *d, struct arena *arena)
{
    if (d == NULL || (d->n == 0 && d->horizon == 0 && d->archive == NULL))
        return troupe_bytes(NULL, 0);
    size_t most = HEADER_BYTES + REPLY_BYTES + (size_t)d->n * WINDOW_ENTRY_BYTES_MAX + d->bytes;
    uint8_t *block = arena_alloc(arena, most);
    if (block == NULL)
        return troupe_bytes(NULL, most);
    uint8_t *begin = block + HEADER_BYTES + REPLY_BYTES,
            *out = put_entries(begin, d, d->head, false);
    INVARIANT((size_t)(out - block) <= most);
    put_header(block, d, (size_t)(out - begin));
    return troupe_bytes(block, (size_t)(out - block));
}

/* Writes the changes since the mark. Returns their end. */
static uint8_t *put_changes(uint8_t *out, const struct dedup *d, struct dedup_mark mark)
{
    for (uint32_t hole = d->removed; mark.end != 0 && hole != mark.removed;) {
        uint32_t at = hole - 1;
        if (at < mark.end)
            out = window_put_change(out, WINDOW_REMOVE, at / ENTRY_ALIGN);
        hole = dedup__entry(d, at)->removed_before;
    }
    return put_entries(out, d, mark.end > d->head ? mark.end : d->head, true);
}

__attribute__((flatten)) bool dedup_record(struct dedup *d, const struct record_log *have,
                                           struct arena *arena, struct record *record)
{
    record->logged = d != NULL && have != NULL && d->n >= LOG_ENTRIES_MIN;
    if (!record->logged) {
        record->envelope = dedup_write(d, arena);
        return record->envelope.data != NULL || record->envelope.len == 0;
    }
    _Static_assert(WIRE_SHORT_BYTES_MAX + WINDOW_ENTRY_BYTES_MAX <= 2 * ENTRY_BYTES,
                   "an added entry takes at most twice its size in the block");
    struct dedup_mark mark = have->len == 0 ? (struct dedup_mark){0} : d->mark;
    size_t most =
        2 * (size_t)(d->end - mark.end) + (size_t)d->holes / ENTRY_BYTES * WIRE_SHORT_BYTES_MAX;
    uint8_t *header = arena_alloc(arena, HEADER_BYTES + REPLY_BYTES + most);
    if (header == NULL)
        return false;
    uint8_t *changes = header + HEADER_BYTES + REPLY_BYTES;
    put_header(header, d, 0);
    record->envelope = troupe_bytes(header, HEADER_BYTES + REPLY_BYTES);
    record->earlier = mark.end == 0 ? (struct record_log){0} : *have;
    record->earlier_place = 0;
    record->changes = troupe_bytes(changes, (size_t)(put_changes(changes, d, mark) - changes));
    INVARIANT(record->changes.len <= most);
    d->mark = (struct dedup_mark){d->end, d->removed};
    return true;
}

size_t dedup_record_room(const struct dedup *d)
{
    if (d == NULL)
        return 0;
    size_t growth =
        d->n >= LOG_ENTRIES_MIN ? d->capacity / 2 : 0; /* the trail leaves room to append */
    return HEADER_BYTES + REPLY_BYTES + d->capacity + growth;
}

void dedup_restart_log(struct dedup *d)
{
    if (d != NULL)
        d->mark.end = 0;
}

/* ---- reading ---- */

struct parse {
    struct dedup *d;
    const struct dedup_time *time;
};

/* Converts a stored time to this node's clock. In doubt, the entry counts as younger. */
static uint64_t local_ms(const struct dedup_time *time, uint64_t at_ms)
{
    if (at_ms < time->behind_until_ms) {
        at_ms += (uint64_t)time->behind_ms;
        at_ms = at_ms < time->behind_until_ms ? at_ms : time->behind_until_ms;
    }
    return at_ms < time->now_ms ? at_ms : time->now_ms;
}

/* NULL: out of memory. */
static struct entry *add(struct parse *p, uint64_t client, uint64_t sequence, uint64_t floor,
                         uint64_t at_ms, uint8_t status, struct troupe_bytes reply)
{
    if (dedup__reserve(&p->d, (uint32_t)reply.len) != 0)
        return NULL;
    struct dedup *d = p->d;
    struct entry *e = dedup__append(d, (uint32_t)reply.len);
    e->client = client;
    e->sequence = sequence;
    e->floor = floor;
    e->at_ms = local_ms(p->time, at_ms);
    e->len = (uint16_t)reply.len;
    e->status = status;
    e->flags = 0;
    if (reply.len > 0)
        memcpy(e->reply, reply.data, reply.len);
    dedup__count(d, e);
    uint64_t newest = floor > sequence ? floor - 1 : sequence;
    d->newest = newest > d->newest ? newest : d->newest;
    return e;
}

static int read_entries(struct parse *p, struct troupe_bytes bytes)
{
    struct wire_reader r = wire_reader(bytes);
    for (struct window_entry w = {0}; !wire_at_end(&r);) {
        if (!dedup__read_entry(&r, &w))
            return TROUPE_EMALFORMED;
        struct entry *e =
            add(p, w.client, w.sequence, w.floor, w.at_ms, w.head & WINDOW_STATUS, w.reply);
        if (e == NULL)
            return TROUPE_ENOMEM;
        e->flags = w.head & (ENTRY_KEPT | ENTRY_DURABLE);
    }
    return 0;
}

/* Reads a reply of the first form, which has no time. */
static int read_reply(struct parse *p, const uint8_t *r, struct troupe_bytes reply)
{
    if ((r[17] & FLAG_ENTRIES) != 0)
        return read_entries(p, reply);
    if (get(r, 8) == 0 || get(r + 8, 8) == 0 || r[16] > ENTRY_STATUS_MAX ||
        reply.len > DEDUP_REPLY_BYTES_MAX)
        return TROUPE_EMALFORMED;
    struct entry *e = add(p, get(r, 8), get(r + 8, 8), 0, p->time->now_ms, r[16], reply);
    if (e == NULL)
        return TROUPE_ENOMEM;
    e->flags = (uint8_t)(((r[17] & FLAG_KEPT) != 0 ? ENTRY_KEPT : 0) |
                         ((r[17] & FLAG_DURABLE) != 0 ? ENTRY_DURABLE : 0));
    return 0;
}

/* The highest sequence of theirs that they have forgotten. */
static int read_client(struct parse *p, const uint8_t *client)
{
    uint64_t number = get(client, 8), floor = get(client + 8, 8);
    if (number == 0 || floor == 0) /* what held all entries was forgotten */
        return 0;
    if (floor >= UINT64_MAX - 1)
        return TROUPE_EMALFORMED;
    struct troupe_bytes none = {0};
    return add(p, number, floor, floor + 1, p->time->now_ms, TROUPE_OK, none) == NULL
               ? TROUPE_ENOMEM
               : 0;
}

static int read_all(struct parse *p, struct troupe_bytes bytes)
{
    const uint8_t *at = bytes.data + HEADER_BYTES, *end = bytes.data + bytes.len;
    uint64_t clients = get(bytes.data + 2, 2), replies = get(bytes.data + 4, 4);
    int rc = 0;
    for (; clients > 0 && rc == 0; clients--, at += CLIENT_BYTES)
        rc = (size_t)(end - at) < CLIENT_BYTES ? TROUPE_EMALFORMED : read_client(p, at);
    for (; replies > 0 && rc == 0; replies--) {
        if ((size_t)(end - at) < REPLY_BYTES || get(at + 20, 4) > (size_t)(end - at) - REPLY_BYTES)
            return TROUPE_EMALFORMED;
        size_t len = (size_t)get(at + 20, 4);
        rc = read_reply(p, at, troupe_bytes(at + REPLY_BYTES, len));
        at += REPLY_BYTES + len;
    }
    return rc == 0 && at != end ? TROUPE_EMALFORMED : rc;
}

/* A clock that was far ahead, of a client once or of a node, is not to close it for as long. */
static void set_horizon(struct parse *p, uint64_t horizon)
{
    uint64_t most = (p->time->now_ms + p->time->window_ms / 2) << RPC_SEQUENCE_COUNTER_BITS;
    p->d->horizon = horizon < most ? horizon : most;
    if (p->d->newest < p->d->horizon)
        p->d->newest = p->d->horizon;
}

bool archive_is_announced(struct troupe_bytes window)
{
    return window_is_current(window) && window.data[0] == FORMAT_ARCHIVE;
}

static int expect_archive(struct parse *p, struct troupe_bytes bytes)
{
    struct archive *a = archive__new(p->time);
    if (a == NULL)
        return TROUPE_ENOMEM;
    a->is_unread = true;
    a->offset_ms = local_ms(p->time, get(bytes.data + 8, 8));
    a->announced_n = (uint16_t)get(bytes.data + HEADER_BYTES + 18, 2);
    p->d->archive = a;
    p->d->newest = get(bytes.data + 16, 8);
    return 0;
}

int dedup_parse(struct dedup **d, struct troupe_bytes bytes, const struct dedup_time *time)
{
    *d = NULL;
    if (bytes.len == 0)
        return 0;
    bool archived = archive_is_announced(bytes);
    if (bytes.len < HEADER_BYTES || bytes.len > DEDUP_BLOCK_BYTES_MAX ||
        (bytes.data[0] != FORMAT && !archived))
        return TROUPE_EMALFORMED;
    uint64_t floor = archived ? 0 : get(bytes.data + 8, 8), newest = get(bytes.data + 16, 8);
    struct parse p = {.time = time};
    int rc = dedup__reserve(&p.d, 0);
    if (rc == 0)
        rc = read_all(&p, bytes);
    if (rc == 0 && (floor > newest || p.d->newest > newest))
        rc = TROUPE_EMALFORMED; /* what is newer than the newest would be taken for new */
    if (rc == 0 && archived)
        rc = expect_archive(&p, bytes);
    if (rc != 0) {
        dedup_free(p.d);
        return rc;
    }
    set_horizon(&p, window_is_current(bytes) ? get(bytes.data + HEADER_BYTES + 8, 8) : floor);
    p.d->steps_ms = time->steps_ms;
    dedup__expire(p.d, time);
    *d = p.d;
    return 0;
}

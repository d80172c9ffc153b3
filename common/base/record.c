#include "common/base/record.h"

#include <string.h>

#include "common/base/checksums/crc32c.h"
#include "common/base/invariant.h"

enum { FORMAT = 1, CRC_BYTES = 4 };
enum {
    FLAG_DELETED = 1,
    FLAG_WAKE = 2,
    FLAG_LOGGED = 4,
    FLAG_BASE = 8,
    FLAG_MAY_BE_SWEPT = 16,
    FLAGS_ALL = 31,
};

#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
#define LITTLE32 __builtin_bswap32
#define LITTLE64 __builtin_bswap64
#else
#define LITTLE32(n) ((uint32_t)(n))
#define LITTLE64(n) ((uint64_t)(n))
#endif

static void put32(uint8_t *to, uint32_t n)
{
    n = LITTLE32(n);
    memcpy(to, &n, sizeof n);
}

static void put64(uint8_t *to, uint64_t n)
{
    n = LITTLE64(n);
    memcpy(to, &n, sizeof n);
}

static uint32_t get32(const uint8_t *from)
{
    uint32_t n;
    memcpy(&n, from, sizeof n);
    return LITTLE32(n);
}

static uint64_t get64(const uint8_t *from)
{
    uint64_t n;
    memcpy(&n, from, sizeof n);
    return LITTLE64(n);
}

static uint8_t *put_bytes(uint8_t *to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return to + bytes.len;
}

void record_write(const struct record *r, uint8_t *to)
{
    size_t len = record_bytes(r);
    INVARIANT(len <= RECORD_BYTES_MAX && r->kind.len - 1 < UINT8_MAX && r->id.len - 1 < UINT8_MAX);
    put32(to + 4, (uint32_t)len);
    put64(to + 8, r->epoch);
    put64(to + 16, r->version);
    put32(to + 24, r->partition_id);
    put32(to + 28, (uint32_t)r->state.len);
    put32(to + 32, (uint32_t)r->envelope.len);
    to[36] = FORMAT;
    to[37] = (uint8_t)((r->deleted ? FLAG_DELETED : 0) | (r->wake.changed ? FLAG_WAKE : 0) |
                       (r->logged ? FLAG_LOGGED : 0) | (r->base_version != 0 ? FLAG_BASE : 0) |
                       (r->base_may_be_swept ? FLAG_MAY_BE_SWEPT : 0));
    to[38] = (uint8_t)r->kind.len;
    to[39] = (uint8_t)r->id.len;
    uint8_t *at = to + RECORD_HEAD_BYTES;
    if (r->logged) {
        put32(at, r->earlier.len);
        put32(at + 4, r->earlier.crc);
        put32(at + 8, r->earlier_place);
        put32(at + 12, (uint32_t)r->changes.len);
        at = put_bytes(at + RECORD_LOG_BYTES, r->changes);
    }
    if (r->wake.changed) {
        put64(at, r->wake.due_ms);
        put32(at + 8, r->wake.reminders_n);
        put32(at + 12, r->wake.sends_n);
        put32(at + 16, r->wake.parked_n);
        at += RECORD_WAKE_BYTES;
    }
    if (r->base_version != 0) {
        put64(at, r->base_version);
        at += RECORD_BASE_BYTES;
    }
    at = put_bytes(at, r->kind);
    at = put_bytes(at, r->id);
    at = put_bytes(at, r->state);
    at = put_bytes(at, r->envelope);
    put_bytes(at, r->plans);
    put32(to, crc32c(to + CRC_BYTES, len - CRC_BYTES));
}

static struct troupe_bytes take(const uint8_t **at, size_t len)
{
    *at += len;
    return troupe_bytes(*at - len, len);
}

size_t record_read(struct troupe_bytes from, struct record *r)
{
    const uint8_t *head = from.data;
    if (from.len < RECORD_HEAD_BYTES)
        return 0;
    uint32_t len = get32(head + 4), state_len = get32(head + 28), dedup_len = get32(head + 32);
    uint8_t flags = head[37], kind_len = head[38], id_len = head[39];
    bool wakes = (flags & FLAG_WAKE) != 0, logged = (flags & FLAG_LOGGED) != 0;
    bool has_base = (flags & FLAG_BASE) != 0;
    if (logged && from.len < RECORD_HEAD_BYTES + RECORD_LOG_BYTES)
        return 0;
    uint64_t plans_at = (uint64_t)state_len + dedup_len + kind_len + id_len + RECORD_HEAD_BYTES +
                        (wakes ? RECORD_WAKE_BYTES : 0U) + (has_base ? RECORD_BASE_BYTES : 0U) +
                        (logged ? RECORD_LOG_BYTES + (uint64_t)get32(head + 52) : 0U);
    if (head[36] != FORMAT || (flags & ~FLAGS_ALL) != 0 || kind_len == 0 || id_len == 0 ||
        plans_at > len || len > from.len || len > RECORD_BYTES_MAX ||
        (logged && get32(head + 40) > RECORD_BYTES_MAX) ||
        get32(head) != crc32c(head + CRC_BYTES, len - CRC_BYTES))
        return 0;
    *r = (struct record){.partition_id = get32(head + 24),
                         .deleted = (flags & FLAG_DELETED) != 0,
                         .epoch = get64(head + 8),
                         .version = get64(head + 16),
                         .base_may_be_swept = (flags & FLAG_MAY_BE_SWEPT) != 0};
    const uint8_t *at = head + RECORD_HEAD_BYTES;
    if (logged) {
        r->logged = true;
        r->earlier = (struct record_log){get32(head + 40), get32(head + 44)};
        r->earlier_place = get32(head + 48);
        at += RECORD_LOG_BYTES;
        r->changes = take(&at, get32(head + 52));
    }
    if (wakes) {
        r->wake =
            (struct record_wake){true, get64(at), get32(at + 8), get32(at + 12), get32(at + 16)};
        at += RECORD_WAKE_BYTES;
    }
    if (has_base)
        r->base_version = get64(take(&at, RECORD_BASE_BYTES).data);
    r->kind = take(&at, kind_len);
    r->id = take(&at, id_len);
    r->state = take(&at, state_len);
    r->envelope = take(&at, dedup_len);
    r->plans = take(&at, (size_t)(len - plans_at));
    return len;
}

/* ---- logs ---- */

struct record_log record_log_after(const struct record *r)
{
    if (!r->logged)
        return (struct record_log){0};
    return (struct record_log){r->earlier.len + (uint32_t)r->changes.len,
                               crc32c_extend(r->earlier.crc, r->changes.data, r->changes.len)};
}

/* The serialized entries of a window of request ids (node/entities/dedup/dedup.h), and the *log* of
 * a window: the entries that were added to it and removed from it, in order. The owner writes logs
 * into its records, and a rescue folds them back into windows. Folding applies no rule of its own
 * about what to forget, so the result is exactly the owner's window.
 *
 * An entry consists of the following. Numbers are varints, and signed ones are zigzag-encoded.
 *   u8 status | kept << 5 | durable << 6 | same client as the previous entry << 7
 *   u64 client, little-endian, unless it is the same
 *   sequence: ms relative to the previous entry's, signed; counter
 *   floor: relative to the previous entry's if the client is the same, else to the sequence, signed
 *   time: relative to the sequence's ms, signed
 *   if kept: length, bytes
 *
 * A change in a log is a varint, number << 2 | enum window_change, and then the added entry, if
 * any. Added entries have ascending numbers. */
#ifndef TROUPE_PROTO_WINDOW_H
#define TROUPE_PROTO_WINDOW_H

#include <endian.h>
#include <string.h>

#include "common/base/arena.h"
#include "common/base/record.h"
#include "proto/rpc.h"
#include "proto/wire.h"

enum { WINDOW_STATUS = 31, WINDOW_KEPT = 32, WINDOW_DURABLE = 64, WINDOW_SAME = 128 };
enum { WINDOW_ENTRY_BYTES_MAX = 1 + 8 + 5 * WIRE_VARINT_BYTES_MAX }; /* without the reply */
enum { WINDOW_COUNTER_MASK = (1 << RPC_SEQUENCE_COUNTER_BITS) - 1, WINDOW_CHANGE_BITS = 2 };

/* The fixed parts of a window, and the flag of the reply that holds all entries. */
enum { WINDOW_HEADER_BYTES = 24, WINDOW_REPLY_BYTES = 24, WINDOW_FLAG_ENTRIES = 4 };

enum window_change {
    WINDOW_REMOVE,
    WINDOW_ADD,      /* the entry is encoded without a previous entry */
    WINDOW_ADD_NEXT, /* the previous entry is the one added last */
};

struct window_entry {
    uint64_t client, sequence, floor, at_ms;
    uint8_t head; /* the status, WINDOW_KEPT and WINDOW_DURABLE */
    struct troupe_bytes reply;
};

static inline uint8_t *window__put_difference(uint8_t *out, uint64_t to, uint64_t from)
{
    uint64_t delta = to - from;
    return wire_put_varint(out, delta << 1 ^ (delta >> 63 != 0 ? UINT64_MAX : 0));
}

/* Writes an entry, and returns its end. `previous` is all zeros for the first entry. */
static inline uint8_t *window_put_entry(uint8_t *out, const struct window_entry *e,
                                        const struct window_entry *previous)
{
    bool same = e->client == previous->client;
    uint64_t ms = e->sequence >> RPC_SEQUENCE_COUNTER_BITS, client = htole64(e->client);
    *out++ = (uint8_t)(e->head | (same ? WINDOW_SAME : 0));
    if (!same) {
        memcpy(out, &client, sizeof client);
        out += sizeof client;
    }
    out = window__put_difference(out, ms, previous->sequence >> RPC_SEQUENCE_COUNTER_BITS);
    out = wire_put_varint(out, e->sequence & WINDOW_COUNTER_MASK);
    out = window__put_difference(out, e->floor, same ? previous->floor : e->sequence);
    out = window__put_difference(out, e->at_ms, ms);
    if ((e->head & WINDOW_KEPT) == 0)
        return out;
    out = wire_put_varint(out, e->reply.len);
    if (e->reply.len > 0)
        memcpy(out, e->reply.data, e->reply.len);
    return out + e->reply.len;
}

/* Writes the start of a change, in at most WIRE_SHORT_BYTES_MAX bytes, and returns its end. */
static inline uint8_t *window_put_change(uint8_t *out, enum window_change change, uint32_t number)
{
    return wire_put_varint(out, (uint64_t)number << WINDOW_CHANGE_BITS | change);
}

/* Returns whether the window has the current form: no clients, and one reply with all entries. */
bool window_is_current(struct troupe_bytes window);

/* Replaces *e, the previous entry, with the next one. Returns false if the bytes are malformed. */
bool window_read_entry(struct wire_reader *r, struct window_entry *e);

/* Serializes a record into the arena, with its log, if any, folded into a whole window. Returns
 * NULL data if out of memory. A malformed log yields a malformed window, so the entity refuses to
 * start rather than execute a request twice. */
struct troupe_bytes window_fold(const struct record *record, struct arena *arena);

#endif

/* The entries of Copy.saved (proto/peer.proto): an entity's version that the store has. The owner
 * writes them, and the backup reads them. */
#ifndef TROUPE_NODE_HELD_SAVED_H
#define TROUPE_NODE_HELD_SAVED_H

#include <string.h>

#include "common/base/invariant.h"
#include "troupe/bytes.h"

struct held_saved {
    uint32_t pid;
    uint64_t epoch;   /* of the partition, as in the records that are to be freed */
    uint64_t version; /* records up to this version are freed */
    struct troupe_bytes kind, id;
};

enum { HELD_SAVED_HEAD_BYTES = 4 + 8 + 8 + 1 + 1 };

static inline size_t held_saved_size(const struct held_saved *s)
{
    return HELD_SAVED_HEAD_BYTES + s->kind.len + s->id.len;
}

static inline void held_saved__put(uint8_t *to, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        to[i] = (uint8_t)(value >> (8 * i));
}

static inline uint64_t held_saved__get(const uint8_t *from, size_t bytes)
{
    uint64_t value = 0;
    for (size_t i = 0; i < bytes; i++)
        value |= (uint64_t)from[i] << (8 * i);
    return value;
}

/* Writes held_saved_size bytes. */
static inline void held_saved_write(uint8_t *to, const struct held_saved *s)
{
    INVARIANT(s->kind.len > 0 && s->kind.len <= UINT8_MAX);
    INVARIANT(s->id.len > 0 && s->id.len <= UINT8_MAX);
    held_saved__put(to, s->pid, 4);
    held_saved__put(to + 4, s->epoch, 8);
    held_saved__put(to + 12, s->version, 8);
    to[20] = (uint8_t)s->kind.len;
    to[21] = (uint8_t)s->id.len;
    memcpy(to + HELD_SAVED_HEAD_BYTES, s->kind.data, s->kind.len);
    memcpy(to + HELD_SAVED_HEAD_BYTES + s->kind.len, s->id.data, s->id.len);
}

/* Takes the first entry off `rest`; kind and id point into it. False: there is no whole one. */
static inline bool held_saved_read(struct troupe_bytes *rest, struct held_saved *s)
{
    const uint8_t *from = rest->data;
    if (rest->len < HELD_SAVED_HEAD_BYTES ||
        rest->len - HELD_SAVED_HEAD_BYTES < (size_t)from[20] + from[21])
        return false;
    *s = (struct held_saved){
        .pid = (uint32_t)held_saved__get(from, 4),
        .epoch = held_saved__get(from + 4, 8),
        .version = held_saved__get(from + 12, 8),
        .kind = troupe_bytes(from + HELD_SAVED_HEAD_BYTES, from[20]),
        .id = troupe_bytes(from + HELD_SAVED_HEAD_BYTES + from[20], from[21]),
    };
    *rest = troupe_bytes(from + held_saved_size(s), rest->len - held_saved_size(s));
    return true;
}

#endif

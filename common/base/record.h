/* A record: one entity's row as a save would write it, as bytes with a length and a checksum. The
 * same bytes lie in the trail (common/base/trail.h), go to the backup, and are kept there.
 *
 *    0  u32 CRC32C of all that follows     24  u32 partition
 *    4  u32 length of the whole record     28  u32 length of the state
 *    8  u64 epoch                          32  u32 length of the window of request ids
 *   16  u64 version                        36  u8  format, flags, lengths of kind and id
 *
 * Then the wake, if the flags say so (u64 due, u32 reminders, sends, parked), and kind, id, state,
 * window and plans. Numbers are little-endian. Records can follow each other without a gap. */
#ifndef TROUPE_COMMON_BASE_RECORD_H
#define TROUPE_COMMON_BASE_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "troupe/bytes.h"

enum { RECORD_HEAD_BYTES = 40, RECORD_WAKE_BYTES = 20, RECORD_BYTES_MAX = 1 << 30 };

/* As struct store_wake. */
struct record_wake {
    bool changed; /* the entity has or had plans; else the numbers are 0 */
    uint64_t due_ms;
    uint32_t reminders_n, sends_n, parked_n;
};

/* The members mean what those of struct store_row do. */
struct record {
    uint32_t pid;
    bool deleted;
    uint64_t epoch, version;
    struct troupe_bytes kind, id; /* of 1 to 255 bytes each */
    struct troupe_bytes state, dedup, plans;
    struct record_wake wake;
};

/* Returns how many bytes record_write takes. */
static inline size_t record_bytes(const struct record *r)
{
    size_t head = RECORD_HEAD_BYTES + (r->wake.changed ? RECORD_WAKE_BYTES : 0);
    return head + r->kind.len + r->id.len + r->state.len + r->dedup.len + r->plans.len;
}

/* Writes record_bytes(r) bytes, which are RECORD_BYTES_MAX at most. */
void record_write(const struct record *r, uint8_t *to);

/* Reads the record at the front of `from`, trusting no byte; its members point into `from`. Returns
 * its length; 0: it is cut off, damaged, or of an unknown format. */
size_t record_read(struct troupe_bytes from, struct record *r);

/* Returns whether a is a later state of its entity than b. */
static inline bool record_is_newer(const struct record *a, const struct record *b)
{
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->version > b->version;
}

#endif

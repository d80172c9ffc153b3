/* A record: one entity's row as a save would write it, as bytes with a length and a checksum. The
 * trail (common/base/trail.h) consists of records.
 *
 *    0  u32 CRC32C of all that follows     24  u32 partition
 *    4  u32 length of the whole record     28  u32 length of the state
 *    8  u64 epoch                          32  u32 length of the window of request ids
 *   16  u64 version                        36  u8  format, flags, lengths of kind and id
 *
 * Then, if the flags say so, the wake (u64 due, u32 reminders, sends, parked) and the base (u64).
 * Kind, id, state, window and plans follow. Numbers are little-endian. Records can follow each
 * other without a gap.
 *
 * A *logged* record does not repeat a large window. Its window is only a header, and the entries
 * follow from a log (proto/window.h): the changes of earlier records, and then its own. The
 * record has these fields before the wake:
 *
 *   40  u32 length of the earlier changes  48  u32 their place in the trail
 *   44  u32 their CRC32C                   52  u32 length of its own changes, which follow */
#ifndef TROUPE_COMMON_BASE_RECORD_H
#define TROUPE_COMMON_BASE_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "troupe/bytes.h"

enum {
    RECORD_HEAD_BYTES = 40,
    RECORD_LOG_BYTES = 16,
    RECORD_WAKE_BYTES = 20,
    RECORD_BASE_BYTES = 8,
    RECORD_BYTES_MAX = 1 << 30
};

/* As struct store_wake. */
struct record_wake {
    bool changed; /* the entity has or had plans; else the numbers are 0 */
    uint64_t due_ms;
    uint32_t reminders_n, sends_n, parked_n;
};

/* Identifies the contents of a log. All zeros is the empty log. */
struct record_log {
    uint32_t len, crc;
};

/* The members mean what those of struct store_row do. */
struct record {
    uint32_t partition_id;
    bool deleted;
    uint64_t epoch, version;
    uint64_t base_version; /* with base_may_be_swept: a struct store_base */
    bool base_may_be_swept;
    struct troupe_bytes kind, id; /* of 1 to 255 bytes each */
    struct troupe_bytes state, envelope, plans;
    struct record_wake wake;

    bool logged; /* if false, the remaining members are ignored */
    struct record_log earlier;
    uint32_t earlier_place;
    const uint8_t *earlier_data; /* set by trail_next only */
    struct troupe_bytes changes;
};

/* Returns how many bytes record_write takes. */
static inline size_t record_bytes(const struct record *r)
{
    size_t head = RECORD_HEAD_BYTES + (r->wake.changed ? RECORD_WAKE_BYTES : 0);
    head += r->base_version != 0 ? RECORD_BASE_BYTES : 0;
    head += r->logged ? RECORD_LOG_BYTES + r->changes.len : 0;
    return head + r->kind.len + r->id.len + r->state.len + r->envelope.len + r->plans.len;
}

/* Writes record_bytes(r) bytes, which are RECORD_BYTES_MAX at most. */
void record_write(const struct record *r, uint8_t *to);

/* Reads the record at the front of `from`, trusting no byte; its members point into `from`. Returns
 * its length; 0: it is cut off, damaged, or of an unknown format. */
size_t record_read(struct troupe_bytes from, struct record *r);

/* ---- logs ---- */

/* Returns whether the holder of `log` has all the earlier changes that the record depends on. */
static inline bool record_can_follow(const struct record *r, struct record_log log)
{
    return !r->logged || r->earlier.len == 0 ||
           (r->earlier.len == log.len && r->earlier.crc == log.crc);
}

/* Returns the log that ends with the record's own changes; the empty log if it is not logged. */
struct record_log record_log_after(const struct record *r);

#endif

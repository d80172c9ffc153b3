/* How an entity's collections (tables and logs) appear in its row. Nodes and stores share this
 * codec.
 *
 * The row's `dedup` column is an *envelope*: the state's version, the *section*, the index set
 * (index_set.h) and the window of request ids. Without other parts, the column is only the window.
 *
 *   envelope    u8 200, u8 flags, u16 0, u32 version, [u32 length, section],
 *               [u32 length, index set], window
 *   section     u8 1 if applied, collections
 *   collection  u8 1 if hidden, u8 name length, u64 number, floor, base, head, low, next,
 *               u32 length of the changes, name, changes
 *   change      u64 number, u32 version, u32 value length or 2^32 - 1, u16 key length, key, value
 *
 * Integers are little-endian. node/collections/README.md explains the counters. */
#ifndef TROUPE_COMMON_BASE_SECTION_H
#define TROUPE_COMMON_BASE_SECTION_H

#include <stdbool.h>

#include "common/base/arena.h"

enum {
    COLLECTIONS_MAX = 16,       /* per entity, and as many hidden ones */
    SYSTEM_COLLECTIONS_MAX = 4, /* per entity, beside those */
    SECTION_COLLECTIONS_MAX = 2 * COLLECTIONS_MAX + SYSTEM_COLLECTIONS_MAX,
    COLLECTION_NAME_BYTES_MAX = 63,
    ENTRY_KEY_BYTES_MAX = 512,
    ENTRY_VALUE_BYTES_MAX = 1 << 20,
    ENTRY_SEQ_BYTES = 8, /* a log's key is its sequence number, big-endian */
    ENTRIES_READ_MAX = 1000,
    ENTRIES_READ_BYTES_MAX = 4 << 20, /* of values */

    ENVELOPE_MARK = 200,
    SECTION_HEAD_BYTES = 1,
    SECTION_COLLECTION_BYTES = 54, /* without the name and the changes */
    SECTION_CHANGE_BYTES = 18,     /* without the key and the value */
};

#define ENTRY_SEQ_MAX ((UINT64_C(1) << 53) - 1)

/* Converts between a log's sequence number and its key, which has ENTRY_SEQ_BYTES. */
struct troupe_bytes entry_seq_key(uint64_t seq, uint8_t key[ENTRY_SEQ_BYTES]);
uint64_t entry_key_seq(struct troupe_bytes key);

/* Compares keys bytewise, like memcmp. A prefix comes first. */
static inline int entry_key_compare(struct troupe_bytes a, struct troupe_bytes b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len == 0 ? 0 : memcmp(a.data, b.data, len);
    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

/* Returns whether the name has 1 to 63 bytes of UTF-8, and no zero byte. */
bool collection_name_is_valid(struct troupe_bytes name);

/* Returns whether a collection belongs to the node: it is hidden, and its name begins with byte 1.
 * See node/collections/entity/system.h. */
static inline bool collection_is_system(struct troupe_bytes name, bool hidden)
{
    return hidden && name.len > 0 && name.data[0] == 1;
}

/* ---- the envelope ---- */

enum envelope_flag { ENVELOPE_SECTION = 1, ENVELOPE_INDEX_SET = 2 };

struct envelope {
    uint32_t version;
    struct troupe_bytes section, index_set; /* len 0: none */
    struct troupe_bytes window;
};

static inline bool envelope_has_section(struct troupe_bytes envelope)
{
    return envelope.len > 1 && envelope.data[0] == ENVELOPE_MARK &&
           (envelope.data[1] & ENVELOPE_SECTION) != 0;
}

static inline bool envelope_has_index_set(struct troupe_bytes envelope)
{
    return envelope.len > 1 && envelope.data[0] == ENVELOPE_MARK &&
           (envelope.data[1] & ENVELOPE_INDEX_SET) != 0;
}

/* Splits the column; the parts point into it. Returns false if it is malformed. */
bool envelope_read(struct troupe_bytes envelope, struct envelope *out);
/* Returns the column, which is in the arena or is the window itself. A length with NULL data means
 * out of memory, both in the result and in the parts. */
struct troupe_bytes envelope_write(const struct envelope *parts, struct arena *arena);

/* ---- the section ---- */

/* The latest change of one key. */
struct section_change {
    uint64_t number;  /* floor < number <= head, ascending */
    uint32_t version; /* the state version of the code that wrote the value */
    bool removed;
    struct troupe_bytes key, value; /* both may be empty */
};

struct section_collection {
    struct troupe_bytes name;
    bool hidden;     /* an import is filling the collection, or it is a system collection */
    uint64_t number; /* random, 1 to 2^63 - 1 */
    uint64_t floor, base, head;
    uint64_t low, next; /* a log has no entries outside low <= seq < next; both are 0 for a table */
    struct troupe_bytes changes; /* of distinct keys; see section_next_change */
};

struct section {
    bool applied; /* set by the store: the tables of entries match this row */
    size_t n;
    struct section_collection all[SECTION_COLLECTIONS_MAX];
};

/* Parses and validates a section, changes included. Returns false if it is malformed. */
bool section_read(struct troupe_bytes bytes, struct section *out);
/* Reads the section in a row's column. Returns false if there is none, or it is malformed. */
bool section_of_row(struct troupe_bytes envelope, struct section *out);
/* Takes the first change off *changes. Returns false if no whole change is left. */
bool section_next_change(struct troupe_bytes *changes, struct section_change *out);

/* Write one part each, and return its end. A collection is written without its changes, which
 * must follow and have c->changes.len bytes. */
uint8_t *section_put_head(uint8_t *to, bool applied);
uint8_t *section_put_collection(uint8_t *to, const struct section_collection *c);
uint8_t *section_put_change(uint8_t *to, const struct section_change *change);

/* Returns the column as a store keeps it after applying the changes: without them, and with
 * floor = base = head. Returns NULL data if out of memory or if there is no valid section. */
struct troupe_bytes section_strip(struct troupe_bytes envelope, struct arena *arena);

#endif

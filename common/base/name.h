/* The name of an entity, kind/id, and the partition that its hash puts it into. */
#ifndef TROUPE_COMMON_BASE_NAME_H
#define TROUPE_COMMON_BASE_NAME_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum {
    NAME_KIND_BYTES_MAX = 63, /* [a-z][a-z0-9_]*; a leading $ is the node's own */
    NAME_ID_BYTES_MAX = 255,
    PARTITIONS_MIN = 256,
    PARTITIONS_MAX = 65536,
    PARTITIONS_DEFAULT = 4096,
};

/* Returns the XXH3_64 of a text of any length. */
uint64_t name_text_hash(struct troupe_bytes text);

/* Returns the XXH3_64 of kind, a zero byte, id. kind.len <= NAME_KIND_BYTES_MAX, id.len <=
 * NAME_ID_BYTES_MAX. */
uint64_t name_hash(struct troupe_bytes kind, struct troupe_bytes id);

/* Returns the partition, which is the top bits of the hash; bits = log2 of the partition count. */
static inline uint32_t name_partition(uint64_t hash, unsigned partition_bits)
{
    return (uint32_t)(hash >> (64 - partition_bits));
}

/* Returns log2 of a valid partition count (a power of two within the limits), or -1. */
int name_partition_bits(uint32_t partitions);

/* Checks a kind's name: 0, or TROUPE_EINVAL with *why (static text) telling what is wrong. */
int name_check_kind(struct troupe_bytes kind, const char **why);
int name_check_id(struct troupe_bytes id, const char **why);

/* Splits "venue/42" at the first slash. TROUPE_EINVAL with *why when there is none or a part is
 * invalid. */
int name_parse(struct troupe_bytes name, struct troupe_bytes *kind, struct troupe_bytes *id,
               const char **why);

/* ---- topics ---- */

/* Checks a topic, which is 1 to 255 bytes of UTF-8 without a zero byte. Results as of
 * name_check_kind. */
int name_check_topic(struct troupe_bytes topic, const char **why);
/* Splits the topic of an entity, KIND:ID, as venue:42. False: it is another topic. */
bool name_split_topic(struct troupe_bytes topic, struct troupe_bytes *kind,
                      struct troupe_bytes *id);
/* Returns where a valid topic lives: with the entity whose topic it is, or by its own name. */
uint64_t name_topic_hash(struct troupe_bytes topic);

/* Writes the id as a line of a log may have it: control characters are escaped, and what does not
 * fit is cut, between characters. */
void name_escape(struct troupe_bytes id, char *text, size_t size);

#endif

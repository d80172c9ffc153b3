/* Makes the value of an index row fit, by cutting its longest strings and lists. */
#ifndef TROUPE_PROTO_INDEX_SHORTEN_H
#define TROUPE_PROTO_INDEX_SHORTEN_H

#include <stdbool.h>

#include "common/base/arena.h"

/* Returns a shortened copy of a valid JSON object, with at most bytes_max bytes. It keeps all of
 * the object's own members, and each string that it cuts ends with an ellipsis. Returns NULL data
 * if that is not enough, or if out of memory. */
struct troupe_bytes index_value_shorten(struct troupe_bytes value, size_t bytes_max,
                                        struct arena *arena);

/* Returns whether index_value_shorten has made the value. No other value ends with a blank. */
static inline bool index_value_is_shortened(struct troupe_bytes value)
{
    return value.len > 0 && value.data[value.len - 1] == ' ';
}

#endif

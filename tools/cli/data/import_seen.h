/* The entities that a file has named so far: about 60 bytes for each. Also used for entries,
 * with the collection as `kind` and the key as `id`. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_SEEN_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_SEEN_H

#include <stdint.h>

#include "common/base/arena.h"

struct import_name;

struct import_seen {
    struct arena arena;
    struct import_name **slots;
    size_t n, slots_n;
};

void import_seen_init(struct import_seen *seen);
void import_seen_close(struct import_seen *seen);
/* Notes that the line names the entity, and returns the first line that did; 0: out of memory. */
uint64_t import_seen_add(struct import_seen *seen, struct troupe_bytes kind, struct troupe_bytes id,
                         uint64_t line);

#endif

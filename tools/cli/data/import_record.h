/* Groups JSON Lines into records. A record is one entity: the line with its state, and the adjacent
 * lines with its entries. It is imported or rejected as a whole, and need not fit in memory.
 * import_group.h makes the lines adjacent. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_RECORD_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_RECORD_H

#include "common/base/section.h"
#include "tools/cli/data/import_line.h"

struct import_collection {
    struct troupe_bytes name; /* followed by a NUL */
    uint64_t first, next;     /* 0 for a table */
    bool is_listed;           /* in the state's "collections" */
};

struct import_record {
    struct import_state state;
    struct csv start;
    uint64_t line; /* the first one */
    uint64_t entries_n;
    bool has_collections; /* otherwise the entity keeps its entries */
    size_t collections_n;
    struct import_collection collections[COLLECTIONS_MAX];
};

/* Reads the next record into the arena. Returns false at the end of the input. `why` is empty if
 * the record is valid. `kind` is as for import_line_parse. */
bool import_record_next(struct csv *at, const char *kind, struct arena *arena,
                        struct import_record *record, char why[CSV_WHY_BYTES]);
/* Returns the index of a collection, or collections_n. */
size_t import_record_find(const struct import_record *record, struct troupe_bytes name);

#endif

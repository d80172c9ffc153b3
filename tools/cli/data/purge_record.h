/* The file of `purge --record`, by which purges are done again after a restored backup. A line for
 * each entity: {"kind":"user","id":"7","everywhere":true,"at":"2026-11-24T03:28:30.250Z"} */
#ifndef TROUPE_TOOLS_CLI_DATA_PURGE_RECORD_H
#define TROUPE_TOOLS_CLI_DATA_PURGE_RECORD_H

#include "tools/cli/data/inventory.h"

struct purge_entry {
    char kind[INVENTORY_KIND_BYTES], id[INVENTORY_ID_BYTES];
    bool everywhere;
    uint64_t at_ms; /* when the last recorded purge began, since 1970; 0: the record omits that */
};

struct purge_record {
    struct purge_entry *entries; /* each name once; the caller frees them */
    size_t n;
};

/* Both return the exit code, after saying what is wrong. */

int purge_record_read(const char *path, struct purge_record *record);
/* Appends the entry unless the file has it, and syncs the file. */
int purge_record_add(const char *path, const struct purge_entry *entry);

#endif

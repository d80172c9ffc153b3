/* Turns a record into calls of $import.
 *
 * Most records need one call, which joins a batch. An entity with more entries is uploaded in
 * parts while the reading waits. A dry run comes first, so nothing is written for an entity that
 * is invalid or unchanged. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_SEND_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_SEND_H

#include "tools/cli/data/import_record.h"
#include "tools/cli/load/run.h"

struct import_sender {
    struct load_run *run;
    const char *kind; /* as for import_line_parse */
    bool replace, dry_run, drop_entries, refuse_children;
    struct arena arena; /* for one call */
};

/* Reports one result for run->line, now or later. Returns as load_run_add does. */
int import_send(struct import_sender *sender, const struct import_record *record);

#endif

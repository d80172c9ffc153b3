/* Durations as PostgreSQL and Python print them: 02:03:04.5, 3 days, -1 days +02:00:00, and
 * "1 day, 2:03:04". Pure. */
#ifndef TROUPE_TOOLS_CLI_CSV_INTERVAL_H
#define TROUPE_TOOLS_CLI_CSV_INTERVAL_H

#include "tools/cli/csv/csv.h"

enum { CSV_INTERVAL_BYTES = 96 };

/* Writes the duration in ISO 8601, with at most one leading minus. Text that is in ISO 8601 already
 * is copied for the kind to validate. Returns false for anything else, including months. */
bool csv_interval_read(const char *text, char out[CSV_INTERVAL_BYTES], char why[CSV_WHY_BYTES]);

#endif

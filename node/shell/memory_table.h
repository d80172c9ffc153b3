/* All limits on memory of a node in one table, and their sum held against the limit of its
 * container. Each limit is reached by another kind of load, so a node that has run for months can
 * be killed by the first hour in which several come together. Whatever gets a limit of its own, or
 * a file in a tmpfs, gets a row in memory_table_make. */
#ifndef TROUPE_SHELL_MEMORY_TABLE_H
#define TROUPE_SHELL_MEMORY_TABLE_H

#include "node/shell/config/config.h"

enum { MEMORY_ROWS_MAX = 18 };

#define MEMORY_UNLIMITED UINT64_MAX

struct memory_row {
    const char *what;
    const char *setting; /* "": no setting changes the row */
    uint64_t mib;        /* or MEMORY_UNLIMITED */
};

struct memory_table {
    struct memory_row rows[MEMORY_ROWS_MAX];
    size_t rows_n;
    uint64_t sum_mib;       /* of the rows that have a limit */
    uint64_t container_mib; /* or MEMORY_UNLIMITED */
    /* trail-max, as far as the container and the run folder have room for it. */
    uint64_t trail_bytes;
};

/* Makes the table. container_bytes: as procfs_memory_limit returns it. */
void memory_table_make(struct memory_table *t, const struct config *config,
                       uint64_t container_bytes);
/* Returns whether the container has room for all that the rows allow. */
bool memory_table_fits(const struct memory_table *t);
/* Logs a warning that names the settings, unless it fits. */
void memory_table_check(const struct memory_table *t);
/* Lowers trail-max to what there is room for, and logs that. */
void memory_table_apply(const struct memory_table *t, struct config *config);
/* Prints the table as comments of a file of settings. */
void memory_table_print(const struct memory_table *t, FILE *out);

#endif

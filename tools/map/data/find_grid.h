/* Prints the answer of `troupe find` in columns. Apart from find.c, since tools/cli/common/table.h
 * and catalog.h each have a `struct table`. */
#ifndef TROUPE_TOOLS_MAP_DATA_FIND_GRID_H
#define TROUPE_TOOLS_MAP_DATA_FIND_GRID_H

#include "tools/map/common/db.h"

/* cells: the titles, then rows_n rows. right: for each column, whether it has numbers. */
void find__grid(const char *const *cells, const bool *right, size_t columns_n, size_t rows_n);

#endif

/* See find_grid.h. */
#include "tools/map/data/find_grid.h"

#include <stdlib.h>

#include "tools/cli/common/table.h"

void find__grid(const char *const *cells, const bool *right, size_t columns_n, size_t rows_n)
{
    struct table_column *columns = db__must(calloc(columns_n, sizeof *columns));
    for (size_t k = 0; k < columns_n; k++)
        columns[k] = (struct table_column){cells[k], right[k]};
    struct table table;
    table_init(&table, columns, columns_n);
    for (size_t i = 0; i < rows_n * columns_n; i++)
        table_cell(&table, "%s", cells[columns_n + i]);
    table_print(&table, stdout);
    table_close(&table);
    free(columns);
}

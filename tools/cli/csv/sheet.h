/* A text of CSV as the states of a kind: a row for each entity, a column for each field.
 *
 * The text is read twice. The first time finds the header and the separator (header.c), and what
 * the cells tell of their spelling: 1,5 says how 1,234 is meant, and 31/12/2026 how 03/04/2026 is.
 * A column's own cells count first, then those of the others. So whatever is wrong with the whole
 * is known before the first state is made. */
#ifndef TROUPE_TOOLS_CLI_CSV_SHEET_H
#define TROUPE_TOOLS_CLI_CSV_SHEET_H

#include <stdio.h>

#include "tools/cli/csv/value.h"

/* The column, or the key, in which a file of refused rows says why. */
#define CSV_ERROR_COLUMN "#error"
/* Separators that need no line sep= to be found. */
#define CSV_SEPARATORS ",;\t|"

/* The user's options. Columns are named as in the header, or by their number. */
struct csv_wishes {
    const char *id;          /* the column of the ids; NULL: "id" */
    const char *const *sets; /* FIELD=COLUMN */
    size_t sets_n;
    const char *const *skips;
    size_t skips_n;
    bool skip_unknown;
    const char *null;       /* the text of a cell that has no value; NULL: not said */
    unsigned marks, orders; /* 0: not said */
    struct csv_zone zone;
};

struct csv_column {
    const char *name;
    bool used;     /* by the id, or a field */
    bool skipped;  /* else it has to be used, or empty */
    bool has_text; /* some row has something in it */
    bool has_numbers, has_dates;
    struct csv_spelling spelling;
};

/* A field, and the column that fills it. */
struct csv_feed {
    struct csv_field field;
    size_t column;
};

struct csv_sheet {
    const struct csv_wishes *wishes;
    const json_t *schema;
    FILE *complaints;

    struct troupe_bytes header; /* as it stands in the text */
    size_t header_first_bytes;
    uint64_t header_line;
    bool has_title;  /* lines above the header were passed over */
    bool has_errors; /* the first column is CSV_ERROR_COLUMN */
    struct csv rows; /* behind the header */
    struct csv_column *columns;
    size_t columns_n, named_n; /* named_n: without the last ones that have no name */
    size_t id_column;
    struct csv_feed *feeds; /* in the order of their paths */
    size_t feeds_n;
    bool padded;     /* blanks follow the separators */
    bool has_nulls;  /* NULL stands where it cannot be text */
    bool has_commas; /* some number has a decimal comma */
    size_t cells_min;

    struct arena lasting, arena; /* arena: of one row */
    struct csv_record record;    /* the row that was read last */
};

/* Reads the text, which is UTF-8 without zero bytes, for the first time. False: no row can be
 * imported, and lines in `complaints` say why. All four have to outlive the sheet; csv_sheet_close
 * it either way. */
bool csv_sheet_open(struct csv_sheet *sheet, struct troupe_bytes text, const json_t *schema,
                    const struct csv_wishes *wishes, FILE *complaints);
void csv_sheet_close(struct csv_sheet *sheet);

/* Reads the next row into sheet->record, from a copy of sheet->rows. False: there is none. */
bool csv_sheet_next(struct csv_sheet *sheet, struct csv *at);
/* Makes the id and the state of that row; they last until the next one. False: why names the
 * column. */
bool csv_sheet_state(struct csv_sheet *sheet, const char **id, const char **state,
                     char why[CSV_WHY_BYTES]);

/* ---- header.c ---- */

/* Finds the header, and the field of each column. False after complaining. */
bool csv__read_header(struct csv_sheet *sheet, struct troupe_bytes text);
/* Writes a line of complaint, and returns false. */
bool csv__complain(const struct csv_sheet *sheet, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif

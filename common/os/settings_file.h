/* The file with a node's settings: lines of the form "name = value", in [sections]. The node and
 * the command `troupe` both read it by this, so that they understand it alike.
 * docs/reference/configuration.md describes it. */
#ifndef TROUPE_COMMON_OS_SETTINGS_FILE_H
#define TROUPE_COMMON_OS_SETTINGS_FILE_H

#include <stdbool.h>

enum { SETTINGS_ERRMSG_BYTES = 1024 };

struct settings_line {
    unsigned number;
    const char *section, *name; /* section "": none */
    const char *value;          /* without comment and quotation marks */
    const char *command;        /* the value for a shell, which has its own quotes and comments */
    bool doubtful; /* a '#' behind a blank is in the value, and was perhaps to begin a comment */
    bool cut;      /* a ';' has ended the command */
};

/* Takes a line. Non-zero ends the reading: why says what is wrong with the line. */
typedef int settings_take_fn(void *data, const struct settings_line *line,
                             char why[SETTINGS_ERRMSG_BYTES]);

/* Returns 0, what `take` has returned, TROUPE_EINVAL or TROUPE_ENOMEM; errmsg has the file, the
 * line and what is wrong. */
int settings_file_read(const char *path, settings_take_fn *take, void *data,
                       char errmsg[SETTINGS_ERRMSG_BYTES]);

/* Returns whether a value names a file that is there, as a path or as the url of a SQLite store. */
bool settings_is_file(const char *value);

#endif

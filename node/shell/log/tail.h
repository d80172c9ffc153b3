/* The last lines of the log, kept for whoever looks at the node (`$node log`). Thread safe. */
#ifndef TROUPE_NODE_SHELL_LOG_TAIL_H
#define TROUPE_NODE_SHELL_LOG_TAIL_H

#include "node/effects/outside.h"
#include "node/shell/log/log.h"

enum { LOG_TAIL_LINES = 500, LOG_TAIL_LINE_BYTES_MAX = LOG_LINE_BYTES_MAX };
/* The node's own lines, the application's errors and its other lines each keep at least so many. */
enum { LOG_TAIL_SHARE_LINES = 150 };

/* Keeps a line that has been written. What does not fit is left out, field by field. */
void log_tail_add(enum log_level level, const char *message, const struct log_field *fields,
                  size_t n, bool is_foreign);
/* See struct outside. */
size_t log_tail_read(uint64_t after, uint8_t level, size_t max, struct arena *arena,
                     const struct outside_line **lines, uint64_t *next);
/* Counts the lines that there were, by level. */
void log_tail_count(uint64_t counts[4]);

#endif

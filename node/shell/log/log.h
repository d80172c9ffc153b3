/* Log lines: logfmt on a terminal, JSON lines elsewhere. One line is one write to stderr, or to a
 * file (file.h). A message that repeats more than LOG_BURST times at one level within LOG_WINDOW_S
 * is suppressed and counted, and a line says how often. Logging never waits for a slow reader:
 * lines that find no room wait in a buffer, further ones are lost, and a line says how many
 * (sink.h). Thread safe. */
#ifndef TROUPE_NODE_SHELL_LOG_LOG_H
#define TROUPE_NODE_SHELL_LOG_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/effects/outside.h"

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR };
enum log_format { LOG_FORMAT_AUTO, LOG_FORMAT_LOGFMT, LOG_FORMAT_JSON };

enum {
    LOG_LINE_BYTES_MAX = 4096,
    LOG_FIELDS_MAX = 12,
    LOG_BURST = 100,
    LOG_WINDOW_S = 10,
    LOG_TIME_BYTES = 40
};

struct log_field {
    const char *key, *value;
};

void log_setup(enum log_format format, enum log_level least);
/* Has lines go to a file, and to stderr only while that cannot be written. To be called before
 * log_setup; path lives as long as the process, NULL: no file. Returns 0, or an errno if the path
 * is wrong or not allowed: then there is none. */
int log_to_file(const char *path);
/* Adds the field `instance` to every line, for nodes that share standard error. Call before any
 * thread starts; name lives as long as the process. */
void log_name_instance(const char *name);

/* Returns the least level that is logged, and that of log_setup. */
struct outside_log_level log_level_now(void);
/* Logs from the level of that name on, and says so; "": from that of log_setup. The first log_flush
 * after for_ms goes back to that one; 0: none does. False: there is no such level. */
bool log_level_change(const char *name, uint32_t for_ms);

/* Writes a line. message: text that lives as long as the process, without what varies; that goes
 * into fields, up to the first NULL key. */
void log_fields(enum log_level level, const char *message, const struct log_field *fields,
                size_t n);
/* Writes a line of the application, without a rate limit. A long field `text` continues on further
 * lines, which all have the field `part`. */
void log_foreign(enum log_level level, const char *message, const struct log_field *fields,
                 size_t n);
/* Writes a line of the level info whatever the least level is: `troupe reload` waits for it. */
void log_always(const char *message, const struct log_field *fields, size_t n);
/* Writes a line as log_fields does, with key, value pairs, ended by NULL. */
void log_line(enum log_level level, const char *message, ...) __attribute__((sentinel));

/* Writes lines that have waited for the reader, and tells of those that were held back in windows
 * that are over; with all also in those that are not, and a reader gets a moment to make room. To
 * be called each second or so, and at the end. With all the log's file is closed until the next
 * line, for a guardian may not write one for months. */
void log_flush(bool all);
/* Writes lines that have waited for the reader. Returns whether none is left. */
bool log_drain(void);
/* Returns how many lines this process has lost to a slow reader. */
uint64_t log_count_lost(void);

/* Writes the time as lines have it: 2026-01-31T12:00:00.000Z. */
void log_time(char text[LOG_TIME_BYTES]);
/* Formats one line into out (of LOG_LINE_BYTES_MAX), and returns its length. For tests. */
size_t log_format_line(char *out, enum log_format format, const char *time, enum log_level level,
                       const char *message, const struct log_field *fields, size_t n);

#endif

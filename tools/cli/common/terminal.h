/* Ids, payloads, messages and lines of logs are written by others, and a terminal obeys some
 * characters instead of showing them: it clears the screen, sets the clipboard, or shows a line
 * backwards. So all that the command prints goes through a filter, whatever prints it and wherever
 * it goes: a pipe may end at a terminal, too.
 *
 * The filter writes control characters but tab and newline (C0, DEL, C1), line separators and
 * bidirectional embeddings, overrides and isolates as \u001b, which means the same in a string of
 * JSON, and bytes that are no UTF-8 as \x9b. */
#ifndef TROUPE_TOOLS_CLI_COMMON_TERMINAL_H
#define TROUPE_TOOLS_CLI_COMMON_TERMINAL_H

#include <stdbool.h>
#include <stdio.h>

#include "troupe/bytes.h"

/* Puts the filter before stdout and stderr. fileno does not work on them afterwards. False: out of
 * memory. */
bool terminal_guard(void);

/* Returns a stream that writes through the filter to the descriptor, which fclose leaves open;
 * NULL: out of memory. */
FILE *terminal_open(int fd);

/* Writes past the filter of stdout or stderr: the command's own control sequences, and payloads for
 * programs. */
void terminal_put_raw(FILE *file, struct troupe_bytes bytes);

/* Moves to the beginning of the line on stderr, a terminal, and clears the line. */
void terminal_wipe_line(void);

/* Makes text fit for one line of a table, in place: what the filter would escape, and tabs and
 * newlines, become question marks, so that widths stay right. */
void terminal_clean(char *text);

#endif

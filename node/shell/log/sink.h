/* Where log lines go: standard error, without ever waiting for its reader. A reader that has
 * stopped (a full pipe, a terminal held by Ctrl-S, a log collector that hangs) must not stop the
 * node. A line that finds no room waits in a bounded buffer. When that is full, the line is lost
 * and counted.
 *
 * Happy path: one line, one write(2), which pipes keep whole up to PIPE_BUF.
 *
 * How to avoid waiting depends on what standard error is. O_NONBLOCK on descriptor 2 would change
 * it for every process that shares it (the guardian, the shell that started the node). So a pipe or
 * a terminal is opened once more through /proc/self/fd, which gives a file description of our own.
 * A socket is written to with MSG_DONTWAIT. A file never makes its writer wait for a reader. Where
 * the second opening is not allowed (after a change of user, for instance), poll(2) is asked before
 * each write; then two processes that log at the same moment may still wait for the reader.
 *
 * Not thread safe: log.c calls it under its lock. */
#ifndef TROUPE_NODE_SHELL_LOG_SINK_H
#define TROUPE_NODE_SHELL_LOG_SINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LOG_PENDING_BYTES = 8 << 20, LOG_RESERVED_BYTES = LOG_PENDING_BYTES / 4 };

/* Takes standard error as it is now. Before it has been called, and after a fork, lines go there,
 * too. */
void log_sink_open(void);
/* Forgets what waits, in a child after a fork: the parent writes it. */
void log_sink_forget(void);
/* Writes a whole line of at most LOG_LINE_BYTES_MAX. It is copied if it has to wait. Only an
 * important line can use the last LOG_RESERVED_BYTES of the buffer. */
void log_sink_write(const char *line, size_t len, bool is_important);
/* Returns how many lines this process has lost. */
uint64_t log_sink_count_lost(void);
/* Returns how many lines were lost that nobody has been told of, and counts anew; 0 while older
 * lines still wait, for then there is no room to tell it. */
unsigned long log_sink_take_lost(void);
/* Writes what waits, as far as there is room. Returns whether nothing is left. */
bool log_sink_flush(void);
/* Returns whether the reader makes room within wait_ms. */
bool log_sink_await(int wait_ms);

#endif

/* A log file that may be moved away at any time, as logrotate does. Nobody has to signal that:
 * before each line the path is looked up, and opened anew if it leads to another file or to none
 * (as Python's WatchedFileHandler does). So guardian and node follow each by itself.
 *
 * Happy path: one stat(2), one write(2) with O_APPEND, which keeps the lines of several processes
 * whole. A file that cannot be opened or written is tried again with the next line.
 *
 * Not thread safe: log.c calls it under its lock. */
#ifndef TROUPE_NODE_SHELL_LOG_FILE_H
#define TROUPE_NODE_SHELL_LOG_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Begins as {.path = PATH}. */
struct log_file {
    const char *path; /* lives longer */
    bool is_open;
    int fd;
    dev_t device; /* of the open file */
    ino_t inode;
};

/* Opens the file, or makes it, unless it is open and still has its path. Returns 0 or an errno. */
int log_file_open(struct log_file *file);
/* Appends a line. Returns 0 or an errno. */
int log_file_write(struct log_file *file, const char *line, size_t len);
/* Closes the file if it has been moved away, so that its room is free when it is removed. */
void log_file_close_moved(struct log_file *file);
/* Closes the file, if it is open; the next line opens it again. */
void log_file_close(struct log_file *file);

#endif

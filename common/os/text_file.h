/* Reads small files that people write: settings, rules, secrets, calls. common/base/text.h says
 * what becomes of the signs that nobody sees. */
#ifndef TROUPE_COMMON_OS_TEXT_FILE_H
#define TROUPE_COMMON_OS_TEXT_FILE_H

#include <stdbool.h>
#include <stddef.h>

enum { TEXT_FILE_ERRMSG_BYTES = 512 };

/* Reads the whole file, which may have up to `most` bytes, as lines that end with '\n'. The text
 * has a zero behind its last byte, and is the caller's to free. Returns 0, TROUPE_EINVAL or
 * TROUPE_ENOMEM, and errmsg has the file, the line if there is one, and what is wrong. */
int text_file_read(const char *path, size_t most, char **text, char errmsg[TEXT_FILE_ERRMSG_BYTES]);
/* Checks that not everybody on this machine can read the file. Returns as text_file_read. */
int text_file_check_private(const char *path, char errmsg[TEXT_FILE_ERRMSG_BYTES]);

#endif

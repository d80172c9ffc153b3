/* Reads a file or pipe of any size as UTF-8. The caller names the encoding, and iconv converts it.
 *
 * Nothing is guessed. A file whose first bytes contradict its encoding is refused before any text
 * is returned. UTF-8 is passed on as it is, so the caller checks it, and can name the line. A
 * byte-order mark comes out as UTF-8's, for text_skip_mark. */
#ifndef TROUPE_TOOLS_CLI_COMMON_TEXT_READER_H
#define TROUPE_TOOLS_CLI_COMMON_TEXT_READER_H

#include <iconv.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { TEXT_READER_BYTES = 64 << 10, TEXT_READER_WHY_BYTES = 256 };

#define TEXT_READER_DEFAULT "UTF-8"
#define TEXT_READER_HELP    "file encoding, such as utf-16 or windows-1252\n(default: UTF-8)"
#define TEXT_READER_ADVICE  "pass --encoding, such as utf-16 or windows-1252"

struct text_reader {
    int fd;
    const char *encoding;
    bool converts;                   /* the encoding is not UTF-8 */
    uint64_t read_bytes;             /* from the file so far */
    char why[TEXT_READER_WHY_BYTES]; /* after a failure */

    iconv_t converter;
    char raw[TEXT_READER_BYTES];
    size_t begin, end; /* of the bytes in `raw` that are not converted yet */
    bool at_end, is_start_checked;
};

/* Prepares to read UTF-8, for a command that has no --encoding. */
void text_reader_init(struct text_reader *reader, int fd);
/* Sets the value of --encoding, before the first read. The name must outlive the reader. Returns
 * false if iconv does not know it. */
bool text_reader_set_encoding(struct text_reader *reader, const char *encoding);
/* Frees the converter. The file stays open. */
void text_reader_close(struct text_reader *reader);

/* Reads the next text, which may end within a character. Returns its length, 0 at the end, or -1
 * with errno and `why`. The call can be repeated after EINTR and EAGAIN. */
ssize_t text_reader_read(struct text_reader *reader, uint8_t text[TEXT_READER_BYTES]);
/* Returns what the user can do about a file in another encoding. */
const char *text_reader_advice(const struct text_reader *reader);

#endif

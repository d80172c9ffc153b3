/* See import_input.h. */
#include "tools/cli/data/import_input.h"

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/base/utf8.h"

enum { CHUNK_BYTES = 64 << 10 };

static bool begins(struct troupe_bytes text, const char *with)
{
    return text.len >= strlen(with) && memcmp(text.data, with, strlen(with)) == 0;
}

void import_input_close(struct import_input *in)
{
    if (in->map != NULL)
        munmap(in->map, in->map_bytes);
    in->map = NULL;
    in->text = troupe_bytes_of("");
}

/* ---- files ---- */

static bool map(struct import_input *in, int fd, size_t bytes, char why[CSV_WHY_BYTES])
{
    import_input_close(in);
    if (bytes == 0)
        return true;
    void *at = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
    if (at == MAP_FAILED)
        return csv_refuse(why, "%s", strerror(errno));
    in->map = at;
    in->map_bytes = bytes;
    in->text = troupe_bytes(at, bytes);
    return true;
}

static const char *temporary_folder(void)
{
    const char *folder = getenv("TMPDIR");
    return folder != NULL && *folder != '\0' ? folder : "/tmp";
}

static bool refuse_copy(char why[CSV_WHY_BYTES])
{
    return csv_refuse(why, "cannot write a temporary copy in %.200s ($TMPDIR): %s",
                      temporary_folder(), strerror(errno));
}

static FILE *open_copy(void)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/troupe-import-XXXXXX", temporary_folder());
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return NULL;
    unlink(path);
    FILE *copy = fdopen(fd, "w+");
    if (copy == NULL)
        close(fd);
    return copy;
}

/* Makes the copy the input, if it is complete, and closes it. */
static bool take_copy(struct import_input *in, FILE *copy, bool complete, char why[CSV_WHY_BYTES])
{
    bool ok = complete && ((fflush(copy) == 0 && !ferror(copy)) || refuse_copy(why)) &&
              map(in, fileno(copy), (size_t)ftello(copy), why);
    fclose(copy);
    return ok;
}

static bool read_all(struct import_input *in, int fd, char why[CSV_WHY_BYTES])
{
    char chunk[CHUNK_BYTES];
    struct stat file;
    ssize_t n;
    if (fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size > 0 &&
        lseek(fd, 0, SEEK_CUR) == 0)
        return map(in, fd, (size_t)file.st_size, why);
    FILE *copy = open_copy();
    if (copy == NULL)
        return refuse_copy(why);
    while ((n = read(fd, chunk, sizeof chunk)) > 0)
        if (fwrite(chunk, 1, (size_t)n, copy) != (size_t)n)
            break;
    return take_copy(in, copy, n >= 0 || csv_refuse(why, "%s", strerror(errno)), why);
}

/* ---- encodings ---- */

/* Returns the encoding that the first bytes show; NULL: they show none but UTF-8. */
static const char *shown_encoding(struct troupe_bytes text)
{
    if (text.len < 4)
        return NULL;
    if (memcmp(text.data, "\xFF\xFE\0\0", 4) == 0)
        return "UTF-32LE";
    if (begins(text, "\xFF\xFE") || (text.data[0] != 0 && text.data[1] == 0 && text.data[3] == 0))
        return "UTF-16LE";
    if (begins(text, "\xFE\xFF") || (text.data[0] == 0 && text.data[1] != 0 && text.data[2] == 0))
        return "UTF-16BE";
    return NULL;
}

static bool convert(struct import_input *in, const char *encoding, char why[CSV_WHY_BYTES])
{
    char chunk[CHUNK_BYTES], *from = in->map;
    size_t left = in->text.len;
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return csv_refuse(why, "unknown encoding %.60s: see `iconv --list`", encoding);
    FILE *copy = open_copy();
    bool ok = copy != NULL || refuse_copy(why);
    while (ok && left > 0) {
        char *to = chunk;
        size_t room = sizeof chunk;
        if (iconv(converter, &from, &left, &to, &room) == (size_t)-1 && errno != E2BIG)
            ok = csv_refuse(why, "byte %zu is not %.60s", in->text.len - left + 1, encoding);
        fwrite(chunk, 1, sizeof chunk - room, copy);
    }
    iconv_close(converter);
    in->marked = true;
    return copy != NULL && take_copy(in, copy, ok, why);
}

static bool is_text(struct troupe_bytes text)
{
    return memchr(text.data, 0, text.len) == NULL && utf8_is_valid(text);
}

/* Names the first line that is no text. */
static bool refuse_line(struct troupe_bytes text, char why[CSV_WHY_BYTES])
{
    const char *at = (const char *)text.data, *end = at + text.len;
    for (unsigned long long number = 1;; number++) {
        const char *from = at;
        while (at < end && *at != '\n' && *at != '\r')
            at++;
        struct troupe_bytes line = troupe_bytes(from, (size_t)(at - from));
        if (memchr(from, 0, line.len) != NULL)
            return csv_refuse(why, "line %llu has a zero byte: this is not a text file", number);
        if (!utf8_is_valid(line))
            return csv_refuse(why, "line %llu is %s, or use --encoding windows-1252", number,
                              TEXT_NOT_UTF8);
        at = csv_behind_line(at, end);
    }
}

bool import_input_open(struct import_input *in, int fd, const char *encoding,
                       char why[CSV_WHY_BYTES])
{
    *in = (struct import_input){0};
    if (!read_all(in, fd, why))
        return false;
    if (begins(in->text, "PK\3\4") || begins(in->text, "\xD0\xCF\x11\xE0"))
        return csv_refuse(why, "this is a workbook, or an archive: save the sheet as CSV (UTF-8)");
    if (begins(in->text, "\x1F\x8B"))
        return csv_refuse(why, "the file is compressed: zcat FILE | troupe import KIND -");
    /* A mark is believed, so that --encoding does no harm to a file of refused rows. */
    if (shown_encoding(in->text) != NULL || begins(in->text, TEXT_MARK))
        encoding = shown_encoding(in->text);
    if (encoding != NULL && !convert(in, encoding, why))
        return false;
    for (; begins(in->text, TEXT_MARK); in->marked = true)
        in->text = troupe_bytes(in->text.data + 3, in->text.len - 3);
    return is_text(in->text) || refuse_line(in->text, why);
}

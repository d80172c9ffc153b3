/* See import_input.h. */
#include "tools/cli/data/import_input.h"

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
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
    csv_source_close(&in->source);
    if (in->is_copy)
        close(in->source.fd);
    in->is_copy = false;
}

const char *import_input_error(const struct import_input *in)
{
    struct stat now;
    if (in->source.error != NULL || in->is_copy)
        return in->source.error;
    if (fstat(in->source.fd, &now) != 0)
        return strerror(errno);
    bool same = now.st_size == in->opened.st_size &&
                now.st_mtim.tv_sec == in->opened.st_mtim.tv_sec &&
                now.st_mtim.tv_nsec == in->opened.st_mtim.tv_nsec;
    return same ? NULL : "the file changed while it was read";
}

/* ---- files ---- */

static bool check_source(const struct import_input *in, char why[CSV_WHY_BYTES])
{
    return in->source.error == NULL || csv_refuse(why, "%s", in->source.error);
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

FILE *import_input_new_copy(char why[CSV_WHY_BYTES])
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/troupe-import-XXXXXX", temporary_folder());
    int fd = mkostemp(path, O_CLOEXEC);
    FILE *copy = fd < 0 ? NULL : fdopen(fd, "w+");
    if (copy == NULL)
        refuse_copy(why);
    if (fd >= 0)
        unlink(path);
    if (fd >= 0 && copy == NULL)
        close(fd);
    return copy;
}

/* Makes the copy the input, if it is complete, and closes it. */
static bool take_copy(struct import_input *in, FILE *copy, bool complete, char why[CSV_WHY_BYTES])
{
    int fd = complete && fflush(copy) == 0 && !ferror(copy)
                 ? fcntl(fileno(copy), F_DUPFD_CLOEXEC, 0)
                 : -1;
    bool ok = complete && (fd >= 0 || refuse_copy(why));
    if (ok) {
        import_input_close(in);
        in->source = (struct csv_source){.fd = fd, .size = (uint64_t)ftello(copy)};
        in->is_copy = true;
    }
    fclose(copy);
    return ok;
}

bool import_input_replace(struct import_input *in, FILE *copy, bool is_written,
                          char why[CSV_WHY_BYTES])
{
    const char *error = is_written ? import_input_error(in) : NULL;
    bool ok = is_written ? error == NULL || csv_refuse(why, "%s", error) : refuse_copy(why);
    in->text = (struct csv){.source = &in->source, .line = 1};
    return take_copy(in, copy, ok, why);
}

static bool read_all(struct import_input *in, int fd, char why[CSV_WHY_BYTES])
{
    char chunk[CHUNK_BYTES];
    ssize_t n;
    if (fstat(fd, &in->opened) == 0 && S_ISREG(in->opened.st_mode) && in->opened.st_size > 0 &&
        lseek(fd, 0, SEEK_CUR) == 0) {
        in->source = (struct csv_source){.fd = fd, .size = (uint64_t)in->opened.st_size};
        return true;
    }
    FILE *copy = import_input_new_copy(why);
    if (copy == NULL)
        return false;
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
    char chunk[CHUNK_BYTES];
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return csv_refuse(why, "unknown encoding %.60s: see `iconv --list`", encoding);
    FILE *copy = import_input_new_copy(why);
    bool ok = copy != NULL;
    for (uint64_t offset = 0; ok && offset < in->source.size;) {
        struct troupe_bytes text = csv_source_read(&in->source, offset, MB_LEN_MAX);
        char *from = (char *)(uintptr_t)text.data, *to = chunk;
        size_t left = text.len, room = sizeof chunk;
        /* A character that the buffer has cut is converted in the next round. */
        bool stuck = iconv(converter, &from, &left, &to, &room) == (size_t)-1 && left == text.len;
        offset += text.len - left;
        ok = stuck ? csv_refuse(why, "byte %llu is not %.60s", (unsigned long long)offset + 1,
                                encoding)
                   : check_source(in, why);
        fwrite(chunk, 1, sizeof chunk - room, copy);
    }
    iconv_close(converter);
    in->marked = true;
    return copy != NULL && take_copy(in, copy, ok, why);
}

static bool is_text(struct csv at)
{
    for (struct troupe_bytes text; (text = csv_source_read(at.source, at.offset, 8)).len > 0;
         at.offset += text.len) {
        /* The last character may be cut, and is left for the next round. */
        if (at.offset + text.len < at.source->size)
            for (int n = 0; n < 4; n++)
                if ((text.data[--text.len] & 0xC0) != 0x80)
                    break;
        if (memchr(text.data, 0, text.len) != NULL || !utf8_is_valid(text))
            return false;
    }
    return true;
}

/* Names the first line that is no text. */
static bool refuse_line(struct csv at, char why[CSV_WHY_BYTES])
{
    struct troupe_bytes line;
    for (unsigned long long number = 1; csv_next_line(&at, &line); number++) {
        if (memchr(line.data, 0, line.len) != NULL)
            return csv_refuse(why, "line %llu has a zero byte: this is not a text file", number);
        if (!utf8_is_valid(line))
            return csv_refuse(why, "line %llu is %s, or use --encoding windows-1252", number,
                              TEXT_NOT_UTF8);
    }
    return csv_refuse(why, "the file is %s", TEXT_NOT_UTF8);
}

bool import_input_open(struct import_input *in, int fd, const char *encoding,
                       char why[CSV_WHY_BYTES])
{
    *in = (struct import_input){.text = {.source = &in->source, .line = 1}};
    if (!read_all(in, fd, why))
        return false;
    struct troupe_bytes start = csv_source_read(&in->source, 0, 4);
    if (begins(start, "PK\3\4") || begins(start, "\xD0\xCF\x11\xE0"))
        return csv_refuse(why, "this is a workbook, or an archive: save the sheet as CSV (UTF-8)");
    if (begins(start, "\x1F\x8B"))
        return csv_refuse(why, "the file is compressed: zcat FILE | troupe import KIND -");
    /* A mark is believed, so that --encoding does no harm to a file of refused rows. */
    if (shown_encoding(start) != NULL || begins(start, TEXT_MARK))
        encoding = shown_encoding(start);
    if (encoding != NULL && !convert(in, encoding, why))
        return false;
    for (; begins(csv_source_read(&in->source, in->text.offset, 3), TEXT_MARK); in->marked = true)
        in->text.offset += 3;
    return is_text(in->text) ? check_source(in, why) : refuse_line(in->text, why);
}

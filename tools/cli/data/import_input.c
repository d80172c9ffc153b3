/* See import_input.h. */
#include "tools/cli/data/import_input.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "tools/cli/common/text_reader.h"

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

static bool read_all(struct import_input *in, struct text_reader *reader, char why[CSV_WHY_BYTES])
{
    uint8_t text[TEXT_READER_BYTES];
    int fd = reader->fd;
    bool in_place = !reader->converts && fstat(fd, &in->opened) == 0 &&
                    S_ISREG(in->opened.st_mode) && in->opened.st_size > 0 &&
                    lseek(fd, 0, SEEK_CUR) == 0;
    ssize_t n = text_reader_read(reader, text); /* checks the start of the file */
    if (n < 0)
        return csv_refuse(why, "%s", reader->why);
    if (in_place) {
        in->source = (struct csv_source){.fd = fd, .size = (uint64_t)in->opened.st_size};
        return true;
    }
    FILE *copy = import_input_new_copy(why);
    if (copy == NULL)
        return false;
    while (n > 0 && fwrite(text, 1, (size_t)n, copy) == (size_t)n)
        n = text_reader_read(reader, text);
    return take_copy(in, copy, n >= 0 || csv_refuse(why, "%s", reader->why), why);
}

/* ---- text ---- */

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
static bool refuse_line(struct csv at, const char *advice, char why[CSV_WHY_BYTES])
{
    struct troupe_bytes line;
    for (unsigned long long number = 1; csv_next_line(&at, &line); number++) {
        if (memchr(line.data, 0, line.len) != NULL)
            return csv_refuse(why, "line %llu has a zero byte: if this is a text file, %s", number,
                              advice);
        if (!utf8_is_valid(line))
            return csv_refuse(why, "line %llu is not UTF-8: %s", number, advice);
    }
    return csv_refuse(why, "the file is not UTF-8: %s", advice);
}

/* Moves the start of the text behind a byte-order mark. Returns false if there is none. */
static bool skip_mark(struct csv *at)
{
    struct troupe_bytes text = csv_source_read(at->source, at->offset, sizeof TEXT_MARK - 1);
    size_t skipped = text.len - text_skip_mark(text).len;
    at->offset += skipped;
    return skipped > 0;
}

bool import_input_open(struct import_input *in, int fd, const char *encoding,
                       char why[CSV_WHY_BYTES])
{
    struct text_reader reader;
    *in = (struct import_input){.text = {.source = &in->source, .line = 1}};
    text_reader_init(&reader, fd);
    if (encoding != NULL && !text_reader_set_encoding(&reader, encoding))
        return csv_refuse(why, "%s", reader.why);
    bool is_read = read_all(in, &reader, why);
    const char *advice = text_reader_advice(&reader);
    in->marked = reader.converts;
    text_reader_close(&reader);
    if (!is_read)
        return false;
    while (skip_mark(&in->text))
        in->marked = true;
    return is_text(in->text) ? check_source(in, why) : refuse_line(in->text, advice, why);
}

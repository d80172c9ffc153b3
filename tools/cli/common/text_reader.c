/* See text_reader.h. */
#include "tools/cli/common/text_reader.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/text.h"

enum { START_BYTES = 4 }; /* a mark and a character, or two characters, of UTF-16 */

static bool fail(struct text_reader *r, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static bool fail(struct text_reader *r, int error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(r->why, sizeof r->why, format, arguments);
    va_end(arguments);
    errno = error;
    return false;
}

void text_reader_init(struct text_reader *r, int fd)
{
    *r = (struct text_reader){.fd = fd};
}

bool text_reader_set_encoding(struct text_reader *r, const char *encoding)
{
    r->encoding = encoding;
    if (strcasecmp(encoding, TEXT_READER_DEFAULT) == 0)
        return true;
    r->converter = iconv_open("UTF-8", encoding);
    r->converts = (intptr_t)r->converter != -1;
    return r->converts ||
           fail(r, EINVAL, "--encoding %.60s is unknown: see `iconv --list`", encoding);
}

void text_reader_close(struct text_reader *r)
{
    if (r->converts)
        iconv_close(r->converter);
    r->converts = false;
}

const char *text_reader_advice(const struct text_reader *r)
{
    if (r->encoding == NULL)
        return "save the file as UTF-8";
    return r->converts ? "pass another --encoding; utf-16, utf-16le and windows-1252 are common"
                       : TEXT_READER_ADVICE;
}

/* ---- the start of the file ---- */

static bool begins(struct troupe_bytes text, const char *with)
{
    return text.len >= strlen(with) && memcmp(text.data, with, strlen(with)) == 0;
}

static bool check_format(struct text_reader *r, struct troupe_bytes raw)
{
    if (begins(raw, "PK\3\4") || begins(raw, "\xD0\xCF\x11\xE0"))
        return fail(r, EILSEQ, "this is a workbook, or an archive: save the sheet as CSV (UTF-8)");
    if (begins(raw, "\x1F\x8B"))
        return fail(r, EILSEQ, "the file is compressed: pipe it through zcat, and read \"-\"");
    return true;
}

/* Returns whether UTF-16 was read in the wrong byte order, which iconv accepts. That turns a mark
 * into U+FFFE, and two Latin characters into two whose low bytes are zero. */
static bool is_swapped(struct troupe_bytes raw, struct troupe_bytes text)
{
    const uint8_t *b = raw.data;
    bool alternates = raw.len >= START_BYTES && (b[0] == 0) != (b[1] == 0) &&
                      (b[0] == 0) == (b[2] == 0) && (b[1] == 0) == (b[3] == 0);
    return begins(text, "\xEF\xBF\xBE") || (alternates && text.len > 0 && text.data[0] >= 0xC4);
}

/* Refuses a file whose first bytes were converted without an error, but into the wrong text. */
static bool check_start(struct text_reader *r, struct troupe_bytes raw, struct troupe_bytes text)
{
    if (text_skip_mark(raw).len < raw.len && text_skip_mark(text).len == text.len)
        return fail(r, EILSEQ, "the file starts with UTF-8's byte-order mark: omit --encoding");
    /* Zero bytes are valid in most encodings. The two bytes of a mark become up to six. */
    const size_t start = 2 * (size_t)START_BYTES;
    if (memchr(text.data, 0, text.len < start ? text.len : start) != NULL)
        return fail(r, EILSEQ, "the file is not %.60s text, because it has NUL bytes: %s",
                    r->converts ? r->encoding : TEXT_READER_DEFAULT, text_reader_advice(r));
    if (r->converts && is_swapped(raw, text))
        return fail(r, EILSEQ,
                    "the file is not %.60s, but has the other byte order: pass --encoding utf-16%s",
                    r->encoding, raw.data[0] == 0 || raw.data[0] == 0xFE ? "be" : "le");
    return true;
}

/* ---- reading ---- */

static bool read_more(struct text_reader *r)
{
    memmove(r->raw, r->raw + r->begin, r->end - r->begin);
    r->end -= r->begin;
    r->begin = 0;
    ssize_t n = read(r->fd, r->raw + r->end, sizeof r->raw - r->end);
    if (n < 0)
        return fail(r, errno, "%s", strerror(errno));
    r->at_end = n == 0;
    r->end += (size_t)n;
    r->read_bytes += (uint64_t)n;
    return true;
}

/* Converts the bytes that have been read. Returns the text's length, 0 if that needs more bytes or
 * there are none, or -1. The text before an invalid byte is returned first. */
static ssize_t convert(struct text_reader *r, uint8_t text[TEXT_READER_BYTES])
{
    char *from = r->raw + r->begin, *to = (char *)text;
    size_t left = r->end - r->begin, room = TEXT_READER_BYTES;
    if (!r->converts) {
        memcpy(text, from, left);
        r->begin = r->end;
        return (ssize_t)left;
    }
    /* Without input, iconv writes the last letter, which it may have kept for a combining sign. */
    bool is_last = r->at_end && left == 0;
    bool is_invalid =
        iconv(r->converter, is_last ? NULL : &from, &left, &to, &room) == (size_t)-1 &&
        (errno == EILSEQ || r->at_end);
    r->begin = r->end - left;
    if (!is_invalid || room < TEXT_READER_BYTES)
        return (ssize_t)(TEXT_READER_BYTES - room);
    fail(r, EILSEQ, "byte %" PRIu64 " is not %.60s: %s", r->read_bytes - left + 1, r->encoding,
         text_reader_advice(r));
    return -1;
}

ssize_t text_reader_read(struct text_reader *r, uint8_t text[TEXT_READER_BYTES])
{
    while (!r->is_start_checked && !r->at_end && r->end < START_BYTES)
        if (!read_more(r))
            return -1;
    if (!r->is_start_checked) {
        struct troupe_bytes raw = troupe_bytes(r->raw, r->end);
        ssize_t n = check_format(r, raw) ? convert(r, text) : -1;
        if (n < 0 || !check_start(r, raw, troupe_bytes(text, (size_t)n)))
            return -1;
        r->is_start_checked = true;
        if (n > 0)
            return n;
    }
    for (;;) {
        ssize_t n = convert(r, text);
        if (n != 0 || r->at_end)
            return n;
        if (!read_more(r))
            return -1;
    }
}

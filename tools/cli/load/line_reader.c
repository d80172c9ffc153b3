/* See line_reader.h. */
#include "tools/cli/load/line_reader.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/text.h"

enum { BUFFER_BYTES = 256 << 10 };

void line_reader_init(struct line_reader *r, int fd)
{
    *r = (struct line_reader){0};
    text_reader_init(&r->text, fd);
}

void line_reader_close(struct line_reader *r)
{
    free(r->buffer);
    r->buffer = NULL;
    text_reader_close(&r->text);
}

/* Makes room behind what is there: moves it to the front, or grows. */
static bool make_room(struct line_reader *r)
{
    if (r->begin > 0) {
        memmove(r->buffer, r->buffer + r->begin, r->end - r->begin);
        r->end -= r->begin;
        r->begin = 0;
    }
    if (r->end + TEXT_READER_BYTES <= r->capacity)
        return true;
    size_t capacity = r->capacity == 0 ? BUFFER_BYTES : r->capacity * 2;
    uint8_t *buffer = realloc(r->buffer, capacity);
    if (buffer == NULL)
        return false;
    r->buffer = buffer;
    r->capacity = capacity;
    return true;
}

static enum line_result fill(struct line_reader *r)
{
    if (!make_room(r)) {
        snprintf(r->text.why, sizeof r->text.why, "out of memory");
        return LINE_ERROR;
    }
    ssize_t n = text_reader_read(&r->text, r->buffer + r->end);
    if (n < 0)
        return errno == EINTR ? LINE_INTERRUPTED : LINE_ERROR;
    r->at_end = n == 0;
    r->end += (size_t)n;
    return LINE_OK;
}

/* Returns the first byte of the line's end, LF, CR LF or CR; NULL: it is not there yet. JSON has no
 * CR of its own but as a blank between its parts. */
static const uint8_t *find_end(const struct line_reader *r, const uint8_t *from, size_t len)
{
    const uint8_t *lf = len == 0 ? NULL : memchr(from, '\n', len);
    size_t before = lf == NULL ? len : (size_t)(lf - from);
    const uint8_t *cr = before == 0 ? NULL : memchr(from, '\r', before);
    /* Behind the last byte there may be an LF that is still to come. */
    return cr == NULL || (cr == from + len - 1 && !r->at_end) ? lf : cr;
}

static size_t end_bytes(const struct line_reader *r, const uint8_t *end)
{
    return *end == '\r' && end + 1 < r->buffer + r->end && end[1] == '\n' ? 2 : 1;
}

enum line_result line_reader_next(struct line_reader *r, struct troupe_bytes *line)
{
    size_t searched = 0;
    bool too_long = false;
    for (;;) {
        size_t have = r->end - r->begin;
        const uint8_t *start = have == 0 ? (const uint8_t *)"" : r->buffer + r->begin;
        const uint8_t *end = find_end(r, start + searched, have - searched);
        bool last = end == NULL && r->at_end;
        if (end != NULL || last) {
            size_t len = end != NULL ? (size_t)(end - start) : have;
            if (last && len == 0 && !too_long)
                return LINE_END;
            r->begin += len + (end != NULL ? end_bytes(r, end) : 0);
            r->number++;
            r->read_bytes = r->text.read_bytes - (r->text.converts ? 0 : r->end - r->begin);
            /* Concatenated files have byte-order marks in later lines. */
            *line = text_skip_mark(troupe_bytes(start, len));
            return too_long || len > LINE_BYTES_MAX ? LINE_TOO_LONG : LINE_OK;
        }
        searched = have > 0 ? have - 1 : 0; /* the last byte may be a CR */
        if (have > LINE_BYTES_MAX) {        /* forget what has come of it */
            too_long = true;
            r->begin = r->end;
            searched = 0;
        }
        enum line_result rc = fill(r);
        if (rc != LINE_OK)
            return rc;
    }
}

/* See terminal.h. */
#include "tools/cli/common/terminal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/utf8.h"

enum { SIGN_BYTES_MAX = 4, ESCAPED_BYTES_MAX = 8, OUT_BYTES = 8192 };

struct filter {
    int fd;
    bool raw;                     /* under the stream's lock, as is the rest */
    uint8_t sign[SIGN_BYTES_MAX]; /* the beginning of a character whose end is still to come */
    size_t sign_len;
    char out[OUT_BYTES];
    size_t out_len;
};

static struct filter *of_stdout, *of_stderr;

/* ---- characters ---- */

/* Returns how many bytes a character has that begins so; 1 for a byte that begins none. */
static size_t sign_bytes(uint8_t first)
{
    return first < 0xc2 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 1;
}

static bool continues(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

static uint32_t code_of(const uint8_t *sign, size_t len)
{
    uint32_t code = len == 1 ? sign[0] : sign[0] & (0x7fU >> len);
    for (size_t i = 1; i < len; i++)
        code = code << 6 | (sign[i] & 0x3fU);
    return code;
}

static bool is_obeyed(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

void terminal_clean(char *text)
{
    char *out = text;
    for (const uint8_t *at = (const uint8_t *)text; *at != '\0';) {
        size_t len = 1;
        while (len < sign_bytes(*at) && continues(at[len]))
            len++;
        if (utf8_is_valid(troupe_bytes(at, len)) && !is_obeyed(code_of(at, len))) {
            memmove(out, at, len);
            out += len;
        } else {
            *out++ = '?';
        }
        at += len;
    }
    if (*out != '\0') /* the empty text of a message is a constant */
        *out = '\0';
}

/* ---- the filter ---- */

static bool write_all(int fd, const char *data, size_t len)
{
    while (len > 0) {
        ssize_t n = write(fd, data, len);
        if (n < 0 && errno != EINTR)
            return false;
        data += n < 0 ? 0 : n;
        len -= n < 0 ? 0 : (size_t)n;
    }
    return true;
}

static bool drain(struct filter *f)
{
    size_t len = f->out_len;
    f->out_len = 0;
    return write_all(f->fd, f->out, len);
}

/* Lets out the character that has been gathered, whole or not. */
static void put_sign(struct filter *f)
{
    uint32_t code = code_of(f->sign, f->sign_len);
    if (!utf8_is_valid(troupe_bytes(f->sign, f->sign_len))) {
        for (size_t i = 0; i < f->sign_len; i++)
            f->out_len +=
                (size_t)snprintf(f->out + f->out_len, ESCAPED_BYTES_MAX, "\\x%02x", f->sign[i]);
    } else if (is_obeyed(code) && code != '\t' && code != '\n') {
        f->out_len += (size_t)snprintf(f->out + f->out_len, ESCAPED_BYTES_MAX, "\\u%04x",
                                       (unsigned)(code & 0xffff));
    } else {
        memcpy(f->out + f->out_len, f->sign, f->sign_len);
        f->out_len += f->sign_len;
    }
    f->sign_len = 0;
}

static void put_byte(struct filter *f, uint8_t byte)
{
    if (f->sign_len > 0 && !continues(byte))
        put_sign(f);
    if (byte >= ' ' && byte < 0x7f) {
        f->out[f->out_len++] = (char)byte;
        return;
    }
    f->sign[f->sign_len++] = byte;
    if (f->sign_len == sign_bytes(f->sign[0]))
        put_sign(f);
}

/* Returns 0 for an error, as fopencookie wants it. */
static ssize_t filter_write(void *cookie, const char *data, size_t len)
{
    struct filter *f = cookie;
    if (f->raw)
        return write_all(f->fd, data, len) ? (ssize_t)len : 0;
    for (size_t i = 0; i < len; i++) {
        if (f->out_len > OUT_BYTES - (SIGN_BYTES_MAX + 1) * ESCAPED_BYTES_MAX && !drain(f))
            return 0;
        put_byte(f, (uint8_t)data[i]);
    }
    return drain(f) ? (ssize_t)len : 0;
}

static int filter_close(void *cookie)
{
    free(cookie);
    return 0;
}

static FILE *open_filter(int fd, struct filter **made)
{
    const cookie_io_functions_t functions = {.write = filter_write, .close = filter_close};
    struct filter *f = calloc(1, sizeof *f);
    FILE *file = f == NULL ? NULL : fopencookie(f, "w", functions);
    if (file == NULL) {
        free(f);
        return NULL;
    }
    f->fd = fd;
    *made = f;
    return file;
}

FILE *terminal_open(int fd)
{
    struct filter *f;
    return open_filter(fd, &f);
}

bool terminal_guard(void)
{
    FILE *out = open_filter(STDOUT_FILENO, &of_stdout);
    if (out == NULL)
        return false;
    setvbuf(out, NULL, isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF, BUFSIZ);
    stdout = out;
    FILE *errors = open_filter(STDERR_FILENO, &of_stderr);
    if (errors == NULL)
        return false;
    setvbuf(errors, NULL, _IONBF, 0);
    stderr = errors;
    return true;
}

void terminal_put_raw(FILE *file, struct troupe_bytes bytes)
{
    struct filter *f = file == stdout ? of_stdout : file == stderr ? of_stderr : NULL;
    flockfile(file);
    fflush(file);
    if (f != NULL)
        f->raw = true;
    fwrite(bytes.data, 1, bytes.len, file);
    fflush(file);
    if (f != NULL)
        f->raw = false;
    funlockfile(file);
}

void terminal_wipe_line(void)
{
    terminal_put_raw(stderr, troupe_bytes_of("\r\033[K"));
}

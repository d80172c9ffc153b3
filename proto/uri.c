/* Percent-encoding (RFC 3986 §2.1). An id may be any text, so a name that is encoded and decoded
 * must be the same byte for byte, a slash in it included. */
#include "proto/uri.h"
#include "common/base/utf8.h"

const char URI_NO_MEMORY[] = "out of memory";

static int hex(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

const char *uri_decode(struct arena *arena, struct troupe_bytes text, bool form,
                       struct troupe_bytes *out)
{
    uint8_t *to = arena_alloc(arena, text.len + 1);
    size_t n = 0;
    if (to == NULL)
        return URI_NO_MEMORY;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '%') {
            int high = i + 2 < text.len ? hex(text.data[i + 1]) : -1;
            int low = high < 0 ? -1 : hex(text.data[i + 2]);
            if (low < 0)
                return "expected two hexadecimal digits after %; encode a literal % as %25";
            c = (uint8_t)(high << 4 | low);
            i += 2;
        } else if (c == '+' && form) {
            c = ' ';
        }
        if (c == '\0')
            return "a name cannot contain a zero byte (%00)";
        to[n++] = c;
    }
    to[n] = '\0';
    *out = troupe_bytes(to, n);
    return utf8_is_valid(*out) ? NULL : "not valid UTF-8: encode the text as UTF-8 first";
}

static bool is_plain(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '~';
}

void uri_encode(struct json_text *to, struct troupe_bytes text)
{
    static const char digits[] = "0123456789ABCDEF";
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        const char code[] = {'%', digits[c >> 4], digits[c & 15]};
        if (is_plain(c))
            json_text_put(to, (const char *)&c, 1);
        else
            json_text_put(to, code, sizeof code);
    }
}

struct troupe_bytes uri_take(struct troupe_bytes *from, char end)
{
    const uint8_t *at = from->len == 0 ? NULL : memchr(from->data, end, from->len);
    struct troupe_bytes part = *from;
    if (at == NULL) {
        *from = troupe_bytes(NULL, 0);
        return part;
    }
    part.len = (size_t)(at - from->data);
    *from = troupe_bytes(at + 1, from->len - part.len - 1);
    return part;
}

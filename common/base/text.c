/* See text.h. */
#include "common/base/text.h"

#include <stdio.h>
#include <string.h>

/* Of two CRs before an LF the first one comes from a file that was made for Windows twice. */
static size_t make_lines(char *text, size_t len)
{
    const char *first = memchr(text, '\r', len);
    size_t out = first == NULL ? len : (size_t)(first - text);
    for (size_t i = out; i < len; i++) {
        if (text[i] == '\r') {
            size_t end = i;
            while (end < len && text[end] == '\r')
                end++;
            i = end < len && text[end] == '\n' ? end : i;
            text[out++] = '\n';
        } else {
            text[out++] = text[i];
        }
    }
    return out;
}

static unsigned line_at(const char *text, const char *at)
{
    unsigned line = 1;
    for (; text < at; text++)
        line += *text == '\n';
    return line;
}

struct troupe_bytes text_skip_mark(struct troupe_bytes text)
{
    const size_t n = sizeof TEXT_MARK - 1;
    bool is_marked = text.len >= n && memcmp(text.data, TEXT_MARK, n) == 0;
    return is_marked ? troupe_bytes(text.data + n, text.len - n) : text;
}

bool text_clean(char *text, size_t *len, char why[TEXT_WHY_BYTES])
{
    if (*len >= 2 && (memcmp(text, "\xFF\xFE", 2) == 0 || memcmp(text, "\xFE\xFF", 2) == 0)) {
        snprintf(why, TEXT_WHY_BYTES,
                 "the file is UTF-16, which Windows calls Unicode: save it as UTF-8");
        return false;
    }
    struct troupe_bytes rest = text_skip_mark(troupe_bytes(text, *len));
    memmove(text, rest.data, rest.len);
    *len = make_lines(text, rest.len);
    text[*len] = '\0';
    const char *zero = memchr(text, '\0', *len);
    if (zero != NULL)
        snprintf(why, TEXT_WHY_BYTES,
                 "line %u: found a zero byte, so the file is binary or UTF-16: save it as UTF-8",
                 line_at(text, zero));
    return zero == NULL;
}

size_t text_blank(const char *at)
{
    const unsigned char *p = (const unsigned char *)at;
    if (*p == ' ' || *p == '\t' || *p == '\v' || *p == '\f')
        return 1;
    if (p[0] == 0xC2 && p[1] == 0xA0) /* no-break space */
        return 2;
    if (p[0] == 0xE2 && p[1] == 0x80 && (p[2] == 0x8C || p[2] == 0x8D))
        return 0; /* joiners are parts of words, in Persian for one, and of emoji */
    if (p[0] == 0xE2 && p[1] == 0x80) /* spaces of some width or none, marks of direction */
        return (p[2] >= 0x80 && p[2] <= 0x8F) || p[2] == 0xAF ? 3 : 0;
    if (p[0] == 0xE2 && p[1] == 0x81)
        return p[2] == 0x9F || p[2] == 0xA0 ? 3 : 0;
    return strncmp(at, "\xE3\x80\x80", 3) == 0 || strncmp(at, TEXT_MARK, 3) == 0 ? 3 : 0;
}

char *text_skip(char *at)
{
    for (size_t n; (n = text_blank(at)) > 0;)
        at += n;
    return at;
}

char *text_word_end(char *at)
{
    while ((*at > ' ' && *at <= '~') || (*at != '\0' && text_blank(at) == 0))
        at++;
    return at;
}

char *text_trim(char *text)
{
    text = text_skip(text);
    char *end = text;
    for (char *at = text; *at != '\0'; at = text_skip(at))
        end = at = text_word_end(at);
    *end = '\0';
    return text;
}

void text_plain_blanks(char *text)
{
    char *to = text;
    for (size_t n; *text != '\0'; text += n) {
        n = text_blank(text);
        *to++ = n > 0 ? ' ' : *text;
        n += n == 0;
    }
    *to = '\0';
}

size_t text_quote(const char *at)
{
    const unsigned char *p = (const unsigned char *)at;
    if (*p == '"' || *p == '\'')
        return 1;
    if (p[0] == 0xC2 && (p[1] == 0xAB || p[1] == 0xBB))
        return 2;
    return p[0] == 0xE2 && p[1] == 0x80 && p[2] >= 0x98 && p[2] <= 0x9F ? 3 : 0;
}

char *text_quoted_end(char *at)
{
    size_t n = text_quote(at);
    char first = *at;
    if (n == 0)
        return NULL;
    for (at += n; *at != '\0'; at++) /* a curly one is closed by any curly one */
        if (n == 1 ? *at == first : text_quote(at) > 1)
            return at;
    return NULL;
}

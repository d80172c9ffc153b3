/* See spelling.h. */
#include "spelling.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct range {
    uint32_t first, last;
    uint32_t step; /* 2: capitals and small letters take turns */
    int32_t to_small;
};

static const struct range CAPITALS[] = {
    {'A', 'Z', 1, 32},      {0xC0, 0xD6, 1, 32},    {0xD8, 0xDE, 1, 32},   {0x100, 0x12E, 2, 1},
    {0x132, 0x136, 2, 1},   {0x139, 0x147, 2, 1},   {0x14A, 0x176, 2, 1},  {0x178, 0x178, 1, -121},
    {0x179, 0x17D, 2, 1},   {0x1A0, 0x1A4, 2, 1},   {0x1AF, 0x1AF, 1, 1},  {0x1CD, 0x1DB, 2, 1},
    {0x1F8, 0x21E, 2, 1},   {0x386, 0x386, 1, 38},  {0x388, 0x38A, 1, 37}, {0x38C, 0x38C, 1, 64},
    {0x38E, 0x38F, 1, 63},  {0x391, 0x3A1, 1, 32},  {0x3A3, 0x3AB, 1, 32}, {0x400, 0x40F, 1, 80},
    {0x410, 0x42F, 1, 32},  {0x460, 0x480, 2, 1},   {0x48A, 0x4BE, 2, 1},  {0x4D0, 0x52E, 2, 1},
    {0x1E00, 0x1E94, 2, 1}, {0x1EA0, 0x1EFE, 2, 1},
};

static uint32_t small(uint32_t c)
{
    for (size_t i = 0; i < sizeof CAPITALS / sizeof *CAPITALS; i++) {
        const struct range *r = &CAPITALS[i];
        if (c >= r->first && c <= r->last && (c - r->first) % r->step == 0)
            return c + (uint32_t)r->to_small;
    }
    return c;
}

static bool is_blank(uint32_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r') || c == 0x85 || c == 0xA0 ||
           (c >= 0x2000 && c <= 0x200A) || c == 0x2028 || c == 0x2029 || c == 0x202F ||
           c == 0x205F || c == 0x3000;
}

/* The joiners U+200C and U+200D are not among them: Persian and emoji are spelt with these. */
static bool is_unseen(uint32_t c)
{
    return c < ' ' || (c >= 0x7F && c < 0xA0) || c == 0xAD || c == 0x200B || c == 0x200E ||
           c == 0x200F || (c >= 0x202A && c <= 0x202E) || (c >= 0x2060 && c <= 0x2069) ||
           c == 0xFEFF;
}

/* Returns the length of a character of up to three bytes; 0: none begins here. */
static size_t decode(const unsigned char *at, uint32_t *c)
{
    size_t len = at[0] < 0x80 ? 1 : at[0] < 0xC2 ? 0 : at[0] < 0xE0 ? 2 : at[0] < 0xF0 ? 3 : 0;
    *c = len == 1 ? at[0] : at[0] & (len == 2 ? 0x1Fu : 0x0Fu);
    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xC0) != 0x80)
            return 0;
        *c = *c << 6 | (at[i] & 0x3Fu);
    }
    return len == 3 && *c < 0x800 ? 0 : len;
}

/* Takes the length from the capital, since each small letter of the table has the same. */
static void encode(uint32_t c, size_t len, char *to)
{
    for (size_t i = len - 1; i > 0; i--, c >>= 6)
        to[i] = (char)(0x80 | (c & 0x3F));
    to[0] = (char)(c | (len == 1 ? 0 : len == 2 ? 0xC0 : 0xE0));
}

void spelling_plain(const char *text, char *plain)
{
    char *to = plain;
    bool after_blank = false;
    while (*text != '\0') {
        uint32_t c;
        size_t len = decode((const unsigned char *)text, &c);
        if (len > 0 && (is_blank(c) || is_unseen(c))) {
            after_blank |= is_blank(c);
            text += len;
            continue;
        }
        if (after_blank && to > plain)
            *to++ = ' ';
        after_blank = false;
        if (len == 0)
            *to++ = *text++;
        else
            encode(small(c), len, to);
        to += len;
        text += len;
    }
    *to = '\0';
}

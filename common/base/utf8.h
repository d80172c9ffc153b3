/* Validity of UTF-8 as Unicode 15 table 3-7 has it: shortest form, no surrogates, at most U+10FFFF.
 */
#ifndef TROUPE_COMMON_BASE_UTF8_H
#define TROUPE_COMMON_BASE_UTF8_H

#include <stdbool.h>

#include "troupe/bytes.h"

/* Returns whether the text is UTF-8. The empty string is, and so is U+0000. */
bool utf8_is_valid(struct troupe_bytes text);

/* Returns the length of the longest start of the text that has at most `max` bytes and ends with a
 * whole character. */
static inline size_t utf8_cut(struct troupe_bytes text, size_t max)
{
    size_t len = text.len < max ? text.len : max;
    while (len > 0 && len < text.len && (text.data[len] & 0xc0) == 0x80)
        len--;
    return len;
}

#endif

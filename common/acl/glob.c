/* Patterns of rules. A star is any text, however long; there are no other wildcards. */
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/query_name.h"

/* The star that was met last takes one more byte each time that the rest does not fit. */
static bool matches(const char *pattern, size_t len, struct troupe_bytes text)
{
    size_t p = 0, t = 0, star = len, from = 0;
    if (text.len > QUERY_ID_BYTES_MAX) /* no name is so long; a client can send 32 MiB */
        return false;
    while (t < text.len) {
        if (p < len && pattern[p] == '*') {
            star = p++;
            from = t;
        } else if (p < len && (uint8_t)pattern[p] == text.data[t]) {
            p++;
            t++;
        } else if (star < len) {
            p = star + 1;
            t = ++from;
        } else {
            return false;
        }
    }
    while (p < len && pattern[p] == '*')
        p++;
    return p == len;
}

bool acl__glob(const char *pattern, const char *caller, struct troupe_bytes text)
{
    const char *sub = strstr(pattern, ACL_SUB);
    if (sub == NULL)
        return matches(pattern, strlen(pattern), text);
    if (caller == NULL || caller[0] == '@')
        return false;
    uint8_t whole[ACL_WORD_BYTES + ACL_CALLER_BYTES];
    const struct troupe_bytes parts[] = {troupe_bytes(pattern, (size_t)(sub - pattern)),
                                         troupe_bytes_of(caller),
                                         troupe_bytes_of(sub + sizeof ACL_SUB - 1)};
    size_t len = 0;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (len + parts[i].len > sizeof whole)
            return false;
        memcpy(whole + len, parts[i].data, parts[i].len);
        len += parts[i].len;
    }
    return matches((const char *)whole, len, text);
}

bool acl__glob_kind(const char *pattern, struct troupe_bytes kind)
{
    bool own = kind.len > 0 && kind.data[0] == '$';
    return own == (pattern[0] == '$') && matches(pattern, strlen(pattern), kind);
}

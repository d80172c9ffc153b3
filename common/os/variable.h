/* Environment variables as people write them in .env files. */
#ifndef TROUPE_COMMON_OS_VARIABLE_H
#define TROUPE_COMMON_OS_VARIABLE_H

#include <stdlib.h>
#include <string.h>

/* Returns the value without surrounding white space and quotes, or "" if it is not set. The result
 * has `*len` bytes and no terminator. Some readers of .env files remove quotes, and others do not.
 */
static inline const char *variable_read(const char *name, size_t *len)
{
    static const char spaces[] = " \t\r\n";
    const char *text = getenv(name);
    text = text == NULL ? "" : text + strspn(text, spaces);
    *len = strlen(text);
    while (*len > 0 && strchr(spaces, text[*len - 1]) != NULL)
        (*len)--;
    if (*len < 2 || (text[0] != '"' && text[0] != '\'') || text[*len - 1] != text[0])
        return text;
    *len -= 2;
    return text + 1;
}

#endif

/* See snake_case.h. */
#include "tools/cli/common/snake_case.h"

#include <ctype.h>

struct troupe_bytes snake_case(struct arena *arena, const char *name)
{
    const unsigned char *in = (const unsigned char *)name;
    uint8_t *out = arena_calloc(arena, 2, strlen(name) + 1);
    size_t n = 0;
    if (out == NULL)
        return troupe_bytes_of(name);
    for (size_t i = 0; in[i] != '\0'; i++) {
        if (i > 0 && isupper(in[i]) && isalnum(in[i - 1]) &&
            (!isupper(in[i - 1]) || islower(in[i + 1])))
            out[n++] = '_';
        out[n++] = (uint8_t)(in[i] == '-' ? '_' : tolower(in[i]));
    }
    return troupe_bytes(out, n);
}

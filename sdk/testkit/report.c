/* Messages to the author of a test, and memory that is there or ends the program. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "sdk/testkit/world_impl.h"

void world__misuse(const char *format, ...)
{
    va_list args;
    fprintf(stderr, "troupe/test.h: ");
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fprintf(stderr, "\n");
    abort();
}

void world__mistake(struct world *w, const char *format, ...)
{
    va_list args;
    if (w->p->mistake[0] != '\0')
        return;
    va_start(args, format);
    vsnprintf(w->p->mistake, sizeof w->p->mistake, format, args);
    va_end(args);
}

void *world__allocate(size_t size)
{
    void *memory = calloc(1, size == 0 ? 1 : size);
    if (memory == NULL)
        world__misuse("out of memory");
    return memory;
}

char *world__print(struct arena *arena, const char *format, ...)
{
    char *text;
    va_list args;
    va_start(args, format);
    int len = vasprintf(&text, format, args);
    va_end(args);
    if (len < 0)
        world__misuse("out of memory");
    char *copy = arena_printf(arena, "%s", text);
    free(text);
    if (copy == NULL)
        world__misuse("out of memory");
    return copy;
}

/* Faults of a plug-in whose place the guardian has to name. */
#include <stdlib.h>
#include <string.h>

#define EXPORT __attribute__((visibility("default")))
EXPORT void slip_itself(void), slip_in_libc(void), slip_by_abort(void), slip_by_call(void);

static char *volatile nothing;
static volatile size_t length;
static size_t (*volatile nobody)(void);

void slip_itself(void)
{
    *nothing = 1;
}

void slip_in_libc(void)
{
    length = strlen(nothing);
}

void slip_by_abort(void)
{
    abort();
}

void slip_by_call(void)
{
    length = nobody();
}

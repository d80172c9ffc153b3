/* Calls of an author's own kinds, and the author's own check: see own.c. */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_OWN_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_OWN_H

#include <stddef.h>

/* kinds: as troupe-node --kinds takes them; calls: a file as in call_file.h. Non-zero: errmsg says
 * what is wrong, and what to do. */
int own_open(const char *kinds, const char *calls, char *errmsg, size_t errmsg_bytes);

#endif

/* The programs that still write a kind's tables by SQL, as the triggers have noted them. */
#ifndef TROUPE_TOOLS_MAP_INSTALL_WRITERS_H
#define TROUPE_TOOLS_MAP_INSTALL_WRITERS_H

#include <jansson.h>
#include <stdio.h>

#include "tools/map/common/map.h"

/* Returns an array of {kind, table, application, role, age_ms, refused}, the latest first.
 * Application and role are null where the database does not tell. NULL: see db.error. */
json_t *writers_of(struct map_session *session, const char *kind);
/* Prints a line if that array is empty whoever writes, as an earlier release has made the triggers.
 */
void writers_tell_if_unknown(struct map_session *session, const char *kind, FILE *file);
/* Prints such an array as a table. */
void writers_print(const json_t *writers, FILE *file);

#endif

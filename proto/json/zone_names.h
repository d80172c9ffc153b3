/* Removes time zone names from a state before it is passed to a SQL map.
 *
 * A worker may save a timestamp with an RFC 9557 suffix:
 * "2030-10-26T09:00:00+02:00[Europe/Berlin]". Neither PostgreSQL nor SQLite parses that form, so
 * maps get the timestamp with its offset only. The schema decides which strings are timestamps;
 * other strings are never changed. */
#ifndef TROUPE_PROTO_JSON_ZONE_NAMES_H
#define TROUPE_PROTO_JSON_ZONE_NAMES_H

#include <stdbool.h>

#include "common/base/arena.h"

/* Returns whether some string in the JSON text ends with "]". If none does, it has no zone name. */
bool json_may_have_zone_names(struct troupe_bytes json);

/* Returns the well-formed JSON text without the suffixes of the strings whose format in the schema
 * is "date-time". The result is `json` itself or is in the arena; .data is NULL when out of memory.
 * References in the schema are not followed. */
struct troupe_bytes json_drop_zone_names(struct arena *arena, struct troupe_bytes schema,
                                         struct troupe_bytes json);

#endif

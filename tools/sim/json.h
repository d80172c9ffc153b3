/* Reads small JSON values that a node has written. They are trusted to be well formed. */
#ifndef TROUPE_TOOLS_SIM_JSON_H
#define TROUPE_TOOLS_SIM_JSON_H

#include <stdint.h>

#include "troupe/bytes.h"

/* Return a member of an object, or an element of an array; no bytes if there is none. */
struct troupe_bytes sim_json_member(struct troupe_bytes object, const char *name);
struct troupe_bytes sim_json_element(struct troupe_bytes array, size_t index);
/* Returns the number at the start of the text, or 0. */
uint64_t sim_json_number(struct troupe_bytes text);
/* Returns the content of a string member that has no escapes. */
struct troupe_bytes sim_json_string(struct troupe_bytes object, const char *name);
/* Returns the first half of a task's key. */
uint64_t sim_json_tag(struct troupe_bytes key);

#endif

/* A kind's form: bytes, protobuf or JSON. Here are the two ways between a state as it is saved and
 * as JSON; nobody else looks inside. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_FORM_H
#define TROUPE_NODE_ENTITIES_ADMIN_FORM_H

#include "node/kinds/kinds.h"
#include "proto/json/json.h"

/* Writes a saved state of that version as JSON on one line, in the arena, with a NUL behind it.
 * Fields that have their default value are written, too. Errors, and why says what is wrong:
 * TROUPE_EINVAL (the kind does not say what its states look like), TROUPE_EVERSION (of that version
 * it does not), and those of json_from_message. */
int form_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
                 struct arena *arena, struct troupe_bytes *json, char why[JSON_WHY_BYTES]);

/* Turns JSON into a state as it is saved, in the arena or within the text. Errors as above. Of a
 * message, why names unknown fields and wrong types by their paths. Of a worker's kind the state
 * has only to be an object here: its worker judges the fields (replace.h). */
int form_from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                   struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);

/* Returns whether two saved states are the same; in JSON the order of members does not count. */
bool form_is_same(const struct kind *k, struct troupe_bytes a, struct troupe_bytes b);

#endif

/* Converts a state between its saved form (bytes, protobuf or JSON, depending on the kind) and
 * JSON. Other modules treat a saved state as opaque. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_FORM_H
#define TROUPE_NODE_ENTITIES_ADMIN_FORM_H

#include "node/kinds/kinds.h"
#include "proto/json/json.h"

/* Converts a saved state of `version` to one line of NUL-terminated JSON in the arena, including
 * fields that have their default value. Errors, described in `why`: TROUPE_EINVAL (the kind has no
 * state schema), TROUPE_EVERSION (no schema for `version`), and those of json_from_message. */
int form_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
                 struct arena *arena, struct troupe_bytes *json, char why[JSON_WHY_BYTES]);

/* Like json_to_message, for a state or an entry, which may be nested deeper than a request. */
int form_pack(struct arena *arena, const ProtobufCMessageDescriptor *type, struct troupe_bytes json,
              struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);

/* Converts JSON to a saved state, which points into the arena or into `json`. Errors: TROUPE_EINVAL
 * and TROUPE_EVERSION as for form_to_json, and those of json_to_message. For a protobuf state,
 * `why` gives the path of an unknown or mistyped field. For a worker's kind, any JSON object
 * passes; the worker validates the fields (replace.h). */
int form_from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                   struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES]);

/* Returns whether two saved states are equal. The order of JSON members is ignored. */
bool form_is_same(const struct kind *k, struct troupe_bytes a, struct troupe_bytes b);

/* Hashes a saved value. For JSON, escapes, whitespace and the order of members are ignored. */
uint64_t form_hash(const struct kind *k, struct troupe_bytes saved);

#endif

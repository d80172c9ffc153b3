/* Converts collections and their entries to and from the JSON that operators see. */
#ifndef TROUPE_NODE_OPS_ENTITY_ENTRY_FORM_H
#define TROUPE_NODE_OPS_ENTITY_ENTRY_FORM_H

#include "common/base/section.h"
#include "node/kinds/kinds.h"
#include "proto/json/text.h"

/* Writes the member "revision", after a comma. */
void entry_form_put_revision(struct json_text *t, uint64_t number, uint64_t head);
/* Each appends one element to an open array. */
void entry_form_put_collection(struct json_text *t, const struct section_collection *c);
void entry_form_put_entry(struct json_text *t, const struct kind *k,
                          const ProtobufCMessageDescriptor *type, const struct troupe_entry *entry);

#endif

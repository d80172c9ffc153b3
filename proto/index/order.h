/* Converts the order values of an index row, or a query's bound, from JSON to a key. */
#ifndef TROUPE_PROTO_INDEX_ORDER_H
#define TROUPE_PROTO_INDEX_ORDER_H

#include "common/base/arena.h"
#include "common/base/index_key.h"

/* Appends one JSON value, or each value of an array. Returns their number, or sets key->wrong. */
size_t index_key_add_json(struct index_key *key, struct troupe_bytes json, struct arena *scratch);
/* Returns whether a JSON value is a string with an ISO 8601 date. */
bool order_is_date_text(struct troupe_bytes json, struct arena *scratch);
/* Appends such a string as milliseconds with all their decimals, or sets key->wrong. */
void index_key_add_date(struct index_key *key, struct troupe_bytes json, struct arena *scratch);

#endif

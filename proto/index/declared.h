/* The indexes that a kind's code declares. Any thread may call these functions. */
#ifndef TROUPE_PROTO_INDEX_DECLARED_H
#define TROUPE_PROTO_INDEX_DECLARED_H

#include "common/base/index_set.h"
#include "troupe/entity.h"

/* Returns whether the kind's indexes are valid. If not, writes the reason. */
bool indexes_are_valid(const struct troupe_kind *def, char *why, size_t why_bytes);
/* Returns the index with this name, or NULL. */
const struct troupe_index *index_named(const struct troupe_kind *def, struct troupe_bytes name);

/* Returns what identifies the index in the store: a hash of the kind, name, `by` and `order`. */
uint64_t index_number(const struct troupe_kind *def, const struct troupe_index *index);
/* Returns a hash of all that the rows depend on besides the state: the versions of the index and
 * the state, and the kind's code, as a hash or 0 if it is unknown. The result is never 0. */
uint32_t index_revision(const struct troupe_kind *def, const struct troupe_index *index,
                        uint32_t code);
/* Returns a hash of the policy's rule for the index. */
uint32_t index_rule(const struct troupe_index *index);
/* Returns whether the index differs from a deployed one in both its version and its rule. The two
 * must not share rows, because one rule might then show what only the other one allows. */
bool index_conflicts(const struct troupe_index *index, uint32_t version, uint32_t rule);
/* Returns troupe_index.version for a worker's declaration. The texts may be NULL. */
uint32_t index_worker_version(uint32_t version, const char *where, const char *fields);
/* Returns the `code` of index_revision for these members of a worker's hello. */
uint32_t index_worker_code(const char *code, const char *packages);
/* Returns how many order values each row has. */
size_t index_order_n(const struct troupe_index *index);

#endif

/* A set of patterns, each of which stands for some roles, and the question which roles a text gets.
 * The ACL keeps the ids that rules name, and the callers that are bound, in such sets.
 *
 * A pattern is filed under the hash of its fixed ends: what stands before its first wildcard and
 * behind its last one. A text is looked up once for each pair of lengths that such ends have, and
 * once as a whole; so the number of patterns does not matter. Only patterns with the same ends, as
 * `*a*` and `*b*`, are tried one after the other. Zeroed memory is an empty set. */
#ifndef TROUPE_COMMON_ACL_PATTERNS_H
#define TROUPE_COMMON_ACL_PATTERNS_H

#include "common/acl/table.h"
#include "troupe/bytes.h"

struct acl_patterns {
    struct acl_pattern *all;
    struct acl_table table;
    struct acl_ends *ends; /* each pair of lengths once */
    size_t ends_n;
};

/* Adds a pattern as of acl__glob, of at most 255 bytes, which lives longer than the set. Returns
 * false if there is no memory. */
bool acl__patterns_add(struct acl_patterns *set, const char *pattern, uint64_t roles);
/* Returns the roles of all patterns that the text fits. caller: as of acl__glob. */
uint64_t acl__patterns_roles(const struct acl_patterns *set, const char *caller,
                             struct troupe_bytes text);
void acl__patterns_close(struct acl_patterns *set);

#endif

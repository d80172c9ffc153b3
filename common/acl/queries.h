/* ACL decisions for queries, whose pages can show any entity of their kind. */
#ifndef TROUPE_COMMON_ACL_QUERIES_H
#define TROUPE_COMMON_ACL_QUERIES_H

#include "common/acl/acl.h"

/* Returns whether the roles have `$bypass` for all entities of the kind, without any exception. */
bool acl_bypasses_kind(const struct acl *acl, const struct acl_standing *has,
                       struct troupe_bytes kind);
/* Returns whether the roles are denied the state or view of some of the kind's entities. */
bool acl_hides_entities(const struct acl *acl, const struct acl_standing *has,
                        struct troupe_bytes kind);

#endif

/* Parts of the default ACL; see acl_open_default. */
#ifndef TROUPE_COMMON_ACL_DEFAULT_H
#define TROUPE_COMMON_ACL_DEFAULT_H

#include "common/acl/acl.h"

/* The lines that leave all clients to the kinds' policies. */
#define ACL_POLICY_RULES(role) "bind " role " @anybody\nallow " role " * @policy\n"

/* Opens the default ACL, but gives the cluster secret no role. Returns 0 or TROUPE_ENOMEM. */
int acl_open_default_without_secret(struct acl **acl, unsigned uid, char errmsg[ACL_ERRMSG_BYTES]);

#endif

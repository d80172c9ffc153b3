/* A kind with a policy. A folder has one owner, and inherits the roles of its parent folder. */
#ifndef TROUPE_TESTS_SIM_ACCESS_FOLDER_H
#define TROUPE_TESTS_SIM_ACCESS_FOLDER_H

#include "troupe/entity.h"

/* The methods:
 * - `set` takes "OWNER/PARENT", and anybody may call it. The owners "!" and "?" make `roles` fail.
 * - `lend` is the same as a volatile change.
 * - `add` and `book` count the call, and reply with the count as a byte. They are for owners, and
 *   `book` is declared as a transaction.
 * - `read` replies with the count. It is for owners and for @self.
 * - `sign` is like `add`, for @user. `hide` has no rule.
 * - `relay` is for anybody, and casts `hide` to the folder itself. */
extern const struct troupe_kind folder_kind;
extern unsigned folder_roles_n; /* counts the runs of `roles` */

#endif

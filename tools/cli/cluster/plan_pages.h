/* Calls an entity's method $plans as often as a list or a change takes. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_PLAN_PAGES_H
#define TROUPE_TOOLS_CLI_CLUSTER_PLAN_PAGES_H

#include "status.pb-c.h"
#include "tools/cli/common/connect.h"

struct plan_pages {
    struct connection *connection;
    struct troupe_bytes kind, id;
    bool first_only; /* the lists end after their first page; a change is always finished */
    /* The result of the last call, valid until the connection's next; NULL: it was not made. */
    const struct troupe_call_result *result;
};

/* Returns the replies joined into one, which the caller frees. Returns NULL after a failure: see
 * `result`, whose status is OK if the reply cannot be decoded or there is no memory. */
Troupe__Rpc__Plans *plan_pages_fetch(struct plan_pages *pages,
                                     const Troupe__Rpc__PlansRequest *request);

#endif

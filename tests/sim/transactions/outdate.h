/* A fault for testcluster.on_store. */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_OUTDATE_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_OUTDATE_H

#include "sdk/testkit/cluster/testcluster.h"

/* Makes the store find the next commit outdated, which postpones its transactions. */
static inline void outdate_commit(struct testcluster *tc, uint32_t n,
                                  const struct store_request *request,
                                  struct testcluster_fate *fate)
{
    if (request->op != STORE_TRANSACT)
        return;
    for (size_t i = 0; i < request->u.transact.rows_n; i++)
        request->u.transact.rows[i].version = 0;
    tc->on_store = NULL;
}

#endif

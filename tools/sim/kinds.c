/* See kinds.h. */
#include "tools/sim/kinds.h"

#include "tools/chaos/clients/ledger.h"
#include "tools/sim/workloads/account.h"
#include "tools/sim/workloads/planner.h"
#include "tools/sim/workloads/post.h"
#include "tools/sim/workloads/shelf.h"
#include "tools/sim/workloads/slate.h"
#include "user.h"
#include "venue.h"

const struct troupe_kind *const sim_kinds[SIM_KINDS + 1] = {
    &ledger_kind, &user_kind,    &venue_kind, &account_kind,
    &slate_kind,  &planner_kind, &post_kind,  &shelf_kind};
const struct troupe_kind *const sim_kinds_few[2][SIM_KINDS_FEW + 1] = {
    {&account_kind, &user_kind, &venue_kind, &slate_kind, &planner_kind, &post_kind, &shelf_kind},
    {&ledger_kind, &user_kind, &venue_kind, &slate_kind, &planner_kind, &post_kind, &shelf_kind},
};

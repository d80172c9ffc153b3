/* See kinds.h. */
#include "tests/sim/cluster/kinds.h"

#include "tests/sim/cluster/account.h"
#include "tests/sim/cluster/planner.h"
#include "tests/sim/cluster/post.h"
#include "tests/sim/cluster/shelf.h"
#include "tests/sim/cluster/slate.h"
#include "tools/chaos/ledger.h"
#include "user.h"
#include "venue.h"

const struct troupe_kind *const sim_kinds[SIM_KINDS + 1] = {
    &ledger_kind, &user_kind,    &venue_kind, &account_kind,
    &slate_kind,  &planner_kind, &post_kind,  &shelf_kind};
const struct troupe_kind *const sim_kinds_few[2][SIM_KINDS_FEW + 1] = {
    {&account_kind, &user_kind, &venue_kind, &slate_kind, &planner_kind, &post_kind, &shelf_kind},
    {&ledger_kind, &user_kind, &venue_kind, &slate_kind, &planner_kind, &post_kind, &shelf_kind},
};

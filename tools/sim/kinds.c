/* See kinds.h. */
#include "tools/sim/kinds.h"

#include "common/base/invariant.h"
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

void sim_kinds_add(struct arena *arena, struct runtime_config *config,
                   const struct troupe_kind *kind)
{
    const struct troupe_kind **kinds =
        arena_calloc(arena, config->kinds_n + 1, sizeof(struct troupe_kind *));
    INVARIANT(kinds != NULL);
    for (size_t i = 0; i < config->kinds_n; i++)
        kinds[i] = config->kinds[i];
    kinds[config->kinds_n++] = kind;
    config->kinds = kinds;
}

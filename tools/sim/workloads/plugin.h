/* An author's kinds in the simulator: troupe-sim --kinds my.so --calls FILE. The nodes then run
 * these kinds, and none of the simulator's own.
 *
 *   - call_file.h reads which calls clients make,
 *   - callers.h makes them, and keeps what was answered,
 *   - known.h knows all entities, and what their clients were promised,
 *   - ending.h lets the cluster rest, starts it again, and loads every entity,
 *   - verdict.h hands that to the author's own check (troupe/check.h),
 *   - failure_report.h prints what happened when something was wrong. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_PLUGIN_H
#define TROUPE_TOOLS_SIM_WORKLOADS_PLUGIN_H

#include "common/base/black_box.h"
#include "tools/chaos/clients/call_file.h"
#include "troupe/check.h"

enum { PLUGIN_CHECKS_MAX = 250 };

typedef int (*plugin_check_fn)(struct troupe_check *check);

/* The results of the calls of one line, in all scenarios. */
struct plugin_tally {
    uint64_t calls_n, done_n, durable_n, refused_n, unknown_n;
    char refusal[120]; /* the last one, with its status */
};

/* The memory that guardian.c shares with the process that runs the scenarios. */
struct plugin_shared {
    struct black_box box; /* which callback runs */
    uint64_t seed;        /* of the scenario under way */
    bool checks;          /* troupe_check looks at its end */
    bool ended;           /* all have been told */
};

struct plugin {
    struct plugin_shared *shared;
    const struct troupe_kind *const *kinds;
    size_t kinds_n;
    struct call_file calls;
    plugin_check_fn checks[PLUGIN_CHECKS_MAX]; /* one of each plug-in that has one */
    size_t checks_n;
    struct plugin_tally tallies[CALL_TEMPLATES_MAX]; /* by the place in calls */
};

/* kinds: as troupe-node --kinds takes them. Non-zero: errmsg says what is wrong, and what to do.
 * Close it in both cases. The plug-ins stay loaded. One plugin can be open at a time. */
int plugin_open(struct plugin *plugin, const char *kinds, const char *calls,
                char errmsg[CALL_ERRMSG_BYTES]);
void plugin_close(struct plugin *plugin);
/* A line for each line of calls: how many were made, and how they ended. */
void plugin_print(const struct plugin *plugin, FILE *out);

#endif

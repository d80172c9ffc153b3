/* Scale runs: a fixed sequence of steps on a cluster of any size, with the usual safety checks.
 * Each step begins and ends with a settled cluster. README.md describes the steps. */
#ifndef TROUPE_TOOLS_SIM_SCALE_SCALE_H
#define TROUPE_TOOLS_SIM_SCALE_SCALE_H

#include "tools/sim/world.h"

/* In the order in which they run. Every run has SCALE_START. */
enum scale_step {
    SCALE_SLOW_START,
    SCALE_START,
    SCALE_IDLE,
    SCALE_KILL,
    SCALE_CRASH,
    SCALE_POWER_OFF,
    SCALE_CUT_LINK,
    SCALE_CUT_MINORITY,
    SCALE_LOSE_THIRD,
    SCALE_RESTART,
    SCALE_FAILOVER,
    SCALE_STEPS,
};

enum {
    SCALE_ALL_STEPS = (1 << SCALE_STEPS) - 1,
    SCALE_NODES_MIN = 3,
    SCALE_IDLE_S = 20,
};

extern const char *const scale_step_names[SCALE_STEPS];

struct scale_result {
    bool done;
    uint64_t ms;            /* until the cluster served again, or had settled; see README.md */
    struct traffic traffic; /* of the whole step */
    uint32_t map_reads_max; /* by one run during the step */
};

struct scale_report {
    struct scale_result steps[SCALE_STEPS];
};

/* Opens the world and runs `steps`, a set of bits. Returns false if a check has failed. The caller
 * closes the world. Of the groups, only trails and `groups_on` are used. */
bool scale_run(struct world *w, const struct world_options *options, uint32_t steps,
               struct scale_report *report);

/* Reads step names that are separated by commas. Returns false if one is unknown. */
bool scale_parse_steps(const char *text, uint32_t *steps);
/* Runs the seeds from options->seed to `last`, and prints the results. Returns whether all have
 * passed. */
bool scale_run_seeds(const struct world_options *options, uint64_t last, uint32_t steps, bool quiet,
                     FILE *out);

#endif

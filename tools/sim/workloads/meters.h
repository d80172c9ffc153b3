/* The workload of releases (workers/releases.h): the kind `meter`, and `gauge`, which does the same
 * but is missing in some releases. Each feature of a release has its own method.
 *
 * A job is a call whose handler sends a durable message and may set a reminder. In all runs:
 *   - no part of a job runs twice, and an acknowledged call is in the store;
 *   - each reminder fires, and each message arrives or its sender learns of the refusal;
 *   - code sees only states of its own version, and each upgrade runs once.
 * In a run without faults, as long as a feature is not withdrawn:
 *   - a call that needs it succeeds at the first attempt;
 *   - a message that needs it is not refused, and does not lose its parameter. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_METERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_METERS_H

#include "tools/sim/eras.h"
#include "tools/sim/workers/script.h"

enum { METER_JOBS = 32 }; /* consecutive jobs that share a few entities */

struct meter_job {
    uint32_t number;
    uint64_t era, begun_ns;
    struct era_id from, to;
    enum release_feature call,
        send; /* code that lacks the feature `send` uses FEATURE_BASE instead */
    bool reminds, acknowledged;
    bool refused; /* the sender was told so. Not in its state, because that handler may fail */
};

struct meter_state {
    uint32_t version;
    uint32_t called, received, reminded; /* bits of jobs; see meter_bit */
};

static inline uint32_t meter_bit(const struct meter_job *job)
{
    return UINT32_C(1) << job->number % METER_JOBS;
}

/* ---- meter.c: the workers' side ---- */

extern const struct script_kind meter_script;

const char *meter_kind(enum release_feature feature);
const char *meter_method(enum release_feature feature);
const char *meter_request(struct arena *arena, uint32_t job, enum release_feature feature,
                          bool sent);
/* Appends the release's kinds to the list in a `hello`. */
void meter_declare(struct json_text *t, const struct release *r);

/* ---- meters.c: clients and checks ---- */

void meters_open(struct world *w);
void meters_close(struct world *w);
/* Begins no more jobs. */
void meters_rest(struct world *w);
void meters_settle(struct world *w);
/* The pointer is valid until the next job begins. */
struct meter_job *meters_job(const struct world *w, uint32_t number);
/* Returns whether the job's call or message with this feature must be understood. */
bool meters_can_rely_on(const struct world *w, const struct meter_job *job,
                        enum release_feature feature);

#endif

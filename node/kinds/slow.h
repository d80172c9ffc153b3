/* Calls that took long, and where their time has gone: the log tells of the slowest in a while, so
 * that whoever hears "it is slow" need not guess.
 *
 *   queue    from when the node took the request until the call's handler ran: behind other calls,
 *            or until the entity was loaded or its partition was here
 *   handler  until it had its result, which can depend on other entities' answers
 *   gate     until the commit was sent that has its change: behind an earlier commit
 *   commit   until the reply left
 *
 * That costs calls which are fast next to nothing: each notes when its handler ran, by the time of
 * the step, and no clock is read. So a handler's own time is known only if the step took long. */
#ifndef TROUPE_NODE_SLOW_H
#define TROUPE_NODE_SLOW_H

#include "common/base/name.h"
#include "node/calls/calls.h"

struct kinds;

enum {
    SLOW_TOLD_EVERY_MS = 10000, /* between two lines of the log */
    SLOW_WARN_TIMES = 10,       /* so many times the limit is a warning */
    SLOW_STEP_MS = 20,          /* a step that takes longer is remembered */
    SLOW_STEPS = 8,
    SLOW_WHAT_BYTES = 2 * NAME_KIND_BYTES_MAX + 256,
};

struct slow_call {
    char what[SLOW_WHAT_BYTES]; /* "venue/42 book" */
    uint64_t took_ms, queue_ms, handler_ms, gate_ms, commit_ms;
    uint8_t status;
};

struct slow_step {
    uint64_t began_ns, ended_ns;
};

struct slow {
    uint64_t calls_n; /* so far */
    uint64_t untold;  /* since the last line */
    uint64_t told_ns;
    struct slow_call worst; /* of those */
    struct slow_step steps[SLOW_STEPS];
    uint32_t steps_n;
};

/* Notes that a step has taken from one time to the other. */
static inline void slow_note_step(struct slow *slow, uint64_t began_ns, uint64_t ended_ns)
{
    if (ended_ns > began_ns && ended_ns - began_ns >= SLOW_STEP_MS * NS_PER_MS)
        slow->steps[slow->steps_n++ % SLOW_STEPS] = (struct slow_step){began_ns, ended_ns};
}

/* Notes a request that leaves, came at came_ns, and has taken longer than the limit. */
void slow__note(struct kinds *kinds, const struct runtime_request *r, uint64_t came_ns);
/* Writes the line that is due. To be called at each collect. */
void slow_tell(struct kinds *kinds);

#endif

/* Callbacks that take long, found without a clock of their own: the core reads the clock now and
 * then anyway, at the ends of its turns and every few calls between. When much time has passed
 * between two such readings, a lap, the callbacks of that lap are told: mostly it is one, or the
 * last of a few.
 *
 * A machine that is overloaded makes laps long, too. On the thread that steps, but for
 * slow_callbacks_blame.
 */
#ifndef TROUPE_NODE_SHELL_CORE_SLOW_CALLBACKS_H
#define TROUPE_NODE_SHELL_CORE_SLOW_CALLBACKS_H

#include "common/base/black_box.h"

enum {
    SLOW_CALLBACKS_SLOW_MS = 50,
    SLOW_CALLBACKS_TOLD_EVERY_MS = 1000, /* lines in the log; what comes between is counted */
};

struct slow_callbacks {
    struct black_box *box; /* NULL: nobody is watched */
    uint64_t at_ns, turn;  /* when the present lap began, and the box's turn then */
    uint64_t told_ns;
    unsigned untold;
};

/* Begins a lap; nothing has run since the last one. */
void slow_callbacks_begin(struct slow_callbacks *l, uint64_t now_ns);
/* Reports a lap that has been too long: see slow_callbacks_read. */
void slow_callbacks_tell(struct slow_callbacks *l, uint64_t now_ns);

/* Names the callback that held everything up within the last within_ms: the one under way, if it
 * began before that, or one that took long; "" = none. Any thread. */
void slow_callbacks_blame(const struct slow_callbacks *l, uint64_t now_ns, uint64_t within_ms,
                          char text[BLACK_BOX_TEXT_BYTES]);

/* Ends a lap, and begins the next, whenever the clock was read. */
static inline void slow_callbacks_read(struct slow_callbacks *l, uint64_t now_ns)
{
    if (l->box == NULL)
        return;
    if (now_ns - l->at_ns >= SLOW_CALLBACKS_SLOW_MS * UINT64_C(1000000))
        slow_callbacks_tell(l, now_ns);
    slow_callbacks_begin(l, now_ns);
}

#endif

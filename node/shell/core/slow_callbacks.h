/* Finds slow callbacks without extra clock readings. The core reads the clock anyway, at the end of
 * each turn and every few calls. If the interval between two readings is long, the callbacks of
 * that interval are logged: usually there is one, or the last of a few.
 *
 * An overloaded machine causes long intervals, too. All functions but slow_callbacks_blame run on
 * the thread that steps the core. */
#ifndef TROUPE_NODE_SHELL_CORE_SLOW_CALLBACKS_H
#define TROUPE_NODE_SHELL_CORE_SLOW_CALLBACKS_H

#include "common/base/black_box.h"

enum {
    SLOW_CALLBACK_MS = 50,
    SLOW_CALLBACKS_TOLD_EVERY_MS = 1000, /* lines in the log; what comes between is counted */
};

struct slow_callbacks {
    struct black_box *box; /* NULL: nobody is watched */
    uint64_t at_ns, turn;  /* when the current interval began, and the box's turn then */
    uint64_t told_ns;
    unsigned untold;
};

/* Begins an interval. No callback has run since the last interval. */
void slow_callbacks_begin(struct slow_callbacks *l, uint64_t now_ns);
/* Reports an interval that was too long: see slow_callbacks_on_clock. */
void slow_callbacks_tell(struct slow_callbacks *l, uint64_t now_ns);

/* Names the callback that held everything up within the last within_ms: the one under way, if it
 * began before that, or one that took long; "" = none. Any thread. */
void slow_callbacks_blame(const struct slow_callbacks *l, uint64_t now_ns, uint64_t within_ms,
                          char text[BLACK_BOX_TEXT_BYTES]);

/* Ends an interval and begins the next. Call it whenever the clock was read. */
static inline void slow_callbacks_on_clock(struct slow_callbacks *l, uint64_t now_ns)
{
    if (l->box == NULL)
        return;
    if (now_ns - l->at_ns >= SLOW_CALLBACK_MS * UINT64_C(1000000))
        slow_callbacks_tell(l, now_ns);
    slow_callbacks_begin(l, now_ns);
}

#endif

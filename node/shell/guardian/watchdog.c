/* See watchdog.h. */
#include "node/shell/guardian/watchdog.h"

enum {
    LOOKS = 12, /* in the time that a callback has */
    LOOK_MS_MIN = 10,
    LOOK_MS_MAX = 1000,
    NS_PER_MS = 1000000,
};

void watchdog_init(struct watchdog *w, uint64_t limit_ms)
{
    *w = (struct watchdog){.limit_ms = limit_ms};
}

uint64_t watchdog_look_ms(const struct watchdog *w)
{
    uint64_t ms = w->limit_ms / LOOKS;
    if (w->limit_ms == 0 || ms > LOOK_MS_MAX)
        return LOOK_MS_MAX;
    return ms < LOOK_MS_MIN ? LOOK_MS_MIN : ms;
}

uint64_t watchdog_look(struct watchdog *w, const struct black_box *box, uint64_t now_ns)
{
    uint64_t turn = atomic_load(&box->turn);
    uint64_t most_ns = 2 * watchdog_look_ms(w) * NS_PER_MS, past_ns = now_ns - w->looked_ns;
    bool same = turn % 2 == 1 && turn == w->turn;
    w->stuck_ns = same ? w->stuck_ns + (past_ns < most_ns ? past_ns : most_ns) : 0;
    w->turn = turn;
    w->looked_ns = now_ns;
    bool late = w->limit_ms > 0 && w->stuck_ns >= w->limit_ms * NS_PER_MS;
    return late ? w->stuck_ns / NS_PER_MS : 0;
}

void watchdog_forgive(struct watchdog *w)
{
    w->stuck_ns = 0;
}

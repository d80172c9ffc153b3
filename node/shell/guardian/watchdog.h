/* The watchdog's measure: for how long a callback has run (docs/operations/troubleshooting.md). The
 * black box has no clock that runs on while one does, but its turn stands still: who looks again
 * and again adds up the time between the looks. So a callback is found to be late by one look at
 * the most, and never too early.
 *
 * Time in which nobody looked does not count: a machine that was suspended, or so busy that this
 * process did not get to run either, is no fault of the callback. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_WATCHDOG_H
#define TROUPE_NODE_SHELL_GUARDIAN_WATCHDOG_H

#include "common/base/black_box.h"

struct watchdog {
    uint64_t limit_ms; /* 0: there is none */
    uint64_t turn, looked_ns, stuck_ns;
};

/* Begins to watch a process that begins now. */
void watchdog_init(struct watchdog *w, uint64_t limit_ms);
/* Returns how often to look. */
uint64_t watchdog_look_ms(const struct watchdog *w);
/* Returns for how many ms the callback under way has run, when that is the limit or more; else 0.
 */
uint64_t watchdog_look(struct watchdog *w, const struct black_box *box, uint64_t now_ns);
/* Forgives what ran so far: the process was kept from running, by a debugger, say. */
void watchdog_forgive(struct watchdog *w);

#endif

/* The guardian: the process that is started, which runs the node proper as its child
 * (docs/internals/ownership.md). It does little but wait, so it is there when the child dies, knows
 * that it is dead, and starts it again at once: the new run takes its name over by proof, and its
 * partitions with it, long before anybody else could tell a dead node from a slow one.
 *
 * It shares the black box with the child, and so knows in which entity's callback it died; the next
 * run writes that into the store as it registers (docs/operations/troubleshooting.md). A callback
 * without an end is ended with the process. With `run-folder`, a guardian that is killed together
 * with its child leaves that to the next guardian (guardian_notes.h).
 *
 * The child's unsaved changes are in its trail, which the guardian has written to the store before
 * the next run registers, or the lease is marked as dead (crash_recovery.h).
 *
 * A child that dies again and again is started again all the same, but later and later, up to
 * GUARDIAN_PAUSE_MS_MAX; meanwhile its lease is marked as dead in the store, so that others serve
 * what it had. The guardian ends only with a child that has ended by itself for a reason that would
 * be there the next time, too, such as wrong settings; or when it is told to stop.
 *
 * Signals that end the node (SIGTERM, SIGINT) are passed on, and the child holds them back until it
 * can take them (node_hold_signals); the child's exit code is the guardian's. A child that does not
 * end in time is ended. If the guardian itself is killed, the child goes with it: no orphan lives
 * on.
 *
 * When the child takes all memory there is, the guardian must not need any: from its start on it
 * allocates nothing but what a fork takes. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_GUARDIAN_H
#define TROUPE_NODE_SHELL_GUARDIAN_GUARDIAN_H

#include "node/shell/guardian/link.h"

enum {
    GUARDIAN_RESTARTS_MAX = 5, /* at once, of runs that last less than GUARDIAN_WINDOW_MS */
    GUARDIAN_WINDOW_MS = 60000,
    GUARDIAN_PAUSE_MS_MIN = 1000, /* of a pause after that, doubled each time */
    GUARDIAN_PAUSE_MS_MAX = 30000,
};

/* Runs the node under guard until it ends for good, and returns the exit code. run: node_run, or a
 * test's. */
int guardian_run(const struct config *config, node_run_cb run);

#endif

/* A node as a process: settings in, exit code out. */
#ifndef TROUPE_SHELL_NODE_H
#define TROUPE_SHELL_NODE_H

#include "node/shell/guardian/link.h"

/* Holds SIGTERM and SIGINT back until node_run can take them, which is before it registers. So a
 * stop that comes sooner is a clean one, too. SIGHUP is ignored until node_run takes it (and looks
 * at its certificates again), because a node goes on when its terminal is closed. So are SIGPIPE
 * and SIGXFSZ: a reader that has gone, or a file that may not grow any more, is an error of the
 * write. Child processes inherit all of this. */
void node_hold_signals(void);
/* Lets these signals end the process again, unless somebody handles them. Signals that were held
 * back take effect at once. */
void node_release_signals(void);

/* Runs until a signal or a failure ends it. */
enum node_exit node_run(const struct config *config, const struct guardian_link *guardian_link);
/* Commands for operators (maintenance.c), which tell what they do on standard output. */
enum node_exit node_migrate(const struct config *config, bool dry_run);
enum node_exit node_recover(const struct config *config);
enum node_exit node_drop_cluster(const struct config *config);
const char *node_version(void);

#endif

/* A node as a process: settings in, exit code out. */
#ifndef TROUPE_SHELL_NODE_H
#define TROUPE_SHELL_NODE_H

#include "common/base/black_box.h"
#include "node/shell/config/config.h"
#include "storage/store.h"

struct burial_board;
struct history_kept;
struct trail_file;

enum node_exit {
    NODE_EXIT_OK = 0,
    NODE_EXIT_USAGE = 2,
    NODE_EXIT_STORE = 3,
    NODE_EXIT_NAME_TAKEN = 4,
    NODE_EXIT_ADDRESS = 5,
    NODE_EXIT_KINDS = 6,
    NODE_EXIT_WORKERS = 7,
    NODE_EXIT_FAULT = 70,
};

/* Holds SIGTERM and SIGINT back until node_run can take them, which is before it registers. So a
 * stop that comes sooner is a clean one, too. SIGHUP is ignored until node_run takes it (and looks
 * at its certificates again), because a node goes on when its terminal is closed. So are SIGPIPE
 * and SIGXFSZ: a reader that has gone, or a file that may not grow any more, is an error of the
 * write. Child processes inherit all of this. */
void node_hold_signals(void);
/* Lets these signals end the process again, unless somebody handles them. Signals that were held
 * back take effect at once. */
void node_release_signals(void);

/* What binds a node to whoever started its process. */
struct node_ties {
    int report_fd; /* where to write the generation, 8 bytes, each time it has registered; that must
                      not block. -1: nowhere */
    uint64_t buried; /* a generation of this name whose process has been seen to end; 0: none */
    struct black_box *box;            /* where to write down what it does, never NULL */
    const struct store_death *former; /* how the run before has died, if the store does not know
                                         yet; or NULL */
    struct history_kept *history;     /* where the history outlives the process; NULL: nowhere */
    struct trail_file *trail;         /* where unsaved changes outlive it; NULL: nowhere */
    struct burial_board *burial;      /* whether it may register yet; NULL: at any time */
};

/* Runs until a signal or a failure ends it. */
typedef enum node_exit (*node_run_cb)(const struct config *config, const struct node_ties *ties);
enum node_exit node_run(const struct config *config, const struct node_ties *ties);
/* Removes the file that says that the node is ready, if there is to be one: its process has ended,
 * or begins. */
void node_is_not_ready(const struct config *config);
/* Commands for operators (maintenance.c), which tell what they do on standard output. */
enum node_exit node_migrate(const struct config *config, bool dry_run);
enum node_exit node_recover(const struct config *config);
enum node_exit node_drop_cluster(const struct config *config);
const char *node_version(void);

#endif

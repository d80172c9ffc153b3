/* The interface between the guardian and the node that it starts: what they share, and the node's
 * exit codes. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_LINK_H
#define TROUPE_NODE_SHELL_GUARDIAN_LINK_H

#include "common/base/black_box.h"
#include "node/shell/config/config.h"
#include "storage/store.h"

struct crash_recovery_board;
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

/* Descriptors and shared memory that the guardian gives to each run of the node. */
struct guardian_link {
    int report_fd; /* where to write the generation, 8 bytes, each time it has registered; that must
                      not block. -1: nowhere */
    uint64_t buried; /* a generation of this name whose process has been seen to end; 0: none */
    struct black_box *box;            /* where to write down what it does, never NULL */
    const struct store_death *former; /* how the run before has died, if the store does not know
                                         yet; or NULL */
    struct history_kept *history;     /* where the history outlives the process; NULL: nowhere */
    struct trail_file *trail;         /* where unsaved changes outlive it; NULL: nowhere */
    struct crash_recovery_board *recovery; /* whether it may register yet; NULL: at any time */
};

/* Runs a node until a signal or a failure ends it. */
typedef enum node_exit (*node_run_cb)(const struct config *config,
                                      const struct guardian_link *guardian_link);

#endif

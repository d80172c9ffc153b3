/* Crash recovery after a run has ended: the guardian has the run's trail written to the store
 * (node/trail/redo.h), and tells the store how the run died. Each of the two happens in its own
 * process, because the guardian never opens the store and allocates nothing.
 *
 * The guardian does not wait for the trail. It starts the next run at once, which holds its
 * registration back while the board says so. The trail waits for a store that is away, and a
 * process that is killed over it is started again.
 *
 * If the store does not take some rows, their partitions get a hold and the next run registers.
 * Another process then keeps writing that held trail, through any later crashes. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_CRASH_RECOVERY_H
#define TROUPE_NODE_SHELL_GUARDIAN_CRASH_RECOVERY_H

#include <signal.h>
#include <stdatomic.h>

#include "node/shell/config/config.h"
#include "node/shell/guardian/guardian_notes.h"
#include "node/shell/guardian/trail_file.h"
#include "storage/store.h"

enum { CRASH_RECOVERY_PROBLEM_BYTES = 192 };

/* Memory that the guardian shares with all its children. */
struct crash_recovery_board {
    atomic_bool pending; /* a trail is to be written: no run may register */
    /* By the process that writes it. */
    _Atomic uint64_t records_n, written_n;
    atomic_bool store_reached; /* the store could be read */
    _Atomic uint64_t buried;   /* the generation of a run whose trail was written; 0: none */
    /* Why the writing waits, or "". Without a lock: a reader may get two texts mixed, but the
     * last byte is always 0. */
    char problem[CRASH_RECOVERY_PROBLEM_BYTES];
    char held_problem[CRASH_RECOVERY_PROBLEM_BYTES]; /* the same for held trails */
    /* A later deadline for the stop, set by a node that waits for tasks or is still writing another
     * node's records. */
    _Atomic uint64_t stop_delayed_ns;
};

struct crash_recovery {
    const struct config *config;
    const sigset_t *signals; /* the mask of a process that is no guardian */
    struct trail_files files;
    struct crash_recovery_board *board;
    struct untold_death death; /* of the dead trail's run, if known */
    pid_t pid;                 /* of the process that writes the trail; 0: there is none */
    uint64_t start_ns;         /* of the next such process */
    bool inherited;            /* the dead trail was there when the present run began */
    unsigned faults;           /* of such processes, over this trail */
    struct held_recovery {
        struct untold_death death;
        pid_t pid;
        uint64_t start_ns;
    } held[TRAILS_HELD_MAX]; /* the same for each of files.held */
};

/* Prepares, and begins with the trail that an earlier guardian has left; death: what is known of
 * its run. Returns false, with errno, without memory. */
bool crash_recovery_open(struct crash_recovery *b, const struct config *config,
                         const sigset_t *signals, const struct untold_death *death);
/* Makes the trail of the run that is about to start. */
void crash_recovery_before_run(struct crash_recovery *b);
/* Begins to write the trail of the run that has ended, if it has left any. death->generation
 * is 0 if the run has not registered. */
void crash_recovery_after_run(struct crash_recovery *b, const struct untold_death *death);
/* Takes the end of a child, which may be any. */
void crash_recovery_reaped(struct crash_recovery *b, pid_t pid, int status);
/* Starts the process again that has ended too early, if that is due. */
void crash_recovery_tick(struct crash_recovery *b, uint64_t now_ns);
/* Stops writing, as the guardian ends. Returns whether changes are left unwritten by that. */
bool crash_recovery_give_up(struct crash_recovery *b);

/* Returns whether a held trail is still being written. */
bool crash_recovery_has_held(const struct crash_recovery *b);

static inline bool crash_recovery_is_pending(const struct crash_recovery *b)
{
    return atomic_load(&b->board->pending);
}

/* Marks the run's lease as dead, and waits for that a few seconds at most. Returns whether it was
 * done. death: how the run ended, or NULL. limit_ms: a shorter wait, or 0. */
bool crash_recovery_mark_dead(const struct crash_recovery *b, uint64_t generation,
                              const struct store_death *death, uint64_t limit_ms);

#endif

/* The driver's side of workers (docs/reference/worker-protocol.md): their processes, and the frames
 * between them and the core. Which worker gets what is decided in node/workers.
 *
 * The pool has a thread and a loop of its own, as the web port has. Frames from workers go into the
 * core on this thread; frames for them come from whichever thread steps. That thread writes short
 * invocations itself if it can borrow the loop; all other frames wait for the pool's thread.
 *
 * Happy path: the pool starts as many copies of each command as are wanted. Each connects, and says
 * hello. The first hello of each command is what the node needs to know to begin: which kinds it
 * has. The core takes over from there.
 *
 * What goes wrong: a worker that ends is started again, after pauses that grow if it does not last.
 * One that says no hello, does not read, or that the core wants ended, gets SIGABRT, so that it can
 * print where it is, and then SIGKILL. When the node dies, its workers go with it (spawner.h).
 *
 * Files: pool.c has the thread's life cycle, and supervisor.c starts and restarts the processes.
 * conns.c carries frames, and programs.c learns which kinds the workers serve. reload.c records the
 * outcome of reloads, and tasks.c manages task processes. They use spawner.h, directory.h, socket.h
 * and output.h. */
#ifndef TROUPE_NODE_SHELL_WORKERS_POOL_H
#define TROUPE_NODE_SHELL_WORKERS_POOL_H

#include "node/effects/outside.h"
#include "node/workers/workers.h"

struct worker_pool;

enum { WORKER_POOL_ERRMSG_BYTES = 1024 };

struct worker_pool_options {
    const char *commands;      /* started by the node, one on each line; "" = none */
    const char *task_commands; /* the same for programs that only run tasks */
    uint32_t copies;           /* of each */
    const char *directory;     /* where they start, see directory.h; "" = where the node is */
    const char *listen;        /* where workers connect that others start; "" = nowhere */
    const char *kinds;         /* for which the node waits there, separated by commas */
    uint64_t wait_ms;          /* how long a worker may take until its hello */
};

/* Starts the workers. *pool is NULL if the options want none. Errors: TROUPE_EBUSY (somebody has
 * the address of `listen`), TROUPE_EIO, TROUPE_ENOMEM; errmsg says what to do. The options must
 * outlive the pool. */
int worker_pool_open(struct worker_pool **pool, const struct worker_pool_options *options,
                     char errmsg[WORKER_POOL_ERRMSG_BYTES]);
/* Waits until it is known which kinds there are, for wait_ms at most, or until is_over says so.
 * Errors: TROUPE_ETIMEOUT; TROUPE_EINVAL, a hello is wrong; TROUPE_ECLOSED, it is over. */
int worker_pool_wait(struct worker_pool *pool, bool (*is_over)(void),
                     char errmsg[WORKER_POOL_ERRMSG_BYTES]);
/* For runtime_config: what each program serves. Valid until worker_pool_free. */
const struct worker_hello *const *worker_pool_programs(const struct worker_pool *pool, size_t *n);

/* Has frames go to the core from now on, those that have come already first. on_frames gets them
 * linked by next, and frees them; on the pool's thread. */
void worker_pool_start(struct worker_pool *pool,
                       void (*on_frames)(void *data, struct worker_frame *frames), void *data);

/* ---- any thread; a pool that is NULL is fine ---- */

/* Takes frames from the core, linked by next, and frees them. */
void worker_pool_take(struct worker_pool *pool, struct worker_frame *frames);
/* Starts new workers, which take over from the old ones as soon as the core has welcomed them. */
void worker_pool_renew(struct worker_pool *pool);
/* Renews the workers, asks external workers to do the same, and records the outcome. */
void worker_pool_reload(struct worker_pool *pool);
/* Implements `last_reload` of struct outside. The pool must not be NULL. */
bool worker_pool_last_reload(void *pool, struct arena *arena, struct outside_reload *reload);
/* Returns whether a worker on `listen` was dropped as hung, and none has connected there since. The
 * node cannot end such a process, so whoever started it has to. */
bool worker_pool_has_hung(const struct worker_pool *pool);
/* Disconnects all task workers of a stopping node, so that their attempts count as lost. */
void worker_pool_abort_tasks(struct worker_pool *pool);
/* Has all workers leave: the core has nothing more for them. */
void worker_pool_leave(struct worker_pool *pool);
/* Waits until all of them have left, and ends those that are still there after timeout_ms. Returns
 * false if the thread is stuck, and the process has to end with it. */
bool worker_pool_close(struct worker_pool *pool, uint32_t timeout_ms);
/* After worker_pool_close, when nobody uses the kinds any more. */
void worker_pool_free(struct worker_pool *pool);

#endif

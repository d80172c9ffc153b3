/* A world whose kinds run in a worker (docs/reference/worker-protocol.md): in the process of the
 * test, at the other end of a line. Each node of the world takes it for a worker of its own.
 *
 * The test sends `hello`, gets `welcome`, and then sends commands (commands.h). While a command
 * runs, the test acts as the worker. The world itself responds to pings.
 *
 * A call of a repeatable method that succeeds is asked again, as if another call had undone its
 * batch.
 *
 * Tasks. The connection for tasks shares the line: in both directions, each of its frames is
 * wrapped as {"task": FRAME}, such as {"task": {"emit": [[7, "a"]]}}. It exists if `welcome` lists
 * the feature `tasks`.
 *
 * - The test may send such frames at any time after `welcome`, also between commands.
 * - {"task": {"hello": ...}} declares tasks, and gets no `welcome`. A later one adds tasks with
 *   other names. A task must be declared before the `done` that starts it, or the test gets a
 *   `mistake`. An invalid hello gets an unwrapped `refused`, which ends the world.
 * - The world sends `run`, `saved`, `answer` and `cancel`. It accepts `emit`, `checkpoint`,
 *   `finish`, `call` and `log`, and ignores those of closed attempts.
 * - If the hello has `finishes`, an attempt stays open after `cancel`, until its `finish`. The
 * world sends `exit` in place of ending a process: the test aborts and closes the listed attempts.
 * - An attempt never has the number of another attempt or of an invocation.
 *
 * Time. An invocation is *open* from `do` until `done` or `cancel`, and an attempt from `run` until
 * `finish` or `cancel`. After each `do`, `answer`, `cancel`, `wake` or `task` frame, virtual time
 * stands still until nothing is open, or until the test sends `idle`. If nothing is open, the test
 * must not send `idle`. These two messages are never wrapped, and cover both connections:
 *
 * - {"idle": [ms]}: all that is open is waiting, and the earliest timer is due at this Unix time.
 *   {"idle": []} means that there is no timer.
 * - {"wake": [ms]}: set the clock, and run the timers that are due. The world sends it at the time
 *   of `idle`, before each `run`, and before other frames if something is open and time has passed.
 *   While attempts are open, each command also begins and ends with one, so a test can release a
 *   waiting task between commands. */
#ifndef TROUPE_SDK_TESTKIT_REMOTE_H
#define TROUPE_SDK_TESTKIT_REMOTE_H

#include "sdk/testkit/frames.h"
#include "sdk/testkit/world_impl.h"

/* An open invocation or attempt. */
struct remote_invocation {
    uint64_t number;
    uint64_t worker; /* the worker's id at the node */
    char *repeat;    /* asks it once more; NULL: the next answer counts */
    int hooks_n;     /* hooks before the call that the test wants repeated */
    bool dropped;    /* the first answer has come */
    bool is_batch;   /* the repetition stands for an undone batch, so it follows only a success */
};

struct remote {
    struct frames *frames;
    struct arena arena;                  /* of the kinds */
    struct worker_hello hello;           /* the worker's */
    struct troupe_bytes spoken;          /* the frame of the hello */
    uint64_t ids[TESTCLUSTER_NODES_MAX]; /* the worker's number at each node; 0: that is down */
    bool welcomed;
    bool has_task_news; /* the test has sent a task frame since remote_sync_tasks */

    struct remote_invocation *out;
    size_t out_n, out_cap;
    size_t dropped_n; /* of them */
    uint64_t repeats; /* so many of the next invocations are asked twice */
    bool waits;       /* the worker's invocations do, for a time to come */
    uint64_t due_ms;  /* the end of that, at the latest */
    uint64_t told_ms; /* the time that it was told last, if it waits */
};

/* Opens a world with the kinds of a frame `hello`. Errors: why says what is wrong with them. The
 * remote lives until the world is closed. */
int remote_open(struct remote *r, struct frames *frames, struct troupe_bytes hello,
                const struct world_start *start, struct world **w, char why[WORKER_WHY_BYTES]);
/* Handles a `task` frame. Returns false for any other frame. */
bool remote_take_task_frame(struct world *w, struct troupe_bytes frame);
/* Tells open attempts the time. Returns whether task frames have arrived since the last call. */
bool remote_sync_tasks(struct world *w);

#endif

/* The pool, as its files share it. All of it belongs to its thread or a borrower of its loop, but
 * for what is under the lock or atomic. */
#ifndef TROUPE_NODE_SHELL_WORKERS_POOL_IMPL_H
#define TROUPE_NODE_SHELL_WORKERS_POOL_IMPL_H

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "common/base/list.h"
#include "node/shell/system/shared_loop.h"
#include "node/shell/workers/output.h"
#include "node/shell/workers/pool.h"
#include "node/shell/workers/socket.h"
#include "node/shell/workers/spawner.h"

enum {
    POOL_COMMANDS_MAX = 32,
    POOL_PROGRAMS_MAX = 64,  /* commands, and those that others start */
    POOL_CHILDREN_MAX = 256, /* so many orders fit into the spawner's socket while it is busy */
    POOL_CONNS_MAX = 1024,
    POOL_READ_BYTES = 256 << 10,
    POOL_ABORT_MS = 1000, /* from SIGABRT to SIGKILL */
    POOL_LAST_MS = 5000,  /* for a process whose connection has ended */
};

/* A worker's connection. */
struct pool_conn {
    struct list link;
    struct worker_pool *pool;
    struct pool_process *process; /* NULL: others have started the worker */
    uint64_t id;
    int fd;
    uv_poll_t poll;
    bool said_hello, welcome, closes;
    bool is_refused;           /* by the pool: the core does not get its frames */
    uint64_t due_ms;           /* when it is closed in any case; 0: never */
    struct worker_frame *gone; /* for the core, at the end */

    /* From the hello. */
    char program[RELOAD_PROGRAM_BYTES];
    uint64_t code_hash, changed_ms;
    bool runs_tasks, has_tasks, reloads;
    bool is_supervised; /* an external worker has started this one, and kills it if it hangs */

    /* Of an external worker. */
    bool is_replaced;
    struct outside_worker *outcome; /* of a reload that it has yet to answer; or NULL */

    uint8_t head[4]; /* the length of the frame that comes in, and how much of it is there */
    uint8_t head_n;
    struct worker_frame *in; /* the frame, and how much of it is there */
    uint32_t in_n;

    struct worker_frame *out, **out_tail;
    size_t out_bytes; /* in these frames, with their lengths */
    size_t out_sent;  /* of the first frame */
    bool is_full;     /* the worker has to read first */
};

/* The code that a child's processes have to run. All zero: any, as after a deploy. */
struct pool_code {
    uint64_t hash;
    uint64_t since_ms; /* when the last accepted process was started, by the wall clock */
};

/* A program that the node has started. */
struct pool_process {
    struct list link;
    struct worker_pool *pool;
    struct pool_child *child;              /* NULL: another process has replaced this one */
    const struct pool_child *retired_from; /* the former `child`; or NULL */
    uint64_t retired_ms;
    uint32_t number, command;
    uint32_t generation;       /* the pool's, at its start */
    struct pool_code deployed; /* a copy of the child's */
    uint64_t started_wall_ms;
    bool runs_tasks;
    bool is_spare; /* see node/workers/task_workers.h; the process has no child */
    pid_t pid;     /* 0: not known yet */
    struct worker_output output;
    int out; /* where it prints */
    uv_poll_t out_poll;
    struct pool_conn *conn;
    int directory;                /* worker-directory, resolved at its start; or -1 */
    bool is_fallback;             /* started in an earlier release directory */
    bool is_superseded;           /* the core gives it no more invocations */
    char fault[RELOAD_WHY_BYTES]; /* why the node has rejected it; or empty */
    bool leaves;                  /* so its end is no fault */
    bool killed;                  /* by somebody else than the node, which tells nothing of it */
    uint64_t welcome_ms;          /* when the core has taken it; 0: not yet */
    uint64_t abort_ms, kill_ms;   /* when it gets SIGABRT, and SIGKILL; 0: never */
};

/* A child of the supervisor: one copy of a command, which successive processes run. */
struct pool_child {
    uint32_t command;
    struct pool_process *now;    /* NULL: it has none, and gets one at start_ms */
    struct pool_process *next;   /* takes over when it is welcome; or NULL */
    struct pool_process *helper; /* works beside the first one until helped_ms; or NULL */
    uint64_t start_ms, pause_ms;
    uint64_t help_ms, helped_ms;    /* help_ms: before that there is no other helper */
    uint64_t replace_ms;            /* before that, a superseded process is not replaced */
    bool falls_back;                /* the code in the current directory has just failed to start */
    bool reload_failed;             /* the last successor did not take over */
    struct outside_worker *outcome; /* of the reload that its newest process decides; or NULL */

    /* See tasks.c. */
    struct pool_child *tasks; /* of a child that runs kinds; otherwise NULL */
    bool runs_tasks;
    bool follows_kinds;  /* the child is another child's `tasks` */
    bool is_disabled;    /* the child gets no process */
    uint32_t generation; /* with code_hash: of the kinds' process that the child follows */
    uint64_t code_hash;
    struct pool_code deployed;
};

struct pool_program {
    struct arena arena;
    struct worker_hello hello;
    bool known;
};

struct worker_pool {
    const struct worker_pool_options *options;
    uv_loop_t loop;
    uv_thread_t thread;
    struct shared_loop shared;
    uv_timer_t timer;
    uv_poll_t own_poll, listen_poll, *news /* of the spawner */;
    struct worker_socket own, listen;
    struct spawner spawner;
    struct spawner_options spawns;
    struct arena arena;                      /* of what stays as it is */
    const char *commands[POOL_COMMANDS_MAX]; /* from `worker`, then from `task-worker` */
    /* For the shell: each command in the role `kinds`, and in the second half in the role `tasks`.
     */
    const char *shell_lines[2 * POOL_COMMANDS_MAX];
    int served[POOL_COMMANDS_MAX]; /* the directory of the newest welcome worker; or -1 */
    char **env, socket_variable[WORKER_ADDRESS_BYTES + 32];

    struct list conns, processes;
    uint64_t last_conn;
    uint32_t commands_n, kind_commands_n, conns_n, last_process;
    uint32_t generation; /* counts the calls of pool__renew */
    bool leaving, closing, aborted_tasks;
    bool changed; /* something may be due earlier */
    struct pool_child *children;
    size_t children_n;
    uint64_t accept_ms; /* there are too few descriptors: when to accept again; 0: there are not */
    uint64_t reload_ms; /* when external workers have to have answered `reload` */
    uint64_t close_ms;  /* when the thread ends in any case */
    struct worker_frame *in, **in_tail; /* for the core */
    char *buffer;                       /* POOL_READ_BYTES */

    void (*on_frames)(void *data, struct worker_frame *frames); /* when there is a core */
    void *data;

    pthread_mutex_t lock;
    /* Under the lock. */
    struct worker_frame *out, **out_tail;
    struct pool_program programs[POOL_PROGRAMS_MAX];
    const struct worker_hello *hellos[POOL_PROGRAMS_MAX];
    size_t programs_n;
    bool has_started[POOL_COMMANDS_MAX]; /* the command has sent a valid hello */
    atomic_bool is_settled;        /* no more programs are awaited; may be read without the lock */
    struct worker_frame *unlisted; /* the latest valid hello without an awaited kind; or NULL */
    struct outside_worker *outcomes; /* see reload.c */
    size_t outcomes_n;
    uint32_t reloads_begun;
    bool has_ended;
    int failure;
    char why[WORKER_POOL_ERRMSG_BYTES];
    char said_last[OUTPUT_LAST_BYTES]; /* by the last worker that has ended before that */

    atomic_bool starts, renews, reloads, aborts_tasks, leaves, closes;
    atomic_bool hands_over; /* the core has yet to hear that a replaced worker leaves */
    atomic_bool has_hung;   /* see worker_pool_has_hung */
    atomic_uint timeout_ms, reloads_wanted;
    bool is_closed; /* of who closes the pool */
};

static inline uint64_t pool__now(const struct worker_pool *p)
{
    return uv_now(&p->loop);
}

/* ---- pool.c ---- */

/* Has news of a new spawner read. False, and it is closed: there is no memory. */
bool pool__watch_spawner(struct worker_pool *p);
void pool__forget_spawner(struct worker_pool *p);

/* ---- conns.c ---- */

/* Takes workers that connect from now on. */
void pool__listen(struct worker_pool *p);
/* Hands a frame to the worker, or does what it says. */
void pool__send(struct worker_pool *p, struct worker_frame *frame);
/* Writes what waits, as far as workers read. */
void pool__write_all(struct worker_pool *p);
/* Reads what a worker that has ended has still said, and ends the connection. */
void pool__finish_conn(struct pool_conn *c);
void pool__end_conn(struct pool_conn *c);
/* Ends connections that are due. Returns when the next one is. */
uint64_t pool__look_at_conns(struct worker_pool *p, uint64_t now_ms);
/* Puts a frame before the core. */
void pool__tell_core(struct worker_pool *p, struct worker_frame *frame);

/* ---- supervisor.c ---- */

/* Takes news of the spawner. */
void pool__read_news(struct worker_pool *p);
/* Returns the process that has started the one of that number; NULL: it is none of ours. */
struct pool_process *pool__find_process(struct worker_pool *p, pid_t pid);
/* Records that the core has accepted the worker, and retires the process that it replaces. */
void pool__welcome(struct pool_process *process);
/* All workers of the process's command are held up: starts a helper, unless one is on its way.
 * For a task process, starts a spare. */
void pool__help(const struct pool_process *process);
/* Ends the process, first in a way in which it can tell what it does. */
void pool__abort(struct pool_process *process);
/* Detaches a process from its child and tells it to leave. `old` may be NULL. */
void pool__retire(struct pool_process *old);
/* Has a process replaced whose declaration is no longer the newest. */
void pool__supersede(struct pool_process *process);
/* Replaces the process of each child with a new one. */
void pool__renew(struct worker_pool *p);
/* Does what is due, and returns when the next thing is. */
uint64_t pool__look_at_children(struct worker_pool *p, uint64_t now_ms);

/* Ends the processes that cannot be told to leave, and starts no replacements. */
void pool__leave_children(struct worker_pool *p);
/* Forgets processes that are left: they end with the spawner. */
void pool__end_children(struct worker_pool *p);

/* ---- tasks.c ---- */

/* Starts, replaces or retires the command's task processes to match a newly welcome kind worker. */
void pool__update_tasks(const struct pool_process *process);
/* Disconnects a retired task process if there are too many. Returns when to look again, or 0. */
uint64_t pool__limit_retired(struct pool_process *process, uint64_t now_ms);
/* Implements worker_pool_abort_tasks. */
void pool__abort_tasks(struct worker_pool *p);

/* ---- reload.c ---- */

/* Records and clears *outcome, unless that is NULL. why: NULL for success. */
void pool__settle(struct worker_pool *p, struct outside_worker **outcome, const char *why);
/* Keeps the reason of a `refused` message. */
void pool__note_refusal(struct pool_process *process, struct troupe_bytes text);
/* Adds the child's task process, if it has one, to the reload that the child is part of. */
void pool__await_tasks(struct worker_pool *p, const struct pool_child *child);
/* Fills in the connection's fields that come from the hello. */
void pool__read_hello(struct pool_conn *c, struct troupe_bytes hello);
void pool__hear_reloaded(struct pool_conn *c, struct troupe_bytes text);
/* Begins a requested reload, and gives up on silent workers. Returns when to look again. */
uint64_t pool__look_at_reload(struct worker_pool *p, uint64_t now_ms);

/* ---- programs.c ---- */

/* Splits the commands, and notes that nobody has said hello. Errors: TROUPE_ELIMIT, there are too
 * many; TROUPE_ENOMEM. */
int pool__init_programs(struct worker_pool *p);
/* Returns why the hello does not fit the role or the deployed code of its process, or NULL. */
const char *pool__role_fault(const struct pool_conn *c);
/* Learns from the hello of a worker which kinds there are, until that is settled. */
void pool__hear_hello(struct worker_pool *p, const struct pool_conn *c, struct troupe_bytes text);
/* Stops waiting if only kinds of worker-kinds are missing, and an external worker has connected:
 * a release may have removed them. Under the lock. */
void pool__do_without_kinds(struct worker_pool *p);
/* Says for what the node still waits. */
void pool__say_missing(struct worker_pool *p, char text[WORKER_POOL_ERRMSG_BYTES]);
void pool__free_programs(struct worker_pool *p);

#endif

/* See guardian.h. */
#include "node/shell/guardian/guardian.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/guardian/crash_recovery.h"
#include "node/shell/guardian/death.h"
#include "node/shell/guardian/guardian_notes.h"
#include "node/shell/guardian/regions.h"
#include "node/shell/guardian/watchdog.h"
#include "node/shell/log/log.h"
#include "node/shell/log/sink.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/last_words.h"
#include "node/shell/system/procfs.h"
#include "node/shell/system/ready_file.h"

enum {
    ABORT_MS = 2000,       /* for a child to die of SIGABRT, or to begin to write its memory */
    STOP_EXTRA_MS = 5000,  /* after stop-timeout, when the node should have exited */
    LAST_REQUEST_MS = 100, /* the least time for a request within stop-budget */
    STARVED_LOOK_MS = 5000,
    CRASH_RECOVERY_LOOK_MS = 50,
    CRASH_RECOVERY_OVERTIME_MS = 60000, /* beyond stop-budget, for a store that is unreachable */
    CRASH_RECOVERY_LAST_MS = 2000,      /* at the end: for a trail to begin to be written */
};

struct guardian {
    const struct config *config;
    node_run_cb run;
    struct black_box *box;
    struct guardian_notes *notes;
    struct history_kept *history;
    sigset_t signals, before;

    /* ---- the present run ---- */
    pid_t child;     /* 0: between two runs */
    int report[2];   /* it tells its generation */
    bool registered; /* it has */
    uint64_t started_ns;
    struct watchdog watchdog;
    uint64_t stuck_ms; /* it was ended because a callback had run for so long … */
    bool late;         /* … or because it did not stop in time … */
    uint64_t kill_ns;  /* … and has until then to be dead; 0: it was not */
    bool mourned;      /* it is dead, and that was told, but its memory is still being written */
    /* Processes that the kernel had ended, at the last look but one, and at the last. The last look
     * may have counted the child already: a large process takes a while to die. */
    unsigned long starved, starved_last;
    uint64_t starved_ns;

    /* ---- the runs before ---- */
    uint64_t generation; /* of the last run that told; 0 = none */
    struct untold_death untold;
    struct crash_recovery recovery;
    bool to_recover;   /* the lease is to be marked as dead when the trail is written */
    unsigned deaths;   /* of short runs, one after the other */
    uint64_t start_ns; /* when the next one begins, while there is none */

    uint64_t stop_ns; /* when the child must have stopped; 0: it need not */
    bool early;       /* an interrupt may have come before the child was there to get it, too */

    /* ---- the end, which may have to wait for a trail ---- */
    uint64_t over_ns; /* since when no run follows; 0: one may */
    int code;
};

static uint64_t now_ns(void)
{
    return clock_now().mono_ns;
}

/* ---- the next guardian ---- */

static void leave_notes(struct guardian *g, bool running)
{
    guardian_notes_write(g->notes, &(struct guardian_notes){.at_ns = now_ns(),
                                                            .running = running,
                                                            .late = g->late,
                                                            .stuck_ms = g->stuck_ms,
                                                            .starved = g->starved,
                                                            .untold = g->untold});
}

/* ---- the child ---- */

static struct store_death untold_for_store(const struct guardian *g)
{
    return death_for_store(&g->untold.death, g->untold.generation, (uint32_t)g->config->partitions);
}

static int be_child(struct guardian *g, pid_t guardian)
{
    struct store_death former = untold_for_store(g);
    struct trail_files *trails = &g->recovery.files;
    struct guardian_link guardian_link = {.report_fd = g->report[1],
                                          .buried = g->generation,
                                          .box = g->box,
                                          .former = former.generation != 0 ? &former : NULL,
                                          .history = g->history,
                                          .trail = trails->live.fd >= 0 ? &trails->live : NULL,
                                          .recovery = g->recovery.board};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guardian) /* it died before that took effect */
        return NODE_EXIT_FAULT;
    close(g->report[0]);
    if (trails->dead.fd >= 0)
        close(trails->dead.fd);
    log_sink_forget();
    last_words_install(g->box);
    sigprocmask(SIG_SETMASK, &g->before, NULL); /* what ends the node is held on: node_run */
    int code = (int)g->run(g->config, &guardian_link);
    last_words_leave(g->box, code);
    return code;
}

static int start(struct guardian *g)
{
    pid_t guardian = getpid();
    crash_recovery_before_run(&g->recovery);
    if (pipe2(g->report, O_CLOEXEC | O_NONBLOCK) != 0)
        return -1;
    leave_notes(g, false); /* first: the notes take the wiped box's place */
    memset(g->box, 0, sizeof *g->box);
    watchdog_init(&g->watchdog, g->config->handler_timeout_ms);
    g->registered = g->late = g->mourned = g->to_recover = false;
    g->stuck_ms = g->kill_ns = 0;
    g->started_ns = g->starved_ns = now_ns();
    g->starved = g->starved_last = procfs_starved(); /* not held against this run */
    leave_notes(g, true);
    pid_t pid = fork();
    if (pid == 0)
        exit(be_child(g, guardian));
    close(g->report[1]);
    if (pid < 0)
        close(g->report[0]);
    sigset_t pending;
    g->early = sigpending(&pending) == 0 && sigismember(&pending, SIGINT) == 1;
    g->child = pid < 0 ? 0 : pid;
    return pid < 0 ? -1 : 0;
}

/* The last generation that the child told. It may have written several, of which none is partial: a
 * pipe takes so few bytes whole. Nor need the pipe have come to its end: a process that a kind has
 * forked may hold it open, and is not waited for. */
static void read_report(struct guardian *g)
{
    uint64_t generation;
    while (read(g->report[0], &generation, sizeof generation) == (ssize_t)sizeof generation) {
        g->generation = generation;
        g->registered = true;
        g->untold.generation = 0; /* the child has told it with its registration */
    }
}

/* ---- its death ---- */

/* Begins to write the run's trail, before all else: other nodes soon find that the run is gone. */
static void write_trail(struct guardian *g, struct death_signs signs)
{
    struct untold_death untold = {.generation = g->registered ? g->generation : 0};
    signs.hurried = true;
    death_read(&untold.death, &signs, g->box);
    crash_recovery_after_run(&g->recovery, &untold);
}

/* Returns what remains of stop-budget for a request to the store, or 0 for no limit. */
static uint64_t budget_left_ms(const struct guardian *g)
{
    uint64_t now = now_ns() + 2 * LAST_REQUEST_MS * NS_PER_MS;
    if (g->config->stop_budget_ms == 0 || g->stop_ns == 0)
        return 0;
    return LAST_REQUEST_MS + (g->stop_ns > now ? (g->stop_ns - now) / NS_PER_MS : 0);
}

/* Tells the store that the last run is dead, and how it died, as soon as its trail is written. */
static void recover(struct guardian *g)
{
    g->to_recover = crash_recovery_is_pending(&g->recovery);
    if (g->to_recover || g->generation == 0 || strncmp(g->config->store, "memory:", 7) == 0)
        return;
    struct store_death death = untold_for_store(g);
    bool done = crash_recovery_mark_dead(&g->recovery, g->generation,
                                         death.generation != 0 ? &death : NULL, budget_left_ms(g));
    if (done)
        g->untold.generation = 0;
    log_line(done ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
             done ? "the node's lease is marked as dead: other nodes can take over immediately"
                  : "the node's lease could not be marked as dead; it will expire",
             "name", g->config->name, NULL);
}

static void log_death(const struct guardian *g, const struct death *d)
{
    char last[BLACK_BOX_TEXT_BYTES] = "";
    if (d->at.kind[0] != '\0' && !d->blamed)
        black_box_describe(&d->at, last);
    log_line(LOG_LEVEL_ERROR,
             d->blamed ? "the node died in the callback of an entity" : "the node died", "name",
             g->config->name, "how", d->why, "last_callback", last, NULL);
    log_flush(true);
}

static void mourn(struct guardian *g, const struct death *d)
{
    ready_file_remove(g->config->ready_file);
    log_death(g, d);
    g->mourned = true;
    if (g->registered) /* the store cannot be told of a run that it does not know */
        g->untold = (struct untold_death){.generation = g->generation, .death = *d};
    leave_notes(g, false);
}

static struct death_signs signs_of(const struct guardian *g)
{
    return (struct death_signs){
        .stuck_ms = g->stuck_ms, .late = g->late, .starved = procfs_starved() != g->starved};
}

/* ---- the next run ---- */

static uint64_t pause_ms(unsigned deaths)
{
    uint64_t ms = GUARDIAN_PAUSE_MS_MIN;
    if (deaths <= GUARDIAN_RESTARTS_MAX)
        return 0;
    while (--deaths > GUARDIAN_RESTARTS_MAX && ms < GUARDIAN_PAUSE_MS_MAX)
        ms *= 2;
    return ms < GUARDIAN_PAUSE_MS_MAX ? ms : GUARDIAN_PAUSE_MS_MAX;
}

/* At once, or after a pause: then others serve what the node had. */
static void plan_next(struct guardian *g)
{
    char text[24];
    g->deaths = now_ns() - g->started_ns >= GUARDIAN_WINDOW_MS * NS_PER_MS ? 1 : g->deaths + 1;
    uint64_t ms = pause_ms(g->deaths);
    if (ms > 0) {
        snprintf(text, sizeof text, "%" PRIu64, ms);
        log_line(LOG_LEVEL_ERROR, "the node keeps crashing; restarting after a delay", "name",
                 g->config->name, "pause_ms", text, NULL);
        recover(g);
        log_flush(true);
    }
    g->start_ns = now_ns() + ms * NS_PER_MS;
}

static void start_next(struct guardian *g)
{
    if (start(g) == 0)
        return;
    log_line(LOG_LEVEL_ERROR, "cannot start the node process; retrying", "why", strerror(errno),
             NULL);
    g->start_ns = now_ns() + GUARDIAN_PAUSE_MS_MIN * NS_PER_MS;
}

/* ---- its end ---- */

/* What may be otherwise the next time, of a node that has run with these settings before. */
static bool may_pass(const struct guardian *g, int code)
{
    return g->generation != 0 && !g->registered && g->stop_ns == 0 &&
           (code == NODE_EXIT_STORE || code == NODE_EXIT_ADDRESS || code == NODE_EXIT_FAULT ||
            code == NODE_EXIT_WORKERS || code == NODE_EXIT_USAGE); /* a file that was good before */
}

/* It knew what it did, and has said so. True when that is the end. */
static bool ended_by_itself(struct guardian *g, int code)
{
    if (may_pass(g, code)) {
        log_line(LOG_LEVEL_WARN, "the node failed to restart; retrying", "name", g->config->name,
                 NULL);
        if (g->deaths < GUARDIAN_RESTARTS_MAX)
            g->deaths = GUARDIAN_RESTARTS_MAX;
        plan_next(g);
        return false;
    }
    bool has_left = code == NODE_EXIT_OK || (code == NODE_EXIT_USAGE && g->registered);
    if (!has_left)
        recover(g); /* the node may not have left the cluster; if it has, this does nothing */
    return true;
}

/* A child takes these signals from before it registers until it has left. By one of them it can die
 * only when there was nothing to persist, or nothing any more. */
static bool died_stopping(const struct guardian *g, int status)
{
    return g->stop_ns != 0 && WIFSIGNALED(status) &&
           (WTERMSIG(status) == SIGTERM || WTERMSIG(status) == SIGINT);
}

/* A plug-in that ends the process while it is loaded does so each time, as far as anybody knows. */
static bool cannot_load(const struct guardian *g)
{
    return g->generation == 0 && g->box->doing[0] != '\0';
}

/* The child has ended. True, and the exit code, when that is the end. */
static bool ended(struct guardian *g, int status, int *code)
{
    struct death_signs signs = signs_of(g);
    struct death d;
    read_report(g);
    close(g->report[0]);
    g->child = 0;
    signs.status = status;
    write_trail(g, signs);
    death_read(&d, &signs, g->box);
    *code = d.own_exit ? d.code : NODE_EXIT_FAULT;
    if (d.own_exit)
        return ended_by_itself(g, d.code);
    if (died_stopping(g, status)) {
        *code = NODE_EXIT_OK;
        return true;
    }
    if (!g->mourned)
        mourn(g, &d);
    if (g->stop_ns != 0) {
        recover(g);
        return true;
    }
    if (cannot_load(g)) {
        *code = NODE_EXIT_KINDS;
        return true;
    }
    plan_next(g);
    return false;
}

/* ---- the guard ---- */

/* Returns how long after stop-timeout a node may take to exit before it is killed. */
static uint64_t stop_extra_ms(const struct config *c)
{
    return c->stop_budget_ms == 0 ? STOP_EXTRA_MS
                                  : c->stop_budget_ms - c->stop_linger_ms - c->stop_timeout_ms;
}

static bool pass_on(struct guardian *g, const siginfo_t *info)
{
    if (info->si_signo == SIGHUP) { /* it looks at its certificates again */
        if (g->child != 0)
            kill(g->child, SIGHUP);
        return false;
    }
    if (g->stop_ns == 0)
        g->stop_ns = now_ns() + (g->config->stop_linger_ms + g->config->stop_timeout_ms +
                                 stop_extra_ms(g->config)) *
                                    NS_PER_MS;
    if (g->child == 0) /* the last run's changes are persisted, or in its trail */
        return true;
    if (info->si_signo == SIGINT && info->si_code == SI_KERNEL && !g->early)
        return false; /* from the terminal: the child has got it, too */
    kill(g->child, info->si_signo);
    return false;
}

/* Takes leave of all that has ended: as the first process of a container, the guardian inherits the
 * orphans of others. True, and the exit code, when the node is over. */
static bool reap(struct guardian *g, int *code)
{
    pid_t pid;
    int status;
    bool over = false;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        crash_recovery_reaped(&g->recovery, pid, status);
        if (pid == g->child && ended(g, status, code))
            over = true;
    }
    return over;
}

/* With a core dump, if the system is set to write one. */
static void end_child(struct guardian *g, uint64_t now)
{
    g->kill_ns = now + ABORT_MS * NS_PER_MS;
    leave_notes(g, true);
    kill(g->child, SIGABRT);
}

/* A large process takes long to write its memory, and cannot be waited for before that is done. But
 * it is dead: others can take over. */
static void look_at_dying(struct guardian *g, uint64_t now)
{
    if (g->mourned)
        return;
    if (procfs_state_of(g->child) == PROCFS_DUMPING) {
        struct death_signs signs = signs_of(g);
        struct death d;
        signs.ongoing = true;
        read_report(g);
        write_trail(g, signs);
        death_read(&d, &signs, g->box);
        mourn(g, &d);
        recover(g);
    } else if (g->kill_ns != 0 && now >= g->kill_ns) {
        kill(g->child, SIGKILL);
    }
}

static void look_at_child(struct guardian *g, uint64_t now)
{
    uint64_t stuck_ms = watchdog_look(&g->watchdog, g->box, now);
    if (now - g->starved_ns >= STARVED_LOOK_MS * NS_PER_MS) {
        g->starved = g->starved_last;
        g->starved_last = procfs_starved();
        g->starved_ns = now;
    }
    if (g->kill_ns != 0 || atomic_load(&g->box->end.signal) != 0) {
        look_at_dying(g, now);
    } else if (stuck_ms > 0 && procfs_state_of(g->child) == PROCFS_HALTED) {
        watchdog_forgive(&g->watchdog);
    } else if (stuck_ms > 0) {
        g->stuck_ms = stuck_ms;
        end_child(g, now);
    } else if (g->stop_ns != 0 && now >= g->stop_ns &&
               now >= atomic_load(&g->recovery.board->stop_delayed_ns) +
                          stop_extra_ms(g->config) * NS_PER_MS) {
        g->late = true;
        end_child(g, now);
    }
}

static void wait_until(struct guardian *g, uint64_t now, siginfo_t *info)
{
    uint64_t ns = watchdog_look_ms(&g->watchdog) * NS_PER_MS;
    if (g->child == 0)
        ns = g->start_ns > now ? g->start_ns - now : 0;
    if ((crash_recovery_is_pending(&g->recovery) || crash_recovery_has_held(&g->recovery)) &&
        (g->over_ns != 0 || ns > CRASH_RECOVERY_LOOK_MS * NS_PER_MS))
        ns = CRASH_RECOVERY_LOOK_MS * NS_PER_MS;
    struct timespec time = {.tv_sec = (time_t)(ns / 1000000000),
                            .tv_nsec = (long)(ns % 1000000000)};
    info->si_signo = 0;
    sigtimedwait(&g->signals, info, &time);
}

/* Returns until when a guardian that ends waits for the trail: as long as the node itself would
 * have waited for the store. Once the store has answered, there is no limit: it may only be locked.
 */
static uint64_t trail_until_ns(const struct guardian *g)
{
    const struct crash_recovery_board *board = g->recovery.board;
    if (atomic_load(&board->store_reached) && atomic_load(&board->records_n) > 0)
        return UINT64_MAX;
    uint64_t last_ns = g->over_ns + CRASH_RECOVERY_LAST_MS * NS_PER_MS;
    uint64_t until_ns = g->over_ns + g->config->stop_timeout_ms * NS_PER_MS;
    if (g->stop_ns != 0)
        until_ns = g->stop_ns - (g->config->stop_linger_ms + stop_extra_ms(g->config)) * NS_PER_MS;
    if (atomic_load(&board->records_n) == 0 && budget_left_ms(g) == LAST_REQUEST_MS)
        return 0;
    if (g->config->stop_budget_ms != 0) /* acknowledged changes matter more than the budget */
        until_ns = (g->stop_ns > g->over_ns ? g->stop_ns : g->over_ns) +
                   CRASH_RECOVERY_OVERTIME_MS * NS_PER_MS;
    uint64_t delayed_ns = atomic_load(&board->stop_delayed_ns);
    if (delayed_ns > until_ns)
        until_ns = delayed_ns;
    return atomic_load(&board->records_n) == 0 || until_ns < last_ns ? last_ns : until_ns;
}

/* Returns whether the guardian may end, after the last run. */
static bool may_end(struct guardian *g, uint64_t now)
{
    if (crash_recovery_has_held(&g->recovery))
        return false;
    if (crash_recovery_is_pending(&g->recovery) && now < trail_until_ns(g))
        return false;
    if (crash_recovery_give_up(&g->recovery)) {
        g->code = g->code == NODE_EXIT_OK ? NODE_EXIT_FAULT : g->code;
    } else if (g->to_recover) {
        recover(g);
    }
    log_flush(true);
    return true;
}

static int watch(struct guardian *g)
{
    for (;;) {
        siginfo_t info;
        int code = NODE_EXIT_FAULT;
        wait_until(g, now_ns(), &info);
        bool over = info.si_signo == SIGCHLD ? reap(g, &code)
                    : info.si_signo != 0     ? pass_on(g, &info)
                                             : false;
        if (g->to_recover)
            recover(g);
        leave_notes(g, g->child != 0 && !g->mourned);
        uint64_t now = now_ns();
        if (over && g->over_ns == 0) {
            g->over_ns = now;
            g->code = code;
        }
        crash_recovery_tick(&g->recovery, now);
        if (g->over_ns != 0 && may_end(g, now))
            return g->code;
        if (g->child != 0)
            look_at_child(g, now);
        else if (g->over_ns == 0 && now >= g->start_ns)
            start_next(g);
    }
}

/* Opens the regions, and takes over what the guardian before has left untold in them. */
static bool take_over(struct guardian *g)
{
    void *regions[REGIONS_N];
    if (!regions_open(g->config, regions))
        return false;
    g->box = regions[REGION_BLACK_BOX];
    g->notes = regions[REGION_GUARDIAN];
    g->history = regions[REGION_HISTORY];
    guardian_notes_read(g->notes, g->box, now_ns(), procfs_starved(), &g->untold);
    if (g->untold.generation != 0)
        log_death(g, &g->untold.death);
    return crash_recovery_open(&g->recovery, g->config, &g->before, &g->untold);
}

int guardian_run(const struct config *config, node_run_cb run)
{
    static struct guardian g;
    g = (struct guardian){.config = config, .run = run};
    sigemptyset(&g.signals);
    sigaddset(&g.signals, SIGTERM);
    sigaddset(&g.signals, SIGINT);
    sigaddset(&g.signals, SIGHUP);
    sigaddset(&g.signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &g.signals, &g.before);
    if (!take_over(&g) || start(&g) != 0) {
        fprintf(stderr, "troupe-node: cannot start the node's process: %s\n", strerror(errno));
        return NODE_EXIT_FAULT;
    }
    return watch(&g);
}

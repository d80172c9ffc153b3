/* See crash_recovery.h. */
#include "node/shell/guardian/crash_recovery.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/effects/effects.h"
#include "node/shell/guardian/crash_recovery_process.h"
#include "node/shell/guardian/regions.h"
#include "node/shell/log/log.h"
#include "node/shell/log/sink.h"
#include "node/shell/system/clock.h"
#include "node/trail/redo.h"

enum {
    /* Of processes that end before the trail is written. Then the trail itself may be what ends
     * them, and the node has been down for long enough. */
    FAULTS_MAX = 10,
    HELD_AGAIN_MS = 1000, /* between processes for a held trail, which is never given up */
    AGAIN_MS = 100,       /* after the second of them, and as much more after each */
};

/* The guardian's signals stay blocked: an interrupt from the terminal does not end the writing. */
static pid_t fork_writer(const struct crash_recovery *b, const struct trail_file *file,
                         const struct untold_death *death)
{
    pid_t guardian = getpid(), pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        prctl(PR_SET_NAME, "troupe-burial");
        if (getppid() != guardian)
            _exit(1);
        log_sink_forget();
        crash_recovery__write_trail(b, file, death);
    }
    return pid < 0 ? 0 : pid;
}

static void start(struct crash_recovery *b)
{
    b->pid = fork_writer(b, &b->files.dead, &b->death);
    b->start_ns = clock_now().mono_ns + AGAIN_MS * NS_PER_MS;
}

static void begin(struct crash_recovery *b)
{
    b->faults = 0;
    b->board->problem[0] = '\0';
    atomic_store(&b->board->records_n, UINT64_MAX);
    atomic_store(&b->board->written_n, 0);
    /* A lock on a SQLite file delays the first read by seconds. */
    atomic_store(&b->board->store_reached, strncmp(b->config->store, "sqlite:", 7) == 0);
    atomic_store(&b->board->pending, true);
    start(b);
}

bool crash_recovery_open(struct crash_recovery *b, const struct config *config,
                         const sigset_t *signals, const struct untold_death *death)
{
    *b = (struct crash_recovery){.config = config, .signals = signals, .death = *death};
    b->board =
        mmap(NULL, sizeof *b->board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (b->board == MAP_FAILED)
        return false;
    trail_files_open(&b->files, config, regions_folder());
    if (b->files.dead.fd >= 0)
        begin(b);
    return true;
}

void crash_recovery_before_run(struct crash_recovery *b)
{
    trail_files_begin(&b->files);
    b->inherited = b->files.dead.fd >= 0;
    if (b->inherited && !crash_recovery_is_pending(b)) /* the store has refused it last time */
        begin(b);
}

void crash_recovery_after_run(struct crash_recovery *b, const struct untold_death *death)
{
    if (b->inherited && death->generation != 0 && b->files.dead.fd >= 0)
        trail_files_keep(&b->files, "the store rejected it, and a later run has registered");
    b->inherited = false;
    /* A run that was kept from registering has written nothing, and its file serves the next. */
    if (crash_recovery_is_pending(b) || !trail_files_retire(&b->files))
        return;
    b->death = *death;
    begin(b);
}

/* Returns whether the trail is given up. */
static bool ended_early(struct crash_recovery *b, int status)
{
    b->start_ns = clock_now().mono_ns + (uint64_t)b->faults * AGAIN_MS * NS_PER_MS;
    if (++b->faults == FAULTS_MAX) {
        trail_files_keep(&b->files, "the recovery process crashed repeatedly");
        return true;
    }
    log_line(LOG_LEVEL_WARN, "the trail recovery process died; restarting it", "how",
             WIFSIGNALED(status) ? strsignal(WTERMSIG(status))
                                 : "out of memory, or an internal error",
             NULL);
    return false;
}

static void hold(struct crash_recovery *b)
{
    size_t slot = trail_files_free_slot(&b->files); /* without one, the redo never holds */
    trail_files_hold(&b->files, slot);
    b->held[slot] = (struct held_recovery){.death = b->death};
}

static void held_ended(struct crash_recovery *b, size_t slot, int outcome)
{
    b->held[slot].pid = 0;
    b->board->held_problem[0] = '\0';
    if (outcome == REDO_SETTLED || outcome == REDO_EMPTY)
        trail_files_end_held(&b->files, slot, NULL);
    else if (outcome == REDO_UNREADABLE || outcome == REDO_OTHER_CLUSTER)
        trail_files_end_held(&b->files, slot, "it is unreadable, or belongs to another cluster");
    log_flush(true);
}

bool crash_recovery_has_held(const struct crash_recovery *b)
{
    for (size_t i = 0; i < TRAILS_HELD_MAX; i++) {
        if (b->files.held[i].fd >= 0)
            return true;
    }
    return false;
}

void crash_recovery_reaped(struct crash_recovery *b, pid_t pid, int status)
{
    int outcome =
        WIFEXITED(status) ? WEXITSTATUS(status) - CRASH_RECOVERY_EXIT_FIRST : REDO_PENDING;
    for (size_t i = 0; i < TRAILS_HELD_MAX; i++) {
        if (pid == b->held[i].pid)
            held_ended(b, i, outcome);
    }
    if (pid != b->pid)
        return;
    b->pid = 0;
    switch (outcome) {
    case REDO_HELD:
        hold(b);
        break;
    case REDO_EMPTY:
    case REDO_SETTLED:
        trail_files_remove(&b->files);
        break;
    case REDO_UNREADABLE:
        trail_files_keep(&b->files, "its format is unknown, or its header is damaged");
        break;
    case REDO_OTHER_CLUSTER:
        trail_files_keep(&b->files, "the store has another cluster of this name");
        break;
    case REDO_REFUSED: /* the run is refused likewise, or makes the cluster anew */
        break;
    default:
        if (!ended_early(b, status))
            return;
    }
    atomic_store(&b->board->pending, false);
    log_flush(true);
}

void crash_recovery_tick(struct crash_recovery *b, uint64_t now_ns)
{
    if (crash_recovery_is_pending(b) && b->pid == 0 && now_ns >= b->start_ns)
        start(b);
    for (size_t i = 0; i < TRAILS_HELD_MAX; i++) {
        struct held_recovery *h = &b->held[i];
        if (b->files.held[i].fd < 0 || h->pid != 0 || now_ns < h->start_ns)
            continue;
        h->pid = fork_writer(b, &b->files.held[i], &h->death);
        h->start_ns = now_ns + HELD_AGAIN_MS * NS_PER_MS;
    }
}

static void wait_for(pid_t pid, int *status)
{
    while (waitpid(pid, status, 0) < 0 && errno == EINTR)
        continue;
}

bool crash_recovery_give_up(struct crash_recovery *b)
{
    int status = 0;
    char left[24] = "unknown";
    if (b->pid != 0) {
        kill(b->pid, SIGKILL);
        wait_for(b->pid, &status);
        b->pid = 0;
    }
    uint64_t records_n = atomic_load(&b->board->records_n);
    bool unwritten = b->files.dead.fd >= 0 && records_n != 0;
    if (records_n != UINT64_MAX)
        snprintf(left, sizeof left, "%" PRIu64, records_n - atomic_load(&b->board->written_n));
    if (!unwritten)
        trail_files_remove(&b->files);
    else if (b->files.dead.named)
        log_line(LOG_LEVEL_ERROR,
                 "the trail was not written to the store; restart the node with this run-folder "
                 "before other nodes take over",
                 "entities", left, "folder", b->config->run_folder, NULL);
    else
        log_line(LOG_LEVEL_ERROR,
                 "the trail was not written to the store and is lost as the guardian exits",
                 "entities_lost", left, NULL);
    atomic_store(&b->board->pending, false);
    trail_files_retire(&b->files);
    return unwritten;
}

bool crash_recovery_mark_dead(const struct crash_recovery *b, uint64_t generation,
                              const struct store_death *death, uint64_t limit_ms)
{
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        sigprocmask(SIG_SETMASK, b->signals, NULL);
        struct timeval limit = {(time_t)(limit_ms / 1000), (suseconds_t)(limit_ms % 1000 * 1000)};
        setitimer(ITIMER_REAL, &(struct itimerval){.it_value = limit}, NULL);
        crash_recovery__mark_dead(b->config, generation, death);
    }
    if (pid > 0)
        wait_for(pid, &status);
    return pid > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

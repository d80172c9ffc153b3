/* See guardian.h. */
#include "tools/sim/faults/guardian.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/invariant.h"
#include "tools/sim/workloads/failure_report.h"

/* Waits for the child; true: it was ended because a callback does not return. */
static bool wait_for(pid_t child, const struct plugin *plugin, const sigset_t *signals, int *status)
{
    const struct timespec second = {.tv_sec = 1};
    uint64_t turn = 0;
    bool hangs = false;
    for (int same_s = 0; waitpid(child, status, WNOHANG) != child;) {
        struct black_box_report report;
        if (sigtimedwait(signals, NULL, &second) > 0) /* it has ended, or stands still */
            continue;
        bool same =
            black_box_read(&plugin->shared->box, &report) && report.running && report.turn == turn;
        turn = report.turn;
        same_s = same ? same_s + 1 : 0;
        if (same_s < GUARDIAN_CALLBACK_S)
            continue;
        hangs = true;
        kill(child, SIGKILL);
    }
    return hangs;
}

static void report(const struct plugin *plugin, int status, bool hangs, char **argv)
{
    struct black_box_report at;
    char where[BLACK_BOX_TEXT_BYTES] = "the simulator";
    if (plugin->shared->checks)
        snprintf(where, sizeof where, "troupe_check");
    else if (black_box_read(&plugin->shared->box, &at) && at.running)
        black_box_describe(&at, where);
    printf("seed %-5" PRIu64 " FAILED: ", plugin->shared->seed);
    if (hangs)
        printf("%s has not returned for %d s\n", where, GUARDIAN_CALLBACK_S);
    else if (WIFSIGNALED(status))
        printf("%s has ended the process: %s\n", where, strsignal(WTERMSIG(status)));
    else
        printf("%s has ended the process, with exit code %d\n", where, WEXITSTATUS(status));
    telling_print_command(plugin->shared->seed, argv, stdout);
}

int guardian_run(const struct plugin *plugin, int (*tell)(void *data), void *data, char **argv)
{
    sigset_t signals, before;
    int status;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, &before);
    fflush(NULL);
    pid_t child = fork();
    INVARIANT(child >= 0);
    if (child == 0) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        status = tell(data);
        plugin->shared->ended = true;
        exit(status);
    }
    bool hangs = wait_for(child, plugin, &signals, &status);
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (plugin->shared->ended && WIFEXITED(status))
        return WEXITSTATUS(status);
    report(plugin, status, hangs, argv);
    return 1;
}

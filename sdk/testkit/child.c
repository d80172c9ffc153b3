/* The rehearsal: what is about to happen in the world happens in a child process first. If that
 * ends well, it happens here, too, in the same way, since nothing in a world is left to chance. If
 * the child dies, the black box tells in which callback: it lies in memory that both share. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sdk/testkit/world_impl.h"

enum { CHILD_MS_DEFAULT = 2000 };

/* ---- black boxes ---- */

struct black_box *box__open(const struct program *program)
{
    struct black_box *box =
        mmap(NULL, sizeof *box, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (box == MAP_FAILED)
        world__misuse("out of memory");
    for (size_t i = 0; i < program->n; i++) {
        black_box_add_kind(box, program->real[i]->name, "test");
        for (size_t m = 0; m < program->real[i]->methods_n; m++)
            black_box_add_method(box, program->real[i]->methods[m].name);
    }
    return box;
}

void box__close(struct witness *by)
{
    if (by->box != NULL)
        munmap(by->box, sizeof *by->box);
    by->box = NULL;
}

/* The box of a callback that is under way; NULL: none is. What runs in the mirror runs within a
 * callback of the node. */
static struct black_box *running_box(const struct world *w)
{
    for (const struct program *p = w->p->programs; p != NULL; p = p->next) {
        if (p->mirror != NULL && (p->mirror->witness.box->turn & 1) != 0)
            return p->mirror->witness.box;
    }
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        struct black_box *box = w->p->witnesses[n].box;
        if (box != NULL && (box->turn & 1) != 0)
            return box;
    }
    return NULL;
}

/* ---- the child ---- */

static bool is_child;

void child__begin(struct world *w, uint32_t ms)
{
    /* A test framework, or a sanitizer, may have taken these; here they end the process. */
    static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGSYS, SIGALRM};
    const struct itimerval limit = {
        .it_value = {.tv_sec = ms / 1000, .tv_usec = (suseconds_t)(ms % 1000) * 1000}};
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        signal(signals[i], SIG_DFL);
    setitimer(ITIMER_REAL, &limit, NULL);
    w->p->rehearses = is_child = true;
}

static void describe_callback(const struct world *w, char text[BLACK_BOX_TEXT_BYTES])
{
    struct black_box_report report;
    const struct black_box *box = running_box(w);
    if (box != NULL && black_box_read(box, &report))
        black_box_describe(&report, text);
    else
        snprintf(text, BLACK_BOX_TEXT_BYTES, "the node itself");
}

static void describe_end(struct world *w, int status)
{
    char callback[BLACK_BOX_TEXT_BYTES];
    describe_callback(w, callback);
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (number == SIGALRM)
        snprintf(w->p->text, sizeof w->p->text, "%s did not return within %u ms", callback,
                 w->child_ms == 0 ? CHILD_MS_DEFAULT : w->child_ms);
    else if (number != 0)
        snprintf(w->p->text, sizeof w->p->text, "%s crashed the process: SIG%s (%s)", callback,
                 sigabbrev_np(number), strsignal(number));
    else
        snprintf(w->p->text, sizeof w->p->text, "%s exited the process with code %d", callback,
                 WEXITSTATUS(status));
    fprintf(stderr, "troupe/test.h: %s\n", w->p->text);
}

bool child__rehearse(struct world *w)
{
    int status;
    fflush(NULL); /* or the child may write it once more */
    pid_t child = fork();
    if (child < 0)
        world__misuse("in_child: fork: %s", strerror(errno));
    if (child == 0) {
        child__begin(w, w->child_ms == 0 ? CHILD_MS_DEFAULT : w->child_ms);
        return true;
    }
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            world__misuse("in_child: waitpid: %s", strerror(errno));
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return true;
    describe_end(w, status);
    for (struct black_box *box; (box = running_box(w)) != NULL;)
        black_box_end(box); /* that callback is under way in no process any more */
    return false;
}

void child__end(void)
{
    _exit(0);
}

void child__keep_in(void)
{
    if (is_child)
        _exit(1);
}

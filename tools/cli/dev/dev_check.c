/* Runs `troupe reload --check` in the background and shows its findings as warnings. A finding is
 * shown once, and again only after a check without it. Failures of the check are not shown: the
 * node reports code that does not start. */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/cli/dev/dev.h"

static void run(const struct dev_node *node, int output)
{
    sigset_t none;
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    setenv("PYTHONBREAKPOINT", "0", 1);
    sigemptyset(&none);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (nothing >= 0 && dup2(output, STDOUT_FILENO) >= 0 && dup2(nothing, STDERR_FILENO) >= 0)
        dev_run("/proc/self/exe",
                (const char *const[]){"troupe", "reload", "--check", "--json", "--fresh", "--node",
                                      node->address, "--worker", node->project->worker, NULL});
    _exit(DEV_MISSING);
}

void dev_check_stop(struct dev_check *c)
{
    if (c->pid <= 0)
        return;
    kill(c->pid, SIGTERM);
    waitpid(c->pid, NULL, 0);
    close(c->output);
    c->pid = 0;
}

void dev_check_start(struct dev_check *c, const struct dev_node *node)
{
    dev_check_stop(c);
    c->output = memfd_create("findings", MFD_CLOEXEC);
    if (c->output < 0)
        return;
    c->pid = fork();
    if (c->pid == 0)
        run(node, c->output);
    if (c->pid < 0)
        close(c->output);
}

static const char *text_at(const json_t *finding, const char *key)
{
    const char *text = json_string_value(json_object_get(finding, key));
    return text != NULL ? text : "";
}

static bool contains(const json_t *findings, const char *problem, const char *subject)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *f = json_array_get(findings, i);
        if (strcmp(text_at(f, "problem"), problem) == 0 &&
            strcmp(text_at(f, "subject"), subject) == 0)
            return true;
    }
    return false;
}

static void show(const json_t *f)
{
    const char *example = json_string_value(json_array_get(json_object_get(f, "examples"), 0));
    const char *subject = text_at(f, "subject"), *advice = text_at(f, "advice");
    printf("dev: %s: %s%s%s", strcmp(text_at(f, "level"), "error") == 0 ? "warning" : "note",
           subject, subject[0] == '\0' ? "" : ": ", text_at(f, "text"));
    if (example != NULL)
        printf(" (%s)", example);
    printf("%s%s\n", advice[0] == '\0' ? "" : ". ", advice);
    fflush(stdout);
}

void dev_check_poll(struct dev_check *c)
{
    if (c->pid <= 0 || waitpid(c->pid, NULL, WNOHANG) != c->pid)
        return;
    c->pid = 0;
    lseek(c->output, 0, SEEK_SET);
    json_t *report = json_loadfd(c->output, 0, NULL);
    json_t *findings = json_object_get(report, "findings");
    close(c->output);
    if (findings != NULL && !contains(findings, "worker_failed", "")) {
        for (size_t i = 0; i < json_array_size(findings); i++) {
            const json_t *f = json_array_get(findings, i);
            if (!contains(c->shown, text_at(f, "problem"), text_at(f, "subject")))
                show(f);
        }
        json_decref(c->shown);
        c->shown = json_incref(findings);
    }
    json_decref(report);
}

/* Programs that `troupe dev` runs, and commands for a shell. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/cli/dev/dev.h"

void dev_run(const char *program, const char *const *argv)
{
    union { /* execvp takes char *const *, and only reads it */
        const char *const *in;
        char *const *out;
    } same = {argv};
    execvp(program, same.out);
}

int dev_run_to_end(const char *const *argv)
{
    int status = 0;
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        dev_run(argv[0], argv);
        _exit(DEV_MISSING);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return pid < 0 || !WIFEXITED(status) ? DEV_MISSING : WEXITSTATUS(status);
}

/* Quotes make it one word, in which only their like means something. */
bool dev_add_word(char *command, size_t size, const char *word)
{
    size_t n = strlen(command);
    n += (size_t)snprintf(command + n, size - n, "%s'", n > 0 ? " " : "");
    for (; *word != '\0' && n + 8 < size; word++) {
        const char *as = *word == '\'' ? "'\\''" : (char[]){*word, '\0'};
        n += (size_t)snprintf(command + n, size - n, "%s", as);
    }
    if (*word != '\0')
        return false;
    snprintf(command + n, size - n, "'");
    return true;
}

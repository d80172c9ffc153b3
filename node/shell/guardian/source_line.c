/* See source_line.h. */
#include "node/shell/guardian/source_line.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ANSWER_BYTES = 1024 };

__attribute__((noreturn)) static void be_addr2line(const char *file, const char *address, int out,
                                                   unsigned wait_s)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGALRM, SIG_DFL);
    alarm(wait_s); /* lasts over exec */
    dup2(out, STDOUT_FILENO);
    int null = open("/dev/null", O_WRONLY);
    if (null >= 0)
        dup2(null, STDERR_FILENO);
    execlp("addr2line", "addr2line", "-Cfs", "-e", file, address, (char *)NULL);
    _exit(EXIT_FAILURE);
}

/* Has addr2line write two lines: the function, and FILE:LINE; each is "??" if it is not known. */
static void ask(const char *file, const char *address, unsigned wait_s, char answer[ANSWER_BYTES])
{
    int ends[2];
    size_t len = 0;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return;
    pid_t pid = fork();
    if (pid == 0)
        be_addr2line(file, address, ends[1], wait_s);
    close(ends[1]);
    for (ssize_t n; (n = read(ends[0], answer + len, ANSWER_BYTES - 1 - len)) > 0;)
        len += (size_t)n;
    answer[len] = '\0';
    close(ends[0]);
    while (pid > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
}

static bool is_as_loaded(const char *file, const struct black_box_place *place)
{
    struct stat now;
    return stat(file, &now) == 0 && (uint64_t)now.st_ino == place->inode &&
           now.st_mtime == place->modified_s;
}

void source_line_name(const struct black_box_place *place, unsigned wait_s,
                      char text[SOURCE_LINE_BYTES])
{
    char file[sizeof place->file], address[24], answer[ANSWER_BYTES] = "", *rest = answer;
    snprintf(file, sizeof file, "%.*s", (int)sizeof file - 1, place->file);
    snprintf(address, sizeof address, "0x%" PRIx64, place->offset);
    text[0] = '\0';
    if (file[0] == '\0')
        return;
    if (is_as_loaded(file, place))
        ask(file, address, wait_s, answer);
    const char *function = strsep(&rest, "\n"), *line = strsep(&rest, "\n");
    const char *slash = strrchr(file, '/'), *note;
    int n;
    if (rest != NULL && strchr(line, '?') == NULL) {
        note = strstr(line, " (discriminator");
        int len = (int)(note == NULL ? strlen(line) : (size_t)(note - line));
        n = snprintf(text, SOURCE_LINE_BYTES, "%.*s", len < 70 ? len : 70, line);
    } else {
        n = snprintf(text, SOURCE_LINE_BYTES, "%.50s+%s", slash == NULL ? file : slash + 1,
                     address);
    }
    if (rest != NULL && function[0] != '?')
        snprintf(text + n, (size_t)(SOURCE_LINE_BYTES - n), " in %.70s", function);
    for (char *c = text; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~')
            *c = '?';
    }
}

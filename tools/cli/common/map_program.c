/* Commands that need the store's database: starts the program troupe-map, which has the libraries
 * of the databases. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/common/cli.h"

static char program[] = "troupe-map";

/* Returns only if the program cannot be started, with the exit code. */
static int start(const char *command, char **argv)
{
    char path[PATH_MAX + sizeof program];
    argv[0] = program;
    /* The one beside this program is of the same version. */
    ssize_t len = readlink("/proc/self/exe", path, PATH_MAX);
    path[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(path, '/');
    if (slash != NULL) {
        memcpy(slash + 1, program, sizeof program);
        execv(path, argv);
    }
    execvp(program, argv);
    fprintf(stderr, "troupe %s: cannot run troupe-map: %s%s\n", command, strerror(errno),
            errno == ENOENT ? ". On Debian: apt-get install troupe-node" : "");
    return EXIT_ANSWERED;
}

int command_map(int argc, char **argv)
{
    (void)argc;
    return start("map", argv);
}

int command_with_database(int argc, char **argv)
{
    static char as[] = "--as";
    char **words = calloc((size_t)argc + 3, sizeof *words);
    if (words == NULL) {
        perror("troupe");
        return EXIT_ANSWERED;
    }
    words[1] = as;
    memcpy(words + 2, argv, (size_t)argc * sizeof *argv);
    int code = start(argv[0], words);
    free(words);
    return code;
}

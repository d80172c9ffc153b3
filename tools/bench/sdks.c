/* See sdks.h. */
#include "tools/bench/sdks.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/bench/bench.h"

enum { NODE_TIMEOUT_MS = 10000 };

void sdks_use_python(const struct bench *b)
{
    setenv("PYTHONPATH", BENCH_PYTHON, 1);
    setenv("PYTHONPYCACHEPREFIX", b->sandbox.dir, 1); /* sources stay clean, and starts quick */
}

bool sdks_have_typescript(struct bench *b)
{
    static const char *const look[] = {
        "/bin/sh", "-c",
        "exec node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'", NULL};
    char log[PATH_MAX];
    if (access(BENCH_TYPESCRIPT, R_OK) != 0)
        return false;
    snprintf(log, sizeof log, "%s/node-version.log", b->sandbox.dir);
    pid_t pid = sandbox_spawn(
        &b->sandbox, &(struct sandbox_child){
                         .argv = look, .output = log, .stdout_fd = -1, .end_signal = SIGKILL});
    return pid > 0 && sandbox_end(&b->sandbox, pid, 0, NODE_TIMEOUT_MS) == 0;
}

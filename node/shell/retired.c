/* See retired.h. */
#include "node/shell/retired.h"

#include <dirent.h>
#include <string.h>

#include "node/shell/guardian/crash_recovery.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/siblings.h"

enum { POLL_MS = 10 };

bool retired_finds_trail(const char *run_folder)
{
    static const char held[] = "trail.held-";
    bool found = false;
    DIR *folder = opendir(run_folder);
    if (folder == NULL)
        return false;
    for (const struct dirent *e; !found && (e = readdir(folder)) != NULL;)
        found = strcmp(e->d_name, "trail") == 0 || strcmp(e->d_name, "trail.dead") == 0 ||
                strncmp(e->d_name, held, sizeof held - 1) == 0;
    closedir(folder);
    return found;
}

void retired_prepare(struct config *config)
{
    config->trail_max = 0;
    config->ready_file[0] = '\0';
}

enum node_exit retired_run(const struct config *config, const struct guardian_link *link)
{
    sigset_t signals;
    log_line(LOG_LEVEL_INFO, "recovering the trail of a node that this machine no longer runs",
             "name", config->name, NULL);
    while (atomic_load(&link->recovery->pending)) {
        if (node__is_told_to_stop())
            return NODE_EXIT_OK; /* the guardian decides how long to keep trying */
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
    sigprocmask(SIG_BLOCK, NULL, &signals);
    const struct crash_recovery recovery = {.config = config, .signals = &signals};
    uint64_t generation = atomic_load(&link->recovery->buried);
    if (generation != 0 && !crash_recovery_mark_dead(&recovery, generation, link->former, 0))
        log_line(LOG_LEVEL_WARN, "the node's lease could not be marked as dead; it will expire",
                 "name", config->name, NULL);
    siblings_finish_recovery(siblings_link());
    log_flush(true);
    return NODE_EXIT_OK;
}

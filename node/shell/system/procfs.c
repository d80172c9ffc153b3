/* See procfs.h, and proc(5). */
#include "node/shell/system/procfs.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* What follows a key at the beginning of a line; NULL. */
static const char *find(const char *text, const char *key)
{
    const char *at = strstr(text, key);
    return at == NULL ? NULL : at + strlen(key);
}

static void read_file(const char *path, char *text, size_t size)
{
    size_t len = 0;
    ssize_t n;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && len < size - 1 && (n = read(fd, text + len, size - 1 - len)) > 0)
        len += (size_t)n;
    text[len] = '\0';
    if (fd >= 0)
        close(fd);
}

enum procfs_state procfs_state_of(pid_t pid)
{
    char path[32], text[4096];
    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    read_file(path, text, sizeof text);
    const char *dumping = find(text, "\nCoreDumping:\t"), *state = find(text, "\nState:\t");
    if (dumping != NULL && *dumping == '1')
        return PROCFS_DUMPING;
    return state != NULL && (*state == 'T' || *state == 't') ? PROCFS_HALTED : PROCFS_RUNS;
}

unsigned long procfs_starved(void)
{
    char text[16384];
    read_file("/proc/vmstat", text, sizeof text);
    const char *count = find(text, "\noom_kill ");
    return count == NULL ? 0 : strtoul(count, NULL, 10);
}

void procfs_boot(char boot[PROCFS_BOOT_BYTES])
{
    read_file("/proc/sys/kernel/random/boot_id", boot, PROCFS_BOOT_BYTES);
    boot[strcspn(boot, "\n")] = '\0';
}

/* Returns the least limit from the group up to the mount, or 0; cuts the group's path on its way.
 * Folders that are missing are passed: a container without a namespace for control groups is told
 * its whole path, and has only its own group mounted. */
static uint64_t least_limit(const char *root, const char *mount, char *group, const char *file)
{
    uint64_t least = 0;
    for (;;) {
        char path[PATH_MAX], text[32];
        snprintf(path, sizeof path, "%s/sys/fs/cgroup%s%s/%s", root, mount, group, file);
        read_file(path, text, sizeof text);
        uint64_t limit = strtoull(text, NULL, 10); /* none: "max", or nearly 2^63 in version 1 */
        if (limit != 0 && limit < UINT64_C(1) << 62 && (least == 0 || limit < least))
            least = limit;
        char *slash = strrchr(group, '/');
        if (slash == NULL)
            return least;
        *slash = '\0';
    }
}

/* Lines are NUMBER:CONTROLLERS:PATH, see cgroups(7). A controller is of one version only, so that
 * of version 2, which names none, counts unless another line has the memory. */
uint64_t procfs_memory_limit(const char *root)
{
    char path[PATH_MAX], text[8192], *rest = text, *unified = NULL;
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    read_file(path, text, sizeof text);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        strsep(&line, ":");
        const char *controllers = strsep(&line, ":");
        if (line != NULL && strstr(controllers, "memory") != NULL)
            return least_limit(root, "/memory", line, "memory.limit_in_bytes");
        if (line != NULL && controllers[0] == '\0')
            unified = line;
    }
    return unified == NULL ? 0 : least_limit(root, "", unified, "memory.max");
}

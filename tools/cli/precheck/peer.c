/* See peer.h. A Unix socket names its peer. For TCP, /proc/net lists both ends of a local
 * connection with their inodes, and /proc/PID/fd tells which process has an inode. */
#include "tools/cli/precheck/peer.h"

#include <dirent.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DESCRIPTORS_MAX = 1024, LINK_BYTES = 64 };

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static bool is_own_node(pid_t pid)
{
    char path[64], program[4096] = "";
    struct stat process, root, own_root;
    snprintf(path, sizeof path, "/proc/%d", (int)pid);
    if (stat(path, &process) != 0 || process.st_uid != geteuid())
        return false;
    snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
    if (readlink(path, program, sizeof program - 1) <= 0 ||
        strncmp(basename(program), "troupe-node", 11) != 0)
        return false;
    snprintf(path, sizeof path, "/proc/%d/root", (int)pid);
    return stat(path, &root) == 0 && stat("/", &own_root) == 0 && root.st_dev == own_root.st_dev &&
           root.st_ino == own_root.st_ino;
}

static bool has_descriptor(pid_t pid, const char *link)
{
    char path[64];
    bool found = false;
    snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *folder = opendir(path);
    if (folder == NULL)
        return false;
    int fd = dirfd(folder);
    for (const struct dirent *e; fd >= 0 && !found && (e = readdir(folder)) != NULL;) {
        char target[LINK_BYTES] = "";
        found =
            readlinkat(fd, e->d_name, target, sizeof target - 1) > 0 && strcmp(target, link) == 0;
    }
    closedir(folder);
    return found;
}

static pid_t find_owner(const char *link)
{
    pid_t found = 0;
    DIR *folder = opendir("/proc");
    if (folder == NULL)
        return 0;
    for (const struct dirent *e; found == 0 && (e = readdir(folder)) != NULL;) {
        pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);
        if (pid > 0 && is_own_node(pid) && has_descriptor(pid, link))
            found = pid;
    }
    closedir(folder);
    return found;
}

/* Compares an endpoint of /proc/net by its port and the last 32 bits of its address, which are the
 * same for an IPv4 address and its IPv6 mapping. */
static bool is_endpoint(const char *text, const union address *a)
{
    char end[16];
    bool is_v4 = a->any.sa_family == AF_INET;
    snprintf(end, sizeof end, "%08X:%04X",
             is_v4 ? a->v4.sin_addr.s_addr : a->v6.sin6_addr.s6_addr32[3],
             (unsigned)ntohs(is_v4 ? a->v4.sin_port : a->v6.sin6_port));
    return strstr(text, end) != NULL;
}

static pid_t find_in_table(const char *path, const union address *own, const union address *peer)
{
    char line[512], local[64], remote[64], inode[24], link[LINK_BYTES];
    pid_t found = 0;
    FILE *table = fopen(path, "re");
    if (table == NULL)
        return 0;
    while (found == 0 && fgets(line, sizeof line, table) != NULL) {
        if (sscanf(line, "%*s %63s %63s %*s %*s %*s %*s %*s %*s %23s", local, remote, inode) != 3 ||
            !is_endpoint(local, peer) || !is_endpoint(remote, own))
            continue;
        snprintf(link, sizeof link, "socket:[%s]", inode);
        found = find_owner(link);
    }
    fclose(table);
    return found;
}

static pid_t find_peer(int fd)
{
    union address own = {.v6 = {0}}, peer = {.v6 = {0}};
    struct ucred process;
    socklen_t own_len = sizeof own, peer_len = sizeof peer, len = sizeof process;
    pid_t found = 0;
    if (getsockname(fd, &own.any, &own_len) != 0 || getpeername(fd, &peer.any, &peer_len) != 0)
        return 0;
    if (peer.any.sa_family == AF_UNIX)
        return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &process, &len) == 0 &&
                       is_own_node(process.pid)
                   ? process.pid
                   : 0;
    /* The kernel can skip a row while other connections close, so each table is read three times.
     */
    for (int i = 0; i < 6 && found == 0; i++)
        found = find_in_table(i % 2 == 0 ? "/proc/net/tcp" : "/proc/net/tcp6", &own, &peer);
    return found;
}

pid_t peer_find_node(void)
{
    pid_t found = 0;
    for (int fd = STDERR_FILENO + 1; fd < DESCRIPTORS_MAX && found == 0; fd++)
        found = find_peer(fd);
    return found;
}

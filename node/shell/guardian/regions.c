/* See regions.h. */
#include "node/shell/guardian/regions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/ops/history_kept.h"
#include "node/shell/guardian/guardian_notes.h"
#include "node/shell/log/log.h"
#include "node/shell/system/procfs.h"

enum {
    LABEL_BYTES = 512,
    LOCK_REST_MS = 20,
    GUARDIAN_DYING_MS = 2000,
    NODE_DYING_MS = 30000, /* the kernel takes seconds to free the memory of a large node */
};

static const struct layout {
    const char *name;
    size_t bytes;
    unsigned format; /* 0: only the very same program reads it */
} layouts[REGIONS_N] = {
    [REGION_BLACK_BOX] = {"black-box", sizeof(struct black_box), 0},
    [REGION_GUARDIAN] = {"guardian", sizeof(struct guardian_notes), 0},
    [REGION_HISTORY] = {"history", sizeof(struct history_kept), HISTORY_KEPT_FORMAT},
};

static int locked_folder = -1;

int regions_folder(void)
{
    return locked_folder;
}

uint64_t regions_bytes(void)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < REGIONS_N; i++)
        bytes += layouts[i].bytes + LABEL_BYTES;
    return bytes;
}

/* ---- a file ---- */

/* Writes the label. Returns whether it tells this boot from others. */
static bool make_label(const struct config *c, const struct layout *l, char label[LABEL_BYTES])
{
    char boot[PROCFS_BOOT_BYTES], format[128];
    procfs_boot(boot);
    if (l->format != 0)
        snprintf(format, sizeof format, "%u", l->format);
    else
        snprintf(format, sizeof format, "%s/%s", TROUPE_VERSION,
                 c->revision == NULL ? "" : c->revision);
    memset(label, 0, LABEL_BYTES);
    snprintf(label, LABEL_BYTES, "troupe %s format=%s boot=%s cluster=%.63s name=%.63s\n", l->name,
             format, boot, c->cluster, c->name);
    return boot[0] != '\0';
}

/* Opens the file if it is this user's alone, and has the label. Returns its descriptor, or -1. */
static int open_known(int folder, const struct layout *l, const char label[LABEL_BYTES])
{
    char found[LABEL_BYTES];
    struct stat st;
    int fd = openat(folder, l->name, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return -1;
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid() && st.st_nlink == 1 &&
        st.st_size == (off_t)(l->bytes + LABEL_BYTES) &&
        pread(fd, found, LABEL_BYTES, (off_t)l->bytes) == LABEL_BYTES &&
        memcmp(found, label, LABEL_BYTES) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Maps the file, a new one unless the old one is known. Returns NULL, with errno, if that fails.
 * All its room is taken now: a write to a mapping that finds none is a SIGBUS. */
static void *map_file(const struct config *c, int folder, const struct layout *l)
{
    char label[LABEL_BYTES];
    size_t bytes = l->bytes + LABEL_BYTES;
    int fd = make_label(c, l, label) ? open_known(folder, l, label) : -1;
    if (fd < 0) {
        unlinkat(folder, l->name, 0);
        fd = openat(folder, l->name, O_RDWR | O_CLOEXEC | O_CREAT | O_EXCL, 0600);
    }
    if (fd < 0)
        return NULL;
    int error = posix_fallocate(fd, 0, (off_t)bytes);
    char *at = MAP_FAILED;
    if (error == 0) {
        at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        error = errno;
    }
    close(fd);
    errno = error;
    if (at == MAP_FAILED)
        return NULL;
    memcpy(at + l->bytes, label, LABEL_BYTES);
    return at;
}

/* ---- the folder ---- */

static void warn(const struct config *c, const char *why)
{
    log_line(LOG_LEVEL_WARN,
             "run-folder cannot be used; recovery data will not outlive the guardian", "folder",
             c->run_folder, "why", why, NULL);
}

static bool is_taken(int error)
{
    return error == EWOULDBLOCK || error == EACCES;
}

/* Takes two locks. Only the guardian holds that of `mark`, while its node inherits the folder's. So
 * a locked folder with a free mark belongs to the node of a killed guardian, which is worth a long
 * wait: its trail is in the folder. Returns 0 or an errno. */
static int take_locks(int folder, int mark)
{
    for (uint32_t waited_ms = 0;; waited_ms += LOCK_REST_MS) {
        bool has_guardian = mark >= 0 && lockf(mark, F_TLOCK, 0) != 0 && is_taken(errno);
        int error = has_guardian ? EWOULDBLOCK : flock(folder, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
        if (error != EWOULDBLOCK || waited_ms >= (has_guardian ? GUARDIAN_DYING_MS : NODE_DYING_MS))
            return error;
        if (waited_ms == GUARDIAN_DYING_MS)
            log_line(LOG_LEVEL_INFO, "waiting for the previous node to release run-folder", NULL);
        nanosleep(&(struct timespec){.tv_nsec = LOCK_REST_MS * 1000000L}, NULL);
    }
}

/* Returns the folder's descriptor, or -1. It and the mark stay open, for their locks. */
static int lock_folder(const struct config *c)
{
    int error = mkdir(c->run_folder, 0700) == 0 || errno == EEXIST ? 0 : errno;
    int folder = open(c->run_folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) {
        warn(c, strerror(error != 0 ? error : errno));
        return -1;
    }
    int mark = openat(folder, "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    error = take_locks(folder, mark);
    if (error == 0)
        return folder;
    warn(c, error == EWOULDBLOCK ? "another node uses it: each needs its own" : strerror(error));
    if (mark >= 0)
        close(mark);
    close(folder);
    return -1;
}

/* Maps all files or none: the black box and the guardian's notes mean something only together.
 * If one cannot be mapped, all are removed, or the next guardian would take them for this one's. */
static bool map_files(const struct config *c, void *regions[REGIONS_N])
{
    size_t n = 0;
    int folder = lock_folder(c);
    if (folder < 0)
        return false;
    while (n < REGIONS_N && (regions[n] = map_file(c, folder, &layouts[n])) != NULL)
        n++;
    if (n == REGIONS_N) {
        locked_folder = folder;
        return true;
    }
    warn(c, strerror(errno));
    for (size_t i = 0; i < REGIONS_N; i++) {
        if (i < n)
            munmap(regions[i], layouts[i].bytes + LABEL_BYTES);
        unlinkat(folder, layouts[i].name, 0);
    }
    close(folder);
    return false;
}

bool regions_open(const struct config *config, void *regions[REGIONS_N])
{
    if (config->run_folder[0] != '\0' && map_files(config, regions))
        return true;
    for (size_t i = 0; i < REGIONS_N; i++) {
        regions[i] =
            mmap(NULL, layouts[i].bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (regions[i] == MAP_FAILED)
            return false;
    }
    return true;
}

/* See text_file.h. The length is not asked for beforehand: a pipe has none. */
#include "common/os/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"
#include "troupe/error.h"

enum { ROOM_BYTES = 4096 };

static int fail(char errmsg[TEXT_FILE_ERRMSG_BYTES], const char *path, const char *why)
{
    snprintf(errmsg, TEXT_FILE_ERRMSG_BYTES, "%.300s: %s", path, why);
    return TROUPE_EINVAL;
}

/* Reads up to `most` bytes and one more, by which the caller sees that there are too many. Returns
 * 0 or an errno. */
static int read_all(int fd, size_t most, char **text, size_t *len)
{
    size_t room = 0;
    for (;;) {
        if (*len + 1 >= room) {
            room = room == 0 ? ROOM_BYTES : 2 * room;
            char *larger = realloc(*text, room);
            if (larger == NULL)
                return ENOMEM;
            *text = larger;
        }
        ssize_t n = read(fd, *text + *len, room - 1 - *len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return errno;
        *len += (size_t)n;
        if (n == 0 || *len > most)
            return 0;
    }
}

int text_file_read(const char *path, size_t most, char **text, char errmsg[TEXT_FILE_ERRMSG_BYTES])
{
    char why[TEXT_WHY_BYTES];
    size_t len = 0;
    *text = NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int rc = fd < 0 ? errno : read_all(fd, most, text, &len);
    if (fd >= 0)
        close(fd);
    if (rc != 0)
        fail(errmsg, path, strerror(rc));
    else if (len > most)
        snprintf(errmsg, TEXT_FILE_ERRMSG_BYTES, "%.300s: the file is larger than %zu KiB", path,
                 most / 1024);
    else if (!text_clean(*text, &len, why))
        fail(errmsg, path, why);
    else
        return 0;
    free(*text);
    *text = NULL;
    return rc == ENOMEM ? TROUPE_ENOMEM : TROUPE_EINVAL;
}

int text_file_check_private(const char *path, char errmsg[TEXT_FILE_ERRMSG_BYTES])
{
    struct stat st;
    if (stat(path, &st) != 0)
        return fail(errmsg, path, strerror(errno));
    if ((st.st_mode & S_IROTH) != 0 && S_ISREG(st.st_mode))
        return fail(errmsg, path,
                    "the file is world-readable; run chmod o-rwx on it, and consider replacing the "
                    "credential");
    return 0;
}

/* See file.h. */
#include "node/shell/log/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

void log_file_close(struct log_file *file)
{
    if (file->is_open)
        close(file->fd);
    file->is_open = false;
}

void log_file_close_moved(struct log_file *file)
{
    struct stat st;
    if (file->is_open &&
        (stat(file->path, &st) != 0 || st.st_dev != file->device || st.st_ino != file->inode))
        log_file_close(file);
}

int log_file_open(struct log_file *file)
{
    struct stat st;
    log_file_close_moved(file);
    if (file->is_open)
        return 0;
    /* O_NONBLOCK: the path may be that of a pipe, whose reader must not stop the node. */
    int fd =
        open(file->path, O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_CLOEXEC | O_NOCTTY, 0640);
    if (fd < 0)
        return errno;
    if (fstat(fd, &st) != 0) {
        int error = errno;
        close(fd);
        return error;
    }
    *file = (struct log_file){
        .path = file->path, .is_open = true, .fd = fd, .device = st.st_dev, .inode = st.st_ino};
    return 0;
}

int log_file_write(struct log_file *file, const char *line, size_t len)
{
    int error = log_file_open(file);
    while (error == 0 && len > 0) {
        ssize_t n = write(file->fd, line, len);
        if (n > 0) {
            line += n;
            len -= (size_t)n;
        } else if (n == 0 || errno != EINTR) {
            error = n == 0 ? EIO : errno;
        }
    }
    return error;
}

/* A blocking read of a whole message, for tests. */
#ifndef TROUPE_TESTS_SUPPORT_RECEIVE_H
#define TROUPE_TESTS_SUPPORT_RECEIVE_H

#include <errno.h>
#include <sys/socket.h>

/* Reads len bytes, and returns their number: less only at the end of the stream, an error or the
 * socket's timeout. MSG_WAITALL does not promise that. Newer versions of libuv use io_uring, whose
 * cleanup interrupts system calls of the thread that created a loop. */
static inline ssize_t receive_all(int fd, void *bytes, size_t len)
{
    size_t done = 0;
    while (done < len) {
        ssize_t n = recv(fd, (char *)bytes + done, len - done, 0);
        if (n > 0)
            done += (size_t)n;
        else if (n == 0 || errno != EINTR)
            break;
    }
    return (ssize_t)done;
}

#endif

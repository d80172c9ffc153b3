/* See notify.h. */
#include "node/shell/system/notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int notify_send(const char *state)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    const char *path = getenv("NOTIFY_SOCKET");
    size_t len = path == NULL ? 0 : strlen(path);
    if (len == 0)
        return 0;
    if (len >= sizeof to.sun_path || (path[0] != '/' && path[0] != '@'))
        return EINVAL;
    memcpy(to.sun_path, path, len);
    if (path[0] == '@') /* an abstract one, whose name begins with a zero and has no end mark */
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    socklen_t bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    ssize_t sent = sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&to, bytes);
    int rc = sent < 0 ? errno : 0;
    close(fd);
    return rc;
}

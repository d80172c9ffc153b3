/* See sp.h. */
#include "sp.h"
#include "tests/support/receive.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

int sp_dial(int port)
{
    struct sockaddr_in addr = {.sin_family = AF_INET,
                               .sin_port = htons((uint16_t)port),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct timeval limit = {.tv_sec = SP_TIMEOUT_MS / 1000};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&addr, sizeof addr), 0);
    return fd;
}

void sp_put(int fd, const void *bytes, size_t len)
{
    const uint8_t *at = bytes;
    while (len > 0) {
        ssize_t n = send(fd, at, len, MSG_NOSIGNAL);
        if (n <= 0)
            return;
        at += n;
        len -= (size_t)n;
    }
}

void sp_put_hello(int fd, uint8_t protocol)
{
    sp_put(fd, (const uint8_t[SP_BYTES]){0, 'S', 'P', 0, 0, protocol, 0, 0}, SP_BYTES);
}

void sp_put_length(int fd, uint64_t len)
{
    uint8_t bytes[8];
    for (int i = 0; i < 8; i++)
        bytes[i] = (uint8_t)(len >> 8 * (7 - i));
    sp_put(fd, bytes, sizeof bytes);
}

void sp_read(int fd, void *out, size_t len)
{
    assert_int_equal(receive_all(fd, out, len), len);
}

/* See ports.h. */
#include "tests/support/ports.h"

#include <arpa/inet.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FIRST = 10000, LAST = 32000, ATTEMPTS_MAX = 1000 };

/* Returns a bound socket, or -1. */
static int bind_port(int type, int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    close(fd);
    return -1;
}

bool ports_try(int port)
{
    int reservation = bind_port(SOCK_DGRAM, port);
    if (reservation < 0)
        return false;
    int probe = bind_port(SOCK_STREAM, port);
    close(probe < 0 ? reservation : probe);
    return probe >= 0;
}

int ports_reserve(int count)
{
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        uint32_t number;
        if (getrandom(&number, sizeof number, 0) != sizeof number)
            break;
        int first = FIRST + (int)(number % (uint32_t)(LAST - FIRST - count)), reserved = 0;
        while (reserved < count && ports_try(first + reserved))
            reserved++;
        if (reserved == count)
            return first;
    }
    fprintf(stderr, "no %d consecutive free ports between %d and %d\n", count, FIRST, LAST);
    abort();
}

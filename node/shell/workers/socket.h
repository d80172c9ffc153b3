/* Where workers connect: a Unix socket, or a port of this machine. */
#ifndef TROUPE_NODE_SHELL_WORKERS_SOCKET_H
#define TROUPE_NODE_SHELL_WORKERS_SOCKET_H

#include <stdbool.h>

enum {
    WORKER_ADDRESS_BYTES = 108, /* so long may a Unix socket's path be, with its NUL */
    WORKER_SOCKET_ERRMSG_BYTES = 512,
};

struct worker_socket {
    int fd;                             /* listens, and does not block; -1: closed */
    char address[WORKER_ADDRESS_BYTES]; /* as workers are told: a path, or HOST:PORT */
    char folder[WORKER_ADDRESS_BYTES];  /* with nothing else in it; "" = none */
};

/* Returns NULL if workers can be told that address, else what is wrong with it. */
const char *worker_socket_fault(const char *address);
/* Listens where programs of this user can connect, and nobody else: in a folder of its own. Errors:
 * TROUPE_EIO, and errmsg says what to do. */
int worker_socket_open_own(struct worker_socket *s, char errmsg[WORKER_SOCKET_ERRMSG_BYTES]);
/* Listens at an address without fault. The file of a socket is for our user and its group. Errors:
 * TROUPE_EBUSY (somebody listens there), TROUPE_EIO. */
int worker_socket_open(struct worker_socket *s, const char *address,
                       char errmsg[WORKER_SOCKET_ERRMSG_BYTES]);
/* Removes its file, too. May be called twice. */
void worker_socket_close(struct worker_socket *s);

#endif

/* See external_workers.h. */
#include "node/shell/external_workers.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/shell/config/nodes.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"

enum {
    POLL_MS = 20,
    HELLO_MS = 1000,
    SHORT_WAIT_MS = 12000, /* for an optional worker; the SDKs reconnect at least every 10 s */
};

static bool is_path(const char *address)
{
    return address[0] == '/';
}

static void listen_if_free(struct worker_socket *socket, const char *address)
{
    char errmsg[WORKER_SOCKET_ERRMSG_BYTES];
    (void)worker_socket_open(socket, address, errmsg); /* a node reports an unusable address */
}

void external_workers_listen(const struct config *config, struct worker_socket *socket)
{
    *socket = (struct worker_socket){.fd = -1};
    if (config->nodes > 1 && is_path(config->worker_listen))
        listen_if_free(socket, config->worker_listen);
}

/* A worker speaks first. A node that only tests whether the address is in use does not. */
bool external_workers_has_come(const struct worker_socket *socket)
{
    char byte;
    int fd = socket->fd < 0 ? -1 : accept4(socket->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return false;
    bool spoke = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, HELLO_MS) == 1 &&
                 read(fd, &byte, 1) == 1;
    close(fd);
    return spoke;
}

static uint64_t now_ms(void)
{
    return clock_now().mono_ns / NS_PER_MS;
}

/* With a port, node 0 keeps worker-listen, so a worker there does not rule out further ones. */
static bool await_derived(const struct config *c, const struct worker_socket *plain,
                          const struct worker_socket *derived)
{
    uint64_t end_ms = now_ms() + (c->worker_kinds[0] == '\0' ? SHORT_WAIT_MS : c->worker_wait_ms);
    while (now_ms() < end_ms && !node__is_told_to_stop()) {
        if (external_workers_has_come(derived))
            return true;
        if (external_workers_has_come(plain)) {
            uint64_t soon_ms = now_ms() + (is_path(c->worker_listen) ? 0 : SHORT_WAIT_MS);
            end_ms = soon_ms < end_ms ? soon_ms : end_ms;
        }
        poll(NULL, 0, POLL_MS);
    }
    return false;
}

void external_workers_settle_nodes(struct config *config)
{
    char errmsg[CONFIG_ERRMSG_BYTES];
    struct worker_socket plain, derived;
    if (!config->nodes_auto || config->nodes == 1 || config->worker_listen[0] == '\0')
        return;
    struct config node = *config;
    if (nodes_derive(&node, is_path(config->worker_listen) ? 0 : 1, errmsg) != 0)
        return;
    log_line(LOG_LEVEL_INFO, "nodes = auto: waiting for a worker to choose the number of nodes",
             "one_node", config->worker_listen, "several_nodes", node.worker_listen, NULL);
    listen_if_free(&plain, config->worker_listen);
    listen_if_free(&derived, node.worker_listen);
    /* If an address is in use, the previous run is still stopping, and tells the number. */
    bool several =
        plain.fd >= 0 && derived.fd >= 0 ? await_derived(config, &plain, &derived) : derived.fd < 0;
    worker_socket_close(&plain);
    worker_socket_close(&derived);
    if (several)
        return;
    nodes_use_one(config);
    log_line(LOG_LEVEL_INFO, "nodes = auto: running one node, because each needs its own worker",
             NULL);
}

/* External workers on a machine with several nodes. Each node needs a worker of its own, at an
 * address that is derived from worker-listen. The settings do not say whether there are such
 * workers or just one, so this finds out from where a worker connects. The worker loses that
 * connection, and reconnects to its node. */
#ifndef TROUPE_NODE_SHELL_EXTERNAL_WORKERS_H
#define TROUPE_NODE_SHELL_EXTERNAL_WORKERS_H

#include "node/shell/config/config.h"
#include "node/shell/workers/socket.h"

/* Reduces `nodes = auto` to one node, unless a worker connects at a derived address. Waits for the
 * first worker, up to worker-wait or until a signal asks to stop. */
void external_workers_settle_nodes(struct config *config);
/* Listens at worker-listen itself if none of the nodes does. Otherwise socket->fd is -1. */
void external_workers_listen(const struct config *config, struct worker_socket *socket);
/* Returns whether a worker has connected, and closes its connection. */
bool external_workers_has_come(const struct worker_socket *socket);

#endif

/* Tells systemd that the node serves, so that `systemctl start` returns when it does: a datagram to
 * the socket that NOTIFY_SOCKET names, as sd_notify(3) describes. Without that variable nothing is
 * sent. */
#ifndef TROUPE_NODE_SHELL_SYSTEM_NOTIFY_H
#define TROUPE_NODE_SHELL_SYSTEM_NOTIFY_H

/* Sends "READY=1", or several such lines. Returns 0, or errno: then the text did not get there. */
int notify_send(const char *state);

#endif

/* One connection's TLS, as a state machine without a network: cipher bytes in, plain bytes out, and
 * the reverse. stream.h puts it onto a connection.
 *
 * SHAKING → OPEN → ENDED, and FAILED from the first two. What is to be sent gathers in
 * tls_session_output, also in FAILED, where it tells the other side why.
 *
 * Who is let in is decided during the handshake, so that the other side hears of it: on the ports
 * for nodes a node of the same cluster, on that for clients also its users, and anybody if the
 * context says so; who dials wants a node. Not thread safe. */
#ifndef TROUPE_COMMON_TLS_SESSION_H
#define TROUPE_COMMON_TLS_SESSION_H

#include <stddef.h>
#include <stdint.h>

#include "common/tls/context.h"
#include "common/tls/identity.h"

enum {
    TLS_WHY_BYTES = 256,
    TLS_FIRST_BYTE = 0x16, /* of who begins to speak TLS */
    TLS_ALERT_BYTE = 0x15, /* the first byte of who refuses to speak anything else */
};

/* Each has a name in the handshake (ALPN), so that no port takes what was meant for another. A
 * client that brings no name is let in on the clients' ports (RPC and the web): other makers' do
 * not. */
enum tls_port { TLS_PORT_CLIENTS, TLS_PORT_PEERS, TLS_PORT_GOSSIP, TLS_PORT_WEB };

enum tls_state { TLS_SHAKING, TLS_OPEN, TLS_ENDED, TLS_FAILED };

struct tls_session;

/* Makes a session with the keys that are in force now, or returns NULL: no memory. server: the
 * other side has dialled. */
struct tls_session *tls_session_new(struct tls_context *context, enum tls_port port, bool server);
void tls_session_free(struct tls_session *session); /* NULL is fine */

/* Takes cipher bytes that have arrived; the caller keeps them until none is unread. */
void tls_session_input(struct tls_session *session, const uint8_t *bytes, size_t len);
size_t tls_session_unread(const struct tls_session *session);

/* Goes on with the handshake as far as the input allows. */
enum tls_state tls_session_shake(struct tls_session *session);
/* Decrypts up to `room` bytes, once OPEN. With *n < room the input is used up, or the state
 * another. */
enum tls_state tls_session_read(struct tls_session *session, uint8_t *to, size_t room, size_t *n);
/* Encrypts all of it into the output, once OPEN. */
enum tls_state tls_session_write(struct tls_session *session, const uint8_t *bytes, size_t len);
/* Returns how many decrypted bytes tls_session_read had no room for. */
size_t tls_session_pending(const struct tls_session *session);

struct tls_output {
    uint8_t *data;
    size_t len, capacity;
};
/* Returns what is to be sent. The caller may take data away, and then sets all of it to 0. */
struct tls_output *tls_session_output(struct tls_session *session);

/* Returns whether the other side would also be let in with the keys that are in force now: its
 * certificate has not been revoked since, nor its CA or secret removed. If not, tls_session_why
 * tells. */
bool tls_session_is_welcome(struct tls_session *session, struct tls_context *context);
/* Returns who the other side is, from OPEN on. */
const struct tls_identity *tls_session_peer(const struct tls_session *session);
/* Returns why the session has FAILED, or is not welcome any more; "" before. */
const char *tls_session_why(const struct tls_session *session);

#endif

/* The record of what matters for security, apart from the log: JSON lines in a file of their own.
 *
 * - Refusals: calls that ended UNAUTHENTICATED or PERMISSION_DENIED, and connections that did not
 *   prove what they had to. Always. Of one address at most AUDIT_BURST in AUDIT_WINDOW_S; further
 *   ones are counted, and the next line of that address says how many there were.
 * - What operators do: calls to $node that change something (audit = operate).
 * - Who calls in the names of users (audit = operate): at his first call, and then once in
 *   AUDIT_SERVER_S with the number of his calls.
 * - All calls that change something, also those that failed (audit = write).
 *
 * A transaction is recorded as the calls inside it, each with the transaction's status.
 *
 * A line is one write. Nobody waits for a reader: a line for which there is no room, in a pipe for
 * instance, is lost, and the next one says how many were. */
#ifndef TROUPE_NODE_SHELL_AUTH_AUDIT_H
#define TROUPE_NODE_SHELL_AUTH_AUDIT_H

#include "common/tls/slots.h"
#include "node/calls/calls.h"
#include "node/effects/catalog.h"

enum { AUDIT_BURST = 20, AUDIT_WINDOW_S = 10, AUDIT_SERVER_S = 600, AUDIT_ERRMSG_BYTES = 512 };

enum audit_level { AUDIT_NONE, AUDIT_OPERATE, AUDIT_WRITE };

struct audit;

/* A caller: who it was, and from where. */
struct audit_who {
    const char *caller;  /* as in common/acl/acl.h */
    const uint8_t *host; /* SLOTS_HOST_BYTES, see common/tls/slots.h */
};

/* Opens a file, which is appended to, or a descriptor as /dev/fd/3. Returns TROUPE_EINVAL or
 * TROUPE_ENOMEM, and errmsg says why. kinds lives longer. */
int audit_open(struct audit **audit, const char *path, enum audit_level level,
               const struct catalog_slot *kinds, char errmsg[AUDIT_ERRMSG_BYTES]);
/* NULL is fine. */
void audit_close(struct audit *audit);
/* Opens the file again, as it may have been moved away. When that fails, the old one stays. */
int audit_reopen(struct audit *audit, char errmsg[AUDIT_ERRMSG_BYTES]);

/* ---- any thread ---- */

/* Returns whether a line is to be written for one of the calls; the reply is complete. Cheap. */
bool audit_wants(const struct audit *audit, const struct runtime_request *request);
void audit_request(struct audit *audit, const struct audit_who *who,
                   const struct runtime_request *request);
/* Records a connection that was closed because it had not proved who it is. */
void audit_no_proof(struct audit *audit, const struct audit_who *who, const char *why);

#endif

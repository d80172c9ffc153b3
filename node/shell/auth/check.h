/* Shared by the files that check a request. session.c finds the caller. check.c, transaction.c and
 * topics.c authorize the calls, and mark them for the policies. refusal.c words the denials. */
#ifndef TROUPE_NODE_SHELL_AUTH_CHECK_H
#define TROUPE_NODE_SHELL_AUTH_CHECK_H

#include <string.h>

#include "node/shell/auth/auth_impl.h"
#include "node/shell/auth/dev_login.h"

#define AUTH_NO_MEMORY "not executed: the node has no memory left for the request"

enum { ADVICE_BYTES = ACL_ERRMSG_BYTES + 160 };

/* Returns whether a token or a certificate could help. The cluster secret counts as credentials
 * only if it has a role. */
static inline bool auth__is_unknown(const struct auth_caller *c)
{
    return strcmp(c->name, ACL_ANYBODY) == 0 ||
           (strcmp(c->name, ACL_SECRET) == 0 && c->has.roles == 0);
}

/* Returns whether the caller has the development login and no credentials. Such a client may
 * impersonate users and use the tools; the ACL decides everything else. */
static inline bool auth__is_developer(const struct auth_session *s, const struct auth_caller *c)
{
    return c->proof == TROUPE_PROOF_NONE && s->has_dev_login;
}

static inline bool auth__is_exempt(const struct auth_session *s, const struct acl_call *call)
{
    return auth__is_developer(s, s->caller) && dev_login_is_tooling(call);
}

static inline bool auth__is_poll(const struct rpc_call *call)
{
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$topic")) &&
           troupe_bytes_equal(call->method, troupe_bytes_of("poll"));
}

/* ---- session.c ---- */

/* Sets the session's caller. Returns false after refusing all calls. */
bool auth__authenticate(struct auth *g, struct auth_session **session, const char *name,
                        bool has_dev_login, struct runtime_request *r, struct rpc_request *rpc);

/* ---- check.c ---- */

/* The ACL's permission for a call, by whether its method turns out to read or to write. */
struct auth_grant {
    bool if_read, if_write;
    bool needs_policy;
};

/* Decides a call. ACL_BY_POLICY becomes ACL_DENIED if this node's kind has no policy. */
enum acl_verdict auth__decide(const struct auth_session *s, const struct acl_call *call);
/* Returns the grant for a call that auth__decide has not denied. */
struct auth_grant auth__grant(const struct auth_session *s, const struct acl_call *call,
                              enum acl_verdict verdict);
/* Returns the bits of enum access_mark for an allowed call. */
uint8_t auth__marks(const struct auth_session *s, const struct acl_call *call, bool needs_policy);
/* Sets the marks of item k of the n inside call i. Returns false after refusing the call. */
bool auth__mark_inner(struct runtime_request *r, size_t i, size_t k, size_t n, uint8_t marks);

/* Returns whether this node has the kind, but no policy for it. */
static inline bool auth__lacks_policy(const struct auth_session *s, struct troupe_bytes kind)
{
    const struct troupe_kind *def = catalog_kind(s->kinds, kind);
    return def != NULL && def->policy == NULL;
}

/* ---- transaction.c ---- */

/* Authorizes each call inside call i. The first denied call refuses the whole transaction. */
void auth__authorize_transaction(const struct auth_session *s, struct runtime_request *r, size_t i,
                                 bool outdated);

/* ---- topics.c ---- */

/* Authorizes each watch of the poll i. The first denied watch refuses the whole poll. */
void auth__authorize_poll(const struct auth_session *s, struct runtime_request *r, size_t i,
                          struct troupe_bytes payload);

/* ---- explain.c ---- */

/* Sets the field `acl` in the payload of call i, which is `$node access`. */
void auth__explain(const struct auth_session *s, struct runtime_request *r, size_t i);

/* ---- refusal.c ---- */

/* why: NULL if there was no memory for it. */
void auth__refuse_all(struct runtime_request *r, enum troupe_status status, const char *why);
/* Refuses call i of the request, because the ACL denies `call`. */
void auth__refuse(const struct auth_session *s, struct runtime_request *r, size_t i,
                  const struct acl_call *call);
/* advice: appended to the message; may be empty. */
void auth__refuse_with(const struct auth_session *s, struct runtime_request *r, size_t i,
                       const struct acl_call *call, const char *advice);

#endif

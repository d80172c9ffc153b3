/* Authentication and authorization: who the caller is, and whether the ACL (common/acl/acl.h)
 * allows the call. Every call is checked on the thread that received it, before the core sees it.
 * Without an ACL the check costs one comparison.
 *
 * A client authenticates with a token in its request, either a token of the ACL or a signed one.
 * Otherwise its connection identifies it: by a certificate, the cluster's secret, or the user that
 * its program runs as (ipc). With the role `impersonate` a client may call in a user's name. A
 * forwarded call carries the caller that the first node has found, and the entity's owner checks
 * the call again.
 *
 * The files are reloaded when they change. If a file is invalid, its previous version stays in
 * force. */
#ifndef TROUPE_NODE_SHELL_AUTH_AUTH_H
#define TROUPE_NODE_SHELL_AUTH_AUTH_H

#include <stdbool.h>

#include "common/acl/acl.h"
#include "common/jwt/jwt.h"
#include "node/calls/calls.h"
#include "node/effects/catalog.h"

enum { AUTH_ERRMSG_BYTES = 512 };

struct auth;

/* A connection's credentials so far. Belongs to the connection's receiver. */
struct auth_session;

/* How signed tokens are checked. The strings must outlive the struct auth. */
struct auth_signed {
    const char *keys; /* the path or URL of a JWKS, or "discover" */
    struct jwt_policy policy;
    const char *ca; /* for HTTPS; NULL or "": the system's CA certificates */
};

/* Reads the ACL, and the keys unless tokens is NULL. Returns TROUPE_EINVAL or TROUPE_ENOMEM, and
 * errmsg says what is wrong with a file. path may be ACL_DEFAULT. kinds lives longer. */
int auth_open(struct auth **auth, const char *path, bool secret_operates,
              const struct auth_signed *tokens, const struct catalog_slot *kinds,
              char errmsg[AUTH_ERRMSG_BYTES]);
/* Refuses, now and at each reload, an ACL that gives anonymous callers a privileged role. Returns 0
 * or TROUPE_EINVAL. */
int auth_make_public(struct auth *auth, char errmsg[AUTH_ERRMSG_BYTES]);
/* Frees `auth`. All its sessions must be closed first. NULL is fine. */
void auth_close(struct auth *auth);
/* Reads the file again. *changed: another one is in force. After an error, as of auth_open, the
 * old one stays. One thread at a time. */
int auth_reload(struct auth *auth, bool *changed, char errmsg[AUTH_ERRMSG_BYTES]);

/* Returns which lines are probably not what was meant, though they are in force; "": none. For the
 * thread that reloads. */
const char *auth_lint(const struct auth *auth);
/* Returns why no browser can use the kind, or NULL if one can. For the thread that reloads. */
const char *auth_why_closed(const struct auth *auth, const struct troupe_kind *kind);

struct auth_keys_news {
    bool changed;                    /* other keys are in force than at the last auth_reload_keys */
    bool pending;                    /* the first download has not ended */
    size_t keys_n;                   /* in force */
    char left_out[JWT_ERRMSG_BYTES]; /* of the first key that is not used; "": none */
    char bad[AUTH_ERRMSG_BYTES];     /* the file's mistake; "": the file is in force */
};

/* Reloads the keys if they are in a file, and reports on them. `auth` must have been opened with
 * keys. Any thread. */
void auth_reload_keys(struct auth *auth, struct auth_keys_news *news);
/* Returns whether the keys come from a provider, and none has been downloaded yet. Any thread. */
bool auth_awaits_keys(const struct auth *auth);
/* Asks for a download of the keys, unless they are in a file. Does not wait. Any thread. */
void auth_download_keys(struct auth *auth);

/* Returns another number after each change of the rules or the keys. Any thread. */
unsigned auth_version(const struct auth *auth);
/* Tells how many tokens have been refused, and how many signed ones checked. Any thread. */
void auth_count(const struct auth *auth, uint64_t *refused, uint64_t *checked);

/* Wipes what a client has sent about who calls, and checks what a node has; for each request that
 * was decoded, also without an ACL. Returns NULL, or why the request cannot be taken. */
const char *auth_take_claimed_caller(struct rpc_request *rpc, bool from_peer);
/* Refuses the calls that the caller may not make. name: who the connection is, as in acl.h. Leaves
 * in rpc who calls: caller, proof, claims, through and roles, which are empty if his token is
 * refused. rpc->user stays only if he may not call in that name. *session is NULL at first.
 * has_dev_login: the request may use the development login (dev_login.h). */
void auth_check(struct auth *auth, struct auth_session **session, const char *name,
                bool has_dev_login, struct runtime_request *request, struct rpc_request *rpc);
/* Stands in for auth_check on a node without an ACL: refuses calls in a user's name, and leaves in
 * rpc who has shown a certificate or runs as a user of this machine. */
void auth_check_without_rules(const char *name, bool has_dev_login, struct runtime_request *request,
                              struct rpc_request *rpc);
/* Returns when the token ends that the last look has accepted, in ms since 1970; 0: never. */
int64_t auth_token_ends_ms(const struct auth_session *session);
/* Checks the topics of a watch, and adds the ACL's part to `$node access`. Both read payloads, so
 * call it after JSON was turned into messages. */
void auth_check_topics(const struct auth_session *session, struct runtime_request *request,
                       const struct rpc_request *rpc);
/* Returns whether the connection's last token, and those that its polls may wait with, are still
 * somebody's. A token that has ended by itself is not held against it. */
bool auth_knows(struct auth *auth, const struct auth_session *session);
void auth_session_close(struct auth *auth, struct auth_session *session);

#endif

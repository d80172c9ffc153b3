/* The development login. In development mode (config/development.h), the unsigned token
 * dev:NAME?roles=A,B&claims=JSON counts as a JWT that never expires. Its parts are percent-encoded,
 * and the query is optional. */
#ifndef TROUPE_NODE_SHELL_AUTH_DEV_LOGIN_H
#define TROUPE_NODE_SHELL_AUTH_DEV_LOGIN_H

#include "common/acl/acl.h"
#include "common/jwt/jwt.h"
#include "node/calls/calls.h"

/* The `through` of a caller whom an anonymous client impersonates. */
#define DEV_LOGIN_THROUGH "dev"
#define DEV_LOGIN_WITHHELD                                                                         \
    "not executed: development tokens work only on this machine, but the request's Host, Origin "  \
    "or proxy headers name another one. Use localhost without a proxy, or another token"

bool dev_login_is_token(struct troupe_bytes token);
/* Returns whether a request without the login (web/development.h) must be refused with
 * DEV_LOGIN_WITHHELD for this token. */
bool dev_login_is_withheld(struct troupe_bytes token);
/* Reads a token that dev_login_is_token has recognized. Returns NULL, or why it is refused. Outside
 * development mode, all tokens are refused. */
const char *dev_login_read(struct troupe_bytes token, struct jwt_identity *who);
/* Returns whether `troupe dev`, its page reloading or the dashboard needs the call. */
bool dev_login_is_tooling(const struct acl_call *call);
/* Exempts the calls with which tools inspect an entity from its policy, if the request has no
 * credentials. Call it before auth_check, for a request that has the login and comes from no
 * application's page. */
void dev_login_exempt_tools(struct runtime_request *r);

#endif

/* A request's word on its caller, and how far it is believed, with or without an ACL. */
#include <string.h>

#include "common/base/utf8.h"
#include "node/shell/auth/auth_impl.h"
#include "node/shell/auth/dev_login.h"

enum troupe_proof auth__proof_of(const char *name)
{
    if (name[0] == '@')
        return strcmp(name, ACL_SECRET) == 0 ? TROUPE_PROOF_SECRET : TROUPE_PROOF_NONE;
    return strncmp(name, "uid:", 4) == 0 ? TROUPE_PROOF_UID : TROUPE_PROOF_CERTIFICATE;
}

static void wipe(struct rpc_request *rpc)
{
    rpc->caller = rpc->claims = rpc->through = rpc->roles = troupe_bytes(NULL, 0);
    rpc->proof = TROUPE_PROOF_NONE;
}

static bool is_name(struct troupe_bytes name)
{
    return acl_caller_is_valid(name) || acl_user_is_valid(name);
}

static bool can_be_claims(struct troupe_bytes text)
{
    return text.len >= 2 && text.len <= RPC_CLAIMS_BYTES_MAX && text.data[0] == '{' &&
           text.data[text.len - 1] == '}' && memchr(text.data, '\0', text.len) == NULL &&
           utf8_is_valid(text);
}

const char *auth_take_claimed_caller(struct rpc_request *rpc, bool from_peer)
{
    if (!from_peer || rpc->caller.len == 0) {
        wipe(rpc);
        return NULL;
    }
    bool is_user = rpc->proof == TROUPE_PROOF_JWT || rpc->proof == TROUPE_PROOF_IMPERSONATED;
    if (!(is_user ? acl_user_is_valid(rpc->caller) : is_name(rpc->caller)) ||
        (rpc->through.len > 0 && !is_name(rpc->through)))
        return "the request has an invalid caller name";
    if ((rpc->claims.len > 0 && !can_be_claims(rpc->claims)) ||
        rpc->roles.len > RPC_ROLES_BYTES_MAX)
        return "the request has invalid caller claims or roles";
    if (rpc->caller.data[0] == '@')
        rpc->proof = troupe_bytes_equal(rpc->caller, troupe_bytes_of(ACL_SECRET))
                         ? TROUPE_PROOF_SECRET
                         : TROUPE_PROOF_NONE;
    else if (rpc->proof == TROUPE_PROOF_NONE || rpc->proof > TROUPE_PROOF_UNKNOWN)
        return "the request has an invalid caller proof";
    return NULL;
}

/* Sets the caller from a development token, or to the impersonated user. Returns NULL, or why the
 * calls are refused. */
static const char *take_dev_login(struct arena *arena, struct rpc_request *rpc)
{
    struct jwt_identity who = {.name = DEV_LOGIN_THROUGH};
    const char *why = dev_login_is_token(rpc->token) ? dev_login_read(rpc->token, &who) : NULL;
    if (why != NULL)
        return why;
    bool impersonates = rpc->user.len > 0;
    if (impersonates && !acl_user_is_valid(rpc->user))
        return ACL_USER_RULE;
    struct troupe_bytes name = arena_copy(arena, troupe_bytes_of(who.name));
    rpc->caller = impersonates ? arena_copy(arena, rpc->user) : name;
    rpc->claims = arena_copy(arena, troupe_bytes_of(impersonates ? "" : who.claims));
    if (name.data == NULL || rpc->caller.data == NULL || rpc->claims.data == NULL) {
        wipe(rpc);
        return "the node has no memory left for the request";
    }
    rpc->through = impersonates ? name : troupe_bytes(NULL, 0);
    rpc->proof = impersonates ? TROUPE_PROOF_IMPERSONATED : TROUPE_PROOF_JWT;
    rpc->user = troupe_bytes(NULL, 0);
    return NULL;
}

static void check_dev_login(struct runtime_request *r, struct rpc_request *rpc)
{
    const char *why = take_dev_login(r->arena, rpc);
    if (why == NULL)
        return;
    const char *text = arena_printf(r->arena, "not executed: %s", why);
    for (size_t i = 0; i < r->reply.results_n; i++)
        runtime_request_refuse(r, i, TROUPE_UNAUTHENTICATED, text != NULL ? text : why);
}

/* A token would count before the connection's name, and nobody here can tell whose it is. */
void auth_check_without_rules(const char *name, bool has_dev_login, struct runtime_request *r,
                              struct rpc_request *rpc)
{
    if (r->from_peer)
        return;
    if (has_dev_login && (rpc->user.len > 0 || dev_login_is_token(rpc->token))) {
        check_dev_login(r, rpc);
        return;
    }
    if (dev_login_is_withheld(rpc->token)) {
        for (size_t i = 0; i < r->reply.results_n; i++)
            runtime_request_refuse(r, i, TROUPE_UNAUTHENTICATED, DEV_LOGIN_WITHHELD);
        return;
    }
    for (size_t i = 0; rpc->user.len > 0 && i < r->reply.results_n; i++)
        runtime_request_refuse(
            r, i, TROUPE_PERMISSION_DENIED,
            "not executed: impersonation needs the role impersonate, but this node has no ACL: set "
            "acl to a file with the line `bind impersonate NAME`");
    if (name[0] == '@' || rpc->token.len > 0)
        return;
    rpc->caller = arena_copy(r->arena, troupe_bytes_of(name));
    if (rpc->caller.data == NULL)
        wipe(rpc);
    else
        rpc->proof = (uint8_t)auth__proof_of(name);
}

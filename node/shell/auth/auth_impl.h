/* Shared by the files that implement auth.h. auth.c has the rules, and keys.c the keys of signed
 * tokens. token_cache.c finds a token's owner, and check.h authorizes requests. claimed_caller.c
 * works without an ACL. */
#ifndef TROUPE_NODE_SHELL_AUTH_AUTH_IMPL_H
#define TROUPE_NODE_SHELL_AUTH_AUTH_IMPL_H

#include <pthread.h>
#include <stdatomic.h>

#include "node/shell/auth/file.h"
#include "node/shell/auth/limits.h"
#include "troupe/caller.h"

enum {
    TOKEN_CACHE_SETS = 2048,
    TOKEN_CACHE_WAYS = 4,
    AUTH_POLLERS = 4,
};

struct auth_rules {
    struct acl *acl;
    char *text;                    /* the file that `acl` was read from */
    const struct catalog *catalog; /* the kinds that `acl` was compiled for */
    unsigned refs;                 /* under auth.lock */
};

/* Somebody whom the rules know: his name, and what follows from it. */
struct auth_caller {
    char name[ACL_CALLER_BYTES];
    uint8_t name_len;
    uint8_t proof; /* enum troupe_proof */
    struct acl_standing has;
};

/* A token that has been accepted, and whose it is. Never changes, but for refs. */
struct cached_token {
    atomic_uint refs;
    unsigned version; /* auth.version when the token was checked */
    int64_t ends_ms;  /* since 1970; 0: never */
    struct auth_caller caller;
    struct troupe_bytes token; /* in texts */
    /* At the beginning of texts, for one copy into a request: name, claims and roles, each with a
     * zero behind it. */
    size_t told_len, claims_len, roles_len;
    uint8_t texts[];
};

/* The most recently used tokens, so that a signature is checked once and not with each request. An
 * evicted token is checked again. */
struct token_cache {
    struct cached_token *sets[TOKEN_CACHE_SETS][TOKEN_CACHE_WAYS]; /* the latest first */
    size_t bytes;
    size_t hand; /* the slot that is emptied next, when they have too many bytes */
};

struct auth {
    const char *path;
    const struct catalog_slot *kinds;
    struct auth_text text; /* the file as it was last read, good or bad */
    char warnings[AUTH_ERRMSG_BYTES];
    bool accepts_jwts, secret_operates;
    struct jwt_policy policy;
    struct auth_keys *keys; /* NULL: no signed tokens */
    bool is_public;         /* see auth_make_public */
    atomic_bool awaits_keys;
    atomic_ullong refused_n, checked_n;
    pthread_mutex_t lock; /* for what follows; version may be read without it */
    struct auth_rules *rules;
    struct token_cache token_cache;
    atomic_uint version;
};

/* A token with which polls may still wait on a connection. */
struct auth_poller {
    struct cached_token *cached;
    int64_t until_ms;
};

struct auth_session {
    struct auth_rules *rules; /* by which all of this was found */
    unsigned version;
    const struct catalog_slot *kinds;
    struct auth_caller own;      /* of the connection */
    struct auth_caller other;    /* of the last forwarded request, or who was impersonated last */
    struct cached_token *cached; /* the last one that was accepted, perhaps by earlier rules */
    const struct auth_caller *caller; /* of the request being looked at; NULL: not proved */
    bool has_dev_login;               /* of the same request */
    enum acl_bypass bypass;           /* of the same request */
    struct auth_poller pollers[AUTH_POLLERS];
    int64_t crowded_until_ms; /* polls may wait with more tokens than pollers has */
};

/* ---- auth.c ---- */

/* Gives the session the rules in force, which it has to unref, and their version. */
void auth__ref(struct auth *g, struct auth_session *s);
void auth__unref(struct auth *g, struct auth_rules *rules);

/* ---- claimed_caller.c ---- */

/* Returns how a connection of that name has proved it. */
enum troupe_proof auth__proof_of(const char *name);

/* ---- token_cache.c ---- */

struct auth_refusal {
    bool temporary; /* the same token may be accepted soon */
    char text[JWT_ERRMSG_BYTES];
};

/* Checks the token and makes it the session's cached token. Returns false if the token is refused.
 */
bool auth__show(struct auth *g, struct auth_session *s, struct troupe_bytes token,
                struct auth_refusal *refusal);
/* Records that a poll waits with the session's cached token, and limits the poll's timeout to the
 * token's lifetime. */
void auth__note_poll(struct auth_session *s, struct rpc_request *rpc);
/* Returns whether each cached token of the session is valid under its rules, or has expired. */
bool auth__cached_tokens_hold(struct auth *g, const struct auth_session *s);
void auth__drop_cached_tokens(struct auth_session *s);
void auth__close_token_cache(struct auth *g);

/* ---- keys.c ---- */

int auth__open_keys(struct auth *g, const struct auth_signed *tokens,
                    char errmsg[AUTH_ERRMSG_BYTES]);
void auth__close_keys(struct auth *g);
/* Checks a JWT with the active keys. Returns as jwt_check, or TROUPE_EUNAVAILABLE if a
 * download may still bring its key. */
int auth__verify_jwt(struct auth *g, struct troupe_bytes token, struct jwt_identity *who,
                     char refusal[JWT_ERRMSG_BYTES]);

#endif

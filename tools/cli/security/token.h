/* The actions of troupe token that are about signed tokens. Each returns the exit code. */
#ifndef TROUPE_TOOLS_CLI_SECURITY_TOKEN_H
#define TROUPE_TOOLS_CLI_SECURITY_TOKEN_H

#include "common/jwt/jwt.h"

#define TOKEN_KEY_FILE    "jwt.key"
#define TOKEN_SET_FILE    "jwks.json"
#define TOKEN_PARTY       "troupe" /* issuer and audience, unless others are named */
#define TOKEN_ROLES_CLAIM "roles"

enum { TOKEN_REPEATS_MAX = 64 };

/* The values of an option that may be given several times. */
struct token_values {
    const char *values[TOKEN_REPEATS_MAX];
    size_t n;
};

struct token_wish {
    const char *name, *key, *issuer, *audience, *valid;
    struct token_values roles, claims;
};

/* Makes a key pair in the folder, and adds it to the set that is there. */
int token_key(const char *dir, const char *algorithm);
/* Takes a key out of the folder's set. id NULL: says which there are. */
int token_withdraw(const char *dir, const char *id);
/* Prints a token. */
int token_sign(const struct token_wish *wish);
/* Checks the token in a file, or with NULL or "-" on stdin, as a node would. What is NULL of
 * keys_path and the policy is taken from the node's settings. */
int token_check(const char *file, const char *keys_path, struct jwt_policy policy, bool json);

/* Prints "troupe token: …" on stderr. Returns EXIT_ANSWERED. */
int token_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif

/* The bearer token that a client sends with its requests: the first line of a file, which is read
 * again while the client runs (engine_token.c). */
#ifndef TROUPE_SDK_C_TOKEN_H
#define TROUPE_SDK_C_TOKEN_H

#include <stdbool.h>

#include "proto/rpc.h"

enum { TOKEN_BYTES_MIN = 32 };

struct token {
    uint8_t text[RPC_TOKEN_BYTES_MAX];
    size_t len; /* 0: there is none */
};

/* Returns whether the token has the form of a signed one, which ends. */
bool token_is_signed(const struct token *token);

/* Reads the file. Returns 0, or TROUPE_EINVAL, and errmsg says what is wrong with it. */
int token_read(struct token *token, const char *path, char *errmsg, size_t errmsg_bytes);

#endif

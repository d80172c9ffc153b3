/* Keeps the client's token the same as its file, which another program may renew at any time. A
 * file that is half written, or gone for a moment, changes nothing. */
#include <string.h>
#include <sys/stat.h>

#include "sdk/c/engine.h"

void engine_read_token(struct troupe_client *c)
{
    struct token token;
    struct stat file;
    char errmsg[256];
    /* A pipe has given its token once, and would keep a second reader waiting. */
    if (c->token_file == NULL || stat(c->token_file, &file) != 0 || !S_ISREG(file.st_mode) ||
        token_read(&token, c->token_file, errmsg, sizeof errmsg) != 0)
        return;
    pthread_mutex_lock(&c->mu);
    if (token.len != c->token.len || memcmp(token.text, c->token.text, token.len) != 0) {
        memcpy(c->token.text, token.text, token.len);
        c->token.len = token.len;
        c->token_version++;
    }
    pthread_mutex_unlock(&c->mu);
    explicit_bzero(token.text, token.len);
}

void engine_look_at_token(struct troupe_client *c, uint64_t now_ms)
{
    uint64_t read_ms = atomic_load_explicit(&c->token_read_ms, memory_order_relaxed);
    if (c->token_file != NULL && now_ms >= read_ms + CLIENT_TOKEN_LOOK_MS &&
        atomic_compare_exchange_strong(&c->token_read_ms, &read_ms, now_ms))
        engine_read_token(c);
}

/* A chunked body (RFC 9112 §7.1), put together in place. llhttp reads it; extensions and trailers
 * are skipped, and may not be long. Pure. */
#ifndef TROUPE_COMMON_HTTP_BODY_H
#define TROUPE_COMMON_HTTP_BODY_H

#include <llhttp.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HTTP_CHUNK_EXTRA_BYTES_MAX = 4096, /* of a body's extensions and trailers */
    HTTP_CHUNK_LINE_BYTES_MAX = 24,    /* what each chunk needs for its size, besides */
};

struct http_chunks {
    llhttp_t parser;
    uint8_t *to;
    uint64_t extra, chunks_n; /* bytes that are no body's; how many chunks there were */
    uint8_t last;             /* raw byte that was read */
    bool done;
};

void http_chunks_begin(struct http_chunks *c);
/* Reads up to `len` raw bytes and moves what belongs to the body to `to`, which may overlap and is
 * not behind them. Advances both. Returns false if this is no chunked body. */
bool http_chunks_read(struct http_chunks *c, const uint8_t **raw, size_t len, uint8_t **to);
/* Returns how many bytes the chunk which has begun still needs. */
uint64_t http_chunks_left(const struct http_chunks *c);

#endif
